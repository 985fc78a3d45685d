# shellcheck shell=bash
# Builds the web page into target/site: wasm, JavaScript bindings and stylesheet, each with compressed copies. Skips the
# whole build if no source has changed, because even a cargo call without work takes seconds.
# Needs say.sh, packages.sh, wasm.sh, CACHE and ROOT.

SITE=$ROOT/target/site
# Tells the build of the program which page to contain, so that it does not build one itself.
export AEGIS_PAGE=$SITE
# This file's modification time is when the build began to read the sources. It contains AEGIS_WASM_TOOLCHAIN's value.
PAGE_STAMP=$ROOT/target/site.stamp
BINARYEN_VERSION=132.0.0

page_is_fresh() {
    local changed
    [ -e "$SITE/pkg/aegis.wasm.br" ] && [ -e "$PAGE_STAMP" ] || return 1
    [ "$(cat "$PAGE_STAMP")" = "${AEGIS_WASM_TOOLCHAIN:-any}" ] || return 1
    # `find` also checks folders: deleting a file changes only the modification time of its folder.
    changed=$(find Cargo.toml Cargo.lock .cargo app frontend locks style scripts/bundle scripts/lib/bundle.sh \
        -newer "$PAGE_STAMP" | head -n 1)
    [ -z "$changed" ]
}

# Builds the page if it is out of date, and gets a wasm compiler first if there is none.
make_page() {
    if page_is_fresh; then
        say "== The page: nothing has changed"
        return
    fi
    step "A compiler for wasm" get_wasm_toolchain
    step "The page" build_page
}

build_page() {
    local wasm_opt=()
    rm -f "$PAGE_STAMP"
    mkdir -p "$ROOT/target"
    printf '%s' "${AEGIS_WASM_TOOLCHAIN:-any}" >"$PAGE_STAMP.new"
    wasm_cargo build -p frontend --profile wasm-release --locked
    find_wasm_opt && wasm_opt=("$WASM_OPT")
    say "   packing the page (the first time this builds the packing tool)"
    cargo run --profile pack --locked -q -p bundle --example pack --target-dir "$ROOT/target" -- \
        "$ROOT/target/wasm/$WASM_TARGET/wasm-release/frontend.wasm" "$SITE" ${wasm_opt[@]+"${wasm_opt[@]}"}
    mv "$PAGE_STAMP.new" "$PAGE_STAMP"
}

# Sets WASM_OPT to npm's wasm-opt, or to the installed one if that is at least as new. An old version may report success
# and still write a module that no browser can start (108 does). wasm-opt only makes the page smaller, so the build goes
# on without it.
find_wasm_opt() {
    local folder=$CACHE/binaryen-$BINARYEN_VERSION
    WASM_OPT=$folder/node_modules/.bin/wasm-opt
    if have npm; then
        is_new_wasm_opt "$WASM_OPT" && return
        say "   fetching wasm-opt (npm's binaryen)"
        mkdir -p "$folder"
        within 120 npm install --prefix "$folder" --no-audit --no-fund --ignore-scripts \
            "binaryen@$BINARYEN_VERSION" >/dev/null 2>&1 </dev/null && is_new_wasm_opt "$WASM_OPT" && return
    fi
    WASM_OPT=$(command -v wasm-opt) && is_new_wasm_opt "$WASM_OPT" && return
    say "   no wasm-opt $BINARYEN_VERSION or newer found: the page works, but takes longer to load"
    return 1
}

# is_new_wasm_opt PROGRAM: checks the output of --version, "wasm-opt version N ...". npm's wasm-opt prints nothing with
# an old node, such as the one of Ubuntu 22.04.
is_new_wasm_opt() {
    [[ $("$1" --version 2>/dev/null) =~ version\ ([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge "${BINARYEN_VERSION%%.*}" ]
}
