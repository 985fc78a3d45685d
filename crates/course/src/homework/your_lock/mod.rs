//! The exercise in which real replicas run the learner's three scripts through six nights, and then through two
//! more that no lock survives.
//!
//! | module | what it holds |
//! |---|---|
//! | [`answer`] | reads the scripts and the settings |
//! | [`nights`] | the steps of each night |
//! | [`judge`] | finds in a night's log whether it has passed, and which setting is to blame if not |
//! | `calls` | finds in that log where a script has broken its contract |
//! | [`program`] | the Python job around the scripts of a lock that has passed |
//! | [`take_home`] | what a lock that has passed covers, and its file |

pub mod answer;
mod calls;
pub mod judge;
pub mod nights;
pub mod program;
pub mod take_home;

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 4,
    slug: "your-lock",
    title: "Run your lock",
    minutes: 15,
    step: 5,
    language: Language::Lock,
    starter: concat!(
        "[settings]\ndone_mark = false\nlease_ms = 3600000\nwait_ms = 0\n[scripts]\n",
        "acquire = '''\n",
        include_str!("../acquire/starter.lua"),
        "'''\n",
        "release = '''\n",
        include_str!("../release/starter.lua"),
        "'''\n",
        "renew = '''\n",
        include_str!("../renew/starter.lua"),
        "'''\n"
    ),
    model: concat!(
        "[settings]\ndone_mark = true\nlease_ms = 300000\nwait_ms = 30000\n[scripts]\n",
        "acquire = '''\n",
        include_str!("../acquire/model.lua"),
        "'''\n",
        "release = '''\n",
        include_str!("../release/model.lua"),
        "'''\n",
        "renew = '''\n",
        include_str!("../renew/model.lua"),
        "'''\n"
    ),
    text: include_str!("text.md"),
    hints: [
        "Open a night that failed, and watch what your scripts reply. Is a script wrong, or a setting?",
        "After a crash, nobody gets the lock until its lease ends. And a replica that waits gets the lock right \
         after the holder has paid. How could it tell whether that payment was for its own tick?",
        "Use the three scripts that passed their exercises, a lease of 1 or 5 minutes, a wait of 30 s, and the done \
         mark.",
    ],
};
