package com.example.demo;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** By default, a statement waits for ever for a locked table or a silent server. */
public class Timeouts {
    /**
     * Its statements fail after 3 s, or after 5 s if Postgres is silent. They commit at once, outside the application's
     * transactions, and give each connection back to the pool as it was.
     */
    public static JdbcTemplate on(DataSource pool) {
        var db = new JdbcTemplate(new DelegatingDataSource(pool) {
            @Override
            public Connection getConnection() throws SQLException {
                return borrow(pool.getConnection());
            }
        });
        db.setQueryTimeout(3);
        return db;
    }

    private static Connection borrow(Connection connection) throws SQLException {
        int timeout;
        boolean autoCommit;
        try {
            timeout = connection.getNetworkTimeout();
            autoCommit = connection.getAutoCommit();
            connection.setNetworkTimeout(Runnable::run, 5000);
            connection.setAutoCommit(true);
        } catch (SQLException e) {
            connection.close();
            throw e;
        }

        InvocationHandler restoreOnClose = (proxy, method, arguments) -> {
            if (method.getName().equals("close")) {
                try (connection) {
                    connection.setAutoCommit(autoCommit);
                    connection.setNetworkTimeout(Runnable::run, timeout);
                }
                return null;
            }
            try {
                return method.invoke(connection, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        var types = new Class<?>[] {Connection.class};
        return (Connection) Proxy.newProxyInstance(Timeouts.class.getClassLoader(), types, restoreOnClose);
    }
}
