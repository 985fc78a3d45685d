//! Keeps on the stage what explains a tick's ending: lost and refused messages, and faults that are over.

use domain::event::{CommandName, Fault, ProcessName};
use domain::ids::Endpoint;
use domain::machine::LockState;
use domain::strategy::Anchor;

use super::FilmBuilder;
use crate::message::UNREAD;
use crate::{KeepReason, MessageAnswer, MessageVerb, StoreKind, StoreSnapshot, WireMessage};

impl FilmBuilder {
    /// Keeps a message visible on its wire after its trip. A link keeps only its latest message for each `KeepReason`.
    pub(super) fn keep_message(&mut self, keep_reason: KeepReason, message: WireMessage) {
        self.current.kept_messages.retain(|(kept_reason, kept_message)| {
            *kept_reason != keep_reason || !kept_message.is_on(&message.replica, message.to)
        });
        self.current.kept_messages.push((keep_reason, message));
    }

    /// Keeps a reply that may be the reason why a replica stays out or gives up. A grant takes it away again.
    pub(super) fn keep_if_decisive(&mut self, verb: MessageVerb, answer: MessageAnswer, reply: &WireMessage) {
        let has_grant = self.replica(&reply.replica).has_grant;
        let is_lost_release = |(keep_reason, kept): &(KeepReason, WireMessage)| {
            *keep_reason == KeepReason::Lost
                && kept.verb == Some(MessageVerb::Release)
                && kept.is_on(&reply.replica, reply.to)
        };
        let is_decisive = match verb {
            MessageVerb::Acquire if self.current.store.nodes.is_empty() => answer != MessageAnswer::Yes,
            // Without its repeat, a lost release would seem to have left the lock taken.
            MessageVerb::Release if self.current.kept_messages.iter().any(is_lost_release) => true,
            MessageVerb::Look | MessageVerb::Acquire | MessageVerb::Rescue => !has_grant,
            // One node's no decides nothing.
            _ if !self.current.store.nodes.is_empty() => false,
            MessageVerb::Auxiliary(command) if command != CommandName::Renew => false,
            _ => has_grant && answer == MessageAnswer::No,
        };
        if is_decisive {
            self.keep_message(KeepReason::Decisive, reply.clone());
        }
    }

    pub(super) fn will_lose_reply(&self, replica: &str, endpoint: Endpoint) -> bool {
        self.current.faults.contains(&Fault::LoseReply { replica: replica.to_owned(), endpoint })
    }

    pub(super) fn lose_reply_to(&mut self, command: WireMessage) {
        self.keep_message(KeepReason::Lost, WireMessage { reply: Some(UNREAD.to_owned()), ..command });
        self.infer_lost_grant_replies();
    }

    /// Fills in the text of lost replies to an acquire. Nobody has read such a reply, but if the store has the
    /// replica's token, the reply was a grant.
    pub(super) fn infer_lost_grant_replies(&mut self) {
        let store = &self.current.store;
        for (_, message) in &mut self.current.kept_messages {
            if message.verb != Some(MessageVerb::Acquire) || message.reply.as_deref() != Some(UNREAD) {
                continue;
            }
            let holder = match message.to {
                Endpoint::Redis(number) if !store.nodes.is_empty() => {
                    store.nodes.get(usize::from(number).wrapping_sub(1)).and_then(|node| node.holder.as_ref())
                }
                _ => store.holder(),
            };
            let grant_reply = match self.film.config.store {
                StoreKind::LeaseRow | StoreKind::Claim => "1 row",
                _ if message.command.starts_with("SET ") => "OK",
                _ => continue,
            };
            if holder.is_some_and(|holder| holder.replica == message.replica) {
                message.reply = Some(grant_reply.to_owned());
            }
        }
    }

    /// Notes if the release that has just been answered has freed the lock of another replica.
    pub(super) fn note_release(&mut self, name: &str) {
        let Some(freed_holder) = self.current.store.deleted.as_ref().map(|holder| holder.replica.clone()) else {
            return;
        };
        if freed_holder != name && self.last().store.is_held_by(&freed_holder) && self.replica(&freed_holder).is_running
        {
            self.current.store.foreign_release = Some((name.to_owned(), freed_holder));
        }
    }

    /// Notes if the latest reading has taken the lock from a holder that has not released it.
    pub(super) fn note_lost_lock(&mut self, previous_store: &StoreSnapshot) {
        let config = &self.film.config;
        let is_session_lock =
            config.store == StoreKind::Holder && !config.has_lease && config.stores == [Endpoint::Postgres];
        let Some(holder) = previous_store.holder().and_then(|holder| self.current.replica(&holder.replica)) else {
            return;
        };
        let is_stuck_release = |message: &WireMessage| {
            message.replica == holder.name && message.verb == Some(MessageVerb::Release) && message.reply.is_none()
        };
        let has_released =
            holder.sending_line == Some(Anchor::Release) && !self.in_flight.stuck().iter().any(is_stuck_release);
        if !holder.has_grant || has_released || self.current.store.is_held_by(&holder.name) {
            return;
        }
        if is_session_lock {
            self.current.store.lost_session = Some(holder.name.clone());
        }
        let has_store_lost_data = matches!(
            self.last().changed_faults.first(),
            Some(Fault::Kill { process: ProcessName::Store(_) } | Fault::Failover { .. })
        );
        // The lock's machine begins anew, because its only arrow from Held to Free is the release.
        if (is_session_lock || has_store_lost_data) && self.current.store.state() == LockState::Free {
            self.current.store.path.clear();
        }
    }

    /// Clears the stage for a new tick, unless a job of an earlier one is still running.
    pub(super) fn clear_evidence(&mut self) {
        if self.current.running() == 0 {
            self.current.kept_messages.clear();
            self.current.past_faults.clear();
            self.current.replicas.iter_mut().for_each(|replica| replica.paused_ms = None);
            self.current.store.foreign_release = None;
            self.current.store.lost_session = None;
        }
    }
}
