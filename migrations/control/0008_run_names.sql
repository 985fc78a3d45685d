-- Names that learners gave to their runs. There is no foreign key, because a live run is not in `runs` yet.
create table run_names (
    run  text primary key,
    name text not null
);
