-- The format version of a learner's rows. server/src/upgrade brings older ones up to date when the database is opened.
alter table learners add column format integer not null default 8;
alter table learners alter column format set default 9;

-- The set-up of a run used to leave out the replicas that joined later.
update runs
set setup = jsonb_set(setup, '{replicas}', (select jsonb_agg(name) from jsonb_object_keys(verdict -> 'outcomes') as name))
where (select count(*) from jsonb_object_keys(verdict -> 'outcomes')) > jsonb_array_length(setup -> 'replicas');
