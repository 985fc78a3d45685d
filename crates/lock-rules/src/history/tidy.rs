//! Makes a valid scenario of what is left of a history, by dropping the steps that have lost their meaning: the end of a
//! fault that never began, the release of a lock that was never asked for, the call of a dead process.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, LinkSet, Request, Wait};

use crate::script::replica_of;

/// The state of one process after the steps that have been kept so far.
#[derive(Default)]
struct ScriptedProcess<'a> {
    is_dead: bool,
    may_have_open_call: bool,
    requested_locks: BTreeSet<&'a Option<String>>,
    cut_links: Option<&'a LinkSet>,
    /// The links that are set to hold back or fail a request.
    armed_links: Option<&'a LinkSet>,
}

impl<'a> ScriptedProcess<'a> {
    /// Updates the state for `step`. Returns `false` if the step has no effect in this state, and should be dropped.
    fn apply_step(&mut self, step: &'a Action) -> bool {
        match step {
            Action::Call(_) | Action::Kill(_) if self.is_dead => return false,
            Action::Call(call) => {
                match call.request {
                    Request::Acquire { .. } => _ = self.requested_locks.insert(&call.lock),
                    Request::Cancel => return self.may_have_open_call,
                    _ if !self.requested_locks.contains(&call.lock) => return false,
                    _ => {}
                }
                self.may_have_open_call |= call.background || self.armed_links.is_some();
            }
            Action::Wait(_) => return std::mem::take(&mut self.may_have_open_call),
            Action::Kill(_) => {
                *self = ScriptedProcess {
                    is_dead: true,
                    cut_links: self.cut_links,
                    armed_links: self.armed_links,
                    ..ScriptedProcess::default()
                }
            }
            Action::Start(_) => return std::mem::take(&mut self.is_dead),
            Action::Cut(links) => self.cut_links = Some(links),
            Action::Heal { links, .. } => return self.cut_links.take_if(|cut_links| *cut_links == links).is_some(),
            Action::Hold { links, .. } | Action::ErrorReply { links, .. } => self.armed_links = Some(links),
            Action::LetGo { links, .. } => {
                return self.armed_links.take_if(|armed_links| *armed_links == links).is_some();
            }
            _ => {}
        }
        true
    }
}

pub(super) fn tidy<'a>(steps: impl IntoIterator<Item = &'a Action>) -> Vec<Action> {
    let mut processes: BTreeMap<&str, ScriptedProcess> = BTreeMap::new();
    let mut kept: Vec<Action> = Vec::new();
    for step in steps {
        if replica_of(step).is_some_and(|replica| !processes.entry(replica).or_default().apply_step(step)) {
            continue;
        }
        match (kept.last_mut(), step) {
            (None, Action::Wait(_)) => {}
            (Some(Action::Wait(Wait::Ms(earlier))), Action::Wait(Wait::Ms(ms))) => *earlier += ms,
            _ => kept.push(step.clone()),
        }
    }
    kept
}
