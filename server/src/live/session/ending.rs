//! Ends a session, or a full segment of its log, and stores it as a run. Until then, a journal keeps the log on disk.
//!
//! A long session's event log is split into *segments* of limited size, and each segment has its own run id.

use domain::event::{CloseReason, EndReason, Kind};
use domain::setup::{Gated, Setup};
use engine::run::journal::Journal;

use super::LiveSession;
use crate::live::Shared;

impl LiveSession {
    pub(in crate::live) fn continues(&self, id: &str) -> bool {
        self.full_segments.lock().iter().any(|full| full == id)
    }

    /// Has the session ended, or is it about to end?
    pub fn is_over(&self) -> bool {
        self.close_token.is_cancelled()
    }

    /// Returns when the session begins to end.
    pub async fn wait_until_ending(&self) {
        self.close_token.cancelled().await;
    }

    /// Ends and stores the session. Returns when all its processes are gone.
    pub async fn close(&self) {
        self.end(EndReason::Closed, None).await;
    }

    /// Like [`LiveSession::close`], and tells the pages why.
    pub(in crate::live) async fn close_as(&self, cause: CloseReason) {
        self.end(EndReason::Closed, Some(cause)).await;
    }

    /// Like [`LiveSession::close`], but remembers the set-up, so that the owner's next lab session starts with it.
    pub async fn suspend(&self, cause: CloseReason) {
        if let Some(shared) = self.shared.upgrade().filter(|_| self.tag.is_none()) {
            let setup = self.chosen_setup();
            let previous = (self.id(), Setup { cron: setup.gated == Gated::No, ..setup });
            shared.suspended.lock().insert(self.owner.clone(), previous);
        }
        self.close_as(cause).await;
    }

    /// Closes the session for a new start. A run in which nothing but the opening has happened is not stored.
    pub(in crate::live) async fn close_for_restart(&self) {
        self.close_token.cancel();
        let mut history = self.history.lock().await;
        let opening_move_count = history.player.move_list.opening_len;
        history.should_store = opening_move_count == 0 || history.player.step as usize > opening_move_count;
        drop(history);
        self.close_as(CloseReason::Replaced).await;
    }

    /// Ends a session that its owner has never seen, without storing it.
    pub(in crate::live) async fn discard(&self) {
        self.history.lock().await.should_store = false;
        self.close().await;
    }

    pub(in crate::live) async fn end(&self, reason: EndReason, cause: Option<CloseReason>) {
        self.close_token.cancel();
        // Wait for the cancelled action to release the `history` mutex.
        let mut history = self.history.lock().await;
        if std::mem::replace(&mut history.has_ended, true) {
            return;
        }

        // A scene is played to its end, whereas a learner may leave at any moment.
        if self.tag.is_none() || course::lesson::puzzle::is_tag(self.tag()) {
            self.env().recorder.note(Kind::BrokenOff { cause });
        }
        // The stores may have been closed already, to make room for others.
        if !self.log().is_ended() {
            self.env().end(reason).await;
        }
        self.closing_stores.close();
        self.closing_stores.wait().await;
        let Some(shared) = self.shared.upgrade() else { return };
        if self.tag.is_none() {
            shared.note_departure(&self.owner);
        }
        let journal = self.journal.lock().take();
        if history.should_store {
            shared.store(&self.owner, &self.log(), journal).await;
        } else if let Some(journal) = journal {
            journal.discard();
        }
        shared.open_sessions.lock().retain(|live| !std::ptr::eq(&**live, self));
    }

    pub(in crate::live) async fn new_segment(&self) {
        let _guard = self.history.lock().await;
        let Some(shared) = self.shared.upgrade().filter(|_| !self.is_over()) else { return };
        let (full_log, id) = (self.log(), self.id());
        self.full_segments.lock().push(id);
        self.env().new_segment();
        let journal = self.journal.lock().take();
        self.start_journal(&shared);
        shared.store(&self.owner, &full_log, journal).await;
    }

    pub(super) fn start_journal(&self, shared: &Shared) {
        match Journal::start(&shared.journal_folder, &self.id(), &self.owner, self.log()) {
            Ok(journal) => *self.journal.lock() = Some(journal),
            Err(error) => tracing::error!(%error, "cannot create the file for a live session's event log"),
        }
    }
}
