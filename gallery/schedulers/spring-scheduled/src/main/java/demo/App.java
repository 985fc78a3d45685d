package demo;

import java.io.IOException;
import java.net.URI;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** A scheduled method without a lock. Each replica has its own timer, and knows nothing of the others. */
@SpringBootApplication
@EnableScheduling
public class App {
    public static void main(String[] args) throws IOException {
        SpringApplication.run(App.class, args);
        callLab("/ready");
    }

    @Scheduled(cron = "*/10 * * * * *")
    public void settle() throws IOException {
        callLab("/run");
    }

    private static void callLab(String path) throws IOException {
        URI.create(System.getenv("AEGIS_JOB_URL") + path).toURL().openStream().close();
    }
}
