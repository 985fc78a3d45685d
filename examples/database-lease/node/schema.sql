-- One row for each job: its first unfinished tick, and the lease.
-- Raise an alarm if next_tick lies further in the past than a run takes.
create table jobs (
    name text primary key,
    next_tick timestamptz not null,
    locked_until timestamptz not null
);
