package com.example.demo;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration; // lease only
import java.time.Instant;
import java.util.concurrent.locks.LockSupport;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Runs the jobs in $JOBS, or prints the next tick and its key for each line of $QUESTIONS. */
@EnableAutoConfiguration
@EnableScheduling
public class Driver {
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    record Payment(String line) implements Ticks.Job {
        @Override
        public Ticks.Schedule schedule() {
            var fields = line.split("\\|");
            return new Ticks.Schedule(fields[0], fields[1], fields[2]
                    , Duration.ofSeconds(Long.parseLong(fields[3])) // lease only
                    , Duration.ofSeconds(Long.parseLong(fields[4])) // lease only
            );
        }

        @Override
        public void run(Instant tick
                , String key // lease only
        ) {
            var request = HttpRequest.newBuilder(
                    URI.create(System.getenv("BANK_URL") + "/" + schedule().name() + "/run?slot=" + tick));
            request.header("Idempotency-Key", key); // lease only
            try {
                pay(request);
                // This job waits until it is cancelled, and shows that by a second payment.
                if (schedule().name().startsWith("cancelled")) {
                    while (!Thread.interrupted()) LockSupport.park();
                    pay(request);
                }
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }

        private void pay(HttpRequest.Builder request) throws IOException, InterruptedException {
            var post = request.POST(HttpRequest.BodyPublishers.noBody()).build();
            int status = HTTP.send(post, HttpResponse.BodyHandlers.discarding()).statusCode();
            if (status != 200) throw new IOException("status " + status);
        }
    }

    @Scheduled(fixedDelay = 1)
    void occupyTheSchedulerThread() throws InterruptedException {
        Thread.sleep(Long.MAX_VALUE);
    }

    public static void main(String[] args) {
        if (System.getenv("QUESTIONS") != null) {
            for (var line : System.getenv("QUESTIONS").split("\n")) {
                var schedule = new Payment(line).schedule();
                var cron = new Cron(schedule.cron(), schedule.zone());
                long tick = cron.next(Long.parseLong(schedule.name()));
                System.out.println(tick + " " + cron.key(schedule.name(), tick));
            }
            return;
        }
        System.out.println("clock: " + Instant.now().getEpochSecond());
        var application = new SpringApplication(Driver.class, Ticks.class);
        application.addInitializers((GenericApplicationContext context) -> {
            for (var line : System.getenv("JOBS").split("\n")) {
                context.registerBean(line, Payment.class, () -> new Payment(line));
            }
            context.registerBean(SlowTransaction.class); // Postgres only
        });
        application.run(args);
    }
}
