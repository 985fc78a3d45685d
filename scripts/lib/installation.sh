# shellcheck shell=bash
# Prepares the installation tests: installs the working tree with `cargo install --git`, and builds the packages from
# the installed binary. Writes only into the folder INSTALLATION, which keeps compiled dependencies for the next run.
# Needs say.sh, packages.sh, wasm.sh, CACHE and ROOT.

INSTALLATION=$CACHE/installation

need_packagers() {
    have git || need git
    have objdump || need binutils
}

# Runs git on a separate repository, without the user's hooks and signing settings.
snapshot_git() {
    env -u GIT_INDEX_FILE GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 \
        git -C "$ROOT" --git-dir "$INSTALLATION/source.git" --work-tree . \
        -c user.name=Aegis -c user.email=aegis@localhost "$@"
}

# Cargo assumes that sources in its git checkouts never change, and would reuse the lab's crates from an older commit.
# Delete cargo's fingerprint files of these crates to force a rebuild of both the server and the wasm bundle.
invalidate_own_crates() {
    [ -d "$INSTALLATION/target" ] || return 0
    find "$INSTALLATION/target" -regextype posix-extended \
        -regex '.*/\.fingerprint/(app|bundle|course|domain|engine|film|frontend|grader|lock-rules|scenario|scheduler-rules|server|strategies|testers)-[0-9a-f]+' \
        -prune -exec rm -rf {} +
}

# Commits the working tree, including uncommitted changes, to a separate snapshot repository. If nothing has changed, no
# new commit is made, so cargo rebuilds nothing.
commit_snapshot() {
    [ -d "$INSTALLATION/source.git" ] || git init --quiet --bare "$INSTALLATION/source.git"
    snapshot_git add --all
    if ! snapshot_git diff --cached --quiet; then
        invalidate_own_crates
        snapshot_git commit --quiet --message "Snapshot of the working tree"
    fi
}

install_from_git() {
    local cargo_home=$INSTALLATION/cargo-home config=${CARGO_HOME:-$HOME/.cargo}/config.toml
    mkdir -p "$cargo_home"
    # The user's configuration may name a mirror of the registry.
    [ ! -e "$config" ] || ln -sf "$config" "$cargo_home/config.toml"
    commit_snapshot
    env -u AEGIS_PAGE -u CARGO_BUILD_BUILD_DIR "CARGO_HOME=$cargo_home" ${WASM_ENV[@]+"${WASM_ENV[@]}"} \
        RUSTFLAGS='--cfg erase_components' cargo install --locked --git "file://$INSTALLATION/source.git" \
        --profile quick-build --root "$INSTALLATION" --target-dir "$INSTALLATION/target"
    # Remove cargo's checkout, so that the tests fail if the program reads files from its sources.
    rm -rf "$cargo_home/git"
}

prepare_installation() {
    # Delete the old packages first, so that after a failed build the tests fail instead of passing with the previous
    # program.
    rm -rf "$INSTALLATION/packages"
    install_from_git
    "$ROOT/scripts/package" --program "$INSTALLATION/bin/aegis" "$INSTALLATION/packages"
}
