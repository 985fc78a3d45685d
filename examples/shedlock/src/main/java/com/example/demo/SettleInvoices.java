package com.example.demo;

import java.time.Instant;
import net.javacrumbs.shedlock.core.LockAssert;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

// The cron value "-" switches off both timers. On its return, the job pays all missed ticks.
@ConditionalOnExpression("'${settle.cron}' != '-'")
@Component
public class SettleInvoices {
    private static final String NAME = "settle-invoices";

    private final DoneMark ticks;
    private final Bank bank;

    SettleInvoices(JdbcTemplate db, Bank bank,
            @Value("${settle.cron}") String cron, @Value("${settle.zone}") String zone) {
        this.ticks = new DoneMark(db, NAME, cron, zone);
        this.bank = bank;
    }

    @Scheduled(cron = "${settle.cron}", zone = "${settle.zone}")
    @SchedulerLock(name = NAME,
            lockAtLeastFor = "${settle.lock-at-least}",
            lockAtMostFor = "${settle.lock-at-most}")
    public void settleInvoices() {
        LockAssert.assertLocked();
        for (var tick : ticks.dueAndNotDone()) {
            var total = sumInvoices(tick.time());
            var key = tick.key();
            bank.pay(tick.time(), total, key);
            ticks.markDone(tick);
        }
    }

    // It has no lockAtLeastFor, which would keep the next tick out. Its call bypasses
    // Spring's proxy, so @Transactional belongs on another bean, such as Bank.
    @Scheduled(fixedDelayString = "${settle.retry-delay}")
    @SchedulerLock(name = NAME,
            lockAtMostFor = "${settle.lock-at-most}")
    public void retry() {
        settleInvoices();
    }

    // Your work goes here. Use the tick, never the current time: a retry needs the same total.
    private long sumInvoices(Instant tick) {
        return 0;
    }
}
