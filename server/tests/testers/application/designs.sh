#!/bin/bash
# Small schedulers with a period of 3 s. The first argument names the function that runs at each tick, and the second
# one that runs at the start.
PERIOD=3

redis() { redis-cli -u "$REDIS_URL" "$@"; }
pay() { curl -fsSL "$AEGIS_JOB_URL/run?slot=$1${2:+&idempotency_key=$2}"; }
wins() { [ "$(redis SET "claimed:$1" "$AEGIS_REPLICA" NX PX "${2:-600000}")" = OK ]; }
latest() { echo $((EPOCHSECONDS / PERIOD * PERIOD)); }
b_waits() { [ "$AEGIS_REPLICA" = A ] || sleep "$1"; }

claim() { wins "$1" && pay "$1"; }
claim_with_key() { wins "$1" && pay "$1" "$1"; }
short_claim() { wins "$1" 2000 && pay "$1"; }
released_lock() { wins lock && pay "$1" && redis DEL claimed:lock; }
takes_error_for_yes() { [ -n "$(redis SET "claimed:$1" 1 NX 2>&1)" ] && pay "$1"; }

check_then_set() {
    b_waits 0.3
    [ -z "$(redis GET "ran:$1")" ] && redis SET "ran:$1" 1 && pay "$1"
}

# The lock is freed more than a quarter of a period after the tick.
slow_released_lock() { wins lock && sleep 0.9 && pay "$1" && redis DEL claimed:lock; }
slow_claim() { wins "$1" && sleep 0.9 && pay "$1"; }

loser_releases() {
    wins lock && pay "$1"
    redis DEL claimed:lock
}
work_not_awaited() {
    wins lock || return
    pay "$1" &
    sleep 0.1
    redis DEL claimed:lock
    # The lab ends a process whose parent has exited.
    wait
}

# The connection that has locked stays open, as in a pool.
unlocks_elsewhere() {
    { echo 'select pg_try_advisory_lock(7);' && sleep 600; } | psql -Atq | {
        read -r granted
        [ "$granted" = t ] && pay "$1" && psql -c 'select pg_advisory_unlock(7)'
    }
}

# B's read comes later than any race can wait for it.
check_far_apart() {
    b_waits 1.4
    check_then_set "$1"
}

# Both replicas ask for the tick until one has marked it as done, with the same command that took its lease.
leased() {
    until [ "$(redis GET "claimed:$1")" = 'done' ]; do
        wins "$1" 1500 && pay "$1" "${2:+$($2)}" && redis SET "claimed:$1" 'done'
        sleep 0.3
    done
}
leased_with_key() { leased "$1" "echo $1"; }
leased_with_key_from_clock() { leased "$1" latest; }

outage_ends_timer() { [ ! -e "dead.$$" ] && { redis PING || touch "dead.$$"; } && claim "$1"; }
outwaits_outage() {
    until [ "$(redis PING)" = PONG ]; do sleep 0.2; done
    claim "$1"
}

# The loser's insert blocks until the winner commits.
claim_in_transaction() {
    [ -n "$(psql -Atq -c begin -c "insert into ticks values ($1) on conflict do nothing returning 1" -c commit)" ] &&
        pay "$1"
}

# B asks late, and does not trust a Redis that has just restarted.
late_claim() {
    b_waits 1.8
    [ "$AEGIS_REPLICA" = B ] && ! redis INFO server | grep -Eq 'uptime_in_seconds:([4-9]|[0-9]{2})' && return
    claim "$1"
}

retry() { wins "$1" && { pay "$1" "$1" || pay "$1" "$1"; }; }
retry_with_key_from_clock() { wins "$1" && { pay "$1" "$(latest)" || pay "$1" "$(latest)"; }; }
error_ends_timer() { [ ! -e "dead.$$" ] && wins "$1" && { pay "$1" || touch "dead.$$"; }; }

# Only A plans ticks and only B runs them, so a fault in the job never hits the leader.
leader() {
    if [ "$AEGIS_REPLICA" = A ]; then
        redis PING && [ $((EPOCHSECONDS - $1)) = 0 ] && redis RPUSH open "$1"
    else
        sleep 0.5
        while open=$(redis LPOP open) && [ -n "$open" ]; do pay "$open"; done
    fi
}

# Pays ITEMS invoices, and records each. With STYLE=one-job, it names them only when it pays.
pay_batch() {
    [ -z "$STYLE" ] || job=$(curl -fsS "$AEGIS_JOB_URL/begin?slot=$1") || return
    for n in $(seq "${ITEMS:-3}"); do
        item="item=$PREFIX$n&idempotency_key=$1-$n"
        if [ -z "$STYLE" ]; then curl -fsSL "$AEGIS_JOB_URL/run?slot=$1&$item"; else curl -fsS "$job/effect?$item"; fi || return
        redis SADD "paid:$1" "$n"
    done
    [ -z "$STYLE" ] || curl -fsS "$job/end"
}
claimed_batch() { wins "$1" && pay_batch "$1"; }
varying_batch() { PREFIX="$1-" claimed_batch "$1"; }

# Both replicas ask for the tick until it is done. The second argument can declare it done early.
leased_batch() {
    until [ "$(redis GET "claimed:$1")" = 'done' ]; do
        wins "$1" 1500 && { "${2:-false}" "$1" || pay_batch "$1"; } && redis SET "claimed:$1" 'done'
        sleep 0.3
    done
}
has_paid_any() { [ "$(redis SCARD "paid:$1")" != 0 ]; }
abandoned_batch() { leased_batch "$1" has_paid_any; }

never_reconnects() { echo PING >&3 && read -r <&3 && claim "$1"; }

connect() {
    local port=${REDIS_URL##*:}
    exec 3<>"/dev/tcp/127.0.0.1/${port%%/*}"
}

catch_up() { "$design" "$(latest)" & }

design=$1
trap 'kill "$timer"; wait; exit 0' TERM
"${2:-true}"
curl -fsS "$AEGIS_JOB_URL/ready"
tick=$(latest)
while true; do
    tick=$((tick + PERIOD))
    wait_us=$((tick * 1000000 - ${EPOCHREALTIME//[.,]/}))
    sleep "$((wait_us > 0 ? wait_us : 0))e-6" &
    timer=$!
    wait "$timer"
    "$design" "$tick" &
done
