alter table schedules
    -- Null: the run's work time applies.
    add column work_ms bigint,
    add column misfire text not null default 'first' check (misfire in ('first', 'all', 'skip')),
    add column paused  boolean not null default false;
