//! `let_go`: makes the links deliver the messages that the action `hold` has buffered, and stop buffering. Without a
//! direction, it also withdraws an `error_reply` that has not struck.

use domain::action::{Direction, LinkSet};
use domain::event::Fault;

use crate::run::environment::Environment;
use crate::run::error::ActionError;

use super::{each_link_in_turn, start_standbys};

pub(super) async fn run(
    env: &Environment,
    links: &LinkSet,
    only_direction: Option<Direction>,
) -> Result<(), ActionError> {
    let directions = only_direction.map_or(vec![Direction::Request, Direction::Reply], |direction| vec![direction]);
    start_standbys(env, links).await?;
    each_link_in_turn(env, links, |replica, endpoint| {
        if only_direction.is_none() {
            env.links.close_checkpoint(replica, endpoint)?;
        }
        for &direction in &directions {
            let held = Fault::Hold { replica: replica.to_owned(), endpoint, direction };
            env.end_faults(|active| *active == held);
            env.links.let_go(replica, endpoint, direction)?;
        }
        Ok(())
    })
    .await
}
