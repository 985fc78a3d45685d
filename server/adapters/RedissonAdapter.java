// Adapter for Redisson 4.8.0: its RLock on one Redis node.
// Needs org.redisson:redisson and com.google.code.gson:gson.

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

final class RedissonAdapter {
    private static final long WATCHDOG_MS = 3000;

    private RedissonClient client;
    private RLock lock;

    private Map<String, ?> hello(JsonObject ask) {
        Config config = new Config().setLockWatchdogTimeout(WATCHDOG_MS);
        // By default each client opens 24 connections at once.
        config.useSingleServer()
                .setAddress(ask.getAsJsonArray("redis").get(0).getAsString())
                .setConnectionMinimumIdleSize(1);
        client = Redisson.create(config);
        return Map.of("ok", true, "lock", "Redisson 4.8.0", "uses", List.of("redis-1"));
    }

    private Map<String, ?> acquire(JsonObject ask) throws InterruptedException {
        lock = client.getLock(ask.get("lock").getAsString());
        long waitMs = ask.get("wait_ms").getAsLong();
        if (ask.get("renew").getAsBoolean()) {
            // Without a lease, the watchdog renews the lock. Its timeout belongs to the client.
            boolean granted = lock.tryLock(waitMs, TimeUnit.MILLISECONDS);
            return Map.of("granted", granted, "renews", true, "lease_ms", WATCHDOG_MS);
        }
        return Map.of("granted", lock.tryLock(waitMs, ask.get("lease_ms").getAsLong(), TimeUnit.MILLISECONDS));
    }

    private Map<String, ?> release() {
        try {
            lock.unlock();
            return Map.of("released", true);
        } catch (IllegalMonitorStateException lost) {
            return Map.of("released", false);
        }
    }

    private Map<String, ?> answer(JsonObject ask) {
        try {
            return switch (ask.get("op").getAsString()) {
                case "hello" -> hello(ask);
                case "acquire" -> acquire(ask);
                case "release" -> release();
                default -> Map.of("unsupported", true);
            };
        } catch (Exception error) {
            return Map.of("error", error.toString());
        }
    }

    public static void main(String[] args) {
        RedissonAdapter adapter = new RedissonAdapter();
        Gson gson = new Gson();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            System.out.println(gson.toJson(adapter.answer(JsonParser.parseString(input.nextLine()).getAsJsonObject())));
        }
        System.exit(0);
    }
}
