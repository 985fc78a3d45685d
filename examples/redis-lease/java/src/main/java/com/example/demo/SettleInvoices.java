package com.example.demo;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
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
    private static final Duration OFFSET = Duration.ofHours(2);
    // Longer than your slowest run. It is also how long a crash delays the tick.
    private static final Duration LEASE = Duration.ofSeconds(12);
    // GT keeps a replica that has overstayed its lease from undoing later ticks.
    private static final RedisScript<Long> FINISH =
            RedisScript.of("return redis.call('ZADD', KEYS[1], 'GT', ARGV[1], ARGV[2])", Long.class);

    private final StringRedisTemplate redis;
    private final LockProvider locks;

    SettleInvoices(StringRedisTemplate redis) {
        this.redis = redis;
        // Without safeUpdate, a late release would delete the lock of the next holder.
        locks = new RedisLockProvider.Builder(redis).safeUpdate(true).build();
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

    /** Returns the first unfinished tick, if it is due by the clock of Redis. */
    private Optional<Instant> dueTick() {
        long now = redis.execute((RedisCallback<Long>) connection -> connection.serverCommands().time()) / 1000;
        long latest = now - (now - OFFSET.toSeconds()) % PERIOD.toSeconds();
        redis.opsForZSet().addIfAbsent("next-tick", JOB, latest);
        Double tick = redis.opsForZSet().score("next-tick", JOB);
        if (tick == null || tick > now) return Optional.empty();
        if (tick < latest) log.warn("the tick of {} is more than a period late", tick.longValue());
        return Optional.of(Instant.ofEpochSecond(tick.longValue()));
    }

    private void finish(Instant tick) {
        redis.execute(FINISH, List.of("next-tick"), String.valueOf(tick.plus(PERIOD).getEpochSecond()), JOB);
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
