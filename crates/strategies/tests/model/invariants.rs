//! Invariants that the model checker can check for any strategy.

use domain::guard::Guard;
use strategies::Strategy;
use strategies::model::world::World;

use crate::lab::ModelCheck;

/// Generates one function per invariant: its name, its description in reports, and the condition on each state.
macro_rules! invariants {
    ($($name:ident $description:literal |$world:ident| $holds:expr;)*) => {$(
        pub fn $name<S: Strategy>() -> crate::lab::Invariant<S> {
            fn holds<S: Strategy>(_: &ModelCheck<S>, $world: &World<S>) -> bool {
                $holds
            }
            ($description, holds)
        }
    )*};
}

invariants! {
    grants_never_overlap "grants never overlap" |world| !world.observed.grants_overlapped;
    wide_grants_never_overlap "a grant by more nodes than needed is never overlapped"
        |world| !world.observed.wide_grants_overlapped;
    only_own_lock_changes "no replica releases or renews another replica's lock" |world| !world.observed.foreign_change;
    only_holders_enter "a replica that enters holds the lock" |world| !world.observed.entered_without_lock;
    sections_never_overlap "sections never overlap" |world| !world.observed.sections_overlapped;
    no_stale_effect "no stale effect is accepted" |world| world.sink(None).stale == 0;
    no_stale_effect_during_overlap "no stale effect is accepted while another is inside"
        |world| world.sink(None).stale == 0 || !world.observed.sections_overlapped;
    no_stale_effect_under_max_seen "under max-seen no stale effect is accepted"
        |world| world.sink(Some(Guard::MaxSeen)).stale == 0;
    no_stale_effect_under_current_epoch "under current-epoch no stale effect is accepted"
        |world| world.sink(Some(Guard::CurrentEpoch)).stale == 0;
    one_effect "without a guard a slot has at most one effect" |world| world.sink(None).effects < 2;
    one_effect_under_current_epoch "under current-epoch a slot has at most one effect"
        |world| world.sink(Some(Guard::CurrentEpoch)).effects < 2;
    one_effect_under_unique_slot "under unique-slot a slot has at most one effect"
        |world| world.sink(Some(Guard::UniqueSlot)).effects < 2;
    no_effect_without_epochs "without epochs current-epoch accepts nothing"
        |world| world.sink(Some(Guard::CurrentEpoch)).effects == 0;
}
