//! `cut`: makes the links block traffic in both directions. The bytes stay buffered until the action `heal`.

use domain::action::LinkSet;
use domain::event::Fault;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

use super::start_standbys;

pub(super) async fn run(env: &Environment, links: &LinkSet) -> Result<(), ActionError> {
    start_standbys(env, links).await?;
    env.each_link(links, |replica, endpoint| {
        env.links.cut(replica, endpoint)?;
        env.begin_fault(Fault::Cut { replica: replica.to_owned(), endpoint }, now_us(), None);
        Ok(())
    })
}
