-- One row for each job, with its first unfinished tick.
-- Raise an alarm if next_tick lies further in the past than a run takes.
create table jobs (
    name text primary key,
    next_tick timestamptz not null
);

create table if not exists shedlock (
    name varchar(64) primary key,
    lock_until timestamp not null,
    locked_at timestamp not null,
    locked_by varchar(255) not null
);
