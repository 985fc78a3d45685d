//! What every exercise consists of.

/// The language in which the learner writes a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// Lua scripts that run in Redis.
    Lua,
    /// One Postgres statement.
    Sql,
    /// A state machine's transition table, as TOML.
    Toml,
    /// Definitions of the form `name = expression`, one per line.
    Expression,
    /// A list of commands in TOML, such as `pause A`, that step replicas forward or inject faults.
    Moves,
    /// A lock configuration for each of several use cases, as TOML.
    Choice,
    /// An external program that implements a lock, in any language. The submission is not the program's code, but the
    /// name under which the program was registered on the command line.
    Program,
}

impl Language {
    /// The extension of files in this language.
    pub fn extension(self) -> &'static str {
        match self {
            Language::Lua => "lua",
            Language::Sql => "sql",
            Language::Toml | Language::Moves | Language::Choice => "toml",
            Language::Expression | Language::Program => "txt",
        }
    }

    /// Whether the learner's code is executed by Redis or Postgres. Such code needs a sandbox.
    pub fn needs_sandbox(self) -> bool {
        matches!(self, Language::Lua | Language::Sql)
    }

    /// Whether the page has a form for the answer, instead of an editor.
    pub fn has_form(self) -> bool {
        matches!(self, Language::Moves | Language::Choice)
    }

    /// The maximum size of a submission, in bytes.
    pub fn max_bytes(self) -> usize {
        match self {
            Language::Lua => 4 * 1024,
            _ => 16 * 1024,
        }
    }
}

#[derive(Debug)]
pub struct Exercise {
    /// The number on the pages: from 1, without gaps. `aegis grade` has numbers of its own.
    pub number: u8,
    /// Identifies the exercise in URLs, on the command line and in the database. A slug never changes.
    pub slug: &'static str,
    pub title: &'static str,
    /// An estimate of how long the exercise takes.
    pub minutes: u8,
    /// The step of the lesson that prepares for it.
    pub step: u8,
    pub language: Language,
    /// The initial text in the editor. It must not pass the grading.
    pub starter: &'static str,
    /// The reference solution. Learners see it after they have passed.
    pub model: &'static str,
    /// The task, the rules and a discussion, in Markdown. `app::homework` parses this text.
    pub text: &'static str,
    /// Three hints, each more specific than the one before.
    pub hints: [&'static str; 3],
}

impl Exercise {
    /// Whether the exercise may need more than the lesson and its own page teach.
    pub fn is_advanced(&self) -> bool {
        const FIRST_ADVANCED: u8 = 9;
        self.number >= FIRST_ADVANCED
    }
}
