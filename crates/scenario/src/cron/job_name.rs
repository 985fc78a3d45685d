//! Names an imported job after the first program in its command that does real work: `cd /srv && python3 send_mail.py`
//! gives `send-mail`.
//!
//! The lists of words below are strings, with spaces between the words.

use std::collections::BTreeMap;

use domain::catalog::MAX_NAME_BYTES;

/// Common names in the user column of a system crontab.
pub(super) const SYSTEM_USERS: [&str; 4] = ["root", "www-data", "postgres", "nobody"];

/// Commands that only test or prepare something. Their arguments do not name the job either.
const SETUP_COMMANDS: &str = ". [ [[ cd chdir command-v done echo elif exit export fi for hash if mkdir mountpoint \
    pgrep pidof set sleep source test true type ulimit umask until which while";
/// Shells, interpreters and other programs that run the command that follows them.
const WRAPPERS: &str = "bash bundle chronic command cronic cronlock dash env flock ionice java lckdo lockf lockrun nice \
    node nohup npm npx perl php pipenv pnpm poetry python ruby run-one runuser setlock setsid sh su sudo timeout \
    ts-node tsx uv with-lock-ex yarn zk-flock zsh";
/// Programs that are wrappers only as `PROGRAM lock NAME COMMAND`.
const LOCK_SUBCOMMAND_TOOLS: &str = "consul etcdctl";
/// Further words that stand before a job's name: keywords of the shell, and the commands of task runners.
const FILLER_WORDS: &str = "artisan console do else exec manage.py rails rake run runner then time";
/// Words in the name of a script that say nothing about the job that it runs.
const GENERIC_SCRIPT_WORDS: &str = "cli cmd cron in job launch lock locked once script task with wrapper";
/// Options whose value does not name the job, each with the wrapper that it belongs to.
const OPTIONS_WITH_VALUE: [(&str, &str); 12] = [
    ("kubectl", "-c -n --container --namespace"),
    ("consul", "-name -timeout -token -token-file -http-addr -datacenter"),
    ("etcdctl", "--endpoints --user --cacert --cert --key"),
    ("sudo", "-u -g --user"),
    ("runuser", "-u -g"),
    ("su", "-s"),
    ("timeout", "-s --signal"),
    ("java", "-cp -classpath"),
    ("node", "-r --require --import --loader --experimental-loader"),
    ("php", "-c"),
    ("rails", "-e --environment"),
    ("runner", "-e --environment"),
];
/// Wrappers whose first argument is a lock file or a user.
const WRAPPERS_WITH_OPERAND: &str = "flock lckdo lockf setlock su with-lock-ex zk-flock";
/// Programs that are wrappers only as `PROGRAM exec CONTAINER COMMAND`, or with `run`, and their options without a value.
const CONTAINER_TOOLS: &str = "docker docker-compose podman kubectl";
const CONTAINER_FLAGS: &str = "-- -d -i -t -T -q -it -ti -itd -dit --detach --init --interactive --no-deps --no-TTY \
    --privileged --quiet --read-only --rm --stdin --tty";
/// Programs whose job is named after the address that they request.
const HTTP_CLIENTS: &str = "curl wget";
/// A longer word in an address or an argument may be a secret.
const MAX_WORD_BYTES: usize = 15;

pub(super) fn from_command(command: &[&str], variables: &BTreeMap<String, String>) -> String {
    let command = without_user(command).join(" ").replace("command -v", "command-v");
    let program = command.split(['&', '|', ';']).find_map(|part| main_program(part, variables));
    name_from_program(program.unwrap_or_default())
}

fn name_from_program(program: &str) -> String {
    let stem = program.split('.').next().unwrap_or_default().to_ascii_lowercase();
    let mut words: Vec<&str> =
        stem.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    if matches!(words[..], [_, .., "wrapper"]) {
        words.pop();
    }
    // Leave room for a suffix such as `-12`, which makes a duplicate name unique.
    if words.is_empty() { "job".to_owned() } else { words.join("-").chars().take(MAX_NAME_BYTES - 3).collect() }
}

/// Removes the user column. An unknown word is a user if a command begins right after it.
fn without_user<'a>(command: &'a [&'a str]) -> &'a [&'a str] {
    let [first, rest @ ..] = command else { return command };
    let is_plain = first.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    let is_known = is_wrapper(first)
        || [SETUP_COMMANDS, FILLER_WORDS, HTTP_CLIENTS, CONTAINER_TOOLS].iter().any(|list| list_contains(list, first));
    let begins_command = match rest {
        [".", file, ..] => file.contains('/') || file.starts_with('.'),
        ["." | "export" | "set" | "test" | "type"] | ["export" | "set" | "type", ..] | [] => false,
        ["test", option, ..] => option.len() == 2 && option.starts_with('-'),
        [word, "lock", ..] if list_contains(LOCK_SUBCOMMAND_TOOLS, word) => true,
        [word, ..] => {
            let is_script = [".sh", ".py", ".php", ".pl", ".rb"].iter().any(|ending| word.ends_with(ending));
            let file = word.rsplit('/').next().unwrap_or(word);
            // Unless a program follows it, a path such as `/var/lib/php` is an argument.
            let runs_another =
                is_wrapper(word) || (is_wrapper(file) && rest.get(1).is_some_and(|next| next.starts_with('/')));
            runs_another
                || list_contains(HTTP_CLIENTS, word)
                || list_contains(CONTAINER_TOOLS, word)
                || list_contains(SETUP_COMMANDS, word)
                || word.contains("bin/")
                || (is_script && word.contains('/'))
        }
    };
    if SYSTEM_USERS.contains(first) || (is_plain && !is_known && begins_command) { rest } else { command }
}

/// The file name of the program that one simple command runs. `None` if the command only tests or prepares.
fn main_program<'a>(command: &'a str, variables: &'a BTreeMap<String, String>) -> Option<&'a str> {
    let mut words = command.split_whitespace().take_while(|word| !word.trim_start_matches(['1', '2']).starts_with('>'));
    let mut wrapper = "";
    let mut expects_operand = false;
    // The name of the job, unless a better one follows.
    let mut fallback = None;
    while let Some(word) = words.next() {
        let file = file_name(word, variables);
        if OPTIONS_WITH_VALUE.iter().any(|(owner, options)| *owner == wrapper && list_contains(options, word)) {
            words.next();
        } else if list_contains(SETUP_COMMANDS, unquoted(word).trim_start_matches('('))
            || (file == "test" && word.contains("bin/"))
        {
            return None;
        } else if word.starts_with('-') || word.contains('=') || word.parse::<f64>().is_ok() {
            continue;
        } else if expects_operand {
            expects_operand = false;
        } else if list_contains(CONTAINER_TOOLS, file) && words.clone().any(|word| list_contains("exec run", word)) {
            words.find(|word| list_contains("exec run", word));
            fallback = container_name(&mut words).or(Some(file));
            wrapper = file;
        } else if word == "cron" && list_contains(FILLER_WORDS, wrapper) {
            fallback = Some(word);
        } else if list_contains(LOCK_SUBCOMMAND_TOOLS, file) && words.clone().any(|word| word == "lock") {
            wrapper = file;
        } else if list_contains(LOCK_SUBCOMMAND_TOOLS, wrapper) && word == "lock" {
            expects_operand = true;
        } else if is_ignored_word(file) {
            wrapper = file;
            expects_operand = list_contains(WRAPPERS_WITH_OPERAND, file);
        } else if wrapper == "java"
            && file.contains('.')
            && !file.ends_with(".jar")
            && !file.ends_with(".war")
            && !file.ends_with(".java")
        {
            return file.rsplit('.').next();
        } else if list_contains(HTTP_CLIENTS, file) {
            return words.find_map(requested_page).or(Some(file));
        } else if file.starts_with(|c: char| c.is_ascii_alphabetic()) && !is_lock_file(file) {
            let is_program = |word: &&str| word.contains('/') && !word.contains(['=', ':']) && !is_lock_file(word);
            let task = task_argument(words.clone()).filter(|_| is_generic_name(file) || is_dispatcher(file));
            let wrapped =
                words.filter(is_program).map(|word| file_name(word, variables)).find(|file| !is_wrapper(file));
            return wrapped.filter(|_| is_wrapper_script(file)).or(task).or(Some(file));
        }
    }
    fallback
}

/// The first argument of a script, without its folder. Arguments may hold secrets, so it counts only with plain words.
fn task_argument<'a>(mut arguments: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    // A value in quotes may go on in the next word.
    let is_setting = |word: &str| word.contains('=') && !word.contains(['"', '\'']);
    let argument = unquoted(arguments.find(|word| !is_setting(word) && !is_ignored_word(word))?);
    let file = argument.rsplit('/').next()?;
    let is_name = file.starts_with(|c: char| c.is_ascii_lowercase()) && !argument.contains("://");
    (is_name && has_plain_words(file) && !is_lock_file(argument)).then_some(file)
}

/// Skips the options of `exec` or `run`, and returns the name of the container or image.
fn container_name<'a>(words: &mut impl Iterator<Item = &'a str>) -> Option<&'a str> {
    loop {
        let word = words.next()?;
        if !word.starts_with('-') {
            skip_enclosed(word, words);
            let name = unquoted(word).rsplit('/').next()?.split(':').next()?;
            return (!word.contains(['$', '`'])).then_some(name);
        }
        let value = if word.contains('=') || list_contains(CONTAINER_FLAGS, word) { word } else { words.next()? };
        skip_enclosed(value, words);
    }
}

/// Skips the words up to the end of a quotation or a substitution that `first` has opened.
fn skip_enclosed<'a>(first: &str, words: &mut impl Iterator<Item = &'a str>) {
    let quote = ['"', '\'', '`'].into_iter().find(|quote| first.matches(*quote).count() % 2 == 1);
    let bracket = (first.contains('(') && !first.contains(')')).then_some(')');
    if let Some(end) = quote.or(bracket) {
        words.find(|word| word.contains(end));
    }
}

/// The last part of a URL's path. Addresses often hold secrets, so the path counts only as long as it has plain words.
fn requested_page(url: &str) -> Option<&str> {
    let (_, address) = unquoted(url).split_once("://")?;
    let without_query = address.split(['?', '#']).next()?;
    let parts = without_query.split('/').skip(1).filter(|part| !part.is_empty() && !is_version(part));
    parts.take_while(|part| !part.contains(':') && has_plain_words(part)).last()
}

fn has_plain_words(text: &str) -> bool {
    let is_plain = |word: &str| word.len() <= MAX_WORD_BYTES && word.chars().all(|c| c.is_ascii_lowercase());
    text.split(['-', '_', '.', ':']).all(is_plain)
}

fn is_version(part: &str) -> bool {
    part.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok())
}

/// Whether a script's name says that it runs another one, as `run-with-lockfile.sh` and `cron_wrapper` do.
fn is_wrapper_script(file: &str) -> bool {
    let words: Vec<&str> = file.split(['-', '_', '.']).collect();
    matches!(words[..], ["with", ..] | ["run", "with" | "locked" | "once", ..]) || words.contains(&"wrapper")
}

/// Whether a script's name says only how it runs a job, as `run-task.sh` and `cron_php` do.
fn is_generic_name(file: &str) -> bool {
    let stem = file.split('.').next().unwrap_or(file);
    stem.split(['-', '_']).all(|word| list_contains(GENERIC_SCRIPT_WORDS, word) || is_ignored_word(word))
}

/// Whether a program runs all jobs of an application, as `shop-cron` does.
fn is_dispatcher(file: &str) -> bool {
    matches!(file.rsplit_once(['-', '_']), Some((_, "cron" | "cli")))
}

fn is_ignored_word(word: &str) -> bool {
    is_wrapper(word) || list_contains(FILLER_WORDS, word)
}

fn is_lock_file(path: &str) -> bool {
    path.contains("/lock/") || [".lock", ".lck", ".pid"].iter().any(|ending| unquoted(path).ends_with(ending))
}

/// Ignores a version, as in `python3.12`.
fn is_wrapper(file: &str) -> bool {
    list_contains(WRAPPERS, file.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'))
}

fn list_contains(list: &str, word: &str) -> bool {
    list.split(' ').any(|item| item == word)
}

/// The last part of a path, after expanding a variable such as `$BACKUP`.
fn file_name<'a>(word: &'a str, variables: &'a BTreeMap<String, String>) -> &'a str {
    let word = unquoted(word.trim_matches(['(', ')', '\\', '\'']));
    let value = word.strip_prefix('$').and_then(|name| variables.get(name.trim_matches(['{', '}'])));
    let path = value.and_then(|value| value.split_whitespace().next()).unwrap_or(word);
    path.rsplit('/').next().unwrap_or(path)
}

pub(super) fn unquoted(text: &str) -> &str {
    text.trim_matches(['"', '\'', '“', '”', '‘', '’'])
}
