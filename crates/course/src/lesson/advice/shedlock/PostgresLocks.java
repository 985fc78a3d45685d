package com.example.demo;

import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;

@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "30m")
public class PostgresLocks {
    @Bean
    LockProvider lockProvider(JdbcTemplate jdbc) {
        var settings = JdbcTemplateLockProvider.Configuration.builder();
        return new JdbcTemplateLockProvider(
                settings.withJdbcTemplate(jdbc).usingDbTime().build());
    }
}
