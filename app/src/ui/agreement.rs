//! The small circle between two values that shows whether they agree: `=`, `≠` or `?`.

use leptos::prelude::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Agreement {
    Agrees,
    Differs,
}

impl Agreement {
    pub fn between<T: PartialEq>(a: T, b: T) -> Agreement {
        if a == b { Agreement::Agrees } else { Agreement::Differs }
    }
}

#[component]
pub(crate) fn AgreementSign(agreement: Agreement) -> impl IntoView {
    let (class, label, path) = match agreement {
        Agreement::Agrees => ("joint", "agrees with", "M1.5 3.6h7M1.5 6.4h7"),
        Agreement::Differs => ("joint ne", "disagrees with", "M1.5 3.6h7M1.5 6.4h7M7 .8 3 9.2"),
    };
    view! {
        <span class=class role="img" aria-label=label>
            <svg viewBox="0 0 10 10"><path d=path /></svg>
        </span>
    }
    .into_any()
}
