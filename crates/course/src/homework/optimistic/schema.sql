create table slot (
    id         bigint primary key,
    state      text not null,
    version    bigint not null,
    claimed_by text,
    constraint gate_write check (gate.pass())
);
-- This policy implements the gate `look`, which pauses a statement after it has read a slot.
create policy looked on slot to hw_learner using (gate.pass()) with check (true);
create trigger noted after update on slot for each row execute function audit.note();
grant select, update (state, version, claimed_by) on slot to hw_learner;
