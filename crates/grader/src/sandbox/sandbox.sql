-- The database of a sandbox before the exercise's own tables are created: a role with minimal rights, an audit log that
-- this role can neither read nor write, and a gate at which its statements can be stopped.

create role hw_learner login noinherit connection limit 8;
create role hw_grader login noinherit connection limit 8;

revoke all on database attempt from public;
grant connect on database attempt to hw_learner, hw_grader;
revoke all on schema public from public;
grant usage on schema public to hw_learner, hw_grader;

-- DO and CREATE FUNCTION need the right to use a language. Revoke it, so that learners cannot run procedural code or
-- define functions.
revoke usage on language plpgsql, sql from public;

-- Revoke functions that wait, reach other sessions or files, change limits, or run statements. Random functions are revoked,
-- too, because the same answer must always get the same result.
do $$
declare
    one record;
begin
    for one in
        select oid::regprocedure as name
        from pg_proc
        where pronamespace = 'pg_catalog'::regnamespace
          and prokind = 'f'
          and proname ~ ('^(lo_.*|loread|lowrite|pg_advisory_.*|pg_try_advisory_.*|pg_sleep.*|pg_notify'
              || '|pg_terminate_backend|pg_cancel_backend|pg_logical_.*|pg_export_snapshot|set_config'
              || '|query_to_.*|.*_to_xml.*|ts_stat|ts_rewrite|pg_replication_.*'
              || '|random.*|setseed|gen_random_uuid)$')
    loop
        execute format('revoke execute on function %s from public', one.name);
    end loop;
end
$$;

-- A log of the rows that statements change. The grader reads it after each step, so it knows which step committed which
-- change.
create schema audit;
create table audit.change (
    seq  bigint generated always as identity primary key,
    name text not null,
    old  jsonb,
    new  jsonb
);

create function audit.note() returns trigger
language plpgsql security definer set search_path = pg_catalog
as $$
begin
    insert into audit.change (name, old, new) values (
        tg_table_name,
        case when tg_op <> 'INSERT' then to_jsonb(old) end,
        case when tg_op <> 'DELETE' then to_jsonb(new) end
    );
    return null;
end
$$;

-- The gate pauses a statement between its read and its write. A backend that is listed in gate.closed waits there until
-- the grader releases the advisory lock whose key is that backend's pid.
create schema gate;
create table gate.closed (pid integer primary key);

create function gate.pass() returns boolean
language plpgsql security definer set search_path = pg_catalog
as $$
begin
    if exists (select from gate.closed where pid = pg_backend_pid()) then
        perform pg_advisory_xact_lock_shared(pg_backend_pid());
    end if;
    return true;
end
$$;
revoke execute on function gate.pass() from public;
grant execute on function gate.pass() to hw_learner, hw_grader;
