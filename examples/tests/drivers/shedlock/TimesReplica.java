package com.example.times;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.Executors;
import net.javacrumbs.shedlock.core.LockAssert;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/**
 * One replica of lock_times.py: plain jobs under ShedLock, one for each argument. An argument has the job's name, how
 * late its timer is for the first and for later ticks, and how long its first and its later runs take, in milliseconds.
 */
@Configuration
@EnableSchedulerLock(defaultLockAtMostFor = "1h")
public class TimesReplica {
    private static final Path START = Path.of("start");

    @Bean
    LockProvider lockProvider() {
        var db = new JdbcTemplate(new DriverManagerDataSource(System.getenv("JDBC_DATABASE_URL")));
        var settings = JdbcTemplateLockProvider.Configuration.builder().withJdbcTemplate(db).usingDbTime();
        var table = new JdbcTemplateLockProvider(settings.withLockedByValue(System.getenv("REPLICA")).build());
        if (!"true".equals(System.getenv("RENEW"))) return table;
        return new KeepAliveLockProvider(table, Executors.newSingleThreadScheduledExecutor());
    }

    @Bean
    Job job() {
        return new Job();
    }

    public static class Job {
        @SchedulerLock(name = "#{#p0}", lockAtLeastFor = "${AT_LEAST}", lockAtMostFor = "${AT_MOST}")
        public void run(String name, Runnable work) {
            LockAssert.assertLocked();
            work.run();
        }
    }

    public static void main(String[] arguments) throws Exception {
        var job = new AnnotationConfigApplicationContext(TimesReplica.class).getBean(Job.class);
        // The first call loads many classes, which would delay the first tick.
        job.run("warm-up-" + System.getenv("REPLICA"), () -> {});
        System.out.println("ready");
        while (!Files.exists(START)) Thread.sleep(50);
        long start = Long.parseLong(Files.readString(START));
        for (var argument : arguments) {
            new Thread(() -> timer(job, start, argument.split(","))).start();
        }
    }

    /** Like Spring's cron trigger, it plans the next tick only when a run has ended. */
    private static void timer(Job job, long start, String[] parts) {
        for (long next = 0; ; next = (now() - start) / period() + 1) {
            long tick = next;
            sleepUntil(start + tick * period() + Long.parseLong(parts[tick == 0 ? 1 : 2]));
            job.run(parts[0], () -> work(parts[0], tick, Long.parseLong(parts[tick == 0 ? 3 : 4])));
        }
    }

    private static void work(String name, long tick, long millis) {
        say(name, tick, "began");
        boolean crashes = "true".equals(System.getenv("CRASH"));
        sleepUntil(now() + (crashes ? millis / 2 : millis));
        if (crashes) Runtime.getRuntime().halt(1);
        say(name, tick, "paid");
    }

    private static void say(String name, long tick, String what) {
        System.out.println("event " + name + " " + tick + " " + what + " " + now());
    }

    private static long period() {
        return Long.parseLong(System.getenv("PERIOD_MS"));
    }

    private static long now() {
        return Instant.now().toEpochMilli();
    }

    private static void sleepUntil(long millis) {
        try {
            Thread.sleep(Math.max(0, millis - now()));
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
