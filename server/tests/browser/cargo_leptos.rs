//! `cargo leptos watch`, in the copy of the working tree that `scripts/lib/leptos.sh` has built.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::chrome::Chrome;
use crate::common::data_dir;

/// The time limit for a build after an edit, on a slow machine.
const BUILD_LIMIT: Duration = Duration::from_mins(10);

/// Only the wasm writes "Pause" on this button: the server renders it with "Play".
const BUTTON: &str = "document.querySelector('#replay[data-hydrated] button')?.textContent";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs cargo-leptos and a browser: scripts/test --all runs it"]
async fn edits_appear_in_an_open_browser() {
    let copy = PathBuf::from(std::env::var_os("AEGIS_WATCHED_COPY").expect("run scripts/test --all leptos"));
    let data = data_dir();
    let [port, reload_port] = free_ports();
    let mut watch = Watch::start(&copy, data.path(), port, reload_port);
    watch.until("the lab listens", async || TcpStream::connect(("127.0.0.1", port)).is_ok()).await;
    watch.until("cargo-leptos listens", async || TcpStream::connect(("127.0.0.1", reload_port)).is_ok()).await;

    let chrome = Chrome::open(1440, 900).await;
    // An error only means that the page is reloading.
    let shows = async |condition: &str| {
        chrome.client.execute(&format!("return {condition}"), Vec::new()).await.is_ok_and(|holds| holds == true)
    };
    chrome.client.goto(&format!("http://localhost:{port}/")).await.unwrap();
    watch.until("the page is hydrated", async || shows(&format!("{BUTTON} === 'Pause'")).await).await;

    chrome.script("window.isFirstLoad = true").await;
    edit(&copy.join("style/base/elements.css"), "\nbody {", "\nbody {\n  tab-size: 13;");
    watch.until("the new style", async || shows("getComputedStyle(document.body).tabSize === '13'").await).await;
    assert!(shows("window.isFirstLoad").await, "a new style should need no reload");

    edit(&copy.join("app/src/home/mod.rs"), "\"Pause\"", "\"Edited label\"");
    watch.until("the new view", async || shows(&format!("{BUTTON} === 'Edited label'")).await).await;

    chrome.client.goto(&format!("http://localhost:{port}/lesson/1")).await.unwrap();
    edit(&copy.join("crates/course/src/lesson/step1/text.md"), "Every night", "Every night (edited text)");
    watch.until("the new text", async || shows("document.body.textContent.includes('(edited text)')").await).await;

    // The lab must be able to start its stores and replicas from the new program.
    chrome.client.goto(&format!("http://localhost:{port}/lab")).await.unwrap();
    chrome.until("the lab is ready", "return hydrated()").await;
    chrome.close().await;

    drop(watch);
    assert!(TcpStream::connect(("127.0.0.1", port)).is_err(), "Ctrl-C should stop the lab");
}

fn free_ports() -> [u16; 2] {
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    listeners.map(|listener| listener.local_addr().unwrap().port())
}

fn edit(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(old), "{} no longer contains {old:?}", file.display());
    fs::write(file, text.replace(old, new)).unwrap();
}

/// A running `cargo leptos watch`, which gets a Ctrl-C when it is dropped.
struct Watch(Child);

impl Watch {
    fn start(checkout: &Path, data: &Path, port: u16, reload_port: u16) -> Watch {
        let mut command = Command::new("cargo");
        command.args(["leptos", "watch"]).current_dir(checkout).stdin(Stdio::null());
        // A terminal would have neither the settings of the scripts, nor what cargo tells a test about its package.
        let is_inherited = |name: &str| name.starts_with("CARGO_") && name != "CARGO_HOME";
        for (name, _) in std::env::vars().filter(|(name, _)| is_inherited(name)) {
            command.env_remove(name);
        }
        command.env_remove("AEGIS_PAGE").env_remove("AEGIS_SITE").env("AEGIS_DATA_DIR", data);
        command.env("LEPTOS_SITE_ADDR", format!("127.0.0.1:{port}")).env("LEPTOS_RELOAD_PORT", reload_port.to_string());
        Watch(command.spawn().unwrap())
    }

    async fn until(&mut self, what: &str, holds: impl AsyncFn() -> bool) {
        let began = Instant::now();
        while !holds().await {
            assert_eq!(self.0.try_wait().unwrap(), None, "cargo-leptos has ended, waiting for: {what}");
            assert!(began.elapsed() < BUILD_LIMIT, "timed out, waiting for: {what}");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Ok(None) = self.0.try_wait()
            && let Ok(pid) = i32::try_from(self.0.id())
        {
            let _ = kill(Pid::from_raw(pid), Signal::SIGINT);
        }
        let _ = self.0.wait();
    }
}
