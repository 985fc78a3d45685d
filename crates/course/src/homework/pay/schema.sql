create table invoice (
  id       bigserial primary key,
  customer text not null,
  number   bigint not null,
  cents    bigint not null,
  paid     boolean not null,
  unique (customer, number)
);
create trigger noted after update on invoice
  for each row when (session_user = 'hw_learner') execute function audit.note();
grant select, update (paid) on invoice to hw_learner;
