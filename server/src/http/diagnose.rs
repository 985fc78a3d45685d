//! Serves `/diagnose`, with one address for each symptom.

use app::Page;
use app::diagnose::{PATH, Symptom};
use app::lesson::finale::IN_EFFECT_PATH;
use axum::Router;
use axum::routing::get;

use super::App;
use super::pages::show;

pub fn router() -> Router<App> {
    let mut router = Router::new()
        .route(PATH, get(async || show(Page::Diagnose(Symptom::Twice))))
        .route(IN_EFFECT_PATH, get(async || show(Page::BeforeShipping)));
    for symptom in Symptom::ALL {
        router = router.route(symptom.path(), get(move || async move { show(Page::Diagnose(symptom)) }));
    }
    router
}
