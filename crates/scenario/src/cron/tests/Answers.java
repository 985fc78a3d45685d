// Writes answers.tsv: what Spring and Quartz themselves make of generated expressions. Run in this folder:
//   for jar in org.springframework:spring-{context,core}:7.0.11 org.quartz-scheduler:quartz:2.5.2; do
//     mvn -q dependency:copy -Dartifact=$jar -DoutputDirectory=/tmp/jars
//   done
//   java -cp '/tmp/jars/*' Answers.java 1200 > answers.tsv
// The columns are dialect, expression, zone, start in Unix seconds, and the answer: `refused`, or the seconds from each
// fire time to the next, or `never`.

import java.text.ParseException;
import java.time.Instant;
import java.time.ZoneId;
import java.time.zone.ZoneOffsetTransition;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Random;
import java.util.TimeZone;
import java.util.function.LongUnaryOperator;

public class Answers {
    static final Random RANDOM = new Random(1);
    static final int TIMES = 6;
    static final long NEVER = Long.MAX_VALUE;
    static final long YEAR_2027 = 1_798_761_600L;
    static final long YEAR_2090 = 3_786_912_000L;
    static final String[] NO_NAMES = {};
    static final String[] MONTHS = "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".split(" ");
    static final String[] WEEKDAYS = "SUN MON TUE WED THU FRI SAT".split(" ");
    static final String[] ZONES = ("UTC GMT+08:00 GMT-03:30 Asia/Kolkata Europe/Berlin Europe/Berlin Europe/London "
        + "America/New_York America/New_York Australia/Sydney America/Santiago Africa/Cairo").split(" ");

    public static void main(String[] args) {
        int count = Integer.parseInt(args[0]);
        for (int written = 0; written < count; written++) {
            boolean isQuartz = written % 2 == 1;
            // Spring loses fire times where the clocks go back by half an hour.
            ZoneId zone = ZoneId.of(isQuartz && RANDOM.nextInt(12) == 0 ? "Australia/Lord_Howe" : pick(ZONES));
            long start = YEAR_2027 + RANDOM.nextInt(3 * 365 * 86_400);
            ZoneOffsetTransition change = zone.getRules().nextTransition(Instant.ofEpochSecond(start));
            boolean isAtChange = change != null && RANDOM.nextBoolean();
            if (isAtChange) {
                start = change.toEpochSecond() - 3601 - RANDOM.nextInt(RANDOM.nextBoolean() ? 3600 : 86_400);
            }
            String expression = isAtChange ? nightly() : expression(isQuartz);
            String answer = answer(isQuartz, expression, zone, start);
            System.out.println(String.join("\t", isQuartz ? "quartz" : "spring", expression, zone.getId(), "" + start, answer));
        }
    }

    static String answer(boolean isQuartz, String expression, ZoneId zone, long start) {
        LongUnaryOperator next;
        try {
            next = isQuartz ? quartz(expression, zone) : spring(expression, zone);
        } catch (ParseException | IllegalArgumentException refusal) {
            return "refused";
        }
        List<String> gaps = new ArrayList<>();
        for (long last = start; gaps.size() < TIMES; ) {
            long time = next.applyAsLong(last);
            if (time > YEAR_2090) {
                break;
            }
            gaps.add("" + (time - last));
            last = time;
        }
        return gaps.isEmpty() ? "never" : String.join(" ", gaps);
    }

    static LongUnaryOperator spring(String expression, ZoneId zone) {
        var cron = org.springframework.scheduling.support.CronExpression.parse(expression);
        return start -> {
            var time = cron.next(Instant.ofEpochSecond(start).atZone(zone));
            return time == null ? NEVER : time.toEpochSecond();
        };
    }

    static LongUnaryOperator quartz(String expression, ZoneId zone) throws ParseException {
        var cron = new org.quartz.CronExpression(expression);
        cron.setTimeZone(TimeZone.getTimeZone(zone));
        return start -> {
            Date time = cron.getTimeAfter(new Date(start * 1000));
            return time == null ? NEVER : time.getTime() / 1000;
        };
    }

    static String nightly() {
        String minute = pick("0", "30", "15,45", "0/20", "59", "10-50/40");
        String hour = pick("0", "1", "2", "3", "23", "*", "0-23", "1-3", "2,14", "0/2", "1/2");
        return pick("0", "0", "30") + " " + minute + " " + hour + " " + pick("* * ?", "* * ?", "? * SAT,SUN");
    }

    static String expression(boolean isQuartz) {
        if (RANDOM.nextInt(100) == 0) {
            return pick("@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually", "0 9 * * 1");
        }
        String day = RANDOM.nextInt(3) == 0 ? specialDay() : field(1, 31, NO_NAMES);
        String weekday = RANDOM.nextInt(3) == 0 ? specialWeekday() : field(isQuartz ? 1 : 0, 7, WEEKDAYS);
        if (RANDOM.nextInt(20) < (isQuartz ? 19 : 12)) {
            String any = isQuartz ? "?" : pick("*", "?");
            if (RANDOM.nextBoolean()) {
                day = any;
            } else {
                weekday = any;
            }
        }
        String month = RANDOM.nextBoolean() ? "*" : field(1, 12, MONTHS);
        String year = RANDOM.nextInt(isQuartz ? 4 : 50) == 0 ? " " + field(2026, 2034, NO_NAMES) : "";
        // With `W` and several times a day, Quartz loses some of them.
        String time = isQuartz && day.endsWith("W") ? "0 15 " + RANDOM.nextInt(24) : time(59, 8) + " " + time(59, 5) + " " + time(23, 3);
        String text = String.join(" ", time, day, month, weekday) + year;
        return RANDOM.nextInt(10) == 0 ? text.toLowerCase() : text;
    }

    /** Mostly one value, so that the fire times of a case reach several days. */
    static String time(int max, int oneIn) {
        return RANDOM.nextInt(oneIn) == 0 ? field(0, max, NO_NAMES) : "" + RANDOM.nextInt(max + 1);
    }

    static String specialDay() {
        String day = "" + (1 + RANDOM.nextInt(31));
        return pick("L", "LW", "L-" + RANDOM.nextInt(28), "L-" + RANDOM.nextInt(9) + "W", day + "W", "1W", day + ",L");
    }

    static String specialWeekday() {
        String weekday = RANDOM.nextBoolean() ? pick(WEEKDAYS) : "" + (1 + RANDOM.nextInt(7));
        return pick(weekday + "L", weekday + "#" + (1 + RANDOM.nextInt(5)), weekday + "#" + RANDOM.nextInt(3),
            pick("L", "MON#1,FRI#3", "2L,4", "MONDAY", "MONDAY-FRIDAY", "MON-FRY"));
    }

    static String field(int min, int max, String[] names) {
        String[] used = RANDOM.nextBoolean() ? names : NO_NAMES;
        String item = item(min, max, used);
        return RANDOM.nextInt(4) == 0 ? item + "," + item(min, max, used) : item;
    }

    static String item(int min, int max, String[] names) {
        String first = value(min, max, names);
        String range = first + "-" + value(min, max, names);
        String step = "/" + (RANDOM.nextInt(15) == 0 ? pick("0", "13", "60") : 1 + RANDOM.nextInt(7));
        return pick("*", first, first, range, range, "*" + step, first + step, range + step, pick(step, first, first));
    }

    static String value(int min, int max, String[] names) {
        if (names.length > 0) {
            return pick(names);
        }
        return "" + (RANDOM.nextInt(40) == 0 ? max + 1 : min + RANDOM.nextInt(max - min + 1));
    }

    static String pick(String... choices) {
        return choices[RANDOM.nextInt(choices.length)];
    }
}
