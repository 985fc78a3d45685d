"""Puts the guide's downloads for three ordinary jobs into one Spring service, and tests each with `aegis app test`."""

import argparse
import io
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.parse import urlencode
from urllib.request import urlopen
from zipfile import ZipFile

from processes import served_lab
from programs import output

# The answers for each job, and what the report's first line must say.
JOBS = {
    "settlement": (
        {"work": "batch", "cron": "0 30 2 * * *", "zone": "Europe/Berlin", "key": "yes"},
        "The promise exactly-once held",
    ),
    "outbox": ({"work": "outbox", "key": "no"}, "The promise at-most-once held"),
    "refresh-cache": ({"work": "action", "worse": "neither", "cron": "fixedRate = 3600000"}, "PASSED"),
}
# The settlement pays 200 merchants, on three replicas.
MERCHANTS = "insert into merchants select id, 1000 from generate_series(6, 200) id;\n"
# So that only the job under test pays. Its own command replaces these.
NEVER = "settlement.cron=0 0 0 29 2 *\nrefresh-cache.cron=-\n"


def download(url: str, name: str, folder: Path) -> Path:
    with urlopen(f"{url}/lesson/guide/project.zip?{urlencode(JOBS[name][0] | {'name': name})}", timeout=60) as answer:
        ZipFile(io.BytesIO(answer.read())).extractall(folder)
    return folder / name


def merge(projects: list[Path], service: Path) -> None:
    """Does what the guide's steps say: copies each file once, and adds up the settings and the libraries."""
    for project in projects:
        for file in filter(Path.is_file, project.rglob("*")):
            target = service / file.relative_to(project)
            target.parent.mkdir(parents=True, exist_ok=True)
            text = file.read_text()
            earlier = target.read_text() if target.exists() else text

            if file.name == "application.properties" and target.exists():
                text = earlier + text
            elif file.name == "pom.xml":
                text, smaller = sorted([text, earlier], key=len, reverse=True)
                assert set(smaller.splitlines()) <= set(text.splitlines()), f"{file} needs other libraries"
            elif file.name != "aegis.toml":
                assert text == earlier, f"two jobs have different versions of {file.name}"
            target.write_text(text)

    with (service / "src/main/resources/application.properties").open("a") as properties:
        properties.write(NEVER)
    with (service / "merchants.sql").open("a") as merchants:
        merchants.write(MERCHANTS)


def passes(aegis: Path, project: Path, service: Path) -> bool:
    # The other jobs need their tables too.
    setup = 'setup = "psql -q -v ON_ERROR_STOP=1 -f rows.sql -f schema.sql -f merchants.sql"'
    lines = (project / "aegis.toml").read_text().splitlines()
    (service / "aegis.toml").write_text("\n".join(setup if line.startswith("setup") else line for line in lines))

    replicas = "3" if project.name == "settlement" else "2"
    command: list[str | Path] = [aegis, "app", "test", service, "--replicas", replicas]
    ended = subprocess.run(
        [*command, "--data-dir", service.parent / "data"], capture_output=True, text=True, timeout=3000, check=False
    )
    first_line = ended.stdout.partition("\n")[0]
    is_ok = ended.returncode == 0 and JOBS[project.name][1] in first_line
    print(f"test {project.name} ... " + (f"ok: {first_line}" if is_ok else f"FAILED\n{ended.stdout}"), flush=True)
    return is_ok


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("aegis", type=Path, help="the built program")
    aegis = parser.parse_args().aegis.resolve()
    if not shutil.which("mvn"):
        print("skipped: the service needs mvn")
        return 0

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)
        with served_lab(aegis, folder) as url:
            projects = [download(url, job, folder) for job in JOBS]

        service = folder / "service"
        merge(projects, service)
        output("mvn", "--batch-mode", "--quiet", "package", folder=service)
        failed = [passes(aegis, project, service) for project in projects].count(False)

    print(f"test result: {'FAILED' if failed else 'ok'}. {len(JOBS) - failed} passed; {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
