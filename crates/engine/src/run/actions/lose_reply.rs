//! `lose_reply`: makes each link drop its next reply. The connection breaks with it, so the replica knows at once that
//! it will get no answer, but not whether its request took effect.

use domain::action::LinkSet;
use domain::event::Fault;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) fn run(env: &Environment, links: &LinkSet) -> Result<(), ActionError> {
    env.each_link(links, |replica, endpoint| {
        let fault = Fault::LoseReply { replica: replica.to_owned(), endpoint };
        let began_us = now_us();
        let has_happened = env.links.lose_reply(replica, endpoint)?;
        env.begin_fault(fault.clone(), began_us, None);
        env.end_fault_when(fault, has_happened);
        Ok(())
    })
}
