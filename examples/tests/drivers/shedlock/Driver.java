package com.example.demo;

import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Uses the lock and the mark on a pool that resets nothing, like Tomcat's, and then makes a slow query of its own. */
public class Driver {
    public static void main(String[] args) throws Exception {
        var pool = new SingleConnectionDataSource(System.getenv("JDBC_DATABASE_URL"), true);
        pool.setAutoCommit(false);
        var db = new JdbcTemplate(pool);
        var configuration = new Locks();
        var locks = configuration.lockProvider(db);

        var shortLease = new LockConfiguration(Instant.now(), "short", Duration.ofSeconds(15), Duration.ZERO);
        locks.lock(shortLease).orElseThrow().unlock();
        new DoneMark(db, "short", "0 0 2 * * *", "UTC").dueAndNotDone();

        // The query outlasts the lock's timeouts and, with the wait, its first renewal.
        var lease = Duration.ofSeconds(30);
        var lock = locks.lock(new LockConfiguration(Instant.now(), "renewed", lease, lease)).orElseThrow();
        db.execute("select pg_sleep(7)");
        pool.getConnection().commit();
        var own = new JdbcTemplate(new DriverManagerDataSource(System.getenv("JDBC_DATABASE_URL")));
        while (own.queryForList("select 1 from shedlock where lock_until > locked_at + '40 s'").isEmpty()) {
            Thread.sleep(500);
        }

        lock.unlock();
        configuration.stopRenewals();
        System.out.println("auto-commit: " + pool.getConnection().getAutoCommit());
    }
}
