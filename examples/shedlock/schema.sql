create table if not exists shedlock (
    name varchar(64) primary key,
    lock_until timestamp not null,
    locked_at timestamp not null,
    locked_by varchar(255) not null
);

create table if not exists done_marks (
    name text primary key,
    -- All ticks up to this time are paid. Raise an alarm if it stops moving.
    done_until timestamptz not null,
    -- The schedule by which the ticks since then are owed.
    cron text not null,
    zone text not null
);
