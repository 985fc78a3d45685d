"""Puts all Java recipes, and the guide's job that has only `@SchedulerLock`, into one Spring service."""

from pathlib import Path

from lab import Lab
from programs import EXAMPLES, Language, Program, Recipe, compile_java, jars
from shedlock import store
from stores import Redis

TICK_RECIPES = ["database-lease", "claim-per-tick", "redis-lease", "redis-claim", "shedlock"]
PLAIN_JOB = EXAMPLES.parent / "crates/course/src/lesson/advice/shedlock/SettleInvoices.java"


def build(folder: Path) -> Program:
    """Does what a user does: gives each job a name and a class of its own, and copies each other file once."""
    sources: dict[str, str] = {}
    tables: set[str] = set()
    properties: list[str] = []
    for recipe in [*TICK_RECIPES, "claim-per-row", "claim-per-row-batch"]:
        root = EXAMPLES / recipe / ("" if recipe == "shedlock" else "java")
        tables.update(file.read_text() for file in root.glob("*.sql"))
        properties.append((root / "src/main/resources/application.properties").read_text())

        for file in (root / "src").rglob("*.java"):
            own_class = recipe.title().replace("-", "")
            text = file.read_text().replace("SettleInvoices", own_class).replace("settle-invoices", recipe)
            text = text.replace('"/run', f'"/{recipe}/run')
            name = file.name.replace("SettleInvoices", own_class)
            assert sources.setdefault(name, text) == text, f"{recipe} has another {name}"

    # This bank takes only a POST, which a connection sends once its output is opened.
    plain = PLAIN_JOB.read_text().replace('"/run', '"/plain/run?slot=0').replace("URI.create", "var call = URI.create")
    post = "openConnection(); call.setDoOutput(true); call.getOutputStream().close(); call.getInputStream()"
    sources[PLAIN_JOB.name] = plain.replace("openStream()", post)

    (folder / "src/main/resources").mkdir(parents=True)
    (folder / "src/main/resources/application.properties").write_text("".join(properties))
    (folder / "all.sql").write_text("".join(tables))
    for name, text in sources.items():
        (folder / name).write_text(text)

    libraries = ":".join(jars(EXAMPLES / pom) for pom in ("shedlock/pom.xml", "redis-lease/java/pom.xml"))
    command = [*compile_java(folder, libraries), "com.example.demo.DemoApplication"]
    return Program(Recipe.SHEDLOCK, Language.JAVA, folder, command, [])


def each_job_runs_beside_the_others(lab: Lab) -> None:
    redis = Redis(lab.program, lab.stack)
    variables = lab.store.variables(lab.store.port) | redis.variables(redis.port)
    variables["AEGIS_JOB_URL"] = f"http://127.0.0.1:{lab.bank.server_port}/A"
    variables["PAYOUTS_CRON"] = "*/10 * * * * *"
    store(lab).sql("insert into work_rows (job, key, payload) values ('send-mails', 'send-mails/mail', '')")

    lab.launch("A", lab.program.shipped, variables, "")
    for account in [*TICK_RECIPES, "plain", "mail", "5"]:
        lab.await_payments(account, 1)
    lab.stop("A")
    assert " ERROR " not in lab.log("A"), lab.log("A")
