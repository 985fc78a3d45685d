//! The finale's last job, which the learner has not seen, and for which the solution that they have just built is wrong.
//! It is a story of the exercise `choose`, with that story's controls, runs and judge.

use crate::homework::choose::stories::{STORIES, Story};

pub const TITLE: &str = "One more job";
/// A test of `app::lesson::finale` computes this from the page's text.
pub const MINUTES: u8 = 2;

pub const STORY_NUMBER: usize = 5;
pub const STORY: &Story = &STORIES[STORY_NUMBER - 1];

/// The finale's solution, as the values of the story's fields: a renewed lease and the key.
pub const FIRST_CHOICE: [(&str, &str); 4] =
    [("strategy", "\"pg-lease\""), ("guard", "\"unique-slot\""), ("lease_ms", "5000"), ("renew", "true")];

pub const INTRO: &str = "A colleague wants to copy your fix for another job, so the controls start with your renewed \
    lease and your key. Does that work here too?";
pub const HINT: &str = "A lease locks the whole job, and so does the row lock. Which lock claims each tick by itself?";
pub const HEADLINE: &str = "The right lock depends on the job.";
pub const CONCLUSION: &str = "Your lease keeps all runs of a job apart, and this job needs the opposite. A claim locks \
    one tick, so the replicas share the work. The same goes for rows, such as invoices or mails: claim each one. If the \
    receiver takes no key, the claim is also what keeps a mail from going out twice.";
