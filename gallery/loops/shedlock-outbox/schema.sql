create table shedlock (
    name varchar(64) primary key,
    lock_until timestamp not null,
    locked_at timestamp not null,
    locked_by varchar(255) not null
);

create table outbox (id bigint primary key, is_sent boolean not null default false);
