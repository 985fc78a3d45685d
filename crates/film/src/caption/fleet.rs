//! The caption of a frame in which several replicas move. It has one sentence for all that have done the same.

use std::collections::BTreeMap;

use domain::machine::TaskState;
use domain::outcome::TickOutcome;

use super::listed;
use crate::{Change, Frame, Refusal, Replica, Scenery, StoreKind, Verb};

/// How far a replica has come. The sentences follow this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Deed {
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
    HearsNothing,
    CleansUp,
    StaysOut,
}

/// `frame` stands for the frames of `group`.
pub(crate) fn of(scenery: &Scenery, before: &Frame, group: &[Frame], frame: &Frame) -> String {
    let absent = Replica::default();
    let mut doers: BTreeMap<(Deed, bool), Vec<String>> = BTreeMap::new();
    for replica in frame.replicas.iter().filter(|replica| frame.who.contains(&replica.name)) {
        let old = before.replica(&replica.name).unwrap_or(&absent);
        let deed = at_bank(before, frame, &replica.name).unwrap_or_else(|| deed(old, replica, group));
        doers.entry((deed, replica.is_retry && replica.tries > old.tries)).or_default().push(replica.name.clone());
    }
    let sentence = |((deed, is_retry), names): ((Deed, bool), Vec<String>)| {
        let count = names.len();
        let subject = if count == frame.replicas.len() { format!("All {count} replicas") } else { listed(&names) };
        let form = usize::from(count > 1);
        let retry = if is_retry { ["retries, and ", "retry, and "][form] } else { "" };
        let result = if deed == Deed::Pays { repeats(frame) } else { String::new() };
        format!("{subject} {retry}{}{result}.", words(deed, scenery.store)[form])
    };
    doers.into_iter().map(sentence).collect::<Vec<_>>().join(" ")
}

fn at_bank(before: &Frame, frame: &Frame, name: &str) -> Option<Deed> {
    let payment = frame.bank.payments.iter().skip(before.bank.payments.len()).find(|one| one.replica == name)?;
    Some(match payment.nth {
        Ok(_) => Deed::Pays,
        Err(Refusal::Repeat) => Deed::IsIgnored,
        Err(_) => Deed::IsRefused,
    })
}

fn deed(old: &Replica, replica: &Replica, group: &[Frame]) -> Deed {
    let changes: Vec<Change> =
        group.iter().filter(|one| one.who.contains(&replica.name)).map(|one| one.change).collect();
    let is_new_grant = replica.has_grant && (!old.has_grant || replica.tries > old.tries);
    match replica.state() {
        TaskState::Executed => Deed::Finishes,
        _ if changes.contains(&Change::GivesUp) => Deed::GivesUp,
        TaskState::Skipped if replica.has_grant => Deed::GivesUp,
        state if is_new_grant && !state.is_final() => Deed::GetsLock,
        _ if changes.iter().any(|change| matches!(change, Change::TimedOut(_))) => Deed::HearsNothing,
        TaskState::Skipped => Deed::StaysOut,
        TaskState::Lost | TaskState::Failed => Deed::Fails,
        _ if changes.contains(&Change::Sent(Verb::Pay)) => Deed::SendsPayment,
        _ if old.is_running && replica.is_running && changes.contains(&Change::Sent(Verb::MarkSending)) => {
            Deed::MarksSending
        }
        _ if replica.is_running => Deed::Works,
        _ if replica.has_grant || replica.path.contains(&TaskState::Running) => Deed::Leaves,
        _ if changes.contains(&Change::Sent(Verb::Release)) => Deed::CleansUp,
        _ if old.cleans_up && replica.tries == old.tries => Deed::CleansUp,
        _ if changes == [Change::Due] => Deed::Wakes,
        _ if replica.next.is_some() && old.next.is_none() && !replica.is_retry => Deed::Prepares,
        _ => Deed::Asks,
    }
}

/// What one replica does, and what several do.
fn words(deed: Deed, store: StoreKind) -> [&'static str; 2] {
    let is_claim = store == StoreKind::Claim;
    match deed {
        Deed::GivesUp => ["gives up", "give up"],
        Deed::GetsLock if is_claim => ["claims the tick", "each claim the tick"],
        Deed::GetsLock => ["gets the lock", "each get the lock"],
        Deed::Works => ["adds up the invoices", "add up the same invoices"],
        Deed::MarksSending => ["writes “sending” into the row", "write “sending” into their rows"],
        Deed::SendsPayment => ["sends its payment", "send their payments"],
        Deed::Pays => ["pays", "pay"],
        Deed::IsIgnored => [
            "sends the same idempotency key, so the bank ignores it",
            "send the same idempotency key, so the bank ignores them",
        ],
        Deed::IsRefused => ["is refused by the bank", "are refused by the bank"],
        Deed::Leaves => ["leaves the job", "leave the job"],
        Deed::Finishes => ["records a success", "each record a success"],
        Deed::Fails => ["records a failure", "each record a failure"],
        Deed::Wakes => ["gets the tick", "get the tick"],
        Deed::Prepares if is_claim => ["has read the row of this tick", "have read the row of this tick"],
        Deed::Prepares => ["is about to ask for the lock", "are about to ask for the lock"],
        Deed::Asks if is_claim => ["tries to claim the tick", "try to claim the tick"],
        Deed::Asks => ["asks for the lock", "ask for the lock"],
        Deed::HearsNothing => ["gets no answer in time", "get no answer in time"],
        Deed::CleansUp => ["tries to clean up, in case it got the lock", "try to clean up, in case they got the lock"],
        Deed::StaysOut => ["has to skip the tick", "have to skip the tick"],
    }
}

fn repeats(frame: &Frame) -> String {
    let Some(latest) = frame.bank.accepted().last() else { return String::new() };
    match frame.bank.accepted().filter(|payment| payment.tick == latest.tick).count() as u32 {
        1 => String::new(),
        count => format!(", so this tick is now {}", TickOutcome::Twice.counted(count).to_lowercase()),
    }
}
