package com.example.demo;

import java.net.URI;
import java.net.http.*;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.*;
import org.springframework.stereotype.Component;

@Component
class SettleInvoices implements Ticks.Job {
    private final HttpClient http = httpClient();

    @Override
    public Ticks.Schedule schedule() {
        var lease = Duration.ofSeconds(12); // how long a crash delays the tick
        var longestRun = Duration.ofSeconds(300);
        return new Ticks.Schedule(
                "settle-invoices", "*/10 * * * * *", "UTC", lease, longestRun);
    }

    // Your work goes here. Under `aegis app test`, this pays at the lab's bank.
    // A tick can run again. Only 2xx means paid: a 409 may be a payment in progress.
    @Override
    public void run(Instant tick) {
        var url = URI.create(System.getenv("AEGIS_JOB_URL") + "/run?slot=" + tick);
        var request = HttpRequest.newBuilder(url)
                .POST(HttpRequest.BodyPublishers.noBody())
                .header("Idempotency-Key", "settle-invoices-" + tick.getEpochSecond())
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
