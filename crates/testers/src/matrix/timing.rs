//! Adapts the matrix's fault scripts to the lease, work and pause durations that the user has specified.

use clap::value_parser;
use domain::action::{Action, NodeAction};
use scenario::Scenario;

/// The lease duration in the scripts that test lease expiry. Scripts with a longer lease assume that their lease never
/// expires.
pub(super) const SCRIPT_LEASE_MS: u64 = 3000;
const MAX_MS: u64 = 600_000;
/// The job's duration is capped at the lease minus this margin, except under [`TimingKind::LongJob`].
const WORK_MARGIN_MS: u64 = 700;

/// What `--work-ms` and `--pause-ms` mean for a fault. Each row of the matrix has one of these kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimingKind {
    /// `--work-ms` sets how long A works, but at most until shortly before the end of the lease.
    Ordinary,
    /// Like `Ordinary`, and the fault is a pause that lasts for `--pause-ms`.
    Pause,
    /// The fault is the long job itself, so `--work-ms` may exceed the lease.
    LongJob,
    /// The script needs its own duration of the job, so `--work-ms` does not change it.
    FixedWork,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::Args)]
pub struct TimingOptions {
    /// The lease in milliseconds, from 1000 to 600000 (default: 3000).
    #[arg(long, value_name = "MS", value_parser = value_parser!(u64).range(1000..=MAX_MS))]
    pub lease_ms: Option<u64>,
    /// The job's duration in milliseconds (default: 200, or 4/3 of the lease for the fault work-longer-than-lease).
    #[arg(long, value_name = "MS", value_parser = value_parser!(u64).range(1..=MAX_MS))]
    pub work_ms: Option<u64>,
    /// The longest pause of a replica (default: longer than the lease).
    #[arg(long, value_name = "MS", value_parser = value_parser!(u64).range(1..=MAX_MS))]
    pub pause_ms: Option<u64>,
    /// Renew the lease while the job runs, in every fault scenario.
    #[arg(long)]
    pub renew: bool,
}

impl TimingOptions {
    pub fn is_default(self) -> bool {
        self == TimingOptions::default()
    }

    /// A note for the report that lists the custom timing settings. `None` for the default timing.
    pub fn note(self) -> Option<String> {
        let lengths = [("a lease", self.lease_ms), ("work", self.work_ms), ("pauses", self.pause_ms)];
        let mut parts: Vec<_> =
            lengths.into_iter().filter_map(|(what, ms)| Some(format!("{what} of {} ms", ms?))).collect();
        parts.extend(self.renew.then(|| "renewal".to_owned()));
        let caveat = "The outcomes apply only to these settings. If the pauses and the job are shorter than the \
            lease, lease expiry is not tested.";
        (!parts.is_empty()).then(|| format!("Measured with {}. {caveat}", parts.join(", ")))
    }

    /// Whether these options may end the fault before the lease runs out, so that B need not get the lock.
    pub(super) fn may_end_within_lease(self, kind: TimingKind) -> bool {
        self.fault_duration_ms(kind).is_some() || (self.renew && kind == TimingKind::LongJob)
    }

    /// How long the fault lasts, if one of the options decides that.
    fn fault_duration_ms(self, kind: TimingKind) -> Option<u64> {
        match kind {
            TimingKind::LongJob => self.work_ms,
            TimingKind::Pause => self.pause_ms,
            TimingKind::Ordinary | TimingKind::FixedWork => None,
        }
    }

    /// Rewrites the script of a fault, so that it uses these options.
    pub(super) fn apply(self, kind: TimingKind, scenario: &mut Scenario) {
        if let Some(lease_ms) = self.lease_ms {
            scale_to_lease(scenario, lease_ms);
        }
        scenario.setup.renew |= self.renew;
        if let Some(duration_ms) = self.fault_duration_ms(kind) {
            // The fault on A lasts until B gets the lock or gives up, so B's acquire timeout limits its duration.
            scenario.setup.replica.entry("B".to_owned()).or_default().acquire_timeout_ms = Some(duration_ms);
        }
        self.set_work_of_a(kind, scenario);
        for step in &mut scenario.steps {
            if let Action::Advance(advance) = &mut step.action {
                advance.limit_ms += self.work_ms.unwrap_or(0) + self.pause_ms.unwrap_or(0);
            }
        }
    }

    fn set_work_of_a(self, kind: TimingKind, scenario: &mut Scenario) {
        let Some(work_ms) = self.work_ms else { return };
        let replicas = &mut scenario.setup.replica;
        match kind {
            TimingKind::FixedWork => {}
            TimingKind::LongJob => replicas.entry("A".to_owned()).or_default().work_ms = Some(work_ms),
            // The job must end within the lease, and a duration that the script sets itself is kept.
            TimingKind::Ordinary | TimingKind::Pause => {
                let longest_ms = self.lease_ms.unwrap_or(SCRIPT_LEASE_MS) - WORK_MARGIN_MS;
                replicas.entry("A".to_owned()).or_default().work_ms.get_or_insert(work_ms.min(longest_ms));
            }
        }
    }
}

/// Sets the scenario's lease duration, and scales the script's other durations that depend on it.
fn scale_to_lease(scenario: &mut Scenario, lease_ms: u64) {
    let old_ms = scenario.setup.lease_ms;
    let new_ms = if old_ms > SCRIPT_LEASE_MS { lease_ms.max(old_ms) } else { lease_ms };
    let scale = |ms: u64| ms * new_ms / old_ms;
    let scale_shift = |ms: i64| ms * new_ms.cast_signed() / old_ms.cast_signed();
    scenario.setup.lease_ms = new_ms;
    for replica in scenario.setup.replica.values_mut() {
        replica.work_ms = replica.work_ms.map(scale);
        replica.acquire_timeout_ms = replica.acquire_timeout_ms.map(scale);
        replica.clock_shift_ms = replica.clock_shift_ms.map(scale_shift);
    }
    for step in &mut scenario.steps {
        match &mut step.action {
            Action::Advance(advance) => advance.limit_ms = advance.limit_ms.max(scale(advance.limit_ms)),
            Action::Node(NodeAction::ClockShift { ms, .. }) => *ms = scale_shift(*ms),
            _ => {}
        }
    }
}
