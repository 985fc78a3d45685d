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

/** A batch as people first write it: a loop under a lock on the job. Each payment even has its key. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "8s")
public class App {
    private final JdbcTemplate db;

    App(JdbcTemplate db) {
        this.db = db;
    }

    public static void main(String[] args) throws IOException {
        SpringApplication.run(App.class, args);
        callLab("/ready");
    }

    @Bean
    static LockProvider lockProvider(JdbcTemplate jdbc) {
        return new JdbcTemplateLockProvider(Configuration.builder().withJdbcTemplate(jdbc).usingDbTime().build());
    }

    @Scheduled(cron = "*/10 * * * * *")
    @SchedulerLock(name = "pay-merchants", lockAtLeastFor = "3s")
    public void payMerchants() throws IOException {
        long tick = System.currentTimeMillis() / 10_000 * 10;
        for (long id : db.queryForList("select id from merchants order by id", Long.class)) {
            callLab("/run?slot=" + tick + "&item=" + id + "&idempotency_key=" + tick + "-" + id);
        }
    }

    private static void callLab(String path) throws IOException {
        URI.create(System.getenv("AEGIS_JOB_URL") + path).toURL().openStream().close();
    }
}
