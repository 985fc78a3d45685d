-- One row for each job, which the helper inserts.
create table ticks_leases (
    name text primary key,
    -- The cron expression and zone in force, and when a replica last used them.
    schedule text not null,
    seen_at timestamptz not null default clock_timestamp(),
    -- The first tick of that schedule.
    first_tick timestamptz(0) not null,
    -- The oldest unfinished tick. Raise an alarm if it is older than a run takes.
    next_tick timestamptz(0) not null,
    attempts integer not null default 0,
    -- The lease or, without an owner, the wait before the next attempt.
    locked_until timestamptz not null default clock_timestamp(),
    owner text
);
