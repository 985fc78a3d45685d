//! `error_reply`: makes the store behind each link answer one of the adapter's next requests with an error. The step
//! ends at once. The fault is logged only if it strikes before `let_go` withdraws it. Of errors that last, only the
//! first is logged as a fault, because a client that retries without a pause would fill the log.

use domain::action::{LinkSet, StoreError};
use domain::event::Fault;

use crate::link::{Checkpoint, WaitingRequest};
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) fn run(
    env: &Environment,
    links: &LinkSet,
    error: StoreError,
    nth: Option<u64>,
    is_persistent: bool,
) -> Result<(), ActionError> {
    if env.state_watch.read(|run| run.adapters.profile.is_none()) {
        let text = "`error_reply` fails a request of an own lock's adapter; set strategy = \"own/NAME\", and name the \
                    adapter with --lock";
        return Err(ActionError::BadValue(text.to_owned()));
    }
    env.each_link(links, |replica, endpoint| {
        let mut checkpoint = env.links.checkpoint_on(replica, endpoint)?;
        let log_fault = env.instant_fault_logger(Fault::ErrorReply { replica: replica.to_owned(), endpoint, error });
        tokio::spawn(async move {
            if let Some(request) = request_to_fail(&mut checkpoint, error, nth).await {
                log_fault();
                request.answer_with(error);
            }
            while is_persistent && let Some(request) = checkpoint.find(|request| request.can_fail_with(error)).await {
                request.answer_with(error);
            }
        });
        Ok(())
    })
}

/// Waits for the request that gets the error: the first suitable one from the `nth` request on, or without `nth`, the
/// first suitable one that may write.
async fn request_to_fail(checkpoint: &mut Checkpoint, error: StoreError, nth: Option<u64>) -> Option<WaitingRequest> {
    for _ in 1..nth.unwrap_or(1) {
        checkpoint.find(|_| true).await?;
    }
    checkpoint.find(|request| request.can_fail_with(error) && (nth.is_some() || request.may_write)).await
}
