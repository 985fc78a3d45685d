//! What Aegis teaches: the steps of the lesson and the exercises of the homework. Each has one folder with its text, its
//! test cases and the code that judges them. Like `domain`, this crate does no I/O, and reads no clock.
//!
//! | module | content |
//! |---|---|
//! | [`lesson`] | the steps of the lesson: their text, tasks and scenes |
//! | [`homework`] | the exercises, and the results of grading |

pub mod homework;
pub mod lesson;
