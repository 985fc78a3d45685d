-- One row for each tick that a replica has claimed. Raise an alarm if the newest
-- finished tick is too old, and look at unfinished ones: they may have paid.
create table claims (
    job text,
    tick timestamptz,
    finished boolean not null default false,
    primary key (job, tick)
);
