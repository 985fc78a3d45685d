#!/usr/bin/env bash
# usage: TEST_PARTS="PART..." test-runner.sh PROGRAM [ARGUMENT...]
#
# Cargo starts each test program through this script (see scripts/test). It adds a time limit, and gives each test on
# real stores a process of its own. Such tests cannot share one: a lab that closes kills all orphans that its process
# has adopted, including those of other tests. It also decides which tests belong to which part of scripts/test.

set -euo pipefail
# shellcheck source=scripts/lib/say.sh
source "$(dirname "${BASH_SOURCE[0]}")/say.sh"
# shellcheck source=scripts/lib/packages.sh
source "$(dirname "${BASH_SOURCE[0]}")/packages.sh"

# group_of TEST: prints how much of the machine a test needs.
group_of() {
    case $program:$1 in
    # Each of these tests already runs many labs in parallel. Run it alone, because delays caused by other tests would
    # look like faults.
    *:scenarios::every_* | *:matrix::every_cell_* | *:matrix::sample_* | *::thirty_*) echo alone ;;
    # With a period of 4 s, a delay of two seconds changes what these applications pay.
    *:application::verdicts::example_* | *:application::verdicts::retries_* | *:portable::crash_*) echo alone ;;
    # A thousand items take both cores.
    *:application::items::*_thousand_*) echo alone ;;
    # `aegis lock test` plays twenty runs at once.
    *:own::lock_test::*_found* | *:own::histories::*_found* | *:own::homework::model_answer_passes) echo alone ;;
    *:compatibility::reports::lock_*) echo alone ;;
    # About two hundred runs in a row need the longest time limit.
    *:one_outcome::lab_and_matrix_* | *:free_play::* | *:fleet::every_incident_*) echo alone ;;
    # Fifty replicas take both cores.
    *:install::*_fifty_replicas) echo alone ;;
    # The compiler takes both cores.
    browser:cargo_leptos::*) echo alone ;;
    # Twenty clients reach the bank at once, and it gives its database only three seconds for each.
    *:bank::disconnects::*) echo alone ;;
    # These tests use a browser, grade two answers at a time, run endless loops, or measure several matrix cells.
    browser:* | *:install::* | *:http::homework::* | *:homework::answers::*) echo heavy ;;
    *:homework::choose::* | *:homework::moves::* | *:homework::alternative_answers::* | *:homework::your_lock::*) echo heavy ;;
    *:homework::hostile::* | *:own::* | *:http::race::* | *:http::matrix::* | *:shared_connections::*) echo heavy ;;
    *:portable::* | *:http::fleet::* | *:http::times::* | *:homework::program::*) echo heavy ;;
    # Dozens of runs in a row, for which five minutes are too few on a slow machine.
    *:one_outcome::the_rest_* | *:finale::every_setting_* | *:scenes::extras | *:missing_stores::all_*) echo heavy ;;
    *:timelines::the_rest_*) echo heavy ;;
    # Each poll of these applications starts psql.
    *:application::pollers::*) echo heavy ;;
    *) echo light ;;
    esac
}

# part_of_ordinary TEST: prints the part of a test on real stores that is not marked as ignored. `short` has about a
# minute for them, so it takes one path through each feature.
part_of_ordinary() {
    case $1 in
    project::doctor::* | project::scripts::build::* | data::stored::data_of_the_eighth_*) echo short ;;
    commands::scenarios::report_* | commands::scenarios::every_file_is_valid_*) echo short ;;
    commands::schedules::second_import_* | http::pages::every_page_*) echo short ;;
    http::scenes::step_1 | http::puzzles::the_lease_* | http::finale::a_class_*) echo short ;;
    http::by_hand::a_double_* | http::fleet::step_all_* | run::time::elapse_*) echo short ;;
    homework::answers::acquire::* | homework::answers::release::* | homework::answers::pay::*) echo short ;;
    homework::moves::* | http::homework::a_night_*) echo short ;;
    testers::matrix::retry_changes_* | testers::own::histories::generated_*) echo short ;;
    testers::application::verdicts::replicas_that_count_*) echo short ;;
    *) echo rest ;;
    esac
}

# parts_of_ignored TEST: prints the parts of a test that is marked as ignored, because it is long or needs more programs.
parts_of_ignored() {
    case $program:$1 in
    # Another test, a script or a person starts these.
    *:shots::every_page* | *:recording::* | *:times::picture_*) ;;
    *:homework::repeatability::* | *:warden::server_to_kill) ;;
    *:install::*) echo installation ;;
    browser:cargo_leptos::*) echo leptos ;;
    *_with_all_stores) echo rest ;;
    browser:*::by_mouse*) echo rest browser ;;
    browser:engines::*) echo engines ;;
    browser:*) echo browser ;;
    *:homework*) echo homework ;;
    *:matrix::*) echo matrix ;;
    *:own::*) echo locks ;;
    *:application::*) echo schedulers ;;
    *) echo lab ;;
    esac
}

# needs_linux TEST: does its module read /proc, or call programs that macOS lacks?
needs_linux() {
    case $program:$1 in
    browser:* | engine:warden::limits::*) ;;
    integration:processes::* | integration:run::* | *:project::scripts::* | *:stores::arena::* | *:data::control::*) ;;
    integration:homework::hostile::* | integration:homework::your_lock::* | integration:homework::program::*) ;;
    integration:homework::killed::*) ;;
    integration:http::shutdown::* | integration:http::sleep::* | integration:http::lesson::* | integration:http::matrix::*) ;;
    *:testers::application::* | *:testers::own::*) ;;
    *) return 1 ;;
    esac
}

# is_skipped TEST: also names the test if it is.
is_skipped() { is_macos && needs_linux "$1" && complain "skipped, because it needs Linux: $1"; }

# wants PART...: is one of these parts in TEST_PARTS?
wants() {
    local part
    for part in "$@"; do
        [[ " $TEST_PARTS " != *" $part "* ]] || return 0
    done
    return 1
}

list() { "$@" --list --format terse | sed -n 's/: test$//p' || die "the test program $1 could not list its tests"; }

# wanted_tests PROGRAM [ARGUMENT...]
wanted_tests() {
    local all ignored name parts
    # `set -e` does not reach into a command substitution, where this function runs.
    all=$(list "$@") || return
    ignored=$'\n'$(list "$@" --ignored)$'\n' || return
    for name in $all; do
        if [[ $ignored == *$'\n'$name$'\n'* ]]; then
            parts=$(parts_of_ignored "$name")
        else
            parts=$(part_of_ordinary "$name")
        fi
        # shellcheck disable=SC2086 # One word for each part.
        if wants $parts && ! is_skipped "$name"; then echo "$name"; fi
    done
}

# run_together PROGRAM [ARGUMENT...]: the exit status is not enough, because a test may end its process with status 0.
run_together() {
    within 900 "$@" | tee "$RESULTS/output" || return
    grep -aq '^test result: ' "$RESULTS/output" || die "the test program $1 ended without a result"
}

# run_without_stores PROGRAM [ARGUMENT...]: such tests can share a process, and run on all cores.
run_without_stores() {
    local part=short status=0 name
    if is_macos; then
        for name in $(list "$@"); do
            if is_skipped "$name"; then set -- "$@" --skip "$name"; fi
        done
    fi
    unset RUST_TEST_THREADS
    # The model checks visit millions of states.
    if [ "$program" = model ]; then part=rest; fi
    if wants "$part"; then run_together "$@" --quiet || status=1; fi
    if wants lab; then run_together "$@" --ignored || status=1; fi
    return "$status"
}

# run_one MINUTES TEST PROGRAM [ARGUMENT...]: prints the test's result and time, and its output if it fails.
run_one() {
    local minutes=$1 name=$2 log=$RESULTS/$2.log
    shift 2
    if ! within $((minutes * 60)) "$@" --include-ignored --exact "$name" >"$log" 2>&1; then
        printf 'FAILED %4d s  %s\n%s\n' "$SECONDS" "$name" "$(grep -av '^test result: ' "$log")"
    elif grep -aq '^test result: ok. 1 passed' "$log"; then
        touch "$RESULTS/$name.passed"
        printf 'ok     %4d s  %s\n' "$SECONDS" "$name"
    else
        printf 'FAILED %4d s  %s\n%s\nThe test gave no result.\n' "$SECONDS" "$name" "$(cat "$log")"
    fi
}

# run_group GROUP AT_A_TIME MINUTES PROGRAM [ARGUMENT...]
run_group() {
    local group=$1 at_a_time=$2 minutes=$3 name
    shift 3
    for name in $tests; do
        if [ "$(group_of "$name")" = "$group" ]; then echo "$name"; fi
    done | xargs -P "$at_a_time" -I '{}' bash -c 'run_one "$@"' run_one "$minutes" '{}' "$@"
}

count_lines() { grep -c . || true; }

RESULTS=$(mktemp -d)
trap 'rm -rf "$RESULTS"' EXIT
program=$(basename "$1")
program=${program%-*}
if [ "$program" != integration ] && [ "$program" != browser ]; then
    run_without_stores "$@"
    exit
fi

tests=$(wanted_tests "$@")
# The longest tests start first, so that they do not run alone at the end.
longest='^walk::steps_6_and_8::|^homework::answers::.*::rest$|::verdicts::replicas_that_count_'
tests=$(grep -E "$longest" <<<"$tests" || true; grep -Ev "$longest" <<<"$tests" || true)
export RESULTS
export -f within run_one
# Sized for a small machine with two cores. Most tests wait more than they compute.
run_group light 5 5 "$@"
run_group heavy 2 10 "$@"
run_group alone 1 70 "$@"
passed=$(find "$RESULTS" -name '*.passed' | count_lines)
failed=$(($(count_lines <<<"$tests") - passed))
echo "test result: $passed passed; $failed failed; finished in $SECONDS s"
[ "$failed" -eq 0 ]
