//! Proxies one connection: connects to the upstream and forwards bytes in both directions until both have ended. Each
//! round of forwarding holds a read lock on the fault rules and never awaits. Changing the rules takes the write lock,
//! so a fault takes effect between two rounds, never during one.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use domain::action::Direction;
use domain::ids::Endpoint;
use tokio::net::TcpStream;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{sleep, timeout};

use super::checkpoint::{InjectedFailure, StoppedRequests};
use super::decoder::{Decoded, Decoder};
use super::error_reply::ReplyEditor;
use super::flow::{FlowBuffer, FlowStep, StreamEnd};
use super::rules::{HeldDirections, LinkRules};
use super::sniffer::Sniffer;
use super::socket::{Socket, Upstream};
use super::{ForwardedMessage, LinkId, Reporter};
use crate::clock::now_us;
use crate::protocol::session::SessionName;

/// The timeout for connecting to a store or the bank. Both are expected on this machine or the local network.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the link waits for a last reply after the replica has sent FIN. Giving up is safe: replicas never
/// half-close, so nobody would read that reply. Without this limit, every retry against a paused store would leave a
/// connection open.
const LAST_REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// If a connection closes before its request is done, etcd drops the request, and ZooKeeper drops the reply. If a late
/// request and its FIN arrived together, chance would decide whether the request takes effect, or whether its reply uses
/// up a `lose_reply`. So the FIN waits for the reply, for at most this long.
const FIN_DELAY_LIMIT_US: u64 = 1_000_000;
const FIN_POLL_INTERVAL_US: u64 = 5000;

/// Identifies a connection by two numbers, each counted from 1.
#[derive(Clone, Copy)]
pub(super) struct ConnectionNumber {
    /// The connection's number within its link. It seeds the jitter, so delays do not depend on the order in which
    /// different replicas connect.
    pub(super) on_link: u64,
    /// The connection's number across all links, as reported in `ForwardedMessage`.
    pub(super) overall: u64,
}

/// A guard that counts one connection as possibly having more requests to forward. Dropping it decrements the count.
pub(super) struct ActiveConnection(Rc<watch::Sender<usize>>);

impl ActiveConnection {
    pub(super) fn begin(count: &Rc<watch::Sender<usize>>) -> ActiveConnection {
        count.send_modify(|count| *count += 1);
        ActiveConnection(count.clone())
    }
}

impl Drop for ActiveConnection {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

/// The connection is broken: both directions end, and the replica's side must be reset.
struct ConnectionBroken;

/// What the forwarding loop does after one round of reading and writing.
enum AfterRound {
    /// This direction has ended. The other direction may still be open.
    Done,
    /// Requests wait at a checkpoint, so nothing was forwarded.
    Stopped,
    Wait(WakeCondition),
}

#[derive(Default)]
struct WakeCondition {
    readable: bool,
    writable: bool,
    until_us: Option<u64>,
}

struct ProxiedConnection {
    replica: Socket,
    upstream: Socket,
    resets_at_accept: u64,
    number: ConnectionNumber,
    id: LinkId,
    reporter: Reporter,
    splitter: RefCell<MessageSplitter>,
    /// Decodes the traffic of a user-supplied lock's adapter. `None` on all other connections.
    decoder: Option<RefCell<Decoder>>,
    stopped_requests: RefCell<StoppedRequests>,
    /// Set once a request has been made to fail with an error.
    editor: RefCell<Option<ReplyEditor>>,
    /// Whether the next byte from the store is known to begin a message.
    is_between_replies: watch::Sender<bool>,
    /// Notified when the replica's FIN has been passed on.
    replica_closed: Notify,
    /// When the last bytes of a request were forwarded.
    last_request_us: Cell<u64>,
}

/// Detects message boundaries: a new message begins whenever the traffic changes direction.
struct MessageSplitter {
    last_direction: Option<Direction>,
    sniffer: Sniffer,
}

pub(super) async fn serve(
    replica: TcpStream,
    number: ConnectionNumber,
    id: LinkId,
    upstream: impl Fn() -> Option<Upstream>,
    mut rules: watch::Receiver<LinkRules>,
    reporter: Reporter,
    active_connections: ActiveConnection,
) {
    let resets_at_accept = rules.borrow().resets;
    let Ok(replica) = Socket::tcp(replica) else { return };
    // During a network partition, the replica gets no answer, not even a refused connection.
    let healed = rules.wait_for(|rules| !rules.cut || !rules.is_alive(resets_at_accept)).await;
    if !healed.is_ok_and(|rules| rules.is_alive(resets_at_accept)) {
        return replica.reset();
    }
    let connected = match upstream() {
        Some(upstream) => {
            timeout(CONNECT_TIMEOUT, Socket::connect(&upstream)).await.unwrap_or_else(|limit| Err(limit.into()))
        }
        None => Err(io::ErrorKind::NotFound.into()),
    };
    let upstream = match connected {
        Ok(upstream) => upstream,
        Err(error) => {
            tracing::debug!(replica = %id.replica, endpoint = %id.endpoint, %error, "no upstream");
            return replica.reset();
        }
    };
    let splitter = RefCell::new(MessageSplitter { last_direction: None, sniffer: Sniffer::new(id.endpoint) });
    let replica_closed = Notify::new();
    let decoder = reporter.adapter_requests.clone().map(|counter| RefCell::new(Decoder::new(id.endpoint, counter)));
    let stopped_requests = RefCell::default();
    let connection = ProxiedConnection {
        replica,
        upstream,
        resets_at_accept,
        number,
        id,
        reporter,
        splitter,
        decoder,
        stopped_requests,
        editor: RefCell::default(),
        is_between_replies: watch::Sender::new(true),
        replica_closed,
        last_request_us: Cell::new(0),
    };
    let requests = async {
        let result = connection.pump(Direction::Request, rules.clone()).await;
        drop(active_connections);
        result
    };
    let both_directions = async { tokio::try_join!(requests, connection.pump(Direction::Reply, rules.clone())) };
    let result = tokio::select! {
        result = both_directions => result.map(|_| ()),
        () = connection.wait_until_abandoned(rules.clone()) => Err(ConnectionBroken),
    };
    if let Err(ConnectionBroken) = result {
        connection.replica.reset();
    }
}

impl ProxiedConnection {
    async fn pump(&self, direction: Direction, mut rules: watch::Receiver<LinkRules>) -> Result<(), ConnectionBroken> {
        let (source, target) = match direction {
            Direction::Request => (&self.replica, &self.upstream),
            Direction::Reply => (&self.upstream, &self.replica),
        };
        let mut flow = FlowBuffer::new(self.number.on_link, direction);
        let mut buffer = vec![0; 16 << 10];
        let mut was_stopped = false;
        loop {
            let (step, should_watch) = {
                let rules = rules.borrow_and_update();
                if !rules.is_alive(self.resets_at_accept) {
                    return Err(ConnectionBroken);
                }
                // What a checkpoint has let pass must not wait for the request behind it.
                if !std::mem::take(&mut was_stopped) {
                    self.read(direction, source, &mut flow, &mut buffer, &rules);
                }
                let step = self.forward(direction, target, &mut flow, &rules)?;
                (step, flow.should_watch(&rules))
            };
            if let (Direction::Reply, Some(decoder)) = (direction, &self.decoder) {
                self.is_between_replies.send_replace(flow.is_empty() && decoder.borrow().is_between_replies());
            }
            let wait = match step {
                AfterRound::Done => return Ok(()),
                AfterRound::Stopped => {
                    self.wait_at_checkpoint(&mut flow, &mut rules).await?;
                    was_stopped = true;
                    continue;
                }
                AfterRound::Wait(wait) => wait,
            };
            tokio::select! {
                changed = rules.changed() => changed.map_err(|_| ConnectionBroken)?,
                _ = source.readable(), if wait.readable => {}
                _ = source.readable(), if should_watch => flow.note_waiting(now_us()),
                _ = target.writable(), if wait.writable => {}
                _ = sleep_until_us(wait.until_us), if wait.until_us.is_some() => {}
            }
        }
    }

    async fn wait_at_checkpoint(
        &self,
        flow: &mut FlowBuffer,
        rules: &mut watch::Receiver<LinkRules>,
    ) -> Result<(), ConnectionBroken> {
        let failures = std::mem::take(&mut self.stopped_requests.borrow_mut().failures);
        for failure in failures {
            tokio::select! {
                done = self.apply_checkpoint_result(failure, flow) => done?,
                _ = rules.wait_for(|rules| !rules.is_alive(self.resets_at_accept)) => return Err(ConnectionBroken),
            }
        }
        Ok(())
    }

    /// Carries out what the checkpoint decides about one request.
    async fn apply_checkpoint_result(
        &self,
        failure: oneshot::Receiver<InjectedFailure>,
        flow: &mut FlowBuffer,
    ) -> Result<(), ConnectionBroken> {
        let Ok(failure) = failure.await else { return Ok(()) };
        let InjectedFailure::Error(target, error) = failure else { return Err(ConnectionBroken) };
        self.is_between_replies.subscribe().wait_for(|is_between| *is_between).await.map_err(|_| ConnectionBroken)?;
        self.editor.borrow_mut().get_or_insert_with(|| ReplyEditor::new(self.id.endpoint));
        flow.replace(target.bytes, &target.command.substitute(error));
        Ok(())
    }

    /// Reads once, if the faults allow it.
    fn read(&self, direction: Direction, source: &Socket, flow: &mut FlowBuffer, buffer: &mut [u8], rules: &LinkRules) {
        if flow.may_read(rules) {
            match source.try_read(buffer) {
                Ok(0) => flow.push_end(StreamEnd::Fin, now_us(), rules),
                Ok(count) if direction == Direction::Request => {
                    self.splitter.borrow_mut().sniffer.feed(&buffer[..count]);
                    flow.push(&buffer[..count], now_us(), rules);
                    self.decode(direction, &buffer[..count], now_us(), flow, rules);
                }
                Ok(count) => {
                    let edited = self.editor.borrow_mut().as_mut().map(|editor| editor.edit(&buffer[..count]));
                    let bytes = edited.as_deref().unwrap_or(&buffer[..count]);
                    if !bytes.is_empty() {
                        flow.push(bytes, now_us(), rules);
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => flow.note_empty(),
                Err(_) => flow.push_end(StreamEnd::Reset, now_us(), rules),
            }
        }
    }

    /// Forwards all bytes that no fault holds back.
    fn forward(
        &self,
        direction: Direction,
        target: &Socket,
        flow: &mut FlowBuffer,
        rules: &LinkRules,
    ) -> Result<AfterRound, ConnectionBroken> {
        if direction == Direction::Request && !self.stopped_requests.borrow().failures.is_empty() {
            return Ok(AfterRound::Stopped);
        }
        let ignores_hold = self.decoder.as_ref().is_some_and(|decoder| !decoder.borrow().has_held_request());
        let rules = if ignores_hold { &LinkRules { hold: HeldDirections::default(), ..rules.clone() } } else { rules };
        let mut wait = WakeCondition::default();
        loop {
            let now_us = now_us();
            match flow.next(now_us, rules) {
                FlowStep::Nothing => break,
                FlowStep::At(due_us) => {
                    wait.until_us = Some(due_us);
                    break;
                }
                FlowStep::Bytes(_) if direction == Direction::Reply && self.loses_reply(rules) => {
                    return Err(ConnectionBroken);
                }
                FlowStep::Bytes(bytes) => match target.try_write(bytes) {
                    Ok(count) => {
                        match direction {
                            Direction::Request => self.last_request_us.set(now_us),
                            Direction::Reply => self.decode(direction, &bytes[..count], now_us, flow, rules),
                        }
                        let kept_us = flow.consume(count, now_us);
                        self.report(direction, now_us, kept_us);
                    }
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                        wait.writable = true;
                        break;
                    }
                    // The target no longer accepts writes. Keep the other direction open, to deliver what the target
                    // has already sent.
                    Err(_) => return Ok(AfterRound::Done),
                },
                FlowStep::End(StreamEnd::Fin) if direction == Direction::Request && self.delays_fin(now_us) => {
                    wait.until_us = Some(now_us + FIN_POLL_INTERVAL_US);
                    break;
                }
                FlowStep::End(StreamEnd::Fin) => {
                    // Ignore the error: shutting down the write side fails only if the peer is already gone.
                    target.finish().unwrap_or_default();
                    if direction == Direction::Request {
                        self.replica_closed.notify_one();
                    }
                    return Ok(AfterRound::Done);
                }
                FlowStep::End(StreamEnd::Reset) => return Err(ConnectionBroken),
            }
        }
        wait.readable = flow.may_read(rules);
        Ok(AfterRound::Wait(wait))
    }

    /// Whether etcd or ZooKeeper has yet to answer a request of one of the lab's own replicas.
    fn delays_fin(&self, now_us: u64) -> bool {
        matches!(self.id.endpoint, Endpoint::Etcd | Endpoint::ZooKeeper)
            && self.decoder.is_none()
            && self.splitter.borrow().last_direction == Some(Direction::Request)
            && now_us < self.last_request_us.get() + FIN_DELAY_LIMIT_US
    }

    /// Uses up the link's order to lose a reply, if this connection works for a schedule. On an adapter's connection,
    /// the order catches the same requests as a hold.
    fn loses_reply(&self, rules: &LinkRules) -> bool {
        let Some(loss) = rules.reply_loss.as_ref().filter(|loss| !*loss.has_happened.borrow()) else { return false };
        let has_held_request = match &self.decoder {
            Some(decoder) => decoder.borrow().has_held_request(),
            None => {
                let name = self.splitter.borrow().sniffer.session().and_then(|name| name.parse::<SessionName>().ok());
                name.is_some_and(|name| name.session.contains('/'))
            }
        };
        has_held_request && !loss.has_happened.send_replace(true)
    }

    /// Completes when the link should give up the connection. After the replica closes its side, waits for
    /// `LAST_REPLY_TIMEOUT` plus any injected delay. If a fault is then blocking replies, the wait restarts when the
    /// fault ends.
    async fn wait_until_abandoned(&self, mut rules: watch::Receiver<LinkRules>) {
        self.replica_closed.notified().await;
        let replies_pass = |rules: &LinkRules| rules.may_pass(Direction::Reply);
        while let Ok(injected_delay) = rules.wait_for(replies_pass).await.map(|rules| rules.delay.longest()) {
            sleep(LAST_REPLY_TIMEOUT + injected_delay).await;
            if replies_pass(&rules.borrow()) {
                return;
            }
        }
    }

    /// Reports the start of a new message if the traffic has changed direction. Take the timestamp `at_us` before
    /// forwarding the bytes, so that it is earlier than any reaction to the message.
    fn report(&self, direction: Direction, at_us: u64, kept_us: u64) {
        let last = self.splitter.borrow_mut().last_direction.replace(direction);
        if last != Some(direction) && self.decoder.is_none() {
            self.send_report(direction, at_us, kept_us, None);
        }
    }

    /// Reports the messages that `bytes` complete. As for [`Self::report`], take `at_us` before forwarding them.
    fn decode(&self, direction: Direction, bytes: &[u8], at_us: u64, flow: &FlowBuffer, rules: &LinkRules) {
        let Some(decoder) = &self.decoder else { return };
        let mut decoder = decoder.borrow_mut();
        let mut stopped_requests = self.stopped_requests.borrow_mut();
        for mut message in decoder.feed(direction, bytes, rules) {
            message.fallible_span.take_if(|target| !flow.has_all_from(target.bytes.start));
            match (direction, &rules.checkpoint) {
                (Direction::Request, Some(sender)) => {
                    stopped_requests.send_to_checkpoint(sender, &self.id, &message, decoder.has_held_request())
                }
                (Direction::Request, None) => {}
                (Direction::Reply, _) => stopped_requests.record_reply(&message),
            }
            self.send_report(direction, at_us, 0, Some(message));
        }
    }

    fn send_report(&self, direction: Direction, at_us: u64, kept_us: u64, decoded: Option<Decoded>) {
        let (LinkId { replica, endpoint }, connection) = (self.id.clone(), self.number.overall);
        let session = self.splitter.borrow().sniffer.session().map(str::to_owned);
        // Ignore a failed send: the receiver may be gone.
        _ = self.reporter.sender.send(ForwardedMessage {
            replica,
            endpoint,
            session,
            connection,
            direction,
            at_us,
            kept_us,
            decoded,
        });
    }
}

async fn sleep_until_us(until_us: Option<u64>) {
    if let Some(until_us) = until_us {
        sleep(Duration::from_micros(until_us.saturating_sub(now_us()))).await;
    }
}
