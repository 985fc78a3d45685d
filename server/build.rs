//! Provides the web page that `src/main.rs` embeds, so that `aegis serve` works from any folder.
//!
//! - With `AEGIS_PAGE`, the page is the content of that folder (an absolute path). The scripts set it.
//! - Otherwise the profiles `release` and `quick-build` compile and pack the page themselves, as in `cargo install`.
//! - Any other build contains no page. It serves the one in `AEGIS_SITE` or `target/site`.
//!
//! It also names the kind of build for `aegis --version`.

use std::env;
use std::error::Error;
use std::ffi::OsString;
use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

const TARGET: &str = "wasm32-unknown-unknown";

/// Environment variables that configure the server's build. They are removed for the nested frontend build.
const SERVER_ONLY_VARIABLES: [&str; 8] = [
    "CARGO_BUILD_BUILD_DIR",
    "CARGO_BUILD_RUSTFLAGS",
    "CARGO_BUILD_TARGET",
    "CARGO_ENCODED_RUSTFLAGS",
    "CARGO_TARGET_DIR",
    "CLIPPY_ARGS",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTFLAGS",
];

fn main() -> ExitCode {
    instruct_cargo("rustc-env", format_args!("BUILD_KIND={}", build_kind()));
    // Two tests on real stores cannot run in one process at the same time: a lab that closes kills all orphans that its
    // process has adopted. Cargo sets this variable when it runs the tests of this package, and of no other.
    instruct_cargo("rustc-env", "RUST_TEST_THREADS=1");
    match page_folder() {
        Ok(folder) => {
            instruct_cargo("rustc-env", format_args!("EMBEDDED_PAGE={}", folder.display()));
            ExitCode::SUCCESS
        }
        Err(error) => {
            instruct_cargo("error", error);
            ExitCode::FAILURE
        }
    }
}

#[allow(clippy::print_stdout)] // Cargo reads the output of build scripts.
fn instruct_cargo(instruction: &str, value: impl Display) {
    println!("cargo::{instruction}={value}");
}

/// Cargo does not tell a profile's name, only whether it inherits from `release`.
fn build_kind() -> &'static str {
    match (env::var("PROFILE").as_deref(), env::var("OPT_LEVEL").as_deref()) {
        (Ok("release"), Ok("0")) => "quick",
        (Ok("release"), _) => "release",
        _ => "debug",
    }
}

/// Returns the folder to embed, and builds the page first if necessary.
fn page_folder() -> Result<PathBuf, Box<dyn Error>> {
    let out = PathBuf::from(variable("OUT_DIR")?);
    let page = out.join("page");
    instruct_cargo("rerun-if-changed", "build.rs");
    instruct_cargo("rerun-if-env-changed", "AEGIS_PAGE");
    if let Some(built) = env::var_os("AEGIS_PAGE") {
        // Do not emit `rerun-if-changed` for this folder: each change to the page would recompile the server library.
        // The compiler already tracks the embedded files.
        return Ok(built.into());
    }
    if variable("PROFILE")? != "release" {
        fs::create_dir_all(&page)?;
        return Ok(page);
    }
    let root = PathBuf::from(variable("CARGO_MANIFEST_DIR")?).join("..");
    for source in include_str!("../frontend/sources.txt").lines() {
        instruct_cargo("rerun-if-changed", root.join(source).display());
    }
    build(&root, &out.join("page-target"), &page)?;
    Ok(page)
}

/// Compiles the frontend for the browser and packs it into `page`.
fn build(root: &Path, target_dir: &Path, page: &Path) -> Result<(), Box<dyn Error>> {
    if !has_library_for_wasm()? {
        return Err(format!(
            "the frontend needs the Rust standard library for wasm32. Run `rustup target add {TARGET}` and build again"
        )
        .into());
    }
    let cargo = |subcommand: &str| {
        let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        SERVER_ONLY_VARIABLES.iter().for_each(|name| _ = cargo.env_remove(name));
        cargo.current_dir(root).args([subcommand, "--locked", "--target-dir"]).arg(target_dir);
        cargo
    };
    // Server and frontend must agree on Leptos' `erase_components`, or hydration fails. `cargo install` ignores the
    // repository's cargo configuration, so copy the setting from the server's build.
    let flags = if env::var_os("CARGO_CFG_ERASE_COMPONENTS").is_some() { "--cfg\u{1f}erase_components" } else { "" };
    let frontend = ["--package", "frontend", "--target", TARGET, "--profile", "wasm-release"];
    run(cargo("build").env("CARGO_ENCODED_RUSTFLAGS", flags).args(frontend))?;
    let wasm = target_dir.join(TARGET).join("wasm-release/frontend.wasm");
    let pack = ["--profile", "quick-build", "--package", "bundle", "--example", "pack", "--"];
    run(cargo("run").args(pack).arg(wasm).arg(page).arg("--compress"))
}

/// Runs a build command. Cargo shows its output only if the build script fails.
fn run(command: &mut Command) -> Result<(), Box<dyn Error>> {
    match command.status()?.success() {
        true => Ok(()),
        false => Err("the web page could not be built. The output below shows the cause".into()),
    }
}

fn has_library_for_wasm() -> Result<bool, Box<dyn Error>> {
    let rustc = env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let output = Command::new(rustc).args(["--print", "target-libdir", "--target", TARGET]).output()?;
    let folder = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    Ok(fs::read_dir(folder).is_ok_and(|mut files| {
        files.any(|file| file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("libstd-")))
    }))
}

fn variable(name: &str) -> Result<OsString, String> {
    env::var_os(name).ok_or_else(|| format!("cargo did not set {name}"))
}
