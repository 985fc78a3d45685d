# shellcheck shell=bash
# Every script sources this file. It loads the shared functions and sets two paths. ROOT is the checkout. CACHE holds
# downloads that all checkouts share (stores, wasm compiler).

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/aegis

# shellcheck source-path=SCRIPTDIR
{
    source "$ROOT/scripts/lib/say.sh"
    source "$ROOT/scripts/lib/packages.sh"
    source "$ROOT/scripts/lib/fetch.sh"
    source "$ROOT/scripts/lib/programs.sh"
    source "$ROOT/scripts/lib/cargo.sh"
    source "$ROOT/scripts/lib/wasm-debian.sh"
    source "$ROOT/scripts/lib/wasm.sh"
    source "$ROOT/scripts/lib/bundle.sh"
    source "$ROOT/scripts/lib/axe.sh"
}

add_fetched_to_path
trap report_failed_step EXIT
