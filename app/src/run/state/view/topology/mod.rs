//! The map: replicas above, stores below, links between them, and messages on the links. Its layout depends only on the
//! width, the replicas' names and the stores that the run needs, so that it rarely changes in a run. The map is
//! SVG markup in several layers, which are redrawn at different times.
//!
//! | module | what it computes |
//! |---|---|
//! | [`geometry`] | the layout |
//! | [`links`] | the lines, and the faults of links |
//! | [`boxes`] | the boxes of stores and replicas |
//! | [`packets`] | the positions of messages |
//! | [`targets`] | everything that can be clicked or focused |

pub mod boxes;
pub mod geometry;
mod labels;
pub mod links;
pub mod packets;
pub mod targets;

use locks::ids::{Endpoint, SinkName};

use crate::run::state::RunState;
use geometry::Geometry;

/// The inputs for drawing the topology map.
#[derive(Clone, Copy)]
pub struct MapView<'a> {
    pub stage: &'a RunState,
    pub geometry: &'a Geometry,
    /// The name of the schedule that the map shows.
    pub schedule: &'a str,
    pub now_us: u64,
    /// Whether animation is off. Messages then jump between their logged positions.
    pub still: bool,
}

/// Whether a store is used under the current set-up.
pub fn is_used(stage: &RunState, endpoint: Endpoint) -> bool {
    let setup = &stage.setup;
    let names = setup.replica.values().filter_map(|own| own.strategy.as_ref()).chain([&setup.strategy]);
    match endpoint {
        // Postgres is always in use, because it stores the audit table.
        Endpoint::Postgres | Endpoint::PostgresReplica => true,
        Endpoint::Bank => setup.sink == SinkName::Bank,
        Endpoint::Redis(_) | Endpoint::Etcd | Endpoint::ZooKeeper => {
            names.filter_map(|name| setup.info(name)).any(|info| info.uses.contains(&endpoint))
        }
        Endpoint::RedisReplica(node) => is_used(stage, Endpoint::Redis(node)),
    }
}
