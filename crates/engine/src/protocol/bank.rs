//! The bank's HTTP interface. A replica sends `POST /settlements` with a [`Settlement`] and gets a [`BankReply`].

use domain::event::EffectAnswer;
use domain::guard::Guard;
use domain::ids::{AttemptId, LockName, Slot, Token};
use serde::{Deserialize, Serialize};

/// A POST to this path submits a settlement. A GET lists the settlements, newest first.
pub const SETTLEMENTS_PATH: &str = "/settlements";

/// Asks the bank to settle one slot's payments. This request is the side effect that the lock protects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settlement {
    pub attempt: AttemptId,
    /// The lock that protects this slot.
    pub lock: LockName,
    pub slot: Slot,
    /// The fencing token of the lock acquisition, if the strategy issues one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// The lock's owner token, if the strategy uses one. It is informational: the bank does not check it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Token>,
}

/// The bank's reply to a settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum BankReply {
    /// Status 201: the settlement was accepted.
    Accepted {
        /// Always `true`. Rejections use the other variants.
        accepted: bool,
        /// How many settlements the bank has accepted for this slot, including this one.
        nth: u32,
    },
    /// Status 409: a guard rejected the settlement.
    Rejected { rejected_by: Guard },
    /// Status 503: a guard could not query its store. Guards fail closed, so the settlement is rejected.
    GuardUnreachable { guard_unreachable: Guard },
}

impl BankReply {
    /// The HTTP status of this reply.
    pub fn status(&self) -> u16 {
        match self {
            BankReply::Accepted { .. } => 201,
            BankReply::Rejected { .. } => 409,
            BankReply::GuardUnreachable { .. } => 503,
        }
    }

    /// Parses the bank's HTTP response. Returns `None` for an unexpected status or body. The settlement's outcome is
    /// then unknown.
    pub fn parse(status: u16, body: &[u8]) -> Option<BankReply> {
        serde_json::from_slice(body).ok().filter(|reply: &BankReply| reply.status() == status)
    }

    /// The reply as it appears in the event log.
    pub fn effect_answer(&self) -> EffectAnswer {
        match *self {
            BankReply::Accepted { .. } => EffectAnswer::Accepted,
            BankReply::Rejected { rejected_by } => EffectAnswer::Rejected(rejected_by),
            BankReply::GuardUnreachable { guard_unreachable } => EffectAnswer::GuardUnreachable(guard_unreachable),
        }
    }
}

/// A settlement that the bank has recorded, with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettlementRecord {
    /// Later settlements have greater ids.
    pub id: i64,
    pub settlement: Settlement,
    pub answer: EffectAnswer,
    /// The number of accepted settlements for the slot, counted right after the bank processed this settlement.
    pub nth: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_parse_as_they_were_written() {
        let replies = [
            (BankReply::Accepted { accepted: true, nth: 2 }, r#"{"accepted":true,"nth":2}"#),
            (BankReply::Rejected { rejected_by: Guard::MaxSeen }, r#"{"rejected_by":"max-seen"}"#),
            (
                BankReply::GuardUnreachable { guard_unreachable: Guard::CurrentEpoch },
                r#"{"guard_unreachable":"current-epoch"}"#,
            ),
        ];
        for (reply, text) in replies {
            assert_eq!(serde_json::to_string(&reply).unwrap(), text);
            assert_eq!(BankReply::parse(reply.status(), text.as_bytes()), Some(reply));
        }
    }

    #[test]
    fn unexpected_responses_do_not_parse() {
        assert_eq!(BankReply::parse(409, br#"{"accepted":true,"nth":1}"#), None, "status and body disagree");
        assert_eq!(BankReply::parse(500, b""), None);
    }
}
