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
pub fn parse_steps(scenario: &Scenario, exercise_steps: &ExerciseSteps) -> Result<Vec<CaseStep>, String> {
    let mut sessions_awaiting_reply = BTreeSet::new();
    let mut steps = Vec::new();
    let case_name = scenario.homework.as_ref().map_or("", |homework| &homework.schedule);
    for (number, step) in (1..).zip(&scenario.steps) {
        let parsed = exercise_steps.parse_step(case_name, &step.action, &sessions_awaiting_reply).and_then(|step| {
            check_order(&step, &mut sessions_awaiting_reply)?;
            Ok(step)
        });
        steps.push(parsed.map_err(|problem| format!("step {number}, `{}`: {problem}", step.action.name()))?);
    }
    Ok(steps)
}

/// Checks that a session reads each reply before it sends its next statement, and updates
/// `sessions_awaiting_reply` with the step.
pub(super) fn check_order(step: &CaseStep, sessions_awaiting_reply: &mut BTreeSet<CaseSession>) -> Result<(), String> {
    let session = match step {
        CaseStep::Send(replica, ..) | CaseStep::Submit(replica, _) => learner(replica),
        CaseStep::SendGraderSql(replica, _) => grader(replica),
        CaseStep::ReadReply(session)
        | CaseStep::WaitUntilDoneOrBlocked(session)
        | CaseStep::Begin(session)
        | CaseStep::Commit(session)
        | CaseStep::Rollback(session)
        | CaseStep::Set(session, ..) => *session,
        CaseStep::OpenGate(_) | CaseStep::Wait(_) | CaseStep::Elapse(_) | CaseStep::Sql(_) | CaseStep::Redis(..) => {
            return Ok(());
        }
    };
    let needs_pending_statement = matches!(step, CaseStep::ReadReply(_) | CaseStep::WaitUntilDoneOrBlocked(_));
    let has_pending_statement = sessions_awaiting_reply.contains(&session);
    if needs_pending_statement && !has_pending_statement {
        return Err(format!("{} has no unanswered statement", session.replica));
    }
    if has_pending_statement && !needs_pending_statement {
        return Err(format!("replica {} must first read the reply to its previous statement", session.replica));
    }
    match step {
        CaseStep::Send(..) | CaseStep::SendGraderSql(..) => _ = sessions_awaiting_reply.insert(session),
        CaseStep::ReadReply(_) => _ = sessions_awaiting_reply.remove(&session),
        _ => {}
    }
    Ok(())
}

impl ExerciseSteps<'_> {
    fn built_in_steps(&self) -> impl Iterator<Item = &CaseStep> {
        self.test_cases.iter().flat_map(|test_case| &test_case.steps)
    }

    /// Whether a test case gets its invoices from a search, so that they differ from answer to answer.
    fn has_search(&self) -> bool {
        self.test_cases.iter().any(|test_case| test_case.condition == Condition::SearchedKeys)
    }

    fn parse_step(
        &self,
        case_name: &str,
        action: &Action,
        sessions_awaiting_reply: &BTreeSet<CaseSession>,
    ) -> Result<CaseStep, String> {
        let unknown_statement = "the statement must be copied from one of the exercise's built-in test cases";
        let step = match action {
            Action::Session(fields) => {
                self.parse_session_step(fields.iter().map(|(k, v)| (k.clone(), v.clone())).collect())?
            }
            Action::Wait(Wait::Ms(ms)) => CaseStep::Wait(*ms),
            Action::Wait(Wait::Blocked { replica, .. }) => {
                let replica = self.find_replica(replica)?;
                let grader = grader(replica);
                CaseStep::WaitUntilDoneOrBlocked(if sessions_awaiting_reply.contains(&grader) {
                    grader
                } else {
                    learner(replica)
                })
            }
            Action::Elapse { ms } => CaseStep::Elapse(i64::try_from(*ms).map_err(|_| "`ms` is too large")?),
            Action::Sql(sql) => self
                .built_in_steps()
                .find(|step| matches!(step, CaseStep::Sql(known) if without_note(known) == without_note(sql)))
                .cloned()
                .or_else(|| key_search::invoice_step_for_sql(sql).filter(|_| self.has_search()))
                .ok_or(unknown_statement)?,
            Action::Redis { command: text, .. } => {
                let is_same =
                    |step: &&CaseStep| matches!(step, CaseStep::Redis(_, parts) if command_line(parts) == *text);
                // A file does not say for which replica the command runs, but the test case that it names does.
                let named_cases = self.test_cases.iter().filter(|test_case| test_case.name == case_name);
                named_cases
                    .flat_map(|test_case| &test_case.steps)
                    .chain(self.built_in_steps())
                    .find(is_same)
                    .cloned()
                    .ok_or(unknown_statement)?
            }
            _ => return Err("this action is not allowed in a homework scenario".to_owned()),
        };
        match self.built_in_steps().any(|known| discriminant(known) == discriminant(&step)) {
            true => Ok(step),
            false => {
                Err("this kind of step is not allowed, because the exercise's built-in test cases do not use it"
                    .to_owned())
            }
        }
    }

    fn find_replica(&self, name: &str) -> Result<Replica, String> {
        let names = self.settings.replicas;
        let found = names.iter().find(|replica| **replica == name).copied();
        found.ok_or_else(|| format!("the exercise has no replica {name}; its replicas are {}", names.join(", ")))
    }

    fn parse_session_step(&self, fields: Map<String, Value>) -> Result<CaseStep, String> {
        let text = |name: &str| fields.get(name).and_then(Value::as_str);
        let replica = self.find_replica(text("replica").unwrap_or_default())?;
        let is_grader = fields.get("own").and_then(Value::as_bool).unwrap_or(false);
        let session = CaseSession { replica, is_grader };
        if let Some(set) = fields.get("set").and_then(Value::as_object) {
            return self.parse_set_step(session, set);
        }
        let learner_only = |step: CaseStep| {
            if is_grader {
                Err("remove `own = true`: only the learner's session can run this step".to_owned())
            } else {
                Ok(step)
            }
        };
        match text("do").unwrap_or_default() {
            "begin" => Ok(CaseStep::Begin(session)),
            "commit" => Ok(CaseStep::Commit(session)),
            "rollback" => Ok(CaseStep::Rollback(session)),
            "answer" => Ok(CaseStep::ReadReply(session)),
            "pass" => learner_only(CaseStep::OpenGate(replica)),
            "submit" => learner_only(CaseStep::Submit(replica, self.parse_args(fields.get("with"))?)),
            _ if is_grader => {
                let sql = text("sql").unwrap_or_default();
                let is_same = |step: &&CaseStep| match step {
                    CaseStep::SendGraderSql(sender, known) => {
                        *sender == replica && without_note(known) == without_note(sql)
                    }
                    _ => false,
                };
                self.built_in_steps().find(is_same).cloned().ok_or_else(|| {
                    "with `own = true`, only statements of the exercise's test cases may be used".to_owned()
                })
            }
            _ => Ok(CaseStep::Send(replica, self.parse_args(fields.get("with"))?, self.find_gate(text("until"))?)),
        }
    }

    fn parse_set_step(&self, session: CaseSession, set: &Map<String, Value>) -> Result<CaseStep, String> {
        let [(name, value)] = &set.iter().collect::<Vec<_>>()[..] else {
            return Err("`set` must contain exactly one Postgres setting".to_owned());
        };
        let known = self.built_in_steps().find_map(|step| match step {
            CaseStep::Set(_, known, _) if known == name => Some(*known),
            _ => None,
        });
        let known = known.ok_or_else(|| {
            format!("the setting {name} is not allowed, because the exercise's built-in test cases do not change it")
        })?;
        Ok(CaseStep::Set(session, known, value.as_str().unwrap_or_default().to_owned()))
    }

    fn find_gate(&self, name: Option<&str>) -> Result<Option<&'static str>, String> {
        let Some(name) = name else { return Ok(None) };
        let known = self.built_in_steps().find_map(|step| match step {
            CaseStep::Send(_, _, Some(known)) if *known == name => Some(*known),
            _ => None,
        });
        known.map(Some).ok_or_else(|| format!("the exercise has no gate {name}"))
    }

    /// Parses a step's `with` parameters. Their number and types must match the parameters in the exercise's built-in
    /// test cases.
    fn parse_args(&self, with: Option<&Value>) -> Result<Vec<Arg>, String> {
        let example = self.built_in_steps().find_map(|step| match step {
            CaseStep::Submit(_, args) | CaseStep::Send(_, args, _) => Some(args.as_slice()),
            _ => None,
        });
        let (example, with) =
            (example.unwrap_or_default(), with.and_then(Value::as_array).map_or(&[][..], Vec::as_slice));
        let args = example.iter().zip(with).map(|(example, value)| parse_arg_like(example, value));
        let args: Option<Vec<Arg>> = if example.len() == with.len() { args.collect() } else { None };
        args.ok_or_else(|| format!("`with` must list the submission's {} parameters, in order", example.len()))
    }
}

fn parse_arg_like(example: &Arg, value: &Value) -> Option<Arg> {
    match example {
        Arg::Text(_) => Some(Arg::text(value.as_str()?)),
        Arg::Bytes(_) => Some(Arg::Bytes(unescape(value.as_str()?)?)),
        Arg::Int(_) => value.as_i64().map(Arg::Int),
        Arg::Clock(_) => value.get("clock_ms")?.as_i64().map(Arg::Clock),
    }
}
