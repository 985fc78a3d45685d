package com.example.demo;

import jakarta.annotation.PreDestroy;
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
 * Runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it begins, so a
 * tick that fails or is cut short by a crash is not run again.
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
public class RedisClaimedTicks implements SmartLifecycle {
    /** Each bean of this type is run on a thread of its own, unless its cron expression is "-". */
    public interface Job {
        Schedule schedule();

        /** Gets the planned time. It fails by an unchecked exception, after which a transaction rolls back. */
        void run(Instant tick);
    }

    public record Schedule(String name, String cron, String zone) {}

    private static final Logger log = LoggerFactory.getLogger(RedisClaimedTicks.class);
    // After an outage only the latest tick runs, and only if it is no older than this. The time is short, because to
    // a Redis that has lost a claim, a paid tick looks like a missed one.
    private static final long MAX_DELAY_SECONDS = 60;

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
    // Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which
    // is 0 if the store has another schedule or none.
    private static final String POLL = """
            if job.schedule ~= arg.schedule then return {now, tonumber(job.seen_at or now), 0} end
            set('seen_at', now)
            local due = assert(tonumber(job.next_tick), 'next_tick must be in seconds since 1970')
            return {now, now, due}
            """;
    // Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
    // runs both.
    private static final String PLAN = """
            if job.schedule == arg.schedule then return {} end
            if tonumber(job.seen_at or 0) >= math.min(now - 10, arg.first) then return {} end
            return set('schedule', arg.schedule, 'seen_at', now, 'next_tick', arg.first)
            """;
    // Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
    // An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
    private static final String CLAIM = """
            if job.owner == arg.owner then return {1} end
            if job.schedule ~= arg.schedule or job.next_tick ~= arg.due then return {} end
            set('seen_at', now, 'next_tick', arg.following)
            if (job.owner or ''):match('(.*) ') == arg.key then return {} end
            return set('owner', arg.owner)
            """;

    private final List<Runner> runners;
    private final StringRedisTemplate redis;
    private final ExecutorService requests = Executors.newCachedThreadPool();
    private List<Thread> threads = List.of();
    private volatile CountDownLatch stopping = new CountDownLatch(0);

    RedisClaimedTicks(List<Job> jobs, RedisConnectionFactory connections,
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
            long now = state.get(0);
            long seen = state.get(1);
            long due = state.get(2);
            if (started == 0) started = now;
            if (due == 0) {
                long first = cron.next(Math.max(seen, started));
                if (!ask(PLAN, Map.of("first", first)).isEmpty()) {
                    log.warn("{}: new schedule, first tick {}", name, Instant.ofEpochSecond(first));
                }
                return false;
            }
            return due <= now && runDue(due, now);
        }

        private boolean runDue(long due, long now) throws InterruptedException {
            long latest = due;
            long following = cron.next(Math.max(due, now - MAX_DELAY_SECONDS));
            while (following <= now) {
                latest = following;
                following = cron.next(latest);
            }
            var key = cron.key(name, latest);
            var owner = key + " " + UUID.randomUUID();
            var attempt = Map.of("due", due, "following", following, "key", key, "owner", owner);
            if (!insist(CLAIM, attempt)) return false;
            boolean tooLate = now - latest > MAX_DELAY_SECONDS;
            if (tooLate || latest != due) log.error("{}: missed ticks from {} on", name, Instant.ofEpochSecond(due));
            if (tooLate) return false;
            var tick = Instant.ofEpochSecond(latest);
            try {
                work(tick);
            } catch (ExecutionException e) {
                log.error("{}: tick {} failed, and is not run again", name, tick, e.getCause());
            }
            return true;
        }

        /** Runs the job, and keeps its schedule in force meanwhile. */
        private void work(Instant tick) throws InterruptedException, ExecutionException {
            var task = new FutureTask<Void>(() -> job.run(tick), null);
            var worker = new Thread(task, name);
            worker.start();
            for (worker.join(1000); worker.isAlive(); worker.join(1000)) {
                try {
                    ask(POLL, Map.of());
                } catch (RuntimeException e) {
                    log.warn("{}: the poll failed", name, e);
                }
            }
            task.get();
        }

        /** Asks until the store answers, because a claim that timed out may still have been stored. */
        private boolean insist(String script, Map<String, ?> values) throws InterruptedException {
            for (int tries = 1; ; tries++) {
                try {
                    return !ask(script, values).isEmpty();
                } catch (RuntimeException e) {
                    log.warn("{}: the claim has no answer yet", name, e);
                    if (!isRunning() && tries >= 5) throw e;
                    Thread.sleep(1000);
                }
            }
        }

        /** Returns the script's answer, which is empty if its condition did not hold. */
        private List<Long> ask(String script, Map<String, ?> values) {
            var args = new ArrayList<>(List.of("schedule", schedule.cron() + " " + schedule.zone()));
            values.forEach((key, value) -> args.addAll(List.of(key, value.toString())));
            var keys = List.of("ticks:claim:" + name);
            var program = RedisScript.of(PRELUDE + script, List.class);
            List<?> answer = request(() -> redis.execute(program, keys, args.toArray()));
            return answer.stream().map(Long.class::cast).toList();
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
