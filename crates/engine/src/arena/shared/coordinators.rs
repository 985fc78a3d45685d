//! Optional shared etcd and ZooKeeper servers. Each arena keeps its data there under its own key prefix.

use std::collections::BTreeMap;

use domain::capability::MissingCapability;
use domain::ids::Endpoint;

use crate::address;
use crate::error::LabError;
use crate::link::Upstream;
use crate::stores::coordinators::admin::Admin;

/// Each store with its environment variable, the scheme of its address, and its usual port.
const VARIABLES: [(Endpoint, &str, &str, u16); 2] =
    [(Endpoint::Etcd, "AEGIS_ETCD_URL", "http://", 2379), (Endpoint::ZooKeeper, "AEGIS_ZOOKEEPER", "", 2181)];

/// Reads the addresses of the shared etcd and ZooKeeper from environment variables.
pub(super) fn addresses() -> Result<Vec<(Endpoint, Upstream)>, LabError> {
    let mut all = Vec::new();
    for (store, variable, scheme, port) in VARIABLES {
        let Some(text) = std::env::var(variable).ok().filter(|text| !text.is_empty()) else { continue };
        let advice = format!(
            "give one address in the form {scheme}host:{port}; TLS and logins are not supported for this store"
        );
        let upstream = text.strip_prefix(scheme).and_then(host_and_port);
        all.push((
            store,
            upstream.ok_or_else(|| LabError::Config(address::unsuitable_store_message(variable, &[&text], advice)))?,
        ));
    }
    Ok(all)
}

fn host_and_port(text: &str) -> Option<Upstream> {
    let (host, port) = text.trim_end_matches('/').rsplit_once(':')?;
    let (host, port) = (host.trim_matches(['[', ']']).to_owned(), port.parse().ok()?);
    (!host.is_empty() && !host.contains(['@', ',', '/'])).then_some(Upstream::Tcp { host, port })
}

pub(in crate::arena) fn missing(store: Endpoint) -> MissingCapability {
    if store == Endpoint::Etcd { MissingCapability::SharedEtcd } else { MissingCapability::SharedZooKeeper }
}

/// Deletes an arena's keys. A store that does not answer is skipped, because most runs never use it.
pub(super) async fn delete_keys(upstreams: &BTreeMap<Endpoint, Upstream>, prefix: &str) {
    for (store, upstream) in upstreams.iter().filter(|(store, _)| store.is_coordinator()) {
        if let Ok(mut admin) = Admin::connect(*store, upstream, prefix).await
            && let Err(error) = admin.delete_all().await
        {
            tracing::warn!(%store, %error, "cannot delete a run's keys from the shared etcd or ZooKeeper");
        }
    }
}
