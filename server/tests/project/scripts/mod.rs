//! Tests of the scripts on other systems, simulated by a `PATH` with fake programs.

mod build;
mod checks;
mod programs;

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The programs that the scripts need before they install anything. Every Linux has them.
const BASIC_PROGRAMS: &str = "awk basename bash cat chmod cp cut date dirname env find flock grep head ln mkdir mkfifo \
    mktemp mv realpath rm sed sort tail tee timeout touch xargs";

/// A simulated system of an ordinary user: a folder to use as `PATH` and `HOME`, with basic Unix tools and a test's fake
/// programs.
struct System(tempfile::TempDir);

impl System {
    fn with(programs: &[(&str, &str)]) -> System {
        // The name shows whether the scripts quote their paths.
        let system = System(tempfile::Builder::new().prefix("o'neil $home ").tempdir().unwrap());
        let paths: Vec<_> = std::env::split_paths(&std::env::var_os("PATH").unwrap()).collect();
        for name in BASIC_PROGRAMS.split_whitespace() {
            let real = paths.iter().map(|folder| folder.join(name)).find(|path| path.is_file());
            symlink(real.unwrap_or_else(|| panic!("no {name} here")), system.path(name)).unwrap();
        }
        system.and(&[("id", "echo 1000")]).and(programs)
    }

    /// Adds or replaces fake programs.
    fn and(self, programs: &[(&str, &str)]) -> System {
        for (name, script) in programs {
            self.write(name, &format!("#!/bin/sh\n{script}\n"));
            fs::set_permissions(self.path(name), fs::Permissions::from_mode(0o755)).unwrap();
        }
        self
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.env_clear().envs([("PATH", self.0.path()), ("HOME", self.0.path())]);
        command
    }

    /// Runs commands in the checkout, with the scripts' functions. Returns whether they succeeded, and all their output.
    fn bash(&self, commands: &str) -> (bool, String) {
        let mut bash = self.command(&self.path("bash"));
        bash.args(["-euo", "pipefail", "-c", &format!("exec 2>&1; source scripts/lib/all.sh; {commands}")]);
        let run = bash.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).output().unwrap();
        (run.status.success(), String::from_utf8(run.stdout).unwrap())
    }

    #[track_caller]
    fn output_of(&self, commands: &str) -> String {
        let (passed, output) = self.bash(commands);
        assert!(passed, "{output}");
        output
    }

    #[track_caller]
    fn error_of(&self, commands: &str) -> String {
        let (passed, output) = self.bash(commands);
        assert!(!passed, "{output}");
        output
    }
}
