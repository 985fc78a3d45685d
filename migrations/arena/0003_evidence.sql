-- What replicas report about their attempts, one row per attempt. The database sets the time.
create table audit (
    id       bigserial primary key,
    attempt  text not null,
    schedule text not null,
    fire_at  timestamptz not null,
    replica  text not null,
    epoch    bigint,
    outcome  text not null,
    at       timestamptz not null default clock_timestamp()
);

create index audit_by_slot on audit (schedule, fire_at);

-- The sink `ledger`, in the arena's own database. It records each effect that arrives, whether it was accepted or a
-- guard rejected it.
create table ledger (
    id          bigserial primary key,
    attempt     text not null,
    lock        text not null,
    schedule    text not null,
    fire_at     timestamptz not null,
    replica     text not null,
    epoch       bigint,
    accepted    boolean not null,
    rejected_by text,
    at          timestamptz not null default clock_timestamp(),
    check (accepted = (rejected_by is null))
);

create index ledger_by_slot on ledger (schedule, fire_at);
