package com.example.demo;

import org.springframework.context.Lifecycle;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;

/** Spring stops this when it would stop a client of Redis. It prints how far the job has got by then. */
@Component
class Client implements Lifecycle {
    private final JdbcTemplate db;

    Client(JdbcTemplate db) {
        this.db = db;
    }

    @Override
    public void start() {}

    @Override
    public void stop() {
        var sql = "select extract(epoch from done_until)::bigint from done_marks where name = 'settle-invoices'";
        db.queryForList(sql, Long.class).forEach(mark -> System.out.println("the client stops at the mark " + mark));
    }

    @Override
    public boolean isRunning() {
        return true;
    }
}
