//! The lab's admin client for etcd and ZooKeeper. It connects directly, so network faults injected by the links do
//! not affect it.

use std::io;
use std::time::Duration;

use domain::event::{Param, Reply};
use domain::ids::Endpoint;
use domain::strategy::zookeeper::parse_node;
use serde_json::json;
use tokio::time::timeout;

use super::etcd::{EtcdClient, EtcdEntry, entries, number};
use super::zookeeper::ZooKeeperClient;
use crate::link::Upstream;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

pub enum Admin {
    Etcd(EtcdClient),
    ZooKeeper(Box<ZooKeeperClient>),
}

/// The queue of a lock: its holder, followed by the waiters.
pub struct LockQueue {
    pub tokens: Vec<String>,
    /// The remaining time of the holder's lease, rounded down. `None` for ZooKeeper, which does not report it.
    pub seconds_left: Option<i64>,
}

impl Admin {
    /// Connects and waits for the store's first answer. The client sees only the keys under `prefix`.
    pub async fn connect(store: Endpoint, to: &Upstream, prefix: &str) -> io::Result<Admin> {
        let connected = async {
            let (Endpoint::ZooKeeper, Upstream::Tcp { host, port }) = (store, to) else {
                return EtcdClient::connect(to, "lab", prefix).await.map(Admin::Etcd);
            };
            let mut client = ZooKeeperClient::new((host.clone(), *port), "lab", prefix);
            client.execute("connect 60000", &[]).await?;
            Ok(Admin::ZooKeeper(Box::new(client)))
        };
        timeout(CONNECT_TIMEOUT, connected).await?
    }

    pub async fn line(&mut self, lock: &str) -> io::Result<LockQueue> {
        match self {
            Admin::Etcd(etcd) => {
                let keys = keys_under(etcd, &format!("/locks/{lock}/")).await?;
                let seconds_left = match keys.first() {
                    Some(first) => {
                        Some(number(&etcd.request("lease/timetolive", json!({ "ID": first.lease })).await?["TTL"]))
                    }
                    None => None,
                };
                Ok(LockQueue { tokens: keys.into_iter().map(|key| key.value).collect(), seconds_left })
            }
            Admin::ZooKeeper(client) => {
                let names = children(client, &format!("/locks/{lock}")).await?;
                let tokens = names.iter().filter_map(|name| Some(parse_node(name)?.1.to_owned())).collect();
                Ok(LockQueue { tokens, seconds_left: None })
            }
        }
    }

    /// Reads one key of etcd.
    pub async fn get(&mut self, key: &str) -> io::Result<Option<EtcdEntry>> {
        let Admin::Etcd(etcd) = self else { return Ok(None) };
        Ok(entries(&etcd.request("kv/range", json!({ "key": key })).await?).pop())
    }

    /// Removes the holder and the waiters of every lock, as if every lease and session had expired.
    pub async fn clear_queues(&mut self) -> io::Result<()> {
        match self {
            Admin::Etcd(etcd) => {
                for key in keys_under(etcd, "/locks/").await?.iter().rev() {
                    etcd.request("lease/revoke", json!({ "ID": key.lease })).await?;
                }
                // On a shared etcd, a lease without a key may be another run's.
                if etcd.prefix.is_empty() {
                    let answer = etcd.request("lease/leases", json!({})).await?;
                    for lease in answer["leases"].as_array().into_iter().flatten() {
                        etcd.request("lease/revoke", lease.clone()).await?;
                    }
                }
            }
            Admin::ZooKeeper(_) => self.delete_nodes(|_| true).await?,
        }
        Ok(())
    }

    /// Ends one lease of etcd.
    pub async fn revoke(&mut self, lease: &str) -> io::Result<()> {
        let Admin::Etcd(etcd) = self else { return Ok(()) };
        etcd.request("lease/revoke", json!({ "ID": lease })).await.map(drop)
    }

    /// Deletes those holders and waiters from ZooKeeper whose node's name matches.
    pub async fn delete_nodes(&mut self, matches: impl Fn(&str) -> bool) -> io::Result<()> {
        let Admin::ZooKeeper(client) = self else { return Ok(()) };
        for lock in children(client, "/locks").await? {
            for node in children(client, &format!("/locks/{lock}")).await?.iter().rev() {
                if matches(node) {
                    client.execute(&format!("delete /locks/{lock}/{node}"), &[]).await?;
                }
            }
        }
        Ok(())
    }

    /// Deletes all of this run's keys from etcd or ZooKeeper.
    pub async fn delete_all(&mut self) -> io::Result<()> {
        self.clear_queues().await?;
        match self {
            Admin::Etcd(etcd) => {
                etcd.request("kv/deleterange", json!({ "key": "/", "range_end": "/~" })).await.map(drop)
            }
            Admin::ZooKeeper(client) => {
                for lock in children(client, "/locks").await? {
                    client.execute(&format!("delete /locks/{lock}"), &[]).await?;
                }
                client.execute("delete /locks", &[]).await?;
                // On a shared ZooKeeper, `/` is this run's own node and is deleted too. On a private ZooKeeper, it is
                // the real root, which cannot be deleted.
                client.execute("delete /", &[]).await.map(drop)
            }
        }
    }

    /// Makes a dummy write, and returns the store's new revision (etcd) or transaction id (ZooKeeper).
    pub async fn bump_revision(&mut self) -> io::Result<i64> {
        let reply = match self {
            Admin::Etcd(etcd) => etcd.execute(r#"kv/put {"key": "/counter"}"#, &[]).await?,
            Admin::ZooKeeper(client) => client.execute("create -p /locks", &[]).await?,
        };
        if let Reply::Rows { row, .. } = &reply
            && let [Param::Int(number)] = row[..]
        {
            return Ok(number);
        }
        Err(unexpected(&reply))
    }
}

/// The keys in a folder of etcd, oldest first.
async fn keys_under(etcd: &mut EtcdClient, folder: &str) -> io::Result<Vec<EtcdEntry>> {
    let mut keys =
        entries(&etcd.request("kv/range", json!({ "key": folder, "range_end": format!("{folder}~") })).await?);
    keys.sort_by_key(|key| key.revision);
    Ok(keys)
}

async fn children(client: &mut ZooKeeperClient, path: &str) -> io::Result<Vec<String>> {
    match client.execute(&format!("ls {path}"), &[]).await? {
        Reply::Rows { affected: 1, row } => Ok(row
            .into_iter()
            .filter_map(|name| if let Param::Text(name) = name { Some(name) } else { None })
            .collect()),
        reply if reply == super::plain_reply(false, "no node") => Ok(Vec::new()),
        reply => Err(unexpected(&reply)),
    }
}

fn unexpected(reply: &Reply) -> io::Error {
    io::Error::other(format!("the store answered {reply:?}"))
}
