//! The state of [`RecipeMachine`], and its behaviour between attempts. The modules `acquire` and `hold` handle an
//! attempt.

use domain::event::{CommandName, Why};
use domain::ids::{At, CommandId, Endpoint, SinkName};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::{StrategyInfo, epochs};

use super::{LOCK, LockRecipe, RecipeAction, RecipeCommand, RecipeRequest};
use crate::contract::{EffectAnswer, Input, Op, Output, Reply, Session, SessionSpec, Strategy};
use crate::critical_section::{AttemptEnd, CriticalSection};
use crate::epochs::{EPOCHS, EpochStatement};
use crate::lease::LeaseSettings;

pub(super) type Command<R> = RecipeCommand<<R as LockRecipe>::Action>;
pub(super) type Outputs<R> = Vec<Output<Command<R>>>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RecipeMachine<R: LockRecipe> {
    pub(super) recipe: R,
    pub(super) settings: LeaseSettings,
    /// The session that holds the lock, if the effect is written through that same session. Otherwise `None`.
    pub(super) effect_session: Option<Session>,
    last_command_id: u32,
    pub(super) in_flight: Option<Command<R>>,
    /// When to send the next command that acquires, renews or releases the lock.
    pub(super) next_command_at: Option<At>,
    attempt: Option<RecipeAttempt>,
    /// The latest attempt's lock request. Commands sent between attempts, such as a leader's renewals, reuse it.
    last_request: Option<RecipeRequest>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RecipeAttempt {
    pub request: RecipeRequest,
    pub jitter: u16,
    /// The number of retries of the current operation: acquire, renew or release.
    pub tries: u16,
    /// The deadline for retries of the acquisition. It is reset when the release begins, and then limits retries of the
    /// release.
    pub give_up_at: At,
    /// When the grant or its latest renewal was requested. `None` before the grant.
    pub held_since: Option<At>,
    pub epoch: Option<u64>,
    pub is_cancelled: bool,
    /// Whether the lock was lost because its connection closed.
    pub has_lost_session: bool,
    pub answer: Option<EffectAnswer>,
    /// The attempt's outcome and its reason, once they are known.
    pub end: Option<AttemptEnd>,
    pub phase: Phase,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// The attempt cannot send its first command yet, because an earlier command still awaits its reply.
    Starting,
    Acquiring,
    Publishing,
    Inside(CriticalSection),
    /// A renewal is in flight. The lock is released once its reply arrives.
    AwaitingRenewal,
    /// The effect was sent on the lock's connection. The release must wait for its reply.
    AwaitingEffect,
    Releasing,
    /// Nothing is left to send. The attempt finishes as soon as its outcome is known.
    Settling,
}

impl<R: LockRecipe> Strategy for RecipeMachine<R> {
    type Op = Command<R>;

    fn info() -> &'static StrategyInfo {
        R::INFO
    }

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        RecipeMachine {
            recipe: R::new(setup, variant, host),
            settings: LeaseSettings { renew: setup.renew && R::INFO.has_lease, ..LeaseSettings::of(setup) },
            effect_session: (!R::INFO.has_lease && setup.sink == SinkName::Ledger).then_some(LOCK),
            last_command_id: 0,
            in_flight: None,
            next_command_at: None,
            attempt: None,
            last_request: None,
        }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let mut sessions = self.recipe.sessions();
        if self.settings.epochs {
            sessions.push(SessionSpec::new(EPOCHS, Endpoint::Postgres, vec![epochs::MINT, epochs::PUBLISH]));
        }
        sessions
    }

    fn on(&mut self, now: At, input: Input) -> Outputs<R> {
        let mut out = Vec::new();
        let Some(mut attempt) = self.attempt.take() else {
            self.on_idle(now, input, &mut out);
            return out;
        };
        match input {
            Input::Due { attempt, .. } => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::AnotherAttempt });
            }
            Input::Reply { command, sent, reply } => {
                if let Some(command) = self.take_answered(command, &reply, &mut out) {
                    attempt.has_lost_session |= !R::INFO.has_lease && out.contains(&Output::Discard { session: LOCK });
                    self.on_reply(&mut attempt, &command, (sent, now), &reply, &mut out);
                }
            }
            input if input.attempt().is_none_or(|id| *id == attempt.request.attempt) => {
                self.on_input(&mut attempt, now, &input, &mut out);
            }
            _ => {}
        }
        match (&attempt.phase, attempt.end) {
            (Phase::Settling, Some((outcome, why))) => {
                out.push(Output::Finish { attempt: attempt.request.attempt.clone(), outcome, why });
                self.last_request = self.recipe.between_slots().map(|_| attempt.request);
                self.next_command_at =
                    self.last_request.is_some().then(|| self.renew_at(attempt.held_since.unwrap_or(now)));
            }
            _ => self.attempt = Some(attempt),
        }
        out
    }

    fn state(&self) -> &'static str {
        let is_waiting = || self.in_flight.as_ref().is_none_or(|command| command.wire().name == CommandName::Wait);
        match self.attempt.as_ref().map(|attempt| &attempt.phase) {
            None => "idle",
            Some(Phase::Acquiring) if is_waiting() => "waiting",
            Some(Phase::Starting | Phase::Acquiring) => "acquiring",
            Some(Phase::Publishing) => "publishing",
            Some(Phase::Inside(section)) => section.state(),
            Some(Phase::AwaitingRenewal | Phase::Releasing) => "releasing",
            Some(Phase::AwaitingEffect | Phase::Settling) => "settling",
        }
    }

    fn next_timer(&self) -> Option<At> {
        match self.attempt.as_ref().map(|attempt| &attempt.phase) {
            Some(Phase::Inside(section)) => {
                self.next_command_at.filter(|_| section.needs_grant()).into_iter().chain(section.next_timer()).min()
            }
            _ => self.next_command_at,
        }
    }

    fn set_wall_clock(&mut self, wall_us: i64) {
        self.recipe.set_wall_clock(wall_us);
    }

    fn awaits_reply(&self) -> bool {
        self.in_flight.is_some()
    }
}

impl<R: LockRecipe> RecipeMachine<R> {
    fn on_idle(&mut self, now: At, input: Input, out: &mut Outputs<R>) {
        match input {
            Input::Due { attempt, slot, lock, token, jitter } => {
                let mut attempt = RecipeAttempt {
                    request: RecipeRequest { attempt, slot, lock, token: self.recipe.token(token) },
                    jitter,
                    tries: 0,
                    give_up_at: now.plus(self.settings.acquire_timeout_ms),
                    held_since: None,
                    epoch: None,
                    is_cancelled: false,
                    has_lost_session: false,
                    answer: None,
                    end: None,
                    phase: Phase::Starting,
                };
                if self.in_flight.is_none() {
                    self.start(&mut attempt, out);
                }
                self.attempt = Some(attempt);
            }
            Input::Reply { command, sent, reply } => {
                let Some(RecipeCommand::Lock(_, action)) = self.take_answered(command, &reply, out) else { return };
                self.recipe.read_renewal(&action, &reply, now);
                self.next_command_at = self.last_request.is_some().then(|| self.renew_at(sent));
            }
            Input::Timer if self.is_command_due(now) => {
                if let Some((request, action)) = self.last_request.clone().zip(self.recipe.between_slots()) {
                    self.send_command(RecipeCommand::Lock(request, action), None, out);
                }
            }
            Input::Shutdown if self.in_flight.is_none() => {
                self.next_command_at = None;
                if let Some((request, action)) = self.last_request.take().zip(self.recipe.resign(false)) {
                    self.send_command(RecipeCommand::Lock(request, action), None, out);
                }
            }
            _ => {}
        }
    }

    /// Returns the command that a reply belongs to. If the command timed out, also closes its connection.
    fn take_answered(&mut self, id: CommandId, reply: &Reply, out: &mut Outputs<R>) -> Option<Command<R>> {
        let command = self.in_flight.take_if(|_| id.0 == self.last_command_id)?;
        if *reply == Reply::Unknown && !self.recipe.keeps_connection() {
            out.push(Output::Discard { session: Self::route(&command).1 });
        }
        Some(command)
    }

    fn on_reply(
        &mut self,
        attempt: &mut RecipeAttempt,
        command: &Command<R>,
        (sent, now): (At, At),
        reply: &Reply,
        out: &mut Outputs<R>,
    ) {
        match (&attempt.phase, command) {
            (Phase::Starting, RecipeCommand::Lock(_, action)) => {
                self.recipe.read_renewal(action, reply, now);
                self.start(attempt, out);
            }
            (Phase::Acquiring, RecipeCommand::Lock(_, action)) => {
                self.on_acquire_reply(attempt, action, (sent, now), reply, out)
            }
            (Phase::Publishing, _) => self.on_epoch_reply(attempt, command, now, reply, out),
            (Phase::Inside(_), RecipeCommand::Lock(_, action)) => {
                self.on_renewal_reply(attempt, action, (sent, now), reply, out)
            }
            (Phase::AwaitingRenewal, RecipeCommand::Lock(_, action)) => {
                self.recipe.read_renewal(action, reply, now);
                self.begin_release(attempt, now, out);
            }
            (Phase::Releasing, _) => self.on_release_reply(attempt, now, reply, out),
            _ => {}
        }
    }

    pub(super) fn is_command_due(&self, now: At) -> bool {
        self.next_command_at.is_some_and(|at| at <= now)
    }

    pub(super) fn renew_at(&self, since: At) -> At {
        since.plus((self.settings.lease_ms.min(self.recipe.valid_ms()) / 3).max(1))
    }

    /// Until when the replica trusts a grant or renewal that it requested at `since`.
    pub(super) fn deadline(&self, since: At) -> At {
        since.plus(self.recipe.valid_ms()).minus(self.settings.margin_ms)
    }

    /// Increments the attempt's retry count, and returns when the next retry is due.
    pub(super) fn retry_at(&self, attempt: &mut RecipeAttempt, now: At, backoff: bool) -> At {
        let retry_delay_ms = self.settings.retry_delay_ms(attempt.tries, Some(attempt.jitter), backoff);
        attempt.tries = attempt.tries.saturating_add(1);
        now.plus(retry_delay_ms)
    }

    pub(super) fn send(&mut self, attempt: &RecipeAttempt, action: R::Action, out: &mut Outputs<R>) {
        self.send_command(RecipeCommand::Lock(attempt.request.clone(), action), Some(attempt), out);
    }

    pub(super) fn send_epoch_statement(
        &mut self,
        attempt: &RecipeAttempt,
        statement: EpochStatement,
        out: &mut Outputs<R>,
    ) {
        self.send_command(RecipeCommand::Epoch(statement), Some(attempt), out);
    }

    /// Sends a command. Only commands that belong to an attempt stop at gates.
    pub(super) fn send_command(&mut self, op: Command<R>, attempt: Option<&RecipeAttempt>, out: &mut Outputs<R>) {
        let (to, session, blocks_ms) = Self::route(&op);
        self.last_command_id = self.last_command_id.wrapping_add(1);
        self.in_flight = Some(op.clone());
        self.next_command_at = None;
        out.push(Output::Send {
            command: CommandId(self.last_command_id),
            attempt: attempt.map(|attempt| attempt.request.attempt.clone()),
            to,
            session,
            op,
            timeout_ms: self.settings.timeout_ms.saturating_add(blocks_ms),
            retry: attempt.is_some_and(|attempt| attempt.tries > 0),
        });
    }

    /// Returns the store and connection to send a command on, and how long the command may block, in milliseconds.
    fn route(command: &Command<R>) -> (Endpoint, Session, u64) {
        match command {
            RecipeCommand::Lock(_, action) => (R::INFO.uses[0], action.session(), action.blocks_ms()),
            RecipeCommand::Epoch(_) => (Endpoint::Postgres, EPOCHS, 0),
        }
    }
}
