#!/bin/sh
# A scheduler that runs each tick at least once: a row per tick in Postgres, a lease that nobody renews, and a retry
# when the lease has run out. With the argument `key`, the job sends an idempotency key.
sql() { psql -Atqc "$1"; }

# It adds every tick since the newest row, so a failover loses no tick, however long it takes.
take="insert into ticks (tick)
      select generate_series(coalesce((select max(tick) from ticks), latest), latest, 4)
      from (select floor(extract(epoch from now()) / 4)::bigint * 4 as latest) clock on conflict do nothing;
      update ticks set until = now() + '3 s'
      where tick = (select min(tick) from ticks where not done and until < now()) and until < now()
      returning tick"

if [ "$1" = setup ]; then
    sql "create table ticks (tick bigint primary key, until timestamptz default '-infinity', done bool default false)"
    exit
fi

echo "$AEGIS_REPLICA has started <b>"
while true; do
    tick=$(sql "$take")
    if [ -n "$tick" ]; then
        job=$(curl -fsS -X POST "$AEGIS_JOB_URL/begin?slot=$tick") &&
            curl -fsS -X POST ${1:+-H "Idempotency-Key: $tick"} "$job/effect" &&
            curl -fsS -X POST "$job/end" &&
            sql "update ticks set done = true where tick = $tick"
    fi
    sleep 0.7
done
