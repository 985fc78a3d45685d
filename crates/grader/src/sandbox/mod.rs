//! The store in which one submission runs: a private Postgres or Redis in which the submission has minimal rights. The
//! warden starts it under the kernel's resource limits, and everything is removed afterwards. Nothing here
//! depends on an exercise.
//!
//! | module | what it holds |
//! |---|---|
//! | [`postgres`] | the Postgres cluster of a submission |
//! | [`wire`] | the learner's connection to Postgres |
//! | [`redis`] | the Redis server of a submission |
//! | [`resp`] | the learner's connection to Redis |
//! | [`stopped_clock`] | keeps the keys in Redis from ageing |
//!
//! A sandbox starts without a turn of `Lab::starts`. The queues of gradings bound their number, and with a turn a
//! script would wait behind the stores of long gradings.

pub mod postgres;
pub mod redis;
pub mod resp;
pub mod stopped_clock;
pub mod wire;

use std::path::PathBuf;

use engine::error::LabError;
use engine::lab::Lab;
use engine::stores::sockets::Sockets;
use engine::stores::{private_folder, with_path};

/// The folder of a sandbox. It is removed on drop.
struct SandboxFolder {
    path: PathBuf,
    sockets: Sockets,
}

impl SandboxFolder {
    fn new(lab: &Lab) -> Result<SandboxFolder, LabError> {
        let path = lab.new_folder();
        private_folder(&path, lab.store_user())?;
        let sockets = Sockets::for_folder(&path, lab.store_user())?;
        Ok(SandboxFolder { path, sockets })
    }
}

impl Drop for SandboxFolder {
    fn drop(&mut self) {
        if let Err(error) = with_path(&self.path, std::fs::remove_dir_all(&self.path)) {
            tracing::warn!(%error, "the folder of a sandbox could not be removed");
        }
    }
}
