# shellcheck shell=bash
# Fetches axe-core, which checks pages for accessibility problems, from npm. The version is pinned.
# Needs say.sh, packages.sh and CACHE.

AXE_VERSION=4.14.1
AXE=$CACHE/axe-core-$AXE_VERSION/node_modules/axe-core/axe.min.js

need_npm() {
    [ -e "$AXE" ] || have npm || need npm
}

# Fails if axe-core cannot be fetched: without it the tests would skip the accessibility checks.
get_axe() {
    [ -e "$AXE" ] && return
    say "   fetching npm's axe-core $AXE_VERSION"
    mkdir -p "$CACHE/axe-core-$AXE_VERSION"
    quietly within 120 npm install --prefix "$CACHE/axe-core-$AXE_VERSION" --no-audit --no-fund --ignore-scripts \
        "axe-core@$AXE_VERSION"
    [ -e "$AXE" ]
}
