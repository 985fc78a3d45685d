#!/bin/sh
# Prepares or runs a small MariaDB with the folder and the port that Aegis gives it. It reads no configuration file, so it
# leaves any other MariaDB on this machine alone.
PATH=$PATH:/usr/sbin:/usr/libexec
if ! command -v mariadbd >/dev/null; then
    echo "MariaDB is not installed. On Debian and Ubuntu: apt-get install mariadb-server-core mariadb-client-core" >&2
    exit 1
fi

step=$1
set -- --no-defaults --datadir="$AEGIS_STORE_FOLDER" --tmpdir="$AEGIS_STORE_FOLDER" --skip-name-resolve \
    --innodb-log-file-size=8M --innodb-buffer-pool-size=32M
if [ "$step" = prepare ]; then
    exec mariadb-install-db "$@" --skip-test-db
fi
# With `exec`, the server itself gets the SIGTERM that ends it.
exec mariadbd "$@" --user="$(id -un)" --bind-address=127.0.0.1 --port="$AEGIS_STORE_PORT" --socket=mariadb.sock \
    --init-file="$PWD/user.sql"
