//! Tests the commands, options, environment variables and exit codes that the manual shows.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use course::homework::release;
use nix::sys::signal::Signal;

use crate::common::served::Served;
use crate::common::{aegis, data_dir, output_with_status};

/// A temporary folder that serves as both working directory and data folder for `aegis` commands.
struct Shell(tempfile::TempDir);

impl Shell {
    /// Builds an `aegis` command from `line`, which holds `NAME=value` variables and arguments, but no program name.
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(aegis());
        command.current_dir(&self.0).env("AEGIS_DATA_DIR", self.0.path());
        for word in line.split_whitespace() {
            match word.split_once('=') {
                Some((name, value)) => command.env(name, value),
                None => command.arg(word),
            };
        }
        command
    }

    /// Checks the exit code of a command, and that its output contains `wanted`.
    fn check(&self, line: &str, code: i32, wanted: &str) {
        let text = output_with_status(&mut self.command(line), code);
        assert!(text.contains(wanted), "{line}: {wanted:?} is not in\n{text}");
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn count_files(&self, folder: &str) -> usize {
        fs::read_dir(self.0.path().join(folder)).unwrap().count()
    }
}

#[test]
fn commands_that_only_print() {
    let shell = Shell(data_dir());
    shell.check("--version", 0, "aegis ");
    shell.check("--help", 0, "serve");
    shell.check("format", 0, "[setup]");
    shell.check("cases --markdown", 0, "| ");
    shell.check("cases --json", 0, "{\"");
    shell.check("cases --json --markdown", 2, "--json");
    shell.check("grade --list", 0, "release");
    shell.check("unknown", 2, "unknown");
    let output = shell.command("format").env("AEGIS_LOG", "server=loud").output().unwrap();
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn run() {
    let shell = Shell(data_dir());
    let script = "name = 'once'\ntitle = 'Once'\n[setup]\nlease_ms = 60000\nstore_timeout_ms = 10000\n\
        [[step]]\nfire = { schedule = 'settle-invoices', to = 'A' }\n\
        [[step]]\nadvance = { replica = 'A', until = 'done' }\n";
    shell.write("holds.toml", &format!("{script}[expect]\noverlaps = 0\n"));
    shell.write("fails.toml", &format!("{script}[expect]\noverlaps = 1\n"));
    shell.write("expects-nothing.toml", script);
    let options = "--strategy none --strategy pg-lease --guard unique-slot --json --record out --jobs 1";
    shell.check(&format!("run holds.toml {options}"), 0, "\"pg-lease\"");
    assert_eq!(shell.count_files("out"), 2);
    shell.check("run holds.toml fails.toml", 1, "overlaps");
    shell.check("run missing.toml", 2, "missing.toml");
    shell.check("run expects-nothing.toml", 3, "expect");
}

#[test]
fn matrix() {
    let shell = Shell(data_dir());
    let options = "--strategies none --faults two-at-once --guards none,unique-slot --jobs 1 --record out";
    shell.check(&format!("matrix {options} --markdown"), 0, "| guard unique-slot");
    assert_eq!(shell.count_files("out"), 2);
    shell.check("matrix --strategies none,pg-lease --faults failover --guards all --json", 0, "\"cells\"");
    shell.check("matrix --faults unknown", 2, "unknown");
}

#[test]
fn grade() {
    let shell = Shell(data_dir());
    shell.write("right.lua", release::EXERCISE.model);
    shell.write("wrong.lua", "return redis.call('DEL', KEYS[1])");
    shell.check("grade release right.lua --json", 0, r#""result":"passed""#);
    shell.check("grade release wrong.lua", 1, "[[step]]");
    shell.check("grade unknown right.lua", 2, "release");
}

/// Passes an invalid value for each setting. The resulting error proves that the setting was read.
#[test]
fn lab_settings_work_as_options_and_as_variables() {
    let shell = Shell(data_dir());
    shell.write("a-file", "name = 'a'\ntitle = 'A'\n[[step]]\npause = 'A'\n");
    let commands =
        [("serve --port 0", 1), ("doctor --port 0", 1), ("run a-file", 3), ("matrix", 3), ("grade release a-file", 3)];
    for (command, code) in commands {
        for (option, variable, wanted) in [
            ("--data-dir", "AEGIS_DATA_DIR", "a-file"),
            ("--postgres-url", "AEGIS_POSTGRES_URL", "AEGIS_REDIS_URLS"),
            ("--redis-urls", "AEGIS_REDIS_URLS", "AEGIS_POSTGRES_URL"),
        ] {
            shell.check(&format!("{command} {option} a-file"), code, wanted);
            shell.check(&format!("{variable}=a-file {command}"), code, wanted);
        }
    }
    for command in ["serve --port 0", "doctor --port 0"] {
        shell.check(&format!("{command} --database-url invalid"), 1, "DATABASE_URL");
        shell.check(&format!("DATABASE_URL=invalid {command}"), 1, "DATABASE_URL");
    }
}

#[test]
fn serve_and_doctor_take_options_and_variables() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap().port().to_string();
    for [host, port, names, site] in [
        ["--host ", "--port ", "--allowed-hosts ", "--site-root "],
        ["AEGIS_HOST=", "AEGIS_PORT=", "AEGIS_ALLOWED_HOSTS=", "AEGIS_SITE="],
    ] {
        let shell = Shell(data_dir());
        for command in ["serve", "doctor"] {
            shell.check(&format!("{command} {host}invalid {port}0"), 2, "invalid");
            shell.check(&format!("{command} {port}{taken}"), 1, &taken);
        }
        let settings = format!("{host}127.0.0.1 {port}0 {names}a.example,b.example {site}page");
        shell.check(&format!("doctor {settings}"), 0, "b.example");
        fs::create_dir(shell.0.path().join("page")).unwrap();
        shell.write("page/own.txt", "my file");
        let mut lab = Served::spawn(&mut shell.command(&format!("serve {settings}")), shell.0);
        assert_eq!(lab.ask("GET", "/own.txt", &[("Host", "b.example")], "").body, "my file");
        lab.signal(Signal::SIGINT);
        assert_eq!(lab.process.wait().unwrap().code(), Some(0));
    }
}
