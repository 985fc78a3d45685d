//! The three rows of a replica's card: what the replica believes, what the lock store says, and which of the replica's
//! writes the sink accepted. An `=` or `≠` sign (`RowAgreement`) between two rows shows whether they agree.

use leptos::prelude::*;

use crate::run::state::view::card::{Card, RowAgreement, Witness};
use crate::ui::hue;

#[component]
pub(super) fn Witnesses(card: Memo<Card>) -> impl IntoView {
    let witness = |read: fn(&Card) -> &Witness| Memo::new(move |_| read(&card.read()).clone());
    let agreement = |read: fn(&Card) -> RowAgreement| Memo::new(move |_| read(&card.read()));
    view! {
        <div class="truth">
            <WitnessLine witness=witness(|card| &card.believes)>"believes"</WitnessLine>
            <WitnessLine witness=witness(|card| &card.store) agreement=agreement(|card| card.first)>
                " store says"
            </WitnessLine>
            <WitnessLine witness=witness(|card| &card.sink) agreement=agreement(|card| card.second)>
                {move || format!(" {} took", card.read().sink_name)}
            </WitnessLine>
        </div>
    }
    .into_any()
}

/// Renders one line of a replica's card. `children` is the label. `agreement` shows whether the line agrees with the
/// line above.
#[component]
fn WitnessLine(
    witness: Memo<Witness>,
    #[prop(optional)] agreement: Option<Memo<RowAgreement>>,
    children: Children,
) -> impl IntoView {
    let class = move || match agreement.map(|agreement| agreement.get()) {
        Some(RowAgreement::Harm) => "tr cut harm",
        Some(RowAgreement::Differs) => "tr cut",
        _ => "tr",
    };
    let text = |read: fn(&Witness) -> String| move || read(&witness.read());
    let badge = text(|witness| witness.of.clone().unwrap_or_else(|| "–".to_owned()));
    let badge_class = text(|witness| match &witness.of {
        Some(name) => format!("rep {} rep-s", hue(name)),
        None => "rep ghost rep-s".to_owned(),
    });
    let note = text(|witness| witness.note.clone());
    view! {
        <div class=class>
            <span class="who">{agreement.map(|agreement| view! { <AgreementMark agreement /> })}{children()}</span>
            <span class="bd"><span class=badge_class>{badge}</span></span>
            <span class="val">{text(|witness| witness.value.clone())}</span>
            <span class="note" title=note>{note}</span>
        </div>
    }
    .into_any()
}

/// A circled `=`, `≠` or `?` that shows whether two rows of a replica's card agree.
#[component]
pub(super) fn AgreementMark(agreement: Memo<RowAgreement>) -> impl IntoView {
    let class = move || match agreement.get() {
        RowAgreement::Equal => "joint",
        RowAgreement::Open => "joint open",
        RowAgreement::Differs => "joint ne",
        RowAgreement::Harm => "joint ne harm",
    };
    let sign = move || match agreement.get() {
        RowAgreement::Equal => "M1.5 3.6h7M1.5 6.4h7",
        RowAgreement::Open => "M3.4 3.4A1.7 1.7 0 1 1 5.8 5c-.5.3-.8.6-.8 1.2M5 8.2v.05",
        RowAgreement::Differs | RowAgreement::Harm => "M1.5 3.6h7M1.5 6.4h7M7 .8 3 9.2",
    };
    view! {
        <span class=class role="img" aria-label=move || agreement.get().words()>
            <svg viewBox="0 0 10 10"><path d=sign></path></svg>
        </span>
    }
    .into_any()
}
