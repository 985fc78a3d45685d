import static java.time.ZoneOffset.UTC;

import java.time.ZonedDateTime;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider.Configuration;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronExpression;

/**
 * The finale's job with all switches on. The page shows the part between the two rules. A line that ends in "if" and
 * a switch needs that switch, and "else" gives the line that takes its place.
 */
abstract class Settlement {
  // ----
  @Scheduled(cron = NIGHTLY, zone = "UTC") // 0 0 2 * * *
  @SchedulerLock(name = "settle", // if lock
      lockAtLeastFor = "1m", // if at-least
      lockAtMostFor = "10m") // if lock
  public void settleInvoices() {
    var tick = plannedTick();
    var total = sumInvoices(tick);
    bank.pay(total, "settle-" + tick); // if key else bank.pay(total);
    ticks.markDone(tick); // if retry
  }

  @Scheduled(cron = "0 5/5 2 * * *", zone = "UTC") // if retry
  @SchedulerLock(name = "settle", // if retry
      lockAtLeastFor = "1m", // if at-least // if retry
      lockAtMostFor = "10m") // if retry
  public void retry() { // if retry
    if (!ticks.isDone(plannedTick())) settleInvoices(); // if retry
  } // if retry

  @Bean static LockProvider locks(JdbcTemplate db) { // if lock
    return new KeepAliveLockProvider(jdbc(db), EXECUTOR); // if renew else return jdbc(db); // a JdbcTemplateLockProvider
  } // if lock

  ZonedDateTime plannedTick() { // 02:00, even in a late run
    var since = ZonedDateTime.now(UTC).minusHours(12);
    return CronExpression.parse(NIGHTLY).next(since);
  }
  // ----

  static final String NIGHTLY = "0 0 2 * * *";
  static final ScheduledExecutorService EXECUTOR = Executors.newSingleThreadScheduledExecutor();

  private final Bank bank;
  private final Ticks ticks;

  Settlement(Bank bank, Ticks ticks) {
    this.bank = bank;
    this.ticks = ticks;
  }

  abstract long sumInvoices(ZonedDateTime tick);

  static JdbcTemplateLockProvider jdbc(JdbcTemplate db) {
    return new JdbcTemplateLockProvider(Configuration.builder().withJdbcTemplate(db).usingDbTime().build());
  }

  interface Bank {
    void pay(long total);

    void pay(long total, String idempotencyKey);
  }

  interface Ticks {
    boolean isDone(ZonedDateTime tick);

    void markDone(ZonedDateTime tick);
  }
}
