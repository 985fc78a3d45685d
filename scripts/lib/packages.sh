# shellcheck shell=bash
# Finds the programs that the lab needs and installs missing ones, with apt on Debian and Ubuntu and with brew on macOS.
# On other systems, without root, or if the system's packages are too old, it prints what to install. It never asks for
# a password and never replaces an installed program.

# Minimum versions. Keep them equal to those in crates/engine/src/stores/programs.rs.
OLDEST_POSTGRES=14
OLDEST_REDIS=6.2

# Packages to install, gathered by the `need_*` functions.
MISSING=()
# Programs that the user must install by hand: each entry says what is wrong and what to do.
BY_HAND=()

have() { command -v "$1" >/dev/null 2>&1; }

package_manager() {
    if have apt-get; then
        echo apt
    elif have brew; then
        echo brew
    fi
}

# need APT_PACKAGE BREW_PACKAGE: adds a package to the list of those to install.
need() {
    if [ "$(package_manager)" = brew ]; then
        MISSING+=("$2")
    else
        MISSING+=("$1")
    fi
}

# is_at_least MINIMUM VERSION: succeeds if VERSION is MINIMUM or newer.
is_at_least() { [ -n "$2" ] && [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$1" ]; }

# version_of PROGRAM: the first number that --version prints: 7.0.15 for "Redis server v=7.0.15 sha=...".
version_of() { "$1" --version 2>/dev/null | sed -n '1s/^[^0-9]*\([0-9][0-9.]*\).*/\1/p'; }

# newest_of PROGRAM...: the newest version among the installed ones, or nothing.
newest_of() {
    local program
    for program in "$@"; do
        if have "$program"; then version_of "$program" || true; fi
    done | sort -V | tail -n 1
}

# apt_version PACKAGE: prints the version that apt would install, if any. "5:6.0.16-1ubuntu1" is shortened to 6.0.16.
apt_version() { apt-cache policy "$1" 2>/dev/null | sed -n 's/^ *Candidate: \([0-9]*:\)\{0,1\}\([0-9][0-9.]*\).*/\2/p'; }

# fresh_apt_version PACKAGE: like apt_version, but updates apt's lists first if they do not have the package.
fresh_apt_version() {
    if [ -z "$(apt_version "$1")" ] && can_be_root; then
        as_root apt-get update >/dev/null 2>&1 </dev/null || true
    fi
    apt_version "$1"
}

# need_store NAME MINIMUM FOUND APT_PACKAGE BREW_PACKAGE INSTRUCTIONS: installs a store if it is missing. If the
# installed version (FOUND) or apt's version is older than MINIMUM, asks the user to install a newer one instead.
need_store() {
    local name=$1 oldest=$2 found=$3 package=$4 offered
    if is_at_least "$oldest" "$found"; then return; fi
    if [ "$(package_manager)" != apt ]; then
        if [ -z "$found" ]; then
            need "$package" "$5"
        else
            BY_HAND+=("this machine has $name $found, but the lab needs $oldest or newer. Install a newer version.")
        fi
        return
    fi
    offered=$(fresh_apt_version "$package")
    if [ -n "$offered" ] && ! is_at_least "$oldest" "$offered"; then
        BY_HAND+=("the lab needs $name $oldest or newer${found:+, but this machine has $found}. $(cat "$6")")
    elif [ -z "$found" ]; then
        need "$package" "$5"
    else
        BY_HAND+=("this machine has $name $found, but the lab needs $oldest or newer. Install a newer version:
  sudo apt-get install $package")
    fi
}

# Prints the path of each installed Postgres. Debian's packages and brew's versioned formulas install `postgres` and
# `initdb` into a separate folder for each version, outside the PATH. A `postgres` without `initdb` belongs to a client
# package and cannot be used.
postgres_programs() {
    local found
    for found in "$(command -v postgres)" /usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres \
        /opt/homebrew/opt/postgresql@*/bin/postgres /usr/local/opt/postgresql@*/bin/postgres; do
        if [ -x "$found" ] && [ -x "$(dirname "$(realpath "$found")")/initdb" ]; then printf '%s\n' "$found"; fi
    done
}

need_stores() {
    local postgres install=$ROOT/crates/engine/src/stores/install
    postgres=$(postgres_programs)
    # shellcheck disable=SC2086 # One program a line, in folders without spaces.
    need_store Postgres "$OLDEST_POSTGRES" "$(newest_of $postgres)" postgresql postgresql@17 "$install/newer-postgres.txt"
    need_store Redis "$OLDEST_REDIS" "$(newest_of redis-server valkey-server)" redis-server redis \
        "$install/newer-redis.txt"
}

need_etcd() {
    have etcd || need etcd-server etcd
}

# Keep these paths in sync with crates/engine/src/stores/coordinators/programs.rs. Debian's package `zookeeper` installs
# Java if it is missing, and starts no service.
need_zookeeper() {
    local found
    for found in /usr/share/java/zookeeper.jar "${ZOOKEEPER_HOME:-/opt/zookeeper}/lib" \
        /opt/homebrew/opt/zookeeper/libexec /usr/local/opt/zookeeper/libexec; do
        if [ -e "$found" ] && have java; then return; fi
    done
    need zookeeper zookeeper
}

# Besides Rust, the crates need only a linker. They use no system library.
need_compiler() {
    have cargo || die "Rust is missing. Install it with rustup (https://rustup.rs) and run this again."
    have cc || need build-essential gcc
}

# is_snap PROGRAM: is it a snap, or a script that starts one, like Ubuntu's `chromium-browser` and `chromedriver`?
is_snap() {
    local program
    program=$(realpath "$(command -v "$1")")
    [ "${program##*/}" = snap ] || head -c 4096 "$program" | grep -aq /snap/
}

# have_without_snap PROGRAM...: succeeds if at least one of the programs is installed and is not a snap.
have_without_snap() {
    local program
    for program in "$@"; do
        if have "$program" && ! is_snap "$program"; then return; fi
    done
    return 1
}

need_browser() {
    local browser='' driver=''
    if have_without_snap chromium chromium-browser google-chrome ||
        [ -d "/Applications/Google Chrome.app" ]; then browser=yes; fi
    if have_without_snap chromedriver; then driver=yes; fi
    if [ -n "$browser" ] && [ -n "$driver" ]; then return; fi
    # Ubuntu's apt has no `chromium-driver` package, or only one that installs the Chromium snap.
    if [ "$(package_manager)" = apt ] && [ -z "$(fresh_apt_version chromium-driver)" ]; then
        BY_HAND+=("$(cat "$ROOT/scripts/lib/install/browser.txt")")
        return
    fi
    [ -n "$browser" ] || need chromium google-chrome
    [ -n "$driver" ] || need chromium-driver chromedriver
}

need_checkers() {
    have shellcheck || need shellcheck shellcheck
    # The tests of user-supplied locks run adapters written in Python.
    have python3 || need python3 python3
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    else
        sudo -n "$@"
    fi
}

can_be_root() {
    [ "$(id -u)" -eq 0 ] || { have sudo && sudo -n true 2>/dev/null; }
}

# apt_install PACKAGE...: if the installation fails, updates apt's lists and tries again.
apt_install() {
    local install=(env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends)
    as_root "${install[@]}" "$@" >/dev/null 2>&1 </dev/null && return
    quietly as_root apt-get update
    quietly as_root "${install[@]}" "$@"
}

# Installs the packages that the `need_*` functions collected.
install_missing() {
    if [ ${#BY_HAND[@]} -gt 0 ]; then
        printf 'error: %s\n\n' "${BY_HAND[@]}" >&2
        die "install this by hand, then run this script again"
    fi
    [ ${#MISSING[@]} -gt 0 ] || return 0
    case $(package_manager) in
    apt)
        can_be_root ||
            die "these packages are missing, and installing them needs root: ${MISSING[*]}
  sudo apt-get install ${MISSING[*]}"
        say "   installing with apt: ${MISSING[*]}"
        apt_install "${MISSING[@]}"
        ;;
    brew)
        say "   installing with brew: ${MISSING[*]}"
        quietly brew install "${MISSING[@]}"
        ;;
    *)
        die "neither apt nor brew was found. Install the programs of these Debian packages: ${MISSING[*]}"
        ;;
    esac
    MISSING=()
}
