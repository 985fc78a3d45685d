//! `delay`: adds latency to all traffic through the selected links. A delay of 0 without jitter removes the latency.

use domain::action::LinkSet;
use domain::event::Fault;

use crate::clock::now_us;
use crate::link::Delay;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

use super::start_standbys;

pub(super) async fn run(env: &Environment, links: &LinkSet, ms: u64, jitter_ms: u64) -> Result<(), ActionError> {
    let seed = env.state().setup.seed;
    start_standbys(env, links).await?;
    env.each_link(links, |replica, endpoint| {
        env.end_faults(|active| match active {
            Fault::Delay { replica: delayed, endpoint: to, .. } => delayed == replica && *to == endpoint,
            _ => false,
        });
        env.links.delay(replica, endpoint, Delay { ms, jitter_ms, seed })?;
        if ms > 0 || jitter_ms > 0 {
            let fault = Fault::Delay { replica: replica.to_owned(), endpoint, ms, jitter_ms };
            env.begin_fault(fault, now_us(), None);
        }
        Ok(())
    })
}
