create table lock (
    name       text primary key,
    epoch      bigint not null,
    token      text not null,
    holder     text not null,
    expires_at timestamptz not null,
    touched_at timestamptz not null default clock_timestamp()
);
create table ledger (
    id      bigint generated always as identity primary key,
    lock    text not null,
    slot    text not null,
    epoch   bigint not null,
    cents   bigint not null,
    replica text not null,
    constraint gate_write check (gate.pass())
);
create trigger noted after insert or update or delete on ledger
    for each row execute function audit.note();
create trigger noted after update on lock
    for each row when (session_user = 'hw_learner') execute function audit.note();
grant select on lock, ledger to hw_learner;
-- FOR SHARE requires the UPDATE privilege on at least one column.
grant update (touched_at) on lock to hw_learner;
grant insert on ledger to hw_learner;
-- The grader updates `lock` to simulate a takeover by another replica.
grant select, update on lock to hw_grader;
