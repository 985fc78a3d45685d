package com.example.demo;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Runs each tick at most once. The replica that inserts the tick's row runs it, and nobody ever retries. */
@Component
@EnableScheduling
class SettleInvoices {
    private static final Logger log = LoggerFactory.getLogger(SettleInvoices.class);
    private static final String JOB = "settle-invoices";
    // With a period of one day, the ticks are at 02:00 UTC. The first start runs the latest tick.
    private static final Duration PERIOD = Duration.ofSeconds(10);
    private static final String CLAIM = """
            insert into claims (job, tick) values (:job, date_bin(:period::interval, now(), '2000-01-01 02:00Z'))
            on conflict do nothing
            returning tick,
                (select max(tick) from claims where job = :job and finished) + :period::interval < tick as missed""";

    record Claim(Timestamp tick, Boolean missed) {}

    private final JdbcClient db;

    SettleInvoices(JdbcClient db) {
        this.db = db;
    }

    /** A cron method is not told its planned time. So this one polls, and the database's clock names the tick. */
    @Scheduled(fixedDelay = 1000)
    void runDueTick() throws IOException, InterruptedException {
        var claim = db.sql(CLAIM).param("job", JOB).param("period", PERIOD.toString()).query(Claim.class).optional();
        if (claim.isEmpty()) return;
        Timestamp tick = claim.get().tick();
        if (Boolean.TRUE.equals(claim.get().missed())) {
            log.error("the tick before {} was missed or has not finished", tick);
        }
        pay(tick.toInstant());
        db.sql("update claims set finished = true where job = ? and tick = ?").params(JOB, tick).update();
    }

    /** Your job's work goes here. Under `aegis app test`, this request pays at the lab's bank. */
    private void pay(Instant tick) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create(System.getenv("AEGIS_JOB_URL") + "/run?slot=" + tick))
                .timeout(Duration.ofSeconds(30))
                .build();
        // Each call has its own client, so the timeout of an earlier call cannot close this connection.
        var http = HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build();
        int status = http.send(request, BodyHandlers.discarding()).statusCode();
        if (status != 200) throw new IOException("the bank answered " + status);
    }
}
