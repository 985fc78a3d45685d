package demo;

import java.io.IOException;
import java.net.URI;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider.Configuration;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Each replica's timer fires, and ShedLock skips the method on all replicas that do not get the lock's row. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "15s")
public class App {
    public static void main(String[] args) throws IOException {
        SpringApplication.run(App.class, args);
        callLab("/ready");
    }

    @Bean
    LockProvider lockProvider(JdbcTemplate jdbc) {
        return new JdbcTemplateLockProvider(Configuration.builder().withJdbcTemplate(jdbc).usingDbTime().build());
    }

    /** The lock is kept for 3 s, so that a replica whose timer is a little late does not run the tick again. */
    @Scheduled(cron = "*/10 * * * * *")
    @SchedulerLock(name = "settle", lockAtLeastFor = "3s")
    public void settle() throws IOException {
        callLab("/run");
    }

    private static void callLab(String path) throws IOException {
        URI.create(System.getenv("AEGIS_JOB_URL") + path).toURL().openStream().close();
    }
}
