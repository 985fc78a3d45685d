//! Fails or stalls single store requests. A tick, a start and a takeover are each played once as a baseline to learn
//! their requests, and then played again for each distinct one.
//!
//! A *checkpoint* stops the replicas' requests at their links, where the script can pass, hold or fail each one.

use std::collections::BTreeSet;

use domain::application::{AppPhase, Note, Strike, TargetStatus, Trial, UntriedReason};
use domain::ids::Endpoint;
use engine::link::{Checkpoint, WaitingRequest, script_run_by};
use engine::run::ActionError;
use engine::text::shortened;
use scheduler_rules::history::JobExecution;
use scheduler_rules::requests::{BaselineRequests, RequestPattern, is_housekeeping};
use scheduler_rules::strikes::{StrikePlan, StrikeTry};
use tokio::sync::oneshot;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::FaultScript;
use crate::application::bank_state::HoldPoint;
use crate::application::replicas::downtime;
use crate::application::{millis, now_ms};

const PHASES: [AppPhase; 3] = [AppPhase::Tick, AppPhase::Start, AppPhase::Takeover];
const MAX_SHOWN_CHARS: usize = 100;

/// The request that one strike disturbs.
#[derive(Clone, Copy)]
struct RequestTarget<'a> {
    phase: AppPhase,
    pattern: &'a RequestPattern,
    sender: Option<&'a str>,
    status_if_unsent: TargetStatus,
}

impl FaultScript {
    pub(super) async fn strike_single_requests(&self) -> Result<(), ActionError> {
        let mut known_patterns = BTreeSet::new();
        let no_patterns = BTreeSet::new();
        for (phase_index, phase) in PHASES.into_iter().enumerate() {
            if !self.wait_for_recovery().await {
                self.log_untried(PHASES.len() - phase_index, UntriedReason::NotRecovered);
                return Ok(());
            }
            let baseline = Box::pin(self.record_baseline(phase)).await?;
            // Ticks and a start go on during a takeover, and their requests have had their turn.
            let (chosen, over_cap) =
                baseline.choose(if phase == AppPhase::Takeover { &known_patterns } else { &no_patterns });

            self.log_untried(over_cap, UntriedReason::OverCap);
            let mut strikes = Vec::new();
            for observed in &chosen {
                // A tick that happened to fall into the baseline of a start need not fall into the next start.
                let pattern = &observed.pattern;
                let is_needed = observed.may_write
                    && !pattern.is_unknown_script()
                    && !is_housekeeping(pattern.store, &pattern.text)
                    && !known_patterns.contains(pattern);
                let status_if_unsent = if is_needed { TargetStatus::Overdue } else { TargetStatus::Absent };
                strikes.extend(observed.targets().into_iter().map(|sender| RequestTarget {
                    phase,
                    pattern,
                    sender,
                    status_if_unsent,
                }));
            }
            known_patterns
                .extend(baseline.into_patterns().map(|pattern| RequestPattern { is_after_job: false, ..pattern }));
            for (index, request_target) in strikes.iter().enumerate() {
                if !self.wait_for_recovery().await {
                    self.log_untried(strikes.len() - index, UntriedReason::NotRecovered);
                    return Ok(());
                }
                self.strike_until_witnessed(StrikePlan::SingleRequests, |strike_try| {
                    Box::pin(self.strike_request(*request_target, strike_try))
                })
                .await?;
            }
        }
        Ok(())
    }

    async fn record_baseline(&self, phase: AppPhase) -> Result<BaselineRequests, ActionError> {
        let mut baseline = BaselineRequests::default();
        let (checkpoint_sender, checkpoint) = oneshot::channel::<Checkpoint>();
        let listen = async {
            let mut checkpoint = checkpoint.await.ok()?;
            while let Some(request) = checkpoint.find(|request| request.endpoint != Endpoint::Other).await {
                baseline.add(self.pattern_in(phase, &request), &request.replica, request.may_write);
            }
            Some(())
        };
        let phase_over = CancellationToken::new();
        let play = self.play_phase(phase, Strike::BaselineRun { phase }, None, checkpoint_sender, &phase_over);
        tokio::join!(play, phase_over.run_until_cancelled(listen)).0?;
        self.end_strike();
        Ok(baseline)
    }

    /// The second try takes the request from any replica, and waits `recover_s` longer for it.
    async fn strike_request(
        &self,
        request_target: RequestTarget<'_>,
        strike_try: StrikeTry,
    ) -> Result<(), ActionError> {
        let RequestTarget { phase, pattern, .. } = request_target;
        let sender = request_target.sender.filter(|_| strike_try == StrikeTry::First);
        let (checkpoint_sender, checkpoint) = oneshot::channel::<Checkpoint>();
        let is_wanted = |request: &WaitingRequest| {
            sender.is_none_or(|name| name == request.replica) && self.pattern_in(phase, request) == *pattern
        };
        let phase_over = CancellationToken::new();
        let find = async { checkpoint.await.ok()?.find(is_wanted).await };
        let give_up = async {
            phase_over.cancelled().await;
            if strike_try != StrikeTry::First {
                sleep(millis(self.profile.recover_ms())).await;
            }
        };
        let disturb = async {
            let found = tokio::select! {
                found = find => found,
                () = give_up => None,
            };
            let Some(request) = found else {
                return self.note(Note::Target { target: request_target.status_if_unsent });
            };
            self.note(Note::Target { target: TargetStatus::Struck });
            if self.trial == Trial::RequestFails {
                return request.fail();
            }
            self.log_hold(&request);
            self.wait_until_halfway(self.first_tick_from(now_ms()), self.profile.recover_ms()).await;
            self.let_go(request);
        };
        let text = shortened(&pattern.text, MAX_SHOWN_CHARS);
        let strike = Strike::Request { phase, text, is_after_job: pattern.is_after_job };
        tokio::join!(self.play_phase(phase, strike, sender, checkpoint_sender, &phase_over), disturb).0
    }

    /// In a tick, a write is another request once its sender has paid.
    fn pattern_in(&self, phase: AppPhase, request: &WaitingRequest) -> RequestPattern {
        let mut pattern = pattern_of(request);
        if phase == AppPhase::Tick && request.may_write {
            let period_ms = self.profile.period_ms();
            // Without alignment, the tick is an estimate.
            let since_ms = self.first_tick_from(now_ms() - period_ms + self.lead_ms() + 1) - period_ms / 2;
            // A job that has caught up on the tick before may end just as this one begins.
            let is_recent =
                |job: &JobExecution| job.tick_ms >= since_ms || job.ended_ms > Some(now_ms() - self.lead_ms());
            pattern.is_after_job = self.watch.inspect(|history| {
                history
                    .jobs_of_ticks(since_ms - 2 * period_ms..)
                    .iter()
                    .any(|job| job.replica == request.replica && is_recent(job) && job.has_paid())
            });
        }
        pattern
    }

    /// Hands over a checkpoint when the requests of the phase begin, and cancels `phase_over` when they end.
    async fn play_phase(
        &self,
        phase: AppPhase,
        strike: Strike,
        sender: Option<&str>,
        checkpoint_sender: oneshot::Sender<Checkpoint>,
        phase_over: &CancellationToken,
    ) -> Result<(), ActionError> {
        let _cancel_on_return = phase_over.clone().drop_guard();
        let open_checkpoint =
            |replica_names: &[String]| _ = checkpoint_sender.send(self.env.links.checkpoint(replica_names));
        match phase {
            AppPhase::Tick => {
                let tick_ms = self.wait_until_just_before_tick().await?;
                self.begin_strike(strike, sender, tick_ms);
                open_checkpoint(&self.replica_names);
                sleep(self.period()).await;
            }
            AppPhase::Start => {
                let name = &self.replica_names[0];
                let _permit = self.replicas.reserve_cpu(1).await;
                let tick_ms = self.wait_until_between_ticks().await?;
                self.begin_strike(strike, Some(name), tick_ms);
                self.terminate(name).await?;
                open_checkpoint(std::slice::from_ref(name));
                self.start_again(name).await?;
                // Some applications say that they are ready before they turn to the store.
                sleep(self.period() / 5).await;
            }
            AppPhase::Takeover => {
                let permit = self.replicas.reserve_cpu(1).await;
                let held = self.hold_next_job(HoldPoint::BeforeWork).await?;
                self.begin_strike(strike, sender, held.tick);
                open_checkpoint(&self.replica_names);
                self.kill(&held.replica).await?;
                sleep(downtime(&self.profile)).await;
                self.start_again(&held.replica).await?;
                drop(permit);
                sleep(millis(self.profile.recover_ms())).await;
            }
        }
        Ok(())
    }
}

pub(super) fn pattern_of(request: &WaitingRequest) -> RequestPattern {
    match script_run_by(&request.text) {
        Some((hash, source)) => RequestPattern::of_script(request.endpoint, &request.replica, &hash, &source),
        None => RequestPattern::of(request.endpoint, &request.replica, &request.text),
    }
}
