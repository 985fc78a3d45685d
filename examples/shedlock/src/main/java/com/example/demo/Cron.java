package com.example.demo;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.Objects;
import org.springframework.scheduling.support.CronExpression;

/** The ticks of a cron expression in a time zone. All times are seconds since 1970. */
public record Cron(String expression, String zone) {
    /**
     * Returns the first tick after a time. When the clocks change, a missing local time moves to the end of the gap,
     * and a repeated one counts the first time. A job with * as its hour keeps its pace instead.
     */
    public long next(long after) {
        var times = CronExpression.parse(expression);
        boolean everyHour = expression.strip().matches("@hourly|.*\\s\\*(\\s+\\S+){3}");
        var rules = ZoneId.of(zone).getRules();
        var from = Instant.ofEpochSecond(after);
        var local = from.atOffset(rules.getOffset(from)).toLocalDateTime();

        while (true) {
            local = Objects.requireNonNull(times.next(local), expression + " has no next tick");
            if (everyHour) {
                long tick = local.toEpochSecond(rules.getOffset(from));
                var change = rules.nextTransition(from);
                if (change == null || tick < change.toEpochSecond()) return tick;
                // The clocks change first, so search again from there.
                from = change.getInstant();
                local = change.getDateTimeAfter().minusSeconds(1);
            } else {
                var change = rules.getTransition(local);
                boolean missing = change != null && change.isGap();
                long tick = missing ? change.toEpochSecond() : local.toEpochSecond(rules.getOffset(local));
                if (tick > after) return tick;
            }
        }
    }

    /**
     * Returns the key of a tick. If the schedule fires at most once a day, that is the name and the planned local date,
     * so a day keeps its key when its hour moves. Any other tick, such as one started by hand, has its time instead.
     */
    public String key(String name, long tick) {
        var times = CronExpression.parse(expression);
        var planned = times.next(LocalDateTime.ofInstant(Instant.ofEpochSecond(tick - 1), ZoneId.of(zone)));
        boolean isDaily = times.next(planned).toLocalTime().equals(planned.toLocalTime());

        return name + "-" + (isDaily && next(tick - 1) == tick ? planned.toLocalDate() : tick);
    }
}
