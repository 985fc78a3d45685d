-- The bank's own database. The bank is an external service, so replicas cannot read its tables.

-- Every settlement that arrived, accepted or not. Nothing is unique here: whether a slot may be settled twice is
-- decided by the guards.
create table settlements (
    id                bigserial primary key,
    attempt           text not null,
    lock              text not null,
    schedule          text not null,
    fire_ms           bigint not null,
    epoch             bigint,
    token             text,
    accepted          boolean not null,
    -- The guard that rejected the settlement, if any.
    rejected_by       text,
    -- The guard that could not read the epoch. In that case, the settlement is also rejected.
    guard_unreachable text,
    -- Number of accepted settlements of the slot, including this one if it was accepted.
    nth               integer not null,
    at                timestamptz not null default clock_timestamp(),
    check (num_nonnulls(rejected_by, guard_unreachable) = (not accepted)::int)
);

-- One row per slot. Each settlement locks it first, so simultaneous ones are handled one after the other.
create table slots (
    schedule text not null,
    fire_ms  bigint not null,
    accepted integer not null default 0,
    primary key (schedule, fire_ms)
);

-- The highest accepted epoch of each lock. The guard `max-seen` compares a payment's epoch with it. A transaction locks
-- this row after the row in `slots`.
create table fences (
    lock          text primary key,
    highest_epoch bigint
);
