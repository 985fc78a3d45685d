"""One recipe with its store, its bank and its replicas."""

import os
import signal
import sys
import threading
import time
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from subprocess import TimeoutExpired

from network import Account, Bank, Link
from processes import PATIENCE_S, Process, running, until
from programs import Job, Language, Program, Recipe
from stores import Postgres, Redis

# Settings of the application, on which the helper must not depend.
AWKWARD_SETTINGS = {
    "TZ": "America/Los_Angeles",
    "SPRING_DATASOURCE_HIKARI_AUTOCOMMIT": "false",
    "SPRING_DATASOURCE_HIKARI_MAXIMUMPOOLSIZE": "1",
}
# The shipped jobs run once a night, so a test scales their times down.
SHORT_TIMES = {
    "SETTLE_CRON": "*/10 * * * * *",
    "SETTLE_LEASE_S": "12",
    "SETTLE_LOCK_AT_MOST": "30s",
    "SETTLE_LOCK_AT_LEAST": "3s",
    "MAILS_TIME_LIMIT_S": "4",
    "PAYOUTS_RETRY_DELAY": "1s",
}
SHORT_SHUTDOWN = {"SPRING_LIFECYCLE_TIMEOUTPERSHUTDOWNPHASE": "1s"}
VIRTUAL_THREADS = {"SPRING_THREADS_VIRTUAL_ENABLED": "true", "SPRING_MAIN_KEEPALIVE": "true"}


class Lab:
    def __init__(self, program: Program, postgres_port: int, stack: ExitStack) -> None:
        self.program = program
        self.is_lease = program.recipe.is_lease
        self.stack = stack
        self.store = Postgres(program, postgres_port, stack) if program.recipe.on_postgres else Redis(program, stack)
        self.bank = Bank()
        self.link = Link(self.store.port)
        self.replicas: dict[str, Process] = {}
        for server in (self.bank, self.link):
            stack.enter_context(server)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            stack.callback(server.shutdown)

    def launch(self, replica: str, command: list[str], variables: dict[str, str], account: str) -> None:
        """The shipped job pays into `account`, and a driver's job into the account with its name."""
        url = f"http://127.0.0.1:{self.bank.server_port}/{replica}"
        bank = {"BANK_URL": url, "AEGIS_JOB_URL": f"{url}/{account}"}
        log = self.program.folder / f"{replica}.log"
        # The ShedLock job's properties set the time for a shutdown.
        awkward = AWKWARD_SETTINGS | ({} if self.program.recipe is Recipe.SHEDLOCK else SHORT_SHUTDOWN)
        settings = SHORT_TIMES | awkward | bank | variables
        self.replicas[replica] = self.stack.enter_context(running(command, log, settings))

    def launch_driver(self, replica: str, jobs: Iterable[Job], **settings: str) -> None:
        lines = "\n".join(str(job) for job in [*jobs, Job(replica)])
        variables = self.store.variables(self.link.server_address[1]) | {"JOBS": lines}
        self.launch(replica, self.program.driver, variables | settings, "transaction")

    def start(self, replica: str, jobs: Iterable[Job], **settings: str) -> None:
        """Returns when the replica polls, which a job shows that only it has."""
        self.launch_driver(replica, jobs, **settings)
        until(f"the start of {replica}", lambda: self.next_tick(replica) or self.replicas[replica].poll() is not None)
        assert self.replicas[replica].poll() is None, f"{replica} did not start"

    def terminate(self, replica: str) -> None:
        """Any thread may get a signal, but Python handles it only on the main one. So this sends it to another."""
        process = self.replicas[replica]
        is_python_on_linux = self.program.language is Language.PYTHON and sys.platform == "linux"
        if not is_python_on_linux or process.poll() is not None:
            process.terminate()
            return

        # Linux prefers the thread whose id the sender names.
        others = {int(name) for name in os.listdir(f"/proc/{process.pid}/task")} - {process.pid}
        os.kill(min(others, default=process.pid), signal.SIGTERM)

    def stop(self, replica: str) -> None:
        self.terminate(replica)
        self.replicas[replica].wait(PATIENCE_S)

    def stop_during_a_payment(self, replica: str, job: str) -> int:
        """The replica must wait for the bank's answer, and then end. Returns the payment's tick."""
        account = self.account(job)
        process = self.replicas[replica]
        account.gate.clear()
        self.await_payments(job, len(account.payments) + 1)
        process.terminate()
        with suppress(TimeoutExpired):
            process.wait(5)
        has_waited = process.poll() is None
        account.gate.set()
        assert has_waited, "the stop cut the job short"
        process.wait(PATIENCE_S)
        return account.ticks[-1]

    def log(self, replica: str) -> str:
        return (self.program.folder / f"{replica}.log").read_text()

    def account(self, job: str) -> Account:
        return self.bank.accounts[job]

    def next_tick(self, job: str) -> int:
        return int(self.store.time(job, "next_tick"))

    def make_due(self, job: str, tick: int | None = None) -> int:
        tick = tick or int(time.time())
        until(f"the plan of {job}", lambda: self.next_tick(job))
        self.store.set_time(job, "next_tick", tick)
        return tick

    def await_payments(self, job: str, count: int) -> None:
        until(f"{count} payments of {job}", lambda: len(self.account(job).payments) >= count)

    def let_poll(self, job: str, seconds: int = 2) -> None:
        """Gives the replicas this long to do something wrong, and makes sure that they were polling."""
        end = time.time() + seconds
        time.sleep(seconds + 1)
        until(f"a poll of {job}", lambda: self.store.time(job, "seen_at") > end)

    def expect(self, job: str, ticks: list[int]) -> None:
        """The job comes to rest with exactly these payments."""
        self.await_payments(job, len(ticks))
        until(f"{job} to finish", lambda: self.next_tick(job) > time.time())
        self.let_poll(job)
        assert self.account(job).ticks == ticks, f"{job} paid {self.account(job).ticks} instead of {ticks}"
