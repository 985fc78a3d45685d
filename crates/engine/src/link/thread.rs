//! The thread that runs all links. It has its own runtime, so that load from pages and grading does not add to the
//! latencies that replicas measure. Injecting a fault never waits for this thread.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use domain::ids::Endpoint;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::task::{LocalSet, spawn_local};
use tokio::time::sleep;

use super::decoder::RequestCounter;
use super::pump::{self, ActiveConnection, ConnectionNumber};
use super::rules::LinkRules;
use super::socket::Upstream;
use super::{ForwardedMessage, LinkError, LinkId, Reporter};

/// The address of each endpoint, for new connections.
pub(super) type Upstreams = Arc<Mutex<BTreeMap<Endpoint, Upstream>>>;

/// A link whose port is bound, ready to accept connections.
pub(super) struct NewLink {
    pub(super) id: LinkId,
    pub(super) listener: TcpListener,
    /// Set if the port is for adapters.
    pub(super) adapter_requests: Option<RequestCounter>,
    pub(super) rules: watch::Receiver<LinkRules>,
    /// The number of connections on which the link may still have requests to forward.
    pub(super) active_connections: watch::Sender<usize>,
}

/// Starts the link thread. The thread ends and closes all sockets when the sender of `new_links` is dropped.
pub(super) fn start(
    mut new_links: mpsc::UnboundedReceiver<NewLink>,
    upstreams: Upstreams,
    message_sender: mpsc::UnboundedSender<ForwardedMessage>,
) -> Result<(), LinkError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(LinkError::Start)?;
    std::thread::Builder::new()
        .name("links".to_owned())
        .spawn(move || {
            LocalSet::new().block_on(&runtime, async move {
                let connection_count = Rc::new(Cell::new(0));
                while let Some(link) = new_links.recv().await {
                    let reporter =
                        Reporter { sender: message_sender.clone(), adapter_requests: link.adapter_requests.clone() };
                    spawn_local(accept(link, upstreams.clone(), reporter, connection_count.clone()));
                }
            });
        })
        .map_err(LinkError::Start)?;
    Ok(())
}

/// Accepts connections until the link is closed.
async fn accept(link: NewLink, upstreams: Upstreams, reporter: Reporter, connection_count: Rc<Cell<u64>>) {
    let NewLink { id, listener, mut rules, active_connections, .. } = link;
    let active_connections = Rc::new(active_connections);
    let listener = match tokio::net::TcpListener::from_std(listener) {
        Ok(listener) => listener,
        Err(error) => {
            return tracing::error!(
                replica = %id.replica, endpoint = %id.endpoint, %error,
                "cannot listen on the proxy's port"
            );
        }
    };
    let upstream = {
        let (upstreams, endpoint) = (upstreams, id.endpoint);
        Rc::new(move || upstreams.lock().get(&endpoint).cloned())
    };
    let connection_rules = rules.clone();
    let accepting = async {
        for on_link in 1.. {
            match listener.accept().await {
                Ok((replica, _)) => {
                    connection_count.set(connection_count.get() + 1);
                    let number = ConnectionNumber { on_link, overall: connection_count.get() };
                    let upstream = upstream.clone();
                    spawn_local(pump::serve(
                        replica,
                        number,
                        id.clone(),
                        move || upstream(),
                        connection_rules.clone(),
                        reporter.clone(),
                        ActiveConnection::begin(&active_connections),
                    ));
                }
                Err(error) => {
                    tracing::warn!(
                        replica = %id.replica, endpoint = %id.endpoint, %error,
                        "the proxy cannot accept a connection"
                    );
                    // Back off: if the process has no free file descriptors, the next `accept` would fail at once too.
                    sleep(Duration::from_millis(20)).await;
                }
            }
        }
    };
    tokio::select! {
        () = accepting => {}
        _ = rules.wait_for(|rules| rules.closed) => {}
    }
}
