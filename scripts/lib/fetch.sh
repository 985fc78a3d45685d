# shellcheck shell=bash
# Fetches programs into the folder PROGRAMS, from apt's sources or from conda-forge. That needs no root, and starts no
# system service. crates/engine/src/stores/fetched.rs finds them there.
#
#   NAME/files/             the unpacked packages, with the libraries that the system lacks
#   NAME/bin/PROGRAM        a script that starts the program. `bin` appears last, when everything else is complete
#   NAME/bin/PROGRAM.real   a link to the program itself, by which the lab recognises its processes
#
# Needs say.sh, packages.sh and CACHE.

if [ -n "${AEGIS_PROGRAMS:-}" ]; then
    [[ $AEGIS_PROGRAMS == /* ]] || export AEGIS_PROGRAMS=$PWD/$AEGIS_PROGRAMS
    PROGRAMS=$AEGIS_PROGRAMS
elif is_root; then
    # The stores then run as another user, who cannot enter root's home.
    PROGRAMS=/var/cache/aegis/programs
else
    PROGRAMS=$CACHE/programs
fi

APT_FOLDER=$CACHE/apt
APT_IS_UPDATED=false

# The fetched programs come last, so that they never hide one of the user's.
add_fetched_to_path() {
    local folder
    for folder in "$PROGRAMS"/*/bin; do
        if [ -d "$folder" ] && [[ :$PATH: != *":$folder:"* ]]; then PATH=$PATH:$folder; fi
    done
}

# one_at_a_time COMMAND...: lets the command wait while another script fetches programs.
one_at_a_time() {
    # A read-only cache is an error only if something must be fetched.
    if ! { mkdir -p "$CACHE" && touch "$CACHE/fetch.lock"; } 2>/dev/null; then
        "$@"
        return
    fi
    {
        if have flock && ! flock --nonblock 9; then
            say "   waiting for another script that sets up programs"
            flock 9
        fi
        add_fetched_to_path
        "$@"
    } 9>"$CACHE/fetch.lock"
}

# own_apt PROGRAM ARGUMENT...: runs apt-get or apt-cache with the system's sources and keys, but with lists of our own.
own_apt() {
    LC_ALL=C "$@" -c "$ROOT/scripts/lib/apt.conf" -o "Dir::State::Lists=$APT_FOLDER/lists" -o "Dir::Cache=$APT_FOLDER"
}

# Goes on after an error, because one broken source among several does no harm.
update_own_apt() {
    if $APT_IS_UPDATED; then return; fi
    say "   reading apt's package lists"
    mkdir -p "$APT_FOLDER/lists/partial" "$APT_FOLDER/archives/partial" ||
        die "cannot write to $CACHE. Set XDG_CACHE_HOME to a folder that you can write to"
    quietly own_apt apt-get update || true
    APT_IS_UPDATED=true
}

# apt_version PACKAGE: prints the version that apt would install, if any. "5:6.0.16-1ubuntu1" is shortened to 6.0.16.
apt_version() {
    own_apt apt-cache policy "$1" 2>/dev/null | sed -n 's/^ *Candidate: \([0-9]*:\)\{0,1\}\([0-9][0-9.]*\).*/\2/p'
}

# is_at_least MINIMUM VERSION: succeeds if VERSION is MINIMUM or newer.
is_at_least() { [ -n "$2" ] && [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$1" ]; }

# apt_offers PACKAGE [MINIMUM]
apt_offers() {
    [ "$(package_manager)" = apt-get ] || return 1
    update_own_apt
    is_at_least "${2:-0}" "$(apt_version "$1")"
}

# unpack_packages FOLDER PACKAGE...: unpacks the packages, and those of their dependencies that the system lacks.
unpack_packages() {
    local folder=$1 package
    shift
    rm -f "$APT_FOLDER"/archives/*.deb
    quietly own_apt apt-get install --download-only --reinstall --no-install-recommends -y "$@" ||
        die "apt could not download $*. Check the network and apt's sources, then run this script again"
    for package in "$APT_FOLDER"/archives/*.deb; do
        # A C library works only with its own loader, and the programs use that of the system.
        [[ $package == */libc6_* ]] || dpkg -x "$package" "$folder" || die "cannot unpack $package into $folder"
        rm "$package"
    done
}

# quoted TEXT: prints the text as one word of a shell script.
quoted() { printf "'%s'" "$(printf '%s' "$1" | sed "s/'/'\\\\''/g")"; }

# print_version PROGRAM: fails if the program does not run.
print_version() {
    if [[ ${1##*/} =~ ^(nginx|lsof)$ ]]; then "$1" -v; else "$1" --version; fi
}

# write_wrappers FOLDER PROGRAM...: writes FOLDER/bin.
write_wrappers() {
    local folder=$1 libraries='' found name real
    shift
    for found in "$folder"/files/{usr/,}lib/*-linux-*; do
        if [ -d "$found" ]; then libraries+=${libraries:+:}$found; fi
    done
    mkdir "$folder/bin.new"
    for name in "$@"; do
        for real in "$folder"/files/{usr/lib/postgresql/*/bin,usr/bin,usr/sbin,sbin,bin}/"$name"; do
            if [ -x "$real" ]; then break; fi
        done
        printf '#!/bin/sh\nexport LD_LIBRARY_PATH=%s\nexec %s "$@"\n' "$(quoted "$libraries")" "$(quoted "$real")" \
            >"$folder/bin.new/$name"
        chmod +x "$folder/bin.new/$name"
        ln -s "$real" "$folder/bin.new/$name.real"
    done
    quietly print_version "$folder/bin.new/$1" ||
        die "$1 does not run from $folder. Choose another folder with AEGIS_PROGRAMS, or install $1 yourself"
    # Under root, the stores run as another user.
    chmod -R a+rX "$folder"
    mv "$folder/bin.new" "$folder/bin"
    add_fetched_to_path
}

# begin_folder FOLDER: removes what an interrupted or broken download has left.
begin_folder() {
    rm -rf "${1:?}"/{bin,bin.new,files}
    (umask 022 && mkdir -p "$1") || die "cannot create $1. Set AEGIS_PROGRAMS to a folder that you can write to"
}

# fetch_with_apt NAME "PACKAGE..." PROGRAM...
fetch_with_apt() {
    local folder=$PROGRAMS/$1 packages
    read -ra packages <<<"$2"
    say "   unpacking apt's ${packages[0]} into $folder"
    begin_folder "$folder"
    unpack_packages "$folder/files" "${packages[@]}"
    write_wrappers "$folder" "${@:3}"
}

# fetch_with_conda NAME PACKAGE PROGRAM...: fails if no conda is installed, or if it cannot get the package.
fetch_with_conda() {
    local folder=$PROGRAMS/$1 conda
    # Often these commands are only functions of the user's shell, which then exports the program's path.
    for conda in micromamba mamba conda "${MAMBA_EXE:-}" "${CONDA_EXE:-}"; do
        if have "$conda"; then break; fi
    done
    have "$conda" || return 1
    say "   installing conda-forge's $2 into $folder"
    begin_folder "$folder"
    quietly "$conda" create --yes --quiet --prefix "$folder/files" --override-channels --channel conda-forge "$2" || return 1
    write_wrappers "$folder" "${@:3}"
}
