create table lease (
    name       text primary key,
    holder     text not null,
    token      text not null,
    epoch      bigint not null,
    expires_at timestamptz not null,
    constraint gate_write check (gate.pass())
);
-- This policy implements the gate `look`, which pauses a statement after it has read a lease. It applies only in the
-- one test schedule that enables row-level security.
create policy looked on lease to hw_learner using (gate.pass()) with check (true);
create trigger noted after insert or update or delete on lease
    for each row execute function audit.note();
grant select, insert on lease to hw_learner;
-- Grant UPDATE only on some columns, because a table-level UPDATE privilege would also let learners lock the table.
grant update (holder, token, epoch, expires_at) on lease to hw_learner;
