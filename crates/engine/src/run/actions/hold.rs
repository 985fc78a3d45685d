//! `hold`: makes the links buffer requests or replies until the action `let_go`.

use locks::action::{Direction, Links};
use locks::event::Fault;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActError;

use super::start_pairs;

pub(super) async fn run(env: &Environment, links: &Links, direction: Direction) -> Result<(), ActError> {
    start_pairs(env, links).await?;
    env.each_link(links, |replica, endpoint| {
        env.links.hold(replica, endpoint, direction)?;
        env.begin_fault(Fault::Hold { replica: replica.to_owned(), endpoint, direction }, now_us(), None);
        Ok(())
    })
}
