package com.example.demo;

import java.time.Instant;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Another job of the ShedLock application, which never gives its scheduler thread back. */
@Component
@ConditionalOnProperty(name = "slow.neighbour", matchIfMissing = true)
class SlowNeighbour {
    @Scheduled(fixedDelay = 1)
    void run() throws InterruptedException {
        System.out.println("clock: " + Instant.now().getEpochSecond());
        Thread.sleep(Long.MAX_VALUE);
    }
}
