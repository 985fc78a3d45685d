//! `/lab/moves`: the link that plays a learner's moves again in a new live session.

use app::Page;
use app::run::data::MovesPage;
use app::stage::StageView;
use axum::extract::{Query, State};
use axum::response::{IntoResponse, Redirect};
use axum::routing::get;
use axum::{Form, Router};
use domain::action::Action;
use domain::setup::Setup;
use engine::run::move_list::{self, ListedMove};
use serde::Deserialize;

use super::App;
use super::learner::Learner;
use super::live::why_only_in_files;
use super::pages::{PageResult, not_opened, show};
use super::problem::ApiError;

pub fn router() -> Router<App> {
    Router::new().route("/lab/moves", get(moves).post(play_moves))
}

/// Whether this link would open. It is read exactly as a visitor's request is, so that no limit can be overlooked.
pub(super) fn can_replay(address: &str) -> bool {
    let Ok(uri) = address.parse() else { return false };
    Query::<MovesQuery>::try_from_uri(&uri).is_ok_and(|moves| moves.read().is_ok())
}

/// The URL parameters that describe a step-by-step session: its set-up and the learner's moves.
#[derive(Deserialize)]
struct MovesQuery {
    /// The set-up in the syntax of scenario files.
    #[serde(default)]
    setup: String,
    #[serde(rename = "do", default)]
    moves: String,
    /// The view of the stage. An unknown one is ignored.
    #[serde(default)]
    view: String,
}

impl MovesQuery {
    fn read(&self) -> Result<(Setup, Vec<Action>), ApiError> {
        let (setup, actions) =
            move_list::parse_address(&self.setup, &self.moves).map_err(|error| ApiError::Bad(error.to_string()))?;
        match actions.iter().find_map(why_only_in_files) {
            Some(why) => Err(ApiError::Bad(why.to_owned())),
            None => Ok((setup, actions)),
        }
    }

    fn read_for(&self, app: &App) -> Result<(Setup, Vec<Action>), ApiError> {
        let (setup, actions) = self.read()?;
        app.sessions.check(&setup, &actions)?;
        Ok((setup, actions))
    }
}

/// Asks for confirmation before replaying a step-by-step session from a URL, because that ends the current session.
async fn moves(State(app): State<App>, Query(query): Query<MovesQuery>) -> PageResult {
    let (_, actions) = query.read_for(&app)?;
    let moves = actions.iter().filter(|action| !matches!(action, Action::PassTime { .. }));
    let lines = moves.map(move_list::short_form).collect();
    Ok(show(Page::Moves(MovesPage { setup: query.setup, moves: query.moves, view: query.view, lines })))
}

/// Starts a new live session and replays the learner's moves that the form lists. The learner's previous session is
/// saved as a run.
async fn play_moves(State(app): State<App>, learner: Learner, Form(form): Form<MovesQuery>) -> PageResult {
    let (setup, actions) = form.read_for(&app)?;
    // Use a separate task, so that the replay finishes even if the client disconnects.
    let sessions = app.sessions.clone();
    let change = tokio::spawn(async move {
        let live = sessions.replace(&learner.0, setup).await?;
        tokio::spawn(async move { live.play(actions.into_iter().map(ListedMove::listed).collect()).await });
        Ok(())
    });
    if let Err(error) = change.await.map_err(ApiError::lab)? {
        let fields = [("setup", &*form.setup), ("do", &form.moves), ("view", &form.view)];
        return Ok(not_opened(&app, error, "/lab/moves", &fields));
    }

    Ok(Redirect::to(&StageView::link(StageView::named(&form.view), "/lab")).into_response())
}
