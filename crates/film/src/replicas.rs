//! Updates a replica's card from what the replica reports: its task state, the marker and the notes beside the lines.
//!
//! The card shows the job's code. An `Anchor` names one of its lines, the marker points at the line that runs next, and
//! a note is the result that stands beside a line.

use domain::event::{CommandName, EffectAnswer, Kind, LoggedWhy, Why, WorkEnd};
use domain::ids::Gate;
use domain::log_model::Attempt;
use domain::machine::TaskState;
use domain::strategy::{Anchor, Commands};

use crate::{AMOUNT, LockWait, MessageAnswer, MessageVerb, ReplicaSnapshot, StageConfig, StoreKind, euros, short_text};

impl ReplicaSnapshot {
    /// Clears what the previous attempt has left on the card.
    pub(crate) fn clear(&mut self) {
        let ReplicaSnapshot { name, health, journal, tries, .. } = std::mem::take(self);
        *self = ReplicaSnapshot { name, health, journal, tries, ..ReplicaSnapshot::default() };
    }

    pub(crate) fn begin(&mut self, tick: usize, is_retry: bool) {
        self.clear();
        self.path.push(TaskState::Scheduled);
        self.route.push(0);
        self.tries += 1;
        self.tick = Some(tick);
        self.marker = Some(Anchor::Tick);
        self.is_retry = is_retry;
        if is_retry {
            self.set_note(Anchor::Tick, "retry".to_owned());
        }
    }

    pub(crate) fn fire_again(&mut self) {
        self.is_retry = false;
        self.is_fired_again = true;
        self.set_note(Anchor::Tick, "again".to_owned());
    }

    pub(crate) fn keep_waiting(&mut self) {
        self.wait = LockWait::Waiting;
        self.set_note(Anchor::Acquire, "waiting".to_owned());
    }

    /// Applies an event of the replica's current attempt, which the tracker has already seen.
    pub(crate) fn apply(&mut self, kind: &Kind, attempt: &Attempt, config: &StageConfig, short_commands: Commands) {
        self.has_grant = attempt.granted.is_some();
        self.fencing_token = attempt.epoch();
        self.is_running = attempt.is_inside() && self.is_alive();
        if is_too_late_to_start(kind, attempt) && !self.has_found_mark {
            self.has_lost_lock = true;
            if config.has_line(Anchor::Check) {
                self.set_note(Anchor::Check, false.to_string());
            }
        }
        match kind {
            Kind::Task { to: TaskState::Failed, .. } if attempt.has_heard_of_repeat() => {
                self.path.push(TaskState::Executed)
            }
            Kind::RetryPlanned { .. } => self.plans_retry = true,
            Kind::RetryDropped { .. } => self.plans_retry = false,
            Kind::MarkedDone { .. } => {
                self.set_note(Anchor::Mark, "marked".to_owned());
                if self.marker == Some(Anchor::Mark) {
                    self.marker = Some(if config.has_lock() { Anchor::Release } else { Anchor::Audit });
                }
            }
            Kind::FoundDone { .. } => {
                self.has_found_mark = true;
                self.marker = Some(Anchor::ReadMark);
                self.set_note(Anchor::ReadMark, "already done".to_owned());
            }
            Kind::Task { to, .. } => {
                self.path.push(*to);
                if to.is_final() && self.wait != LockWait::None && !self.has_grant {
                    self.set_note(Anchor::Acquire, "gave up".to_owned());
                }
                // A replica that was granted the lock has passed the line that skips. Its lease was over before it could
                // start the job.
                let is_too_late = *to == TaskState::Skipped && self.has_grant && !self.has_found_mark;
                if is_too_late && config.has_line(Anchor::Check) {
                    self.set_note(Anchor::Check, false.to_string());
                }
                self.marker = match to {
                    TaskState::Skipped if is_too_late => Some(Anchor::Release),
                    TaskState::Skipped => Some(Anchor::Skip),
                    TaskState::Releasing if config.has_lock() => self.sending_line_of(MessageVerb::Release),
                    TaskState::Releasing => Some(Anchor::Audit),
                    _ => self.marker,
                };
            }
            Kind::GateReached { gate, text, params, .. } => match gate {
                Gate::Send(Some(name)) => {
                    if let Some(anchor) = MessageVerb::of(*name).and_then(|verb| self.sending_line_of(verb)) {
                        self.marker = Some(anchor);
                        self.next = Some(short_text::command(Some(*name), text, params, short_commands));
                    }
                }
                Gate::Enter => self.move_to_work_line(config),
                Gate::Check => self.marker = Some(Anchor::Check),
                Gate::Effect => {
                    self.move_to_payment_line(config);
                    self.next = Some(format!("pay {}", euros(AMOUNT)));
                }
                Gate::Send(None) | Gate::Leave | Gate::Done => {}
            },
            Kind::GatePassed { .. } => self.next = None,
            Kind::Sent { command, .. } => {
                if let Some(anchor) =
                    command.name.known().and_then(MessageVerb::of).and_then(|verb| self.sending_line_of(verb))
                {
                    self.marker = Some(anchor);
                    self.sending_line = self.marker;
                }
            }
            Kind::Answered { name, reply, .. } => {
                if let Some(verb) = name.known().and_then(MessageVerb::of) {
                    let reply = short_text::reply(verb, reply);
                    self.count_release_answer(verb, reply.as_ref().map(|(_, answer)| *answer), config.store);
                    self.note_reply(verb, reply, config.store);
                }
            }
            Kind::Granted { epoch, nodes, .. } => {
                let note = match (config.store, epoch) {
                    (_, Some(token)) if config.is_fenced() => format!("fencing token {token}"),
                    (StoreKind::Nodes(node_count), _) => format!("{} of {node_count}", nodes.len()),
                    _ if self.wait != LockWait::None => "waited".to_owned(),
                    _ => "got it".to_owned(),
                };
                self.set_note(Anchor::Acquire, note);
                if attempt.entered.is_none() {
                    self.marker = Some(if config.has_line(Anchor::ReadMark) { Anchor::ReadMark } else { Anchor::Work });
                }
            }
            Kind::Entered { .. } => self.move_to_work_line(config),
            Kind::WorkEnded { how: WorkEnd::Done, .. } => {
                self.marker = Some(Anchor::Check);
                self.set_note(Anchor::Work, euros(AMOUNT));
            }
            Kind::EffectSent { .. } => self.move_to_payment_line(config),
            Kind::EffectAnswered { answer, .. } => {
                self.set_note(Anchor::Pay, bank_reply(answer).to_owned());
                self.marker = Some(if config.has_lock() { Anchor::Release } else { Anchor::Audit });
                if config.has_line(Anchor::Mark) {
                    if *answer == EffectAnswer::Accepted || answer.is_ignored_repeat() {
                        self.marker = Some(Anchor::Mark);
                    } else {
                        self.set_note(Anchor::Mark, "not reached".to_owned());
                    }
                }
            }
            Kind::Left { why, .. } => {
                self.has_lost_lock = !matches!(why, LoggedWhy::Known(Why::Cancelled | Why::HandlerFailed))
                    && attempt.effect_answer.is_none();
                if self.has_lost_lock && self.note(Anchor::Check).is_none() && config.has_line(Anchor::Check) {
                    self.marker = Some(Anchor::Release);
                    self.set_note(Anchor::Check, false.to_string());
                }
            }
            _ => {}
        }
    }

    /// The line that sends a command. A replica that never got the lock releases just in case, within the call that asked.
    fn sending_line_of(&self, verb: MessageVerb) -> Option<Anchor> {
        if verb == MessageVerb::Release && !self.has_grant { Some(Anchor::Acquire) } else { verb.anchor() }
    }

    fn move_to_work_line(&mut self, config: &StageConfig) {
        self.marker = Some(Anchor::Work);
        if config.has_line(Anchor::ReadMark) {
            self.set_note(Anchor::ReadMark, "no mark".to_owned());
        }
    }

    /// Moves the marker to the payment. That line comes after the last check, so the check is noted as passed.
    fn move_to_payment_line(&mut self, config: &StageConfig) {
        self.marker = Some(Anchor::Pay);
        if config.has_line(Anchor::Check) {
            self.set_note(Anchor::Check, true.to_string());
        }
    }

    /// A quorum lock asks each node until it has answered. With any other lock, the last command decides. For a claim
    /// that can be the look that follows a lost reply.
    fn count_release_answer(&mut self, verb: MessageVerb, answer: Option<MessageAnswer>, store: StoreKind) {
        if !self.has_grant || !matches!(verb, MessageVerb::Release | MessageVerb::Complete | MessageVerb::Look) {
            return;
        }
        let count = u8::from(matches!(answer, Some(MessageAnswer::Yes | MessageAnswer::No)));
        self.release_answers = match store {
            StoreKind::Nodes(_) => self.release_answers.saturating_add(count),
            _ => count,
        };
    }

    fn note_reply(&mut self, verb: MessageVerb, reply: Option<(String, MessageAnswer)>, store: StoreKind) {
        if verb == MessageVerb::Acquire && self.wait == LockWait::Waiting {
            self.wait = LockWait::Ended;
        }
        let is_lease = matches!(store, StoreKind::LeaseKey | StoreKind::LeaseRow);
        if verb == MessageVerb::Acquire && is_lease {
            self.cleans_up = reply.is_none();
        }
        let Some(anchor) = verb.anchor().filter(|_| !matches!(verb, MessageVerb::Auxiliary(_))) else { return };
        let note = match (verb, reply) {
            // One node's reply decides nothing.
            _ if matches!(store, StoreKind::Nodes(_)) => return,
            (MessageVerb::Release, _) if !self.has_grant => return,
            (_, None) => "timeout".to_owned(),
            (MessageVerb::Acquire, Some((_, MessageAnswer::No))) => "busy".to_owned(),
            (MessageVerb::Release, Some((_, MessageAnswer::Yes))) => "released".to_owned(),
            // A commit, which ends a row lock, counts no rows.
            (MessageVerb::Release, Some((_, MessageAnswer::No))) if store == StoreKind::Holder => "done".to_owned(),
            // The row may still have the token, because a release leaves an expired lease alone.
            (MessageVerb::Release, Some((_, MessageAnswer::No))) if store == StoreKind::LeaseRow => {
                "too late".to_owned()
            }
            (MessageVerb::Release, Some((_, MessageAnswer::No))) => "not mine".to_owned(),
            (MessageVerb::MarkSending, Some((_, answer))) => (answer == MessageAnswer::Yes).to_string(),
            (_, Some((text, _))) => text,
        };
        self.set_note(anchor, note);
    }

    fn set_note(&mut self, anchor: Anchor, text: String) {
        self.notes.retain(|(at, _)| *at != anchor);
        self.notes.push((anchor, text));
    }
}

/// Whether a replica goes on to its release, because its lease was over before it could start the job.
pub(crate) fn is_too_late_to_start(kind: &Kind, attempt: &Attempt) -> bool {
    let is_at_release = matches!(kind, Kind::GateReached { gate: Gate::Send(Some(CommandName::Release)), .. });
    is_at_release && attempt.granted.is_some() && attempt.entered.is_none()
}

pub(crate) fn bank_reply(answer: &EffectAnswer) -> &'static str {
    match answer {
        EffectAnswer::Accepted => "accepted",
        _ if answer.is_ignored_repeat() => "ignored",
        EffectAnswer::Rejected(_) | EffectAnswer::GuardUnreachable(_) => "refused",
        EffectAnswer::Unknown => "timeout",
    }
}
