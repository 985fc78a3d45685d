//! The conditions that last for ten leases. A strike is over after one request, but some bugs need time: a small error
//! in each renewal adds up, or a loop of retries never ends. `script::lasting` writes their steps.

use domain::action::StoreError;
use domain::ids::Endpoint;
use strum::VariantArray;

use crate::acquisition;
use crate::plan::{ScriptKind, ScriptedRun};
use crate::transcript::{FaultKind, Transcript};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum LastingCondition {
    LongHold,
    SlowLink,
    LongCut,
    ErrorsWhileHolding,
    ErrorsWhileWaiting,
    OneSilentNode,
    TwoSilentNodes,
}

impl LastingCondition {
    pub const ALL: [LastingCondition; Self::VARIANTS.len()] = *Self::VARIANTS.first_chunk().unwrap();

    /// The name in reports.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub(crate) fn describe(self) -> &'static str {
        match self {
            LastingCondition::LongHold => "A was killed after it had held the lock for ten leases",
            LastingCondition::SlowLink => "A's link stayed slow while it held the lock",
            LastingCondition::LongCut => "A was cut off for ten leases while it held the lock",
            LastingCondition::ErrorsWhileHolding => "the store kept answering A with errors while it held the lock",
            LastingCondition::ErrorsWhileWaiting => "the store kept answering A with errors while it waited for B",
            LastingCondition::OneSilentNode => "one of the five nodes did not answer A for ten leases",
            LastingCondition::TwoSilentNodes => "two of the five nodes did not answer A for ten leases",
        }
    }

    pub fn is_possible_on(self, stores: &[Endpoint]) -> bool {
        match self {
            LastingCondition::LongHold | LastingCondition::SlowLink | LastingCondition::LongCut => true,
            LastingCondition::ErrorsWhileHolding | LastingCondition::ErrorsWhileWaiting => {
                stores.iter().any(|store| !StoreError::of(*store).is_empty())
            }
            LastingCondition::OneSilentNode | LastingCondition::TwoSilentNodes => stores.len() > 1,
        }
    }

    /// Whether it strikes a holder that renews. The others strike an acquire.
    pub(crate) fn needs_renewals(self) -> bool {
        matches!(
            self,
            LastingCondition::LongHold
                | LastingCondition::SlowLink
                | LastingCondition::LongCut
                | LastingCondition::ErrorsWhileHolding
        )
    }

    fn fault(self) -> FaultKind {
        match self {
            LastingCondition::LongHold => FaultKind::Kill,
            LastingCondition::SlowLink => FaultKind::SlowLink,
            LastingCondition::LongCut | LastingCondition::OneSilentNode | LastingCondition::TwoSilentNodes => {
                FaultKind::Cut
            }
            LastingCondition::ErrorsWhileHolding | LastingCondition::ErrorsWhileWaiting => FaultKind::ErrorReply,
        }
    }

    /// Whether the fault was injected, and into a holder if it was meant for one.
    fn shows_in(self, transcript: &Transcript) -> bool {
        let Some(injected) = transcript.injected_faults.iter().find(|injected| injected.kind == self.fault()) else {
            return false;
        };
        if !self.needs_renewals() {
            return true;
        }
        acquisition::all(transcript).iter().any(|acquisition| {
            let struck_us = injected.at_us.min(acquisition.process().died_us());
            acquisition.replica() == injected.replica
                && acquisition.grant().is_some()
                && acquisition.relied_until_us() >= struck_us
        })
    }
}

impl ScriptedRun {
    /// The lasting condition of this run, if its log shows that it came about.
    pub fn condition_in(&self, transcript: &Transcript) -> Option<LastingCondition> {
        match self.kind {
            ScriptKind::Lasting(condition, _) if condition.shows_in(transcript) => Some(condition),
            _ => None,
        }
    }
}
