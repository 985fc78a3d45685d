alter table schedules
    -- If null, the schedule uses the work time that is set for the run.
    add column work_ms bigint,
    add column misfire text not null default 'first' check (misfire in ('first', 'all', 'skip')),
    add column paused  boolean not null default false;
