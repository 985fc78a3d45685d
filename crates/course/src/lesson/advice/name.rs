//! The name of the learner's job, in the forms that code needs. It has only ASCII letters and digits, so it can stand in
//! any file.

use std::fmt;

/// ShedLock's table takes 64 characters.
const MAX_CHARS: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobName {
    /// In lower case.
    words: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameError {
    NoLetterFirst,
    OtherCharacter,
    TooLong,
}

impl fmt::Display for NameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NameError::NoLetterFirst => f.write_str("Begin the name with a letter, as in `settle-invoices`."),
            NameError::OtherCharacter => {
                f.write_str("The name goes into your code, so use only the letters a to z, digits, spaces and hyphens.")
            }
            NameError::TooLong => write!(f, "Shorten the name to {MAX_CHARS} characters."),
        }
    }
}

impl JobName {
    /// Reads `send-mails`, `Send mails`, `send_mails` and `sendMails` alike.
    pub fn read(text: &str) -> Result<JobName, NameError> {
        let mut spaced = String::new();
        let mut previous = ' ';
        for (c, next) in text.chars().zip(text.chars().skip(1).chain([' '])) {
            if c.is_ascii_uppercase() && (previous.is_ascii_lowercase() || next.is_ascii_lowercase()) {
                spaced.push(' ');
            }
            match c {
                _ if c.is_ascii_alphanumeric() => spaced.push(c.to_ascii_lowercase()),
                _ if c.is_whitespace() || "-_.".contains(c) => spaced.push(' '),
                _ => return Err(NameError::OtherCharacter),
            }
            previous = c;
        }

        let name = JobName { words: spaced.split_whitespace().map(str::to_owned).collect() };
        match name.slug() {
            slug if !slug.starts_with(|c: char| c.is_ascii_alphabetic()) => Err(NameError::NoLetterFirst),
            slug if slug.len() > MAX_CHARS => Err(NameError::TooLong),
            _ => Ok(name),
        }
    }

    /// Stands in the code while the learner's name cannot be read.
    pub(super) fn placeholder() -> JobName {
        JobName { words: vec!["my".to_owned(), "job".to_owned()] }
    }

    /// As in `send-mails`.
    pub fn slug(&self) -> String {
        self.words.join("-")
    }

    /// As in `SEND_MAILS`.
    pub(super) fn variable(&self) -> String {
        self.words.join("_").to_ascii_uppercase()
    }

    /// As in `SendMailsJob`. The suffix keeps it apart from the classes of Java and of the helpers.
    pub(super) fn class(&self, suffix: &str) -> String {
        let capitalised = |word: &String| word[..1].to_ascii_uppercase() + &word[1..];
        let stem: String = self.words.iter().map(capitalised).collect();
        if self.words.len() > 1 && stem.ends_with(suffix) && suffix == "Job" { stem } else { stem + suffix }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_read_as_people_write_it() {
        for text in ["send-mails", " Send  mails\n", "SEND_MAILS", "sendMails", "SendMails"] {
            let name = JobName::read(text).unwrap();
            assert_eq!([name.slug(), name.variable(), name.class("Job")], ["send-mails", "SEND_MAILS", "SendMailsJob"]);
        }
        assert_eq!(JobName::read("CleanupJob").unwrap().class("Job"), "CleanupJob");
        assert_eq!(JobName::read("sendHTTPReport").unwrap().slug(), "send-http-report");
        assert_eq!(JobName::read("cron").unwrap().class("Job"), "CronJob");
    }

    #[test]
    fn a_name_that_could_break_the_code_is_refused() {
        for text in ["a\"b", "a'; drop", "${a}", "a/b", "prüfung"] {
            assert_eq!(JobName::read(text), Err(NameError::OtherCharacter), "{text}");
        }
        for text in ["", " - ", "2nd"] {
            assert_eq!(JobName::read(text), Err(NameError::NoLetterFirst), "{text}");
        }
        assert_eq!(JobName::read(&"a".repeat(65)), Err(NameError::TooLong));
    }
}
