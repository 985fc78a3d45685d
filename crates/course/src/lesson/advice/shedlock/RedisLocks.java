package com.example.demo;

import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.scheduling.annotation.EnableScheduling;

@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "30m")
public class RedisLocks {
    @Bean
    LockProvider lockProvider(RedisConnectionFactory redis) {
        // With safeUpdate, a replica releases only its own lock.
        return new RedisLockProvider.Builder(redis).safeUpdate(true).build();
    }
}
