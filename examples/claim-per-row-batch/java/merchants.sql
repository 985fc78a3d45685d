-- This stands for a table of your own.
create table merchants (id bigint primary key, payout_cents bigint not null);
insert into merchants select id, 1000 * id from generate_series(1, 5) id;
