//! A headless Chromium with its own chromedriver. [`Chrome::close`] fails the test if a page has written an error to
//! the console.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use fantoccini::wd::WebDriverCompatibleCommand;
use fantoccini::{Client, ClientBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use serde_json::{Value, json};

/// Default time limit for a condition on a page.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);

/// JavaScript helpers that are prepended to the scripts that tests run in a page.
const HELPERS: &str = "
    const card = name => document.querySelector(`[data-replica='${name}']`);
    const hydrated = () => document.querySelector('.lab[data-ready]') !== null;
";

pub struct Chrome {
    pub client: Client,
    driver: Child,
    profile: tempfile::TempDir,
}

impl Chrome {
    /// Opens a browser with a viewport of this size.
    pub async fn open(width: u32, height: u32) -> Chrome {
        Chrome::start(width, height, &[], "").await
    }

    /// Like [`Chrome::open`], with the preference for reduced motion.
    pub async fn open_with_reduced_motion(width: u32, height: u32) -> Chrome {
        Chrome::start(width, height, &["--force-prefers-reduced-motion"], "").await
    }

    /// Like [`Chrome::open`], and records trace events of these categories for [`Chrome::trace`].
    pub async fn traced(width: u32, height: u32, categories: &str) -> Chrome {
        Chrome::start(width, height, &[], categories).await
    }

    async fn start(width: u32, height: u32, more: &[&str], categories: &str) -> Chrome {
        let profile = tempfile::tempdir().unwrap();
        let (driver, port) = start_driver();
        let mut arguments = vec![
            "--headless".to_owned(),
            "--no-sandbox".to_owned(),
            "--disable-gpu".to_owned(),
            "--disable-quic".to_owned(),
            "--no-first-run".to_owned(),
            "--disable-background-networking".to_owned(),
            "--disable-component-update".to_owned(),
            "--disable-sync".to_owned(),
            "--hide-scrollbars".to_owned(),
            format!("--user-data-dir={}", profile.path().display()),
        ];
        // `--disable-dev-shm-usage` slows the tests by a fifth, so pass it only if `/dev/shm` is too small.
        if !has_shared_memory() {
            arguments.push("--disable-dev-shm-usage".to_owned());
        }
        arguments.extend(more.iter().map(|&argument| argument.to_owned()));
        let mut wanted = json!({
            "browserName": "chrome",
            "goog:chromeOptions": { "args": arguments },
            "goog:loggingPrefs": { "browser": "ALL" },
        });
        if !categories.is_empty() {
            wanted["goog:loggingPrefs"]["performance"] = json!("ALL");
            wanted["goog:chromeOptions"]["perfLoggingPrefs"] =
                json!({ "enableNetwork": false, "enablePage": false, "traceCategories": categories });
        }
        let Value::Object(wanted) = wanted else { unreachable!() };
        let client = ClientBuilder::new(HttpConnector::new())
            .capabilities(wanted)
            .connect(&format!("http://127.0.0.1:{port}"))
            .await
            .expect("chromedriver should open a browser");
        let chrome = Chrome { client, driver, profile };
        chrome.resize(width, height).await;
        chrome
    }

    /// Sets the viewport size. Resizing the window would not work: it has borders and a minimum width.
    pub async fn resize(&self, width: u32, height: u32) {
        let narrow = width < 500;
        let metrics = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": narrow });
        self.devtools("Emulation.setDeviceMetricsOverride", metrics).await;
    }

    /// Waits for two animation frames. After a resize, components measure their size in the first frame and render in
    /// the second.
    pub async fn redrawn(&self) {
        let drawn = "const done = arguments[0]; requestAnimationFrame(() => requestAnimationFrame(() => done(true)))";
        self.client.execute_async(drawn, Vec::new()).await.expect("the browser should draw two frames");
    }

    /// Registers a script that runs on every page load, before the page's own scripts.
    pub async fn before_each_page(&self, source: &str) {
        self.devtools("Page.addScriptToEvaluateOnNewDocument", json!({ "source": source })).await;
    }

    /// Disables JavaScript for all pages.
    pub async fn forbid_scripts(&self) {
        self.devtools("Emulation.setScriptExecutionDisabled", json!({ "value": true })).await;
    }

    /// Clear the cache, as for a first visit.
    pub async fn forget(&self) {
        self.devtools("Network.clearBrowserCache", json!({})).await;
    }

    /// The trace events since the last call.
    pub async fn trace(&self) -> Vec<Value> {
        let log = self
            .client
            .issue_cmd(VendorCommand { path: "se/log", body: json!({ "type": "performance" }) })
            .await
            .unwrap();
        let lines = log.as_array().into_iter().flatten();
        let messages = lines.filter_map(|line| serde_json::from_str::<Value>(line["message"].as_str()?).ok());
        let of_trace = messages.filter(|message| message["message"]["method"] == "Tracing.dataCollected");
        of_trace.map(|mut message| message["message"]["params"].take()).collect()
    }

    async fn devtools(&self, command: &str, params: Value) {
        let body = json!({ "cmd": command, "params": params });
        self.client.issue_cmd(VendorCommand { path: "goog/cdp/execute", body }).await.expect(command);
    }

    /// Runs a script in the page. `body` is the body of a JavaScript function, so it needs `return` to yield a value.
    ///
    /// The script runs only once. To wait for a change of the page, use [`Chrome::until`] or [`Chrome::value`].
    pub async fn script(&self, body: &str) -> Value {
        self.client.execute(&format!("{HELPERS} {body}"), Vec::new()).await.expect(body)
    }

    /// Reloads the page and waits for the new document. WebDriver may return while the old document is still shown, and
    /// input sent to the old document would be lost.
    pub async fn refresh(&self) {
        self.script("window.isOldPage = true").await;
        self.client.refresh().await.unwrap();
        self.until("the page is new", "return !window.isOldPage && document.readyState === 'complete'").await;
    }

    /// Wait until a script returns true.
    pub async fn until(&self, what: &str, condition: &str) {
        self.until_within(DEFAULT_TIMEOUT, what, condition).await;
    }

    /// Like [`Chrome::until`], with another time limit.
    pub async fn until_within(&self, limit: Duration, what: &str, condition: &str) {
        self.value_within(limit, what, &format!("return !!(() => {{ {condition} }})()")).await;
    }

    /// Wait until a script returns something that is not `false`, `null` or `undefined`, and return it.
    pub async fn value(&self, what: &str, script: &str) -> Value {
        self.value_within(DEFAULT_TIMEOUT, what, script).await
    }

    /// Like [`Chrome::value`], with another time limit.
    pub async fn value_within(&self, limit: Duration, what: &str, script: &str) -> Value {
        // Poll inside the page, which needs only one WebDriver call. Use a timer, because polling on animation frames
        // would keep the browser rendering.
        let script = format!(
            "const done = arguments[arguments.length - 1], end = performance.now() + {};
             const look = () => {{
               let now; try {{ now = (() => {{ {HELPERS} {script} }})(); }} catch (e) {{ now = null; }}
               if (now || performance.now() > end) done(now || null); else setTimeout(look, 25);
             }}; look();",
            limit.as_millis()
        );
        let timeouts = fantoccini::wd::TimeoutConfiguration::new(Some(limit * 2), None, None);
        self.client.update_timeouts(timeouts).await.expect("chromedriver should accept the timeouts");
        let value = self.client.execute_async(&script, Vec::new()).await.expect(what);
        if value.is_null() {
            self.save_screenshot("failed").await;
            let dock = self.script("return document.querySelector('.dock')?.textContent ?? ''").await;
            let console = self.console().await.join("\n");
            panic!("timed out after {limit:?}, waiting for: {what}\nthe dock says: {dock}\n{console}");
        }
        value
    }

    /// Returns the page's horizontal overflow in pixels. Waits up to two seconds for the layout to settle.
    pub async fn overflow(&self, width: u32) -> i64 {
        // Compare with `width`, not `innerWidth`. Mobile browsers zoom out on a wide page, which hides the overflow.
        let script = "const [width, done] = arguments, end = performance.now() + 2000;
            const look = () => {
              const over = document.documentElement.scrollWidth - width;
              if (over === 0 || performance.now() > end) done(over); else setTimeout(look, 25);
            }; look();";
        let over =
            self.client.execute_async(script, vec![json!(width)]).await.expect("the page should return its width");
        over.as_i64().expect("the width should be a number")
    }

    /// Save a screenshot, if the environment variable `AEGIS_SHOTS` names a folder.
    pub async fn save_screenshot(&self, name: &str) {
        let Some(folder) = std::env::var_os("AEGIS_SHOTS").map(PathBuf::from) else { return };
        let picture = self.client.screenshot().await.expect("chromedriver should take a screenshot");
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(Path::new(&folder).join(format!("{name}.png")), picture).unwrap();
    }

    /// Everything that pages wrote to the console since the last call, without the messages of the browser's own start
    /// page.
    pub async fn console(&self) -> Vec<String> {
        let log =
            self.client.issue_cmd(VendorCommand { path: "se/log", body: json!({ "type": "browser" }) }).await.unwrap();
        let lines = log.as_array().into_iter().flatten();
        let ours = lines.filter(|line| !line["message"].as_str().is_some_and(|text| text.starts_with("chrome://")));
        ours.map(|line| format!("{} {}", line["level"], line["message"])).collect()
    }

    /// Closes the browser. Fails the test if the console contains an error.
    pub async fn close(self) {
        let errors: Vec<String> = self
            .console()
            .await
            .into_iter()
            .filter(|line| line.contains("SEVERE") || line.contains("panicked"))
            .collect();
        self.client.clone().close().await.unwrap();
        assert!(errors.is_empty(), "the console has errors:\n{}", errors.join("\n"));
    }
}

impl Drop for Chrome {
    fn drop(&mut self) {
        // This also runs after a panic. Killing chromedriver leaves its browser running, so kill its process group and
        // every other process that uses the profile.
        for pid in processes_using(self.profile.path()) {
            let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
        }
        if let Ok(pid) = i32::try_from(self.driver.id()) {
            let _ = killpg(Pid::from_raw(pid), Signal::SIGKILL);
        }
        let _ = self.driver.wait();
    }
}

/// Whether `/dev/shm` has enough space for the browser. Containers often have only 64 MB.
fn has_shared_memory() -> bool {
    // The types of these numbers differ between Linux and macOS.
    let free = |of: nix::sys::statvfs::Statvfs| u128::from(of.blocks_available()) * u128::from(of.fragment_size());
    nix::sys::statvfs::statvfs("/dev/shm").map(free).is_ok_and(|free| free > 1 << 30)
}

/// Processes whose arguments contain the path of the profile.
fn processes_using(profile: &Path) -> Vec<i32> {
    let profile = profile.to_str().expect("the profile's path should be UTF-8");
    let pids = std::fs::read_dir("/proc").unwrap().filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    let arguments = |pid: &i32| std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    pids.filter(|pid| String::from_utf8_lossy(&arguments(pid)).contains(profile)).collect()
}

/// Starts chromedriver and returns the process and its port. Retries if chromedriver exits because the port is taken.
fn start_driver() -> (Child, u16) {
    for _ in 0..5 {
        let mut driver = Command::new("chromedriver")
            .arg("--port=0")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()
            .expect("chromedriver (Debian: apt-get install chromium-driver)");
        if let Some(port) = port_of(&mut driver) {
            return (driver, port);
        }
        driver.wait().unwrap();
    }
    panic!("chromedriver ended five times");
}

/// Reads the port from chromedriver's output. Returns `None` if chromedriver has exited.
fn port_of(driver: &mut Child) -> Option<u16> {
    let began = Instant::now();
    let lines = BufReader::new(driver.stdout.take().unwrap()).lines();
    for line in lines.map_while(Result::ok) {
        if let Some((_, port)) = line.rsplit_once("started successfully on port ")
            && let Ok(port) = port.trim_end_matches('.').parse()
        {
            return Some(port);
        }
        assert!(began.elapsed() < DEFAULT_TIMEOUT, "chromedriver reports no port");
    }
    None
}

/// A command of chromedriver that is not part of the WebDriver standard.
#[derive(Debug)]
struct VendorCommand {
    path: &'static str,
    body: Value,
}

impl WebDriverCompatibleCommand for VendorCommand {
    fn endpoint(&self, base: &url::Url, session: Option<&str>) -> Result<url::Url, url::ParseError> {
        base.join(&format!("session/{}/{}", session.unwrap_or_default(), self.path))
    }

    fn method_and_body(&self, _: &url::Url) -> (axum::http::Method, Option<String>) {
        (axum::http::Method::POST, Some(self.body.to_string()))
    }
}
