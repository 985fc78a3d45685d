-- Scenario assertions, including those written by visitors, run as a role that can only read the arena: it owns
-- nothing, writes nothing and reads no files. As with `aegis_replica`, another arena in the same cluster may be
-- creating this role at the same time.
do $$
begin
    create role aegis_reader login noinherit;
exception
    when duplicate_object or unique_violation then null;
end
$$;

grant usage on schema public to aegis_reader;
grant select on all tables in schema public to aegis_reader;
grant select on all sequences in schema public to aegis_reader;
alter default privileges in schema public grant select on tables to aegis_reader;
alter default privileges in schema public grant select on sequences to aegis_reader;
