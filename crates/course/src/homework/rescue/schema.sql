create table slot (
  id           bigint primary key,
  state        text not null,
  claimed_by   text,
  token        text,
  claimed_at   timestamptz,
  heartbeat_at timestamptz,
    constraint gate_write check (gate.pass())
);
-- This policy implements the gate `look`, which pauses a statement after it has read a slot. It applies only in test
-- schedules that enable row-level security.
create policy looked on slot to hw_learner using (gate.pass()) with check (true);
create trigger noted after update on slot
  for each row when (session_user = 'hw_learner') execute function audit.note();
grant select, update (state, claimed_by, token) on slot to hw_learner;
-- The grader simulates the workers, so it needs to read and update slots.
grant select, update on slot to hw_grader;
