# shellcheck shell=bash
# Builds the web page into target/site: wasm, JavaScript bindings and stylesheet. Skips the whole build if no source has
# changed, because cargo takes seconds even when it has nothing to compile.
# Needs say.sh, packages.sh, wasm.sh, CACHE and ROOT.

SITE=$ROOT/target/site
# Tells server/build.rs to embed this page instead of building its own.
export AEGIS_PAGE=$SITE
# Cargo's profile: `quick`, or `release` for a page that is optimised as far as possible and has compressed copies.
PROFILE=quick
# The stamp file holds the settings of the last build. Its modification time is the start of that build.
PAGE_STAMP=$ROOT/target/site.stamp
BINARYEN_VERSION=132.0.0
# The limit for the wasm of the profile `quick`, which is sent without compression.
MAX_WASM_BYTES=5400000

page_settings() { printf '%s %s' "$PROFILE" "${AEGIS_WASM_TOOLCHAIN:-any}"; }

page_is_fresh() {
    local changed
    [ -e "$SITE/pkg/aegis.wasm" ] && [ -e "$PAGE_STAMP" ] || return 1
    [ "$(cat "$PAGE_STAMP")" = "$(page_settings)" ] || return 1
    # `find` also checks folders: deleting a file changes only the modification time of its folder.
    changed=$(find Cargo.toml Cargo.lock .cargo app frontend crates/film crates/domain style crates/bundle \
        scripts/lib/bundle.sh -newer "$PAGE_STAMP" | head -n 1)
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

# Sets WASM to the compiled frontend.
compile_frontend() {
    if [ "$PROFILE" = release ]; then
        wasm_build -p frontend --profile wasm-release --locked
        WASM=$WASM_FOLDER/$WASM_TARGET/wasm-release/frontend.wasm
    else
        wasm_build -p frontend --profile quick --config "$ROOT/.cargo/quick-wasm.toml" --locked
        WASM=$WASM_FOLDER/$WASM_TARGET/quick/frontend.wasm
    fi
}

# quick_cargo SUBCOMMAND ...: runs cargo for this machine with the profile `quick`. With `--target`, cargo does not pass
# the project's compiler flags to macro crates, and so reuses those that it compiled for the wasm.
quick_cargo() {
    local subcommand=$1
    shift
    cargo "$subcommand" --profile quick --locked --target "$(host_target)" --target-dir "$ROOT/target" "$@"
}

host_target() { rustc -vV | sed -n 's/^host: //p'; }

build_page() {
    local options=()
    rm -f "$PAGE_STAMP"
    mkdir -p "$ROOT/target"
    page_settings >"$PAGE_STAMP.new"
    compile_frontend
    if [ "$PROFILE" = release ]; then
        options=(--compress)
        if find_wasm_opt; then options+=("$WASM_OPT"); fi
    fi
    say "   packing the page (the first time this builds the packing tool)"
    quick_cargo run -p bundle --example pack -- "$WASM" "$SITE" ${options[@]+"${options[@]}"}
    mv "$PAGE_STAMP.new" "$PAGE_STAMP"
}

check_wasm_size() {
    local bytes
    bytes=$(wc -c <"$SITE/pkg/aegis.wasm") || return 1
    [ "$bytes" -lt "$MAX_WASM_BYTES" ] && return
    complain "the wasm has $((bytes)) bytes, and must stay below $MAX_WASM_BYTES. app/src/lib.rs says how to keep it small"
    return 1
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
