//! The parts of the home page that only the server renders.
//!
//! The run on it is a real one. To record it again, with a built lab:
//!
//! ```sh
//! aegis run scenarios/start-collision.toml --record target/recorded
//! mv target/recorded/*.json app/src/home/collision.json
//! ```

use std::sync::LazyLock;

use course::lesson::STEPS;
use domain::event::Event;
use film::{Animation, Film};
use leptos::prelude::*;
use serde::Deserialize;

use super::Replay;
use crate::lesson::pages::short_route;
use crate::ui::frame::IslandRoot;
use crate::ui::icons::Icon;

/// A file written by `aegis run --record`. Only the events are deserialized.
#[derive(Deserialize)]
struct RecordedLog {
    events: Vec<Event>,
}

static ANIMATION: LazyLock<Option<Animation>> = LazyLock::new(|| {
    let recorded: RecordedLog = serde_json::from_str(include_str!("collision.json")).ok()?;
    Film::of(&recorded.events).map(Animation::of)
});

struct EntryCard<'a> {
    icon: &'static str,
    title: &'static str,
    text: &'a str,
    href: &'static str,
    button: &'static str,
}

const LESSON: EntryCard = EntryCard {
    icon: "book",
    title: "Take the lesson",
    text: "You start without a lock, add one, and then break four real ones. At the end you fix the job and get a \
           recommendation for your own job.",
    href: "/lesson/1",
    button: "Begin the lesson",
};

const LAB: EntryCard = EntryCard {
    icon: "flask",
    title: "Open the lab",
    text: "Choose a lock, fire a tick, and pause or crash whoever holds it. You can rewind any run and read every \
           command that was sent.",
    href: "/lab",
    button: "Open the lab",
};

const OWN_JOB: EntryCard = EntryCard {
    icon: "term",
    title: "Test your own job",
    text: "Put the job that you run in production through the same faults, whatever its scheduler. You’ll see whether \
           each tick is paid once, twice or never.",
    href: "/app",
    button: "See how",
};

/// Renders the home page, `/`.
pub(crate) fn page() -> AnyView {
    let minutes = crate::lesson::pages::minutes();
    let lesson = format!("{} The {} steps take about {minutes} minutes.", LESSON.text, STEPS.len());
    let shorter = format!("Or the {}-minute route", short_route::MINUTES);
    view! {
        <main id="main" class="home">
            <div class="hero">
                <div class="hero-text">
                    <p class="dock-k">"Distributed locks for cron jobs and task schedulers"</p>
                    <h1>"You added a second pod, and the nightly job paid everyone twice."</h1>
                    <p>
                        "Each pod has its own timer for your " <code>"@Scheduled"</code> " method. A lock takes care of \
                         that, right up to the night when a pod stalls, a reply goes missing or Redis restarts."
                    </p>
                    <a class="btn btn-main btn-l" href=LESSON.href>{LESSON.button}</a>
                    <a class="hero-symptom" href=short_route::PATH>{shorter.clone()}</a>
                    <a class="hero-symptom" href=crate::diagnose::PATH>"My job ran twice, never or late"</a>
                    <a class="hero-symptom" href=crate::lesson::times::PATH>"What should lockAtMostFor be?"</a>
                    <a class="hero-symptom" href=crate::lesson::job::PATH>"Your job: the code"</a>
                    <p class="hide-s">
                        "Aegis starts real replicas, Postgres and Redis on your machine, and breaks them in front of \
                         you. That way you learn what each failure does to your job before it happens in production."
                    </p>
                </div>
                {ANIMATION.clone().map(|animation| view! { <IslandRoot id="replay"><Replay animation /></IslandRoot> })}
            </div>
            <div class="ways">
                {entry_card(EntryCard { text: &lesson, ..LESSON }, view! { <a href=short_route::PATH>{shorter}</a> }.into_any())}
                {entry_card(LAB, "You can start without the lesson".into_any())}
                {entry_card(OWN_JOB, view! { <a href="/own-lock">"Or test only your lock"</a> }.into_any())}
            </div>
        </main>
    }
    .into_any()
}

fn entry_card(EntryCard { icon, title, text, href, button }: EntryCard, note: AnyView) -> AnyView {
    view! {
        <section class="panel">
            <h2><Icon name=icon />{title}</h2>
            <p>{text.to_owned()}</p>
            <p class="row"><a class="btn btn-l" href=href>{button}</a><span class="muted">{note}</span></p>
        </section>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_short_route_is_offered() {
        assert!(crate::document(crate::Page::Start, None).contains(super::short_route::PATH));
    }

    #[test]
    fn the_way_to_an_own_lock_leads_to_its_commands() {
        assert!(crate::document(crate::Page::Start, None).contains("href=\"/own-lock\""));
        assert!(crate::document(crate::Page::OwnLock, None).contains("aegis serve --lock"));
    }

    #[test]
    fn the_recorded_run_is_complete_without_a_script() {
        let page = crate::document(crate::Page::Start, None);
        let figure = &page[page.find("<figure").unwrap()..page.find("</figure>").unwrap()];
        for part in ["Pod A", "Pod B", "Paid twice", "One tick, two runs", "02:00:0", "@"] {
            assert!(figure.contains(part), "{part} is not in {figure}");
        }
        assert!(!figure.contains("style="), "the content security policy forbids inline styles");
    }
}
