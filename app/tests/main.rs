//! Tests of what the pages show, computed from event logs. They form one test binary, to save link time. Declare new
//! test files as modules below.

mod sample;

mod machine;
mod matrix;
mod menus;
mod refusals;
mod state;
