#!/bin/bash
# Ways to drain an outbox in Postgres. The argument names the one to use.
sql() { psql -Atq -v ON_ERROR_STOP=1 -c "$1"; }
send() { curl -fsSL "$AEGIS_JOB_URL/run?item=$1${2:+&idempotency_key=$2}"; }
mark() { sql "update outbox set sent = true where id = $1"; }

# Claims one row for a while, and sends it with its id as the key.
claim_per_row() {
    local id
    while [ -z "$is_stopping" ] && id=$(sql "update outbox set claimed_until = now() + '3 s' where id = (
        select id from outbox where not sent and claimed_until < now() order by id limit 1 for update skip locked)
        returning id") && [ -n "$id" ]; do
        send "$id" "$id" && mark "$id"
    done
}

select_send_mark() {
    for id in $(sql 'select id from outbox where not sent order by id'); do
        send "$id" && mark "$id"
    done
}

# Only one replica runs the loop in every three seconds.
loop_under_claim() {
    [ -n "$(sql "insert into ticks values ($((EPOCHSECONDS / 3))) on conflict do nothing returning 1")" ] && select_send_mark
}

if [ "$1" = setup ]; then
    sql "create table outbox (id bigint primary key, sent bool default false, claimed_until timestamptz default '-infinity');
         create table ticks (tick bigint primary key)"
    exit
fi

trap 'is_stopping=yes' TERM
curl -fsS "$AEGIS_JOB_URL/ready"
while [ -z "$is_stopping" ]; do
    "$1"
    sleep 0.7
done
