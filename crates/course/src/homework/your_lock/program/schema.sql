-- The done marks: one row for each tick that a job has paid, and one for the tick before its first start.
create table if not exists done_ticks (
    job text,
    tick timestamptz,
    primary key (job, tick)
);
