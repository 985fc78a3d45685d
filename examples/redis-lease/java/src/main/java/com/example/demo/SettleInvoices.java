package com.example.demo;

import java.net.URI;
import java.net.http.*;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.*;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Component;

@Component
class SettleInvoices implements RedisTicks.Job {
    private final HttpClient http = httpClient();
    private final RedisTicks.Schedule schedule;

    SettleInvoices(@Value("${settle.cron:0 0 2 * * *}") String cron,
            @Value("${settle.lease-s:60}") long leaseSeconds) {
        var lease = Duration.ofSeconds(leaseSeconds); // how long a crash delays the tick
        var longestRun = Duration.ofSeconds(300);
        schedule = new RedisTicks.Schedule("settle-invoices", cron, "UTC", lease, longestRun);
    }

    @Override
    public RedisTicks.Schedule schedule() {
        return schedule;
    }

    // Your work goes here. Under `aegis app test`, this pays at the lab's bank.
    // A tick can run again. Only 2xx means paid: a 409 may be a payment in progress.
    @Override
    public void run(Instant tick, String key) {
        var url = URI.create(System.getenv("AEGIS_JOB_URL") + "/run?slot=" + tick);
        var request = HttpRequest.newBuilder(url)
                .POST(HttpRequest.BodyPublishers.noBody())
                .header("Idempotency-Key", key)
                .build();
        var reply = http.sendAsync(request, HttpResponse.BodyHandlers.discarding());
        try {
            // This limits the whole reply. HttpRequest.timeout can end with its headers.
            int status = reply.get(1, TimeUnit.MINUTES).statusCode();
            if (status / 100 != 2) throw new IllegalStateException("the bank answered " + status);
        } catch (ExecutionException | TimeoutException | InterruptedException e) {
            if (e instanceof InterruptedException) Thread.currentThread().interrupt();
            // Unchecked, because @Transactional commits after a checked exception
            // unless it has rollbackFor = Exception.class.
            throw new IllegalStateException("the payment failed", e);
        } finally {
            reply.cancel(true);
        }
    }

    // Only the lab's bank needs redirects. Elsewhere, a login page would count as paid.
    private static HttpClient httpClient() {
        if (!"true".equals(System.getenv("FOLLOW_REDIRECTS"))) return HttpClient.newHttpClient();
        return HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build();
    }
}
