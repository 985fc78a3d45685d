//! Keeps on the stage what explains a tick's ending: lost and refused messages, and faults that are over.

use domain::event::{CommandName, Fault, ProcessName};
use domain::ids::Endpoint;
use domain::machine::LockState;
use domain::strategy::Anchor;

use super::FilmBuilder;
use crate::message::UNREAD;
use crate::{KeepReason, MessageAnswer, MessageVerb, StoreKind, StoreSnapshot, WireMessage};

impl FilmBuilder {
    /// A link keeps its latest message of each fate.
    pub(super) fn keep(&mut self, fate: KeepReason, message: WireMessage) {
        self.now.kept.retain(|(other, kept)| *other != fate || !kept.is_on(&message.replica, message.to));
        self.now.kept.push((fate, message));
    }

    /// Keeps a reply that may be the reason why a replica stays out or gives up. A grant takes it away again.
    pub(super) fn keep_if_decisive(&mut self, verb: MessageVerb, answer: MessageAnswer, reply: &WireMessage) {
        let has_grant = self.replica(&reply.replica).has_grant;
        let is_lost_release = |(fate, kept): &(KeepReason, WireMessage)| {
            *fate == KeepReason::Lost && kept.verb == Some(MessageVerb::Release) && kept.is_on(&reply.replica, reply.to)
        };
        let is_decisive = match verb {
            MessageVerb::Acquire if self.now.store.nodes.is_empty() => answer != MessageAnswer::Yes,
            // Without its repeat, a lost release would seem to have left the lock taken.
            MessageVerb::Release if self.now.kept.iter().any(is_lost_release) => true,
            MessageVerb::Look | MessageVerb::Acquire | MessageVerb::Rescue => !has_grant,
            // One node's no decides nothing.
            _ if !self.now.store.nodes.is_empty() => false,
            MessageVerb::Upkeep(command) if command != CommandName::Renew => false,
            _ => has_grant && answer == MessageAnswer::No,
        };
        if is_decisive {
            self.keep(KeepReason::Decisive, reply.clone());
        }
    }

    pub(super) fn will_lose_reply(&self, replica: &str, endpoint: Endpoint) -> bool {
        self.now.faults.contains(&Fault::LoseReply { replica: replica.to_owned(), endpoint })
    }

    pub(super) fn lose_reply_to(&mut self, command: WireMessage) {
        self.keep(KeepReason::Lost, WireMessage { reply: Some(UNREAD.to_owned()), ..command });
        self.name_lost_grants();
    }

    /// Nobody has read a lost reply. But if the store has the replica's token, the reply was a yes.
    pub(super) fn name_lost_grants(&mut self) {
        let store = &self.now.store;
        for (_, message) in &mut self.now.kept {
            if message.verb != Some(MessageVerb::Acquire) || message.reply.as_deref() != Some(UNREAD) {
                continue;
            }
            let tenant = match message.to {
                Endpoint::Redis(number) if !store.nodes.is_empty() => {
                    store.nodes.get(usize::from(number).wrapping_sub(1)).and_then(|node| node.tenant.as_ref())
                }
                _ => store.holder(),
            };
            let yes = match self.film.scenery.store {
                StoreKind::LeaseRow | StoreKind::Claim => "1 row",
                _ if message.command.starts_with("SET ") => "OK",
                _ => continue,
            };
            if tenant.is_some_and(|tenant| tenant.replica == message.replica) {
                message.reply = Some(yes.to_owned());
            }
        }
    }

    /// Notes if the release that has just been answered has freed the lock of another replica.
    pub(super) fn note_release(&mut self, name: &str) {
        let Some(freed) = self.now.store.deleted.as_ref().map(|tenant| tenant.replica.clone()) else { return };
        if freed != name && self.last().store.is_held_by(&freed) && self.replica(&freed).is_running {
            self.now.store.foreign_release = Some((name.to_owned(), freed));
        }
    }

    /// Notes if the latest reading has taken the lock from a holder that has not released it.
    pub(super) fn note_lost_lock(&mut self, before: &StoreSnapshot) {
        let scenery = &self.film.scenery;
        let lives_in_session =
            scenery.store == StoreKind::Holder && !scenery.has_lease && scenery.stores == [Endpoint::Postgres];
        let Some(holder) = before.holder().and_then(|holder| self.now.replica(&holder.replica)) else { return };
        let is_stuck_release = |message: &WireMessage| {
            message.replica == holder.name && message.verb == Some(MessageVerb::Release) && message.reply.is_none()
        };
        let has_released = holder.port == Some(Anchor::Release) && !self.wires.stuck().iter().any(is_stuck_release);
        if !holder.has_grant || has_released || self.now.store.is_held_by(&holder.name) {
            return;
        }
        if lives_in_session {
            self.now.store.lost_session = Some(holder.name.clone());
        }
        let is_wiped = matches!(
            self.last().news.first(),
            Some(Fault::Kill { process: ProcessName::Store(_) } | Fault::Failover { .. })
        );
        // The lock's machine begins anew, because its only arrow from Held to Free is the release.
        if (lives_in_session || is_wiped) && self.now.store.state() == LockState::Free {
            self.now.store.path.clear();
        }
    }

    /// Clears the stage for a new tick, unless a job of an earlier one is still running.
    pub(super) fn clear_evidence(&mut self) {
        if self.now.running() == 0 {
            self.now.kept.clear();
            self.now.past_faults.clear();
            self.now.replicas.iter_mut().for_each(|replica| replica.paused_ms = None);
            self.now.store.foreign_release = None;
            self.now.store.lost_session = None;
        }
    }
}
