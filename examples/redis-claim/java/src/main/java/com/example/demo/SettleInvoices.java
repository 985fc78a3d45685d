package com.example.demo;

import java.net.URI;
import java.net.http.*;
import java.time.Instant;
import java.util.concurrent.*;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Component;

@Component
class SettleInvoices implements RedisClaimedTicks.Job {
    private final HttpClient http = httpClient();
    private final RedisClaimedTicks.Schedule schedule;

    SettleInvoices(@Value("${settle.cron:0 0 2 * * *}") String cron) {
        schedule = new RedisClaimedTicks.Schedule("settle-invoices", cron, "UTC");
    }

    @Override
    public RedisClaimedTicks.Schedule schedule() {
        return schedule;
    }

    // Your work goes here. Under `aegis app test`, this pays at the lab's bank.
    // Use no client or proxy that retries, or one run can pay twice.
    @Override
    public void run(Instant tick) {
        var url = URI.create(System.getenv("AEGIS_JOB_URL") + "/run?slot=" + tick);
        var request = HttpRequest.newBuilder(url)
                .POST(HttpRequest.BodyPublishers.noBody())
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
