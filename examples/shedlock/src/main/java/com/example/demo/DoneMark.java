package com.example.demo;

import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.util.Assert;

/** Remembers the time up to which all ticks of a job are paid. Each job creates its own, with its own name. */
public class DoneMark {
    /** The planned time, and a key that each retry of the tick gets too. */
    public record Tick(Instant time, String key) {}

    private final JdbcTemplate db;
    private final String job;
    private final Cron cron;

    public DoneMark(JdbcTemplate db, String job, String cron, String zone) {
        this.db = Timeouts.on(db.getDataSource());
        this.job = job;
        this.cron = new Cron(cron, zone);

        // A bad schedule stops the start, so it is never stored.
        Assert.hasText(zone, job + " needs a time zone, such as UTC");
        this.cron.next(Instant.now().getEpochSecond());
    }

    /** Returns the ticks since the mark, the oldest first. A new job has none. */
    public List<Tick> dueAndNotDone() {
        // Only the database's clock counts, or a replica whose clock is ahead would pay future ticks.
        long now = db.queryForObject("select now()", OffsetDateTime.class).toEpochSecond();

        var marks = db.queryForRowSet("select * from done_marks where name = ?", job);
        if (marks.next()) {
            long since = marks.getTimestamp("done_until").toInstant().getEpochSecond();
            // After a change of the schedule, what the old one still owes comes first.
            var due = ticks(new Cron(marks.getString("cron"), marks.getString("zone")), since, now);
            if (due.isEmpty()) due = ticks(cron, since, now);
            if (!due.isEmpty()) return due;
        }

        // The mark also moves between ticks, so that a changed schedule finds none in the past.
        db.update("""
                insert into done_marks values (?, to_timestamp(?), ?, ?) on conflict (name) do update
                set done_until = excluded.done_until, cron = excluded.cron, zone = excluded.zone
                where done_marks.done_until < excluded.done_until
                """, job, now, cron.expression(), cron.zone());
        return List.of();
    }

    /** Never moves the mark back, because a former holder of the lock may call this late. */
    public void markDone(Tick tick) {
        var sql = "update done_marks set done_until = greatest(done_until, to_timestamp(?)) where name = ?";
        db.update(sql, tick.time().getEpochSecond(), job);
    }

    private List<Tick> ticks(Cron schedule, long since, long now) {
        var ticks = new ArrayList<Tick>();
        for (long tick = schedule.next(since); tick <= now; tick = schedule.next(tick)) {
            ticks.add(new Tick(Instant.ofEpochSecond(tick), schedule.key(job, tick)));
        }
        return ticks;
    }
}
