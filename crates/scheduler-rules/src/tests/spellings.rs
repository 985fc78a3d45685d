//! Another spelling of a statement may cost the advice, but never turns it into another.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::releases::{LockRequests, blocked, overlap};
use super::*;
use crate::verdict::FailureCause;

/// Writes statements without changing their meaning. Each byte decides one choice, and 0 keeps the usual spelling.
struct Speller {
    choices: std::vec::IntoIter<u8>,
    /// Whether it may use forms that the reader does not know.
    is_exotic: bool,
    qualifier: &'static str,
    parameters: Vec<String>,
}

type Pairs<'a> = &'a [(&'a str, &'a str)];
type Conditions<'a> = &'a [(&'a str, &'a str, &'a str)];

impl Speller {
    fn pick<T: Clone>(&mut self, options: &[T]) -> T {
        options[usize::from(self.choices.next().unwrap_or(0)) % options.len()].clone()
    }

    fn shuffled<T: Clone>(&mut self, items: &[T]) -> Vec<T> {
        let mut items = items.to_vec();
        for index in 1..items.len() {
            items.swap(index, self.pick(&Vec::from_iter((0..=index).rev())));
        }
        items
    }

    fn words(&mut self, words: &str) -> String {
        self.pick(&[words.to_owned(), words.to_uppercase()])
    }

    fn name(&mut self, name: &str) -> String {
        self.pick(&[name.to_owned(), name.to_uppercase(), format!("\"{name}\"")])
    }

    fn table(&mut self) -> String {
        let alias = self.pick(&["", " as l", " AS \"l\""]);
        self.qualifier = if alias.is_empty() { "locks." } else { "l." };
        self.name("locks") + alias
    }

    fn value(&mut self, value: &str) -> String {
        let now = self.pick(&["now()", "NOW ( )", "CURRENT_TIMESTAMP"]);
        let parameter = format!("${}", self.parameters.len() + 1);
        match value {
            "now" => now.to_owned(),
            "later" => self.pick(&[
                format!("{now} + interval '5 s'"),
                format!("'5 s'::interval+{now}"),
                format!("({now} + 5 * interval '1 second')"),
                format!("{now} + make_interval(secs => 5)"),
            ]),
            _ if self.pick(&[false, true]) => {
                self.parameters.push(value.to_owned());
                parameter
            }
            _ => format!("'{value}'"),
        }
    }

    fn assignments(&mut self, pairs: Pairs) -> String {
        let mut all = Vec::new();
        for (column, value) in self.shuffled(pairs) {
            all.push([self.name(column), self.value(value)].join(self.pick(&[" = ", "="])));
        }
        format!("{} {}", self.words("set"), all.join(self.pick(&[", ", ",", " , "])))
    }

    fn conditions(&mut self, conditions: Conditions) -> String {
        let mut all = Vec::new();
        for (column, sign, value) in self.shuffled(conditions) {
            let column = self.pick(&["", self.qualifier]).to_owned() + &self.name(column);
            let value = self.value(value);
            let [mirrored, negated] = match sign {
                "<" => [">", ">="],
                ">" => ["<", "<="],
                _ => ["=", "<>"],
            };
            let forms = [
                format!("{column} {sign} {value}"),
                format!("{value}{mirrored}{column}"),
                format!("({column} {sign} {value})"),
                format!("not ({column} {negated} {value})"),
                format!("({column} {sign} {value}) is true"),
            ];
            all.push(self.pick(&forms[..if self.is_exotic { 5 } else { 3 }]));
        }
        format!("{} {}", self.words("where"), all.join(&self.words(" and ")))
    }

    fn finish(&mut self, parts: &[String]) -> String {
        let text = parts.join(" ") + self.pick(&["", ";"]);
        match std::mem::take(&mut self.parameters).join(", ").as_str() {
            "" => text,
            parameters => format!("{text} -- {parameters}"),
        }
    }

    fn update(&mut self, pairs: Pairs, conditions: Conditions) -> String {
        let parts = [self.words("update"), self.table(), self.assignments(pairs), self.conditions(conditions)];
        self.finish(&parts)
    }

    fn delete(&mut self, conditions: Conditions) -> String {
        let parts = [self.words("delete from"), self.table(), self.conditions(conditions)];
        self.finish(&parts)
    }

    /// With an `end`, it takes over a row whose lease has ended.
    fn insert(&mut self, end: Option<[&str; 2]>) -> String {
        let mut parts = vec![self.words("insert into"), self.table()];
        let pairs = [("name", "job"), ("owner", "me"), ("until", end.map_or("later", |[end, _]| end))];
        let pairs = self.shuffled(&pairs);
        let (columns, values): (Vec<_>, Vec<_>) =
            pairs.iter().map(|(one, value)| (self.name(one), self.value(value))).unzip();
        parts.push(format!("({}) {}({})", columns.join(","), self.words("values"), values.join(", ")));
        parts.push(self.words("on conflict (name) do"));
        match end {
            Some([end, now]) => parts.extend([
                self.words("update"),
                self.assignments(&[("owner", "me"), ("until", end)]),
                self.conditions(&[("until", "<", now)]),
            ]),
            None => parts.push(self.words("nothing")),
        }
        self.finish(&parts)
    }
}

/// Runs whose harm has one known cause.
fn request_sequences(speller: &mut Speller) -> Vec<(FailureCause, LogBuilder)> {
    let [name, owner] = [("name", "=", "job"), ("owner", "=", "me")];
    let past = ["2027-01-01 00:00:14+00", "2027-01-01 00:00:20+00"];
    let mut request_sequences = Vec::new();
    let takes = [
        speller.update(&[("owner", "me"), ("until", "later")], &[name, ("until", "<", "now")]),
        speller.insert(Some(["later", "now"])),
        speller.insert(None),
    ];
    let releases = [
        speller.update(&[("until", "now")], &[name, owner, ("until", ">", "now")]),
        speller.update(&[("until", "now"), ("owner", "nobody")], &[name, owner]),
        speller.delete(&[name, owner]),
    ];
    for (nth, (take, release)) in takes.iter().zip(&releases).enumerate() {
        let has_lease = nth < 2;
        let lock = LockRequests { take: [take, "UPDATE 1", "UPDATE 0"], release: [release, "UPDATE 1", "UPDATE 0"] };
        let contested = || overlap(lock).asks(20.01, "B", lock.take, false).clone();
        let mut killed = blocked(lock);
        killed.note(0.0, Note::Trial { trial: Trial::KillAfterEffect }).fault(20.5..24.0, kill("A"));
        let mut late = named(Trial::LateTimer, &[]);
        late.asks(20.0, "A", lock.take, true).asks(21.1, "A", lock.release, true).asks(23.0, "B", lock.take, true);
        request_sequences.extend([
            (FailureCause::ReleasedEarly, contested().asks(20.4, "A", lock.release, true).clone()),
            (FailureCause::FreedOthersLock, contested().asks(20.2, "B", lock.release, true).clone()),
            (FailureCause::ReleaseRefused, blocked(lock).asks(21.1, "A", lock.release, false).clone()),
            (FailureCause::IgnoredRefusal, each_tick_twice(lock, false, 0.1)),
            (FailureCause::IgnoredRefusal, each_tick_twice(lock, false, 1.5)),
            (FailureCause::FinishedTick, late.job("B", 20.0, 23.0..24.0, JobEnd::Pays).clone()),
            (if has_lease { FailureCause::StillLocked } else { FailureCause::NeverReleased }, blocked(lock)),
            (if has_lease { FailureCause::LongLease } else { FailureCause::NoExpiry }, killed),
        ]);
        if has_lease {
            request_sequences.push((FailureCause::LeaseRanOut, overlap(lock)));
        }
    }
    for take in [speller.update(&[("until", past[0])], &[name, ("until", "<", past[1])]), speller.insert(Some(past))] {
        let lock = LockRequests { take: [&take, "UPDATE 1", ""], release: [""; 3] };
        request_sequences
            .extend([0.1, 1.5].map(|late_s| (FailureCause::LeaseInPast, each_tick_twice(lock, true, late_s))));
    }
    request_sequences
}

#[test]
fn a_lease_that_had_already_ended_is_not_one_that_the_job_outlasted() {
    let take = "update locks set until = '2027-01-01 00:00:14' where name = 'job' and until < '2027-01-01 00:00:20'";
    assert_eq!(overlap(LockRequests { take: [take, "UPDATE 1", ""], release: [""; 3] }).verdict().causes, [].into());
}

/// A takes the lock at each tick, and B runs the tick as well.
fn each_tick_twice(lock: LockRequests, is_granted: bool, late_s: f64) -> LogBuilder {
    let mut log = named(Trial::Healthy, &[]);
    for tick_s in TICKS {
        log.asks(tick_s, "A", lock.take, true).asks(tick_s + late_s, "B", lock.take, is_granted);
        log.job("B", tick_s, tick_s + late_s..tick_s + late_s + 0.4, JobEnd::Pays);
    }
    log
}

fn spelled(choices: Vec<u8>, is_exotic: bool) -> Vec<(FailureCause, AppVerdict)> {
    let mut speller = Speller { choices: choices.into_iter(), is_exotic, qualifier: "", parameters: Vec::new() };
    request_sequences(&mut speller).into_iter().map(|(cause, log)| (cause, log.verdict())).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn order_case_spacing_quotes_and_aliases_keep_the_advice(choices in prop::collection::vec(any::<u8>(), 300)) {
        for (cause, verdict) in spelled(choices, false) {
            prop_assert_eq!((verdict.first_cause, &verdict.causes), (Some(cause), &BTreeSet::from([cause])));
        }
    }

    #[test]
    fn an_unknown_form_never_gives_other_advice(choices in prop::collection::vec(any::<u8>(), 300)) {
        for (cause, verdict) in spelled(choices, true) {
            prop_assert!(verdict.causes.iter().all(|found| *found == cause), "{cause:?}: {:?}", verdict.sentences);
        }
    }
}
