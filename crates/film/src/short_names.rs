//! Shortens the names of replicas, so that they can still be told apart.

const MAX_SHORT_NAME_CHARS: usize = 6;
/// A name or a word of at most this length needs no shortening.
const MAX_WORD_CHARS: usize = 3;

/// The short form of `name`, which differs from that of any other name in `all_names`. All names are shortened by the
/// first rule that keeps them apart: their last distinguishing words, or else their last letters, or else their
/// position.
pub fn short_name(name: &str, all_names: &[&str]) -> String {
    let Some(index) = all_names.iter().position(|other| *other == name) else {
        return last_letters(name, MAX_WORD_CHARS);
    };
    if all_names.iter().all(|name| name.chars().count() <= MAX_WORD_CHARS) {
        return name.to_owned();
    }
    let words_per_name: Vec<Vec<&str>> = all_names.iter().map(|name| distinguishing_words(name, all_names)).collect();
    for word_count in 1..=3 {
        for max_chars in (1..=MAX_WORD_CHARS).rev() {
            let mut short_names: Vec<String> =
                words_per_name.iter().map(|words| abbreviate_last_words(words, word_count, max_chars)).collect();
            if can_be_told_apart(&short_names) {
                return short_names.swap_remove(index);
            }
        }
    }
    for max_chars in MAX_WORD_CHARS..=MAX_SHORT_NAME_CHARS {
        let mut short_names: Vec<String> = all_names.iter().map(|name| last_letters(name, max_chars)).collect();
        if can_be_told_apart(&short_names) {
            return short_names.swap_remove(index);
        }
    }
    format!("#{}", index + 1)
}

fn can_be_told_apart(names: &[String]) -> bool {
    names
        .iter()
        .enumerate()
        .all(|(index, name)| name.chars().count() <= MAX_SHORT_NAME_CHARS && !names[..index].contains(name))
}

/// Splits a name at `-` and `_`. A number at the end of a word counts as a word of its own.
fn split_words(name: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for word in name.split(['-', '_']) {
        let (letters, number) = word.split_at(word.trim_end_matches(|letter: char| letter.is_ascii_digit()).len());
        let is_long = word.len() > MAX_WORD_CHARS && !letters.contains(|letter: char| letter.is_ascii_digit());
        words.extend(if is_long { [letters, number] } else { [word, ""] });
    }
    words.retain(|word| !word.is_empty());
    words
}

/// The words that not all names have in the same place, or else all words.
fn distinguishing_words<'a>(name: &'a str, all_names: &[&str]) -> Vec<&'a str> {
    let own_words = split_words(name);
    let words_per_name: Vec<Vec<&str>> = all_names.iter().map(|other| split_words(other)).collect();
    let is_shared = |index: usize| {
        let from_end = own_words.len() - index;
        words_per_name.iter().all(|other| other.get(index) == Some(&own_words[index]))
            || words_per_name
                .iter()
                .all(|other| other.len() >= from_end && other[other.len() - from_end] == own_words[index])
    };
    let distinguishing: Vec<&str> =
        (0..own_words.len()).filter(|index| !is_shared(*index)).map(|index| own_words[index]).collect();
    if distinguishing.is_empty() { own_words } else { distinguishing }
}

/// Joins the last `word_count` words. A word keeps its first `max_chars` letters, and a number keeps its last digits.
fn abbreviate_last_words(words: &[&str], word_count: usize, max_chars: usize) -> String {
    let abbreviate = |word: &&str| match word.chars().all(|letter| letter.is_ascii_digit()) {
        true => last_letters(word, MAX_WORD_CHARS),
        false => word.chars().take(max_chars).collect(),
    };
    words[words.len().saturating_sub(word_count)..].iter().map(abbreviate).collect::<Vec<_>>().join("-")
}

fn last_letters(text: &str, count: usize) -> String {
    text.chars().skip(text.chars().count().saturating_sub(count)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn shortened(names: &str) -> String {
        let all_names: Vec<&str> = names.split(' ').collect();
        all_names.iter().map(|name| short_name(name, &all_names)).collect::<Vec<_>>().join(" ")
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
            let all_names: Vec<&str> = names.iter().map(String::as_str).collect();
            let short: std::collections::BTreeSet<String> = all_names.iter().map(|name| short_name(name, &all_names)).collect();
            prop_assert_eq!(short.len(), all_names.len());
            prop_assert!(short.iter().all(|name| (1..=MAX_SHORT_NAME_CHARS).contains(&name.chars().count())), "{short:?}");
        }
    }
}
