//! Makes a valid scenario of what is left of a history, by dropping the steps that have lost their meaning: the end of a
//! fault that never began, the release of a lock that was never asked for, the call of a dead process.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, LinkSet, Request, Wait};

use crate::script::replica_of;

#[derive(Default)]
struct ScriptedProcess<'a> {
    is_dead: bool,
    /// Whether a call may be unanswered.
    is_busy: bool,
    asked_for: BTreeSet<&'a Option<String>>,
    cut: Option<&'a LinkSet>,
    armed: Option<&'a LinkSet>,
}

impl<'a> ScriptedProcess<'a> {
    /// Returns whether the step means anything.
    fn accepts(&mut self, step: &'a Action) -> bool {
        match step {
            Action::Call(_) | Action::Kill(_) if self.is_dead => return false,
            Action::Call(call) => {
                match call.request {
                    Request::Acquire { .. } => _ = self.asked_for.insert(&call.lock),
                    Request::Cancel => return self.is_busy,
                    _ if !self.asked_for.contains(&call.lock) => return false,
                    _ => {}
                }
                self.is_busy |= call.background || self.armed.is_some();
            }
            Action::Wait(_) => return std::mem::take(&mut self.is_busy),
            Action::Kill(_) => {
                *self =
                    ScriptedProcess { is_dead: true, cut: self.cut, armed: self.armed, ..ScriptedProcess::default() }
            }
            Action::Start(_) => return std::mem::take(&mut self.is_dead),
            Action::Cut(links) => self.cut = Some(links),
            Action::Heal { links, .. } => return self.cut.take_if(|cut| *cut == links).is_some(),
            Action::Hold { links, .. } | Action::ErrorReply { links, .. } => self.armed = Some(links),
            Action::LetGo { links, .. } => return self.armed.take_if(|armed| *armed == links).is_some(),
            _ => {}
        }
        true
    }
}

pub(super) fn tidy<'a>(steps: impl IntoIterator<Item = &'a Action>) -> Vec<Action> {
    let mut processes: BTreeMap<&str, ScriptedProcess> = BTreeMap::new();
    let mut kept: Vec<Action> = Vec::new();
    for step in steps {
        if replica_of(step).is_some_and(|replica| !processes.entry(replica).or_default().accepts(step)) {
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
