-- The role for the adapters of users' own locks. It sees none of the lab's tables, but can create tables in a separate
-- schema. The schema has the role's name, so it is first in the role's default search path.
do $$
begin
    create role aegis_adapter login noinherit;
exception
    when duplicate_object or unique_violation then null;
end
$$;

create schema aegis_adapter;
grant usage, create on schema aegis_adapter to aegis_adapter;
