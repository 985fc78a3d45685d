//! Runs. A run executes a scenario on real stores and appends everything that happens to one event log. The judge
//! computes the verdict from that log alone. Scenario files, live sessions and lesson steps all run this way.
//!
//! Start with [`environment`] (everything that a run needs) and [`runner`] (how a scenario file is run).
//!
//! | module | responsibility |
//! |---|---|
//! | [`environment`] | owns everything that a run needs |
//! | `open` | starts all that |
//! | [`faults`] | the active faults |
//! | [`catalog`] | the schedules |
//! | [`actions`] | executes the steps of a scenario and the clicks in the lab, one file per action |
//! | [`runner`] | runs scenario files, for `aegis run` and other callers |
//! | `promises` | checks the promises that a scenario expects of an own lock |
//! | [`move_list`], [`player`] | list the learner's moves; make them, and make them again |
//! | `fast_replay` | repeats a move without waiting for jobs and timeouts |
//! | `enforcer` | ends the jobs and sessions whose time a replay has used up |
//! | `lockstep` | waits after each step of a run that is played by hand, until nothing changes any more |
//! | [`log`] | the event log in memory |
//! | [`state`] | the current state of a run, computed from its log |
//! | [`state_watch`] | waits until the run is in a given state |
//! | [`replicas`], [`store_faults`] | starts, pauses and kills the processes of replicas and stores |
//! | [`traffic`], [`correlate`] | log the replicas' events and network messages; match each message to its command |
//! | `log_writers` | the tasks that log network messages and payments as they arrive |
//! | [`observer`] | reads locks, keys and rows directly from the stores |
//! | [`outsider`], [`keys`], [`backends`] | commands that are sent to a store by the lab, not by a replica |
//! | `redis_nodes`, `coordinators` | start Redis nodes, etcd and ZooKeeper when the run first needs them |
//! | [`redis_pair`] | a Redis node with a replica: replication and failover |
//! | [`sandboxed`] | runs whose replicas send a learner's scripts |
//! | `pooler` | lets replicas share one session in Postgres |
//! | `connections` | how many connections to Postgres a run needs |
//! | [`aliases`] | which replica a name in a scenario refers to |
//! | [`script`] | turns the log of a run into a scenario that repeats it |
//! | [`journal`], [`export`] | a run on disk while it goes on, and as one JSON file |
//! | [`error`] | why an action failed |
//! | [`lab_failure`] | notices that the lab itself has failed |

pub mod actions;
pub mod adapters;
pub mod aliases;
pub mod backends;
pub mod catalog;
pub mod connections;
mod coordinators;
pub mod correlate;
mod enforcer;
pub mod environment;
pub mod error;
pub mod export;
mod export_sizes;
mod fast_replay;
pub mod faults;
pub mod journal;
pub mod keys;
pub mod lab_failure;
mod lockstep;
pub mod log;
mod log_writers;
pub mod move_list;
pub mod observer;
mod open;
pub mod outsider;
pub mod player;
mod pooler;
pub mod postgres_pair;
mod promises;
mod redis_nodes;
pub mod redis_pair;
pub mod replicas;
pub mod runner;
pub mod sandboxed;
pub mod script;
pub mod state;
pub mod state_watch;
pub mod store_faults;
pub mod traffic;

pub use error::ActionError;
