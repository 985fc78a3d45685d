//! Estimates how long a learner needs who makes no mistake.

const WORDS_PER_MINUTE: f64 = 220.0;
const SECONDS_PER_CLICK: f64 = 3.0;
/// The time to find one's way around a new picture.
const SECONDS_PER_PICTURE: f64 = 15.0;
/// The time to think of a solution.
const SECONDS_PER_PUZZLE: f64 = 30.0;

/// The sentences of a puzzle come from its run. The tests on real stores check that they stay within these numbers: the
/// average for a move, and the most for a conclusion.
pub const WORDS_PER_MOVE: usize = 13;
pub const WORDS_PER_CONCLUSION: usize = 40;

#[derive(Clone, Copy, Debug, Default)]
pub struct LearnerEffort {
    pub words: usize,
    pub clicks: usize,
    pub pictures: usize,
    pub puzzles: usize,
}

impl LearnerEffort {
    pub fn seconds(&self) -> f64 {
        let reading = self.words as f64 * 60.0 / WORDS_PER_MINUTE;
        reading
            + self.clicks as f64 * SECONDS_PER_CLICK
            + self.pictures as f64 * SECONDS_PER_PICTURE
            + self.puzzles as f64 * SECONDS_PER_PUZZLE
    }
}

/// Counts the words of a text, without its HTML tags.
pub fn words(html: &str) -> usize {
    let texts = html.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    texts.flat_map(str::split_whitespace).filter(|word| word.contains(char::is_alphanumeric)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_and_punctuation_are_no_words() {
        assert_eq!(words("<p>Each <button type=\"button\" class=\"term\">tick</button>, … once.</p>"), 3);
    }
}
