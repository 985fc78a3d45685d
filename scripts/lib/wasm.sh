# shellcheck shell=bash
# Finds a compiler for wasm32-unknown-unknown. Tries the installed compiler, then adding the target with rustup, then
# Debian's compiler (see wasm-debian.sh). Set `AEGIS_WASM_TOOLCHAIN` to `rustup` or `debian` to allow only that
# toolchain. Needs say.sh, packages.sh, wasm-debian.sh and CACHE.

WASM_TARGET=wasm32-unknown-unknown

# Set by `get_wasm_toolchain`: `rustup` or `debian`, and the environment variables that make cargo use it.
WASM_KIND=
WASM_ENV=()

# has_wasm_library RUSTC: does this compiler have the standard library for wasm?
has_wasm_library() {
    local folder found
    folder=$("$1" --print target-libdir --target "$WASM_TARGET" 2>/dev/null) || return 1
    for found in "$folder"/libstd-*.rlib; do
        [ -e "$found" ] && return
    done
    return 1
}

get_wasm_toolchain() {
    case ${AEGIS_WASM_TOOLCHAIN:-any} in
    any | rustup | debian) ;;
    *) die "AEGIS_WASM_TOOLCHAIN is \"$AEGIS_WASM_TOOLCHAIN\"; set it to rustup or debian, or unset it" ;;
    esac
    if [ "${AEGIS_WASM_TOOLCHAIN:-any}" != debian ]; then
        use_own_rustc && return
        [ "${AEGIS_WASM_TOOLCHAIN:-any}" = any ] ||
            die "\"rustup target add $WASM_TARGET\" failed; run it by hand to see why, or unset AEGIS_WASM_TOOLCHAIN"
    fi
    say "   using Debian's compiler for the page"
    get_debian_toolchain
    WASM_KIND=debian
    WASM_ENV=("RUSTC=$DEBIAN_RUST/usr/bin/rustc" "LD_LIBRARY_PATH=$(debian_libraries)")
}

use_own_rustc() {
    if ! has_wasm_library rustc; then
        have rustup || return 1
        say "   rustup target add $WASM_TARGET"
        if ! within 60 rustup target add "$WASM_TARGET" >/dev/null 2>&1 </dev/null; then
            say "   rustup could not download the standard library for wasm"
            return 1
        fi
        has_wasm_library rustc || return 1
    fi
    WASM_KIND=rustup
    WASM_ENV=()
}

# wasm_cargo SUBCOMMAND ...: runs cargo with the wasm compiler and a separate target folder. Server and page may use
# different compilers, and in a common folder each build would discard the results of the other.
wasm_cargo() {
    local subcommand=$1 cargo=(cargo)
    shift
    # With Debian's compiler, use Debian's clippy, because their versions must match.
    if [ "$WASM_KIND" = debian ] && [ "$subcommand" = clippy ]; then
        cargo=("$DEBIAN_RUST/usr/bin/cargo-clippy")
    fi
    env ${WASM_ENV[@]+"${WASM_ENV[@]}"} "${cargo[@]}" "$subcommand" \
        --target "$WASM_TARGET" --target-dir "$ROOT/target/wasm" "$@"
}
