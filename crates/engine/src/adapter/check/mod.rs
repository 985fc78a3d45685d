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
const LONG_LEASE_MS: u64 = 30_000;
const SHORT_LEASE_MS: u64 = 1000;
/// How long ZooKeeper may take to end a killed holder's session. The matrix waits as long after a crash.
const SESSION_END_TIMEOUT_MS: u64 = 12_000;
const FREE_LOCK_REFUSED_TEXT: &str = "Replica A could not acquire the lock again, although it was free.";
const GRANTED_JSON: &str = r#"{"granted":true}"#;
const REFUSED_JSON: &str = r#"{"granted":false}"#;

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
        let (program, addresses, checker_addresses) = serde_json::from_str(&line)?;
        let mut report = CheckReport::default();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let result = runtime.block_on(report.check(&program, &addresses, &checker_addresses));
        report.failure = result.err().map(|mistake| mistake.to_string());
        Ok(serde_json::to_string(&report)?)
    };
    match run() {
        Ok(report_json) => {
            output::line(report_json);
            ExitCode::SUCCESS
        }
        Err(error) => {
            output::error(error);
            ExitCode::FAILURE
        }
    }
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
        checker_addresses: &Addresses,
    ) -> Result<(), CheckFailure> {
        let mut a = CheckClient::start('A', program, addresses).await?;
        self.profile = profile_from_hello(&a)?;
        if let Some(store) = self.coordinator().filter(|store| !checker_addresses.ports.contains_key(store)) {
            return Err(CheckFailure::NoStore(store));
        }
        let mut b = CheckClient::start('B', program, addresses).await?;
        self.passed.push(format!("hello: {}", self.profile.title));

        let acquire_sent_us = now_us();
        let first_grant = a.acquire(LONG_LEASE_MS, 0).await?;
        if first_grant.success != Some(true) {
            return Err(a.wrong_answer("Replica A did not get the lock, although it was free.", GRANTED_JSON));
        }
        self.passed.push("A acquires the free lock".to_owned());
        if let Some(mistake) = find_unknown_field(&a) {
            self.record_problem(mistake);
        }
        self.profile.has_lease = !first_grant.never_expires;
        self.profile.has_deadline = first_grant.valid_until_ms.is_some();
        self.profile.has_fence = first_grant.fence.is_some();
        let first_token = self.stored_token(checker_addresses).await;
        let restart = async || CheckClient::start('B', program, addresses).await;
        if let Some(two_holders) = self.check_busy(&mut b, restart).await? {
            // The later steps would fail too, and each would name a cause that it cannot know.
            self.problems.push(format!("{two_holders}\nThe check left out the steps that need a single holder."));
            self.ignore_key_if_unchanged(first_token, checker_addresses).await;
            b.release().await?;
            a.release().await?;
            self.check_exit(a, b).await;
            return Ok(());
        }

        let renewed = a.renew(LONG_LEASE_MS).await?;
        let mistake =
            a.wrong_answer("Replica A could not renew its own lock.", r#"{"held":true} or {"unsupported":true}"#);
        self.record_check(renewed.success == Some(true) || renewed.is_unsupported, "A answers renew", mistake);
        let releasing_us = now_us();
        let released = a.release().await?;
        let release_us = releasing_us..now_us();
        let mistake = a.wrong_answer("Replica A could not release its own lock.", r#"{"released":true}"#);
        self.record_check(released.success != Some(false) && !released.is_error, "A releases the lock", mistake);

        let mut second_grant = b.acquire(LONG_LEASE_MS, 0).await?;
        if second_grant.success == Some(true) {
            self.passed.push("B acquires the released lock".to_owned());
        } else {
            let refusal = b.wrong_answer(handover::LATE_HANDOVER_TEXT, GRANTED_JSON);
            second_grant = b.acquire(LONG_LEASE_MS, SHORT_LEASE_MS).await?;
            if second_grant.success != Some(true) {
                let mistake = b.wrong_answer(handover::LOCK_KEPT_TEXT, GRANTED_JSON);
                // After an error, it may be B's client that fails.
                if second_grant.success == Some(false) {
                    let expiry_us =
                        acquire_sent_us + 1000 * first_grant.lease_ms.unwrap_or(LONG_LEASE_MS).min(LONG_LEASE_MS);
                    let is_freed_before_expiry = handover::is_freed_before(&mut b, expiry_us).await?;
                    self.kept = Some(UnreleasedLock { release_us, is_freed_before_expiry });
                }
                return Err(mistake);
            }
            self.record_problem(refusal);
        }
        if let Some(fence) = first_grant.fence {
            let mistake = b.wrong_answer(
                "The fence (fencing token) of the second grant is not higher than that of the first.",
                &format!("a \"fence\" above {fence}"),
            );
            self.record_check(second_grant.fence > first_grant.fence, "the fence grows", mistake);
        }
        self.ignore_key_if_unchanged(first_token, checker_addresses).await;
        b.release().await?;
        let restart = async || CheckClient::start('A', program, addresses).await;
        if second_grant.never_expires {
            self.check_session(&mut a, &mut b, restart).await?;
        } else {
            if !second_grant.renews {
                self.check_expiry(&mut a, &mut b).await?;
            }
            self.check_self_renewed_expiry(&mut a, &mut b, restart).await?;
        }
        if self.profile.several_locks {
            match several::check(&mut a, &mut b).await? {
                None => self.passed.push("A holds two locks at once, and releases them one by one".to_owned()),
                Some(mistake) => self.record_problem(mistake),
            }
        }
        self.check_exit(a, b).await;
        Ok(())
    }

    fn record_check(&mut self, has_passed: bool, description: &str, mistake: CheckFailure) {
        if has_passed { self.passed.push(description.to_owned()) } else { self.record_problem(mistake) }
    }

    fn record_problem(&mut self, mistake: CheckFailure) {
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
        let granted = b.acquire(LONG_LEASE_MS, 0).await?.success;
        if granted == Some(true) {
            return Ok(Some(
                b.wrong_answer("The lock had two holders: replica B got it while replica A held it.", REFUSED_JSON),
            ));
        }
        let mistake =
            b.wrong_answer("Replica B's acquire was not refused, although replica A held the lock.", REFUSED_JSON);
        self.record_check(granted == Some(false), "B is refused while A holds the lock", mistake);
        let wait_started = Instant::now();
        let wait_result = b.acquire(LONG_LEASE_MS, SHORT_LEASE_MS).await;
        if b.has_timed_out {
            let text = "Replica B went on waiting for the busy lock long after wait_ms had passed. Pass wait_ms to the \
                library, in its unit. If the adapter does that, the library ignores its time limit.";
            self.record_problem(b.wrong_answer(text, &format!("{REFUSED_JSON} after about {SHORT_LEASE_MS} ms")));
            b.adapter.kill().await;
            *b = restart().await?;
            return Ok(None);
        }
        if wait_result?.success == Some(true) {
            let text = "The lock had two holders: replica B got it by waiting, while replica A still held it.";
            return Ok(Some(b.wrong_answer(text, REFUSED_JSON)));
        }
        if wait_started.elapsed() < Duration::from_millis(SHORT_LEASE_MS / 3) {
            return Err(b.wrong_answer(
                "Replica B gave up at once on a busy lock. The adapter must retry until wait_ms has passed.",
                &format!("{REFUSED_JSON} after about {SHORT_LEASE_MS} ms"),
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
        if a.acquire(SHORT_LEASE_MS, 0).await?.success != Some(true) {
            self.record_problem(a.wrong_answer(FREE_LOCK_REFUSED_TEXT, GRANTED_JSON));
            return Ok(());
        }
        a.adapter.kill().await;
        let wait_ms = if self.coordinator().is_some() { SESSION_END_TIMEOUT_MS } else { 4 * SHORT_LEASE_MS };
        self.outlives_holder = b.acquire(LONG_LEASE_MS, wait_ms).await?.success != Some(true);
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
            let grant = a.acquire_with_renewal(SHORT_LEASE_MS).await?;
            if grant.success != Some(true) {
                // The library may refuse renewal, or so short a lease with it. The matrix tests the expiry too.
                return Ok(());
            }
            let lease_ms = grant.lease_ms.unwrap_or(SHORT_LEASE_MS);
            if !grant.renews || lease_ms > 2 * SHORT_LEASE_MS {
                return a.release().await.map(drop);
            }
            tokio::time::sleep(Duration::from_millis(held_for_leases * lease_ms)).await;
            a.adapter.kill().await;
            let has_expired = self.check_takeover(b, op, passed).await?;
            *a = restart().await?;
            if !has_expired {
                break;
            }
            b.release().await?;
        }
        Ok(())
    }

    async fn check_expiry(&mut self, a: &mut CheckClient, b: &mut CheckClient) -> Result<(), CheckFailure> {
        let short_grant = a.acquire(SHORT_LEASE_MS, 0).await?;
        if short_grant.success != Some(true) {
            return Err(a.wrong_answer(FREE_LOCK_REFUSED_TEXT, GRANTED_JSON));
        }
        if short_grant.lease_ms > Some(2 * SHORT_LEASE_MS) {
            // Skip the expiry test: the library's shortest lease is too long to wait for.
            return a.release().await.map(drop);
        }
        // Test the expiry before any renewal, which would repair a wrong expiry of acquire.
        if !self.check_takeover(b, "acquire", "B takes over an expired lease").await? {
            return a.release().await.map(drop);
        }
        if a.renew(SHORT_LEASE_MS).await?.success == Some(true) {
            let text = "Replica A renewed the lock while B held it. Renew only if the store still has your own token.";
            self.record_problem(a.wrong_answer(text, r#"{"held":false}"#));
        }
        a.release().await?;
        let is_kept = a.acquire(LONG_LEASE_MS, 0).await?.success != Some(true);
        let text = "After replica A's lease had expired, its late release freed B's lock. Release only if the store \
            still has your own token.";
        self.record_check(is_kept, "A's late release leaves B's lock alone", a.wrong_answer(text, REFUSED_JSON));
        if !is_kept {
            a.release().await?;
        }
        b.release().await?;

        if a.acquire(SHORT_LEASE_MS, 0).await?.success != Some(true) {
            return Err(a.wrong_answer(FREE_LOCK_REFUSED_TEXT, GRANTED_JSON));
        }
        self.check_renewal(a, b, Duration::from_millis(short_grant.lease_ms.unwrap_or(SHORT_LEASE_MS))).await?;
        if self.check_takeover(b, "renew", "a renewed lease expires too").await? {
            b.release().await?;
        }
        a.release().await.map(drop)
    }

    /// Checks that B gets the lock when the short lease has ended that A's request `op` asked for.
    async fn check_takeover(&mut self, b: &mut CheckClient, op: &str, passed: &str) -> Result<bool, CheckFailure> {
        let mut has_expired = b.acquire(LONG_LEASE_MS, 4 * SHORT_LEASE_MS).await?.success == Some(true);
        // Some libraries compare the age of the holder's row with the lease of the one who asks.
        if !has_expired && b.acquire(SHORT_LEASE_MS, 0).await?.success == Some(true) {
            b.release().await?;
            has_expired = b.acquire(LONG_LEASE_MS, 4 * SHORT_LEASE_MS).await?.success == Some(true);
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
        self.record_check(has_expired, passed, b.wrong_answer(&text, GRANTED_JSON));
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
            let renewal_sent = Instant::now();
            if a.renew(SHORT_LEASE_MS).await?.success != Some(true) {
                return Ok(());
            }
            tokio::time::sleep(lease / 3).await;
            if b.acquire(LONG_LEASE_MS, 0).await?.success == Some(true) {
                // Report a problem only if the renewed lease is still valid. On a busy machine, it may have expired.
                if renewal_sent.elapsed() < lease {
                    let text = "Replica B got the lock right after replica A had renewed it. Renew must extend the \
                        lease in the store.";
                    self.record_problem(b.wrong_answer(text, REFUSED_JSON));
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
fn find_unknown_field(client: &CheckClient) -> Option<CheckFailure> {
    const FIELDS: [&str; 7] = ["granted", "valid_until_ms", "fence", "lease_ms", "renews", "reason", "error"];
    let grant: serde_json::Map<_, _> = serde_json::from_str(&client.received).ok()?;
    let name = shortened(grant.keys().find(|name| !FIELDS.contains(&name.as_str()))?, 80);
    Some(client.wrong_answer(
        &format!("The answer to acquire has the unknown field {name:?}. Valid fields: {}.", FIELDS.join(", ")),
        GRANTED_JSON,
    ))
}

/// Builds the lock's [`AdapterProfile`] from the adapter's answer to the `hello` request.
fn profile_from_hello(client: &CheckClient) -> Result<AdapterProfile, CheckFailure> {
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
        return Err(client.wrong_answer(text, expected("hello").1));
    }
    let title = shortened(hello["lock"].as_str().unwrap_or("unnamed lock"), 80);
    let key = hello["keys"][0].as_str().filter(|_| !nodes.is_empty()).map(|key| shortened(key, 200));
    let several_locks = match hello["several_locks"] {
        Value::Null => false,
        Value::Bool(several) => several,
        _ => {
            let text = "\"several_locks\" must be true or false, without quotes.";
            return Err(client.wrong_answer(text, r#""several_locks":true"#));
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
