create table slot (
  id           bigint primary key,
  state        text not null,
  claimed_by   text,
  token        text,
  claimed_at   timestamptz,
  heartbeat_at timestamptz
);
-- The gate `look` stops a statement after it has read a slot, in schedules that enable row security.
create policy looked on slot to hw_learner using (gate.pass()) with check (true);
create trigger noted after update on slot
  for each row when (session_user = 'hw_learner') execute function audit.note();
grant select, update (state, claimed_by, token) on slot to hw_learner;
-- The grader acts as the workers.
grant select, update on slot to hw_grader;
