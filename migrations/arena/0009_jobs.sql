-- One row per slot, for strategy `pg-skip-locked`. A slot counts as taken for as long as an open transaction holds the
-- lock on its row.
create table slot_jobs (
    -- The lock's name: `schedule@milliseconds`.
    slot     text primary key,
    schedule text not null,
    fire_ms  bigint not null,
    state    text not null default 'due' check (state in ('due', 'done'))
);

create index slot_jobs_due on slot_jobs (schedule, fire_ms) where state = 'due';

create trigger tell after insert or update or delete on slot_jobs
    for each row execute function tell_row('slot');

grant select, insert, update on slot_jobs to aegis_replica;
