//! Firefox and WebKit, each with its own WebDriver server. They have no console log, so a test fails when the page itself
//! says that it is broken.

use std::net::{TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use fantoccini::elements::{Element, ElementRef};
use fantoccini::{Client, ClientBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::{Value, json};

use crate::common::{LIMIT, until};

/// The key under which WebDriver names an element.
const ELEMENT: &str = "element-6066-11e4-a52e-4f735466cecf";

#[derive(Clone, Copy)]
pub enum Engine {
    Firefox,
    WebKit,
}

impl Engine {
    fn command(self) -> Command {
        let words: &[&str] = match self {
            Engine::Firefox => &["geckodriver"],
            // WebKit has no headless mode.
            Engine::WebKit => &["xvfb-run", "-a", "-s", "-screen 0 1600x1100x24", "WebKitWebDriver"],
        };
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).env("WEBKIT_DISABLE_COMPOSITING_MODE", "1").env("NO_AT_BRIDGE", "1");
        command
    }

    /// A page with a held script never ends loading, so the driver must not wait for that.
    fn capabilities(self) -> Value {
        let mut wanted = json!({ "pageLoadStrategy": "none" });
        if let Engine::Firefox = self {
            // Without DNS, Firefox reaches only localhost, and none of its own services.
            let prefs = json!({ "network.dns.disabled": true, "network.proxy.type": 0 });
            wanted["moz:firefoxOptions"] = json!({ "args": ["-headless"], "prefs": prefs });
        }
        wanted
    }
}

/// Ends a driver together with its browser, also after a panic.
struct Driver(Child);

impl Drop for Driver {
    fn drop(&mut self) {
        _ = killpg(Pid::from_raw(self.0.id().cast_signed()), Signal::SIGTERM);
        _ = self.0.wait();
    }
}

pub struct Browser {
    client: Client,
    _driver: Driver,
    _home: tempfile::TempDir,
}

impl Browser {
    pub async fn open(engine: Engine) -> Browser {
        let home = tempfile::tempdir().unwrap();
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let mut command = engine.command();
        command.arg(format!("--port={}", address.port())).env("HOME", home.path()).env("TMPDIR", home.path());
        command.stdin(Stdio::null()).stdout(Stdio::null()).process_group(0);
        let driver = Driver(command.spawn().expect("scripts/test --all engines installs the driver"));
        until("the driver listens", || TcpStream::connect(address).is_ok()).await;
        let client = ClientBuilder::new(HttpConnector::new())
            .capabilities(serde_json::from_value(engine.capabilities()).unwrap())
            .connect(&format!("http://{address}"))
            .await
            .expect("the driver should open a browser");
        client.set_window_size(1440, 1000).await.unwrap();
        Browser { client, _driver: driver, _home: home }
    }

    /// Returns as soon as the new document has begun.
    pub async fn go(&self, url: &str) {
        self.until(&format!("(window.isOldPage = true, setTimeout(() => location = {url:?}), true)")).await;
        self.until("!window.isOldPage").await;
    }

    /// Waits until the expression has a true value, and returns that.
    pub async fn until(&self, expression: &str) -> Value {
        let script = format!("return [document.documentElement.dataset.page, ({expression}) || null]");
        let began = Instant::now();
        loop {
            // A script fails while the browser changes pages.
            let answer = self.client.execute(&script, Vec::new()).await;
            if let Ok(answer) = &answer {
                assert!(answer[0] != "failed" && answer[0] != "crashed", "the page has {}", answer[0]);
                if !answer[1].is_null() {
                    return answer[1].clone();
                }
            }
            assert!(began.elapsed() < LIMIT, "timed out waiting for {expression}: {answer:?}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Waits for a visible element with this selector and text.
    pub async fn wait_for(&self, css: &str, text: &str) -> Element {
        let all = format!("[...document.querySelectorAll({css:?})]");
        let found = self
            .until(&format!("{all}.find(it => it.getClientRects().length && it.textContent.includes({text:?}))"))
            .await;
        Element::from_element_id(self.client.clone(), ElementRef::from(found[ELEMENT].as_str().unwrap().to_owned()))
    }

    pub async fn press(&self, css: &str, text: &str) {
        self.wait_for(&format!("[data-page=ready] {css}:not([aria-disabled=true])"), text)
            .await
            .click()
            .await
            .expect(css);
    }

    pub async fn close(self) {
        self.client.clone().close().await.unwrap();
    }
}
