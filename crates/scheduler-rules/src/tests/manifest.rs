use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use scenario::FileProblem;

use crate::manifest::Manifest;

const PLAIN: &str = "store = \"redis\"\nrun = [\"sh 'my app.sh'\"]\nperiod_s = 10\n";

#[test]
fn the_manifest_forgives_the_same_typos_as_a_scenario() {
    let plain = Manifest::parse(PLAIN).unwrap();
    assert_eq!(plain.run, [["sh", "my app.sh"]]);
    assert_eq!((plain.profile.is_aligned, plain.profile.recover_s), (true, 30));
    for text in [
        format!("\u{feff}{}", PLAIN.replace('\n', "\r\n")),
        PLAIN.replace("\"redis\"", "“Redis”").replace("store", "Store"),
        PLAIN.replace(['[', ']'], ""),
    ] {
        assert_eq!(Manifest::parse(&text).as_ref(), Ok(&plain), "{text}");
    }
}

#[test]
fn a_poller_needs_no_period_and_gets_two_of_its_intervals_for_each_item() {
    for (settings, period_s) in [("", 6), ("period_s = 1", 6), ("period_s = 5\naligned = false", 10)] {
        let text = PLAIN.replace("period_s = 10", &format!("enqueue = 'sh add.sh'\n{settings}"));
        let profile = Manifest::parse(&text).unwrap().profile;
        assert_eq!((profile.period_s.get(), profile.is_poller, profile.is_aligned), (period_s, true, true));
    }
}

#[test]
fn an_argument_may_have_the_name_of_a_shell_command() {
    assert!(Manifest::parse(&PLAIN.replace("'my app.sh'", "app.sh --mode source")).is_ok());
}

#[test]
fn a_quoted_operator_is_an_argument() {
    let file = Manifest::parse(&PLAIN.replace("'my app.sh'", "app.sh --separator ';' '>5'")).unwrap();
    assert_eq!(file.run, [["sh", "app.sh", "--separator", ";", ">5"]]);
}

#[test]
fn a_mistake_gets_its_line_and_its_correction() {
    let run = "[\"sh 'my app.sh'\"]";
    for (right, wrong, parts) in [
        ("redis", "postgresql", ["aegis.toml:1:", "did you mean `postgres`"]),
        ("period_s = 10", "period = 10", ["aegis.toml:3:", "period_s = 10"]),
        ("redis", "MySQL", ["spring-shedlock-mariadb", "[other_store]"]),
        ("redis", "mongodb", ["mongod --dbpath", "[other_store]"]),
        ("10", "86400", ["nightly", "period_s = 10"]),
        ("redis", "other", ["aegis.toml:1:", "how to start the other store"]),
        ("\"redis\"", "['redis', 'none']", ["aegis.toml:1:", "`none` cannot stand beside"]),
        ("10", "10\n[other_store]", ["`store` does not name it", "[other_store] needs `run`"]),
        ("10", "10\nstart_s = 901", ["aegis.toml:4:", "1 to 900"]),
        ("10", "10\npromise = 'exactly once'", ["aegis.toml:4:", "did you mean `exactly-once`"]),
        ("10", "10\nenqueue = 'add'\nitems = ['a']", ["aegis.toml:5:", "leave `items` out"]),
        (
            "10",
            &format!("10\nitems = {:?}", Vec::from_iter((0..1001).map(|n| n.to_string()))),
            ["1001", "at most 1000"],
        ),
        ("10", "10\nitems = 2", ["must list names", "items = ["]),
        ("10", "10\nitems = ['a', 'a', '']", ["lists \"a\" twice", "cannot be the name of an item"]),
        ("10", "10\n[other_store]\nstart_s = 5", ["aegis.toml:5:", "must stand above"]),
        ("redis", "redis,postgres", ["need a list", "store = ["]),
        ("10", "0", ["aegis.toml:3:", "1 to 300"]),
        ("10", "\"10\"", ["aegis.toml:3:", "without quotes"]),
        (run, "[\"java\", \"-jar\", \"app.jar\"]", ["aegis.toml:2:", "run = [\"java -jar app.jar\"]"]),
        (run, "[\"npm\", \"start\"]", ["aegis.toml:2:", "run = [\"npm start\"]"]),
        (run, "\"make && ./app\"", ["aegis.toml:2:", "sh -c 'make && ./app'"]),
        (run, "\"PORT=0 ./app\"", ["aegis.toml:2:", "env PORT=0 ./app"]),
        (run, "\"./app >log\"", ["aegis.toml:2:", "`>log` does not work"]),
        (run, "\"cd app\"", ["aegis.toml:2:", "`cd` does not work"]),
        (run, "[]", ["aegis.toml:2:", "1 to 8"]),
        (run, "\"sh 'a\"", ["aegis.toml:2:", "unclosed quote"]),
    ] {
        let problems = Manifest::parse(&PLAIN.replace(right, wrong)).unwrap_err();
        let text = FileProblem::render_all(&problems, "aegis.toml");
        assert!(parts.iter().all(|part| text.contains(part)), "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_file_is_read_or_has_a_problem(at in 0..PLAIN.len(), cut in 0..8usize, insert in "[a-z0-9\"'=\\[\\] \n]{0,4}") {
        let text = format!("{}{insert}{}", &PLAIN[..at], PLAIN.get(at + cut..).unwrap_or_default());
        prop_assert!(Manifest::parse(&text).map_or_else(|problems| !problems.is_empty(), |file| !file.run.is_empty()));
    }
}
