package com.example.demo;

import jakarta.annotation.PreDestroy;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.RedisSystemException;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.util.Assert;

/**
 * Runs each tick of a job at least once, on any number of replicas. A replica takes the job's lease, runs the oldest
 * unfinished tick and records it. After a failure or a crash that tick runs again, and later ticks wait for it. A
 * replica that is paused or cut off for longer than the lease may still be running it then.
 *
 * A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer
 * than your slowest run: Kubernetes kills after 30 s by default.
 *
 * The helper refuses to start unless Redis syncs each write to an append-only file and evicts nothing of ours. If your
 * Redis blocks CONFIG, check `appendfsync always` yourself. If Redis comes back with older data, as from a standby, a
 * tick can run again. If it comes back empty, due ticks are forgotten.
 *
 * Turning on `appendonly` by a restart can empty Redis. First run `CONFIG SET appendonly yes` on the live server, wait
 * until `INFO persistence` shows that the rewrite has succeeded, and only then put the setting into its configuration.
 */
@Component
public class RedisTicks implements SmartLifecycle {
    /** Each bean of this type is run on a thread of its own, unless its cron expression is "-". */
    public interface Job {
        Schedule schedule();

        /**
         * Gets the planned time, and a key that each retry of the tick gets too. It fails by an unchecked exception,
         * after which a transaction rolls back.
         */
        void run(Instant tick, String key);
    }

    /**
     * @param lease how long the other replicas wait for one that has gone silent
     * @param longestRun after this time the job is interrupted, and its lease is left to run out
     */
    public record Schedule(String name, String cron, String zone, Duration lease, Duration longestRun) {}

    private static final Logger log = LoggerFactory.getLogger(RedisTicks.class);

    private static final String MAY_LOSE_DATA =
            "Redis can lose its data, and paid ticks would then run again. On the live server, "
            + "run `CONFIG SET appendonly yes`, `CONFIG SET appendfsync always` "
            + "and `CONFIG SET maxmemory-policy noeviction`, then save these settings. "
            + "To accept the risk instead, set TICKS_ACCEPT_DATA_LOSS=true.";

    // Begins each script. A job is one hash, and the arguments are pairs of name and value.
    private static final String PRELUDE = """
            local function named(list)
              local map = {}
              for i = 1, #list, 2 do map[list[i]] = list[i + 1] end
              return map
            end
            local function set(...) redis.call('HSET', KEYS[1], ...) return {1} end
            local job = named(redis.call('HGETALL', KEYS[1]))
            local arg = named(ARGV)
            local time = redis.call('TIME')
            local now = time[1] + time[2] / 1e6
            """;
    // Answers if Redis can lose the job's hash. It asks with INFO, because hosted stores often block CONFIG.
    private static final String CHECK = """
            local info = redis.call('INFO', 'persistence') .. redis.call('INFO', 'memory')
            local evicts = info:find('maxmemory_policy:allkeys') and not info:find('maxmemory:0%s')
            return (evicts or not info:find('aof_enabled:1')) and {1} or {}
            """;
    // Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its
    // text. A new job has the tick 0.
    private static final String POLL = """
            if not job.schedule then return {now, now, 0, ''} end
            if job.schedule == arg.schedule then set('seen_at', now) end
            local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
            return {now, tonumber(job.seen_at), due, job.schedule}
            """;
    // Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
    // runs both. A tick that has begun must end first.
    private static final String PLAN = """
            if job.schedule == arg.schedule then return {} end
            if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
            if tonumber(job.attempts or 0) > 0 then return {} end
            set('next_tick', arg.first, 'attempts', 0, 'locked_until', 0)
            return set('schedule', arg.schedule, 'seen_at', now, 'first_tick', arg.first)
            """;
    // Takes the lease, unless another replica has it or has just finished the tick.
    private static final String TAKE = """
            if job.schedule ~= arg.stored or job.next_tick ~= arg.due then return {} end
            if tonumber(job.locked_until) > now then return {} end
            set('seen_at', math.max(job.seen_at, arg.due))
            return set('owner', arg.owner, 'attempts', job.attempts + 1, 'locked_until', now + arg.lease)
            """;
    // Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has
    // forgotten the tick will not run it again, so then the job must go on.
    private static final String RENEW = """
            if job.owner ~= arg.owner then
              return job.schedule and math.min(job.first_tick, job.next_tick) <= tonumber(arg.due) and {1} or {}
            end
            set('locked_until', now + arg.lease, 'seen_at', job.schedule == arg.schedule and now or job.seen_at)
            return {}
            """;
    // Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
    private static final String FINISH = """
            if job.next_tick ~= arg.due then return {} end
            local following = tonumber(arg.due) < tonumber(job.first_tick) and job.first_tick or arg.following
            set('seen_at', math.max(job.seen_at, arg.due))
            return set('owner', '', 'attempts', 0, 'locked_until', 0, 'next_tick', following)
            """;
    // After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
    private static final String BACK_OFF = """
            if job.owner ~= arg.owner then return {} end
            return set('owner', '', 'locked_until', now + 2 ^ math.min(job.attempts, 8))
            """;

    private final List<Runner> runners;
    private final StringRedisTemplate redis;
    private final ExecutorService requests = Executors.newCachedThreadPool();
    private List<Thread> threads = List.of();
    private volatile CountDownLatch stopping = new CountDownLatch(0);

    RedisTicks(List<Job> jobs, RedisConnectionFactory connections,
            @Value("${ticks.accept-data-loss:false}") boolean acceptsDataLoss) {
        runners = jobs.stream()
                .filter(job -> !Scheduled.CRON_DISABLED.equals(job.schedule().cron()))
                .map(job -> new Runner(job, acceptsDataLoss))
                .toList();
        long names = runners.stream().map(runner -> runner.name).distinct().count();
        Assert.isTrue(names == runners.size(), "each job needs a name of its own");
        // A template of its own, which takes no part in the application's transactions.
        redis = new StringRedisTemplate(connections);
    }

    @Override
    public void start() {
        try {
            // The first connection loads many classes, which must not count against a request's time limit.
            if (!runners.isEmpty()) redis.getRequiredConnectionFactory().getConnection().close();
            runners.forEach(Runner::checkStore);
        } catch (DataAccessException e) {
            log.warn("Redis does not answer, so each job checks it before its first poll", e);
        }

        stopping = new CountDownLatch(1);
        threads = runners.stream().map(runner -> new Thread(runner, "ticks-" + runner.name)).toList();
        threads.forEach(Thread::start);
    }

    /** Blocks until the running jobs have ended, so that Spring does not close the beans that they use. */
    @Override
    public void stop() {
        stopping.countDown();
        try {
            for (var thread : threads) thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @PreDestroy
    void stopRequests() {
        requests.shutdownNow();
    }

    @Override
    public boolean isRunning() {
        return stopping.getCount() > 0;
    }

    /** Runs one job. Times are seconds since 1970, by the store's clock. */
    private class Runner implements Runnable {
        private final Job job;
        private final Schedule schedule;
        private final Cron cron;
        private final String name;
        private boolean isStoreAccepted;
        private long started;

        Runner(Job job, boolean isStoreAccepted) {
            this.job = job;
            this.isStoreAccepted = isStoreAccepted;
            schedule = job.schedule();
            cron = new Cron(schedule.cron(), schedule.zone());
            name = schedule.name();
            cron.next(Instant.now().getEpochSecond()); // a bad schedule stops the start
            Assert.isTrue(schedule.lease().toSeconds() >= 3, "a lease must be at least 3 s");
        }

        @Override
        public void run() {
            try {
                while (isRunning()) {
                    try {
                        if (poll()) continue;
                    } catch (RuntimeException | Error e) {
                        log.warn("{}: the poll failed", name, e);
                    }
                    stopping.await(1, TimeUnit.SECONDS);
                }
            } catch (InterruptedException e) {
                log.error("{}: interrupted, so this replica no longer runs the job", name);
            }
        }

        private void checkStore() {
            isStoreAccepted = isStoreAccepted || (syncsEachWrite() && ask(CHECK, Map.of()).isEmpty());
            Assert.state(isStoreAccepted, MAY_LOSE_DATA);
        }

        /** Returns whether it ran a tick. */
        private boolean poll() throws InterruptedException {
            checkStore();
            var state = ask(POLL, Map.of());
            long now = (long) state.get(0);
            long seen = (long) state.get(1);
            long due = (long) state.get(2);
            var stored = (String) state.get(3);
            if (started == 0) started = now;
            if (stored.equals(schedule.cron() + " " + schedule.zone())) return due <= now && runDue(stored, due, now);
            long changed = Math.max(seen, started);
            // The old schedule still owes this tick. Run it when the replicas with that schedule have gone.
            if (due > 0 && due <= changed) return seen < now - 10 && runDue(stored, due, now);
            long first = cron.next(changed);
            if (!ask(PLAN, Map.of("first", first)).isEmpty()) {
                log.warn("{}: new schedule, first tick {}", name, Instant.ofEpochSecond(first));
            }
            return false;
        }

        private boolean runDue(String stored, long due, long now) throws InterruptedException {
            var cronAndZone = stored.split(" (?=\\S+$)");
            var owing = new Cron(cronAndZone[0], cronAndZone[1]);
            long following = owing.next(due);
            var attempt = Map.of("stored", stored, "due", due, "following", following,
                    "owner", UUID.randomUUID().toString(), "lease", schedule.lease().toSeconds());
            if (ask(TAKE, attempt).isEmpty()) return false;
            var tick = Instant.ofEpochSecond(due);
            if (following <= now) log.warn("{}: tick {} is more than a period late", name, tick);
            String outcome = FINISH;
            try {
                work(tick, owing.key(name, due), attempt);
            } catch (ExecutionException e) {
                log.error("{}: tick {} failed", name, tick, e.getCause());
                outcome = BACK_OFF;
            }
            if (!insist(outcome, attempt)) log.warn("{}: tick {} was changed in the store while it ran", name, tick);
            return true;
        }

        /** Runs the job, and renews the lease each second. */
        private void work(Instant tick, String key, Map<String, ?> attempt)
                throws InterruptedException, ExecutionException {
            var task = new FutureTask<Void>(() -> job.run(tick, key), null);
            var worker = new Thread(task, name);
            long began = System.nanoTime();
            worker.start();
            for (worker.join(1000); worker.isAlive(); worker.join(1000)) {
                if (System.nanoTime() - began >= schedule.longestRun().toNanos()) {
                    log.error("{}: the job has exceeded its longest run", name);
                    break;
                }
                try {
                    if (!ask(RENEW, attempt).isEmpty()) {
                        log.error("{}: the lease is lost, so the job is cancelled", name);
                        break;
                    }
                } catch (RuntimeException e) {
                    log.warn("{}: the lease was not renewed", name, e);
                }
            }
            worker.interrupt();
            task.get();
        }

        /** Asks until the store answers, because a tick that is not recorded runs again. */
        private boolean insist(String script, Map<String, ?> values) throws InterruptedException {
            for (int tries = 1; ; tries++) {
                try {
                    return !ask(script, values).isEmpty();
                } catch (RuntimeException e) {
                    log.warn("{}: the tick's outcome is not recorded yet", name, e);
                    if (!isRunning() && tries >= 5) throw e;
                    Thread.sleep(1000);
                }
            }
        }

        /** Returns the script's answer, which is empty if its condition did not hold. */
        private List<?> ask(String script, Map<String, ?> values) {
            var args = new ArrayList<>(List.of("schedule", schedule.cron() + " " + schedule.zone()));
            values.forEach((key, value) -> args.addAll(List.of(key, value.toString())));
            var keys = List.of("ticks:lease:" + name);
            return request(() -> redis.execute(RedisScript.of(PRELUDE + script, List.class), keys, args.toArray()));
        }
    }

    /** INFO does not show this setting, so a store that blocks CONFIG is trusted. */
    private boolean syncsEachWrite() {
        RedisCallback<Properties> setting = connection -> connection.serverCommands().getConfig("appendfsync");
        try {
            return request(() -> redis.execute(setting)).values().stream().allMatch("always"::equals);
        } catch (RedisSystemException | InvalidDataAccessApiUsageException e) {
            return true;
        }
    }

    /** Waits 5 s for the answer. The application's own timeout is a minute by default, which can cost a tick. */
    private <T> T request(Supplier<T> command) {
        var answer = CompletableFuture.supplyAsync(command, requests).orTimeout(5, TimeUnit.SECONDS);
        try {
            return answer.join();
        } catch (CompletionException e) {
            // Lettuce keeps a connection that has gone silent, or that leads to the former primary after a switchover.
            boolean isSilent = e.getCause() instanceof TimeoutException;
            if ((isSilent || NestedExceptionUtils.getMostSpecificCause(e).toString().contains("READONLY"))
                    && redis.getConnectionFactory() instanceof LettuceConnectionFactory lettuce) {
                lettuce.resetConnection();
            }
            if (e.getCause() instanceof RuntimeException failure) throw failure;
            throw new QueryTimeoutException("Redis did not answer", e.getCause());
        }
    }
}
