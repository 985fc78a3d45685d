// Adapter for Redisson 4.8.0: its RLock on one Redis node.
// Needs org.redisson:redisson and com.google.code.gson:gson.

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

final class RedissonAdapter {
    private static final long WATCHDOG_MS = 3000;

    private RedissonClient client;

    private Map<String, ?> hello(JsonObject ask) {
        Config config = new Config().setLockWatchdogTimeout(WATCHDOG_MS);
        // By default each client opens 24 connections at once.
        config.useSingleServer()
                .setAddress(ask.getAsJsonArray("redis").get(0).getAsString())
                .setConnectionMinimumIdleSize(1);
        client = Redisson.create(config);
        return Map.of("ok", true, "lock", "Redisson 4.8.0", "uses", List.of("redis-1"),
                "several_locks", true, "cancel", true);
    }

    private Map<String, ?> acquire(JsonObject ask) throws InterruptedException {
        RLock lock = client.getLock(ask.get("lock").getAsString());
        long waitMs = ask.get("wait_ms").getAsLong();
        if (ask.get("renew").getAsBoolean()) {
            // Without a lease, the watchdog renews the lock. Its timeout belongs to the client.
            boolean granted = lock.tryLock(waitMs, TimeUnit.MILLISECONDS);
            return Map.of("granted", granted, "renews", true, "lease_ms", WATCHDOG_MS);
        }
        return Map.of("granted", lock.tryLock(waitMs, ask.get("lease_ms").getAsLong(), TimeUnit.MILLISECONDS));
    }

    private Map<String, ?> release(String name) {
        try {
            client.getLock(name).unlock();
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
                case "release" -> release(ask.get("lock").getAsString());
                default -> Map.of("unsupported", true);
            };
        } catch (Exception error) {
            return Map.of("error", error.toString());
        }
    }

    public static void main(String[] args) {
        RedissonAdapter adapter = new RedissonAdapter();
        Gson gson = new Gson();
        // A lock belongs to a thread, so one thread makes all calls. `cancel` interrupts it.
        Executor caller = Executors.newSingleThreadExecutor();
        Thread calling = null;
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            JsonObject ask = JsonParser.parseString(input.nextLine()).getAsJsonObject();
            if (ask.get("op").getAsString().equals("cancel")) {
                calling.interrupt();
                continue;
            }
            CompletableFuture<Thread> begun = new CompletableFuture<>();
            caller.execute(() -> {
                begun.complete(Thread.currentThread());
                System.out.println(gson.toJson(adapter.answer(ask)));
            });
            calling = begun.join();
        }
        System.exit(0);
    }
}
