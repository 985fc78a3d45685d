//! What every exercise consists of.

/// The language in which the learner writes a submission. It decides how the submission is graded.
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
    /// Three Lua scripts and three settings, as TOML.
    Lock,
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
            Language::Toml | Language::Moves | Language::Choice | Language::Lock => "toml",
            Language::Expression | Language::Program => "txt",
        }
    }

    /// Whether the answer is one piece of code for Redis or Postgres, with test cases in a sandbox.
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
    /// The reference solution. Learners see it after a pass, or after three failed attempts.
    pub model: &'static str,
    /// The task, the rules and a discussion, in Markdown. `app::homework` parses this text.
    pub text: &'static str,
    /// Three hints, each more specific than the one before.
    pub hints: [&'static str; 3],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExerciseGroup {
    Redis,
    Postgres,
    BreakAndChoose,
    /// These may need more than the lesson and their own pages teach, and the count of progress leaves them out.
    Extras,
}

impl ExerciseGroup {
    pub fn title(self) -> &'static str {
        match self {
            ExerciseGroup::Redis => "Build a lock in Redis",
            ExerciseGroup::Postgres => "Do it in Postgres",
            ExerciseGroup::BreakAndChoose => "Break and choose",
            ExerciseGroup::Extras => "Extras",
        }
    }
}

impl Exercise {
    pub fn group(&self) -> ExerciseGroup {
        match self.number {
            ..=4 => ExerciseGroup::Redis,
            5..=8 => ExerciseGroup::Postgres,
            9..=10 => ExerciseGroup::BreakAndChoose,
            _ => ExerciseGroup::Extras,
        }
    }

    pub fn is_extra(&self) -> bool {
        self.group() == ExerciseGroup::Extras
    }
}
