//! What started a run. The log stores it as the first part of the run's tag, as in `homework/release/expired`.

/// The part of the product that started a run. Runs of the lab, of scenario files and of applications have no tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum RunKind {
    Lesson,
    Homework,
    Matrix,
    Race,
    /// A run of "How can this break?".
    Search,
}

impl RunKind {
    const ALL: [RunKind; 5] = [RunKind::Lesson, RunKind::Homework, RunKind::Matrix, RunKind::Race, RunKind::Search];

    pub fn of(tag: Option<&str>) -> Option<RunKind> {
        RunKind::ALL.into_iter().find(|kind| kind.subject(tag).is_some())
    }

    /// Makes the tag of a run. `subject` names its scene, exercise or cell.
    pub fn tag(self, subject: impl std::fmt::Display) -> String {
        format!("{}/{subject}", self.name())
    }

    /// The reverse of [`RunKind::tag`]. `None` for a run of another kind.
    pub fn subject(self, tag: Option<&str>) -> Option<&str> {
        tag?.strip_prefix(self.name())?.strip_prefix('/')
    }

    fn name(self) -> &'static str {
        self.into()
    }
}
