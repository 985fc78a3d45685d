//! The graders of the homework.

mod answers;
mod choose;
mod files;
mod hostile;
mod kept;
mod moves;
mod shapes;
mod twenty;
