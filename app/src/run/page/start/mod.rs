//! The start page: a short introduction, a recorded run in which two replicas collide, and links to lesson and lab.

#[cfg(feature = "ssr")]
use leptos::prelude::*;

#[cfg(feature = "ssr")]
mod recording;
mod replay;

pub(crate) use replay::ROOT;

/// Renders the start page, `/`.
#[cfg(feature = "ssr")]
pub(crate) fn page() -> AnyView {
    view! {
        <main id="main" class="start">
            <div class="start-t">
                <h1>"Which failure does your lock actually cover?"</h1>
                <p>"Real scheduler replicas race for real locks, in real Postgres and Redis, on your machine."</p>
                <p>"Watch the replicas collide, keep them apart with a lock, then break it with real faults."</p>
                <p>"Nothing is simulated: every row, command and lost lock comes from a real store or process."</p>
                <p class="start-a">
                    <a class="btn btn-main btn-l" href="/lesson/1">
                        "Begin the lesson"
                    </a>
                    <a class="btn btn-l" href="/lab">
                        "Open the lab"
                    </a>
                    <span class="muted">"The lesson guides you step by step. The lab opens with three replicas and no lock."</span>
                </p>
            </div>
            {recording::REPLAY.clone().map(|replay| ROOT.render(replay))}
        </main>
    }
    .into_any()
}
