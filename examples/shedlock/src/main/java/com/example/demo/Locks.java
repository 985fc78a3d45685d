package com.example.demo;

import jakarta.annotation.PreDestroy;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.locks.LockSupport;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;

@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "${settle.lock-at-most}")
public class Locks {
    // This is no bean, because Spring would then run all @Scheduled methods on its threads.
    private final ScheduledExecutorService renewals = Executors.newScheduledThreadPool(8);

    @Bean
    LockProvider lockProvider(JdbcTemplate db) {
        var table = new JdbcTemplateLockProvider(settings(db));
        return new KeepAliveLockProvider(retrying(table), renewals);
    }

    private static JdbcTemplateLockProvider.Configuration settings(JdbcTemplate db) {
        return JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(withTimeouts(db)).usingDbTime().build();
    }

    /** By default, a statement waits for ever for a locked table or a silent server. */
    static JdbcTemplate withTimeouts(JdbcTemplate db) {
        return new JdbcTemplate(db.getDataSource()) {
            @Override
            protected void applyStatementSettings(Statement statement) throws SQLException {
                statement.setQueryTimeout(3);
                statement.getConnection().setNetworkTimeout(Runnable::run, 5000);
            }
        };
    }

    /** Without this, the first error silently ends the renewals of a running job. */
    private static ExtensibleLockProvider retrying(ExtensibleLockProvider table) {
        return job -> table.lock(job).map(lock -> new RetryingLock(job.getName(), lock));
    }

    private record RetryingLock(String name, SimpleLock lock) implements SimpleLock {
        // A renewal comes when half the lease is left, so it is tried each second for that long.
        @Override
        public Optional<SimpleLock> extend(Duration atMost, Duration atLeast) {
            long leaseEnd = System.nanoTime() + atMost.toNanos() / 2;
            while (leaseEnd - System.nanoTime() > 0 && !Thread.currentThread().isInterrupted()) {
                try {
                    return lock.extend(atMost, atLeast).map(next -> new RetryingLock(name, next));
                } catch (RuntimeException e) {
                    LoggerFactory.getLogger(Locks.class).warn("{}: the lease was not renewed", name, e);
                    LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
                }
            }
            return Optional.empty();
        }

        @Override
        public void unlock() {
            lock.unlock();
        }
    }

    @PreDestroy
    void stopRenewals() {
        renewals.shutdownNow();
    }
}
