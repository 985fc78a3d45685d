//! Links are TCP proxies on 127.0.0.1, one per replica and endpoint. Every connection from a replica to a store or the
//! bank goes through one. A link does only what a real network could do: it never changes or reorders bytes, and drops
//! them only with their connection. The one exception is `error_reply`, which stands for a fault of the store.
//!
//! | file | responsibility |
//! |---|---|
//! | `rules`, `delay` | the faults in force, as plain values |
//! | `flow` | the queue of one direction of a connection, without I/O or clock |
//! | `sniffer` | finds out which session a connection belongs to |
//! | `decoder` | reads the commands of own locks' adapters |
//! | `checkpoint` | stops single requests |
//! | `error_reply` | makes the store answer a stopped request with an error |
//! | `pump`, `socket` | reads and writes the sockets |
//! | `thread` | the thread that all links run on |
//!
//! Control calls such as [`Links::cut`] do not wait for the link thread. They update the fault rules under the same
//! lock that the forwarding loop takes. So a fault is active when the call returns, even if the thread is busy.

mod checkpoint;
mod decoder;
mod delay;
mod error_reply;
mod flow;
mod pump;
mod rules;
mod sniffer;
mod socket;
mod thread;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;

use domain::action::Direction;
use domain::ids::Endpoint;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

pub use checkpoint::{Checkpoint, PendingReply, WaitingRequest};
pub use decoder::Decoded;
use decoder::RequestCounter;
pub use decoder::redis_scripts::script_run_by;
pub use delay::Delay;
use rules::ReplyLoss;
pub use rules::{HeldDirections, LinkRules};
pub use socket::Upstream;
use thread::{NewLink, Upstreams};

/// Reports that a link has begun to forward a request or reply. A new message begins with the first byte of a
/// connection, and whenever the traffic changes direction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForwardedMessage {
    /// The replica whose traffic the link forwards.
    pub replica: String,
    pub endpoint: Endpoint,
    /// The name that the replica gave this connection, as in Postgres' `application_name`. `None` until the link has
    /// seen the name in the traffic.
    pub session: Option<String>,
    /// The connection's number, counted from 1 across all links of a run.
    pub connection: u64,
    pub direction: Direction,
    /// The time just before the message's first byte was forwarded, in microseconds of the machine's monotonic clock.
    pub at_us: u64,
    /// How long the link delayed the message, in microseconds.
    pub kept_us: u64,
    /// The message as text. Set only for connections of a user-supplied lock's adapter, on which the link decodes
    /// every command and reply.
    pub decoded: Option<Decoded>,
}

#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    #[error("cannot start the thread that proxies the replicas' connections: {0}")]
    Start(#[source] io::Error),
    #[error("cannot open a port for the proxy from {replica} to {endpoint}: {source}")]
    Bind { replica: String, endpoint: Endpoint, source: io::Error },
    #[error("there is no proxy from {replica} to {endpoint}")]
    Unknown { replica: String, endpoint: Endpoint },
    #[error("the thread that proxies the replicas' connections has ended")]
    Ended,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LinkId {
    replica: String,
    endpoint: Endpoint,
}

/// Reports each message that a link has forwarded.
#[derive(Clone)]
struct Reporter {
    sender: mpsc::UnboundedSender<ForwardedMessage>,
    /// Set on a port for adapters, whose traffic is decoded.
    adapter_requests: Option<RequestCounter>,
}

struct Link {
    /// A second listening port, for the adapters of user-supplied locks. The same faults apply to it. Opened on demand.
    adapter_port: Option<u16>,
    adapter_requests: RequestCounter,
    port: u16,
    rules: watch::Sender<LinkRules>,
    /// The number of connections on which the link may still have requests to forward.
    active_connections: watch::Receiver<usize>,
}

/// The links of one run. Cheap to clone. When the last clone is dropped, all ports and connections are closed.
#[derive(Clone)]
pub struct Links {
    links: Arc<Mutex<BTreeMap<LinkId, Link>>>,
    upstreams: Upstreams,
    new_links: mpsc::UnboundedSender<NewLink>,
}

impl Links {
    /// Starts the thread that runs all links. `upstream` maps each endpoint to the address that its links forward
    /// to.
    pub fn start(
        upstream: impl Fn(Endpoint) -> Upstream,
        message_sender: mpsc::UnboundedSender<ForwardedMessage>,
    ) -> Result<Links, LinkError> {
        let upstreams = Endpoint::of_replicas().map(|endpoint| (endpoint, upstream(endpoint))).collect();
        let upstreams = Arc::new(Mutex::new(upstreams));
        let (new_links, receiver) = mpsc::unbounded_channel();
        thread::start(receiver, upstreams.clone(), message_sender)?;
        Ok(Links { links: Arc::default(), upstreams, new_links })
    }

    /// Opens a replica's links, one per endpoint, and returns their ports on 127.0.0.1. Existing links are reused,
    /// so their faults stay in force when a replica restarts.
    pub fn add(&self, replica: &str) -> Result<BTreeMap<Endpoint, u16>, LinkError> {
        let mut links = self.links.lock();
        let mut ports = BTreeMap::new();
        for endpoint in Endpoint::of_replicas().chain(Endpoint::COORDINATORS).chain([Endpoint::Other]) {
            let id = LinkId { replica: replica.to_owned(), endpoint };
            ports.insert(endpoint, self.open_if_missing(&mut links, id)?);
        }
        Ok(ports)
    }

    /// Opens a second port on each of a replica's links to a store, for the adapters of user-supplied locks. Traffic
    /// on these ports is decoded.
    pub fn add_adapter_ports(&self, replica: &str) -> Result<BTreeMap<Endpoint, u16>, LinkError> {
        let mut ports = BTreeMap::new();
        for (id, link) in
            self.links.lock().iter_mut().filter(|(id, _)| id.replica == replica && id.endpoint != Endpoint::Bank)
        {
            if link.adapter_port.is_none() {
                let counter = Some(link.adapter_requests.clone());
                link.adapter_port = Some(self.listen(id, link.rules.subscribe(), watch::Sender::new(0), counter)?);
            }
            ports.extend(link.adapter_port.map(|port| (id.endpoint, port)));
        }
        Ok(ports)
    }

    /// Returns the link's port.
    fn open_if_missing(&self, links: &mut BTreeMap<LinkId, Link>, id: LinkId) -> Result<u16, LinkError> {
        if let Some(link) = links.get(&id) {
            return Ok(link.port);
        }

        let (rules, receiver) = watch::channel(LinkRules::default());
        let (count, active_connections) = watch::channel(0);
        let port = self.listen(&id, receiver, count, None)?;
        let adapter_requests = RequestCounter::default();
        links.insert(id, Link { port, adapter_port: None, adapter_requests, rules, active_connections });
        Ok(port)
    }

    fn listen(
        &self,
        id: &LinkId,
        rules: watch::Receiver<LinkRules>,
        active_connections: watch::Sender<usize>,
        adapter_requests: Option<RequestCounter>,
    ) -> Result<u16, LinkError> {
        let bind = || {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
            listener.set_nonblocking(true)?;
            let port = listener.local_addr()?.port();
            Ok((listener, port))
        };
        let (listener, port) =
            bind().map_err(|source| LinkError::Bind { replica: id.replica.clone(), endpoint: id.endpoint, source })?;
        self.new_links
            .send(NewLink { id: id.clone(), listener, rules, active_connections, adapter_requests })
            .map_err(|_| LinkError::Ended)?;
        Ok(port)
    }

    /// Waits until the links have forwarded everything that a replica sent before it exited. Skips links on which a
    /// fault blocks requests. A `delay` fault prolongs the wait, so the caller should apply a timeout.
    pub async fn wait_until_delivered(&self, replica: &str) {
        let links: Vec<_> = {
            let links = self.links.lock();
            let of_replica = links.iter().filter(|(id, _)| id.replica == replica);
            of_replica.map(|(_, link)| (link.rules.subscribe(), link.active_connections.clone())).collect()
        };
        for (mut rules, mut active_connections) in links {
            // Ignore errors from `wait_for`. They mean that the link was closed, so there is nothing left to wait for.
            tokio::select! {
                _ = active_connections.wait_for(|count| *count == 0) => {}
                _ = rules.wait_for(|rules| !rules.may_pass(Direction::Request)) => {}
            }
        }
    }

    /// Closes the links of a replica and resets its connections.
    pub fn remove(&self, replica: &str) {
        self.links.lock().retain(|id, link| {
            let is_kept = id.replica != replica;
            if !is_kept {
                link.rules.send_modify(|rules| rules.closed = true);
            }
            is_kept
        });
    }

    /// Simulates a network partition: the link stops reading both sockets, so bytes and FIN wait in the kernel. New
    /// connections are accepted but get no answer.
    pub fn cut(&self, replica: &str, endpoint: Endpoint) -> Result<(), LinkError> {
        self.update_rules(replica, endpoint, |rules| rules.cut = true)
    }

    /// Ends the partition that [`Links::cut`] began, and delivers the buffered bytes. If `drop` is set, resets the
    /// connections instead. Does nothing if there is no partition.
    pub fn heal(&self, replica: &str, endpoint: Endpoint, drop: bool) -> Result<(), LinkError> {
        self.update_rules(replica, endpoint, |rules| {
            if std::mem::take(&mut rules.cut) && drop {
                rules.resets += 1;
            }
        })
    }

    /// Delays all bytes read from now on, in both directions. Pass `Delay::default()` to remove the delay. Bytes that
    /// are already queued keep their old delay.
    pub fn delay(&self, replica: &str, endpoint: Endpoint, delay: Delay) -> Result<(), LinkError> {
        self.update_rules(replica, endpoint, |rules| rules.delay = delay)
    }

    /// Lifts the delays of the links to some endpoints, and puts those of the others back in force.
    pub fn lift_delays(&self, is_lifted: impl Fn(Endpoint) -> bool) {
        for (id, link) in self.links.lock().iter() {
            link.rules.send_modify(|rules| rules.is_delay_lifted = is_lifted(id.endpoint));
        }
    }

    /// Buffers all traffic in `direction` until `let_go` is called.
    pub fn hold(&self, replica: &str, endpoint: Endpoint, direction: Direction) -> Result<(), LinkError> {
        self.update_rules(replica, endpoint, |rules| rules.hold.set(direction, true))
    }

    /// Like [`Links::hold`], but adapters may first send `nth - 1` more requests on this link, and get their replies.
    pub fn hold_from(
        &self,
        replica: &str,
        endpoint: Endpoint,
        direction: Direction,
        nth: u64,
    ) -> Result<(), LinkError> {
        let id = LinkId { replica: replica.to_owned(), endpoint };
        let total = self.links.lock().get(&id).map_or(0, |link| link.adapter_requests.total());
        self.update_rules(replica, endpoint, |rules| {
            rules.hold.set(direction, true);
            rules.first_held_request = Some(total + nth);
        })
    }

    /// Undoes [`Links::hold`]: delivers the bytes buffered in `direction` and resumes forwarding.
    pub fn let_go(&self, replica: &str, endpoint: Endpoint, direction: Direction) -> Result<(), LinkError> {
        self.update_rules(replica, endpoint, |rules| {
            rules.hold.set(direction, false);
            if rules.hold == HeldDirections::default() {
                rules.first_held_request = None;
            }
        })
    }

    /// Stops each request on the adapter ports of these replicas, until the returned value is dropped.
    pub fn checkpoint(&self, replicas: &[String]) -> Checkpoint {
        let (sender, checkpoint) = Checkpoint::open();
        for (_, link) in self.links.lock().iter().filter(|(id, _)| replicas.contains(&id.replica)) {
            link.rules.send_modify(|rules| rules.checkpoint = Some(sender.clone()));
        }
        checkpoint
    }

    /// Like [`Links::checkpoint`], for one link.
    pub fn checkpoint_on(&self, replica: &str, endpoint: Endpoint) -> Result<Checkpoint, LinkError> {
        let (sender, checkpoint) = Checkpoint::open();
        self.update_rules(replica, endpoint, |rules| rules.checkpoint = Some(sender))?;
        Ok(checkpoint)
    }

    /// Sends no more requests of this link to its checkpoint.
    pub fn close_checkpoint(&self, replica: &str, endpoint: Endpoint) -> Result<(), LinkError> {
        self.update_rules(replica, endpoint, |rules| rules.checkpoint = None)
    }

    /// Drops the next reply to a command or an effect, and resets its connection. The returned value then turns true.
    pub fn lose_reply(&self, replica: &str, endpoint: Endpoint) -> Result<watch::Receiver<bool>, LinkError> {
        let (has_happened, receiver) = watch::channel(false);
        self.update_rules(replica, endpoint, |rules| rules.reply_loss = Some(ReplyLoss { has_happened }))?;
        Ok(receiver)
    }

    /// Resets every replica's connections to `endpoint`. Faults stay in force.
    pub fn reset(&self, endpoint: Endpoint) {
        for (_, link) in self.links.lock().iter().filter(|(id, _)| id.endpoint == endpoint) {
            link.rules.send_modify(|rules| rules.resets += 1);
        }
    }

    /// Removes all faults from a link and resets its connections. Does nothing if there is no such link.
    pub fn clear_faults(&self, replica: &str, endpoint: Endpoint) {
        let id = LinkId { replica: replica.to_owned(), endpoint };
        if let Some(link) = self.links.lock().get(&id) {
            link.rules.send_modify(|rules| *rules = LinkRules { resets: rules.resets + 1, ..LinkRules::default() });
        }
    }

    /// Sets the address that new connections to `endpoint` are forwarded to.
    pub fn set_upstream(&self, endpoint: Endpoint, upstream: Upstream) {
        self.upstreams.lock().insert(endpoint, upstream);
    }

    /// The faults in force between `replica` and `endpoint`. `None` if there is no link between them.
    pub fn rules(&self, replica: &str, endpoint: Endpoint) -> Option<LinkRules> {
        let id = LinkId { replica: replica.to_owned(), endpoint };
        self.links.lock().get(&id).map(|link| link.rules.borrow().clone())
    }

    /// Whether bytes get through in both directions, possibly with a delay.
    pub fn passes(&self, replica: &str, endpoint: Endpoint) -> bool {
        let passes = |rules: LinkRules| rules.may_pass(Direction::Request) && rules.may_pass(Direction::Reply);
        self.rules(replica, endpoint).is_some_and(passes)
    }

    /// Opens or reuses the link through which a standby replicates from its primary, and returns the link's port. The
    /// link is registered under the primary's name, such as `redis-1`.
    pub fn add_replication(&self, endpoint: Endpoint, primary: Upstream) -> Result<u16, LinkError> {
        let id = LinkId { replica: endpoint.primary().unwrap_or(endpoint).to_string(), endpoint };
        self.set_upstream(endpoint, primary);
        self.open_if_missing(&mut self.links.lock(), id)
    }

    /// Refuses new connections to an endpoint, as if nothing listened there.
    pub fn unset_upstream(&self, endpoint: Endpoint) {
        self.upstreams.lock().remove(&endpoint);
    }

    fn update_rules(
        &self,
        replica: &str,
        endpoint: Endpoint,
        change: impl FnOnce(&mut LinkRules),
    ) -> Result<(), LinkError> {
        let id = LinkId { replica: replica.to_owned(), endpoint };
        match self.links.lock().get(&id) {
            // This blocks only briefly, because connection tasks never await while they hold the lock on the rules.
            Some(link) => link.rules.send_modify(change),
            None => return Err(LinkError::Unknown { replica: id.replica, endpoint }),
        }
        Ok(())
    }
}
