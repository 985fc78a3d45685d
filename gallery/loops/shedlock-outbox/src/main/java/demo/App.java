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

/** An outbox as people first write it: select, send and mark, under a lock on the job. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "15s")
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

    @Scheduled(fixedDelay = 1000)
    @SchedulerLock(name = "send-mails")
    public void sendMails() throws IOException {
        for (long id : db.queryForList("select id from outbox where not is_sent order by id", Long.class)) {
            callLab("/run?item=" + id);
            db.update("update outbox set is_sent = true where id = ?", id);
        }
    }

    private static void callLab(String path) throws IOException {
        URI.create(System.getenv("AEGIS_JOB_URL") + path).toURL().openStream().close();
    }
}
