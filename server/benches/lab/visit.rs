//! Starts a lab and opens its interactive page, `/lab`, in headless Chromium. Three replicas use the `pg-lease`
//! strategy, and three cron jobs fire every second, which is the highest possible rate.

use std::path::Path;
use std::time::Duration;

use domain::event::Event;
use serde_json::Value;

use crate::Failure;
use crate::chrome::Chrome;
use crate::serve::BenchServer;

/// How long a script in the page may take.
const SCRIPT_LIMIT: Duration = Duration::from_secs(10);

pub struct BrowserSession {
    pub serve: BenchServer,
    pub chrome: Chrome,
    /// The id of the live run that the page shows.
    pub run: String,
}

impl BrowserSession {
    pub async fn open(data: &Path) -> Result<BrowserSession, Failure> {
        let visit = BrowserSession::begin(data, Chrome::open(1440, 900).await).await?;
        visit.act(r#"{"set":{"strategy":"pg-lease","every_s":1}}"#).await?;
        Ok(visit)
    }

    /// Opens a busy live run: nine replicas that use `redlock`. Chromium traces the given `categories`.
    pub async fn busiest(data: &Path, categories: &str) -> Result<BrowserSession, Failure> {
        let visit = BrowserSession::begin(data, Chrome::traced(1440, 900, categories).await).await?;
        visit.act(r#"{"set":{"strategy":"redlock","every_s":5}}"#).await?;
        visit.act(r#"{"add":["D","E","F","G","H","I"]}"#).await?;
        let nine = "return document.querySelectorAll('.fleet-marker').length === 9";
        visit.chrome.until("nine replicas", nine).await;
        Ok(visit)
    }

    async fn begin(data: &Path, chrome: Chrome) -> Result<BrowserSession, Failure> {
        let serve = BenchServer::start(data).await?;
        // A request that does not ask for HTML starts the session with three replicas and three jobs on timers.
        chrome.client.goto(&format!("{}/runs", serve.url)).await?;
        chrome.client.execute_async("fetch('/lab').then(() => arguments[0](true))", Vec::new()).await?;
        chrome.client.goto(&format!("{}/lab", serve.url)).await?;
        let run = chrome
            .value("the lab", "return hydrated() && document.querySelector('.run-id').href.split('/').pop()")
            .await;
        let run = run.as_str().ok_or("the page has no run id")?.to_owned();
        Ok(BrowserSession { serve, chrome, run })
    }

    /// Sends an action to the run, like the page does.
    pub async fn act(&self, action: &str) -> Result<(), Failure> {
        let script = format!(
            "const done = arguments[arguments.length - 1];
             fetch('/api/runs/{}/actions', {{
               method: 'POST', headers: {{ 'content-type': 'application/json' }}, body: '{action}',
             }}).then(answer => done(answer.status), error => done(String(error)));",
            self.run
        );
        match self.asynchronous(&script).await? {
            Value::Number(status) if status.as_u64() < Some(300) => Ok(()),
            refused => Err(format!("{action}: {refused}").into()),
        }
    }

    /// Fetches the logged events that have a sequence number above `after` and match the JavaScript `condition`.
    pub async fn events(&self, after: u64, condition: &str) -> Result<Vec<Event>, Failure> {
        let script = format!(
            "const done = arguments[arguments.length - 1], found = [];
             (async () => {{
               for (let after = {after};;) {{
                 const page = await (await fetch(`/api/runs/{}/log?after=${{after}}&limit=2000`)).json();
                 if (!page.length) return found;
                 found.push(...page.filter(event => {condition}));
                 after = page[page.length - 1].seq;
               }}
             }})().then(done, error => done(String(error)));",
            self.run
        );
        Ok(serde_json::from_value(self.asynchronous(&script).await?)?)
    }

    /// The number of the latest event that the page shows.
    pub async fn last_seq(&self) -> Result<u64, Failure> {
        let shown = "return Number(document.querySelector('.lab').dataset.seq)";
        self.chrome.script(shown).await.as_u64().ok_or_else(|| "the page shows no event number".into())
    }

    /// Waits until the run's event log reaches its maximum length and is stored. Returns the number of events.
    /// Meanwhile, a subscription to the event stream keeps the run alive without rendering anything.
    pub async fn until_stored(&self, limit: Duration) -> Result<u64, Failure> {
        self.chrome.client.goto(&format!("{}/runs", self.serve.url)).await?;
        let script = format!(
            "const done = arguments[0], end = performance.now() + {};
             const stream = new EventSource('/api/runs/{}/events?packed=true');
             const look = () => fetch('/api/runs').then(answer => answer.json()).then(runs => {{
               const run = runs.find(({{ id }}) => id === '{}');
               if (run || performance.now() > end) {{ stream.close(); done(run?.events ?? 0); }} else setTimeout(look, 1000);
             }});
             look();",
            limit.as_millis(),
            self.run,
            self.run
        );
        match self.asynchronous_within(limit + SCRIPT_LIMIT, &script).await?.as_u64() {
            Some(events) if events > 0 => Ok(events),
            _ => Err(format!("the session was not stored within {limit:?}").into()),
        }
    }

    /// Executes a script that returns its result by calling its last argument.
    pub async fn asynchronous(&self, script: &str) -> Result<Value, Failure> {
        self.asynchronous_within(SCRIPT_LIMIT, script).await
    }

    /// Like [`BrowserSession::asynchronous`], with another time limit.
    pub async fn asynchronous_within(&self, limit: Duration, script: &str) -> Result<Value, Failure> {
        let timeouts = fantoccini::wd::TimeoutConfiguration::new(Some(limit), None, None);
        self.chrome.client.update_timeouts(timeouts).await?;
        Ok(self.chrome.client.execute_async(script, Vec::new()).await?)
    }

    pub async fn close(self) -> Result<(), Failure> {
        self.chrome.client.clone().close().await?;
        drop(self.chrome);
        self.serve.end().await
    }
}
