-- The catalog: which schedules exist and when they fire. Each replica sets its own timers from this table.
create table schedules (
    name      text primary key,
    -- Cron expression with seconds, or an interval counted from the Unix epoch: `@every 45s`, `@every 45s +15s`.
    cron      text not null,
    -- IANA name of the time zone in which `cron` is evaluated.
    time_zone text not null default 'UTC',
    -- Short description of the work.
    handler   text not null,
    -- Display order.
    position  integer not null unique
);

-- Each schedule fires every five seconds, with its own offset, so that the schedules can be told apart in the timeline.
insert into schedules (name, cron, handler, position) values
    ('settle-invoices', '*/5 * * * * *', 'settles the invoices that are due', 1),
    ('dispatch-orders', '1/5 * * * * *', 'hands paid orders to the carrier', 2),
    ('send-digests', '3/5 * * * * *', 'mails each customer one digest', 3);
