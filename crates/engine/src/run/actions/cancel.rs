//! `cancel`: cancels the running attempts of replicas. The attempts release the locks that they hold.

use crate::protocol::control::Control;
use crate::run::environment::Environment;
use crate::run::error::ActError;

pub(super) fn run(env: &Environment, names: &[String]) -> Result<(), ActError> {
    for name in names {
        env.check_not_gone(name)?;
        let has_attempt = env.state_watch.look(|state| {
            let replica = state.replicas.get(name);
            replica.is_some_and(|replica| replica.attempts.values().any(|attempt| attempt.progress.finished.is_none()))
        });
        if !has_attempt {
            return Err(ActError::NothingUnderWay { name: name.clone() });
        }
    }
    names.iter().try_for_each(|name| env.replicas.send_control(name, Control::Cancel))
}
