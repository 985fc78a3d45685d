//! Puts a finding into words: where the fault struck, what followed, how locks avoid it, and the commands around it.

use locks::action::Direction;
use locks::promise::Promise;

use crate::judge::{Breach, Part, Symptom};
use crate::plan::{Fault, Moment, Place, Play, Strike, Trial, Workload};
use crate::transcript::{Message, NEVER, Transcript};

/// The most lines of an excerpt. A longer one loses its middle.
const MAX_LINES: usize = 12;
const MAX_WORD: usize = 28;
const MAX_WORDS: usize = 8;

/// How far B had come with the lock before a late message arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rival {
    Stuck,
    Asked,
    Got,
}

impl Trial {
    /// Says what the run does, without a full stop.
    pub fn title(&self) -> String {
        self.story(Rival::Asked)
    }

    fn story(&self, rival: Rival) -> String {
        let text = match &self.play {
            Play::Struck(strike) => strike.story(rival),
            Play::Healthy(Workload::Hold) => "Without any fault, A acquired, renewed and released the lock".to_owned(),
            Play::Healthy(Workload::Wait) => "Without any fault, A waited for longer than a lease".to_owned(),
            Play::Healthy(Workload::GiveUp) => {
                "Without any fault, A waited for B with a limit of one second".to_owned()
            }
            Play::Healthy(Workload::Inherit) => "B was killed while A waited for its lock".to_owned(),
        };
        let mut letters = text.chars();
        letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
    }

    /// Names the place and the consequence in one sentence.
    pub fn sentence(&self, breach: &Breach) -> String {
        let rival = match breach.symptom {
            Symptom::WaitsInStore => Rival::Stuck,
            symptom if breach.other == "B" && symptom.promise() != Promise::Freed => Rival::Got,
            _ => Rival::Asked,
        };
        format!("{}, and {}.", self.story(rival), breach.consequence())
    }

    /// Orders the trials that show one cause. The first explains it best: it has no fault, or strikes the faulty call
    /// itself, in the plainest way and with the fewest steps.
    pub fn rank(&self, breach: &Breach) -> impl Ord + use<> {
        let strike = self.strike();
        let is_elsewhere = strike.is_some_and(|strike| strike.moment.part().is_some_and(|part| part != breach.part));
        // A first acquire has fewer steps, but it would suggest that later ones are free of the bug.
        let manner = strike.map(|strike| (strike.splits_call(), strike.moment == Moment::FirstAcquire));
        (is_elsewhere, manner, self.steps().len(), strike.map(|strike| strike.fault))
    }

    /// Says how locks usually avoid the bug.
    pub fn remedy(&self, breach: &Breach) -> String {
        breach.remedy_after(self.strike())
    }
}

impl Moment {
    fn part(self) -> Option<Part> {
        match self {
            Moment::FirstAcquire | Moment::Acquire | Moment::Wait | Moment::GiveUp | Moment::Waiting => {
                Some(Part::Acquire)
            }
            Moment::Renew | Moment::LaterRenew | Moment::OwnRenewal => Some(Part::Renew),
            Moment::Release => Some(Part::Release),
            Moment::Holding => None,
        }
    }

    fn words(self) -> &'static str {
        match self {
            Moment::FirstAcquire => "A's first acquire",
            Moment::Acquire => "A's acquire",
            Moment::Renew => "A's renew",
            Moment::LaterRenew => "A's fourth renew",
            Moment::OwnRenewal => "A's own renewals",
            Moment::Release => "A's release",
            Moment::Wait | Moment::GiveUp | Moment::Waiting => "A's wait for the lock",
            Moment::Holding => "A's hold",
        }
    }
}

impl Strike {
    /// Whether the fault falls between two requests of one call.
    fn splits_call(&self) -> bool {
        let is_loop = matches!(self.moment, Moment::Wait | Moment::GiveUp | Moment::OwnRenewal);
        let comes_after = self.fault.holds() == Direction::Reply;
        self.place
            .as_ref()
            .is_some_and(|place| !is_loop && if comes_after { place.nth < place.of } else { place.nth > 1 })
    }

    fn cancels(&self) -> bool {
        matches!(self.fault, Fault::CancelBefore | Fault::CancelAfter)
    }

    fn story(&self, rival: Rival) -> String {
        let Some(Place { nth, command, .. }) = &self.place else { return self.quiet_story(rival).to_owned() };
        let nodes = if self.is_subset { format!(" on {} of the five nodes", self.links.len()) } else { String::new() };
        let request = format!("request {nth} of {} (`{command}`){nodes}", self.moment.words());
        let is_stuck = rival == Rival::Stuck;
        let rival = if rival == Rival::Got { "got" } else { "asked for" };
        match (self.fault, self.moment) {
            (Fault::LateRequest | Fault::PasserBy, _) if is_stuck => format!("{request} was held up"),
            (Fault::SlowReply, _) if is_stuck => format!("the reply to {request} was held up"),
            (Fault::Kill, _) => format!("A was killed after {request}"),
            (Fault::LateRequest, Moment::Wait | Moment::GiveUp) => format!("{request} arrived after B had released"),
            (Fault::LateRequest, _) => format!("{request} arrived after B had {rival} the lock"),
            (Fault::PasserBy, _) => format!("{request} arrived after B had come and gone"),
            (Fault::SlowReply, Moment::OwnRenewal) => format!("the reply to {request} came during A's release"),
            (Fault::SlowReply, _) => format!("the reply to {request} came after B had {rival} the lock"),
            (Fault::LostReply, _) => format!("the connection was reset after {request}"),
            (Fault::LostReplyAndRetry, _) => format!("A tried again after the reply to {request} was lost"),
            (Fault::LostRequest, _) => format!("the connection was reset before {request} arrived"),
            (Fault::ScriptsForgotten, _) => format!("Redis forgot its scripts before {request}"),
            (Fault::CancelBefore, _) => format!("the call was cancelled before {request} arrived"),
            (Fault::CancelAfter, _) => format!("the call was cancelled after {request}"),
        }
    }

    fn quiet_story(&self, rival: Rival) -> &'static str {
        match (self.fault, self.moment) {
            _ if rival == Rival::Stuck => "A was cut off",
            (_, Moment::Waiting) => "A was cut off for a lease while it waited",
            (Fault::Kill, _) => "A was killed after it had held the lock for a while",
            (Fault::LateRequest, _) => "A was cut off until its lease was over",
            (Fault::PasserBy, _) => "A was cut off until B had come and gone",
            (Fault::ScriptsForgotten, _) => "Redis forgot its scripts while A held the lock",
            _ => "A's connection was reset while it held the lock",
        }
    }
}

impl Breach {
    /// Like [`Trial::remedy`], for a log whose trial is not known.
    pub fn remedy(&self) -> String {
        self.remedy_after(None)
    }

    fn remedy_after(&self, strike: Option<&Strike>) -> String {
        let in_culprit = strike.filter(|strike| strike.moment.part() == Some(self.part));
        let is_split = in_culprit.is_some_and(Strike::splits_call);
        let remedy = match (self.symptom, self.part) {
            (Symptom::TwoHolders | Symptom::RenewsLostLock, _) if strike.is_some_and(|strike| strike.is_subset) => {
                "Count the nodes that said yes, and go on only with more than half of all nodes: three of five."
            }
            (Symptom::RenewsLostLock | Symptom::RenewalDoesNotLast | Symptom::SilentLoss, _)
                if strike.is_some_and(|strike| matches!(strike.fault, Fault::LostReply | Fault::LostRequest)) =>
            {
                "A lock that lives in a session ends with it. After a reconnect, ask the store who holds the lock, and \
                 report it as lost unless that is still you."
            }
            (Symptom::TwoHolders, _) if strike.is_some_and(|strike| strike.fault == Fault::LostReplyAndRetry) => {
                "If an acquire finds the token of its own earlier try, it must set the expiry anew before it answers. \
                 Or use a fresh token for each try."
            }
            (Symptom::TwoHolders, _) => {
                "Check and take the lock in one atomic step, such as SET NX or an UPDATE with a condition, and make \
                 sure that the expiry is as long as the lease."
            }
            (Symptom::FreesOthersLock, Part::Release) => "Compare the token and delete in one script or statement.",
            (Symptom::FreesOthersLock | Symptom::RenewsLostLock, Part::Renew) => {
                "Compare the token and extend in one script or statement. If the lock is gone, report it as lost, and \
                 do not take it again."
            }
            (Symptom::FreesOthersLock | Symptom::RenewsLostLock, _) => {
                "When an acquire fails or gives up, remove only what carries its own token. A waiter must check again \
                 who holds the lock whenever it is woken."
            }
            (Symptom::RenewalLetsGo, _) => {
                "When a renewal fails, leave the lock in the store and tell the caller. Its work relies on the old lease \
                 until then."
            }
            (Symptom::RenewalDoesNotLast, _) => {
                "Let each renewal set the expiry to a whole lease from now, in the unit that the store expects."
            }
            (Symptom::LateDeadline, _) => "Read the clock before the request is sent, and count the lease from there.",
            (Symptom::ExpiredOnArrival, _) => "Count the lease from the try that got the lock, not from the first try.",
            (Symptom::SilentLoss, _) => {
                "Let a renewal extend the lock only if it still has your token, and never take a lock again that has \
                 gone. If it is gone, stop renewing and tell the caller."
            }
            (Symptom::NotReleased, _) if in_culprit.is_some_and(Strike::cancels) => {
                "Keep the token until the store has answered the release, so that a cancelled release can be repeated."
            }
            (Symptom::NotReleased, _) => {
                "Delete the lock on every node before release returns, and stop renewing first."
            }
            (Symptom::DoesNotExpire, Part::Acquire) if is_split => {
                "Take the lock and set its expiry in one command, such as SET with NX and PX."
            }
            (Symptom::DoesNotExpire, Part::Renew) => {
                "Let a renewal set the expiry to one lease from now, in the unit that the store expects. It must not \
                 add to the time that is left."
            }
            (Symptom::DoesNotExpire, _) => {
                "Give everything that acquire writes an expiry of one lease, in the unit that the store expects, or tie \
                 it to the session, like an ephemeral node."
            }
            (Symptom::KeptAfterFailure, _) => "Stop the renewals on every way out of a call, also after an error.",
            (Symptom::StillSends, _) => "Stop the renewals before the release, and wait for one that is under way.",
            (Symptom::FalseLoss, _) => "Ignore the result of a renewal that was under way when the release began.",
            (Symptom::Oversleeps, _) => {
                "Subscribe before the last look at the lock, and look again after a reconnect and when the holder's \
                 lease ends."
            }
            (Symptom::Overwaits, _) => "Compare the time with the caller's limit after every try, and give up then.",
            (Symptom::WaitsInStore, _) => {
                "An open transaction keeps its row locks, whatever the lease says. Change the lock in one statement \
                 that commits by itself, or set lock_timeout and idle_in_transaction_session_timeout."
            }
            (Symptom::MissesScripts, _) => {
                "When Redis answers NOSCRIPT, send the script again with EVAL or SCRIPT LOAD."
            }
            (Symptom::RefusedForGood, _) => {
                "Reset the client's own state when a call fails, and do not report a broken connection as a busy lock."
            }
            (Symptom::Hangs, _) => {
                "Fail the requests of a connection that has closed, and give each request a timeout."
            }
            (Symptom::Crashes, _) => {
                "Catch the errors of the store's client. In the adapter, answer them with {\"error\":\"text\"}."
            }
        };
        let is_about_atomicity = matches!(
            self.symptom,
            Symptom::TwoHolders | Symptom::FreesOthersLock | Symptom::RenewsLostLock | Symptom::DoesNotExpire
        );
        match in_culprit.and_then(|strike| strike.place.as_ref()).filter(|_| is_split && is_about_atomicity) {
            Some(Place { of, .. }) => format!("The {} takes {of} requests. {remedy}", self.part.name()),
            None => remedy.to_owned(),
        }
    }

    /// What went wrong, as the second half of a sentence.
    pub fn consequence(&self) -> String {
        let Breach { replica, other, .. } = self;
        let part = self.part.name();
        match self.symptom {
            Symptom::TwoHolders => format!("{replica} was granted the lock while {other} held it"),
            Symptom::RenewalLetsGo => format!("the failing renew let {other} in before it had told {replica}"),
            Symptom::FreesOthersLock => format!("{replica}'s {part} freed {other}'s lock"),
            Symptom::RenewsLostLock => format!("{replica}'s renew answered \"held\" although {other} had got the lock"),
            Symptom::RenewalDoesNotLast => {
                format!("{other} got the lock although {replica}'s renew had just answered \"held\"")
            }
            Symptom::LateDeadline => format!("{replica}'s {part} called the lock valid while {other} held it"),
            Symptom::ExpiredOnArrival => format!("{replica}'s grant had already expired when it arrived"),
            Symptom::SilentLoss => format!("{replica} never reported the lock as lost, although {other} had got it"),
            Symptom::NotReleased => format!("the lock was still taken after {replica}'s release had returned"),
            Symptom::DoesNotExpire => format!("the lock outlived the lease that {replica}'s {part} had asked for"),
            Symptom::KeptAfterFailure => format!("{replica} went on renewing the lock after its {part} had failed"),
            Symptom::StillSends => format!("{replica} still sent requests for the lock after its release"),
            Symptom::FalseLoss => format!("{replica} reported the lock as lost after it had released it"),
            Symptom::Oversleeps => format!("{replica} slept on for seconds although the lock was free"),
            Symptom::Overwaits => format!("{replica}'s acquire went on waiting long after wait_ms had passed"),
            Symptom::WaitsInStore => format!("{other}'s call waited for {replica} inside Postgres, far past its limit"),
            Symptom::MissesScripts => format!("{replica} kept failing with NOSCRIPT, although the lock was free"),
            Symptom::RefusedForGood => format!("{replica} was refused the free lock again and again"),
            Symptom::Hangs => format!("{replica}'s {part} never returned, although its link was healthy again"),
            Symptom::Crashes => format!("{replica}'s adapter exited or broke the protocol"),
        }
    }

    /// The requests and answers that led to the breach, one per line, in the order in which the store saw them.
    pub fn excerpt(&self, transcript: &Transcript) -> Vec<String> {
        let held = transcript.messages.iter().find(|message| message.held.is_some());
        let from_us = held.map_or(self.from_us, |message| message.at_us.min(self.from_us));
        // If the breach is a wait, a reply that came after it would hide what it waited for.
        let is_wait = matches!(self.symptom, Symptom::WaitsInStore | Symptom::Overwaits | Symptom::Hangs);
        let mut lines = lines(transcript, if is_wait { self.at_us } else { NEVER });
        lines.retain(|line| (from_us..=self.at_us).contains(&line.at_us));
        lines.sort_by_key(|line| line.at_us);
        // A polling loop, or one request to several nodes, is shown once.
        lines.dedup_by(|later, earlier| later.gist == earlier.gist);
        let mut texts: Vec<String> = lines.into_iter().map(|line| line.text).collect();
        if texts.len() > MAX_LINES {
            texts.splice(MAX_LINES / 2..texts.len() - MAX_LINES / 2, ["…".to_owned()]);
        }
        texts
    }
}

struct Line {
    at_us: u64,
    /// The line without the parts that vary between repetitions.
    gist: String,
    text: String,
}

fn lines(transcript: &Transcript, until_us: u64) -> Vec<Line> {
    let line = |at_us, text: String| Line { at_us, gist: text.clone(), text };
    let mut lines: Vec<Line> = transcript.messages.iter().map(|message| request_line(message, until_us)).collect();
    for call in &transcript.calls {
        let name = call.request.name();
        lines.extend(
            call.answer.iter().map(|answer| line(answer.at_us, format!("{} {name}: {}", call.replica, answer.line))),
        );
    }
    for (marks, what) in [
        (&transcript.deaths, "dies"),
        (&transcript.resets, "loses its connection"),
        (&transcript.losses, "reports: lost"),
    ] {
        lines.extend(marks.iter().map(|mark| line(mark.at_us, format!("{} {what}", mark.replica))));
    }
    lines.extend(transcript.flushes.iter().map(|at_us| line(*at_us, "Redis forgets its scripts".to_owned())));
    lines
}

/// Shows the reply only if it had come by `until_us`.
fn request_line(message: &Message, until_us: u64) -> Line {
    let reply = message.reply.as_ref().filter(|(at_us, _)| *at_us <= until_us);
    let (replied_us, reply) = reply.map_or((message.at_us, "no reply"), |(at_us, text)| (*at_us, text));
    let (at_us, note) = match message.held {
        Some(Direction::Request) => (replied_us, "  (held back)"),
        Some(Direction::Reply) => (message.at_us, "  (reply held back)"),
        None => (message.at_us, ""),
    };
    Line {
        at_us,
        gist: format!("{} {} {reply}{note}", message.replica, message.command()),
        text: format!("{}   {} → {}{note}", message.replica, brief(&message.text), brief(reply)),
    }
}

/// Shortens long tokens, and leaves out the middle of a script or a statement.
fn brief(text: &str) -> String {
    let short = |word: &str| match word.chars().count() > MAX_WORD {
        true => word.chars().take(8).chain(['…']).collect(),
        false => word.to_owned(),
    };
    let mut words: Vec<String> = text.split(' ').map(short).collect();
    if words.len() > MAX_WORDS {
        words.splice(MAX_WORDS / 2..words.len() - MAX_WORDS / 2, ["…".to_owned()]);
    }
    words.join(" ")
}
