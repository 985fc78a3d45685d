//! The warden is the lab's process supervisor: the parent process of every store and replica. It makes sure that none
//! of them outlives the lab, whatever dies first.
//!
//! It runs as a separate process (`aegis warden`) in its own session and is a subreaper: processes that lose their
//! parent become its children. A socket connects it to the server. When the socket closes, the warden kills all its
//! children and ends. When the warden itself dies, its children become the server's children, and the server kills them
//! in the same way.
//!
//! A parent-death signal would not be enough: it is cleared when the user changes, it follows the *thread* that spawned
//! the process, and it does not reach Postgres backends, which have their own sessions.
//!
//! | module | responsibility |
//! |---|---|
//! | [`client`] | the server's side: spawn, stop, continue, kill, wait |
//! | [`child`] | the warden's main loop |
//! | [`limits`] | resource limits of a process |
//! | [`open_files`] | raises the limit on open files, which all processes inherit |
//! | `protocol` | the messages between server and warden, and how file descriptors are passed |
//! | `processes` | finds and kills processes |
//! | `linux`, `portable` | what `processes` needs from the operating system. Everything else runs on any Unix |
//! | [`platform`] | chooses between those two |
//! | `families` | kills a process with all that it has started, where there is no subreaper |

pub mod child;
pub mod client;
mod families;
pub mod limits;
mod linux;
pub mod open_files;
pub mod platform;
mod portable;
pub mod processes;
mod protocol;

pub use client::{Io, Process, Spawn, Spawned, Warden, WardenError};
pub use protocol::{Exit, User};
