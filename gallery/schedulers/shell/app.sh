#!/bin/sh
# A scheduler for several machines. At each tick, every replica tries to claim it in Redis, and the winner runs the job.
# A claim is never given back, so a tick runs at most once.
PERIOD=10

run_tick() {
    claim=$(redis-cli -u "$REDIS_URL" SET "claimed:$1" "$AEGIS_REPLICA" NX EX 3600)
    if [ "$claim" = OK ]; then
        # This request stands for your job's work.
        curl -fsSL "$AEGIS_JOB_URL/run?slot=$1"
    fi
}

# On SIGTERM, take no new tick, and let the running job finish.
trap 'wait; exit 0' TERM
curl -fsS "$AEGIS_JOB_URL/ready"

while true; do
    now=$(date +%s)
    wait_s=$((PERIOD - now % PERIOD))
    sleep "$wait_s"
    run_tick $((now + wait_s)) &
done
