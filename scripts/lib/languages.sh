# shellcheck shell=bash
# Lints the code in Python, Java and Go, where that language is installed. Needs say.sh, packages.sh, checks.sh and CACHE.

RUFF_VERSION=0.17.8
MYPY_VERSION=2.5.0
PYTHON_CHECKERS=("ruff==$RUFF_VERSION" "mypy==$MYPY_VERSION")
PYTHON_CHECKERS_FOLDER=$CACHE/ruff-$RUFF_VERSION-mypy-$MYPY_VERSION
PYTHON_SOURCES=(server/adapters/redis_py_asyncio.py)
PYTHON_TESTS=(server/tests/own/advisory.py server/tests/own/planted.py)

check_languages() {
    if get_python_checkers; then
        check "Python" lint_python
    else
        skip "Python" "pip could not install ${PYTHON_CHECKERS[*]}"
    fi
    check_adapters "Java" mvn lib lint_java redisson curator spring-jdbc shedlock
    check_adapters "Go" go go.sum lint_go redsync etcd-mutex
}

get_python_checkers() {
    [ -d "$PYTHON_CHECKERS_FOLDER" ] ||
        quietly within 300 python3 -m pip install --quiet --target "$PYTHON_CHECKERS_FOLDER" "${PYTHON_CHECKERS[@]}"
}

lint_python() {
    "$PYTHON_CHECKERS_FOLDER/bin/ruff" check --no-cache --line-length 120 "${PYTHON_SOURCES[@]}" "${PYTHON_TESTS[@]}"
    PYTHONPATH=$PYTHON_CHECKERS_FOLDER python3 -m mypy --cache-dir "$PYTHON_CHECKERS_FOLDER/cache" --strict \
        --ignore-missing-imports "${PYTHON_SOURCES[@]}"
}

# check_adapters LANGUAGE TOOL FETCHED LINT NAME...: installs these adapters of the gallery, and runs LINT in the folder
# of each. FETCHED exists there once the libraries have been downloaded.
check_adapters() {
    local language=$1 tool=$2 fetched=$3 lint=$4 name
    shift 4
    if ! have "$tool"; then
        skip "$language" "$tool is not installed"
        return
    fi
    for name in "$@"; do
        # If only the compilation fails, the lint reports that.
        quietly within 600 "${CARGO_TARGET_DIR:-$ROOT/target}/debug/aegis" lock install "$name" || true
        if [ ! -e "$CACHE/gallery/$name/$fetched" ]; then
            skip "$language" "the libraries of $name could not be downloaded"
            return
        fi
    done
    check "$language" in_each_adapter "$lint" "$@"
}

in_each_adapter() {
    local lint=$1 name
    shift
    for name in "$@"; do
        cd "$CACHE/gallery/$name" || return
        "$lint"
    done
}

# The three lints that are left out concern the libraries' jars.
lint_java() { javac -Xlint:all,-path,-processing,-classfile -Werror -cp 'lib/*' ./*.java; }

lint_go() {
    gofmt -d . | awk '{ print } END { exit NR > 0 }'
    go vet .
}
