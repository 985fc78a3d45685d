//! `none` has no lock, so its critical sections overlap.

use domain::setup::Setup;
use strategies::Strategy;
use strategies::none::NoLock;

use crate::invariants::{no_effect_without_epochs, one_effect, one_effect_under_unique_slot, sections_never_overlap};
use crate::lab::{Bounds, ModelCheck};
use crate::report::check;

#[test]
fn none_overlaps_without_pauses_and_only_unique_slot_helps() {
    let setup = Setup::default();
    let strategy = NoLock::new(&setup, None, "A");
    let strategies = [strategy.clone(), strategy];
    let invariants = vec![one_effect_under_unique_slot(), no_effect_without_epochs()];
    let lab = ModelCheck { strategies, setup, bounds: Bounds { last_moment: 1, ..Bounds::no_pauses() }, invariants };
    check("none", lab, &[sections_never_overlap, one_effect]);
}
