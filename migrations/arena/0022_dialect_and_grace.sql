alter table schedules
    -- The scheduler by whose rules `cron` is read.
    add column dialect text not null default 'default' check (dialect in ('default', 'cron', 'spring', 'quartz')),
    -- If null, the misfire rule alone decides which late slots run.
    add column misfire_grace_ms bigint,
    drop constraint schedules_misfire_check,
    add check (misfire in ('first', 'latest', 'all', 'skip'));
