package com.example.demo;

import java.io.IOException;
import java.net.URI;
import java.net.http.*;
import java.time.Duration;
import java.time.Instant;
import org.springframework.stereotype.Component;

@Component
class SettleInvoices implements Ticks.Job {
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
    public void run(Instant tick) throws IOException, InterruptedException {
        var url = URI.create(System.getenv("AEGIS_JOB_URL") + "/run?slot=" + tick);
        var request = HttpRequest.newBuilder(url)
                .POST(HttpRequest.BodyPublishers.noBody())
                .header("Idempotency-Key", "settle-invoices-" + tick.getEpochSecond())
                .timeout(Duration.ofMinutes(1))
                .build();
        var http = HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL);
        var response = http.build().send(request, HttpResponse.BodyHandlers.discarding());
        int status = response.statusCode();
        if (status / 100 != 2) throw new IOException("the bank answered " + status);
    }
}
