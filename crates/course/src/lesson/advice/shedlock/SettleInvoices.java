package com.example.demo;

import java.io.IOException;
import java.net.URI;
import net.javacrumbs.shedlock.core.LockAssert;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
public class SettleInvoices {
    @Scheduled(cron = "${settle.cron}", zone = "${settle.zone}")
    @SchedulerLock(name = "settle-invoices",
            lockAtLeastFor = "${settle.lock-at-least}",
            lockAtMostFor = "${settle.lock-at-most}")
    public void settleInvoices() throws IOException {
        LockAssert.assertLocked(); // Throws if the annotation has no effect.

        // Your work goes here. Under `aegis app test`, this pays at the lab's bank.
        URI.create(System.getenv("AEGIS_JOB_URL") + "/run").toURL().openStream().close();
    }
}
