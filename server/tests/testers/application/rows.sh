#!/bin/sh
# A job that only writes rows. Its payment and its cursor change in one transaction, so each tick is paid exactly once.
# With the argument `apart`, the payment is committed before the cursor moves.
if [ "$1" = setup ]; then
    psql -qc "create table cursor as select null::bigint as next"
    exit
fi

apart=false
[ "$1" = apart ] && apart=true
psql -qc "update cursor set next = extract(epoch from now())::bigint / 4 * 4 + 4 where next is null"
curl -fsS "$AEGIS_JOB_URL/ready"
while sleep 0.7; do
    psql -qAt -v ON_ERROR_STOP=1 -v apart="$apart" <<'SQL'
select pg_try_advisory_lock(1) as is_mine \gset
select :'is_mine' and next <= extract(epoch from now()) as is_due, next as tick from cursor \gset
\if :is_due
    begin;
    \set job `curl -fsS "$AEGIS_JOB_URL/begin?slot=":tick`
    insert into aegis.payments (job) values (:'job');
    \if :apart
        commit and chain;
    \endif
    \set ended `curl -fsS :'job'/end`
    update cursor set next = next + 4;
    commit;
\endif
SQL
done
