// Adapter for ShedLock 7.10.1: its JdbcTemplateLockProvider on Postgres, with the database's clock.
// Needs net.javacrumbs.shedlock:shedlock-provider-jdbc-template, org.postgresql:postgresql, com.zaxxer:HikariCP and
// com.google.code.gson:gson.

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.zaxxer.hikari.HikariDataSource;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import javax.sql.DataSource;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.springframework.jdbc.core.JdbcTemplate;

final class ShedLockAdapter {
    // The advisory lock keeps two replicas from creating the table at once.
    private static final String SCHEMA = """
            select pg_advisory_xact_lock(1);
            create table if not exists shedlock (
                name varchar(64) primary key,
                lock_until timestamp not null,
                locked_at timestamp not null,
                locked_by varchar(255) not null)""";
    private static final long POLL_MS = 100;

    private LockProvider provider;
    private final Map<String, SimpleLock> locks = new HashMap<>();

    private static DataSource pool(URI url) {
        HikariDataSource pool = new HikariDataSource();
        String query = url.getQuery().replace("application_name", "ApplicationName");
        pool.setJdbcUrl("jdbc:postgresql://%s:%d%s?%s".formatted(url.getHost(), url.getPort(), url.getPath(), query));
        pool.setUsername(url.getUserInfo());
        pool.setMaximumPoolSize(1);
        return pool;
    }

    private Map<String, ?> hello(JsonObject ask) {
        JdbcTemplate jdbc = new JdbcTemplate(pool(URI.create(ask.get("postgres").getAsString())));
        jdbc.execute(SCHEMA);
        // The default is the host's name, which all replicas of the lab share.
        provider = new JdbcTemplateLockProvider(JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(jdbc)
                .withLockedByValue(ask.get("replica").getAsString())
                .usingDbTime()
                .build());
        return Map.of("ok", true, "lock", "ShedLock 7.10.1", "uses", List.of("postgres"), "several_locks", true);
    }

    /** ShedLock never waits, so the adapter polls. */
    private Map<String, ?> acquire(JsonObject ask) throws InterruptedException {
        Instant limit = Instant.now().plusMillis(ask.get("wait_ms").getAsLong());
        while (true) {
            String name = ask.get("lock").getAsString();
            Optional<SimpleLock> lock =
                    provider.lock(new LockConfiguration(Instant.now(), name, lease(ask), Duration.ZERO));
            locks.put(name, lock.orElse(null));
            if (lock.isPresent() || !Instant.now().isBefore(limit)) {
                return Map.of("granted", lock.isPresent());
            }
            Thread.sleep(POLL_MS);
        }
    }

    private Map<String, ?> renew(JsonObject ask) {
        String name = ask.get("lock").getAsString();
        SimpleLock lock = locks.get(name);
        Optional<SimpleLock> extended = lock == null ? Optional.empty() : lock.extend(lease(ask), Duration.ZERO);
        locks.put(name, extended.orElse(null)); // extend uses up the old object, even if it fails
        return Map.of("held", extended.isPresent());
    }

    private Map<String, ?> release(String name) {
        SimpleLock lock = locks.get(name);
        if (lock == null) {
            return Map.of("released", false);
        }
        lock.unlock();
        return Collections.singletonMap("released", null); // the library does not tell whether it still had the lock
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
        ShedLockAdapter adapter = new ShedLockAdapter();
        Gson gson = new Gson().newBuilder().serializeNulls().create();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            System.out.println(gson.toJson(adapter.answer(JsonParser.parseString(input.nextLine()).getAsJsonObject())));
        }
        System.exit(0);
    }
}
