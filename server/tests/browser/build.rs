//! Makes cargo run the tests of this package one at a time, for the reason given in `server/build.rs`.

#[allow(clippy::print_stdout)] // Cargo reads the output of build scripts.
fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=RUST_TEST_THREADS=1");
}
