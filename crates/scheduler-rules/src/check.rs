//! Finds what is wrong with an application's set-up. A set-up with such a flaw would get a verdict that means nothing.
//! Where a bug of the scheduler would look the same, the message names both explanations.

mod never_runs;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use domain::application::{AppProblem, Profile, Store, StoreSet, TickNaming, Trial};
use domain::event::EndReason;

use self::never_runs::{explain_never_runs, explain_rare_runs};
use crate::history::{ClaimReply, History, JobExecution, StoreRequest};
use crate::items::TickItems;
use crate::load;
use crate::wording::{join_with_and, seconds};

/// A `slot` this long before the run is no backlog. Time zones differ by half an hour or more.
const WRONG_TIME_ZONE_MS: i64 = 25 * 60_000;

/// Describes the first flaw that the run shows, with its remedy.
pub fn flaw(history: &History) -> Option<String> {
    if history.judge.lab_failure().is_some() {
        return None;
    }
    if let Some((_, text)) = history.app_problems.iter().find(|(app_problem, _)| app_problem.invalidates_run()) {
        return Some(text.clone());
    }
    if history.bypasses_links() {
        return Some(explain_bypassed_links(history));
    }
    // A run that was disturbed or broken off says nothing about what the application fails to do.
    if history.lab_problem.is_some() || matches!(history.ended, None | Some(EndReason::Interrupted)) {
        return None;
    }
    if let Some(failure) = history.problem_text(AppProblem::EnqueueFailed)
        && (history.enqueued.is_empty() || history.trial == Trial::Healthy)
    {
        return Some(failure);
    }
    if always_refused(history).is_some() {
        return None;
    }
    let Some(judging_began_ms) = history.judging_began_ms() else { return Some(explain_never_runs(history)) };
    if let Some(flaw) = wrong_time_zone_flaw(history) {
        return Some(flaw);
    }
    if history.trial != Trial::Healthy {
        return None;
    }
    if history.profile.is_poller {
        return history.problem_text(AppProblem::KeyReused);
    }
    let period_flaw = wrong_period_flaw(history, judging_began_ms).filter(|_| period_under_load(history).is_none());
    history
        .problem_text(AppProblem::KeyReused)
        .or_else(|| constant_key_flaw(history))
        .or_else(|| always_early_flaw(history))
        .or(period_flaw)
}

/// The requests for a lock that kept a job from ever running.
pub(crate) struct Refusals<'a> {
    pub refused: Vec<&'a StoreRequest>,
    /// The last renewal of a process that kept the lock all the time.
    pub holder: Option<&'a StoreRequest>,
}

/// The refusals of a healthy run in which no job began, if a timer asked for a lock once in each period and never got it,
/// or if one process kept the lock from all others. That is a finding, and no flaw.
pub(crate) fn always_refused(history: &History) -> Option<Refusals<'_>> {
    let is_over = matches!(history.ended, Some(EndReason::Done | EndReason::Inconclusive)) && !history.is_spoiled();
    if history.trial != Trial::Healthy || !is_over || !history.jobs().is_empty() {
        return None;
    }
    let is_refused = |request: &&StoreRequest| request.claim_reply() == Some(ClaimReply::Refused);
    let last = history.requests.iter().rfind(is_refused)?;
    let pattern = last.pattern();
    let answered = history.requests.iter().filter(|request| request.reply.is_some() && !request.has_failed());
    let (refused, granted): (Vec<_>, Vec<_>) =
        answered.filter(|request| request.pattern() == pattern).partition(is_refused);

    let is_finding = if granted.is_empty() {
        // A poller's claim that finds no row looks like a refusal.
        comes_every_period(history, last) && !history.profile.is_poller
    } else {
        is_kept_by_one_process(history, &granted) && refused.len() > 2
    };
    is_finding.then(|| Refusals { holder: granted.last().copied(), refused })
}

/// Whether these grants are renewals until the end of the run. Claims of single ticks come once in a period, and differ.
fn is_kept_by_one_process(history: &History, granted: &[&StoreRequest]) -> bool {
    let [first, _, .., last] = granted else { return false };
    let period_ms = history.profile.period_ms();

    let is_frequent = granted.windows(2).all(|pair| pair[1].at_ms - pair[0].at_ms < period_ms * 3 / 4);
    let are_renewals = is_frequent || granted.iter().all(|grant| grant.text == first.text);
    let has_one_holder = granted.iter().all(|grant| grant.replica == first.replica);
    are_renewals && has_one_holder && history.now_ms - last.at_ms < 2 * period_ms
}

/// A request for a lock in a period without a job, which the store refused although it had granted an earlier one.
fn refusal_by_leftover_lock(history: &History) -> Option<&StoreRequest> {
    let half_ms = history.profile.period_ms() / 2;
    let jobs = history.jobs();
    let refused = history.requests_in(jobs.first()?.began_ms..history.now_ms - half_ms).find(|request| {
        request.claim_reply() == Some(ClaimReply::Refused)
            && jobs.iter().all(|job| (job.began_ms - request.at_ms).abs() > half_ms)
    })?;
    let was_granted =
        |request: &StoreRequest| request.claim_reply() == Some(ClaimReply::Granted) && request.is_same_kind_as(refused);
    (history.requests_in(..refused.at_ms).any(was_granted) && comes_every_period(history, refused)).then_some(refused)
}

/// Tells the request of a timer from that of a poll.
fn comes_every_period(history: &History, request: &StoreRequest) -> bool {
    let period_ms = history.profile.period_ms();
    let similar_requests =
        history.requests.iter().filter(|other| other.replica == request.replica && other.is_same_kind_as(request));
    let mut similar_requests: Vec<&StoreRequest> = similar_requests.collect();
    // One try may consist of an insert and an update.
    similar_requests
        .dedup_by(|later, earlier| later.at_ms - earlier.at_ms < period_ms / 4 && later.pattern() != earlier.pattern());
    let times_ms: Vec<i64> = similar_requests.iter().map(|other| other.at_ms).collect();
    times_ms.len() > 2 && times_ms.windows(2).all(|pair| (pair[1] - pair[0] - period_ms).abs() < period_ms / 4)
}

/// Says so if the job did not keep its period in the healthy run, but the load may be to blame.
pub(crate) fn period_under_load(history: &History) -> Option<String> {
    let judging_began_ms =
        history.judging_began_ms().filter(|_| history.trial == Trial::Healthy && !history.profile.is_poller)?;
    let load = load::starvation(history, judging_began_ms, history.now_ms)?;
    wrong_period_flaw(history, judging_began_ms).map(|_| format!("The job did not keep to `period_s`. {load}"))
}

/// Lists what the run has shown to work.
pub fn passed(history: &History) -> Vec<String> {
    let jobs = history.jobs();
    let profile = &history.profile;
    let Some(job) = jobs.iter().find(|job| job.is_complete) else { return Vec::new() };
    let mut lines = vec!["The application starts, and its job calls the bank.".to_owned()];
    let used = used_stores(history);
    if !used.is_empty() && !history.bypasses_links() {
        lines.push(format!("It reaches {} through the lab's links.", store_names(used)));
    }
    if profile.is_poller {
        lines.push("It pays the items that `enqueue` adds.".to_owned());
        return lines;
    }
    if history.ended == Some(EndReason::Done) && flaw(history).is_none() {
        lines.push(format!("The job runs every {}.", seconds(profile.period_ms())));
    }
    match job.naming {
        TickNaming::Slot { .. } => lines.push("The job names its tick with `slot`.".to_owned()),
        TickNaming::Key => lines.push("The job names its tick with `key`.".to_owned()),
        TickNaming::Arrival => {}
    }
    let due_count = TickItems::of(history).due.len();
    if due_count > 1 && history.due_items.is_empty() {
        lines.push(format!("Every tick pays the same {due_count} items, so they are expected under the faults too."));
    }
    lines
}

/// What the healthy run shows that makes the results worth less than they seem.
pub fn warnings(history: &History) -> Vec<String> {
    let is_warning =
        |app_problem: &AppProblem| matches!(app_problem, AppProblem::OutsideConnection | AppProblem::SharesSomething);
    let seen = history.app_problems.iter().filter(|(app_problem, _)| is_warning(app_problem));
    let mut warnings: Vec<String> = seen.map(|(_, text)| text.clone()).collect();
    if history.bypasses_links() {
        return warnings;
    }
    let declared = history.profile.store;
    let used = used_stores(history);
    let undeclared: StoreSet = used.iter().filter(|store| !declared.contains(*store)).collect();
    if !undeclared.is_empty() {
        warnings.push(format!(
            "The application uses {0}, but `store` does not name it, so no fault restarts, empties or fails over {0}. \
             Write {1}.",
            store_names(undeclared),
            as_setting(declared.iter().chain(used.iter()).collect())
        ));
    }
    let unused: StoreSet = declared.iter().filter(|store| !used.contains(*store)).collect();
    if !unused.is_empty() && history.ended == Some(EndReason::Done) {
        warnings.push(format!(
            "No request reached {}, although `store` names it. The application may be using one of your own. Let it \
             take the address from {}.",
            store_names(unused),
            address_variables(unused)
        ));
    }
    warnings
}

/// The text of [`AppProblem::OutsideConnection`].
pub fn outside_connection(replica: &str, peer: SocketAddr) -> String {
    format!(
        "{replica} has a connection to {peer} that bypasses the lab's links, so no fault hits it. If that is a store of \
         your own, the test writes to it. Let the application take each store's address from the environment."
    )
}

/// The text of [`AppProblem::SharesSomething`].
pub fn shares_something(profile: &Profile) -> String {
    let although =
        if profile.store.is_empty() { "they have no store" } else { "they sent no request to the lab's stores" };
    format!(
        "The replicas agreed on who runs each tick, although {although}. They seem to share something outside the lab, \
         which no fault hits. If it is a file, replicas on different machines will each run the job. If it is a store of \
         your own, use DATABASE_URL or REDIS_URL instead, or let the lab start it with [other_store]."
    )
}

/// Whether jobs have run, and no two replicas have run the same one.
pub fn replicas_agree(history: &History) -> bool {
    let jobs = history.jobs();
    let due: BTreeSet<_> = jobs.iter().map(|job| (job.tick_ms, job.item)).collect();
    let taken: BTreeSet<_> = jobs.iter().map(|job| (job.tick_ms, job.item, job.replica)).collect();
    !due.is_empty() && due.len() == taken.len()
}

fn used_stores(history: &History) -> StoreSet {
    let is_used = |store: &Store| store.endpoint().is_some_and(|endpoint| history.stores_used.contains(&endpoint));
    Store::ALL.into_iter().filter(is_used).collect()
}

fn store_names(stores: StoreSet) -> String {
    join_with_and(stores.iter().map(|store| if store == Store::Other { "the other store" } else { store.name() }))
}

fn as_setting(stores: StoreSet) -> String {
    match stores.iter().map(Store::name).collect::<Vec<_>>().as_slice() {
        [name] => format!("store = {name:?}"),
        names => format!("store = {names:?}"),
    }
}

fn address_variables(stores: StoreSet) -> String {
    join_with_and(stores.iter().filter_map(|store| match store {
        Store::Postgres => Some("DATABASE_URL or JDBC_DATABASE_URL"),
        Store::Redis => Some("REDIS_URL"),
        Store::Other => Some(crate::manifest::STORE_PORT),
        Store::None => None,
    }))
}

fn explain_bypassed_links(history: &History) -> String {
    let used = used_stores(history);
    let unused: StoreSet = history.profile.store.iter().filter(|store| !used.contains(*store)).collect();
    if !used.is_empty() {
        return format!(
            "The application talks to {}, but not to {}. Write {}.",
            store_names(used),
            store_names(unused),
            as_setting(used)
        );
    }
    format!(
        "The job ran, but no request reached {} through the lab's links, so no fault would hit it. The application \
         may be using a store of your own. Let it take its address from {}, or write store = \"none\".",
        store_names(unused),
        address_variables(unused)
    )
}

/// The strikes would aim at moments at which nothing happens.
fn always_early_flaw(history: &History) -> Option<String> {
    let least_ms = history.jobs().iter().map(JobExecution::early_ms).min()?;
    (least_ms > history.profile.period_ms() / 2).then(|| format!(
"Every job began at least {} before the time in its `slot`. Either the scheduler runs the job that early, or \
             the job sends the time of the next tick.", seconds(least_ms)))
}

/// A replica with another time zone names other ticks, which would hide that it repeats them.
fn wrong_time_zone_flaw(history: &History) -> Option<String> {
    let jobs = history.jobs();
    let job = jobs.iter().find(|job| job_time_ms(job) < history.wall_ms(0) - WRONG_TIME_ZONE_MS)?;
    Some(format!(
        "{} sent a `slot` that lay {} in the past, long before this run began. Either the scheduler ran a tick that \
         old, or the job sends a local time. Send the planned time in UTC, or with its time zone.",
        job.replica,
        seconds(job.began_ms - job_time_ms(job))
    ))
}

fn constant_key_flaw(history: &History) -> Option<String> {
    let jobs = history.jobs();
    let (first, last) = (jobs.first()?, jobs.last()?);
    let is_constant = jobs.iter().all(|job| job.naming == TickNaming::Key && job.tick_ms == first.tick_ms);
    (is_constant && last.began_ms - first.began_ms > history.profile.period_ms() * 3 / 2).then(|| {
        "Every job sends the same `key`, so they all count as one tick. Either the scheduler runs one tick again and \
         again, or the `key` is constant. Send an id that only the retries of a tick share."
            .to_owned()
    })
}

/// The planned time of a job if it sends one, and else the time of its call.
fn job_time_ms(job: &JobExecution) -> i64 {
    match job.naming {
        TickNaming::Slot { given_ms } => given_ms,
        TickNaming::Key | TickNaming::Arrival => job.began_ms,
    }
}

/// The intervals between the jobs. Jobs that follow each other within `same_tick_ms` count as one.
fn intervals_ms<'a>(jobs: impl Iterator<Item = &'a JobExecution<'a>>, same_tick_ms: i64) -> Vec<i64> {
    let mut times: Vec<i64> = jobs.map(job_time_ms).collect();
    times.sort_unstable();
    times.dedup_by(|later, earlier| *later - *earlier < same_tick_ms);
    times.windows(2).map(|pair| pair[1] - pair[0]).collect()
}

/// Items may be paid one after the other, or less often than every tick. So one that keeps the period is enough.
fn wrong_period_flaw(history: &History, judging_began_ms: i64) -> Option<String> {
    if refusal_by_leftover_lock(history).is_some() {
        return None;
    }
    let mut jobs = history.jobs();
    let mut jobs_by_item: BTreeMap<Option<&str>, Vec<JobExecution>> = BTreeMap::new();
    for job in &jobs {
        jobs_by_item.entry(job.item).or_default().push(job.clone());
    }
    let item_count = jobs_by_item.len();
    let mut series: Vec<Vec<JobExecution>> = jobs_by_item.into_values().collect();
    if series.len() > 1 {
        series.retain(|jobs| jobs.len() > 1);
        // If no item comes again, as with invoice numbers, the first job of each tick stands for that tick.
        if series.len() < item_count {
            jobs.dedup_by_key(|job| job.tick_ms);
            series.push(jobs);
        }
    }
    let flaws: Option<Vec<String>> =
        series.iter().map(|jobs| wrong_period_in_series(history, jobs, judging_began_ms)).collect();
    flaws?.into_iter().next()
}

/// Describes the flaw if the intervals between these jobs are shorter or longer than `period_s`, or drift.
fn wrong_period_in_series(history: &History, all_jobs: &[JobExecution], judging_began_ms: i64) -> Option<String> {
    let profile = &history.profile;
    let period_ms = profile.period_ms();
    let same_tick_ms = (period_ms / 4).min(900);
    // The job that completed the start counts too.
    let first = all_jobs.iter().rposition(|job| job.began_ms < judging_began_ms)?;
    let jobs = &all_jobs[first..];
    let all_intervals_ms = intervals_ms(jobs.iter(), same_tick_ms);
    let Some(shortest_ms) = all_intervals_ms.iter().copied().min() else { return Some(explain_rare_runs(history)) };

    // The first job may make up for a tick that was missed before the start, and the next tick may follow at once.
    let jobs = if all_intervals_ms.len() > 1 { &jobs[1..] } else { jobs };
    let steady_intervals_ms = intervals_ms(jobs.iter(), same_tick_ms);
    let mean_ms = steady_intervals_ms.iter().sum::<i64>() / steady_intervals_ms.len().max(1) as i64;
    // Replicas that do not coordinate also cause short intervals, but each of them keeps the period.
    let runs_too_often = |job: &JobExecution| {
        let own = jobs.iter().filter(|other| other.replica == job.replica);
        intervals_ms(own, same_tick_ms).iter().any(|ms| *ms < period_ms * 3 / 4)
    };
    let are_planned =
        jobs.iter().all(|job| matches!(job.naming, TickNaming::Slot { given_ms } if given_ms % 1000 == 0));
    let is_much_shorter =
        mean_ms < period_ms * 3 / 4 && ((are_planned && profile.is_aligned) || jobs.iter().any(runs_too_often));
    // Planned times are exact, so even a small difference is real if it repeats.
    let is_exact = are_planned
        && profile.is_aligned
        && steady_intervals_ms.len() > 1
        && steady_intervals_ms.iter().all(|ms| *ms == mean_ms);
    // The times of calls vary, so they must be even. Replicas that take turns would cause half the period, or less.
    let is_even =
        steady_intervals_ms.len() > 1 && steady_intervals_ms.iter().all(|ms| (ms - mean_ms).abs() <= period_ms / 50);
    let is_a_little_shorter = is_even && (period_ms * 3 / 5..=period_ms * 9 / 10).contains(&mean_ms);
    let is_shorter = is_much_shorter || is_a_little_shorter || (is_exact && mean_ms < period_ms);
    if is_shorter || shortest_ms > period_ms * 7 / 5 {
        let (real, declared) = (seconds(if is_shorter { mean_ms } else { shortest_ms }), profile.period_s);
        let remedy = if is_shorter && mean_ms < period_ms * 3 / 5 && !(are_planned && profile.is_aligned) {
            "Either one of them is wrong, or the scheduler runs each tick twice or more. If the job sends the planned \
             time of its tick as `slot`, the test can tell."
        } else if is_shorter {
            "Either one of them is set wrongly, or the scheduler runs the job too often."
        } else {
            "Either one of them is set wrongly, or the scheduler leaves out ticks."
        };
        let for_pollers = if history.names_items() { " If it drains a table or a queue, use `enqueue`." } else { "" };
        return Some(format!("The job runs about every {real}, but `period_s` is {declared}. {remedy}{for_pollers}"));
    }
    let drifts =
        profile.is_aligned && all_intervals_ms.len() > 1 && shortest_ms > period_ms + profile.work_ms() * 3 / 4;
    drifts.then(|| {
        format!(
            "The job runs about every {}, but `period_s` is {}. If it has a cron expression with that period, the \
             scheduler falls behind, which is a bug. If it is meant to count from its previous run, as with fixedDelay, \
             write aligned = false.", seconds(shortest_ms), profile.period_s
        )
    })
}
