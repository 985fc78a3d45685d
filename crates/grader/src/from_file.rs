//! Parses a homework test case from a scenario file.
//!
//! The file may reorder the exercise's steps and change their parameters. It may not add or change any of the grader's
//! own statements, because those run with higher privileges.

use std::collections::BTreeSet;
use std::mem::discriminant;

use course::homework::conditions::Condition;
use course::homework::pay::key_search;
use course::homework::test_case::{
    Arg, CaseSession, CaseStep, ExerciseSettings, Replica, TestCase, command_line, grader, learner, unescape,
};
use course::homework::trace::without_note;
use domain::action::{Action, Wait};
use scenario::Scenario;
use serde_json::{Map, Value};

/// The replicas and test cases that an exercise defines. A scenario file may use only the replicas and steps that
/// appear here.
pub struct ExerciseSteps<'a> {
    pub settings: &'a ExerciseSettings,
    pub test_cases: &'a [TestCase],
}

/// Converts a scenario's steps to the steps of a test case. The error describes the first invalid step.
pub fn steps(scenario: &Scenario, known: &ExerciseSteps) -> Result<Vec<CaseStep>, String> {
    let mut waiting = BTreeSet::new();
    let mut steps = Vec::new();
    let case = scenario.homework.as_ref().map_or("", |homework| &homework.schedule);
    for (number, step) in (1..).zip(&scenario.steps) {
        let read = known.step(case, &step.action, &waiting).and_then(|step| {
            check_order(&step, &mut waiting)?;
            Ok(step)
        });
        steps.push(read.map_err(|what| format!("step {number}, `{}`: {what}", step.action.name()))?);
    }
    Ok(steps)
}

/// Checks that a session reads each reply before it sends its next statement. `waiting` tracks the sessions with an
/// unread reply.
pub(super) fn check_order(step: &CaseStep, waiting: &mut BTreeSet<CaseSession>) -> Result<(), String> {
    let (by, sends, reads) = match step {
        CaseStep::Send(by, ..) => (learner(by), true, false),
        CaseStep::SendGraderSql(by, _) => (grader(by), true, false),
        CaseStep::ReadReply(by) => (*by, false, true),
        CaseStep::WaitUntilDoneOrBlocked(by) if waiting.contains(by) => return Ok(()),
        CaseStep::WaitUntilDoneOrBlocked(by) => return Err(format!("{} has no unanswered statement", by.replica)),
        CaseStep::Submit(by, _) => (learner(by), false, false),
        CaseStep::Begin(by) | CaseStep::Commit(by) | CaseStep::Rollback(by) | CaseStep::Set(by, ..) => {
            (*by, false, false)
        }
        CaseStep::OpenGate(_) | CaseStep::Wait(_) | CaseStep::Elapse(_) | CaseStep::Sql(_) | CaseStep::Redis(..) => {
            return Ok(());
        }
    };
    match (reads, waiting.contains(&by)) {
        (true, false) => Err(format!("{} has no unanswered statement", by.replica)),
        (false, true) => Err(format!("replica {} must first read the reply to its previous statement", by.replica)),
        (true, true) => {
            waiting.remove(&by);
            Ok(())
        }
        (false, false) => {
            if sends {
                waiting.insert(by);
            }
            Ok(())
        }
    }
}

impl ExerciseSteps<'_> {
    fn all(&self) -> impl Iterator<Item = &CaseStep> {
        self.test_cases.iter().flat_map(|test_case| &test_case.steps)
    }

    /// Whether a test case gets its invoices from a search, so that they differ from answer to answer.
    fn has_search(&self) -> bool {
        self.test_cases.iter().any(|test_case| test_case.condition == Condition::SearchedKeys)
    }

    fn step(&self, case: &str, action: &Action, waiting: &BTreeSet<CaseSession>) -> Result<CaseStep, String> {
        let not_known = "the statement must be copied from one of the exercise's built-in test cases";
        let step = match action {
            Action::Session(fields) => self.session(fields.iter().map(|(k, v)| (k.clone(), v.clone())).collect())?,
            Action::Wait(Wait::Ms(ms)) => CaseStep::Wait(*ms),
            Action::Wait(Wait::Blocked { replica, .. }) => {
                let replica = self.replica(replica)?;
                let grader = grader(replica);
                CaseStep::WaitUntilDoneOrBlocked(if waiting.contains(&grader) { grader } else { learner(replica) })
            }
            Action::Elapse { ms } => CaseStep::Elapse(i64::try_from(*ms).map_err(|_| "`ms` is too large")?),
            Action::Sql(sql) => self
                .all()
                .find(|step| matches!(step, CaseStep::Sql(known) if without_note(known) == without_note(sql)))
                .cloned()
                .or_else(|| key_search::step_with(sql).filter(|_| self.has_search()))
                .ok_or(not_known)?,
            Action::Redis { command: text, .. } => {
                let is_same =
                    |step: &&CaseStep| matches!(step, CaseStep::Redis(_, parts) if command_line(parts) == *text);
                // A file does not say for which replica the command runs, but the test case that it names does.
                let named = self.test_cases.iter().filter(|test_case| test_case.name == case);
                named
                    .flat_map(|test_case| &test_case.steps)
                    .chain(self.all())
                    .find(is_same)
                    .cloned()
                    .ok_or(not_known)?
            }
            _ => return Err("this action is not allowed in a homework scenario".to_owned()),
        };
        match self.all().any(|known| discriminant(known) == discriminant(&step)) {
            true => Ok(step),
            false => {
                Err("this kind of step is not allowed, because the exercise's built-in test cases do not use it"
                    .to_owned())
            }
        }
    }

    fn replica(&self, name: &str) -> Result<Replica, String> {
        let names = self.settings.replicas;
        let found = names.iter().find(|replica| **replica == name).copied();
        found.ok_or_else(|| format!("the exercise has no replica {name}; its replicas are {}", names.join(", ")))
    }

    fn session(&self, fields: Map<String, Value>) -> Result<CaseStep, String> {
        let text = |name: &str| fields.get(name).and_then(Value::as_str);
        let replica = self.replica(text("replica").unwrap_or_default())?;
        let is_own = fields.get("own").and_then(Value::as_bool).unwrap_or(false);
        let by = CaseSession { replica, is_grader: is_own };
        if let Some(set) = fields.get("set").and_then(Value::as_object) {
            return self.setting(by, set);
        }
        let learner_only = |step: CaseStep| {
            if is_own {
                Err("remove `own = true`: only the learner's session can run this step".to_owned())
            } else {
                Ok(step)
            }
        };
        match text("do").unwrap_or_default() {
            "begin" => Ok(CaseStep::Begin(by)),
            "commit" => Ok(CaseStep::Commit(by)),
            "rollback" => Ok(CaseStep::Rollback(by)),
            "answer" => Ok(CaseStep::ReadReply(by)),
            "pass" => learner_only(CaseStep::OpenGate(replica)),
            "submit" => learner_only(CaseStep::Submit(replica, self.args(fields.get("with"))?)),
            _ if is_own => {
                let sql = text("sql").unwrap_or_default();
                let is_same = |step: &&CaseStep| match step {
                    CaseStep::SendGraderSql(by, known) => *by == replica && without_note(known) == without_note(sql),
                    _ => false,
                };
                self.all().find(is_same).cloned().ok_or_else(|| {
                    "with `own = true`, only statements of the exercise's test cases may be used".to_owned()
                })
            }
            _ => Ok(CaseStep::Send(replica, self.args(fields.get("with"))?, self.gate(text("until"))?)),
        }
    }

    fn setting(&self, by: CaseSession, set: &Map<String, Value>) -> Result<CaseStep, String> {
        let [(name, value)] = &set.iter().collect::<Vec<_>>()[..] else {
            return Err("`set` must contain exactly one Postgres setting".to_owned());
        };
        let known = self.all().find_map(|step| match step {
            CaseStep::Set(_, known, _) if known == name => Some(*known),
            _ => None,
        });
        let known = known.ok_or_else(|| {
            format!("the setting {name} is not allowed, because the exercise's built-in test cases do not change it")
        })?;
        Ok(CaseStep::Set(by, known, value.as_str().unwrap_or_default().to_owned()))
    }

    fn gate(&self, name: Option<&str>) -> Result<Option<&'static str>, String> {
        let Some(name) = name else { return Ok(None) };
        let known = self.all().find_map(|step| match step {
            CaseStep::Send(_, _, Some(known)) if *known == name => Some(*known),
            _ => None,
        });
        known.map(Some).ok_or_else(|| format!("the exercise has no gate {name}"))
    }

    /// Parses a step's `with` parameters. Their number and types must match the parameters in the exercise's built-in
    /// test cases.
    fn args(&self, with: Option<&Value>) -> Result<Vec<Arg>, String> {
        let example = self.all().find_map(|step| match step {
            CaseStep::Submit(_, args) | CaseStep::Send(_, args, _) => Some(args.as_slice()),
            _ => None,
        });
        let (example, with) =
            (example.unwrap_or_default(), with.and_then(Value::as_array).map_or(&[][..], Vec::as_slice));
        let args = example.iter().zip(with).map(|(example, value)| arg(example, value));
        let args: Option<Vec<Arg>> = if example.len() == with.len() { args.collect() } else { None };
        args.ok_or_else(|| format!("`with` must list the submission's {} parameters, in order", example.len()))
    }
}

fn arg(example: &Arg, value: &Value) -> Option<Arg> {
    match example {
        Arg::Text(_) => Some(Arg::text(value.as_str()?)),
        Arg::Bytes(_) => Some(Arg::Bytes(unescape(value.as_str()?)?)),
        Arg::Int(_) => value.as_i64().map(Arg::Int),
        Arg::Clock(_) => value.get("clock_ms")?.as_i64().map(Arg::Clock),
    }
}
