//! The stores that an application declares.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::Endpoint;

/// The store through which an application's replicas agree on who runs the job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Store {
    Postgres,
    Redis,
    None,
    /// A store that the application's own commands start, such as MySQL.
    Other,
}

impl Store {
    pub const ALL: [Store; 4] = [Store::Postgres, Store::Redis, Store::Other, Store::None];

    /// The store's name in `aegis.toml`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn endpoint(self) -> Option<Endpoint> {
        match self {
            Store::Postgres => Some(Endpoint::Postgres),
            Store::Redis => Some(Endpoint::Redis(1)),
            Store::None => None,
            Store::Other => Some(Endpoint::Other),
        }
    }
}

/// A set of stores. It never contains [`Store::None`], which names the empty set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(from = "StoreSetJson", into = "StoreSetJson")]
pub struct StoreSet(u8);

impl StoreSet {
    pub const fn of(store: Store) -> StoreSet {
        match store {
            Store::None => StoreSet(0),
            _ => StoreSet(1 << store as u8),
        }
    }

    pub fn contains(self, store: Store) -> bool {
        self.0 & StoreSet::of(store).0 != 0
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub fn iter(self) -> impl Iterator<Item = Store> {
        Store::ALL.into_iter().filter(move |store| self.contains(*store))
    }

    pub fn endpoints(self) -> impl Iterator<Item = Endpoint> {
        self.iter().filter_map(Store::endpoint)
    }

    /// Postgres and Redis, if they are in the set. Only these have a standby, and links that read their requests.
    pub fn lab_managed(self) -> StoreSet {
        self.iter().filter(|store| *store != Store::Other).collect()
    }
}

impl FromIterator<Store> for StoreSet {
    fn from_iter<I: IntoIterator<Item = Store>>(stores: I) -> StoreSet {
        StoreSet(stores.into_iter().fold(0, |bits, store| bits | StoreSet::of(store).0))
    }
}

/// In JSON, only a set of several stores is a list.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum StoreSetJson {
    One(Store),
    Several(Vec<Store>),
}

impl From<StoreSetJson> for StoreSet {
    fn from(stored: StoreSetJson) -> StoreSet {
        match stored {
            StoreSetJson::One(store) => StoreSet::of(store),
            StoreSetJson::Several(stores) => stores.into_iter().collect(),
        }
    }
}

impl From<StoreSet> for StoreSetJson {
    fn from(set: StoreSet) -> StoreSetJson {
        let stores: Vec<Store> = set.iter().collect();
        match stores[..] {
            [] => StoreSetJson::One(Store::None),
            [store] => StoreSetJson::One(store),
            _ => StoreSetJson::Several(stores),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_store_is_a_word_in_json() {
        for (json, count) in [(r#""none""#, 0), (r#""redis""#, 1), (r#"["postgres","redis"]"#, 2)] {
            let set: StoreSet = serde_json::from_str(json).unwrap();
            assert_eq!(set.iter().count(), count);
            assert_eq!(serde_json::to_string(&set).unwrap(), json);
        }
    }
}
