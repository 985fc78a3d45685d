-- The done marks: one row for each tick that a job has paid.
create table if not exists done_ticks (
    job text,
    tick timestamptz,
    primary key (job, tick)
);
