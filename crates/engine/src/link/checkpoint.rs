//! Stops single requests on the links, so that a fault can delay one, fail it, or choose the order of several. A
//! waiting request blocks only its own connection. Whatever is dropped lets its requests pass, so none is left waiting.

use domain::action::StoreError;
use domain::ids::Endpoint;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::decoder::FallibleSpan;
use super::{Decoded, LinkId};

/// While this exists, each request on the adapter ports of some replicas waits here.
pub struct Checkpoint(mpsc::UnboundedReceiver<WaitingRequest>);

impl Checkpoint {
    pub(super) fn open() -> (CheckpointSender, Checkpoint) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (CheckpointSender(sender), Checkpoint(receiver))
    }

    /// Lets requests pass until one is wanted. Returns `None` if the links are gone.
    pub async fn find(&mut self, is_wanted: impl Fn(&WaitingRequest) -> bool) -> Option<WaitingRequest> {
        loop {
            let request = self.0.recv().await?;
            if is_wanted(&request) {
                return Some(request);
            }
        }
    }
}

/// A request that has not reached its store yet.
pub struct WaitingRequest {
    pub replica: String,
    pub endpoint: Endpoint,
    pub text: String,
    /// Also true for a request that the link cannot read, or that is pipelined with a write.
    pub may_write: bool,
    pub since: Instant,
    fallible_span: Option<FallibleSpan>,
    failure_sender: oneshot::Sender<InjectedFailure>,
    reply: PendingReply,
}

impl WaitingRequest {
    pub fn pass(self) -> PendingReply {
        self.reply
    }

    /// Resets the request's connection instead of forwarding the request.
    pub fn fail(self) {
        _ = self.failure_sender.send(InjectedFailure::Reset);
    }

    /// Whether a real store might answer this request with `error`, and the link can still keep it from running.
    pub fn can_fail_with(&self, error: StoreError) -> bool {
        self.fallible_span.as_ref().is_some_and(|target| target.command.can_fail_with(error))
    }

    /// Makes the store answer with `error` instead of running the request. A request that cannot get it passes.
    pub fn answer_with(self, error: StoreError) {
        if let Some(target) = self.fallible_span.filter(|target| target.command.can_fail_with(error)) {
            _ = self.failure_sender.send(InjectedFailure::Error(target, error));
        }
    }
}

pub(super) enum InjectedFailure {
    Reset,
    Error(FallibleSpan, StoreError),
}

/// The store's reply to a request. The end of the connection counts as a reply.
pub struct PendingReply(oneshot::Sender<()>);

impl PendingReply {
    pub async fn arrival(&mut self) {
        self.0.closed().await;
    }

    pub fn has_arrived(&self) -> bool {
        self.0.is_closed()
    }
}

/// The links' side of a checkpoint.
#[derive(Clone, Debug)]
pub(super) struct CheckpointSender(mpsc::UnboundedSender<WaitingRequest>);

/// The requests that one connection has sent to a checkpoint.
#[derive(Default)]
pub(super) struct StoppedRequests {
    /// One for each waiting request. It gets a value if the request fails, and is closed if the request may pass.
    pub(super) failures: Vec<oneshot::Receiver<InjectedFailure>>,
    /// By the number of the request. Dropping an entry announces its reply.
    unanswered: Vec<(u64, oneshot::Receiver<()>)>,
}

impl StoppedRequests {
    pub(super) fn send_to_checkpoint(
        &mut self,
        sender: &CheckpointSender,
        link: &LinkId,
        request: &Decoded,
        may_write: bool,
    ) {
        let (failure_sender, failure_receiver) = oneshot::channel();
        let (reply_sender, reply_receiver) = oneshot::channel();
        let waiting = WaitingRequest {
            replica: link.replica.clone(),
            endpoint: link.endpoint,
            text: request.text.clone(),
            may_write,
            since: Instant::now(),
            fallible_span: request.fallible_span.clone(),
            failure_sender,
            reply: PendingReply(reply_sender),
        };
        if sender.0.send(waiting).is_ok() {
            self.failures.push(failure_receiver);
            self.unanswered.push((request.nth, reply_receiver));
        }
    }

    pub(super) fn record_reply(&mut self, reply: &Decoded) {
        self.unanswered.retain(|(nth, _)| *nth != reply.nth);
    }
}
