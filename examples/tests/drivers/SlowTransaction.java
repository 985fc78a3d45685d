package com.example.demo;

import java.time.Instant;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;

/** The shipped job in a transaction that outlasts the helper's timeouts, and holds the application's only connection. */
class SlowTransaction implements Ticks.Job {
    private final Ticks.Job payment = new SettleInvoices("-"
            , 60 // lease only
    );
    private final JdbcTemplate db;

    SlowTransaction(JdbcTemplate db) {
        this.db = db;
    }

    @Override
    public Ticks.Schedule schedule() {
        return new Driver.Payment("transaction|0 0 2 29 2 *|UTC|8|300").schedule();
    }

    @Override
    @Transactional
    public void run(Instant tick
            , String key // lease only
    ) {
        db.update("insert into invoices select ? from pg_sleep(6)", tick.getEpochSecond());
        payment.run(tick
                , key // lease only
        );
    }
}
