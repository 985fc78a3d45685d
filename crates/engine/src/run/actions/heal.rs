//! `heal`: ends a network partition made by `cut`, and delivers the buffered bytes. With the option `drop`, it resets
//! the connections instead.

use domain::action::LinkSet;
use domain::event::Fault;

use crate::run::environment::Environment;
use crate::run::error::ActionError;

use super::{each_link_in_turn, start_standbys};

pub(super) async fn run(env: &Environment, links: &LinkSet, drop: bool) -> Result<(), ActionError> {
    start_standbys(env, links).await?;
    let heal = |replica: &str, endpoint| {
        let fault = Fault::Cut { replica: replica.to_owned(), endpoint };
        env.end_faults(|active| *active == fault);
        env.links.heal(replica, endpoint, drop)
    };
    if drop { env.each_link(links, heal) } else { each_link_in_turn(env, links, heal).await }
}
