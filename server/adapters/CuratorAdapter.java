// Adapter for Curator 5.9.0: its InterProcessMutex on ZooKeeper, a numbered node that lives as long as its session.
// Needs org.apache.curator:curator-recipes and com.google.code.gson:gson.

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;

final class CuratorAdapter {
    private static final Gson GSON = new Gson().newBuilder().serializeNulls().create();

    private String hosts;
    private CuratorFramework client;
    private int sessionMs;
    private InterProcessMutex mutex;
    private volatile boolean holds;

    private static void send(Map<String, ?> answer) {
        System.out.println(GSON.toJson(answer));
    }

    private Map<String, ?> hello(JsonObject ask) {
        hosts = ask.get("zookeeper").getAsString();
        return Map.of("ok", true, "lock", "Curator 5.9.0", "uses", List.of("zookeeper"));
    }

    /** The session is the lease, so another lease needs another client. */
    private void connect(int leaseMs) {
        if (client != null) {
            client.close();
        }
        sessionMs = leaseMs;
        client = CuratorFrameworkFactory.newClient(hosts, leaseMs, leaseMs, new ExponentialBackoffRetry(1000, 3));
        // Treat SUSPENDED as a lost lock, as Curator's manual advises.
        client.getConnectionStateListenable().addListener((source, state) -> {
            if (!state.isConnected() && holds) {
                send(Map.of("lost", true));
            }
        });
        client.start();
    }

    private Map<String, ?> acquire(JsonObject ask) throws Exception {
        if (ask.get("lease_ms").getAsInt() != sessionMs) {
            connect(ask.get("lease_ms").getAsInt());
        }
        mutex = new InterProcessMutex(client, "/locks/" + ask.get("lock").getAsString());
        holds = mutex.acquire(ask.get("wait_ms").getAsLong(), TimeUnit.MILLISECONDS);
        return Map.of("granted", holds, "renews", true);
    }

    private Map<String, ?> release() throws Exception {
        holds = false;
        mutex.release();
        return Collections.singletonMap("released", null); // the library does not tell whether the node was still there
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
        CuratorAdapter adapter = new CuratorAdapter();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            send(adapter.answer(JsonParser.parseString(input.nextLine()).getAsJsonObject()));
        }
        System.exit(0);
    }
}
