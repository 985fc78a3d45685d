package com.example.demo;

import net.javacrumbs.shedlock.core.LockAssert;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
public class SettleInvoices {
    @Scheduled(cron = "CRON", zone = "ZONE")
    @SchedulerLock(name = "settle-invoices", lockAtMostFor = "AT_MOST", lockAtLeastFor = "AT_LEAST")
    public void settleInvoices() {
        LockAssert.assertLocked(); // Throws if the annotation has no effect.
        // Your work goes here.
    }
}
