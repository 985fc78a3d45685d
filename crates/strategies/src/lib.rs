//! The lock strategies as state machines, a model of the stores to check them against, and the search for a way to break
//! them. [`domain::strategy`] describes each strategy for the pages. Here it has a folder of the same name:
//!
//! | file | content |
//! |---|---|
//! | `machine.rs` and others | the state machine and its store commands |
//! | `expected.toml` | which failures it covers: its column of the failure matrix |
//! | `about.md` | what it does, what it costs and when to choose it: its section of `docs/reference/strategies.md` |
//! | `tests.rs` | unit tests |
//!
//! | module | content |
//! |---|---|
//! | `lease`, [`recipe`] | the two state machines that most strategies share |
//! | [`epochs`], [`redis_keys`], [`wait_queue`] | commands that several strategies send |
//! | [`model`] | replicas, stores and sink as a model, for model checks |
//! | [`search`] | the shortest way to a double or lost payment in that model, as a scenario |
//!
//! To add a strategy, follow `crates/strategies/add-a-strategy.md`.
//!
//! A strategy is a state machine without I/O, clock or randomness. It receives an [`Input`] together with the replica's
//! monotonic time and returns [`Output`]s, which the driver in the replica performs. The driver answers every output
//! that can stop at a gate with an input. A normal attempt looks like this (`→` input, `←` output):
//!
//! ```text
//! → Due                ← Send acquire
//! → Reply              ← Enter            driver: gate `enter`, then check `now < not_after`
//! → Entered            the handler works  (or → EnterRefused: the grant has expired)
//! → WorkEnded          ← Effect           driver: check `now < not_after`, then gate `effect`
//! → EffectSent         the effect is on its way  (or → EffectRefused: the grant has expired)
//! → EffectAnswered     ← Leave            driver: gate `leave`
//! → Left               ← Send release     repeated with the same token until the lease has expired
//! → Reply              ← Finish
//! ```

mod contract;
mod critical_section;
pub mod epochs;
mod lease;
pub mod model;
pub mod recipe;
pub mod redis_keys;
mod registry;
pub mod search;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
pub mod wait_queue;

pub mod etcd_lease;
pub mod k8s_lease;
pub mod none;
pub mod own;
pub mod pg_advisory;
pub mod pg_claim;
pub mod pg_lease;
pub mod pg_row_lock;
pub mod pg_skip_locked;
pub mod redis_queue;
pub mod redis_set_nx;
pub mod redlock;
mod your_lock;
pub mod zookeeper;

pub use contract::{
    CommandLanguage, EffectAnswer, Input, Op, Output, Param, Reply, Session, SessionSpec, Strategy, Visitor, Why,
    WireCommand, WorkEnd,
};
pub use registry::{TEXTS, Texts, dispatch};
