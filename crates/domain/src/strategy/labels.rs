//! The states and transitions of a strategy in the words of the pages. Logs store their labels, and scenario files match
//! them, so the labels themselves keep the terms of the code.

/// Each term of the code, with the word that pages show for it. Earlier entries take precedence.
const DISPLAY_WORDS: [(&str, &str); 11] = [
    ("effecting", "paying"),
    ("an effect", "a payment"),
    ("effect", "payment"),
    ("an epoch", "a fencing token"),
    ("epoch", "fencing token"),
    ("fence", "fencing token"),
    ("the guard", "the bank’s check"),
    ("sink", "bank"),
    ("slot", "tick"),
    ("handler", "job"),
    ("no idempotency key", "no mark before paying"),
];

/// How a page shows the name of a state or the label of a transition.
pub fn label_in_words(label: &str) -> String {
    DISPLAY_WORDS.iter().fold(label.to_owned(), |text, (term, word)| text.replace(term, word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn articles_follow_their_nouns() {
        assert_eq!(
            label_in_words("slot due; the guard needs an epoch"),
            "tick due; the bank’s check needs a fencing token"
        );
        assert_eq!(label_in_words("left without an effect"), "left without a payment");
    }
}
