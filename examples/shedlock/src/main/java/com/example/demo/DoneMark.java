package com.example.demo;

import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.Assert;

/** Remembers the time up to which all ticks of a job are paid. Each job creates its own, with its own name. */
public class DoneMark {
    private final JdbcTemplate db;
    private final TransactionTemplate transaction;
    private final String job;
    private final String cron;
    private final String zone;

    public DoneMark(JdbcTemplate db, TransactionTemplate transaction, String job, String cron, String zone) {
        // A bad schedule stops the start, so it is never stored.
        Assert.hasText(zone, job + " needs a time zone, such as UTC");
        ZoneId.of(zone);
        CronExpression.parse(cron);
        this.db = Locks.withTimeouts(db);
        this.transaction = transaction;
        this.job = job;
        this.cron = cron;
        this.zone = zone;
    }

    /** Returns the ticks since the mark, the oldest first. A new job has none. */
    public List<Instant> dueAndNotDone() {
        // Only the database's clock counts, or a replica whose clock is ahead would pay future ticks.
        var now = db.queryForObject("select now()", OffsetDateTime.class).toInstant();
        var marks = db.queryForRowSet("select * from done_marks where name = ?", job);
        if (marks.next()) {
            var since = marks.getTimestamp("done_until").toInstant();
            // After a change of the schedule, what the old one still owes comes first.
            var due = ticks(marks.getString("cron"), marks.getString("zone"), since, now);
            if (due.isEmpty()) due = ticks(cron, zone, since, now);
            if (!due.isEmpty()) return due;
        }
        // The mark also moves between ticks, so that a changed schedule finds none in the past.
        write("""
                insert into done_marks values (?, to_timestamp(?), ?, ?) on conflict (name) do update
                set done_until = excluded.done_until, cron = excluded.cron, zone = excluded.zone
                where done_marks.done_until < excluded.done_until
                """, job, now.getEpochSecond(), cron, zone);
        return List.of();
    }

    /** Never moves the mark back, because a former holder of the lock may call this late. */
    public void markDone(Instant tick) {
        var sql = "update done_marks set done_until = greatest(done_until, to_timestamp(?)) where name = ?";
        write(sql, tick.getEpochSecond(), job);
    }

    // The transaction is needed if the pool has auto-commit turned off.
    private void write(String sql, Object... values) {
        transaction.executeWithoutResult(status -> db.update(sql, values));
    }

    private static List<Instant> ticks(String cron, String zone, Instant since, Instant now) {
        var schedule = CronExpression.parse(cron);
        var first = schedule.next(since.atZone(ZoneId.of(zone)));
        var all = Stream.iterate(first, tick -> tick != null, schedule::next).map(ZonedDateTime::toInstant);
        return all.takeWhile(tick -> !tick.isAfter(now)).toList();
    }
}
