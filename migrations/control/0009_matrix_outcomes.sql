-- A cell also depends on whether the replicas retry. Cells whose script decides that have `false`.
alter table measured
    add column retry boolean not null default false,
    drop constraint measured_pkey,
    add primary key (learner, script, strategy, guard, retry);

-- A guess is an outcome: once, late, twice or never. Earlier guesses have only `covered`.
alter table predictions
    add column retry boolean not null default false,
    add column outcome text,
    drop constraint predictions_pkey,
    add primary key (learner, fault, strategy, guard, retry);
