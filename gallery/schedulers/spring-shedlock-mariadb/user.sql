create database if not exists app;
create user if not exists app@'127.0.0.1';
grant all on app.* to app@'127.0.0.1';
