create table slot (
    id         bigint primary key,
    schedule   text not null,
    fire_at    timestamptz not null,
    state      text not null check (state in ('due', 'claimed', 'done')),
    claimed_by text,
    token      text,
    constraint gate_write check (gate.pass())
);
-- This policy implements the gate `look`, which pauses a statement after it has read a slot. Only some schedules enable
-- row security, because it changes the query plans that other schedules test.
create policy looked on slot to hw_learner using (gate.pass()) with check (true);
create trigger noted after update or delete on slot
    for each row when (session_user = 'hw_learner') execute function audit.note();
grant select on slot to hw_learner;
grant update (state, claimed_by, token) on slot to hw_learner;
-- In some schedules, the grader acts as another replica and locks many slots.
grant select, update on slot to hw_grader;
