//! The read-only commands that show a lock in its store, and how to read them. `looks.md` has a section for each store.

use super::causes::html;
use super::questions::Answer;

const TEXT: &str = include_str!("looks.md");

/// The HTML for the store that `lock` names.
pub(super) fn guide(lock: Answer, scheduler: Option<Answer>) -> Option<String> {
    let heading = match lock {
        Answer::InRedis => "Redis\n",
        Answer::InShedLockTable => "ShedLock\n",
        Answer::Advisory => "Advisory\n",
        Answer::InKubernetesLease => "Lease\n",
        _ if scheduler == Some(Answer::Quartz) => "Quartz\n",
        _ => "Elsewhere\n",
    };
    TEXT.split("## ").find_map(|section| section.strip_prefix(heading)).map(html)
}
