//! `hold`: makes the links buffer requests or replies until the action `let_go`.

use domain::action::{Direction, LinkSet};
use domain::event::Fault;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

use super::start_standbys;

pub(super) async fn run(
    env: &Environment,
    links: &LinkSet,
    direction: Direction,
    nth: Option<u64>,
) -> Result<(), ActionError> {
    if nth.is_some() && env.state_watch.read(|run| run.adapters.profile.is_none()) {
        let text = "`nth` counts the requests of an own lock's adapter; with a built-in strategy, advance to a gate \
                    such as `send:acquire` and hold from there";
        return Err(ActionError::BadValue(text.to_owned()));
    }
    start_standbys(env, links).await?;
    env.each_link(links, |replica, endpoint| {
        match nth {
            Some(nth) => env.links.hold_from(replica, endpoint, direction, nth)?,
            None => env.links.hold(replica, endpoint, direction)?,
        }
        env.begin_fault(Fault::Hold { replica: replica.to_owned(), endpoint, direction }, now_us(), None);
        Ok(())
    })
}
