//! Explains the words of commands and files in those of the lesson, on the pages that need them: the full lab and the
//! homework.

use leptos::prelude::*;

const WORDS: [(&str, &str); 8] = [
    ("slot", "a tick, one firing of a job"),
    ("grant", "getting the lock"),
    ("inside", "running the job"),
    ("effect", "a payment"),
    ("sink", "the bank"),
    ("guard", "the bank’s check"),
    ("epoch", "a fencing token, higher for each new holder"),
    ("stale", "from a former holder"),
];

/// Lists the words that the page uses. Renders nothing if there are none.
pub(crate) fn lab_words(is_used: impl Fn(&str) -> bool) -> Option<AnyView> {
    let used = WORDS.into_iter().filter(|(word, _)| is_used(word));
    let words: Vec<_> =
        used.map(|(word, meaning)| view! { <div><dt>{word}</dt><dd>{meaning}</dd></div> }.into_any()).collect();
    (!words.is_empty()).then(|| view! { <dl class="lab-words">{words}</dl> }.into_any())
}
