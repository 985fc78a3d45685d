// Adapter for Spring Integration 7.2.0: its JdbcLockRegistry on Postgres.
// Needs org.springframework.integration:spring-integration-jdbc, org.postgresql:postgresql, com.zaxxer:HikariCP and
// com.google.code.gson:gson.

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.zaxxer.hikari.HikariDataSource;
import java.net.URI;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import javax.sql.DataSource;
import org.springframework.integration.jdbc.lock.DefaultLockRepository;
import org.springframework.integration.jdbc.lock.JdbcLockRegistry;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;

final class SpringJdbcAdapter {
    // The advisory lock keeps two replicas from creating the table at once.
    private static final String SCHEMA = """
            select pg_advisory_xact_lock(1);
            create table if not exists int_lock (
                lock_key char(36) not null,
                region varchar(100) not null,
                client_id char(36),
                created_date timestamp not null,
                expired_after timestamp not null,
                primary key (lock_key, region))""";

    private JdbcLockRegistry registry;

    private static DataSource pool(URI url) {
        HikariDataSource pool = new HikariDataSource();
        String query = url.getQuery().replace("application_name", "ApplicationName");
        pool.setJdbcUrl("jdbc:postgresql://%s:%d%s?%s".formatted(url.getHost(), url.getPort(), url.getPath(), query));
        pool.setUsername(url.getUserInfo());
        pool.setMaximumPoolSize(1);
        return pool;
    }

    private Map<String, ?> hello(JsonObject ask) {
        DataSource pool = pool(URI.create(ask.get("postgres").getAsString()));
        new JdbcTemplate(pool).execute(SCHEMA);
        DefaultLockRepository repository = new DefaultLockRepository(pool);
        repository.setTransactionManager(new JdbcTransactionManager(pool));
        repository.afterPropertiesSet(); // in an application, Spring calls these two
        repository.afterSingletonsInstantiated();
        registry = new JdbcLockRegistry(repository);
        return Map.of("ok", true, "lock", "Spring Integration 7.2.0", "uses", List.of("postgres"),
                "several_locks", true, "cancel", true);
    }

    private Map<String, ?> acquire(JsonObject ask) throws InterruptedException {
        DistributedLock lock = registry.obtain(ask.get("lock").getAsString());
        return Map.of("granted", lock.tryLock(Duration.ofMillis(ask.get("wait_ms").getAsLong()), lease(ask)));
    }

    private Map<String, ?> renew(JsonObject ask) {
        try {
            registry.renewLock(ask.get("lock").getAsString(), lease(ask));
            return Map.of("held", true);
        } catch (IllegalStateException lost) {
            return Map.of("held", false);
        }
    }

    private Map<String, ?> release(String name) {
        try {
            registry.obtain(name).unlock();
            return Map.of("released", true);
        } catch (ConcurrentModificationException lost) {
            return Map.of("released", false);
        }
    }

    private static Duration lease(JsonObject ask) {
        return Duration.ofMillis(ask.get("lease_ms").getAsLong());
    }

    private Map<String, ?> answer(JsonObject ask) {
        try {
            return switch (ask.get("op").getAsString()) {
                case "hello" -> hello(ask);
                case "acquire" -> acquire(ask);
                case "renew" -> renew(ask);
                default -> release(ask.get("lock").getAsString());
            };
        } catch (Exception error) {
            return Map.of("error", error.toString());
        }
    }

    public static void main(String[] args) {
        SpringJdbcAdapter adapter = new SpringJdbcAdapter();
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
