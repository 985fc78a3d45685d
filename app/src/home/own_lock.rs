//! The page `/own-lock`, which says how to put a lock of one's own through the lab's faults.

use leptos::prelude::*;

use crate::ui::with_code;

/// Each step's title, text and commands.
const STEPS: [(&str, &str, &str); 3] = [
    (
        "1. Wrap it in an adapter",
        "An adapter is a small program, in any language, that acquires, renews and releases your lock when the lab asks. \
         Start from the example, put your own calls into it, and check that it answers properly.",
        "aegis lock example > my_lock.py\naegis lock check -- python3 my_lock.py",
    ),
    (
        "2. Look for bugs",
        "The lab injects faults into the requests that your lock sends to its store, and tells you if the lock ever \
         breaks a promise, for example by releasing somebody else’s lock.",
        "aegis lock test -- python3 my_lock.py",
    ),
    (
        "3. Watch it on the stage",
        "Even a correct lock doesn’t cover every failure. Restart this server with your lock, and the lab and the \
         matrix will offer it next to the built-in ones.",
        "aegis serve --lock mine='python3 my_lock.py'",
    ),
];

const INTRO: &str = "You can test any lock on Redis, Postgres, etcd or ZooKeeper against the lab’s faults. You do \
    that in a terminal, because a web page must not choose which program runs on your machine. In a checkout, type \
    `scripts/aegis` instead of `aegis`.";

pub(crate) fn page() -> AnyView {
    let steps = STEPS.map(|(title, text, commands)| {
        view! {
            <section class="panel">
                <h2>{title}</h2>
                <p class="ink2">{text}</p>
                <pre class="code" tabindex="0" role="group" aria-label=title>{commands}</pre>
            </section>
        }
    });
    view! {
        <main id="main" class="plain own-lock">
            <h1>"Test your own lock"</h1>
            <p>{with_code(INTRO)}</p>
            {steps.collect_view()}
            <p>{with_code("`docs/own-lock.md` describes the protocol, and `docs/gallery.md` has ready-made adapters for ShedLock, Redisson and others.")}</p>
            <p>
                "If your scheduler takes the lock for you, you need no adapter: "
                <a href="/app">"test the whole application"</a>" instead."
            </p>
        </main>
    }
    .into_any()
}
