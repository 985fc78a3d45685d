//! The parts of the stage that a run's set-up decides, and that no event changes.

use domain::catalog::Schedule;
use domain::guard::Guard;
use domain::ids::Endpoint;
use domain::setup::Setup;
use domain::strategy::{Anchor, LockAt, listing};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StageConfig {
    /// The strategy's name, with its variant.
    pub strategy: String,
    /// The name of the job that the stage follows.
    pub schedule: String,
    pub cron: String,
    /// Whether the ticks are fired by hand, at times that `cron` does not name.
    pub ignores_cron: bool,
    pub replicas: Vec<String>,
    pub lines: Vec<ListingLine>,
    pub store: StoreKind,
    /// The product that keeps the lock, such as `Postgres`.
    pub store_name: String,
    /// The stores that keep the lock.
    pub stores: Vec<Endpoint>,
    pub has_lease: bool,
    /// Whether the lock stays taken for a while after a quick job.
    pub keeps_lock: bool,
    /// How long a replica may wait for a busy lock.
    #[serde(default)]
    pub wait_ms: u64,
    pub guards: Vec<Guard>,
    #[serde(default)]
    pub rules: JobBehaviour,
    pub workload: WorkloadKind,
    pub is_on_timers: bool,
    /// Whether all replicas use the same lock, which is not broken on purpose.
    #[serde(default)]
    pub(crate) has_one_sound_lock: bool,
    /// The replicas whose code differs from the run's.
    exceptions: Vec<(String, StageConfig)>,
}

/// What the job does about faults: whether it checks its lease, renews it, and retries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct JobBehaviour {
    pub checks: bool,
    pub renews: bool,
    pub retries: bool,
}

/// What the replicas are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum WorkloadKind {
    /// The lab's own replicas, which run the job of the listing.
    #[default]
    Jobs,
    /// Copies of a user's application.
    Application,
    /// Callers of a user's lock, with no job and no bank.
    Calls,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ListingLine {
    /// `None` for a line at which no replica waits, such as the method's signature.
    pub anchor: Option<Anchor>,
    pub text: String,
}

impl ListingLine {
    fn brace(depth: usize) -> ListingLine {
        ListingLine { anchor: None, text: format!("{}}}", "  ".repeat(depth)) }
    }

    /// Whether the line only closes a block.
    pub fn is_brace(&self) -> bool {
        self.text.trim_start() == "}"
    }
}

/// What the store's card shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum StoreKind {
    /// There is no lock, so the card shows the job's row in the catalog.
    #[default]
    Catalog,
    /// A Redis key whose expiry plays no part.
    PlainKey,
    LeaseKey,
    LeaseRow,
    /// The row of a tick, with its state and version.
    Claim,
    /// The same key on several Redis nodes.
    Nodes(u8),
    /// Any other lock whose holder the lab can read.
    Holder,
    /// An own lock that the lab cannot read.
    Hidden,
}

impl StageConfig {
    /// The configuration of the first job in the catalog.
    pub fn of(setup: &Setup) -> StageConfig {
        StageConfig::of_job(setup, setup.catalog().first().map_or("", |job| &job.name), WorkloadKind::Jobs)
    }

    pub(crate) fn of_job(setup: &Setup, job: &str, workload: WorkloadKind) -> StageConfig {
        let job =
            setup.catalog().into_iter().find(|listed| listed.name == job).unwrap_or_else(|| Schedule::new(job, ""));
        let common = StageConfig::without_exceptions(setup, &job, workload);
        let replica_configs = setup
            .replica
            .keys()
            .map(|name| (name.clone(), StageConfig::without_exceptions(&setup.of_replica(name), &job, workload)));
        StageConfig {
            exceptions: replica_configs.filter(|(_, replica_config)| replica_config.lines != common.lines).collect(),
            ..common
        }
    }

    /// The configuration with the listing of this replica.
    pub fn of_replica(&self, name: &str) -> &StageConfig {
        self.exceptions.iter().find(|(replica, _)| replica == name).map_or(self, |(_, replica_config)| replica_config)
    }

    fn without_exceptions(setup: &Setup, job: &Schedule, workload: WorkloadKind) -> StageConfig {
        let info = setup.info(&setup.strategy);
        let body = info.map_or(listing::GENERAL, |info| info.listing(setup.strategy.variant.as_deref()));
        // What goes wrong with a key that is read before it is written has nothing to do with its expiry.
        let reads_before_writing = body.iter().any(|(anchor, _)| *anchor == Anchor::Look);
        let store = match info.map_or(LockAt::Hidden, |info| info.lock_at) {
            LockAt::Nowhere => StoreKind::Catalog,
            LockAt::Keys { nodes: 1, .. } if reads_before_writing || workload == WorkloadKind::Calls => {
                StoreKind::PlainKey
            }
            LockAt::Keys { nodes: 1, .. } => StoreKind::LeaseKey,
            LockAt::Keys { nodes, .. } => StoreKind::Nodes(nodes),
            LockAt::LocksRow => StoreKind::LeaseRow,
            LockAt::SlotRow => StoreKind::Claim,
            LockAt::Hidden => StoreKind::Hidden,
            _ => StoreKind::Holder,
        };

        let rules = JobBehaviour {
            checks: !setup.handler.is_stubborn() && body.iter().any(|(anchor, _)| *anchor == Anchor::Check),
            renews: setup.renew,
            retries: setup.retry,
        };
        let checks_lease = store != StoreKind::PlainKey && !setup.handler.is_stubborn();
        let variant = setup.strategy.variant.as_ref().and_then(|name| info?.variant(name));
        let stores = info.map_or(&[][..], |info| info.uses);
        StageConfig {
            strategy: setup.strategy.to_string(),
            lines: listing_lines(job, setup, body, checks_lease, &setup.guard),
            schedule: job.name.clone(),
            cron: cron_expression(job, setup),
            ignores_cron: ignores_cron(job, setup),
            replicas: setup.replicas.clone(),
            store,
            store_name: store_name(stores, workload),
            stores: stores.to_vec(),
            has_lease: info.is_some_and(|info| info.has_lease),
            workload,
            is_on_timers: setup.cron && setup.start_time.is_none(),
            wait_ms: setup.acquire_timeout_ms,
            keeps_lock: setup.lock_at_least_ms > 0,
            has_one_sound_lock: variant.is_none_or(|variant| !variant.broken)
                && setup.strategy_names().all(|name| *name == setup.strategy),
            exceptions: Vec::new(),
            guards: setup.guard.clone(),
            rules,
        }
    }

    pub fn has_line(&self, anchor: Anchor) -> bool {
        self.lines.iter().any(|line| line.anchor == Some(anchor))
    }

    /// The index of the line with this anchor. If the listing has none, the line that does that part's work instead.
    pub fn line_of(&self, anchor: Anchor) -> usize {
        let found = self.lines.iter().position(|line| line.anchor == Some(anchor));
        found.unwrap_or_else(|| match anchor {
            Anchor::Look | Anchor::Skip | Anchor::ReadMark => self.line_of(Anchor::Acquire),
            Anchor::Check => self.line_of(Anchor::Pay),
            Anchor::Mark | Anchor::Release | Anchor::Audit => self.lines.len().saturating_sub(1),
            Anchor::Tick | Anchor::Acquire | Anchor::Work | Anchor::Pay => 0,
        })
    }

    /// For a run whose script retries in the place of the job. Such a retry needs no done mark.
    pub fn add_retry(&mut self) {
        self.rules.retries = true;
        self.lines = with_retry(std::mem::take(&mut self.lines), "retryLater(tick)");
        self.exceptions.iter_mut().for_each(|(_, replica_config)| replica_config.add_retry());
    }

    pub fn has_lock(&self) -> bool {
        self.store != StoreKind::Catalog
    }

    /// Whether the bank looks at fencing tokens. The stage shows them only then.
    pub fn is_fenced(&self) -> bool {
        self.guards.iter().any(|guard| guard.needs_epoch())
    }
}

fn ignores_cron(job: &Schedule, setup: &Setup) -> bool {
    job.follows_every_s() && !setup.cron
}

/// The job's code as a replica's card shows it: the annotation, the signature and `body`. Without `checks_lease`, the
/// payment is unconditional.
fn listing_lines(
    job: &Schedule,
    setup: &Setup,
    body: listing::Listing,
    checks_lease: bool,
    guards: &[Guard],
) -> Vec<ListingLine> {
    // If no timer keeps the period, the listing names none.
    let cron = if ignores_cron(job, setup) { "${job.cron}".to_owned() } else { cron_expression(job, setup) };
    let annotation = match (cron.strip_prefix("@every "), job.time_zone.as_str()) {
        (Some(period), _) => format!("@Scheduled(fixedRateString = \"{period}\")"),
        (None, "UTC") => format!("@Scheduled(cron = \"{cron}\")"),
        (None, zone) => format!("@Scheduled(cron = \"{cron}\", zone = \"{zone}\")"),
    };
    let head = [
        ListingLine { anchor: Some(Anchor::Tick), text: annotation },
        ListingLine { anchor: None, text: format!("void {}() {{", method_name(&job.name)) },
    ];
    let acquiring_lines = body.iter().filter(|(anchor, _)| matches!(anchor, Anchor::Look | Anchor::Acquire));
    let lock_variable = acquiring_lines
        .filter_map(|(_, text)| text.strip_prefix("var ")?.split(' ').next())
        .next_back()
        .unwrap_or("lock");
    let body = body.iter().filter(|(anchor, _)| checks_lease || *anchor != Anchor::Check).map(|(anchor, text)| {
        let text = if checks_lease { text } else { text.trim_start() };
        ListingLine {
            anchor: Some(*anchor),
            text: format!("  {}", text.replace("pay(total)", &payment_call(lock_variable, guards))),
        }
    });
    let mut lines: Vec<ListingLine> = head.into_iter().chain(body).collect();
    let renews = setup.renew && setup.info(&setup.strategy).is_some_and(|info| info.has_lease);
    let work_index = lines.iter().position(|line| line.anchor == Some(Anchor::Work));
    if let Some(work_index) = work_index.filter(|_| renews) {
        lines.insert(work_index, ListingLine { anchor: None, text: format!("  {lock_variable}.renewInBackground();") });
    }
    if setup.acquire_timeout_ms > 0 {
        let call = format!("waitFor(JOB, \"{}\")", crate::span(setup.acquire_timeout_ms));
        lines.iter_mut().for_each(|line| line.text = line.text.replace("acquire(JOB)", &call));
    }
    if setup.retry {
        lines = with_retry(lines, "retryUntilDone(tick)");
    }
    if setup.retry || setup.has_done_mark() { with_done_mark(lines, setup.has_done_mark()) } else { lines }
}

/// Puts `call` on a line of its own, where the job gives up the tick.
fn with_retry(mut lines: Vec<ListingLine>, call: &str) -> Vec<ListingLine> {
    if let Some(index) = lines.iter().position(|line| line.text.ends_with(") return;")) {
        let ListingLine { anchor, text } = &lines[index];
        let condition =
            ListingLine { anchor: anchor.filter(|anchor| *anchor != Anchor::Skip), text: text.replace("return;", "{") };
        let retry = ListingLine { anchor: Some(Anchor::Skip), text: format!("    {call}; return;") };
        lines.splice(index..=index, [condition, retry, ListingLine::brace(1)]);
    }
    lines
}

/// Adds the line that sets the done mark after the payment. With `reads_mark`, the job also reads the mark before its
/// work. Otherwise only a retry reads it.
fn with_done_mark(plain_lines: Vec<ListingLine>, reads_mark: bool) -> Vec<ListingLine> {
    let mut lines = Vec::new();
    let mut open_blocks = 0;
    for ListingLine { anchor, text } in plain_lines {
        let mut add = |anchor, text: String| lines.push(ListingLine { anchor, text });
        if reads_mark && anchor == Some(Anchor::Work) {
            add(Some(Anchor::ReadMark), "  if (!isDone(tick)) {".to_owned());
            open_blocks += 1;
        }
        let indent = "  ".repeat(open_blocks + 1);
        match anchor {
            Some(Anchor::Check) => {
                add(anchor, format!("{indent}{} {{", text.trim_start()));
                open_blocks += 1;
            }
            Some(Anchor::Work) => add(anchor, format!("{indent}{}", text.trim_start())),
            Some(Anchor::Pay) => {
                add(anchor, format!("{indent}{}", text.trim_start()));
                add(Some(Anchor::Mark), format!("{indent}markDone(tick);"));
                lines.extend((1..=open_blocks).rev().map(ListingLine::brace));
            }
            _ => add(anchor, text),
        }
    }
    lines
}

/// The call that pays, with what the bank's checks need.
fn payment_call(lock: &str, guards: &[Guard]) -> String {
    let fence = if guards.iter().any(|guard| guard.needs_epoch()) { format!(", {lock}.fence") } else { String::new() };
    let key = if guards.contains(&Guard::UniqueSlot) { ", tickTime()" } else { "" };
    format!("pay(total{fence}{key})")
}

/// The job's schedule. A built-in one follows the clock, so it is written as a cron expression if one fits.
fn cron_expression(job: &Schedule, setup: &Setup) -> String {
    let every_s = setup.every_s;
    match every_s {
        _ if !job.follows_every_s() => job.cron.clone(),

        1..60 if 60 % every_s == 0 => format!("*/{every_s} * * * * *"),
        60..3600 if every_s.is_multiple_of(60) && 3600 % every_s == 0 => format!("0 */{} * * * *", every_s / 60),
        _ => format!("@every {every_s}s"),
    }
}

/// A job's name in camel case.
fn method_name(job: &str) -> String {
    let mut words = job.split(|letter: char| !letter.is_alphanumeric());
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |name, word| name + &crate::caption::capitalized(word))
}

/// An application may have several stores, which share one card.
fn store_name(stores: &[Endpoint], workload: WorkloadKind) -> String {
    match stores {
        [_, ..] if workload == WorkloadKind::Application => {
            let titles: Vec<String> = stores.iter().map(|store| crate::endpoint_title(*store).to_owned()).collect();
            crate::caption::capitalized(&crate::caption::join_names(&titles))
        }
        _ => crate::endpoint_title(stores.first().copied().unwrap_or(Endpoint::Postgres)).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_code_of_a_run_on_timers_shows_the_built_in_period() {
        for cron in [true, false] {
            let config = StageConfig::of(&Setup { cron, ..Setup::by_hand() });
            assert_eq!(config.lines.iter().any(|line| line.text.contains("*/5 * * * * *")), cron);
            assert_eq!(config.cron, "*/5 * * * * *", "the row in Postgres never holds a placeholder");
            assert_eq!(config.ignores_cron, !cron);
        }
    }

    #[test]
    fn whatever_the_job_does_is_in_its_code() {
        for info in domain::strategy::ALL.iter().filter(|info| info.name != "none") {
            for switches in 0..8 {
                let [renew, retry, done_mark] = [1, 2, 4].map(|bit| switches & bit != 0);
                let setup = Setup { strategy: info.name.into(), renew, retry, done_mark, ..Setup::by_hand() };
                let code: String = StageConfig::of(&setup).lines.into_iter().map(|line| line.text + "\n").collect();
                let has =
                    ["renewInBackground", "retryUntilDone", "isDone", "markDone(tick)"].map(|call| code.contains(call));
                let reads = setup.has_done_mark();
                assert_eq!(has, [renew && info.has_lease, retry, reads, retry || reads], "{code}");
                assert_eq!(code.matches('{').count(), code.matches('}').count() + 1, "only the method is open: {code}");
                assert!(!code.contains("; }"), "a closing brace has a line of its own: {code}");
            }
        }
    }

    #[test]
    fn the_retry_of_a_script_gets_a_line_unless_the_job_has_its_own() {
        for retry in [false, true] {
            let mut config = StageConfig::of(&Setup { retry, ..Setup::by_hand() });
            config.add_retry();
            assert_eq!(config.lines.iter().filter(|line| line.text.contains("retry")).count(), 1);
            assert_eq!(config.has_line(Anchor::Mark), retry);
        }
    }

    #[test]
    fn the_time_to_wait_for_a_lock_does_not_look_like_its_lease() {
        let setup = Setup { acquire_timeout_ms: 30_000, ..Setup::by_hand() };
        let shown = listing_lines(&Schedule::new("job", "* * * * *"), &setup, listing::GENERAL, true, &[]);
        assert_eq!(shown[2].text, format!("  var lock = waitFor(JOB, \"{}\");", crate::span(30_000)));
    }

    #[test]
    fn every_listing_sends_what_the_bank_checks() {
        for info in domain::strategy::ALL {
            for (guard, call) in [(Guard::UniqueSlot, "pay(total, tickTime())"), (Guard::MaxSeen, ".fence)")] {
                let config =
                    StageConfig::of(&Setup { strategy: info.name.into(), guard: vec![guard], ..Setup::default() });
                assert!(config.lines[config.line_of(Anchor::Pay)].text.contains(call), "{}", info.name);
            }
        }
    }
}
