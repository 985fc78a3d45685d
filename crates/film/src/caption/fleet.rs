//! The caption of a frame in which several replicas move. It has one sentence for all that have done the same.

use std::collections::BTreeMap;

use domain::machine::TaskState;
use domain::outcome::TickOutcome;

use super::join_names;
use crate::{BankRefusal, Frame, FrameChange, MessageVerb, ReplicaSnapshot, StageConfig, StoreKind};

/// How far a replica has come. The sentences follow this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ReplicaAction {
    GivesUp,
    GetsLock,
    Works,
    MarksSending,
    SendsPayment,
    Pays,
    IsIgnored,
    IsRefused,
    Leaves,
    Finishes,
    Fails,
    Wakes,
    Prepares,
    Asks,
    TimesOut,
    CleansUp,
    Skips,
}

/// The caption of `frame`, into which the frames of `group` have been merged.
pub(crate) fn of(config: &StageConfig, previous_frame: &Frame, group: &[Frame], frame: &Frame) -> String {
    let new_replica = ReplicaSnapshot::default();
    let mut replicas_by_action: BTreeMap<(ReplicaAction, bool), Vec<String>> = BTreeMap::new();
    for replica in frame.replicas.iter().filter(|replica| frame.who.contains(&replica.name)) {
        let previous = previous_frame.replica(&replica.name).unwrap_or(&new_replica);
        let action =
            action_at_bank(previous_frame, frame, &replica.name).unwrap_or_else(|| action_of(previous, replica, group));
        replicas_by_action
            .entry((action, replica.is_retry && replica.tries > previous.tries))
            .or_default()
            .push(replica.name.clone());
    }
    let sentence = |((action, is_retry), names): ((ReplicaAction, bool), Vec<String>)| {
        let count = names.len();
        let subject = if count == frame.replicas.len() { format!("All {count} replicas") } else { join_names(&names) };
        let plural_index = usize::from(count > 1);
        let retry = if is_retry { ["retries, and ", "retry, and "][plural_index] } else { "" };
        let result = if action == ReplicaAction::Pays { repeated_payment_clause(frame) } else { String::new() };
        format!("{subject} {retry}{}{result}.", verb_phrases(action, config.store)[plural_index])
    };
    replicas_by_action.into_iter().map(sentence).collect::<Vec<_>>().join(" ")
}

fn action_at_bank(before: &Frame, frame: &Frame, name: &str) -> Option<ReplicaAction> {
    let payment =
        frame.bank.payments.iter().skip(before.bank.payments.len()).find(|payment| payment.replica == name)?;
    Some(match payment.nth {
        Ok(_) => ReplicaAction::Pays,
        Err(BankRefusal::Repeat) => ReplicaAction::IsIgnored,
        Err(_) => ReplicaAction::IsRefused,
    })
}

fn action_of(previous: &ReplicaSnapshot, replica: &ReplicaSnapshot, group: &[Frame]) -> ReplicaAction {
    let changes: Vec<FrameChange> =
        group.iter().filter(|frame| frame.who.contains(&replica.name)).map(|frame| frame.change).collect();
    let is_new_grant = replica.has_grant && (!previous.has_grant || replica.tries > previous.tries);
    match replica.state() {
        TaskState::Executed => ReplicaAction::Finishes,
        _ if changes.contains(&FrameChange::GivesUp) => ReplicaAction::GivesUp,
        TaskState::Skipped if replica.has_grant => ReplicaAction::GivesUp,
        state if is_new_grant && !state.is_final() => ReplicaAction::GetsLock,
        _ if changes.iter().any(|change| matches!(change, FrameChange::TimedOut(_))) => ReplicaAction::TimesOut,
        TaskState::Skipped => ReplicaAction::Skips,
        TaskState::Lost | TaskState::Failed => ReplicaAction::Fails,
        _ if changes.contains(&FrameChange::Sent(MessageVerb::Pay)) => ReplicaAction::SendsPayment,
        _ if previous.is_running
            && replica.is_running
            && changes.contains(&FrameChange::Sent(MessageVerb::MarkSending)) =>
        {
            ReplicaAction::MarksSending
        }
        _ if replica.is_running => ReplicaAction::Works,
        _ if replica.has_grant || replica.path.contains(&TaskState::Running) => ReplicaAction::Leaves,
        _ if changes.contains(&FrameChange::Sent(MessageVerb::Release)) => ReplicaAction::CleansUp,
        _ if previous.cleans_up && replica.tries == previous.tries => ReplicaAction::CleansUp,
        _ if changes == [FrameChange::Due] => ReplicaAction::Wakes,
        _ if replica.next.is_some() && previous.next.is_none() && !replica.is_retry => ReplicaAction::Prepares,
        _ => ReplicaAction::Asks,
    }
}

/// The words for an action, in the singular and in the plural.
fn verb_phrases(action: ReplicaAction, store: StoreKind) -> [&'static str; 2] {
    let is_claim = store == StoreKind::Claim;
    match action {
        ReplicaAction::GivesUp => ["gives up", "give up"],
        ReplicaAction::GetsLock if is_claim => ["claims the tick", "each claim the tick"],
        ReplicaAction::GetsLock => ["gets the lock", "each get the lock"],
        ReplicaAction::Works => ["adds up the invoices", "add up the same invoices"],
        ReplicaAction::MarksSending => ["writes “sending” into the row", "write “sending” into their rows"],
        ReplicaAction::SendsPayment => ["sends its payment", "send their payments"],
        ReplicaAction::Pays => ["pays", "pay"],
        ReplicaAction::IsIgnored => [
            "sends the same idempotency key, so the bank ignores it",
            "send the same idempotency key, so the bank ignores them",
        ],
        ReplicaAction::IsRefused => ["is refused by the bank", "are refused by the bank"],
        ReplicaAction::Leaves => ["leaves the job", "leave the job"],
        ReplicaAction::Finishes => ["records a success", "each record a success"],
        ReplicaAction::Fails => ["records a failure", "each record a failure"],
        ReplicaAction::Wakes => ["gets the tick", "get the tick"],
        ReplicaAction::Prepares if is_claim => ["has read the row of this tick", "have read the row of this tick"],
        ReplicaAction::Prepares => ["is about to ask for the lock", "are about to ask for the lock"],
        ReplicaAction::Asks if is_claim => ["tries to claim the tick", "try to claim the tick"],
        ReplicaAction::Asks => ["asks for the lock", "ask for the lock"],
        ReplicaAction::TimesOut => ["gets no answer in time", "get no answer in time"],
        ReplicaAction::CleansUp => {
            ["tries to clean up, in case it got the lock", "try to clean up, in case they got the lock"]
        }
        ReplicaAction::Skips => ["has to skip the tick", "have to skip the tick"],
    }
}

fn repeated_payment_clause(frame: &Frame) -> String {
    let Some(latest) = frame.bank.accepted().last() else { return String::new() };
    match frame.bank.accepted().filter(|payment| payment.tick == latest.tick).count() as u32 {
        1 => String::new(),
        count => format!(", so this tick is now {}", TickOutcome::Twice.title_with_payments(count).to_lowercase()),
    }
}
