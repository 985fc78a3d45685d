package com.example.demo;

import java.time.Duration;
import java.time.Instant;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Transactional;

/** The ShedLock application's payment, in a transaction that also writes a row. */
@Component
@Primary
class BookingBank extends Bank {
    private final JdbcTemplate db;

    BookingBank(JdbcTemplate db, @Value("${settle.bank-timeout}") Duration timeout) {
        super(timeout);
        this.db = db;
    }

    @Override
    @Transactional
    public void pay(Instant tick, long total, String key) {
        db.update("insert into invoices values (?)", tick.getEpochSecond());
        super.pay(tick, total, key);
    }
}
