//! Sessions on etcd and ZooKeeper.

use std::time::Duration;

use domain::event::Reply;
use domain::ids::Endpoint;
use tokio::sync::Mutex;

use super::postgres::PostgresCall;
use super::{Client, ConnectionError, with_timeout};
use crate::link::Upstream;
use crate::replica::context::{ReplicaContext, skipped_time};
use crate::stores::coordinators::etcd::EtcdClient;
use crate::stores::coordinators::zookeeper::ZooKeeperClient;

pub(in crate::replica) enum CoordinatorClient {
    Etcd {
        link: Upstream,
        name: String,
        prefix: String,
    },
    /// The ZooKeeper client connects on demand, and keeps its ZooKeeper session when it reconnects.
    ZooKeeper(Box<Mutex<ZooKeeperClient>>),
}

impl CoordinatorClient {
    /// Creates the client without connecting. Returns `None` if the replica has no link for `store`.
    pub(in crate::replica) fn new(
        context: &ReplicaContext,
        store: Endpoint,
        session: &str,
    ) -> Option<CoordinatorClient> {
        let (host, port) = ("127.0.0.1".to_owned(), context.port(store)?);
        let (name, prefix) = (context.session_name(session), context.key_prefix().to_owned());
        Some(match store {
            Endpoint::Etcd => CoordinatorClient::Etcd { link: Upstream::Tcp { host, port }, name, prefix },
            _ => CoordinatorClient::ZooKeeper(Box::new(Mutex::new(ZooKeeperClient::new((host, port), &name, &prefix)))),
        })
    }
}

impl Client for CoordinatorClient {
    type Conn = Option<EtcdClient>;
    type Call = PostgresCall;
    type Answer = Reply;
    const NOT_SENT: Reply = Reply::NotSent;
    const UNKNOWN: Reply = Reply::Unknown;

    async fn open(&self, limit: Duration) -> Result<Option<EtcdClient>, ConnectionError> {
        let CoordinatorClient::Etcd { link, name, prefix } = self else { return Ok(None) };
        with_timeout(limit, EtcdClient::connect(link, name, prefix)).await.map(Some)
    }

    async fn call(
        &self,
        conn: &mut Option<EtcdClient>,
        PostgresCall { text, params }: PostgresCall,
    ) -> Result<Reply, ConnectionError> {
        let reply = match (self, conn) {
            (CoordinatorClient::ZooKeeper(client), _) => {
                let mut client = client.lock().await;
                client.catch_up(skipped_time()).await?;
                client.execute(text, &params).await
            }
            (_, Some(etcd)) => etcd.execute(text, &params).await,
            (_, None) => Ok(Reply::NotSent),
        };
        Ok(reply?)
    }

    async fn closed(&self, conn: &mut Option<EtcdClient>) -> String {
        match conn {
            Some(etcd) => etcd.closed().await,
            None => std::future::pending().await,
        }
        "closed by the store".to_owned()
    }
}
