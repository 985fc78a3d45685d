package com.example.demo;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.SmartLifecycle;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.core.simple.JdbcClient;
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
 * If Postgres loses a write, as in a failover to an asynchronous standby, a tick can run again.
 */
@Component
public class Ticks implements SmartLifecycle {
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

    private static final Logger log = LoggerFactory.getLogger(Ticks.class);

    // Keeps our schedule in force. Returns the time, when the stored schedule was last used, its next tick and its
    // text. A new job has the tick 0.
    private static final String POLL = """
            with ours as (
              update ticks_leases set seen_at = clock_timestamp() where name = :name and schedule = :schedule)
            select floor(extract(epoch from now()))::bigint,
              floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
              coalesce(extract(epoch from max(next_tick)), 0)::bigint, coalesce(max(schedule), '')
            from ticks_leases where name = :name
            """;
    // Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
    // runs both. A tick that has begun must end first.
    private static final String PLAN = """
            insert into ticks_leases as job (name, schedule, first_tick, next_tick)
            values (:name, :schedule, to_timestamp(:first), to_timestamp(:first))
            on conflict (name) do update
            set schedule = :schedule, seen_at = clock_timestamp(), first_tick = excluded.first_tick,
              next_tick = excluded.next_tick
            where job.schedule <> :schedule and job.attempts = 0
              and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
            returning 1
            """;
    // Takes the lease, unless another replica has it or has just finished the tick.
    private static final String TAKE = """
            update ticks_leases set owner = :owner, attempts = attempts + 1, seen_at = greatest(seen_at, next_tick),
              locked_until = clock_timestamp() + make_interval(secs => :lease)
            where name = :name and schedule = :stored and next_tick = to_timestamp(:due)
              and locked_until <= clock_timestamp()
            returning 1
            """;
    // Extends the lease if it is still ours. Answers only if the tick has passed to others: a store that has
    // forgotten the tick will not run it again, so then the job must go on.
    private static final String RENEW = """
            with ours as (
              update ticks_leases set locked_until = clock_timestamp() + make_interval(secs => :lease),
                seen_at = case when schedule = :schedule then clock_timestamp() else seen_at end
              where name = :name and owner = :owner)
            select 1 from ticks_leases where name = :name and owner is distinct from :owner
              and least(first_tick, next_tick) <= to_timestamp(:due)
            """;
    // Records the tick as done. That holds even if the lease is lost, but it must not undo later ticks.
    private static final String FINISH = """
            update ticks_leases set owner = null, attempts = 0, locked_until = clock_timestamp(),
              seen_at = greatest(seen_at, next_tick),
              next_tick = case when next_tick < first_tick then first_tick else to_timestamp(:following) end
            where name = :name and next_tick = to_timestamp(:due)
            returning 1
            """;
    // After a failure, all replicas wait 2 s, then 4 s, and so on up to 256 s.
    private static final String BACK_OFF = """
            update ticks_leases
            set owner = null, locked_until = clock_timestamp() + make_interval(secs => 2 ^ least(attempts, 8))
            where name = :name and owner = :owner
            returning 1
            """;

    private final List<Runner> runners;
    private final HikariConfig settings = new HikariConfig();
    private HikariDataSource pool;
    private JdbcClient db;
    private List<Thread> threads = List.of();
    private volatile CountDownLatch stopping = new CountDownLatch(0);

    Ticks(List<Job> jobs, DataSource application) throws SQLException {
        runners = jobs.stream()
                .filter(job -> !Scheduled.CRON_DISABLED.equals(job.schedule().cron()))
                .map(Runner::new)
                .toList();
        long names = runners.stream().map(runner -> runner.name).distinct().count();
        Assert.isTrue(names == runners.size(), "each job needs a name of its own");
        // A second pool to the same database, which the application's transactions can neither join nor exhaust.
        application.unwrap(HikariDataSource.class).copyStateTo(settings);
        settings.setPoolName("ticks");
        settings.setAutoCommit(true);
        settings.setTransactionIsolation(null);
        settings.setMinimumIdle(1);
        settings.setMaximumPoolSize(4);
        settings.setConnectionTimeout(5000);
        settings.setInitializationFailTimeout(-1);
    }

    @Override
    public void start() {
        pool = new HikariDataSource(settings);
        db = JdbcClient.create(new JdbcTemplate(pool) {
            @Override
            protected void applyStatementSettings(Statement statement) throws SQLException {
                statement.setQueryTimeout(3);
                statement.getConnection().setNetworkTimeout(Runnable::run, 5000);
            }
        });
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
        pool.close();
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
        private long started;

        Runner(Job job) {
            this.job = job;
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

        /** Returns whether it ran a tick. */
        private boolean poll() throws InterruptedException {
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
        private boolean insist(String statement, Map<String, ?> values) throws InterruptedException {
            for (int tries = 1; ; tries++) {
                try {
                    return !ask(statement, values).isEmpty();
                } catch (RuntimeException e) {
                    log.warn("{}: the tick's outcome is not recorded yet", name, e);
                    if (!isRunning() && tries >= 5) throw e;
                    Thread.sleep(1000);
                }
            }
        }

        /** Returns the statement's row, which is empty if its condition did not hold. */
        private List<?> ask(String statement, Map<String, ?> values) {
            var params = new HashMap<String, Object>(values);
            params.put("name", name);
            params.put("schedule", schedule.cron() + " " + schedule.zone());
            var answer = new ArrayList<Object>();
            db.sql(statement).params(params).query(row -> {
                for (int i = 1; i <= row.getMetaData().getColumnCount(); i++) answer.add(row.getObject(i));
            });
            return answer;
        }
    }
}
