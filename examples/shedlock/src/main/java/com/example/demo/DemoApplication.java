package com.example.demo;

import java.io.IOException;
import java.net.URI;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

@SpringBootApplication
public class DemoApplication {
    public static void main(String[] args) throws IOException {
        SpringApplication.run(DemoApplication.class, args);

        // Tells `aegis app test` that this replica is up, which shortens the test.
        if (System.getenv("AEGIS_REPLICA") != null) {
            URI.create(System.getenv("AEGIS_JOB_URL") + "/ready").toURL().openStream().close();
        }
    }
}
