package com.example.demo;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.*;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.SmartLifecycle;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Component;
import org.springframework.util.Assert;

/**
 * Sends the rows of `work_rows`, on any number of replicas and in no promised order. A worker claims one row, commits,
 * calls the receiver and records the outcome. The call's time limit is shorter than the claim, so nothing is renewed. A
 * stop waits only for the row that is being sent.
 *
 * If the receiver takes keys, a row is sent until it is taken. If not, a row that may have been taken becomes
 * `doubtful`, for a person to settle. If Postgres loses a write, as in a failover to an asynchronous standby, a row can
 * be sent again.
 */
@Component
public class Rows implements SmartLifecycle {
    /** Each bean of this type gets a worker. */
    public interface Job {
        Settings settings();

        /** Throws unless the receiver has taken the row. It is interrupted at the time limit. */
        void send(Row row) throws Exception;
    }

    /** @param takesKeys whether the receiver ignores a second request with the same key */
    public record Settings(String name, boolean takesKeys, Duration timeLimit) {
        public Settings {
            Assert.isTrue(timeLimit.toSeconds() >= 1, "a time limit must be at least 1 s");
        }
    }

    public record Row(String key, String payload, Instant plannedAt) {}

    /** The receiver has provably not taken the row, so it may be sent again even without a key. */
    @SuppressWarnings("serial")
    public static class NotTaken extends Exception {
        public NotTaken(String reason) {
            super(reason);
        }
    }

    private record Claimed(String key, String payload, Instant plannedAt, String state, String claim) {}

    private static final Logger log = LoggerFactory.getLogger(Rows.class);

    // Claims the row that has waited longest. One that is still `sending` has a claim that has run out, so it may have
    // been taken. The claim outlasts the call by 10 s, for this statement's answer and for the record.
    private static final String CLAIM = """
            update work_rows set claim = gen_random_uuid(), attempts = attempts + 1,
              not_before = clock_timestamp() + make_interval(secs => :limit) + interval '10 s',
              state = case when state = 'ready' then 'sending' when not :takes_keys then 'doubtful'
                when attempts >= 15 then 'failed' else 'sending' end
            where key = (
              select key from work_rows where job = :job and state in ('ready', 'sending') and not_before <= now()
              order by not_before limit 1 for update skip locked)
            returning key, payload, planned_at, state, claim
            """;
    // A row that is `ready` again waits 2 s, then 4 s, and so on up to an hour, and has failed after 15 attempts. A
    // worker that has lost its claim can record only that the row was sent, which stays true whatever others did.
    private static final String RECORD = """
            update work_rows set not_before = clock_timestamp() + make_interval(secs => least(2 ^ attempts, 3600)),
              state = case when :state = 'ready' and attempts >= 15 then 'failed' else :state end
            where key = :key and (:state = 'sent' or (state = 'sending' and claim = :claim))
            """;

    private final List<Job> jobs;
    private final JdbcClient db;
    private List<Thread> workers = List.of();
    private volatile CountDownLatch stopping = new CountDownLatch(0);

    Rows(List<Job> jobs, DataSource pool) {
        long names = jobs.stream().map(job -> job.settings().name()).distinct().count();
        Assert.isTrue(names == jobs.size(), "each job needs a name of its own");

        this.jobs = jobs;
        db = JdbcClient.create(Timeouts.on(pool));
    }

    @Override
    public void start() {
        stopping = new CountDownLatch(1);
        workers = jobs.stream().map(job -> new Thread(() -> work(job), "rows-" + job.settings().name())).toList();
        workers.forEach(Thread::start);
    }

    @Override
    public void stop() {
        stopping.countDown();
        try {
            for (var worker : workers) worker.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public boolean isRunning() {
        return stopping.getCount() > 0;
    }

    private void work(Job job) {
        try {
            while (isRunning()) {
                try {
                    if (poll(job)) continue;
                } catch (RuntimeException | Error e) {
                    log.warn("{}: the poll failed", job.settings().name(), e);
                }
                stopping.await(1, TimeUnit.SECONDS);
            }
        } catch (InterruptedException e) {
            log.error("{}: interrupted, so this replica sends no more rows", job.settings().name());
        }
    }

    /** Returns whether it found a row. */
    private boolean poll(Job job) throws InterruptedException {
        var settings = job.settings();
        var found = db.sql(CLAIM).param("job", settings.name()).param("takes_keys", settings.takesKeys())
                .param("limit", settings.timeLimit().toSeconds()).query(Claimed.class).optional();
        if (found.isEmpty()) return false;

        var claimed = found.get();
        if (!claimed.state().equals("sending")) {
            log.error("{}: its claim has run out, so the row is {}", claimed.key(), claimed.state());
            return true;
        }

        var state = send(job, new Row(claimed.key(), claimed.payload(), claimed.plannedAt()));
        record(Map.of("key", claimed.key(), "claim", claimed.claim(), "state", state));
        return true;
    }

    /** Returns the row's next state. */
    private String send(Job job, Row row) throws InterruptedException {
        var call = new FutureTask<Void>(() -> {
            job.send(row);
            return null;
        });
        var caller = new Thread(call, row.key());
        caller.setDaemon(true);
        caller.start();

        try {
            call.get(job.settings().timeLimit().toSeconds(), TimeUnit.SECONDS);
            return "sent";
        } catch (ExecutionException | TimeoutException e) {
            call.cancel(true);
            boolean mayRepeat = job.settings().takesKeys() || e.getCause() instanceof NotTaken;
            log.error("{}: the call failed{}", row.key(), mayRepeat ? "" : ", so the row is doubtful", e);
            return mayRepeat ? "ready" : "doubtful";
        }
    }

    /** Asks until the store answers, because only this worker knows the outcome. */
    private void record(Map<String, String> outcome) throws InterruptedException {
        for (int tries = 1; ; tries++) {
            try {
                db.sql(RECORD).params(outcome).update();
                return;
            } catch (RuntimeException e) {
                log.warn("{}: the outcome {} is not recorded yet", outcome.get("key"), outcome.get("state"), e);
                if (!isRunning() && tries >= 5) throw e;
                Thread.sleep(1000);
            }
        }
    }
}
