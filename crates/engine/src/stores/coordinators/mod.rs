//! etcd and ZooKeeper, the coordination stores. They start only for runs that need them.
//!
//! The lab has its own small clients for both. The usual libraries renew leases and reconnect in the background, and
//! the lab could not pause those requests at a gate.

pub mod admin;
pub mod etcd;
pub mod programs;
pub mod server;
pub mod zookeeper;

use domain::event::{Param, Reply};

/// Replaces `$1` to `$9` by the parameters.
fn fill_in_params(text: &str, params: &[Param]) -> String {
    let mut parts = text.split('$');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (digit, rest) = part.split_at_checked(1).unwrap_or_default();
        match digit.parse::<usize>().ok().and_then(|number| params.get(number.checked_sub(1)?)) {
            Some(Param::Text(text)) => filled.push_str(text),
            Some(Param::Int(number)) => filled.push_str(&number.to_string()),
            _ => {}
        }
        filled.push_str(rest);
    }
    filled
}

/// Builds a reply that only reports success or failure. `description` describes the result in the event log.
fn plain_reply(succeeded: bool, description: &str) -> Reply {
    Reply::Rows { affected: succeeded.into(), row: vec![Param::Text(description.to_owned())] }
}
