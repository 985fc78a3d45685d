"""Tests the recipes under conditions of production, on a Postgres and a Redis of its own. Needs Python 3.11."""

import argparse
import shutil
import sys
import tempfile
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from itertools import product
from pathlib import Path
from subprocess import SubprocessError

import claim_per_row
import one_service
import shedlock
from conditions import Test, stages
from lab import Lab
from programs import Language, Program, Recipe, build, has_virtual_threads
from stores import PGBOUNCER, postgres_server
from wrong_clock import FAKETIME

ONE_SERVICE = "one-service-java"


def passes(lab: Lab, test: Test) -> bool:
    name = f"{lab.program.folder.name}::{test.__name__}"
    try:
        test(lab)
    except (AssertionError, OSError, SubprocessError):
        print(f"test {name} ... FAILED\n{traceback.format_exc()}", flush=True)
        return False
    print(f"test {name} ... ok\n", end="", flush=True)
    return True


def stages_of(program: Program) -> list[list[Test]]:
    if program.folder.name == ONE_SERVICE:
        return [[one_service.each_job_runs_beside_the_others]]
    if program.recipe is Recipe.SHEDLOCK:
        return shedlock.STAGES
    if program.recipe is Recipe.BATCH:
        return claim_per_row.BATCH_STAGES
    if program.recipe.is_outbox:
        return claim_per_row.OUTBOX_STAGES
    return stages(program)


def test_program(program: Program, postgres_port: int) -> list[bool]:
    """Ends after a stage that has failed, because the later ones build on it."""
    results: list[bool] = []
    with ExitStack() as stack:
        lab = Lab(program, postgres_port, stack)
        for stage in stages_of(program):
            with ThreadPoolExecutor(len(stage)) as threads:
                results += threads.map(partial(passes, lab), stage)
            if not all(results):
                for log in sorted(program.folder.glob("*.log")):
                    lines = [line for line in log.read_text().splitlines() if line[:1].strip()]
                    print(f"-- {program.folder.name}/{log.name}", *lines[-12:], sep="\n", flush=True)
                break
    return results


def main() -> int:
    helpers: list[Recipe] = [recipe for recipe in Recipe if recipe is not Recipe.SHEDLOCK]
    forms = {f"{recipe.value}-{language.value}": (recipe, language) for recipe, language in product(helpers, Language)}
    forms["shedlock-java"] = forms[ONE_SERVICE] = (Recipe.SHEDLOCK, Language.JAVA)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help="a part of a name, such as java or redis-claim-go")
    parts = parser.parse_args().parts or [""]
    names = [name for name in forms if any(part in name for part in parts)]
    if not names:
        parser.error(f"no recipe has such a name. There are: {', '.join(forms)}")
    if not PGBOUNCER:
        print("skipped: PgBouncer is not installed, so all replicas connect directly")
    if not FAKETIME:
        print("skipped: a wrong clock needs Linux and faketime, so it is tried only in Go")
    if not has_virtual_threads():
        print("skipped: virtual threads need a JDK 21 or later on the PATH, so only platform threads are tried")
    with (
        tempfile.TemporaryDirectory() as folder,
        ExitStack() as stack,
        ThreadPoolExecutor(8) as threads,
    ):
        Path(folder).chmod(0o755)
        port = stack.enter_context(postgres_server(Path(folder, "postgres")))
        runs = []
        for name in names:
            recipe, language = forms[name]
            if not shutil.which(language.tool):
                print(f"skipped: {name} needs {language.tool}")
                continue
            path = Path(folder, name)
            program = one_service.build(path) if name == ONE_SERVICE else build(recipe, language, path)
            runs.append(threads.submit(test_program, program, port))
        results = [result for run in runs for result in run.result()]
    failed = results.count(False)
    print(f"test result: {'FAILED' if failed else 'ok'}. {results.count(True)} passed; {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
