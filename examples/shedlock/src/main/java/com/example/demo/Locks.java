package com.example.demo;

import jakarta.annotation.PreDestroy;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.locks.LockSupport;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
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

/** Turns ShedLock on for all jobs of the service. */
@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10m")
public class Locks {
    // This is no bean, because Spring would then run all @Scheduled methods on its threads.
    private final ScheduledExecutorService renewals = Executors.newScheduledThreadPool(8);

    @Bean
    LockProvider lockProvider(JdbcTemplate db) {
        var table = new JdbcTemplateLockProvider(settings(db));
        return renewing(table); // with KeepAliveLockProvider
    }

    private static JdbcTemplateLockProvider.Configuration settings(JdbcTemplate db) {
        return JdbcTemplateLockProvider.Configuration.builder()
                .withJdbcTemplate(Timeouts.on(db.getDataSource())).usingDbTime().build();
    }

    /** Renews each lease while its job runs. KeepAliveLockProvider refuses one below 30 s, so that stays as it is. */
    private LockProvider renewing(ExtensibleLockProvider table) {
        var keepAlive = new KeepAliveLockProvider(retrying(table), renewals);
        return job -> job.getLockAtMostFor().toSeconds() < 30 ? table.lock(job) : keepAlive.lock(job);
    }

    /** Without this, the first error silently ends the renewals of a running job. */
    private static ExtensibleLockProvider retrying(ExtensibleLockProvider table) {
        return job -> table.lock(job).map(lock -> new RetryingLock(job, lock));
    }

    private record RetryingLock(LockConfiguration job, SimpleLock lock) implements SimpleLock {
        // A renewal comes when half the lease is left, so it is tried each second for that long.
        @Override
        public Optional<SimpleLock> extend(Duration atMost, Duration atLeast) {
            long leaseEnd = System.nanoTime() + atMost.toNanos() / 2;
            while (leaseEnd - System.nanoTime() > 0 && !Thread.currentThread().isInterrupted()) {
                try {
                    // `atLeast` is only what is left, but the table counts from the start, and would unlock early.
                    return lock.extend(atMost, job.getLockAtLeastFor()).map(next -> new RetryingLock(job, next));
                } catch (RuntimeException e) {
                    LoggerFactory.getLogger(Locks.class).warn("{}: the lease was not renewed", job.getName(), e);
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
