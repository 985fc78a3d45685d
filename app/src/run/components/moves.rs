//! Tracks the user's moves in a step-by-step run, so that they can be undone. The event log does not say which moves
//! can be undone, so this history is fetched from the server.

use leptos::prelude::*;
use leptos::task::spawn_local;

use super::view_state::ViewState;
use crate::run::steps::MoveHistory;
use crate::ui::client::http::{self, Body};

#[derive(Clone, Copy)]
pub(crate) struct Moves {
    state: ViewState,
    /// `None` until the server has answered, and after the run has ended.
    pub history: RwSignal<Option<MoveHistory>>,
    pub is_undoing: RwSignal<bool>,
    is_outdated: StoredValue<bool>,
    is_fetching: StoredValue<bool>,
}

impl Moves {
    /// Fetches the move history now, and refetches it whenever new events arrive.
    pub(crate) fn watch(state: ViewState) -> Moves {
        let moves = Moves {
            state,
            history: RwSignal::new(None),
            is_undoing: RwSignal::new(false),
            is_outdated: StoredValue::new(false),
            is_fetching: StoredValue::new(false),
        };
        let last_seq = Memo::new(move |_| state.with_live(|stage| stage.seq));
        Effect::watch(move || last_seq.get(), move |_, _, _| moves.refresh(), true);
        moves
    }

    /// Refetches the move history. Only one request is in flight at a time, so responses cannot arrive out of order.
    fn refresh(self) {
        self.is_outdated.set_value(true);
        if self.is_fetching.get_value() {
            return;
        }
        self.is_fetching.set_value(true);
        spawn_local(async move {
            while self.is_outdated.get_value() {
                self.is_outdated.set_value(false);
                // A failure needs no notice: the event stream reports a lost connection.
                if let Ok(history) = http::json("GET", &self.path("moves"), Body::Empty).await {
                    self.history.set(history);
                }
            }
            self.is_fetching.set_value(false);
        });
    }

    /// Undoes the last move, if any.
    pub(crate) fn undo(self) {
        let has_moves = self.history.read_untracked().as_ref().is_some_and(|history| history.moves > 0);
        if self.is_undoing.get_untracked() || !has_moves {
            return;
        }
        self.is_undoing.set(true);
        spawn_local(async move {
            self.state.notice.set(http::send("POST", &self.path("back"), Body::Empty).await.err());
            self.is_undoing.set(false);
            self.refresh();
        });
    }

    fn path(self, route: &str) -> String {
        format!("/api/runs/{}/{route}", self.state.id.get_value())
    }
}
