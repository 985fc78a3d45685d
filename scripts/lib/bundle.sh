# shellcheck shell=bash
# Builds the web page into target/site: wasm, JavaScript bindings and stylesheet. Skips the whole build if no source has
# changed, because cargo takes seconds even when it has nothing to compile.
# Needs say.sh, packages.sh, cargo.sh, wasm.sh, CACHE and ROOT.

SITE=$ROOT/target/site
# Tells server/build.rs to embed this page instead of building its own.
export AEGIS_PAGE=$SITE
# `local`, or `hosted` for a page that is also compressed with brotli.
PAGE_KIND=local
# The stamp file holds the settings of the last build. Its modification time is the start of that build.
PAGE_STAMP=$ROOT/target/site.stamp
# The limit for the wasm of the profile `wasm-release` as it is sent, with gzip. With brotli, that is about the 1.2 MB
# that a release may have.
MAX_WASM_BYTES=1750000

page_settings() { printf '%s %s' "$PAGE_KIND" "${AEGIS_WASM_TOOLCHAIN:-any}"; }

# has_changed STAMP PATH...: is anything in these files and folders newer than the stamp?
has_changed() {
    # `find` also checks folders: deleting a file changes only the modification time of its folder. It leaves out the
    # swap files of editors, and what the recipes download and build.
    [ -n "$(find "${@:2}" '(' -name '.*.sw?' -o -name node_modules -o -name target ')' -prune -o -newer "$1" -print |
        head -n 1)" ]
}

page_is_fresh() {
    [ -e "$SITE/pkg/aegis.wasm" ] && [ -e "$PAGE_STAMP" ] || return 1
    [ "$(cat "$PAGE_STAMP")" = "$(page_settings)" ] || return 1
    # shellcheck disable=SC2046 # One path a line, without spaces.
    ! has_changed "$PAGE_STAMP" $(cat frontend/sources.txt) scripts/lib/bundle.sh
}

# one_build_at_a_time COMMAND...: cargo locks its own folders, but two builds would pack the page into the same one.
one_build_at_a_time() {
    mkdir -p "$ROOT/target"
    {
        if have flock && ! flock --nonblock 8; then
            say "== Waiting for another build in this checkout"
            flock 8
        fi
        # A program that outlives the build, such as sccache, must not inherit the lock.
        "$@" 8>&-
    } 8>"$ROOT/target/build.lock"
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

# build_page [COMMAND...]: runs the command while the wasm compiles, which for a long while needs only one core.
build_page() {
    rm -f "$PAGE_STAMP"
    mkdir -p "$ROOT/target"
    page_settings >"$PAGE_STAMP.new"
    if [ $# -gt 0 ] && has_plenty_of_memory; then
        # Nothing flows through this pipe. Unlike `&`, it keeps both in the foreground, where Ctrl-C reaches them. Their
        # two progress bars would overwrite each other. With one job less than there are cores, the wasm ends at about
        # the same time as the program's libraries.
        CARGO_TERM_PROGRESS_WHEN=never "$@" >&2 |
            CARGO_TERM_PROGRESS_WHEN=never CARGO_BUILD_JOBS=${CARGO_BUILD_JOBS:--1} compile_frontend || return
    else
        compile_frontend && "$@" || return
    fi
    pack_page && mv "$PAGE_STAMP.new" "$PAGE_STAMP"
}

compile_frontend() { wasm_build -p frontend --profile wasm-release; }

pack_page() {
    local wasm=$WASM_FOLDER/$WASM_TARGET/wasm-release/frontend.wasm
    say "   packing the page"
    if [ "$PAGE_KIND" = hosted ]; then
        native_cargo run --profile quick-build --example pack -- "$wasm" "$SITE" --compress
    else
        native_cargo run --example pack -- "$wasm" "$SITE"
    fi
}

check_wasm_size() {
    local bytes
    bytes=$(wc -c <"$SITE/pkg/aegis.wasm.gz") || return 1
    [ "$bytes" -lt "$MAX_WASM_BYTES" ] && return
    complain "with gzip, the wasm has $((bytes)) bytes, and must stay below $MAX_WASM_BYTES. app/src/lib.rs says how to keep it small"
    return 1
}
