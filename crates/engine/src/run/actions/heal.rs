//! `heal`: ends a network partition made by `cut`, and delivers the buffered bytes. With the option `drop`, it resets
//! the connections instead.

use domain::action::Links;
use domain::event::Fault;

use crate::run::environment::Environment;
use crate::run::error::ActError;

use super::start_pairs;

pub(super) async fn run(env: &Environment, links: &Links, drop: bool) -> Result<(), ActError> {
    start_pairs(env, links).await?;
    env.each_link(links, |replica, endpoint| {
        let what = Fault::Cut { replica: replica.to_owned(), endpoint };
        env.end_faults(|open| *open == what);
        env.links.heal(replica, endpoint, drop)
    })
}
