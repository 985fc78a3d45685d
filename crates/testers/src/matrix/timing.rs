//! Adapts the matrix's fault scripts to the lease, work and pause durations that the user has specified.

use clap::value_parser;
use domain::action::{Action, NodeAction};
use scenario::Scenario;

/// The lease duration in the scripts that test lease expiry. Scripts with a longer lease assume that their lease never
/// expires.
pub(super) const SCRIPT_LEASE_MS: u64 = 3000;
const MAX_MS: u64 = 600_000;
/// The job's duration is capped at the lease minus this margin, except for the fault `work-longer-than-lease`.
const WORK_MARGIN_MS: u64 = 700;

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

    /// Whether the user's numbers decide how long the fault lasts. It may then rightly end before the lease does.
    pub(super) fn may_end_within_lease(self, fault: &str) -> bool {
        self.fault_ms(fault).is_some() || (self.renew && fault == "work-longer-than-lease")
    }

    fn fault_ms(self, fault: &str) -> Option<u64> {
        match fault {
            "work-longer-than-lease" => self.work_ms,
            "pause-past-lease" | "pause-while-acquiring" => self.pause_ms,
            _ => None,
        }
    }

    pub(super) fn apply(self, fault: &str, scenario: &mut Scenario) {
        if let Some(lease_ms) = self.lease_ms {
            scale_to_lease(scenario, lease_ms);
        }
        let setup = &mut scenario.setup;
        setup.renew |= self.renew;
        // In these scripts, the fault on A lasts until B gets the lock or gives up. B's acquire timeout therefore
        // limits the fault's duration.
        let fault_ms = self.fault_ms(fault);
        if fault_ms.is_some() {
            setup.replica.entry("B".to_owned()).or_default().acquire_timeout_ms = fault_ms;
        }
        match (fault, self.work_ms) {
            ("fifty-waiters", _) | (_, None) => {}
            ("work-longer-than-lease", work_ms) => setup.replica.entry("A".to_owned()).or_default().work_ms = work_ms,
            (_, Some(work_ms)) => {
                let longest_ms = self.lease_ms.unwrap_or(SCRIPT_LEASE_MS) - WORK_MARGIN_MS;
                setup.replica.entry("A".to_owned()).or_default().work_ms.get_or_insert(work_ms.min(longest_ms));
            }
        }
        for step in &mut scenario.steps {
            if let Action::Advance(advance) = &mut step.action {
                advance.limit_ms += self.work_ms.unwrap_or(0) + self.pause_ms.unwrap_or(0);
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
