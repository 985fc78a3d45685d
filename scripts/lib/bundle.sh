# shellcheck shell=bash
# Builds the web page into target/site: wasm, JavaScript bindings and stylesheet, each with compressed copies. Skips the
# whole build if no source has changed, because cargo takes seconds even when it has nothing to compile.
# Needs say.sh, packages.sh, wasm.sh, CACHE and ROOT.

SITE=$ROOT/target/site
# Tells server/build.rs to embed this page instead of building its own.
export AEGIS_PAGE=$SITE
# The stamp file holds the value of AEGIS_WASM_TOOLCHAIN used for the last build. Its modification time is the start of
# that build.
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

# Sets WASM_OPT to npm's wasm-opt, or else to the system's if that is at least as new. An old version, such as 108, may
# report success and still write a module that no browser can start. wasm-opt only makes the page smaller, so the build
# continues if none is found.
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

# is_new_wasm_opt PROGRAM: checks that --version prints "wasm-opt version N ..." and that N is high enough. npm's
# wasm-opt prints nothing under an old Node.js, such as the one in Ubuntu 22.04.
is_new_wasm_opt() {
    [[ $("$1" --version 2>/dev/null) =~ version\ ([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge "${BINARYEN_VERSION%%.*}" ]
}
