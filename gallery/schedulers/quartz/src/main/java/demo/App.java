package demo;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.DriverManager;
import java.sql.SQLException;
import org.quartz.CronScheduleBuilder;
import org.quartz.DisallowConcurrentExecution;
import org.quartz.Job;
import org.quartz.JobBuilder;
import org.quartz.JobExecutionContext;
import org.quartz.JobExecutionException;
import org.quartz.Scheduler;
import org.quartz.SchedulerException;
import org.quartz.TriggerBuilder;
import org.quartz.impl.StdSchedulerFactory;

/** Quartz in a cluster; see quartz.properties. With the argument "setup", it stores the schedule and exits. */
public class App {
    private static final String DATABASE = System.getenv("JDBC_DATABASE_URL");

    public static void main(String[] args) throws IOException, SQLException, SchedulerException {
        // Quartz lets system properties override its file.
        System.setProperty("org.quartz.dataSource.main.URL", DATABASE);
        if (args.length > 0) {
            createTables();
            storeSchedule();
            return;
        }
        Scheduler scheduler = StdSchedulerFactory.getDefaultScheduler();
        scheduler.start();
        callLab("/ready");
    }

    private static void createTables() throws IOException, SQLException {
        try (var script = Job.class.getResourceAsStream("impl/jdbcjobstore/tables_postgres.sql");
                var connection = DriverManager.getConnection(DATABASE);
                var statement = connection.createStatement()) {
            statement.execute(new String(script.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    private static void storeSchedule() throws SchedulerException {
        var job = JobBuilder.newJob(Settle.class).withIdentity("settle").requestRecovery().build();
        var trigger = TriggerBuilder.newTrigger().withSchedule(CronScheduleBuilder.cronSchedule("*/10 * * * * ?"));
        Scheduler scheduler = StdSchedulerFactory.getDefaultScheduler();
        scheduler.scheduleJob(job, trigger.build());
        scheduler.shutdown();
    }

    private static void callLab(String path) throws IOException {
        URI.create(System.getenv("AEGIS_JOB_URL") + path).toURL().openStream().close();
    }

    @DisallowConcurrentExecution
    public static class Settle implements Job {
        @Override
        public void execute(JobExecutionContext context) throws JobExecutionException {
            try {
                callLab("/run?slot=" + plannedTime(context));
            } catch (IOException error) {
                throw new JobExecutionException(error);
            }
        }

        /** A recovered job has a new trigger, whose data names the time of the run that failed. */
        private static long plannedTime(JobExecutionContext context) {
            String original = Scheduler.FAILED_JOB_ORIGINAL_TRIGGER_SCHEDULED_FIRETIME_IN_MILLISECONDS;
            return context.isRecovering()
                    ? context.getMergedJobDataMap().getLongValue(original)
                    : context.getScheduledFireTime().getTime();
        }
    }
}
