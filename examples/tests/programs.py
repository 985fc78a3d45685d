"""Builds a recipe outside the checkout: as it is shipped, and with a driver that gives its helper many jobs."""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from enum import Enum
from functools import cache
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parent.parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "aegis/recipe-libraries"


class Recipe(Enum):
    DATABASE_LEASE = "database-lease"
    CLAIM_PER_TICK = "claim-per-tick"
    REDIS_LEASE = "redis-lease"
    REDIS_CLAIM = "redis-claim"
    SHEDLOCK = "shedlock"
    OUTBOX = "claim-per-row"
    OUTBOX_NO_KEY = "claim-per-row-no-key"
    BATCH = "claim-per-row-batch"

    @property
    def folder(self) -> Path:
        return EXAMPLES / self.value.removesuffix("-no-key")

    @property
    def is_outbox(self) -> bool:
        return self in (Recipe.OUTBOX, Recipe.OUTBOX_NO_KEY)

    @property
    def is_lease(self) -> bool:
        return self in (Recipe.DATABASE_LEASE, Recipe.REDIS_LEASE, Recipe.SHEDLOCK, Recipe.BATCH)

    @property
    def on_postgres(self) -> bool:
        return self not in (Recipe.REDIS_LEASE, Recipe.REDIS_CLAIM)


class Language(Enum):
    JAVA = "java"
    PYTHON = "python"
    NODE = "node"
    GO = "go"

    @property
    def tool(self) -> str:
        return {Language.JAVA: "mvn", Language.PYTHON: "python3", Language.NODE: "npm", Language.GO: "go"}[self]


@dataclass(frozen=True)
class Job:
    """A job of the driver. By default it is practically never due, so that the test decides when it runs."""

    name: str
    cron: str = "0 0 2 29 2 *"
    zone: str = "UTC"
    lease_s: int = 8
    longest_run_s: int = 300

    def __str__(self) -> str:
        return f"{self.name}|{self.cron}|{self.zone}|{self.lease_s}|{self.longest_run_s}"


@dataclass(frozen=True)
class Program:
    recipe: Recipe
    language: Language
    folder: Path
    shipped: list[str]
    driver: list[str]


def output(*command: str | Path, folder: Path | None = None, **variables: str) -> str:
    ended = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, timeout=600, check=False
    )
    assert ended.returncode == 0, f"{command[0]} failed:\n{ended.stdout}{ended.stderr}"
    return ended.stdout.strip()


@cache
def has_virtual_threads() -> bool:
    version = re.search(r"\d+", output("java", "--version")) if shutil.which("java") else None
    return version is not None and int(version[0]) >= 21


def libraries(manifest: Path, *install: str) -> Path:
    """Installs each manifest once."""
    folder = CACHE / hashlib.sha256(manifest.read_bytes() + sys.version.encode()).hexdigest()[:16]
    if not (folder / "complete").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        shutil.copy(manifest, folder)
        output(*install, folder=folder)
        (folder / "complete").touch()
    return folder


def add_driver(name: str, recipe: Recipe, folder: Path) -> None:
    """A batch needs no driver."""
    if recipe is Recipe.BATCH:
        return
    lines = (EXAMPLES / "tests/drivers" / ("rows" if recipe.is_outbox else "") / name).read_text().splitlines()
    lines = [line for line in lines if recipe.is_lease or not line.endswith("lease only")]
    lines = [line for line in lines if recipe.on_postgres or not line.endswith("Postgres only")]
    text = "\n".join(lines)
    for helper in folder.rglob("*Ticks.java"):
        text = re.sub(r"\bTicks\b", helper.stem, text)
    folder.mkdir(exist_ok=True)
    (folder / name).write_text(text)


def drop_key(folder: Path) -> None:
    """Makes the changes of the `-no-key` version."""
    [job] = [*folder.glob("job.*"), *folder.rglob("SendMails.java")]
    text = re.sub(r".*Idempotency-Key.*\n", "", job.read_text())
    job.write_text(re.sub(r"(akesKeys(:| =)) true", r"\1 false", text).replace("takes_keys=True", "takes_keys=False"))


def jars(pom: Path) -> str:
    return f"{libraries(pom, 'mvn', '-B', '-DoutputDirectory=lib', 'dependency:copy-dependencies')}/lib/*"


def compile_java(folder: Path, jars: str) -> list[str]:
    """Returns the command that runs a class."""
    path = f"classes:src/main/resources:{jars}"
    output("javac", "-J-XX:TieredStopAtLevel=1", "-cp", path, "-d", "classes", *folder.rglob("*.java"), folder=folder)
    return ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path]


def build_go(folder: Path) -> None:
    """Go reads the clock without the C library, so libfaketime cannot shift it. This build adds $CLOCK_OFFSET to it."""
    installed = output("go", "env", "GOROOT", folder=folder)
    # Go allows no overlay under the path of its module cache, where a downloaded toolchain lies.
    root = CACHE / hashlib.sha256(installed.encode()).hexdigest()[:16]
    CACHE.mkdir(parents=True, exist_ok=True)
    if not root.is_symlink():
        root.symlink_to(installed)
    original = root / "src/time/time.go"
    text = original.read_text().replace("import (", 'import ("syscall"', 1)
    text = text.replace(":= runtimeNow()", ":= runtimeNow(); sec += int64(clockOffset / Second)")
    text += 'var clockSetting, _ = syscall.Getenv("CLOCK_OFFSET")\nvar clockOffset, _ = ParseDuration(clockSetting)\n'
    (folder / "time.overlay").write_text(text)
    (folder / "overlay.json").write_text(json.dumps({"Replace": {str(original): "time.overlay"}}))
    options = ["-overlay=overlay.json", "-mod=mod", "-buildvcs=false", "-ldflags=-s"]
    output(root / "bin/go", "build", *options, "-o", "bin/", "./...", folder=folder, GOROOT=str(root))


def build(recipe: Recipe, language: Language, folder: Path) -> Program:
    built = shutil.ignore_patterns("node_modules", "lib", "target", "app")
    source = recipe.folder
    shutil.copytree(source if recipe is Recipe.SHEDLOCK else source / language.value, folder, ignore=built)
    if recipe is Recipe.OUTBOX_NO_KEY:
        drop_key(folder)
    match language:
        case Language.JAVA:
            if recipe is Recipe.SHEDLOCK:
                shutil.copytree(EXAMPLES / "tests/drivers/shedlock", folder / "drivers")
            else:
                add_driver("Driver.java", recipe, folder)
                if recipe.on_postgres and not recipe.is_outbox:
                    add_driver("SlowTransaction.java", recipe, folder)
            java = compile_java(folder, jars(folder / "pom.xml"))
            commands = [[*java, f"com.example.demo.{name}"] for name in ("DemoApplication", "Driver")]
        case Language.PYTHON:
            pip = [sys.executable, "-m", "pip", "install", "--target", "lib", "-r", "requirements.txt"]
            path = f"PYTHONPATH={libraries(folder / 'requirements.txt', *pip)}/lib"
            add_driver("driver.py", recipe, folder)
            commands = [["env", path, sys.executable, name] for name in ("job.py", "driver.py")]
        case Language.NODE:
            modules = libraries(folder / "package.json", "npm", "install", "--no-audit", "--ignore-scripts")
            (folder / "node_modules").symlink_to(modules / "node_modules")
            add_driver("driver.mjs", recipe, folder)
            commands = [["node", "main.mjs" if recipe.is_outbox else "job.mjs"], ["node", "driver.mjs"]]
        case Language.GO:
            add_driver("driver.go", recipe, folder if recipe.is_outbox else folder / "driver")
            build_go(folder)
            commands = [["bin/job"], ["env", "DRIVER=true", "bin/job"] if recipe.is_outbox else ["bin/driver"]]
    return Program(recipe, language, folder, *commands)
