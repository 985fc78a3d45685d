//! Shortens the names of replicas, so that they can still be told apart.

/// No short name has more letters.
const MAX_LETTERS: usize = 6;
/// A name or a word of at most so many letters needs no shortening.
const WORD_LETTERS: usize = 3;

/// The short form of `name`, which differs from that of any other name in `all`. All are made by the same rule.
pub fn short_name(name: &str, all: &[&str]) -> String {
    let Some(index) = all.iter().position(|other| *other == name) else { return last_letters(name, WORD_LETTERS) };
    if all.iter().all(|name| name.chars().count() <= WORD_LETTERS) {
        return name.to_owned();
    }
    let distinguishing: Vec<Vec<&str>> = all.iter().map(|name| distinguishing_words(name, all)).collect();
    for count in 1..=3 {
        for letters in (1..=WORD_LETTERS).rev() {
            let mut short: Vec<String> = distinguishing.iter().map(|words| last_words(words, count, letters)).collect();
            if can_be_told_apart(&short) {
                return short.swap_remove(index);
            }
        }
    }
    for letters in WORD_LETTERS..=MAX_LETTERS {
        let mut short: Vec<String> = all.iter().map(|name| last_letters(name, letters)).collect();
        if can_be_told_apart(&short) {
            return short.swap_remove(index);
        }
    }
    format!("#{}", index + 1)
}

fn can_be_told_apart(names: &[String]) -> bool {
    names.iter().enumerate().all(|(index, name)| name.chars().count() <= MAX_LETTERS && !names[..index].contains(name))
}

/// A number at the end of a word counts as a word.
fn words(name: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for word in name.split(['-', '_']) {
        let (letters, number) = word.split_at(word.trim_end_matches(|letter: char| letter.is_ascii_digit()).len());
        let is_long = word.len() > WORD_LETTERS && !letters.contains(|letter: char| letter.is_ascii_digit());
        words.extend(if is_long { [letters, number] } else { [word, ""] });
    }
    words.retain(|word| !word.is_empty());
    words
}

/// The words that not all names have in the same place, or else all words.
fn distinguishing_words<'a>(name: &'a str, all: &[&str]) -> Vec<&'a str> {
    let own = words(name);
    let others: Vec<Vec<&str>> = all.iter().map(|other| words(other)).collect();
    let is_shared = |index: usize| {
        let from_end = own.len() - index;
        others.iter().all(|other| other.get(index) == Some(&own[index]))
            || others.iter().all(|other| other.len() >= from_end && other[other.len() - from_end] == own[index])
    };
    let distinguishing: Vec<&str> = (0..own.len()).filter(|index| !is_shared(*index)).map(|index| own[index]).collect();
    if distinguishing.is_empty() { own } else { distinguishing }
}

/// Of each word, so many `letters` stay. A number keeps its end.
fn last_words(words: &[&str], count: usize, letters: usize) -> String {
    let cut = |word: &&str| match word.chars().all(|letter| letter.is_ascii_digit()) {
        true => last_letters(word, WORD_LETTERS),
        false => word.chars().take(letters).collect(),
    };
    words[words.len().saturating_sub(count)..].iter().map(cut).collect::<Vec<_>>().join("-")
}

fn last_letters(text: &str, count: usize) -> String {
    text.chars().skip(text.chars().count().saturating_sub(count)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn shortened(names: &str) -> String {
        let all: Vec<&str> = names.split(' ').collect();
        all.iter().map(|name| short_name(name, &all)).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_short_name_keeps_what_differs() {
        for (names, short) in [
            ("A B R10", "A B R10"),
            ("pod-27 worker7 eu_paris x-", "27 7 par x"),
            ("api-eu-1 api-eu-2 api-us-1 api-us-2", "eu-1 eu-2 us-1 us-2"),
            ("scheduler-prod-eu-01 scheduler-prod-us-01", "eu us"),
            ("scheduler-prod-eu-01 scheduler-prod-eu-02 scheduler-prod-us-01", "eu-01 eu-02 us-01"),
            ("eu-prod-scheduler us-prod-scheduler", "eu us"),
            ("eu-west-1 eu-west-2 eu-east-1 us-west-1", "e-w-1 e-w-2 e-e-1 u-w-1"),
            ("billing-7d9f-x2k4p billing-7d9f-m8q7z", "x2k m8q"),
            ("api api-2", "api 2"),
            ("schedulerA schedulerB", "erA erB"),
            ("billingXscheduler billingYscheduler", "#1 #2"),
        ] {
            assert_eq!(shortened(names), short);
        }
    }

    proptest! {
        #[test]
        fn short_names_are_short_and_differ(names in prop::collection::btree_set("[ab][abä12_-]{0,12}", 1..24)) {
            let all: Vec<&str> = names.iter().map(String::as_str).collect();
            let short: std::collections::BTreeSet<String> = all.iter().map(|name| short_name(name, &all)).collect();
            prop_assert_eq!(short.len(), all.len());
            prop_assert!(short.iter().all(|name| (1..=MAX_LETTERS).contains(&name.chars().count())), "{short:?}");
        }
    }
}
