//! Fails or stalls single store requests. A tick, a start and a takeover are each rehearsed once to learn their
//! requests, and then played again for each distinct one.

use std::collections::BTreeSet;

use domain::application::{Phase, Strike, Trial, Untried};
use domain::ids::Endpoint;
use engine::link::{Checkpoint, WaitingRequest};
use engine::run::ActError;
use engine::text::shortened;
use scheduler_rules::requests::{Pattern, Rehearsal};
use tokio::sync::oneshot;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::Script;
use crate::application::desk::HoldAt;
use crate::application::replicas::downtime;
use crate::application::{millis, now_ms};

const PHASES: [Phase; 3] = [Phase::Tick, Phase::Start, Phase::Takeover];
const MAX_SHOWN_CHARS: usize = 100;

impl Script {
    pub(super) async fn strike_single_requests(&self) -> Result<(), ActError> {
        let mut known = BTreeSet::new();
        let nothing = BTreeSet::new();
        for (played, phase) in PHASES.into_iter().enumerate() {
            if !self.recover().await {
                self.leave_out(PHASES.len() - played, Untried::NotRecovered);
                return Ok(());
            }
            let rehearsal = Box::pin(self.rehearse(phase)).await?;
            // Ticks and a start go on during a takeover, and their requests have had their turn.
            let (chosen, over_cap) = rehearsal.choose(if phase == Phase::Takeover { &known } else { &nothing });
            known.extend(rehearsal.into_patterns());
            self.leave_out(over_cap, Untried::OverCap);
            let mut strikes = Vec::new();
            for seen in &chosen {
                strikes.extend(seen.targets().into_iter().map(|sender| (&seen.pattern, sender)));
            }
            for (done, (pattern, sender)) in strikes.iter().enumerate() {
                if !self.recover().await {
                    self.leave_out(strikes.len() - done, Untried::NotRecovered);
                    return Ok(());
                }
                Box::pin(self.strike_request(phase, pattern, *sender)).await?;
            }
        }
        Ok(())
    }

    async fn rehearse(&self, phase: Phase) -> Result<Rehearsal, ActError> {
        let mut rehearsal = Rehearsal::default();
        let (opened, checkpoint) = oneshot::channel::<Checkpoint>();
        let listen = async {
            let mut checkpoint = checkpoint.await.ok()?;
            while let Some(request) = checkpoint.find(|request| request.endpoint != Endpoint::Other).await {
                rehearsal.add(pattern_of(&request), &request.replica, request.may_write);
            }
            Some(())
        };
        let over = CancellationToken::new();
        let play = self.play_phase(phase, Strike::Rehearsal { phase }, None, opened, &over);
        tokio::join!(play, over.run_until_cancelled(listen)).0?;
        self.end_strike();
        Ok(rehearsal)
    }

    async fn strike_request(&self, phase: Phase, pattern: &Pattern, sender: Option<&str>) -> Result<(), ActError> {
        let (opened, checkpoint) = oneshot::channel::<Checkpoint>();
        let is_wanted = |request: &WaitingRequest| {
            sender.is_none_or(|name| name == request.replica) && pattern_of(request) == *pattern
        };
        let over = CancellationToken::new();
        let disturb = async {
            let found = over.run_until_cancelled(async { checkpoint.await.ok()?.find(is_wanted).await }).await;
            match found.flatten() {
                Some(request) if self.trial == Trial::RequestFails => request.fail(),
                Some(request) => {
                    self.log_hold(&request);
                    self.until_halfway(self.tick_from(now_ms()), self.profile.recover_ms()).await;
                    self.let_go(request);
                }
                None => self.leave_out(1, Untried::NotSent),
            }
        };
        let strike = Strike::Request { phase, text: shortened(&pattern.text, MAX_SHOWN_CHARS) };
        tokio::join!(self.play_phase(phase, strike, sender, opened, &over), disturb).0?;
        self.end_strike();
        Ok(())
    }

    /// Hands over a checkpoint when the requests of the phase begin, and cancels `over` when they end.
    async fn play_phase(
        &self,
        phase: Phase,
        strike: Strike,
        sender: Option<&str>,
        opened: oneshot::Sender<Checkpoint>,
        over: &CancellationToken,
    ) -> Result<(), ActError> {
        let _over = over.clone().drop_guard();
        let open = |names: &[String]| _ = opened.send(self.env.links.checkpoint(names));
        match phase {
            Phase::Tick => {
                let tick_ms = self.just_before_tick().await?;
                self.begin_strike(strike, sender, tick_ms);
                open(&self.names);
                sleep(self.period()).await;
            }
            Phase::Start => {
                let name = &self.names[0];
                let _turn = self.replicas.turn(1).await;
                let tick_ms = self.between_ticks().await?;
                self.begin_strike(strike, Some(name), tick_ms);
                self.terminate(name).await?;
                open(std::slice::from_ref(name));
                self.start_again(name).await?;
                // Some applications say that they are ready before they turn to the store.
                sleep(self.period() / 5).await;
            }
            Phase::Takeover => {
                let turn = self.replicas.turn(1).await;
                let held = self.hold(HoldAt::Begin).await?;
                self.begin_strike(strike, sender, held.tick);
                open(&self.names);
                self.kill(&held.replica).await?;
                sleep(downtime(&self.profile)).await;
                self.start_again(&held.replica).await?;
                drop(turn);
                sleep(millis(self.profile.recover_ms())).await;
            }
        }
        Ok(())
    }
}

fn pattern_of(request: &WaitingRequest) -> Pattern {
    Pattern::of(request.endpoint, &request.replica, &request.text)
}
