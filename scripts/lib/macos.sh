# shellcheck shell=bash
# Checks that the server and the tests compile for macOS. Nothing is linked or run, so this needs no Apple tools.
# Needs say.sh, packages.sh, wasm.sh and checks.sh.

MACOS_TARGET=aarch64-apple-darwin

# Runs the check, or skips it if the target cannot be installed.
check_macos() {
    local label="The server and the tests compile for macOS"
    if add_target "$MACOS_TARGET"; then
        # The C code of the TLS library would need Apple's headers, so `true` stands in for its compiler and archiver.
        check "$label" env -u AEGIS_PAGE TARGET_CC=true TARGET_AR=true \
            cargo check --locked --tests --target "$MACOS_TARGET"
    else
        skip "$label" "this needs \"rustup target add $MACOS_TARGET\", which did not work here"
    fi
}
