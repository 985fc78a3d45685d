# shellcheck shell=bash
# One function for each program that a script may need. Each looks for the program, then tries to fetch it without root,
# and at last leaves it to `install_missing`. An installed program is never replaced.
# Needs say.sh, packages.sh, fetch.sh and ROOT.

# Minimum versions. Keep them equal to those in the two files programs.rs below crates/engine/src/stores.
OLDEST_POSTGRES=14
if is_macos; then OLDEST_POSTGRES=15; fi
OLDEST_REDIS=6.2
OLDEST_ETCD=3.4
# conda-forge has many versions of Postgres, and a new lab gets this one.
CONDA_POSTGRES=17

# set_up LABEL COMMAND...: the step in which a script gets its programs. The command calls the `need_*` functions.
set_up() {
    if is_macos; then
        say "Aegis has never run on a Mac, because we have none. Its code for macOS is tested only on Linux."
        say "If anything fails, or to skip this set-up, use Docker: docker compose up --build"
    fi
    step "$1" one_at_a_time collect_and_install "${@:2}"
}

collect_and_install() {
    "$@"
    install_missing
}

# version_of PROGRAM: the first number that --version prints: 7.0.15 for "Redis server v=7.0.15 sha=...". Prints nothing
# if the program does not run, as when a system upgrade has removed a library.
version_of() { "$1" --version 2>/dev/null </dev/null | sed -n '1s/^[^0-9]*\([0-9][0-9.]*\).*/\1/p' || true; }

newest() { sort -V | tail -n 1; }

# Prints the path of each installed Postgres. Packages install `postgres` and `initdb` into a separate folder for each
# version, outside the PATH. Keep these folders equal to those in crates/engine/src/stores/programs.rs.
postgres_programs() {
    type -aP postgres || true
    printf '%s\n' {/usr/lib/postgresql/,/usr/pgsql-,/opt/pgsql-,/usr/lib64/pgsql/postgresql-}*/bin/postgres \
        {/opt/homebrew,/usr/local}/opt/postgresql*/bin/postgres /Applications/Postgres.app/Contents/Versions/*/bin/postgres
}

# postgres_versions PROGRAM: the version of each Postgres that has this program. Only `initdb` can create a cluster.
postgres_versions() {
    local found
    postgres_programs | while read -r found; do
        if [ -x "$found" ] && [ -x "$(dirname "$(realpath "$found")")/$1" ]; then version_of "$found"; fi
    done
}

# versions_in_path PROGRAM...
versions_in_path() {
    local found
    { type -aP "$@" || true; } | while read -r found; do version_of "$found"; done
}

# fetch_postgres MAJOR: each major version has its own folder, because a cluster opens only with the one that created it.
fetch_postgres() {
    local programs=(postgres initdb pg_basebackup pg_ctl pg_dump psql createdb)
    if apt_offers "postgresql-$1"; then
        fetch_with_apt "postgresql-$1" "postgresql-$1 postgresql-client-$1" "${programs[@]}"
    else
        fetch_with_conda "postgresql-$1" "postgresql=$1" "${programs[@]}"
    fi
}

# need_store NAME MINIMUM FOUND PACKAGE INSTRUCTIONS: for a store that could not be fetched. It is never installed with
# apt, which would start a system service.
need_store() {
    local problem="the lab needs $1 $2 or newer${3:+, but this machine has $3}."
    local conda="Without root: install micromamba, and this script gets $1 from conda-forge."
    if apt_offers "$4"; then
        BY_HAND+=("$problem $(cat "$ROOT/crates/engine/src/stores/install/$5")"$'\n'"$conda")
    elif [ "$(package_manager)" = apt-get ]; then
        die "$problem apt does not find the package $4. Check the network and apt's sources, then run this script again"
    elif [ "$(package_manager):$4" = brew:postgresql ]; then
        # Homebrew installs it beside an older version.
        need "$4"
    elif [ -n "$3" ]; then
        BY_HAND+=("$problem Install a newer version. $conda")
    else
        [ "$(package_manager)" = brew ] || say "   $1 is missing. $conda"
        need "$4"
    fi
}

need_postgres() {
    local found major=$CONDA_POSTGRES
    found=$(postgres_versions initdb | newest)
    if ! is_at_least "$OLDEST_POSTGRES" "$found"; then
        if apt_offers postgresql "$OLDEST_POSTGRES"; then major=$(apt_version postgresql); fi
        fetch_postgres "$major" || need_store Postgres "$OLDEST_POSTGRES" "$found" postgresql newer-postgres.txt
    fi
    # apt's Postgres reads the time zones only from this folder, which Ubuntu's container images lack.
    if [ "$(package_manager)" = apt-get ] && [ ! -e /usr/share/zoneinfo/UTC ]; then need tzdata; fi
}

need_redis() {
    local found
    found=$(versions_in_path redis-server valkey-server | newest)
    if is_at_least "$OLDEST_REDIS" "$found"; then return; fi
    if apt_offers redis-server "$OLDEST_REDIS"; then
        fetch_with_apt redis "redis-server redis-tools" redis-server redis-cli
    elif ! fetch_with_conda redis "redis-server>=$OLDEST_REDIS" redis-server redis-cli; then
        need_store Redis "$OLDEST_REDIS" "$found" redis-server newer-redis.txt
    fi
}

need_stores() {
    need_postgres
    need_redis
}

# data_folder ARGUMENT...: the folder that `aegis` uses with these arguments (see crates/engine/src/data_dir.rs).
data_folder() {
    local folder=${XDG_DATA_HOME:-$HOME/.local/share}/aegis
    if is_macos; then folder="$HOME/Library/Application Support/aegis"; fi
    if is_root; then folder=/var/lib/aegis; fi
    folder=${AEGIS_DATA_DIR:-$folder}
    while [ $# -gt 0 ]; do
        case $1 in
        --data-dir) folder=${2:-} ;;
        --data-dir=*) folder=${1#*=} ;;
        esac
        shift
    done
    printf '%s' "$folder"
}

# need_postgres_of_data ARGUMENT...: fetches the version that has stored the progress, if it is gone. If that fails,
# `aegis serve` says what to install.
need_postgres_of_data() {
    local major
    major=$(cat "$(data_folder "$@")/control/cluster/data/PG_VERSION" 2>/dev/null) || return 0
    [[ $major =~ ^[0-9]+$ ]] || return 0
    if grep -Eq "^$major(\.|$)" <<<"$(postgres_versions postgres)"; then return; fi
    say "   your progress was stored by Postgres $major, which is missing"
    fetch_postgres "$major" || say "   Postgres $major could not be fetched"
}

# need_program PROGRAM [DEBIAN_PACKAGE [CONDA_PACKAGE]]: for a program that works from any folder.
need_program() {
    local package=${2:-$1}
    if print_version "$1" >/dev/null 2>&1; then return; fi
    if apt_offers "$package"; then
        fetch_with_apt "$1" "$package" "$1"
    else
        fetch_with_conda "$1" "${3:-$1}" "$1" || need "$package"
    fi
}

need_etcd() {
    local found
    found=$(versions_in_path etcd | newest)
    if is_at_least "$OLDEST_ETCD" "$found"; then return; fi
    if apt_offers etcd-server "$OLDEST_ETCD"; then
        fetch_with_apt etcd etcd-server etcd
    elif fetch_with_conda etcd "etcd>=$OLDEST_ETCD" etcd; then
        return
    elif [ -n "$found" ] || apt_offers etcd-server; then
        BY_HAND+=("the lab needs etcd $OLDEST_ETCD or newer, but this system has only ${found:-$(apt_version etcd-server)}.
Put the program etcd from https://github.com/etcd-io/etcd/releases on your PATH. Or install micromamba, and this script
gets etcd from conda-forge.")
    else
        need etcd-server
    fi
}

# The tests make a certificate for nginx with openssl.
need_nginx() {
    need_program nginx
    have openssl || need openssl
}

# Keep these paths in sync with crates/engine/src/stores/coordinators/programs.rs. Debian's package `zookeeper` installs
# Java if it is missing, and starts no service.
need_zookeeper() {
    local found
    for found in /usr/share/java/zookeeper.jar "${ZOOKEEPER_HOME:-/opt/zookeeper}/lib" \
        /opt/homebrew/opt/zookeeper/libexec /usr/local/opt/zookeeper/libexec; do
        if [ -e "$found" ] && have java; then return; fi
    done
    need zookeeper
}

# Besides Rust, the crates need only a linker and, for TLS, the C compiler that comes with it. They use no system library.
need_compiler() {
    have cargo || die "Rust is missing. Install it with rustup (https://rustup.rs) and run this again."
    have cc || need build-essential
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

# Firefox and WebKit with their drivers. Debian has no package of geckodriver.
need_engines() {
    if ! have_without_snap firefox firefox-esr; then
        if apt_offers firefox-esr; then
            need firefox-esr
        else
            BY_HAND+=("Firefox is missing, or is a snap. Install it from https://www.firefox.com, and put it on your PATH.")
        fi
    fi
    if ! have_without_snap geckodriver && ! fetch_with_conda geckodriver geckodriver geckodriver; then
        BY_HAND+=("geckodriver is missing. Install it with: cargo install --locked geckodriver
Or install micromamba, and this script gets it from conda-forge.")
    fi
    if [ "$(package_manager)" = apt-get ]; then
        have WebKitWebDriver || need webkit2gtk-driver
        have xvfb-run || need xvfb
        have xauth || need xauth
    elif ! have WebKitWebDriver || ! have xvfb-run; then
        BY_HAND+=("the part engines needs WebKitWebDriver from WebKitGTK, and xvfb-run. Install them, or name the other parts.")
    fi
}

need_browser() {
    local browser='' driver=''
    if have_without_snap chromium chromium-browser google-chrome ||
        [ -d "/Applications/Google Chrome.app" ]; then browser=yes; fi
    if have_without_snap chromedriver; then driver=yes; fi
    if [ -n "$browser" ] && [ -n "$driver" ]; then return; fi
    # Ubuntu's apt has no `chromium-driver` package, or only one that installs the Chromium snap.
    if [ "$(package_manager)" = apt-get ] && ! apt_offers chromium-driver; then
        BY_HAND+=("$(cat "$ROOT/scripts/lib/install/browser.txt")")
        return
    fi
    [ -n "$browser" ] || need chromium
    [ -n "$driver" ] || need chromium-driver
}
