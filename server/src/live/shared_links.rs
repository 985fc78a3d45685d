//! Keeps the link to a lab working when its owner starts the lab again. A run whose link may have been shared is
//! always stored, and links to the owner's current lab until the owner ends a run.

use std::sync::Arc;

use super::{LiveSession, Sessions};

impl Sessions {
    /// Notes that somebody may come back to this run. Does nothing unless it is a live lab.
    pub fn keep_link(&self, id: &str) {
        if let Some(live) = self.get(id).filter(|live| live.tag().is_none() && !live.is_over()) {
            self.0.linked_run_owners.lock().insert(id.to_owned(), live.owner().to_owned());
        }
    }

    /// The links to the learner's runs so far no longer lead to their later ones.
    pub fn forget_links(&self, owner: &str) {
        self.0.linked_run_owners.lock().retain(|_, other| other != owner);
    }

    /// The live lab that has taken the place of a run.
    pub fn successor(&self, id: &str) -> Option<Arc<LiveSession>> {
        let owner = self.0.linked_run_owners.lock().get(id).cloned();
        owner.and_then(|owner| self.find(&owner)).or_else(|| self.continuing(id))
    }

    /// Like [`Sessions::successor`], but first waits for a start that is under way.
    pub async fn wait_for_successor(&self, id: &str) -> Option<Arc<LiveSession>> {
        let Some(owner) = self.0.linked_run_owners.lock().get(id).cloned() else { return self.successor(id) };
        let _guard = self.0.opening_locks.lock(&owner).await;
        self.successor(id)
    }
}
