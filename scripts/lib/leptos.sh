# shellcheck shell=bash
# Prepares the test of `cargo leptos watch`. That test edits source files, so it gets a copy of the working tree, which
# keeps its compiled dependencies for the next run. Needs say.sh, packages.sh, wasm.sh, CACHE and ROOT.

WATCHED_COPY=$CACHE/leptos

# The copies get the current time, because cargo may last have compiled the test's edits of them.
copy_working_tree() {
    mkdir -p "$WATCHED_COPY"
    find "$WATCHED_COPY" -mindepth 1 -maxdepth 1 ! -name target -exec rm -rf {} +
    tar -C "$ROOT" --exclude .git --exclude .data --exclude target --exclude node_modules -cf - . |
        tar -C "$WATCHED_COPY" -xmf -
}

# Builds without the settings of the other scripts, as the test will.
build_with_cargo_leptos() {
    add_target "$WASM_TARGET" || ask_for_wasm_target
    copy_working_tree
    cd "$WATCHED_COPY" && env -u AEGIS_PAGE -u CARGO_BUILD_BUILD_DIR -u CARGO_INCREMENTAL cargo leptos build
}

# Needs `run_tests` of scripts/test, and checks.sh.
check_cargo_leptos() {
    if have cargo-leptos; then
        check "The lab, as cargo-leptos builds it" build_with_cargo_leptos
        AEGIS_WATCHED_COPY=$WATCHED_COPY check "cargo leptos watch" run_tests leptos cargo_leptos::edit
    else
        skip "cargo leptos watch" "this needs cargo-leptos: $INSTALL_CARGO_LEPTOS"
    fi
}
