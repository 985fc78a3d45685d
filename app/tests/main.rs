//! Tests of what the pages show, computed from event logs. All tests are in one program, which is linked only once. Add
//! new files below.

mod sample;

mod captions;
mod ladder;
mod lock_card;
mod machine;
mod matrix;
mod refusals;
mod stage;
mod steps;
mod timeline;
mod topology;
