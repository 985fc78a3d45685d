//! The session of a user-supplied lock. It talks to an adapter process instead of a store. If the adapter exits or
//! violates the protocol, the replica exits too, as if the lock library had crashed inside the replica.

use std::collections::BTreeSet;
use std::rc::Rc;

use domain::event::{Kind, Reply};
use domain::ids::At;
use domain::strategy::own::protocol::Loss;
use tokio::sync::{Notify, mpsc, oneshot};

use super::SessionConfig;
use crate::adapter::{Adapter, AdapterMessage, kill_all};
use crate::replica::context::{ReplicaContext, now};
use crate::text::shortened;
use crate::warden::processes;

struct AdapterCall {
    op: &'static str,
    line: String,
    answer: Box<dyn FnOnce(Reply)>,
}

impl AdapterCall {
    fn lock(&self) -> Option<String> {
        let request: serde_json::Value = serde_json::from_str(&self.line).ok()?;
        request["lock"].as_str().map(str::to_owned)
    }
}

/// A session with an adapter process. Dropping the session ends that process.
pub(in crate::replica) struct AdapterSession {
    requests: mpsc::UnboundedSender<AdapterCall>,
    cancels: Rc<Notify>,
}

impl AdapterSession {
    /// Starts the adapter of the lock `own/{lock}`. The returned receiver completes when the adapter has answered
    /// `hello`.
    pub(in crate::replica) fn start(
        context: Rc<ReplicaContext>,
        lock: String,
        spec: SessionConfig,
    ) -> (AdapterSession, oneshot::Receiver<()>) {
        let (requests, inbox) = mpsc::unbounded_channel();
        let (opened_sender, opened_receiver) = oneshot::channel();
        let cancels = Rc::new(Notify::new());
        let session = AdapterSession { requests, cancels: cancels.clone() };
        let hello = context.adapters.addresses.hello(&context.name, &context.session_name(&spec.name));
        session.call("hello", hello, move |_| _ = opened_sender.send(()));
        tokio::task::spawn_local(async move {
            let Some(program) = context.adapters.programs.get(&lock) else {
                crash(&context, "was not named with --lock")
            };
            let mut adapter = Adapter::start(program).unwrap_or_else(|failure| crash(&context, failure));
            serve(&context, &mut adapter, inbox, &cancels, &spec).await;
            let children = adapter.descendants();
            adapter.close().await;
            kill_all(
                children
                    .into_iter()
                    .filter(|(pid, started_at)| processes::started(*pid) == Some(*started_at))
                    .map(|(pid, _)| pid),
            );
        });
        (session, opened_receiver)
    }

    pub(in crate::replica) fn call(&self, op: &'static str, line: String, answer: impl FnOnce(Reply) + 'static) {
        // Ignore the result: the session's task keeps its receiver open until this handle is dropped.
        _ = self.requests.send(AdapterCall { op, line, answer: Box::new(answer) });
    }

    /// Asks the adapter to end the call that is under way, if there still is one.
    pub(in crate::replica) fn cancel(&self) {
        self.cancels.notify_one();
    }
}

async fn serve(
    context: &ReplicaContext,
    adapter: &mut Adapter,
    mut inbox: mpsc::UnboundedReceiver<AdapterCall>,
    cancels: &Notify,
    spec: &SessionConfig,
) {
    let mut pending_call = None::<AdapterCall>;
    let mut requested_locks = BTreeSet::new();
    // The losses since the latest answer. A library may report one many times.
    let mut reported_losses = BTreeSet::new();
    loop {
        let message = tokio::select! {
            biased;
            message = adapter.receive() => message.unwrap_or_else(|failure| crash(context, failure)),
            request = inbox.recv(), if pending_call.is_none() => {
                let Some(request) = request else { return };
                adapter.send(request.op, &request.line).await;
                requested_locks.extend(request.lock());
                pending_call = Some(request);
                continue;
            }
            () = cancels.notified() => {
                if pending_call.is_some() {
                    adapter.cancel().await;
                }
                continue;
            }
        };
        match message {
            AdapterMessage::Output(text) => _ = context.emit(Kind::AdapterOutput { text }),
            AdapterMessage::Lost(lock) => {
                // An adapter for one name may write anything here, such as its key in the store.
                let lock = lock.filter(|lock| requested_locks.contains(lock));
                if reported_losses.insert(lock.clone()) {
                    context.emit(Kind::AdapterOutput { text: Loss { lock }.line() });
                    (spec.on_lost)();
                }
            }
            AdapterMessage::Answer { line, answer } => {
                let Some(request) = pending_call.take() else { continue };
                if request.op == "hello" {
                    let text = shortened(&line, 300);
                    if answer.success != Some(true) {
                        crash(context, format!("did not accept hello: {text}"));
                    }
                    context.emit(Kind::AdapterOutput { text });
                }
                reported_losses.clear();
                (request.answer)(Reply::Adapter { line, valid_until: answer.valid_until_ms.map(to_lease_time) });
            }
        }
    }
}

/// Converts a Unix time reported by an adapter to the replica's lease clock. Ignores injected clock offsets, because
/// adapters read the machine's real clock.
fn to_lease_time(wall_ms: u64) -> At {
    // Read the lease clock first. If the process is paused between the two readings, the lease then gets shorter, not
    // longer.
    now().plus(wall_ms).minus(chrono::Utc::now().timestamp_millis().unsigned_abs())
}

fn crash(context: &ReplicaContext, failure: impl std::fmt::Display) -> ! {
    let text = format!("The adapter of {} {failure}.", context.name);
    context.emit(Kind::AdapterFailed { name: context.name.clone(), hangs: false, text: text.clone() });
    // Kill the adapters before closing their input. Otherwise they could release their locks, unlike in a real crash.
    kill_all(processes::descendants_of(std::process::id()));
    context.refuse(text)
}
