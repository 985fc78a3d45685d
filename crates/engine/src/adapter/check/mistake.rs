//! What the protocol check can find wrong with an adapter.

use domain::ids::Endpoint;

use crate::adapter::AdapterFailure;

#[derive(Debug, thiserror::Error)]
pub(super) enum CheckFailure {
    #[error("The adapter {0}.")]
    Start(AdapterFailure),
    #[error("{0} is not running.")]
    NoStore(Endpoint),
    /// A request got a wrong answer, or none.
    #[error(
        "{text}\n    replica:  {replica}\n    sent:     {sent}\n    received: {received}\n    expected: {expected}{}",
        quote_output(.output)
    )]
    Answer { text: String, replica: char, sent: String, received: String, expected: String, output: Vec<String> },
}

impl CheckFailure {
    /// Adds what further tries have shown about a wrong answer.
    pub(super) fn with_sentence(mut self, sentence: &str) -> CheckFailure {
        if let CheckFailure::Answer { text, .. } = &mut self {
            *text = format!("{text} {sentence}");
        }
        self
    }
}

fn quote_output(output: &[String]) -> String {
    output.iter().map(|line| format!("\n    output:   {line}")).collect()
}
