"""The tests' own Postgres and Redis, and what an operator does to a job in them."""

import os
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from processes import SERVER_USER, Process, free_port, is_open, running, until
from programs import Program, Recipe, output

PGBOUNCER = shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")
DURABLE = "--appendonly yes --appendfsync always"


def postgres_program(name: str) -> Path:
    found = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    assert found, "Postgres was not found: put the folder of its initdb on the PATH"
    return Path(found).resolve().with_name(name)


@contextmanager
def postgres_server(folder: Path) -> Iterator[int]:
    folder.mkdir()
    if SERVER_USER:
        shutil.chown(folder, SERVER_USER)
    log = folder / "postgres.log"
    with running([postgres_program("initdb"), "-NUlab", "-Atrust", "-EUTF8", "data"], log, user=SERVER_USER) as initdb:
        assert initdb.wait() == 0, log.read_text()
    port = free_port()
    settings = ["-Ddata", "-F", "-N200", "-h127.0.0.1", f"-p{port}", "-k", "", "--timezone=Europe/Berlin"]
    with running([postgres_program("postgres"), *settings], log, user=SERVER_USER, stop=signal.SIGQUIT):
        until("Postgres", lambda: "ready to accept connections" in log.read_text())
        yield port


def documented(recipe: Recipe, task: str) -> str:
    """The command that the recipe's README gives for this task."""
    row = re.search(rf"^\| {task} \| `(.+)` \|$", (recipe.folder / "README.md").read_text(), re.MULTILINE)
    assert row, f"the README of {recipe.value} does not say how to {task}"
    return row[1]


class Postgres:
    """A database whose tables only those clients find that keep the search path of their URL."""

    def __init__(self, program: Program, port: int, stack: ExitStack) -> None:
        self.port = port
        self.recipe = program.recipe
        self.folder = program.folder
        self.stack = stack
        self.database = program.folder.name.replace("-", "_")
        self.table = "ticks_leases" if program.recipe.is_lease else "ticks_claims"
        output(postgres_program("createdb"), "-h127.0.0.1", f"-p{port}", "-Ulab", self.database)
        self.psql = [str(postgres_program("psql")), "-XAtq", self.variables(port)["STORE_URL"]]
        tables = "".join(file.read_text() for file in self.folder.glob("*.sql"))
        self.sql(f"create schema app; create table invoices (tick bigint); {tables}")

    def variables(self, port: int, options: str = "&options=-csearch_path%3Dapp") -> dict[str, str]:
        url = f"postgresql://127.0.0.1:{port}/{self.database}?user=lab&sslmode=disable{options}"
        # With parameters as text, the link can recognise a request.
        jdbc = f"jdbc:{url}&prepareThreshold=0&binaryTransfer=false"
        return {"STORE_URL": url, "DATABASE_URL": url, "JDBC_DATABASE_URL": jdbc}

    def pooled(self) -> dict[str, str]:
        """Starts a PgBouncer in transaction mode that keeps nothing of a session, if one is installed."""
        if not PGBOUNCER:
            return self.variables(self.port)
        port = free_port()
        user = f"{self.database}_pooled"
        self.sql(f"create user {user} superuser; alter user {user} set search_path = app")
        (self.folder / "pgbouncer.ini").write_text(
            f"[databases]\n{self.database} = host=127.0.0.1 port={self.port} user={user}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n"
            "pool_mode = transaction\nserver_reset_query_always = 1\nignore_startup_parameters = extra_float_digits\n"
        )
        self.stack.enter_context(running([PGBOUNCER, "pgbouncer.ini"], self.folder / "pgbouncer.log", user=SERVER_USER))
        until("PgBouncer", lambda: is_open(port))
        return self.variables(port, options="")

    def sql(self, statement: str) -> str:
        return output(*self.psql, "-c", statement)

    def time(self, job: str, field: str) -> float:
        return float(self.sql(f"select extract(epoch from {field}) from {self.table} where name = '{job}'") or 0)

    def set_time(self, job: str, field: str, seconds: int) -> None:
        self.sql(f"update {self.table} set {field} = to_timestamp({seconds}) where name = '{job}'")

    def forget(self, job: str) -> None:
        self.sql(f"delete from {self.table} where name = '{job}'")

    def set_schedule(self, job: str, schedule: str, first: int) -> None:
        """Makes another schedule owe all its ticks from `first` on."""
        self.sql(
            f"update ticks_leases set schedule = '{schedule}', seen_at = to_timestamp({first - 1}), "
            f"first_tick = to_timestamp({first}), next_tick = to_timestamp({first}) where name = '{job}'"
        )

    def set_mark(self, cron: str, zone: str, since: int) -> None:
        """Sets the mark back, under the job's lock so that no retry moves it meanwhile."""
        take = "update shedlock set lock_until = 'infinity' where lock_until <= timezone('utc', now()) returning 1"
        until("the lock", lambda: self.sql(take))
        self.sql(f"update done_marks set done_until = to_timestamp({since}), cron = '{cron}', zone = '{zone}'")
        self.sql("update shedlock set lock_until = locked_at")

    def operate(self, task: str, job: str, time: int = 0) -> None:
        self.sql(documented(self.recipe, task).replace("NAME", job).replace("TIME", str(time)))

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Locks the table, as a migration does."""
        with subprocess.Popen(self.psql, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
            assert session.stdin and session.stdout
            print(f"begin; lock table {self.table}; select 1;", file=session.stdin, flush=True)
            session.stdout.readline()
            yield


class Redis:
    """A server with the settings that the recipes ask for."""

    def __init__(self, program: Program, stack: ExitStack) -> None:
        self.port = free_port()
        self.recipe = program.recipe
        self.folder = program.folder
        self.stack = stack
        self.prefix = "ticks:lease:" if program.recipe.is_lease else "ticks:claim:"
        self.product = "redis" if shutil.which("redis-server") else "valkey"
        self.start()

    def launch(self, port: int, folder: Path, options: str) -> Process:
        command = f"{self.product}-server --bind 127.0.0.1 --port {port} {options}"
        return self.stack.enter_context(running(command.split(), folder / "redis.log"))

    def start(self) -> None:
        self.process = self.launch(self.port, self.folder, DURABLE)
        until("Redis", lambda: is_open(self.port) and self.call("PING") == "PONG")

    def switch_over(self) -> None:
        """Makes a new server the primary. The former one becomes its standby, and keeps its connections."""
        port = str(free_port())
        self.folder /= "standby"
        self.folder.mkdir()
        self.call("CONFIG", "SET", "repl-diskless-sync-delay", "0")
        self.process = self.launch(int(port), self.folder, f"{DURABLE} --replicaof 127.0.0.1 {self.port}")
        until("the standby", lambda: self.call("FAILOVER", "TO", "127.0.0.1", port) == "OK")
        self.port = int(port)
        until("the new primary", lambda: self.call("ROLE").startswith("master"))

    def variables(self, port: int) -> dict[str, str]:
        return dict.fromkeys(("STORE_URL", "REDIS_URL"), f"redis://127.0.0.1:{port}")

    def pooled(self) -> dict[str, str]:
        return self.variables(self.port)

    def call(self, *words: str) -> str:
        return output(f"{self.product}-cli", "-p", str(self.port), *words)

    def time(self, job: str, field: str) -> float:
        return float(self.call("HGET", self.prefix + job, field) or 0)

    def set_time(self, job: str, field: str, seconds: int) -> None:
        self.call("HSET", self.prefix + job, field, str(seconds))

    def set_schedule(self, job: str, schedule: str, first: int) -> None:
        times = ["seen_at", first - 1, "first_tick", first, "next_tick", first]
        self.call("HSET", self.prefix + job, "schedule", schedule, *map(str, times))

    def forget(self, job: str) -> None:
        self.call("DEL", self.prefix + job)

    def operate(self, task: str, job: str, time: int = 0) -> None:
        command = documented(self.recipe, task).replace("NAME", job).replace("TIME", str(time))
        self.call(*command.replace("NOW", self.call("TIME").split()[0]).split())
