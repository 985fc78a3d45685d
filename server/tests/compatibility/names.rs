//! These names are derived from the variants of their enums, so renaming a variant would change what users have written
//! and stored.

use course::lesson::finale::Switch;
use domain::action::{Milestone, Role, StoreError};
use domain::application::{Store, Trial};
use domain::catalog::Dialect;
use domain::event::{CommandName, RunKind};
use domain::guard::Guard;
use domain::harm::Harm;
use domain::machine::Outcome;
use domain::outcome::TickOutcome;
use domain::promise::Promise;
use domain::setup::Handler;
use lock_rules::lasting::LastingCondition;
use lock_rules::transcript::FaultKind;

#[track_caller]
fn are(all: impl IntoIterator<Item: Into<&'static str>>, expected: &str) {
    assert_eq!(all.into_iter().map(Into::into).collect::<Vec<_>>().join(" "), expected);
}

#[test]
fn public_names_never_change() {
    are(Switch::ALL, "lock at-least retry renew key");
    are(Milestone::ALL, "send work effect leave done");
    are(Store::ALL, "postgres redis other none");
    are(Dialect::ALL, "default cron spring quartz kubernetes");
    are(
        [RunKind::Lesson, RunKind::Homework, RunKind::Matrix, RunKind::Race, RunKind::Search],
        "lesson homework matrix race search",
    );
    are(
        CommandName::ALL,
        "acquire renew release mint publish complete rescue look key ensure begin rollback expire confirm reap wait \
         cancel audit effect",
    );
    are(Role::ALL, "holder waiter idle");
    are(StoreError::ALL, "busy readonly serialization");
    are(Harm::ALL, "double two-holders lost");
    assert_eq!(Guard::ALL.map(|guard| guard.to_string()), ["max-seen", "current-epoch", "unique-slot"]);
    assert_eq!(Trial::THOROUGH.map(Trial::name), ["request-fails", "request-stalls"]);
    are(Outcome::ALL, "executed skipped lost failed open");
    are(TickOutcome::OF_A_TICK, "once late twice never");
    are(Promise::ALL, "one-holder hands-off truthful freed quiet wakes-up recovers");
    are(Handler::ALL, "cooperative stubborn blocking blocking-stubborn");
    are(
        LastingCondition::ALL,
        "long-hold slow-link long-cut errors-while-holding errors-while-waiting one-silent-node two-silent-nodes",
    );
    are(FaultKind::ALL, "kill cut late-request slow-reply reset error-reply scripts-forgotten cancel slow-link");
}
