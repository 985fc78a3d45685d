//! Plans the runs. Baseline runs play workloads without faults, and show the store requests of each call. Every further
//! run strikes at one of these requests with one fault, or makes a condition last.
//!
//! In every run, the fault strikes replica A, while B and C compete with it for the lock.

use domain::action::{Request, StoreError};
use domain::ids::Endpoint;
use domain::strategy::own::AdapterProfile;
use strum::VariantArray;

use crate::lasting::LastingCondition;
use crate::transcript::{FaultKind, LockCall, StoreMessage, Transcript};

/// The lease that the scripts ask for.
pub const LEASE_MS: u64 = 2000;
/// The longest real lease that the scripts wait for.
pub const MAX_LEASE_MS: u64 = 15_000;
/// How many renewals a long hold has. Together they outlast the first lease.
pub(crate) const RENEWALS_PER_HOLD: usize = 4;
/// The most requests of one call that are struck.
const MAX_TARGET_REQUESTS: usize = 6;
/// The most repetitions of one command that are struck in a polling loop.
const MAX_POLLS: usize = 3;

/// One run of the test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptedRun {
    pub(crate) kind: ScriptKind,
    /// Whether A asks its library to renew by itself.
    pub(crate) renew: bool,
    pub(crate) behaviour: LeaseBehaviour,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ScriptKind {
    Healthy(Workload),
    WithStrike(PlannedStrike),
    /// With the lock's stores.
    Lasting(LastingCondition, &'static [Endpoint]),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Workload {
    /// A acquires and releases twice, and then holds the lock through several renewals.
    Hold,
    /// B holds the lock for longer than a lease, A waits, and B releases.
    Wait,
    /// A gives up waiting for B, while C waits behind it.
    GiveUp,
    /// B dies while A waits.
    HolderDies,
    /// A and C both wait for B.
    Compete,
    /// B takes over from A and dies. Only then does A renew, and it asks for a long lease.
    RenewAfterTakeover,
}

/// What a baseline run has shown about A's grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeaseBehaviour {
    /// The real lease.
    pub lease_ms: u64,
    pub renewal: RenewalMode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RenewalMode {
    None,
    OnRequest,
    ByItself,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PlannedStrike {
    pub moment: StrikeMoment,
    /// `None` in the quiet moments `Holding` and `Waiting`.
    pub target: Option<TargetRequest>,
    pub fault: ScriptedFault,
    /// The links of A that are struck.
    pub links: Vec<Endpoint>,
    /// Whether these are only some of the lock's nodes.
    pub is_subset: bool,
}

/// What A is doing when the fault strikes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StrikeMoment {
    /// The first acquire of a new process, on an empty store.
    FirstAcquire,
    Acquire,
    Renew,
    /// The last renewal of a long hold.
    LaterRenew,
    /// A renewal that the library sends by itself.
    BackgroundRenewal,
    Release,
    /// A release early in a long lease, which outlasts a client's timeouts and retries.
    EarlyRelease,
    /// The quiet moment after several renewals.
    Holding,
    /// An acquire that waits for B.
    Wait,
    /// An acquire that waits for B, and runs out of time.
    GiveUp,
    /// The whole time in which A waits for B.
    Waiting,
}

/// One store request of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TargetRequest {
    /// Counted from 1.
    pub nth: u64,
    /// How many requests the call had in the baseline run.
    pub total: u64,
    pub command: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(crate) enum ScriptedFault {
    /// The store runs the request, and then A dies.
    Kill,
    /// The request waits until B holds the lock. If B held it before, until B has released it.
    LateRequest,
    /// The request waits until B has acquired and released the lock.
    LateRequestAfterRelease,
    /// The reply waits as a late request does. That of the library's own renewal waits until A has begun to release.
    SlowReply,
    /// The connection is reset after the store has run the request.
    LostReply,
    /// The connection is reset before.
    LostRequest,
    /// The reply to an acquire is lost, and A tries again half a lease later.
    LostReplyAndRetry,
    /// Redis forgets its scripts before the request arrives.
    ScriptsForgotten,
    /// The call is cancelled, and its request never arrives.
    CancelBefore,
    /// The call is cancelled after the store has run the request.
    CancelAfter,
    /// The store answers the request with an error, and does not run it.
    ErrorReply,
}

const FAULTS_FOR_ANY_REQUEST: &[ScriptedFault] = ScriptedFault::VARIANTS;
const FAULTS_THAT_FAIL_A_CALL: &[ScriptedFault] =
    &[ScriptedFault::LostReply, ScriptedFault::LostRequest, ScriptedFault::CancelBefore, ScriptedFault::CancelAfter];
const FAULTS_FOR_FIRST_ACQUIRE: &[ScriptedFault] =
    &[ScriptedFault::Kill, ScriptedFault::LateRequest, ScriptedFault::LostReply];
const FAULTS_WHILE_HOLDING: &[ScriptedFault] = &[
    ScriptedFault::Kill,
    ScriptedFault::LateRequest,
    ScriptedFault::LateRequestAfterRelease,
    ScriptedFault::LostRequest,
    ScriptedFault::ScriptsForgotten,
];
const FAULTS_WHILE_WAITING: &[ScriptedFault] = &[
    ScriptedFault::Kill,
    ScriptedFault::LateRequest,
    ScriptedFault::SlowReply,
    ScriptedFault::LostReply,
    ScriptedFault::CancelAfter,
];
const FAULTS_FOR_SOME_NODES: &[ScriptedFault] = &[ScriptedFault::LateRequest, ScriptedFault::LostReply];

/// The library's real lease is too long to wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseTooLong {
    pub lease_ms: u64,
}

/// The healthy runs, in the order in which [`strikes`] needs their transcripts.
pub fn baseline_runs() -> [ScriptedRun; 4] {
    let scripted_run = |workload, renew| ScriptedRun {
        kind: ScriptKind::Healthy(workload),
        renew,
        behaviour: LeaseBehaviour {
            lease_ms: LEASE_MS,
            renewal: if renew { RenewalMode::ByItself } else { RenewalMode::OnRequest },
        },
    };
    [
        scripted_run(Workload::Hold, false),
        scripted_run(Workload::Hold, true),
        scripted_run(Workload::Wait, false),
        scripted_run(Workload::GiveUp, false),
    ]
}

/// The runs with faults. The long ones come first, so that the others are played beside them.
pub fn strikes(
    profile: &AdapterProfile,
    [plain, renewing, waiting, giving_up]: [&Transcript; 4],
) -> Result<Vec<ScriptedRun>, LeaseTooLong> {
    let mut plan =
        StrikePlanner { stores: profile.info().uses, can_cancel: profile.can_cancel, scripted_runs: Vec::new() };
    let plain = BaselineRun::of(plain, false, plan.stores)?;
    let renewing = BaselineRun::of(renewing, true, plan.stores)?;
    let has_optional_watchdog =
        renewing.behaviour.renewal == RenewalMode::ByItself && plain.behaviour.renewal != RenewalMode::ByItself;
    for condition in LastingCondition::ALL {
        plan.add_lasting_condition(&plain, condition);
        if has_optional_watchdog && condition.needs_renewals() {
            plan.add_lasting_condition(&renewing, condition);
        }
    }
    if plain
        .acquire_requests(0)
        .iter()
        .map(|message| message.command())
        .ne(plain.acquire_requests(1).iter().map(|message| message.command()))
    {
        plan.add_strikes(&plain, StrikeMoment::FirstAcquire, &plain.acquire_requests(0), FAULTS_FOR_FIRST_ACQUIRE);
    }
    plan.add_strikes_on_holder(&plain, FAULTS_FOR_ANY_REQUEST);
    if plan.stores.len() == 1 && !plain.transcript.has_sessions() {
        plan.add_strikes(&plain, StrikeMoment::EarlyRelease, &plain.release_requests(), &[ScriptedFault::LostReply]);
    }
    if has_optional_watchdog {
        // Acquire and release send what they sent above, but now a failure may leave the renewals running.
        plan.add_strikes_on_holder(&renewing, FAULTS_THAT_FAIL_A_CALL);
    }
    let waiting = BaselineRun { transcript: waiting, ..plain };
    plan.add_strikes(&waiting, StrikeMoment::Wait, &waiting.wait_requests(), FAULTS_WHILE_WAITING);
    let giving_up = BaselineRun { transcript: giving_up, ..plain };
    plan.add_strikes(&giving_up, StrikeMoment::GiveUp, &giving_up.wait_requests(), &[ScriptedFault::LateRequest]);
    if has_optional_watchdog {
        // A grant that a waiter overlooks soon expires, unless the library renews it.
        plan.add_strikes(
            &renewing,
            StrikeMoment::Wait,
            &waiting.wait_requests(),
            &[ScriptedFault::LostReply, ScriptedFault::CancelAfter],
        );
        plan.add_strikes(&renewing, StrikeMoment::GiveUp, &giving_up.wait_requests(), &[ScriptedFault::LateRequest]);
    }
    plan.add_run(&plain, StrikeMoment::Waiting, None, ScriptedFault::LateRequest, plan.stores);
    let late_renewal = (plain.behaviour.renewal == RenewalMode::OnRequest).then_some(Workload::RenewAfterTakeover);
    for workload in [Workload::HolderDies, Workload::Compete].into_iter().chain(late_renewal) {
        plan.scripted_runs.push(ScriptedRun {
            kind: ScriptKind::Healthy(workload),
            renew: false,
            behaviour: plain.behaviour,
        });
    }
    Ok(plan.scripted_runs)
}

/// What the baseline runs have shown about a lock. Generated histories aim their faults by it.
#[derive(Clone, Debug)]
pub struct LockBaseline {
    pub(crate) profile: AdapterProfile,
    pub(crate) plain: LeaseBehaviour,
    /// The behaviour of a lock that is asked to renew by itself.
    pub(crate) renewing: LeaseBehaviour,
    pub(crate) requests: RequestCounts,
    pub(crate) uses_cached_scripts: bool,
}

/// How many store requests each call has.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestCounts {
    pub first_acquire: usize,
    pub acquire: usize,
    /// Up to the point at which a polling loop only repeats itself.
    pub wait: usize,
    pub renew: usize,
    pub release: usize,
}

impl LockBaseline {
    pub fn of(
        profile: &AdapterProfile,
        [plain, renewing, waiting, _]: [&Transcript; 4],
    ) -> Result<LockBaseline, LeaseTooLong> {
        let stores = profile.info().uses;
        let plain = BaselineRun::of(plain, false, stores)?;
        let waiting = BaselineRun { transcript: waiting, ..plain };
        let polls: Vec<&str> = waiting.wait_requests().into_iter().map(StoreMessage::command).collect();
        Ok(LockBaseline {
            profile: profile.clone(),
            plain: plain.behaviour,
            renewing: BaselineRun::of(renewing, true, stores)?.behaviour,
            requests: RequestCounts {
                first_acquire: plain.acquire_requests(0).len(),
                acquire: plain.acquire_requests(1).len(),
                wait: target_requests(&polls, true).last().map_or(0, |target| target.nth as usize),
                renew: plain.renewal_requests(RENEWALS_PER_HOLD - 1).len(),
                release: plain.release_requests().len(),
            },
            uses_cached_scripts: plain.uses_cached_scripts(),
        })
    }
}

#[derive(Clone, Copy)]
struct BaselineRun<'a> {
    transcript: &'a Transcript,
    renew: bool,
    behaviour: LeaseBehaviour,
    /// The link whose requests are counted. With several nodes it is the last, which every struck subset contains.
    link: Option<Endpoint>,
}

impl<'a> BaselineRun<'a> {
    fn of(transcript: &'a Transcript, renew: bool, stores: &[Endpoint]) -> Result<BaselineRun<'a>, LeaseTooLong> {
        let calls = || transcript.calls.iter().filter(|call| call.replica == "A");
        let grant = calls().find(|call| call.reported_success() == Some(true)).and_then(|call| call.answer.as_ref());
        let lease_ms = grant.and_then(|grant| grant.reply.lease_ms).unwrap_or(LEASE_MS);
        if lease_ms > MAX_LEASE_MS {
            return Err(LeaseTooLong { lease_ms });
        }
        let renewal = if grant.is_some_and(|grant| grant.reply.renews) {
            RenewalMode::ByItself
        } else if calls()
            .any(|call| matches!(call.request, Request::Renew { .. }) && call.reported_success() == Some(true))
        {
            RenewalMode::OnRequest
        } else {
            RenewalMode::None
        };
        Ok(BaselineRun {
            transcript,
            renew,
            behaviour: LeaseBehaviour { lease_ms, renewal },
            link: stores.last().copied(),
        })
    }

    /// The requests of A's call number `index`, counted from 0 among the calls that satisfy `is_wanted`.
    fn requests(&self, index: usize, is_wanted: fn(&Request) -> bool) -> Vec<&'a StoreMessage> {
        let mut calls = self.transcript.calls.iter().filter(|call| call.replica == "A" && is_wanted(&call.request));
        let messages = calls.nth(index).into_iter().flat_map(|call| self.transcript.messages_of(call));
        messages.filter(|message| Some(message.to) == self.link).collect()
    }

    fn acquire_requests(&self, index: usize) -> Vec<&'a StoreMessage> {
        self.requests(index, |request| matches!(request, Request::Acquire { .. }))
    }

    fn renewal_requests(&self, index: usize) -> Vec<&'a StoreMessage> {
        self.requests(index, |request| matches!(request, Request::Renew { .. }))
    }

    fn release_requests(&self) -> Vec<&'a StoreMessage> {
        self.requests(1, |request| *request == Request::Release)
    }

    /// The requests that the library sent by itself during the long hold.
    fn background_renewals(&self) -> Vec<&'a StoreMessage> {
        let held = self.transcript.calls.iter().rfind(|call| call.replica == "A" && call.is_acquire());
        let from_us = held.map(LockCall::end_us).unwrap_or_default();
        let messages =
            self.transcript.messages.iter().filter(|message| message.replica == "A" && message.at_us > from_us);
        messages.filter(|message| message.call.is_none() && Some(message.to) == self.link).take(MAX_POLLS).collect()
    }

    /// The requests that A sent while B held the lock.
    fn wait_requests(&self) -> Vec<&'a StoreMessage> {
        let release =
            self.transcript.calls.iter().filter(|call| call.replica == "B" && call.request == Request::Release);
        let until_us = release.map(|call| call.sent_us).min().unwrap_or(u64::MAX);
        self.acquire_requests(1).into_iter().filter(|message| message.at_us < until_us).collect()
    }

    fn uses_cached_scripts(&self) -> bool {
        self.transcript.messages.iter().any(|message| is_cached_script(message.command()))
    }
}

fn is_cached_script(command: &str) -> bool {
    command.eq_ignore_ascii_case("EVALSHA")
}

/// Chooses the requests of a call that are struck. Of many, it takes the last, because the first set up a connection.
pub(crate) fn target_requests(commands: &[&str], is_polling: bool) -> Vec<TargetRequest> {
    let mut targets: Vec<TargetRequest> = Vec::new();
    for (nth, command) in (1..).zip(commands) {
        if is_polling && targets.iter().filter(|target| target.command == *command).count() == MAX_POLLS {
            break;
        }
        targets.push(TargetRequest { nth, total: commands.len() as u64, command: (*command).to_owned() });
    }
    targets.split_off(targets.len().saturating_sub(MAX_TARGET_REQUESTS))
}

struct StrikePlanner {
    stores: &'static [Endpoint],
    can_cancel: bool,
    scripted_runs: Vec<ScriptedRun>,
}

impl StrikePlanner {
    fn add_lasting_condition(&mut self, baseline: &BaselineRun, condition: LastingCondition) {
        let BaselineRun { renew, behaviour, .. } = *baseline;
        let lacks_renewals = condition.needs_renewals() && behaviour.renewal == RenewalMode::None;
        if condition.is_possible_on(self.stores) && !lacks_renewals {
            self.scripted_runs.push(ScriptedRun {
                kind: ScriptKind::Lasting(condition, self.stores),
                renew,
                behaviour,
            });
        }
    }

    fn add_strikes_on_holder(&mut self, baseline: &BaselineRun, call_faults: &[ScriptedFault]) {
        self.add_strikes(baseline, StrikeMoment::Acquire, &baseline.acquire_requests(1), call_faults);
        self.add_strikes(baseline, StrikeMoment::Release, &baseline.release_requests(), call_faults);
        match baseline.behaviour.renewal {
            RenewalMode::None => {}
            RenewalMode::ByItself => self.add_strikes(
                baseline,
                StrikeMoment::BackgroundRenewal,
                &baseline.background_renewals(),
                FAULTS_FOR_ANY_REQUEST,
            ),
            RenewalMode::OnRequest => {
                let first = baseline.renewal_requests(0);
                let last = baseline.renewal_requests(RENEWALS_PER_HOLD - 1);
                self.add_strikes(baseline, StrikeMoment::Renew, &first, FAULTS_FOR_ANY_REQUEST);
                if first.iter().map(|message| message.command()).ne(last.iter().map(|message| message.command())) {
                    self.add_strikes(baseline, StrikeMoment::LaterRenew, &last, FAULTS_FOR_ANY_REQUEST);
                }
            }
        }
        for fault in FAULTS_WHILE_HOLDING
            .iter()
            .filter(|fault| **fault != ScriptedFault::ScriptsForgotten || baseline.uses_cached_scripts())
        {
            self.add_run(baseline, StrikeMoment::Holding, None, *fault, self.stores);
        }
    }

    fn add_strikes(
        &mut self,
        baseline: &BaselineRun,
        moment: StrikeMoment,
        requests: &[&StoreMessage],
        faults: &[ScriptedFault],
    ) {
        let commands: Vec<&str> = requests.iter().map(|message| message.command()).collect();
        let is_wait = matches!(moment, StrikeMoment::Wait | StrikeMoment::GiveUp);
        let can_cancel =
            self.can_cancel && matches!(moment, StrikeMoment::Acquire | StrikeMoment::Release | StrikeMoment::Wait);
        for target in target_requests(&commands, is_wait) {
            for &fault in faults {
                let applies = match fault {
                    ScriptedFault::LostReplyAndRetry => moment == StrikeMoment::Acquire,
                    ScriptedFault::ScriptsForgotten => is_cached_script(&target.command),
                    ScriptedFault::CancelBefore | ScriptedFault::CancelAfter => can_cancel,
                    ScriptedFault::ErrorReply => !StoreError::of(self.stores[0]).is_empty(),
                    _ => true,
                };
                if !applies {
                    continue;
                }
                self.add_run(baseline, moment, Some(target.clone()), fault, self.stores);
                if self.stores.len() > 1
                    && !is_wait
                    && moment != StrikeMoment::FirstAcquire
                    && FAULTS_FOR_SOME_NODES.contains(&fault)
                {
                    // Take the last nodes, so that a library which asks one after the other has the first ones already.
                    for count in 1..=self.stores.len() / 2 + 1 {
                        self.add_run(
                            baseline,
                            moment,
                            Some(target.clone()),
                            fault,
                            &self.stores[self.stores.len() - count..],
                        );
                    }
                }
            }
        }
    }

    fn add_run(
        &mut self,
        baseline: &BaselineRun,
        moment: StrikeMoment,
        target: Option<TargetRequest>,
        fault: ScriptedFault,
        links: &[Endpoint],
    ) {
        let strike =
            PlannedStrike { moment, target, fault, links: links.to_vec(), is_subset: links.len() < self.stores.len() };
        self.scripted_runs.push(ScriptedRun {
            kind: ScriptKind::WithStrike(strike),
            renew: baseline.renew,
            behaviour: baseline.behaviour,
        });
    }
}

impl ScriptedRun {
    pub(crate) fn strike(&self) -> Option<&PlannedStrike> {
        match &self.kind {
            ScriptKind::Healthy(_) | ScriptKind::Lasting(..) => None,
            ScriptKind::WithStrike(strike) => Some(strike),
        }
    }

    /// Whether the run means something only if its fault has met a request.
    pub fn aims_at_a_request(&self) -> bool {
        self.strike().is_some_and(|strike| strike.target.is_some())
    }

    /// Whether the library did not send the request that the fault was aimed at.
    pub fn has_missed(&self, transcript: &Transcript) -> bool {
        let was_injected =
            transcript.has_held_message() || transcript.injected_fault_kinds().contains(&FaultKind::ErrorReply);
        self.aims_at_a_request() && !was_injected
    }
}
