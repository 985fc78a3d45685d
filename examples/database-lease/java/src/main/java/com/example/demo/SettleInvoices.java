package com.example.demo;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.UUID;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/**
 * Runs each tick at least once. A replica takes the lease, runs the first unfinished tick and records it.
 * If it dies, another replica runs that tick again when the lease has run out.
 */
@Component
@EnableScheduling
class SettleInvoices {
    private static final Logger log = LoggerFactory.getLogger(SettleInvoices.class);
    private static final String JOB = "settle-invoices";
    // With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
    private static final Duration PERIOD = Duration.ofSeconds(10);
    // Longer than your slowest run. It is also how long a crash delays the tick.
    private static final Duration LEASE = Duration.ofSeconds(12);

    private final JdbcClient db;
    private final LockProvider locks;

    SettleInvoices(JdbcTemplate jdbc) {
        db = JdbcClient.create(jdbc);
        locks = new JdbcTemplateLockProvider(JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(jdbc)
                .usingDbTime()
                .withLockedByValue(UUID.randomUUID().toString()) // by default, replicas on one host share this name
                .build());
    }

    /** A cron method is not told its planned time, and is not called again after a crash. So this one polls. */
    @Scheduled(fixedDelay = 1000)
    void runDueTick() throws IOException, InterruptedException {
        if (dueTick().isEmpty()) return;
        var lock = locks.lock(new LockConfiguration(Instant.now(), JOB, LEASE, Duration.ZERO));
        if (lock.isEmpty()) return;
        try {
            // Read the tick again, because another replica may have finished it just now.
            var tick = dueTick();
            if (tick.isEmpty()) return;
            pay(tick.get());
            finish(tick.get());
        } finally {
            lock.get().unlock();
        }
    }

    /** Returns the first unfinished tick, if it is due by the database's clock. */
    private Optional<Instant> dueTick() {
        db.sql("""
                insert into jobs (name, next_tick) values (?, date_bin(?::interval, now(), '2000-01-01 02:00Z'))
                on conflict do nothing""").params(JOB, PERIOD.toString()).update();
        return db.sql("""
                        select next_tick, next_tick + ?::interval <= now() from jobs
                        where name = ? and next_tick <= now()""")
                .params(PERIOD.toString(), JOB)
                .query((row, n) -> {
                    Instant tick = row.getTimestamp(1).toInstant();
                    if (row.getBoolean(2)) log.warn("the tick of {} is more than a period late", tick);
                    return tick;
                })
                .optional();
    }

    /** The condition keeps a replica that has overstayed its lease from undoing later ticks. */
    private void finish(Instant tick) {
        db.sql("update jobs set next_tick = ? where name = ? and next_tick = ?")
                .params(Timestamp.from(tick.plus(PERIOD)), JOB, Timestamp.from(tick))
                .update();
    }

    /** Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank. */
    private void pay(Instant tick) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create(System.getenv("AEGIS_JOB_URL") + "/run?slot=" + tick))
                .header("Idempotency-Key", JOB + "-" + tick) // "paid before" must count as success
                .timeout(Duration.ofSeconds(30))
                .build();
        // Each call has its own client, so the timeout of an earlier call cannot close this connection.
        var http = HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build();
        int status = http.send(request, BodyHandlers.discarding()).statusCode();
        if (status != 200) throw new IOException("the bank answered " + status);
    }
}
