// Adapter for Curator 5.9.0: its InterProcessMutex on ZooKeeper, a numbered node that lives as long as its session.
// Needs org.apache.curator:curator-recipes and com.google.code.gson:gson.

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;

final class CuratorAdapter {
    private static final Gson GSON = new Gson().newBuilder().serializeNulls().create();

    private String hosts;
    private final Map<Integer, CuratorFramework> clientsByLease = new HashMap<>();
    private final Map<String, InterProcessMutex> mutexes = new HashMap<>();
    /** The client of each lock that is held. */
    private final Map<String, CuratorFramework> held = Collections.synchronizedMap(new HashMap<>());

    private static void send(Map<String, ?> answer) {
        System.out.println(GSON.toJson(answer));
    }

    private Map<String, ?> hello(JsonObject ask) {
        hosts = ask.get("zookeeper").getAsString();
        return Map.of("ok", true, "lock", "Curator 5.9.0", "uses", List.of("zookeeper"),
                "several_locks", true, "cancel", true);
    }

    /** The session is the lease, so another lease needs another client. */
    private CuratorFramework connect(int leaseMs) {
        CuratorFramework client =
                CuratorFrameworkFactory.newClient(hosts, leaseMs, leaseMs, new ExponentialBackoffRetry(1000, 3));
        // Treat SUSPENDED as a lost lock, as Curator's manual advises.
        client.getConnectionStateListenable().addListener((source, state) -> held.forEach((name, owner) -> {
            if (!state.isConnected() && owner == client) {
                send(Map.of("lost", true, "lock", name));
            }
        }));
        client.start();
        return client;
    }

    private Map<String, ?> acquire(JsonObject ask) throws Exception {
        String name = ask.get("lock").getAsString();
        CuratorFramework client = clientsByLease.computeIfAbsent(ask.get("lease_ms").getAsInt(), this::connect);
        InterProcessMutex mutex = new InterProcessMutex(client, "/locks/" + name);
        boolean granted = mutex.acquire(ask.get("wait_ms").getAsLong(), TimeUnit.MILLISECONDS);
        if (granted) {
            mutexes.put(name, mutex);
            held.put(name, client);
        }
        return Map.of("granted", granted, "renews", true);
    }

    private Map<String, ?> release(String name) throws Exception {
        held.remove(name);
        mutexes.get(name).release();
        return Collections.singletonMap("released", null); // the library does not tell whether the node was still there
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
        CuratorAdapter adapter = new CuratorAdapter();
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
                send(adapter.answer(ask));
            });
            calling = begun.join();
        }
        System.exit(0);
    }
}
