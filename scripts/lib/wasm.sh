# shellcheck shell=bash
# Finds a compiler for wasm32-unknown-unknown. Tries the installed compiler, then adding the target with rustup, then
# Debian's compiler (see wasm-debian.sh). Set `AEGIS_WASM_TOOLCHAIN` to `rustup` or `debian` to allow only that
# toolchain. Needs say.sh, packages.sh, fetch.sh, cargo.sh, wasm-debian.sh, CACHE and ROOT.

WASM_TARGET=wasm32-unknown-unknown

# Set by `get_wasm_toolchain`: the environment variables that make cargo use the compiler, cargo's target folder, and
# the clippy of the same version.
WASM_ENV=()
WASM_FOLDER=$ROOT/target
WASM_CLIPPY=cargo

# has_library TARGET: does the installed compiler have the standard library for this target?
has_library() {
    local folder found
    folder=$(rustc --print target-libdir --target "$1" 2>/dev/null) || return 1
    for found in "$folder"/libstd-*.rlib; do
        [ -e "$found" ] && return
    done
    return 1
}

# add_target TARGET: installs the standard library for this target with rustup, if it is missing.
add_target() {
    has_library "$1" && return
    have rustup || return 1
    say "   rustup target add $1"
    # rustup gives up by itself when a download stalls.
    if ! rustup target add "$1" </dev/null; then
        say "   rustup could not download the standard library for $1"
        return 1
    fi
    has_library "$1"
}

# Says what `get_wasm_toolchain` will install, if anything.
announce_wasm_toolchain() {
    local debian="Debian's rustc-web into $DEBIAN_RUST"
    case ${AEGIS_WASM_TOOLCHAIN:-any} in
    debian) [ -e "$DEBIAN_RUST/complete" ] || say "   to install: $debian" ;;
    rustup) has_library "$WASM_TARGET" || say "   to install with rustup: the target $WASM_TARGET" ;;
    *)
        has_library "$WASM_TARGET" || [ -e "$DEBIAN_RUST/complete" ] ||
            say "   to install with rustup: the target $WASM_TARGET. If that fails: $debian"
        ;;
    esac
}

# Ends the script with the command that installs the target on this system.
ask_for_wasm_target() {
    local command="rustup target add $WASM_TARGET" first="Install rustup (https://rustup.rs), and run"
    if have rustup; then
        first="Check the network and your proxy settings, and run"
    elif have dnf; then
        first=Run command="sudo dnf install rust-std-static-$WASM_TARGET"
    elif have pacman; then
        first=Run command="sudo pacman -S --needed rust-wasm"
    fi
    die "the page needs Rust's target $WASM_TARGET. $first this command, and then this script again:
  $command"
}

get_wasm_toolchain() {
    case ${AEGIS_WASM_TOOLCHAIN:-any} in
    any)
        has_library "$WASM_TARGET" && return
        if ! has_debian_toolchain; then
            add_target "$WASM_TARGET" && return
            one_at_a_time apt_offers rustc-web "$(minimum_rust)" || ask_for_wasm_target
        fi
        ;;
    rustup)
        add_target "$WASM_TARGET" || ask_for_wasm_target
        return
        ;;
    debian) ;;
    *) die "AEGIS_WASM_TOOLCHAIN is \"$AEGIS_WASM_TOOLCHAIN\"; set it to rustup or debian, or unset it" ;;
    esac
    say "   using Debian's compiler for the page"
    one_at_a_time get_debian_toolchain
    # In a common folder, the builds of two compilers would discard each other's results.
    WASM_FOLDER=$ROOT/target/wasm
    WASM_CLIPPY=$DEBIAN_RUST/usr/bin/cargo-clippy
    WASM_ENV=("RUSTC=$DEBIAN_RUST/usr/bin/rustc" "LD_LIBRARY_PATH=$(debian_libraries)")
}

# The profile decides whether this is incremental. The variable would override that, and make the wasm larger.
wasm_build() {
    with_huge_pages env -u CARGO_INCREMENTAL ${WASM_ENV[@]+"${WASM_ENV[@]}"} \
        cargo build --locked --target "$WASM_TARGET" --target-dir "$WASM_FOLDER" "$@"
}

wasm_clippy() {
    env ${WASM_ENV[@]+"${WASM_ENV[@]}"} "$WASM_CLIPPY" clippy --target "$WASM_TARGET" --target-dir "$WASM_FOLDER" "$@"
}
