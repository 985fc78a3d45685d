//! The graders of the homework.

mod alternative_answers;
mod answers;
mod choose;
mod files;
mod hostile;
mod killed;
mod messages;
mod moves;
mod mutations;
mod program;
mod repeatability;
mod stored_submissions;
mod your_lock;
