create table invoice (
  id       bigserial primary key,
  customer text not null,
  number   bigint not null,
  cents    bigint not null,
  paid     boolean not null,
  unique (customer, number),
    constraint gate_write check (gate.pass())
);
create trigger noted after update on invoice
  for each row when (session_user = 'hw_learner') execute function audit.note();
grant select, update (paid) on invoice to hw_learner;
-- A random key is the obvious first idea, so it may run, and pay twice.
do $$
declare
    one regprocedure;
begin
    for one in select oid from pg_proc where proname ~ '^(random.*|gen_random_uuid)$' loop
        execute format('grant execute on function %s to hw_learner', one);
    end loop;
end
$$;
-- Postgres sends the tree of each statement with its reply. The judge reads there what the key is computed from.
alter role hw_learner set client_min_messages = log;
alter role hw_learner set debug_print_parse = on;
alter role hw_learner set debug_pretty_print = off;
