package com.example.demo;

import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Another job with a done mark, which it moves each second. */
@Component
@ConditionalOnProperty("second.job")
class SecondJob {
    private final DoneMark ticks;

    SecondJob(JdbcTemplate db) {
        ticks = new DoneMark(db, "second", "* * * * * *", "UTC");
    }

    @Scheduled(fixedDelay = 1000)
    void run() {
        ticks.dueAndNotDone().forEach(ticks::markDone);
    }
}
