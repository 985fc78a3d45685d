//! Lets `cargo leptos watch` run the lab. It starts the program without a command, and describes the site in
//! environment variables. Only a program that cargo-leptos has built reads them, so they change nothing for users.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::LazyLock;

/// `None` unless cargo-leptos has built and started this program.
pub(crate) static CARGO_LEPTOS: LazyLock<Option<CargoLeptos>> =
    LazyLock::new(|| CargoLeptos::read(Build::THIS, |name| std::env::var(name).ok()));

#[derive(Debug, PartialEq)]
pub(crate) struct CargoLeptos {
    pub site_root: PathBuf,
    pub address: SocketAddr,
    /// The port on which `cargo leptos watch` tells pages to reload. Never set in a release build.
    pub reload_port: Option<u16>,
}

#[derive(Clone, Copy)]
enum Build {
    WithoutCargoLeptos,
    Debug,
    Release,
}

impl Build {
    const THIS: Build = if option_env!("LEPTOS_BIN_DIR").is_none() {
        Build::WithoutCargoLeptos
    } else if cfg!(debug_assertions) {
        Build::Debug
    } else {
        Build::Release
    };
}

impl CargoLeptos {
    fn read(build: Build, variable: impl Fn(&str) -> Option<String>) -> Option<CargoLeptos> {
        let reload_port = match build {
            Build::WithoutCargoLeptos => return None,
            Build::Debug if variable("LEPTOS_WATCH").is_some() => variable("LEPTOS_RELOAD_PORT")?.parse().ok(),
            Build::Debug | Build::Release => None,
        };
        let site_root = variable("LEPTOS_SITE_ROOT")?.into();
        let address = variable("LEPTOS_SITE_ADDR")?.parse().ok()?;
        Some(CargoLeptos { site_root, address, reload_port })
    }

    /// Makes `serve` the default command, and the address of cargo-leptos its default address.
    pub(crate) fn adapt(&self, command: clap::Command, arguments: &mut Vec<OsString>) -> clap::Command {
        let has_command = arguments.get(1).is_some_and(|first| !first.as_encoded_bytes().starts_with(b"-"));
        if !has_command {
            arguments.insert(1, "serve".into());
        }
        let host: &str = self.address.ip().to_string().leak();
        let port: &str = self.address.port().to_string().leak();
        command.mut_subcommand("serve", |serve| {
            serve.mut_arg("host", |arg| arg.default_value(host)).mut_arg("port", |arg| arg.default_value(port))
        })
    }
}

pub(crate) fn reload_port() -> Option<u16> {
    CARGO_LEPTOS.as_ref()?.reload_port
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watching(name: &str) -> Option<String> {
        let value = match name {
            "LEPTOS_SITE_ROOT" => "target/leptos/site",
            "LEPTOS_SITE_ADDR" => "127.0.0.1:4000",
            "LEPTOS_RELOAD_PORT" => "4001",
            "LEPTOS_WATCH" => "true",
            _ => return None,
        };
        Some(value.to_owned())
    }

    #[test]
    fn only_a_watched_debug_build_of_cargo_leptos_reloads() {
        let serving = |name: &str| watching(name).filter(|_| name != "LEPTOS_WATCH");
        assert_eq!(CargoLeptos::read(Build::Debug, watching).unwrap().reload_port, Some(4001));
        assert_eq!(CargoLeptos::read(Build::Debug, serving).unwrap().reload_port, None);
        assert_eq!(CargoLeptos::read(Build::Release, watching).unwrap().reload_port, None);
        assert_eq!(CargoLeptos::read(Build::Debug, |_| None), None);
        assert_eq!(CargoLeptos::read(Build::WithoutCargoLeptos, watching), None);
    }

    #[test]
    fn serve_is_the_default_command_and_options_still_count() {
        let cargo_leptos = CargoLeptos::read(Build::Debug, watching).unwrap();
        let parse = |line: &str| {
            let option = |name: &'static str| clap::Arg::new(name).long(name);
            let serve = clap::Command::new("serve").args([option("host"), option("port")]);
            let command = clap::Command::new("aegis").subcommands([serve, clap::Command::new("replica")]);
            let mut arguments = line.split(' ').map(OsString::from).collect();
            cargo_leptos.adapt(command, &mut arguments).try_get_matches_from(arguments).unwrap()
        };
        let port = |line| parse(line).subcommand_matches("serve").unwrap().get_one::<String>("port").unwrap().clone();
        assert_eq!(port("aegis"), "4000");
        assert_eq!(port("aegis --port 5000"), "5000");
        assert_eq!(port("aegis serve"), "4000");
        assert_eq!(parse("aegis replica").subcommand_name(), Some("replica"));
    }
}
