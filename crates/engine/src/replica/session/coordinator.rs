//! Sessions on etcd and ZooKeeper.

use std::time::Duration;

use domain::event::Reply;
use domain::ids::Endpoint;
use tokio::sync::Mutex;

use super::postgres::Call;
use super::{Client, ConnectionError, with_limit};
use crate::link::Upstream;
use crate::replica::context::{Context, skipped_time};
use crate::stores::coordinators::etcd::Etcd;
use crate::stores::coordinators::zookeeper::ZooKeeper;

pub(in crate::replica) enum Coordinator {
    Etcd {
        link: Upstream,
        name: String,
        prefix: String,
    },
    /// The ZooKeeper client connects on demand, and keeps its ZooKeeper session when it reconnects.
    ZooKeeper(Box<Mutex<ZooKeeper>>),
}

impl Coordinator {
    /// Creates the client without connecting. Returns `None` if the replica has no link for `store`.
    pub(in crate::replica) fn new(context: &Context, store: Endpoint, session: &str) -> Option<Coordinator> {
        let (host, port) = ("127.0.0.1".to_owned(), context.port(store)?);
        let (name, prefix) = (context.session_name(session), context.key_prefix().to_owned());
        Some(match store {
            Endpoint::Etcd => Coordinator::Etcd { link: Upstream::Tcp { host, port }, name, prefix },
            _ => Coordinator::ZooKeeper(Box::new(Mutex::new(ZooKeeper::new((host, port), &name, &prefix)))),
        })
    }
}

impl Client for Coordinator {
    type Conn = Option<Etcd>;
    type Call = Call;
    type Answer = Reply;
    const NOT_SENT: Reply = Reply::NotSent;
    const UNKNOWN: Reply = Reply::Unknown;

    async fn open(&self, limit: Duration) -> Result<Option<Etcd>, ConnectionError> {
        let Coordinator::Etcd { link, name, prefix } = self else { return Ok(None) };
        with_limit(limit, Etcd::connect(link, name, prefix)).await.map(Some)
    }

    async fn call(&self, conn: &mut Option<Etcd>, Call { text, params }: Call) -> Result<Reply, ConnectionError> {
        let reply = match (self, conn) {
            (Coordinator::ZooKeeper(client), _) => {
                let mut client = client.lock().await;
                client.catch_up(skipped_time()).await?;
                client.execute(text, &params).await
            }
            (_, Some(etcd)) => etcd.execute(text, &params).await,
            (_, None) => Ok(Reply::NotSent),
        };
        Ok(reply?)
    }

    async fn closed(&self, conn: &mut Option<Etcd>) -> String {
        match conn {
            Some(etcd) => etcd.closed().await,
            None => std::future::pending().await,
        }
        "closed by the store".to_owned()
    }
}
