//! The lab's first view: one job on two replicas, five strategies and four faults, on the stage. Everything else is in
//! the full lab, which shows the same run.

use film::Bank;
use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::theatre::remote::{Poll, Remote};
use crate::theatre::screening::{RunStatus, Screening, screening};
use crate::ui::icons::Icon;
use crate::ui::root::Root;

pub(crate) const ROOT: Root<SimpleLab> = Root { id: "simple-lab", view: page };

const TICK_PATH: &str = "/lab/tick";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SimpleLab {
    /// Each strategy's name and title.
    pub strategies: Vec<(String, String)>,
    pub faults: Vec<FaultButton>,
    pub strategy: String,
    /// The fault of the tick on the stage. Empty if it has none.
    pub fault: String,
    pub screening: Screening,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultButton {
    pub name: String,
    pub icon: String,
    pub title: String,
    pub detail: String,
}

/// A page that is in line keeps its place by asking for its tick again.
fn poll(lab: &SimpleLab) -> Option<Poll> {
    let status = &lab.screening.status;
    let fields = [("strategy", &lab.strategy), ("fault", &lab.fault)].map(|(name, value)| (name.into(), value.clone()));
    Some(Poll { after_ms: status.poll_ms()?, form: matches!(status, RunStatus::InLine(_)).then(|| fields.into()) })
}

fn page(lab: SimpleLab) -> AnyView {
    let (strategies, faults) = (lab.strategies.clone(), lab.faults.clone());
    let lab = RwSignal::new(lab);
    let remote = Remote::new(TICK_PATH, "/api/lab/tick");
    remote.connect(move |new, _| lab.set(new), move || poll(&lab.read()));
    let strategy = move || lab.read().strategy.clone();
    let has_lock = Signal::derive(move || lab.read().screening.show.reels.iter().any(|reel| reel.scenery.has_lock()));
    let strategies = strategies.into_iter().map(|(name, title)| {
        let value = name.clone();
        view! { <button name="strategy" value=value aria-pressed=move || (strategy() == name).to_string()>{title}</button> }
    });
    let label =
        move || if has_lock.get() { "Each button fires a tick" } else { "These need a lock, so pick one above" };
    let is_playing = move || lab.read().screening.status.poll_ms().is_some();
    let (stage, books) = screening(Memo::new(move |_| lab.read().screening.clone()));
    view! {
        <main id="main" class="playhouse" on:submit=move |event| remote.submit(&event)>
            <div class="story">
                <div class="story-text">
                    <h1>"The lab"</h1>
                    <p class="lede">"Two replicas share the job " <code>"settle-invoices"</code> ". Pick a lock, and see if you can make it pay twice."</p>
                </div>
                <div class="lab-picks">
                    <form class="seg" method="post" action=TICK_PATH aria-label="Strategy">{strategies.collect_view()}</form>
                    <form method="post" action=TICK_PATH>
                        <button class="btn btn-main" name="strategy" value=strategy><Icon name="play" />"Fire a tick"</button>
                    </form>
                    <a class="btn" href="/lab?view=full">"More"<span class="sr">": the full lab"</span><Icon name="arrow" /></a>
                </div>
            </div>
            {stage}
            <form class="panel dock" method="post" action=TICK_PATH>
                <div class="dock-head"><p class="dock-k">{label}</p><h2>{move || invitation(books.read().as_ref())}</h2></div>
                <div class="dock-body">
                    <input type="hidden" name="strategy" value=strategy />
                    <div class="opts">{faults.into_iter().map(|fault| button(fault, lab, has_lock)).collect_view()}</div>
                    {move || is_playing().then(|| view! { <a class="btn without-scripts" href="/lab">"Update the picture"</a> })}
                </div>
                {remote.alert()}
            </form>
        </main>
    }
    .into_any()
}

/// Says how the tick on the stage has ended, if it has, and what to do next.
fn invitation(books: Option<&Bank>) -> &'static str {
    match books.map(|bank| (bank.outcome == Some(locks::outcome::TickOutcome::Never), bank.most_per_tick())) {
        Some((_, 2..)) => "That tick was paid twice. Now break something else, or try another lock.",
        Some((true, _)) => "That tick was missed. Now break something else, or try another lock.",
        Some((false, 1)) => "That tick was paid once. Now break something.",
        _ => "Now break something.",
    }
}

fn button(
    FaultButton { name, icon, title, detail }: FaultButton,
    lab: RwSignal<SimpleLab>,
    has_lock: Signal<bool>,
) -> AnyView {
    let value = name.clone();
    let is_pressed = move || (lab.read().fault == name).to_string();
    view! {
        <button class="opt" name="fault" value=value aria-pressed=is_pressed disabled=move || !has_lock.get()>
            <svg class="ic" aria-hidden="true"><use href=format!("#i-{icon}") /></svg>
            <span><b>{title}</b><small>{detail}</small></span>
        </button>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use film::Payment;

    use super::*;

    #[test]
    fn invitation_says_how_the_tick_has_ended() {
        let books = |paid: u32, is_owed: bool| {
            let payment = |nth| Payment {
                seq: 0,
                time_ms: 0,
                replica: "A".to_owned(),
                tick: 0,
                fencing_token: None,
                nth: Ok(nth),
            };
            Bank {
                payments: (1..=paid).map(payment).collect(),
                outcome: is_owed.then_some(locks::outcome::TickOutcome::Never),
                highest_token: None,
            }
        };
        assert_eq!(invitation(None), "Now break something.");
        for (paid, is_owed, ending) in [(0, true, "missed"), (1, false, "paid once"), (2, false, "paid twice")] {
            assert!(invitation(Some(&books(paid, is_owed))).contains(ending), "{ending}");
        }
    }
}
