name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [short, rest, homework, matrix, locks, schedulers, browser, engines, lab, installation, recipes, leptos, macos]
    env:
      # The oldest Rust that Cargo.toml allows.
      RUSTUP_TOOLCHAIN: "1.94"
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
        with:
          # All parts share one cache, and this part compiles the most libraries.
          save-if: ${{ matrix.part == 'rest' }}
      - if: matrix.part == 'leptos'
        run: cargo install --locked cargo-leptos@0.3.10
      - run: scripts/test --all ${{ matrix.part }}

  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup update stable
      - uses: Swatinem/rust-cache@v2
      - run: cargo install --locked cargo-deny@0.19.0
      - run: cargo deny --locked --workspace check
