package com.example.demo;

import org.springframework.boot.SpringApplication;
import org.springframework.transaction.support.TransactionTemplate;

/** Adds a mail twice in a transaction that commits, and another in one that rolls back. */
public class Driver {
    public static void main(String[] args) {
        try (var context = SpringApplication.run(DemoApplication.class, args)) {
            var mails = context.getBean(SendMails.class);
            var transaction = context.getBean(TransactionTemplate.class);

            transaction.executeWithoutResult(status -> {
                mails.add("kept", "it's 100% \u00fc");
                mails.add("kept", "again");
            });
            transaction.executeWithoutResult(status -> {
                mails.add("dropped", "");
                status.setRollbackOnly();
            });
        }
    }
}
