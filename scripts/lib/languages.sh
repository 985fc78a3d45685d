# shellcheck shell=bash
# Lints the code in Python, Java, Go and JavaScript, where that language is installed. Needs say.sh, packages.sh, checks.sh and CACHE.

RUFF_VERSION=0.17.8
MYPY_VERSION=2.5.0
PYTHON_CHECKERS=("ruff==$RUFF_VERSION" "mypy==$MYPY_VERSION")
PYTHON_CHECKERS_FOLDER=$CACHE/ruff-$RUFF_VERSION-mypy-$MYPY_VERSION
PYTHON_SOURCES=(gallery/locks/redis_py_asyncio.py gallery/schedulers/{apscheduler/scheduler,celery-redbeat/tasks}.py)
PYTHON_SOURCES+=(server/tests/testers/own/several.py crates/course/src/homework/your_lock/program/job.py)
PYTHON_TESTS=(server/tests/testers/own/advisory.py server/tests/testers/own/planted.py)
RECIPES=(database-lease claim-per-tick redis-lease redis-claim claim-per-row claim-per-row-batch)
# Version 10.17 needs Node 22.
ESLINT_VERSION=10.8.0
ESLINT_PACKAGES=("eslint@$ESLINT_VERSION" @eslint/js@10.0.1)
ESLINT_FOLDER=$CACHE/eslint-$ESLINT_VERSION
TYPESCRIPT_PACKAGES=(typescript@7.1.2 @types/node@20 @types/pg@8.23.1)
TYPESCRIPT_FOLDER=$CACHE/${TYPESCRIPT_PACKAGES[0]}

check_languages() {
    if get_python_checkers; then
        check "Python" lint_python
    else
        skip "Python" "pip could not install ${PYTHON_CHECKERS[*]}"
    fi
    check_adapters "Java" mvn lib lint_java redisson curator spring-jdbc shedlock
    check_adapters "Go" go go.sum lint_go redsync etcd-mutex
    check_applications "Java applications" mvn fetch_jars lint_java spring-scheduled spring-shedlock{,-mariadb} quartz db-scheduler \
        shedlock-{batch,outbox} \
        shedlock "${RECIPES[@]/%//java}"
    check_applications "Go applications" go fetch_modules lint_go river "${RECIPES[@]/%//go}"
    check_applications "Types of the Node recipes" npm fetch_typings check_node_types "${RECIPES[@]/%//node}"
    if [ -x "$ESLINT_FOLDER/node_modules/.bin/eslint" ] ||
        quietly within 300 npm install --no-audit --no-fund --engine-strict --prefix "$ESLINT_FOLDER" "${ESLINT_PACKAGES[@]}"; then
        check "JavaScript" lint_javascript
    else
        skip "JavaScript" "npm could not install ${ESLINT_PACKAGES[*]}"
    fi
    if [ -x "$TYPESCRIPT_FOLDER/node_modules/.bin/tsc" ] ||
        quietly within 300 npm install --no-audit --no-fund --prefix "$TYPESCRIPT_FOLDER" "${TYPESCRIPT_PACKAGES[0]}"; then
        check "Types of the page's scripts" check_page_types
    else
        skip "Types of the page's scripts" "npm could not install ${TYPESCRIPT_PACKAGES[0]}"
    fi
}

get_python_checkers() {
    [ -d "$PYTHON_CHECKERS_FOLDER" ] ||
        quietly within 300 python3 -m pip install --quiet --target "$PYTHON_CHECKERS_FOLDER" "${PYTHON_CHECKERS[@]}"
}

lint_python() {
    local recipe
    "$PYTHON_CHECKERS_FOLDER/bin/ruff" check --no-cache --line-length 120 "${PYTHON_SOURCES[@]}" "${PYTHON_TESTS[@]}" \
        examples/*/python/*.py examples/tests
    check_types "${PYTHON_SOURCES[@]}"
    # The recipes have the same module names, so mypy takes only one at a time.
    for recipe in "${RECIPES[@]}"; do check_types "examples/$recipe/python/"*.py; done
    check_types examples/tests/*.py examples/tests/drivers/driver.py examples/database-lease/python/ticks.py
    check_types examples/tests/drivers/rows/driver.py examples/claim-per-row/python/{job,rows}.py
}

check_types() {
    PYTHONPATH=$PYTHON_CHECKERS_FOLDER python3 -m mypy --cache-dir "$PYTHON_CHECKERS_FOLDER/cache" --strict \
        --ignore-missing-imports "$@"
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
    # The program knows the libraries of its adapters.
    if ! "$ROOT/scripts/build"; then
        check "$language, which needs the built program" false
        return
    fi
    for name in "$@"; do
        # If only the compilation fails, the lint reports that.
        quietly within 600 "$ROOT/target/debug/aegis" lock install "$name" || true
        if [ ! -e "$CACHE/gallery/$name/$fetched" ]; then
            skip "$language" "the libraries of $name could not be downloaded"
            return
        fi
    done
    check "$language" in_each "$CACHE/gallery" "$lint" "$@"
}

# check_applications TITLE TOOL FETCH LINT NAME...: runs FETCH and then LINT in a copy of each of these applications.
check_applications() {
    local title=$1 tool=$2 fetch=$3 lint=$4 copies=$TESTS_FOLDER/applications
    shift 4
    mkdir -p "$copies"
    cp -r "$ROOT"/gallery/{schedulers,loops}/* "$ROOT"/examples/*/ "$copies"
    cp "$copies"/tests/drivers/shedlock/*.java "$copies/shedlock"
    # The other drivers of the recipes' tests are written for these recipes.
    mkdir -p "$copies/database-lease/go/driver"
    cp "$copies"/tests/drivers/*.go "$copies/database-lease/go/driver"
    cp "$copies"/tests/drivers/*.java "$copies/database-lease/java"
    cp "$copies"/tests/drivers/*.mjs "$copies/database-lease/node"
    cp "$copies"/tests/drivers/rows/*.go "$copies/claim-per-row/go"
    cp "$copies"/tests/drivers/rows/*.java "$copies/claim-per-row/java"
    cp "$copies"/tests/drivers/rows/*.mjs "$copies/claim-per-row/node"
    if ! have "$tool"; then
        skip "$title" "$tool is not installed"
    elif (in_each "$copies" "$fetch" "$@"); then
        check "$title" in_each "$copies" "$lint" "$@"
    else
        skip "$title" "the libraries could not be downloaded"
    fi
}

# in_each FOLDER COMMAND NAME...: runs COMMAND in each of these subfolders, until it fails.
in_each() {
    local folder=$1 command=$2 name
    shift 2
    for name in "$@"; do
        cd "$folder/$name" && "$command" || return
    done
}

fetch_jars() {
    quietly within 600 mvn --batch-mode --quiet -DoutputDirectory=lib dependency:copy-dependencies &&
        find src -name '*.java' -exec cp {} . ';'
}

fetch_modules() { quietly within 600 go list -mod=mod -deps .; }

fetch_typings() { quietly within 300 npm install --no-audit --no-fund --prefer-offline "${TYPESCRIPT_PACKAGES[@]}"; }

check_node_types() {
    node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --module nodenext --types node ./*.mjs
}

# The two scripts that load the program import its bindings, which exist only after a build.
check_page_types() {
    "$TYPESCRIPT_FOLDER/node_modules/.bin/tsc" --noEmit --allowJs --checkJs --strict public/{draft,status,translation}.js
}

# The three lints that are left out concern the libraries' jars.
lint_java() { javac -Xlint:all,-path,-processing,-classfile -Werror -cp 'lib/*' ./*.java; }

lint_go() {
    gofmt -d . | awk '{ print } END { exit NR > 0 }' && go vet ./...
}

# ESLint finds its packages from the folder of its configuration.
lint_javascript() {
    cp "$ROOT/scripts/lib/eslint.config.mjs" "$ESLINT_FOLDER"
    "$ESLINT_FOLDER/node_modules/.bin/eslint" --config "$ESLINT_FOLDER/eslint.config.mjs" \
        gallery/schedulers/*/*.mjs examples/*/node/*.mjs examples/tests/drivers/{,rows/}*.mjs \
        public/{draft,hydrate,load,status,translation}.js server/tests/browser/layout/*.js
}
