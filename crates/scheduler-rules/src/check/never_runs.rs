//! Explains why a job never ran, or did not run again.

use domain::application::AppProblem;

use crate::history::{ClaimReply, History, JobExecution, StoreRequest};
use crate::verdict;
use crate::wording::{join_with_and, quoted, seconds};

/// Explains why judging never began.
pub(super) fn explain_never_runs(history: &History) -> String {
    let jobs = history.jobs();
    let exit = history.app_problems.iter().rfind(|(app_problem, _)| *app_problem == AppProblem::Exited);
    let down = history.down();
    let overdue = history.app_problems.iter().find(|(app_problem, _)| *app_problem == AppProblem::NotStarted);
    if jobs.is_empty()
        && down.is_empty()
        && !history.keeps_exiting()
        && let Some(request) = always_failing_request(history)
    {
        return format!(
            "The application starts, but never calls the job, and one of its requests fails each time. {}. Correct that \
             request, or the tables that `setup` creates.",
            request.in_words()
        );
    }

    match (exit, overdue) {
        (Some((_, text)), _) if history.keeps_exiting() || !down.is_empty() => {
            format!("The application does not start, or does not stay in the foreground. {text}")
        }
        (_, Some((_, text))) => text.clone(),
        _ if jobs.is_empty() && !down.is_empty() => format!(
            "The application showed no sign of life: {} neither talked to a store nor called $AEGIS_JOB_URL. It may \
             hang, or use a store of your own. If it only waits for its first tick, let it call $AEGIS_JOB_URL/ready \
             once it has started.",
            join_with_and(down)
        ),
        _ if jobs.is_empty() && history.profile.is_poller => format!(
            "The application starts, and `enqueue` has added items, but none was sent to the bank.{} Either the job \
             does not find them, or it is not set to request $AEGIS_JOB_URL/run?item=ID for each. If it polls less \
             often than every {}, write its interval as `period_s`.",
            last_activity_sentences(history),
            seconds(history.profile.period_ms() / 2)
        ),
        _ if jobs.is_empty() => format!(
            "The application starts, but never calls the job.{} Either its scheduler does not run the job, for example \
             because it never gets its lock or misreads the answer, or the job is not set to request \
             $AEGIS_JOB_URL/run every {}. A job that drains a table needs `enqueue` in aegis.toml.", last_activity_sentences(history),
            seconds(history.profile.period_ms())
        ),
        _ if !jobs.iter().any(JobExecution::has_paid) => {
            "The job begins, but never gets to its payment. /run answers with redirects, so the HTTP client must follow \
             them (curl -L) and have no timeout. Spring's RestClient and Java's HttpClient may not follow them by \
             default, so in Java, call `URI.create(url).toURL().openStream().close()`. After /begin, the job must call \
             /effect itself, or insert into aegis.payments."
                .to_owned()
        }
        _ if !jobs.iter().any(|job| job.is_complete) => {
            "The job pays, but never ends. After /effect, it must call /end.".to_owned()
        }
        _ if !down.is_empty() => format!(
            "The job runs, but {} showed no sign of life. Let each replica call $AEGIS_JOB_URL/ready once it has \
             started.",
            join_with_and(down)
        ),
        _ if history.profile.is_poller => format!(
            "The job has paid items, but then none within {} of `enqueue`. Either it has stopped, or it polls less often \
             than `period_s` says.{}",
            seconds(history.profile.period_ms()),
            last_activity_sentences(history)
        ),
        _ if !jobs.iter().any(|job| history.is_on_time(job)) => {
            "The job's `slot` is always more than a period in the past. Either the scheduler is that far behind, or the \
             job does not send the planned time of this tick, in UTC."
                .to_owned()
        }
        _ => explain_rare_runs(history),
    }
}

pub(super) fn explain_rare_runs(history: &History) -> String {
    let period = seconds(history.profile.period_ms());
    if let Some(why) = verdict::why_blocked(history) {
        return format!("The job ran, but not again although several periods of {period} passed. {why}");
    }
    format!(
        "The job ran, but not again although several periods of {period} passed. Either the schedule has stopped, \
         perhaps behind a lock that was never freed, or `period_s` is wrong, or the job has found nothing more to pay. \
         In a test, every tick needs something to pay.{}",
        last_activity_sentences(history)
    )
}

/// The latest request that the store has answered more than once, and always with an error. A refused lock is no error.
fn always_failing_request(history: &History) -> Option<&StoreRequest> {
    let is_error = |request: &StoreRequest| {
        let is_routine = request.reply.as_deref().is_some_and(|reply| reply.starts_with("NOSCRIPT "));
        request.has_failed() && !is_routine && request.claim_reply() != Some(ClaimReply::Refused)
    };

    let last = history.requests.iter().rfind(|request| is_error(request))?;
    let pattern = last.pattern();
    let answered = history.requests.iter().filter(|request| request.reply.is_some() && request.pattern() == pattern);
    let answered: Vec<_> = answered.collect();
    (answered.len() > 1 && answered.into_iter().all(is_error)).then_some(last)
}

/// The last grant, the last request and the last line of output. Each sentence begins with a space.
fn last_activity_sentences(history: &History) -> String {
    let request =
        history.requests.last().map(|last| format!(" {} last sent {}.", last.replica, last.quoted_with_reply()));
    let output = history.last_output.as_deref().map(|line| format!(" The last line of output was {}.", quoted(line)));
    let grant =
        history.requests.iter().rev().skip(1).find(|request| request.claim_reply() == Some(ClaimReply::Granted));
    let grant = grant.map(|request| format!(" {} sent {}.", request.replica, request.quoted_with_reply()));
    grant.into_iter().chain(request).chain(output).collect()
}
