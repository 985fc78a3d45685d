-- One row for each job, which the helper inserts.
create table ticks_claims (
    name text primary key,
    -- The cron expression and zone in force, and when a replica last used them.
    schedule text not null,
    seen_at timestamptz not null default clock_timestamp(),
    -- The oldest unclaimed tick. Raise an alarm if it is more than a minute old.
    next_tick timestamptz(0) not null,
    -- The key of the latest claimed tick, and a random id.
    owner text
);
