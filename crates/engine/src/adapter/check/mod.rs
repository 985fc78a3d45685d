//! Checks that a lock adapter follows the protocol. Starts it twice, as clients A and B, and sends every kind of
//! request. Its only fault is to kill a holder whose lock would not end otherwise. The check runs as the hidden command
//! `aegis adapter-check` under the warden, which kills leftover processes.

mod client;
mod handover;
mod mistake;
mod several;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use domain::ids::Endpoint;
use domain::strategy::own::AdapterProfile;
use domain::strategy::own::protocol::expected;
use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::client::{CheckClient, LOCK};
use self::handover::UnreleasedLock;
use self::mistake::CheckFailure;
use crate::clock::now_us;
use crate::output;
use crate::protocol::adapter::{AdapterProgram, Addresses};
use crate::text::shortened;
use crate::warden::processes;

/// A lease that is long enough not to expire during the check.
const LONG_MS: u64 = 30_000;
const SHORT_MS: u64 = 1000;
/// How long ZooKeeper may take to end a killed holder's session. The matrix waits as long after a crash.
const SESSION_MS: u64 = 12_000;
const NOT_FREE: &str = "Replica A could not acquire the lock again, although it was free.";
const GRANTED: &str = r#"{"granted":true}"#;
const REFUSED: &str = r#"{"granted":false}"#;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CheckReport {
    pub profile: AdapterProfile,
    /// Whether the lock has no lease, and stays held even when its holder is killed.
    pub outlives_holder: bool,
    pub passed: Vec<String>,
    /// Non-fatal protocol errors. The lab can still test the lock despite them.
    pub problems: Vec<String>,
    /// The protocol error that aborted the check. The lab cannot run an adapter with such an error.
    pub failure: Option<String>,
    /// Whether that error is a release which does not free the lock, and no minimum hold explains it.
    pub is_never_freed: bool,
    kept: Option<UnreleasedLock>,
}

/// Runs the check and prints the [`CheckReport`]. Reads one JSON line from standard input, with the adapter's command
/// line and two sets of store addresses: one for the adapter, and one for the check itself.
pub fn main() -> ExitCode {
    let run = || -> std::io::Result<String> {
        let mut line = String::new();
        std::io::stdin().read_line(&mut line)?;
        let (program, addresses, for_reading) = serde_json::from_str(&line)?;
        let mut report = CheckReport::default();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let checked = runtime.block_on(report.check(&program, &addresses, &for_reading));
        report.failure = checked.err().map(|mistake| mistake.to_string());
        Ok(serde_json::to_string(&report)?)
    };
    run().map(output::line).map_err(output::error).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

impl CheckReport {
    /// The lock's store, if that is etcd or ZooKeeper.
    pub fn coordinator(&self) -> Option<Endpoint> {
        self.profile.info().uses.iter().copied().find(|store| store.is_coordinator())
    }

    async fn check(
        &mut self,
        program: &AdapterProgram,
        addresses: &Addresses,
        for_reading: &Addresses,
    ) -> Result<(), CheckFailure> {
        let mut a = CheckClient::start('A', program, addresses).await?;
        self.profile = profile(&a)?;
        if let Some(store) = self.coordinator().filter(|store| !for_reading.ports.contains_key(store)) {
            return Err(CheckFailure::NoStore(store));
        }
        let mut b = CheckClient::start('B', program, addresses).await?;
        self.passed.push(format!("hello: {}", self.profile.title));

        let asked_us = now_us();
        let first = a.acquire(LONG_MS, 0).await?;
        if first.success != Some(true) {
            return Err(a.mistake("Replica A did not get the lock, although it was free.", GRANTED));
        }
        self.passed.push("A acquires the free lock".to_owned());
        if let Some(mistake) = unknown_field(&a) {
            self.note(mistake);
        }
        self.profile.has_lease = !first.never_expires;
        self.profile.has_deadline = first.valid_until_ms.is_some();
        self.profile.has_fence = first.fence.is_some();
        let first_token = self.stored_token(for_reading).await;
        let restart = async || CheckClient::start('B', program, addresses).await;
        if let Some(two_holders) = self.check_busy(&mut b, restart).await? {
            // The later steps would fail too, and each would name a cause that it cannot know.
            self.problems.push(format!("{two_holders}\nThe check left out the steps that need a single holder."));
            self.ignore_key_if_unchanged(first_token, for_reading).await;
            b.release().await?;
            a.release().await?;
            self.check_exit(a, b).await;
            return Ok(());
        }

        let renewed = a.renew(LONG_MS).await?;
        let mistake = a.mistake("Replica A could not renew its own lock.", r#"{"held":true} or {"unsupported":true}"#);
        self.expect(renewed.success == Some(true) || renewed.is_unsupported, "A answers renew", mistake);
        let releasing_us = now_us();
        let released = a.release().await?;
        let release_us = releasing_us..now_us();
        let mistake = a.mistake("Replica A could not release its own lock.", r#"{"released":true}"#);
        self.expect(released.success != Some(false) && !released.is_error, "A releases the lock", mistake);

        let mut second = b.acquire(LONG_MS, 0).await?;
        if second.success == Some(true) {
            self.passed.push("B acquires the released lock".to_owned());
        } else {
            let refusal = b.mistake(handover::LATE, GRANTED);
            second = b.acquire(LONG_MS, SHORT_MS).await?;
            if second.success != Some(true) {
                let mistake = b.mistake(handover::KEPT, GRANTED);
                // After an error, it may be B's client that fails.
                if second.success == Some(false) {
                    let expiry_us = asked_us + 1000 * first.lease_ms.unwrap_or(LONG_MS).min(LONG_MS);
                    let is_freed_before_expiry = handover::is_freed_before(&mut b, expiry_us).await?;
                    self.kept = Some(UnreleasedLock { release_us, is_freed_before_expiry });
                }
                return Err(mistake);
            }
            self.note(refusal);
        }
        if let Some(fence) = first.fence {
            let mistake = b.mistake(
                "The fence (fencing token) of the second grant is not higher than that of the first.",
                &format!("a \"fence\" above {fence}"),
            );
            self.expect(second.fence > first.fence, "the fence grows", mistake);
        }
        self.ignore_key_if_unchanged(first_token, for_reading).await;
        b.release().await?;
        let restart = async || CheckClient::start('A', program, addresses).await;
        if second.never_expires {
            self.check_session(&mut a, &mut b, restart).await?;
        } else {
            if !second.renews {
                self.check_expiry(&mut a, &mut b).await?;
            }
            self.check_self_renewed_expiry(&mut a, &mut b, restart).await?;
        }
        if self.profile.several_locks {
            match several::check(&mut a, &mut b).await? {
                None => self.passed.push("A holds two locks at once, and releases them one by one".to_owned()),
                Some(mistake) => self.note(mistake),
            }
        }
        self.check_exit(a, b).await;
        Ok(())
    }

    fn expect(&mut self, holds: bool, passed: &str, mistake: CheckFailure) {
        if holds { self.passed.push(passed.to_owned()) } else { self.note(mistake) }
    }

    fn note(&mut self, mistake: CheckFailure) {
        self.problems.push(mistake.to_string());
    }

    /// Reads the Redis key in which the adapter says it stores the lock. If the key has no string value, reports a
    /// problem and ignores the key from then on.
    async fn stored_token(&mut self, addresses: &Addresses) -> Option<Vec<u8>> {
        let key = self.profile.key_of(LOCK)?;
        let mut token = None;
        // Read every node, because a quorum lock may report success before its key is set on all of them.
        for node in 1..=Endpoint::REDIS_NODES {
            let mut connection =
                redis::Client::open(addresses.redis_url(node)).ok()?.get_multiplexed_async_connection().await.ok()?;
            let value = redis::cmd("GET").arg(&key).query_async::<Option<Vec<u8>>>(&mut connection).await;
            token = token.or(value.ok().flatten());
        }
        if token.is_none() {
            self.profile.key = None;
            self.problems.push(format!(
                "The lock is held, but the Redis key {key:?} has no string value. Correct or \
                remove \"keys\" in the answer to hello."
            ));
        }
        token
    }

    /// If the key has the same value for both clients, it cannot identify the lock holder.
    async fn ignore_key_if_unchanged(&mut self, first_token: Option<Vec<u8>>, addresses: &Addresses) {
        if self.stored_token(addresses).await == first_token {
            self.profile.key = None;
        }
    }

    /// Lets B ask for the lock that A holds. Returns B's grant, if it gets one.
    async fn check_busy(
        &mut self,
        b: &mut CheckClient,
        restart: impl AsyncFn() -> Result<CheckClient, CheckFailure>,
    ) -> Result<Option<CheckFailure>, CheckFailure> {
        let granted = b.acquire(LONG_MS, 0).await?.success;
        if granted == Some(true) {
            return Ok(Some(b.mistake("The lock had two holders: replica B got it while replica A held it.", REFUSED)));
        }
        let mistake = b.mistake("Replica B's acquire was not refused, although replica A held the lock.", REFUSED);
        self.expect(granted == Some(false), "B is refused while A holds the lock", mistake);
        let began = Instant::now();
        let waited = b.acquire(LONG_MS, SHORT_MS).await;
        if b.hangs {
            let text = "Replica B went on waiting for the busy lock long after wait_ms had passed. Pass wait_ms to the \
                library, in its unit. If the adapter does that, the library ignores its time limit.";
            self.note(b.mistake(text, &format!("{REFUSED} after about {SHORT_MS} ms")));
            b.adapter.kill().await;
            *b = restart().await?;
            return Ok(None);
        }
        if waited?.success == Some(true) {
            let text = "The lock had two holders: replica B got it by waiting, while replica A still held it.";
            return Ok(Some(b.mistake(text, REFUSED)));
        }
        if began.elapsed() < Duration::from_millis(SHORT_MS / 3) {
            return Err(b.mistake(
                "Replica B gave up at once on a busy lock. The adapter must retry until wait_ms has passed.",
                &format!("{REFUSED} after about {SHORT_MS} ms"),
            ));
        }
        self.passed.push("B keeps trying for wait_ms".to_owned());
        Ok(None)
    }

    /// Finds out whether a lock without a lease ends with its holder's session. If not, the adapter still follows the
    /// protocol, and the matrix shows the cost.
    async fn check_session(
        &mut self,
        a: &mut CheckClient,
        b: &mut CheckClient,
        restart: impl AsyncFn() -> Result<CheckClient, CheckFailure>,
    ) -> Result<(), CheckFailure> {
        if a.acquire(SHORT_MS, 0).await?.success != Some(true) {
            self.note(a.mistake(NOT_FREE, GRANTED));
            return Ok(());
        }
        a.adapter.kill().await;
        let wait_ms = if self.coordinator().is_some() { SESSION_MS } else { 4 * SHORT_MS };
        self.outlives_holder = b.acquire(LONG_MS, wait_ms).await?.success != Some(true);
        if !self.outlives_holder {
            self.passed.push("the lock ends with its holder's session".to_owned());
            b.release().await?;
        }
        *a = restart().await?;
        Ok(())
    }

    /// Checks the expiry of a lease that the library renews by itself, always or on request. Such a lease ends only if
    /// its holder dies, so this kills A: once before the first renewal, and once after it.
    async fn check_self_renewed_expiry(
        &mut self,
        a: &mut CheckClient,
        b: &mut CheckClient,
        restart: impl AsyncFn() -> Result<CheckClient, CheckFailure>,
    ) -> Result<(), CheckFailure> {
        for (held_for_leases, op, passed) in [
            (0, "acquire", "a killed holder's lease expires"),
            (1, "the library's renewal", "a lease that the library has renewed expires too"),
        ] {
            let grant = a.acquire_with_renewal(SHORT_MS).await?;
            if grant.success != Some(true) {
                // The library may refuse renewal, or so short a lease with it. The matrix tests the expiry too.
                return Ok(());
            }
            let lease_ms = grant.lease_ms.unwrap_or(SHORT_MS);
            if !grant.renews || lease_ms > 2 * SHORT_MS {
                return a.release().await.map(drop);
            }
            tokio::time::sleep(Duration::from_millis(held_for_leases * lease_ms)).await;
            a.adapter.kill().await;
            let has_expired = self.takes_over(b, op, passed).await?;
            *a = restart().await?;
            if !has_expired {
                break;
            }
            b.release().await?;
        }
        Ok(())
    }

    async fn check_expiry(&mut self, a: &mut CheckClient, b: &mut CheckClient) -> Result<(), CheckFailure> {
        let short = a.acquire(SHORT_MS, 0).await?;
        if short.success != Some(true) {
            return Err(a.mistake(NOT_FREE, GRANTED));
        }
        if short.lease_ms > Some(2 * SHORT_MS) {
            // Skip the expiry test: the library's shortest lease is too long to wait for.
            return a.release().await.map(drop);
        }
        // Test the expiry before any renewal, which would repair a wrong expiry of acquire.
        if !self.takes_over(b, "acquire", "B takes over an expired lease").await? {
            return a.release().await.map(drop);
        }
        if a.renew(SHORT_MS).await?.success == Some(true) {
            let text = "Replica A renewed the lock while B held it. Renew only if the store still has your own token.";
            self.note(a.mistake(text, r#"{"held":false}"#));
        }
        a.release().await?;
        let is_kept = a.acquire(LONG_MS, 0).await?.success != Some(true);
        let text = "After replica A's lease had expired, its late release freed B's lock. Release only if the store \
            still has your own token.";
        self.expect(is_kept, "A's late release leaves B's lock alone", a.mistake(text, REFUSED));
        if !is_kept {
            a.release().await?;
        }
        b.release().await?;

        if a.acquire(SHORT_MS, 0).await?.success != Some(true) {
            return Err(a.mistake(NOT_FREE, GRANTED));
        }
        self.check_renewal(a, b, Duration::from_millis(short.lease_ms.unwrap_or(SHORT_MS))).await?;
        if self.takes_over(b, "renew", "a renewed lease expires too").await? {
            b.release().await?;
        }
        a.release().await.map(drop)
    }

    /// Checks that B gets the lock when the short lease has ended that A's request `op` asked for.
    async fn takes_over(&mut self, b: &mut CheckClient, op: &str, passed: &str) -> Result<bool, CheckFailure> {
        let mut has_expired = b.acquire(LONG_MS, 4 * SHORT_MS).await?.success == Some(true);
        // Some libraries compare the age of the holder's row with the lease of the one who asks.
        if !has_expired && b.acquire(SHORT_MS, 0).await?.success == Some(true) {
            b.release().await?;
            has_expired = b.acquire(LONG_MS, 4 * SHORT_MS).await?.success == Some(true);
        }
        // Redis has no sessions, so a lock there that never expires is a bug.
        let exception = match self.profile.info().uses {
            [Endpoint::Redis(_), ..] => "",
            _ => " Only a lock that ends with its session, and has no lease, answers acquire with \"lease_ms\":null.",
        };
        let text = format!(
            "Replica A's lease of one second did not expire. Check that {op} sets the expiry, and in the unit that the \
             store expects. If the library chooses a longer lease, report that as \"lease_ms\".{exception}"
        );
        self.expect(has_expired, passed, b.mistake(&text, GRANTED));
        Ok(has_expired)
    }

    /// Renews A's lock several times, and checks that B cannot acquire it while the renewed lease is valid.
    async fn check_renewal(
        &mut self,
        a: &mut CheckClient,
        b: &mut CheckClient,
        lease: Duration,
    ) -> Result<(), CheckFailure> {
        for _ in 0..4 {
            let asked = Instant::now();
            if a.renew(SHORT_MS).await?.success != Some(true) {
                return Ok(());
            }
            tokio::time::sleep(lease / 3).await;
            if b.acquire(LONG_MS, 0).await?.success == Some(true) {
                // Report a problem only if the renewed lease is still valid. On a busy machine, it may have expired.
                if asked.elapsed() < lease {
                    let text = "Replica B got the lock right after replica A had renewed it. Renew must extend the \
                        lease in the store.";
                    self.note(b.mistake(text, REFUSED));
                }
                return b.release().await.map(drop);
            }
        }
        self.passed.push("renew extends the lease".to_owned());
        Ok(())
    }

    async fn check_exit(&mut self, a: CheckClient, b: CheckClient) {
        let (signal, _) = tokio::join!(a.adapter.close(), b.adapter.close());
        let ignores = if signal == Some(Signal::SIGKILL) { ", and it ignores SIGTERM" } else { "" };
        let mistake = format!(
            "The adapter does not exit when its standard input is closed{ignores}, so the lab had to kill it. Make \
             the adapter exit on end of file."
        );
        match signal {
            None => self.passed.push("the adapter exits when its standard input is closed".to_owned()),
            Some(_) => self.problems.push(mistake),
        }
        let is_alive = |pid: &u32| processes::stat(*pid).is_some_and(|stat| stat.state != 'Z');
        if processes::descendants_of(std::process::id()).iter().any(is_alive) {
            self.problems.push(
                "The adapter leaves child processes behind, so the lab has to kill them. Stop them \
                before the adapter exits."
                    .to_owned(),
            );
        }
    }
}

/// Reports an unknown field in the answer to `acquire`. A misspelt field would otherwise be silently ignored.
fn unknown_field(client: &CheckClient) -> Option<CheckFailure> {
    const FIELDS: [&str; 7] = ["granted", "valid_until_ms", "fence", "lease_ms", "renews", "reason", "error"];
    let grant: serde_json::Map<_, _> = serde_json::from_str(&client.received).ok()?;
    let name = shortened(grant.keys().find(|name| !FIELDS.contains(&name.as_str()))?, 80);
    Some(client.mistake(
        &format!("The answer to acquire has the unknown field {name:?}. Valid fields: {}.", FIELDS.join(", ")),
        GRANTED,
    ))
}

/// Builds the lock's [`AdapterProfile`] from the adapter's answer to the `hello` request.
fn profile(client: &CheckClient) -> Result<AdapterProfile, CheckFailure> {
    let hello: Value = serde_json::from_str(&client.received).unwrap_or_default();
    let uses: Vec<Endpoint> = serde_json::from_value(hello["uses"].clone()).unwrap_or_default();
    let nodes: Vec<u8> = (1..=Endpoint::REDIS_NODES).filter(|node| uses.contains(&Endpoint::Redis(*node))).collect();
    let is_supported = match uses.first() {
        Some(Endpoint::Redis(_)) => nodes == [1] || nodes.len() == usize::from(Endpoint::REDIS_NODES),
        store => matches!(store, Some(Endpoint::Postgres | Endpoint::Etcd | Endpoint::ZooKeeper)),
    };
    if !is_supported {
        let text = "\"uses\" must list the lock's store: \"postgres\", \"etcd\", \"zookeeper\", \"redis-1\" alone, or \
            all five of \"redis-1\" to \"redis-5\".";
        return Err(client.mistake(text, expected("hello").1));
    }
    let title = shortened(hello["lock"].as_str().unwrap_or("unnamed lock"), 80);
    let key = hello["keys"][0].as_str().filter(|_| !nodes.is_empty()).map(|key| shortened(key, 200));
    let several_locks = match hello["several_locks"] {
        Value::Null => false,
        Value::Bool(several) => several,
        _ => {
            let text = "\"several_locks\" must be true or false, without quotes.";
            return Err(client.mistake(text, r#""several_locks":true"#));
        }
    };
    Ok(AdapterProfile {
        title,
        uses,
        key,
        several_locks,
        can_cancel: hello["cancel"] == true,
        ..AdapterProfile::default()
    })
}
