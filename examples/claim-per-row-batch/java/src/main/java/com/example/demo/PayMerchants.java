package com.example.demo;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.*;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.Set;
import javax.net.ssl.SSLHandshakeException;
import net.javacrumbs.shedlock.core.LockAssert;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;

@Component
public class PayMerchants implements Rows.Job {
    private static final String NAME = "pay-merchants";
    // With these, the receiver says that it did nothing. A 409 or a 5xx leaves that open.
    private static final Set<Integer> REFUSALS = Set.of(400, 401, 403, 404, 422, 429);
    // Your query goes here. The tick only adds rows, so repeating it does no harm: a row that
    // exists keeps its amount.
    private static final String ADD_ROWS = """
            insert into work_rows (job, key, payload, planned_at)
            select ?, ? || '/' || id, json_build_object('merchant', id, 'cents', payout_cents), ?
            from merchants
            on conflict (key) do nothing
            """;

    private final HttpClient http = httpClient();
    private final JdbcTemplate db;
    private final TransactionTemplate transaction;
    private final DoneMark ticks;
    private final Rows.Settings settings;

    PayMerchants(JdbcTemplate db, TransactionTemplate transaction,
            @Value("${payouts.cron}") String cron, @Value("${payouts.zone}") String zone,
            @Value("${payouts.time-limit-s}") long timeLimitSeconds) {
        // Whether the receiver ignores a second request with the same key.
        boolean takesKeys = true;
        this.settings = new Rows.Settings(NAME, takesKeys, Duration.ofSeconds(timeLimitSeconds));
        this.db = db;
        this.transaction = transaction;
        this.ticks = new DoneMark(db, NAME, cron, zone);
    }

    // The second timer makes up for a tick that was missed or has failed.
    @Scheduled(cron = "${payouts.cron}", zone = "${payouts.zone}")
    @Scheduled(fixedDelayString = "${payouts.retry-delay}")
    @SchedulerLock(name = NAME, lockAtMostFor = "${payouts.lock-at-most}")
    public void addRows() {
        LockAssert.assertLocked();
        for (var tick : ticks.dueAndNotDone()) {
            var time = tick.time().atOffset(ZoneOffset.UTC);
            transaction.executeWithoutResult(status -> db.update(ADD_ROWS, NAME, tick.key(), time));
            ticks.markDone(tick);
        }
    }

    @Override
    public Rows.Settings settings() {
        return settings;
    }

    // Your call goes here. Under `aegis app test`, this sends to the lab's bank.
    // Use no client or proxy that retries. Only 2xx means taken.
    @Override
    public void send(Rows.Row row) throws Exception {
        var merchant = row.key().substring(row.key().indexOf('/') + 1);
        var query = "?slot=" + row.plannedAt() + "&item=" + URLEncoder.encode(merchant, UTF_8);
        var url = URI.create(System.getenv("AEGIS_JOB_URL") + "/run" + query);
        var request = HttpRequest.newBuilder(url)
                .POST(HttpRequest.BodyPublishers.ofString(row.payload()))
                .header("Idempotency-Key", URLEncoder.encode(row.key(), UTF_8))
                .build();

        try {
            int status = http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
            if (REFUSALS.contains(status)) throw new Rows.NotTaken("the receiver answered " + status);
            if (status / 100 != 2) throw new IllegalStateException("the receiver answered " + status);
        } catch (ConnectException | SSLHandshakeException e) {
            throw new Rows.NotTaken("the receiver cannot be reached: " + e);
        }
    }

    // Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
    private static HttpClient httpClient() {
        if (!"true".equals(System.getenv("FOLLOW_REDIRECTS"))) return HttpClient.newHttpClient();
        return HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build();
    }
}
