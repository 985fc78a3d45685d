# shellcheck shell=bash
# Provides a wasm compiler on machines where rustup is missing or cannot download the wasm target. Unpacks Debian's
# rustc-web and the sources of its standard library into $DEBIAN_RUST and builds std for wasm once. The packages are not
# installed, because they conflict with rustup.
# Needs say.sh, packages.sh, fetch.sh, CACHE and WASM_TARGET.

DEBIAN_RUST=$CACHE/rust-web

debian_libraries() {
    local folder
    for folder in "$DEBIAN_RUST"/usr/lib/*-linux-gnu; do
        printf '%s' "$folder"
    done
}

debian_rustc() { LD_LIBRARY_PATH=$(debian_libraries) "$DEBIAN_RUST/usr/bin/rustc" "$@"; }

# The oldest compiler that can build the workspace.
minimum_rust() { sed -n 's/^rust-version = "\(.*\)"$/\1/p' "$ROOT/Cargo.toml"; }

# is_new_enough VERSION: can this version of rustc build the workspace?
is_new_enough() { is_at_least "$(minimum_rust)" "$1"; }

debian_version() { debian_rustc -V 2>/dev/null | cut -d ' ' -f 2; }

has_debian_toolchain() { [ -e "$DEBIAN_RUST/complete" ] && is_new_enough "$(debian_version)"; }

get_debian_toolchain() {
    if has_debian_toolchain; then return; fi
    have apt-get || die "Debian's compiler needs apt, which this system lacks. Unset AEGIS_WASM_TOOLCHAIN"
    rm -rf "$DEBIAN_RUST"
    mkdir -p "$DEBIAN_RUST"
    say "   unpacking Debian's rustc-web (115 MB to download) into $DEBIAN_RUST"
    unpack_debian_packages
    is_new_enough "$(debian_version)" || die "Debian's compiler is rustc $(debian_version) here, and the page needs
  $(minimum_rust) or newer. Add Debian's security archive to apt's sources, then run this script again"
    link_debian_linker
    say "   building the standard library for $WASM_TARGET, once: about a minute"
    build_debian_library
    touch "$DEBIAN_RUST/complete"
}

# debian_dependency PACKAGE PREFIX: the dependency of PACKAGE whose name begins with PREFIX. The full names contain
# versions, which change.
debian_dependency() {
    own_apt apt-cache depends "$1" 2>/dev/null | sed -n "s/^ *Depends: \($2[0-9.]*\)\$/\1/p" | head -n 1
}

unpack_debian_packages() {
    local library llvm package
    update_own_apt
    library=$(debian_dependency libstd-rust-web-dev libstd-rust-web-)
    [ -n "$library" ] || die "apt does not find the package rustc-web, which is part of Debian 12 and newer"
    llvm=$(debian_dependency "$library" libllvm)
    (
        cd "$DEBIAN_RUST" || exit
        quietly own_apt apt-get download rustc-web "$library" libstd-rust-web-dev rust-web-src rust-web-clippy
        for package in *.deb; do
            dpkg -x "$package" .
            rm "$package"
        done
    )
    dpkg -s "$llvm" >/dev/null 2>&1 || unpack_packages "$DEBIAN_RUST" "$llvm"
}

# rustc looks for its linker next to its own libraries. Creates a symlink there to rustup's rust-lld or, if that is
# missing, to Debian's lld for the same LLVM version.
link_debian_linker() {
    local folder linker lld
    folder=$DEBIAN_RUST/usr/lib/rustlib/$(debian_rustc -vV | sed -n 's/^host: //p')/bin
    mkdir -p "$folder"
    for linker in "$(rustc --print sysroot)"/lib/rustlib/*/bin/rust-lld; do
        if [ ! -x "$linker" ]; then
            lld=lld-$(debian_rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
            have "$lld" || need "$lld"
            install_missing
            linker=$(command -v "$lld")
        fi
        ln -sf "$linker" "$folder/rust-lld"
    done
}

# Building an empty crate with `-Zbuild-std` leaves the rlibs of std in that crate's deps folder. Once they are copied
# to the compiler's library folder, all later builds use them as if rustup had installed them.
build_debian_library() {
    local crate=$DEBIAN_RUST/std sources library rlib
    sources=$(echo "$DEBIAN_RUST"/usr/src/rustc-*/library)
    library=$DEBIAN_RUST/usr/lib/rustlib/$WASM_TARGET/lib
    mkdir -p "$crate/src" "$library"
    printf '[package]\nname = "empty"\nedition = "2021"\n[workspace]\n' >"$crate/Cargo.toml"
    printf '#![no_std]\n' >"$crate/src/lib.rs"
    (
        cd "$crate" || exit
        quietly env RUSTC_BOOTSTRAP=1 "__CARGO_TESTS_ONLY_SRC_ROOT=$sources" \
            "RUSTC=$DEBIAN_RUST/usr/bin/rustc" "LD_LIBRARY_PATH=$(debian_libraries)" \
            cargo build --release --target "$WASM_TARGET" --target-dir target \
            -Zbuild-std=std,panic_abort,proc_macro
    )
    for rlib in "$crate/target/$WASM_TARGET/release/deps"/lib*.rlib; do
        case ${rlib##*/} in
        libempty-*) ;;
        *) cp "$rlib" "$library/" ;;
        esac
    done
    rm -rf "$crate" "$DEBIAN_RUST/usr/src"
}
