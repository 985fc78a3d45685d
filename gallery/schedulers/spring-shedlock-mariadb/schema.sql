create table shedlock (
    name varchar(64) primary key,
    lock_until datetime(3) not null,
    locked_at datetime(3) not null,
    locked_by varchar(255) not null
);
