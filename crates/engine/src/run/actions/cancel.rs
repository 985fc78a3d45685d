//! `cancel`: cancels the running attempts of replicas. The attempts release the locks that they hold.

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    names.iter().try_for_each(|name| env.replicas.send_control(name, ControlMessage::Cancel))
}
