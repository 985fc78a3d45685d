package com.example.demo;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.sql.Statement;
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
 * Runs each tick of a job at most once, on any number of replicas. A replica claims the tick before it begins, so a
 * tick that fails or is cut short by a crash is not run again.
 *
 * A new job waits for its next tick. A stop waits for the running jobs, so give a deployment a grace period longer
 * than your slowest run: Kubernetes kills after 30 s by default.
 *
 * If Postgres loses a write, as in a failover to an asynchronous standby, a tick can run again.
 */
@Component
public class ClaimedTicks implements SmartLifecycle {
    /** Each bean of this type is run on a thread of its own, unless its cron expression is "-". */
    public interface Job {
        Schedule schedule();

        /** Gets the planned time. It fails by an unchecked exception, after which a transaction rolls back. */
        void run(Instant tick);
    }

    public record Schedule(String name, String cron, String zone) {}

    private static final Logger log = LoggerFactory.getLogger(ClaimedTicks.class);
    // After an outage only the latest tick runs, and only if it is no older than this.
    private static final long MAX_DELAY_SECONDS = 3600;

    // Keeps our schedule in force. Returns the time, when the stored schedule was last used, and the next tick, which
    // is 0 if the store has another schedule or none.
    private static final String POLL = """
            with ours as (
              update ticks_claims set seen_at = clock_timestamp()
              where name = :name and schedule = :schedule returning next_tick)
            select floor(extract(epoch from now()))::bigint,
              floor(extract(epoch from coalesce(max(seen_at), now())))::bigint,
              coalesce((select extract(epoch from next_tick) from ours), 0)::bigint
            from ticks_claims where name = :name
            """;
    // Stores our schedule. It replaces another only when that has been unused for 10 s, so a rolling deployment never
    // runs both.
    private static final String PLAN = """
            insert into ticks_claims as job (name, schedule, next_tick)
            values (:name, :schedule, to_timestamp(:first))
            on conflict (name) do update
            set schedule = :schedule, seen_at = clock_timestamp(), next_tick = excluded.next_tick
            where job.schedule <> :schedule
              and job.seen_at < least(now() - interval '10 s', excluded.next_tick)
            returning 1
            """;
    // Only one replica can move the next tick on. If its answer is lost, it asks again and finds itself the owner.
    // An owner begins with its tick's key, so a day whose hour has moved keeps its owner, and does not run again.
    private static final String CLAIM = """
            with moved as (
              update ticks_claims set seen_at = clock_timestamp(),
                owner = case when starts_with(owner, :key || ' ') then owner else :owner end,
                next_tick = case when owner = :owner then next_tick else to_timestamp(:following) end
              where name = :name
                and (owner = :owner or (schedule = :schedule and next_tick = to_timestamp(:due)))
              returning owner)
            select 1 from moved where owner = :owner
            """;

    private final List<Runner> runners;
    private final HikariConfig settings = new HikariConfig();
    private HikariDataSource pool;
    private JdbcClient db;
    private List<Thread> threads = List.of();
    private volatile CountDownLatch stopping = new CountDownLatch(0);

    ClaimedTicks(List<Job> jobs, DataSource application) throws SQLException {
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
        private boolean insist(String statement, Map<String, ?> values) throws InterruptedException {
            for (int tries = 1; ; tries++) {
                try {
                    return !ask(statement, values).isEmpty();
                } catch (RuntimeException e) {
                    log.warn("{}: the claim has no answer yet", name, e);
                    if (!isRunning() && tries >= 5) throw e;
                    Thread.sleep(1000);
                }
            }
        }

        /** Returns the statement's row, which is empty if its condition did not hold. */
        private List<Long> ask(String statement, Map<String, ?> values) {
            var params = new HashMap<String, Object>(values);
            params.put("name", name);
            params.put("schedule", schedule.cron() + " " + schedule.zone());
            var answer = new ArrayList<Long>();
            db.sql(statement).params(params).query(row -> {
                for (int i = 1; i <= row.getMetaData().getColumnCount(); i++) answer.add(row.getLong(i));
            });
            return answer;
        }
    }
}
