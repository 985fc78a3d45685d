//! Runs a test case against Postgres. Executes the learner's statement in each replica's session, and reads the row
//! changes from an audit log.
//!
//! A [`SqlJudge`] checks the replies and changes. This module itself reports only statements that fail, time out, or
//! begin or end a transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use course::homework::Mistake;
use course::homework::reason::{Violation, truncated};
use course::homework::sql::{ExerciseTables, Observation, QueryResult, RowChange, RowMap, SqlJudge, plain_text};
use course::homework::sql_error::{self, RaceError};
use course::homework::test_case::{Arg, CaseSession, CaseStep, grader, learner};
use course::homework::timing_window::TimingWindow;
use domain::event::Param;
use engine::wire::postgres::ServerError;
use sqlx::{AssertSqlSafe, Row};
use tokio::time::{Instant, timeout};

use super::case_error::CaseError;
use super::case_log::{CaseLog, GRADER};
use super::cpu_time::{CpuTime, grader_delay, starvation};
use super::sandbox::postgres::PostgresSandbox;
use super::sandbox::wire::{PostgresResponse, PostgresSession};
use super::sql_values::{line_and_column, logged_reply, time_zone, typed_param};

/// The grader's own timeout for a statement. Postgres usually cancels the statement earlier, after
/// [`STATEMENT_TIMEOUT_MS`].
const GRADER_TIMEOUT: Duration = Duration::from_secs(3);
/// How often Postgres is asked whether a session waits for a lock. Postgres sends no notification for this.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// A copy of the sandbox's `statement_timeout`, for the event log. Changing this constant does not change the timeout.
const STATEMENT_TIMEOUT_MS: u64 = 2000;

/// SQLSTATEs of statements that timed out, or were ended because of a timeout.
const TIMEOUT_SQLSTATES: [&str; 4] = ["57014", "55P03", "57P01", "25P03"];

struct OpenSession {
    connection: PostgresSession,
    /// Whether a `Begin` step has opened a transaction in this session, and no step has ended it yet.
    in_transaction: bool,
    /// When the pending statement was sent, or `None` if the session is idle.
    sent_us: Option<i64>,
    /// The processor time of the session's backend when the current statement was sent.
    cpu_time: Option<CpuTime>,
    /// The value of [`SqlRun::planned_sleep`] when the current statement was sent. It is used to distinguish planned
    /// sleeps from delays on a busy machine.
    planned_sleep: Duration,
    /// Whether the grader has arranged for the pending statement to pause midway, by blocking on an advisory lock.
    is_gated: bool,
}

struct SqlRun<'a> {
    sandbox: &'a mut PostgresSandbox,
    tables: &'a ExerciseTables,
    submission: &'a str,
    case_log: &'a mut CaseLog,
    sessions: BTreeMap<CaseSession, OpenSession>,
    /// The last logged version of each row, keyed by table and row key.
    logged_rows: BTreeMap<(String, String), RowMap>,
    /// The total time slept in the test case's `Wait` steps.
    planned_sleep: Duration,
}

/// Runs a test case, stopping at the first step that fails.
pub async fn play(
    sandbox: &mut PostgresSandbox,
    tables: &ExerciseTables,
    submission: &str,
    steps: &[CaseStep],
    judge: &mut dyn SqlJudge,
    case_log: &mut CaseLog,
) -> Result<(), CaseError> {
    let (sessions, logged_rows) = (BTreeMap::new(), BTreeMap::new());
    let mut play =
        SqlRun { sandbox, tables, submission, case_log, sessions, logged_rows, planned_sleep: Duration::ZERO };
    play.run_admin_sql(tables.clear).await?;
    let state = play.read_table().await?;
    judge.check(&CaseStep::Wait(0), &Observation { state: Some(state), ..Observation::default() })?;
    let mut window = TimingWindow::of(steps);
    // Connecting takes too long to do it within the timing window.
    for step in &steps[window.steps.clone()] {
        if let CaseStep::Submit(replica, _) = step {
            play.session_mut(learner(replica)).await?;
        }
    }
    for (index, step) in steps.iter().enumerate() {
        play.case_log.step_began(step.action());
        let seen = play.run_step(step).await;
        play.case_log.step_ended();
        let seen = Observation { ended_us: now_us(), ..seen? };
        window.record_step(index, seen.ended_us, seen.reply.as_ref());
        let check_result = judge.check(step, &seen);
        if let Some(payment) = judge.take_payment() {
            play.case_log.payment(payment);
        }
        check_result?;
        play.check_sessions()?;
    }
    if window.is_missed() { Err(CaseError::MissedTimingWindow) } else { Ok(()) }
}

impl SqlRun<'_> {
    async fn run_step(&mut self, step: &CaseStep) -> Result<Observation, CaseError> {
        let mut seen = Observation::default();
        let mut is_changed_by_grader = matches!(step, CaseStep::Elapse(_) | CaseStep::Sql(_));
        match step {
            CaseStep::Begin(session) => {
                self.run_plain(*session, "begin").await?;
                self.session_mut(*session).await?.in_transaction = true;
            }
            CaseStep::Commit(session) | CaseStep::Rollback(session) => {
                let word = if matches!(step, CaseStep::Commit(_)) { "commit" } else { "rollback" };
                self.session_mut(*session).await?.in_transaction = false;
                self.run_plain(*session, word).await?;
                self.wait_for_unblocked_statements().await?;
                is_changed_by_grader = session.is_grader;
            }
            CaseStep::Set(session, name, value) => {
                let value = time_zone(value).replace('\'', "''");
                self.run_plain(*session, &format!("set {name} = '{value}'")).await?;
            }
            CaseStep::Submit(replica, args) => {
                self.send(learner(replica), args, None).await?;
                let has_rival = false;
                seen.reply = Some(self.read_reply(learner(replica), has_rival).await?);
            }
            CaseStep::Send(replica, args, gate) => self.send(learner(replica), args, *gate).await?,
            CaseStep::SendGraderSql(replica, sql) => {
                self.log_sent(grader(replica), sql, &[]).await?;
                let open_session = self.session_mut(grader(replica)).await?;
                open_session.connection.send_plain(sql).await;
                open_session.sent_us = Some(now_us());
            }
            CaseStep::WaitUntilDoneOrBlocked(session) => {
                seen.is_blocked = self.wait_and_log_block(*session).await?;
                is_changed_by_grader = session.is_grader;
            }
            CaseStep::ReadReply(session) => {
                let has_rival = true;
                seen.reply = Some(self.read_reply(*session, has_rival).await?);
                is_changed_by_grader = session.is_grader;
            }
            CaseStep::OpenGate(replica) => self.open_gate(learner(replica)).await?,
            CaseStep::Wait(ms) => {
                tokio::time::sleep(Duration::from_millis(*ms)).await;
                self.planned_sleep += Duration::from_millis(*ms);
            }
            CaseStep::Elapse(ms) => {
                self.run_admin_sql(&self.tables.elapse.replace("$1", &ms.to_string())).await?;
            }
            CaseStep::Sql(sql) => {
                self.run_admin_sql(sql).await?;
                self.case_log.grader_command(None, sql, "done");
            }
            CaseStep::Redis(..) => {
                return Err(CaseError::Lab("this exercise uses Postgres, so it cannot run Redis commands".to_owned()));
            }
        }
        if !matches!(
            step,
            CaseStep::Begin(_) | CaseStep::Set(..) | CaseStep::Wait(_) | CaseStep::Elapse(_) | CaseStep::Sql(_)
        ) {
            seen.changes = self.take_audit_changes().await?;
        }
        if is_changed_by_grader {
            let state = self.read_table().await?;
            self.log_rows(&state);
            seen.state = Some(state);
        }
        Ok(seen)
    }

    /// Returns the Postgres connection for `session`, and opens it on first use.
    async fn session_mut(&mut self, session: CaseSession) -> Result<&mut OpenSession, CaseError> {
        if !self.sessions.contains_key(&session) {
            let opened = if session.is_grader { self.sandbox.grader().await } else { self.sandbox.learner().await };
            let connection = opened.map_err(|why| self.connection_lost(why))?;
            self.case_log.session_opened(session.replica, session_name(session), connection.pid());
            self.sessions.insert(
                session,
                OpenSession {
                    connection,
                    in_transaction: false,
                    sent_us: None,
                    cpu_time: None,
                    planned_sleep: Duration::ZERO,
                    is_gated: false,
                },
            );
        }
        self.sessions
            .get_mut(&session)
            .ok_or_else(|| CaseError::Lab("the grader lost track of one of its Postgres sessions".to_owned()))
    }

    /// Decides whether a lost connection to Postgres is an internal error, or a crash that the learner's statement may
    /// have caused.
    fn connection_lost(&self, why: String) -> CaseError {
        if self.case_log.has_commands() { CaseError::Crashed } else { CaseError::Lab(why) }
    }

    /// Runs a statement without parameters in a session, such as `begin`.
    async fn run_plain(&mut self, session: CaseSession, sql: &str) -> Result<(), CaseError> {
        self.log_sent(session, sql, &[]).await?;
        self.session_mut(session).await?.connection.send_plain(sql).await;
        let response = self.read_response(session).await?;
        self.case_log.command_answered(session.replica, session_name(session), logged_reply(&response));
        match response {
            PostgresResponse::Rows { .. } => Ok(()),
            // The grader's own `sql` is valid, so the error must have been caused by the learner's earlier statement in
            // this session.
            PostgresResponse::Error(error) => Err(self.explain_error(error, session)),
            _ => Err(CaseError::Crashed),
        }
    }

    async fn log_sent(&mut self, session: CaseSession, text: &str, args: &[Param]) -> Result<(), CaseError> {
        self.session_mut(session).await?;
        self.case_log.command_sent(session.replica, session_name(session), text, args.to_vec(), STATEMENT_TIMEOUT_MS);
        Ok(())
    }

    async fn send(&mut self, session: CaseSession, args: &[Arg], gate: Option<&'static str>) -> Result<(), CaseError> {
        self.session_mut(session).await?;
        if gate.is_some() {
            let open_session = self.session_mut(session).await?;
            open_session.is_gated = true;
            let pid = open_session.connection.pid();
            self.run_admin_sql(&format!("insert into gate.closed values ({pid}); select pg_advisory_lock({pid})"))
                .await?;
        }
        let submission = self.submission;
        let now = now_us();
        let bound: Vec<_> = args.iter().map(|arg| typed_param(arg, now)).collect();
        let params = bound.iter().map(|bound| Param::Text(bound.text.clone())).collect::<Vec<_>>();
        self.log_sent(session, submission, &params).await?;
        let planned_sleep = self.planned_sleep;
        let open_session = self.session_mut(session).await?;
        open_session.sent_us = Some(now);
        (open_session.cpu_time, open_session.planned_sleep) =
            (CpuTime::of_process(open_session.connection.pid()), planned_sleep);
        open_session.connection.send(submission, &bound).await;
        if gate.is_some() {
            // Wait until the statement either blocks at its gate or completes without reaching it.
            self.wait_and_log_block(session).await?;
        }
        Ok(())
    }

    async fn open_gate(&mut self, session: CaseSession) -> Result<(), CaseError> {
        let open_session = self.session_mut(session).await?;
        if !std::mem::take(&mut open_session.is_gated) {
            return Ok(());
        }
        let pid = open_session.connection.pid();
        self.run_admin_sql(&format!("delete from gate.closed where pid = {pid}; select pg_advisory_unlock({pid})"))
            .await?;
        self.wait_and_log_block(session).await?;
        self.wait_for_unblocked_statements().await
    }

    /// Waits for the statements that a freed lock lets go on. They would otherwise write while the grader reads the rows.
    async fn wait_for_unblocked_statements(&mut self) -> Result<(), CaseError> {
        let pending = self.sessions.iter().filter(|(_, open_session)| open_session.sent_us.is_some());
        let pending: Vec<CaseSession> = pending.map(|(session, _)| *session).collect();
        // A statement that ends can free one that was asked before it.
        for _ in 0..pending.len() {
            for session in &pending {
                self.wait_until_done_or_blocked(*session).await?;
            }
        }
        Ok(())
    }

    /// Like [`SqlRun::wait_until_done_or_blocked`], and logs that the statement is blocked.
    async fn wait_and_log_block(&mut self, session: CaseSession) -> Result<bool, CaseError> {
        let is_blocked = self.wait_until_done_or_blocked(session).await?;
        if is_blocked {
            self.case_log.grader_command(Some(session.replica), "pg_blocking_pids", "waits for a lock");
        }
        Ok(is_blocked)
    }

    /// Waits until the session's statement completes or blocks on a lock. Returns `true` if it is blocked.
    async fn wait_until_done_or_blocked(&mut self, session: CaseSession) -> Result<bool, CaseError> {
        let until = Instant::now() + GRADER_TIMEOUT;
        loop {
            let open_session = self.session_mut(session).await?;
            let pid = open_session.connection.pid();
            if timeout(POLL_INTERVAL, open_session.connection.ready()).await.is_ok() {
                return Ok(false);
            }
            let query = sqlx::query_scalar::<_, bool>("select cardinality(pg_blocking_pids($1)) > 0");
            let is_blocked = query.bind(pid as i32).fetch_one(self.sandbox.admin()).await;
            if is_blocked.map_err(|error| self.connection_lost(error.to_string()))? {
                return Ok(true);
            }
            if Instant::now() > until {
                return Err(self.handle_timeout(session).await);
            }
        }
    }

    /// Reads the reply to the session's statement. `has_rival` says whether other steps came between the statement and
    /// its reply.
    async fn read_reply(&mut self, session: CaseSession, has_rival: bool) -> Result<QueryResult, CaseError> {
        let reading_us = now_us();
        let response = self.read_response(session).await?;
        let answered_us = now_us();
        let sent_us = self.session_mut(session).await?.sent_us.take().unwrap_or(answered_us);
        self.case_log.command_answered(session.replica, session_name(session), logged_reply(&response));
        let mistake = |message: &str| Mistake { message: message.to_owned(), ..Mistake::default() };
        match response {
            PostgresResponse::Rows { rows, tree, .. } => Ok(QueryResult { rows, sent_us, answered_us, tree }),
            PostgresResponse::Error(error) if session.is_grader => {
                Err(CaseError::Lab(format!("the grader's statement: {}", error.message)))
            }
            PostgresResponse::Error(error) => {
                let elapsed = Duration::from_micros((reading_us - sent_us).unsigned_abs());
                if let Some(busy) = self.busy_machine_error(&error, session, elapsed) {
                    return Err(busy);
                }
                let Some(race) = RaceError::of(&error.code, has_rival) else {
                    return Err(self.explain_error(error, session));
                };
                Err(Violation::new(
                    race,
                    format!("{} ends without an error", describe_statement(session)),
                    truncated(&error.message),
                )
                .into())
            }
            PostgresResponse::Copy => {
                Err(CaseError::Mistake(mistake("the grader does not support COPY FROM STDIN or COPY TO STDOUT")))
            }
            PostgresResponse::TooLong => Err(CaseError::Mistake(mistake("your statement returned more than 1 MB"))),
            PostgresResponse::Closed => Err(CaseError::Crashed),
        }
    }

    /// Reads the response to the session's statement. Terminates the session on timeout.
    async fn read_response(&mut self, session: CaseSession) -> Result<PostgresResponse, CaseError> {
        let open_session = self.session_mut(session).await?;
        match timeout(GRADER_TIMEOUT, open_session.connection.response()).await {
            Ok(response) => Ok(response),
            Err(_) => Err(self.handle_timeout(session).await),
        }
    }

    /// Returns an internal error if the statement timed out only because the machine was busy.
    fn busy_machine_error(&self, error: &ServerError, session: CaseSession, elapsed: Duration) -> Option<CaseError> {
        // Check the message too: a `NOWAIT` failure has the same SQLSTATE as a lock timeout, but is not a timeout.
        let timed_out = TIMEOUT_SQLSTATES.contains(&error.code.as_str()) && error.message.contains("timeout");
        let open_session = self.sessions.get(&session).filter(|_| timed_out)?;
        let why = starvation(open_session.connection.pid(), open_session.cpu_time);
        why.or_else(|| grader_delay(elapsed, self.planned_sleep.saturating_sub(open_session.planned_sleep)))
            .map(CaseError::Lab)
    }

    async fn handle_timeout(&mut self, session: CaseSession) -> CaseError {
        let (pid, cpu_time) = match self.sessions.get(&session) {
            Some(open_session) => (open_session.connection.pid(), open_session.cpu_time),
            None => (0, None),
        };
        if let Some(why) = starvation(pid, cpu_time) {
            return CaseError::Lab(why);
        }
        // Try to end only this backend. If that fails, closing the sandbox kills the whole Postgres server.
        let ended = self.sandbox.terminate(pid).await;
        let how = if ended { "its session was ended" } else { "its whole server was killed" };
        CaseError::Mistake(Mistake {
            message: format!("your statement did not end within {} s; {how}", GRADER_TIMEOUT.as_secs()),
            still_running: Some(describe_statement(session)),
            ..Mistake::default()
        })
    }

    /// Converts a Postgres error to a message for the learner, with the line and column in the submission.
    fn explain_error(&self, error: ServerError, session: CaseSession) -> CaseError {
        let place = error.position.map(|position| line_and_column(self.submission, position));
        let timed_out = TIMEOUT_SQLSTATES.contains(&error.code.as_str());
        let message = sql_error::explain(&error.code, &truncated(&error.message), self.submission, self.tables);
        CaseError::Mistake(Mistake {
            message,
            line: place.map(|(line, _)| line),
            column: place.map(|(_, column)| column),
            still_running: timed_out.then(|| describe_statement(session)),
            code: Some(error.code),
            ..Mistake::default()
        })
    }

    /// Checks that no statement of the learner began or ended a transaction, or closed its session.
    fn check_sessions(&self) -> Result<(), CaseError> {
        let answered = self.sessions.iter().filter(|(_, open_session)| open_session.sent_us.is_none());
        for (session, open_session) in answered {
            if open_session.connection.is_closed()
                || open_session.connection.in_transaction() != open_session.in_transaction
            {
                return Err(CaseError::Mistake(Mistake {
                    message: format!(
                        "your statement must not begin or end a transaction, but did so when replica {} ran it",
                        session.replica
                    ),
                    ..Mistake::default()
                }));
            }
        }
        Ok(())
    }

    /// Runs statements in the grader's administrative connection.
    async fn run_admin_sql(&mut self, sql: &str) -> Result<(), CaseError> {
        let done = sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(self.sandbox.admin()).await;
        done.map(drop).map_err(|error| self.connection_lost(error.to_string()))
    }

    /// The changes that were committed since the last call.
    async fn take_audit_changes(&mut self) -> Result<Vec<RowChange>, CaseError> {
        let rows = sqlx::query(
            "with seen as (delete from audit.change returning seq, name, old::text as old, new::text as new) \
             select name, old, new from seen order by seq",
        );
        let rows =
            rows.fetch_all(self.sandbox.admin()).await.map_err(|error| self.connection_lost(error.to_string()))?;
        let mut changes = Vec::new();
        for row in rows {
            let parse_row =
                |name: &str| -> Option<RowMap> { serde_json::from_str(&row.try_get::<String, _>(name).ok()?).ok() };
            let change = RowChange {
                table: row.try_get("name").unwrap_or_default(),
                old: parse_row("old"),
                new: parse_row("new"),
            };
            let key = row_key(self.tables, &change.table, change.new.as_ref().or(change.old.as_ref()));
            self.case_log.row_changed(&change.table, &key, change.new.as_ref());
            self.logged_rows.insert((change.table.clone(), key), change.new.clone().unwrap_or_default());
            changes.push(change);
        }
        Ok(changes)
    }

    /// Logs the rows that the grader inserted, changed or removed.
    fn log_rows(&mut self, state: &[RowMap]) {
        let Some((table, _)) = self.tables.keys.first() else { return };
        let present: BTreeSet<String> = state.iter().map(|row| row_key(self.tables, table, Some(row))).collect();
        for ((_, key), _) in self.logged_rows.extract_if(.., |(name, key), _| name == table && !present.contains(key)) {
            self.case_log.row_changed(table, &key, None);
        }
        for row in state {
            let key = row_key(self.tables, table, Some(row));
            let logged_row = self.logged_rows.get(&((*table).to_owned(), key.clone()));
            if logged_row != Some(row) {
                self.case_log.row_changed(table, &key, Some(row));
                self.logged_rows.insert(((*table).to_owned(), key), row.clone());
            }
        }
    }

    async fn read_table(&mut self) -> Result<Vec<RowMap>, CaseError> {
        let rows = sqlx::query_scalar::<_, String>(self.tables.read).fetch_all(self.sandbox.admin()).await;
        let rows = rows.map_err(|error| self.connection_lost(error.to_string()))?;
        Ok(rows.iter().filter_map(|text| serde_json::from_str(text).ok()).collect())
    }
}

/// The value that identifies a row.
fn row_key(tables: &ExerciseTables, table: &str, row: Option<&RowMap>) -> String {
    let column = tables.keys.iter().find(|(name, _)| *name == table);
    column.zip(row).and_then(|((_, column), row)| row.get(*column)).map(plain_text).unwrap_or_default()
}

/// The wall clock in microseconds since the Unix epoch. The database runs on this machine and has the same clock.
pub fn now_us() -> i64 {
    chrono::Utc::now().timestamp_micros()
}

fn session_name(session: CaseSession) -> &'static str {
    if session.is_grader { GRADER } else { "submission" }
}

fn describe_statement(session: CaseSession) -> String {
    format!("{}'s statement", session.replica)
}
