//! Plays each puzzle on its board, with hints, a dead end and Undo on the way.

use crate::learner::Learner;

const CHECK: &str = "check the lease";

/// Returns when the puzzle is finished.
pub async fn play(one: &Learner, id: &str) {
    one.wait_for(&format!("[data-puzzle={id}][data-ready]")).await;
    one.inspect(&format!("puzzle-{id}-start"), false).await;
    match id {
        "ignored-payment" => {
            one.make_moves("B", &["run", "pay"]).await;
            one.make_moves("A", &["run", "pay"]).await;
            one.wait_for_text(".lab-said", "Paid once").await;
        }
        "taking-turns" => watch(one, ".pz-show").await,
        "both-inside" => neck_and_neck(one, &["look", "acquire"]).await,
        "one-command" => {
            neck_and_neck(one, &["acquire"]).await;
            one.wait_for_text(".pz:not(:has(.pz-onward)) .lab-said", "Now let A run").await;
            one.make_moves("A", &["run", "pay", "release"]).await;
        }
        "same-version" => {
            neck_and_neck(one, &["look", "acquire"]).await;
            one.wait_for_text(".st-command > code", "version = 0").await;
            one.wait_for_text(".st-command > p", "0 rows").await;
            one.wait_for(".chart:has([aria-label='A: Claimed']):has([aria-label='B: Skipped'])").await;
            one.wait_for_text(".tl-list", "4. B: acquire").await;
            one.make_moves("A", &["run", "mark as sending", "pay", "complete"]).await;
            one.wait_for_text(".st-store .st-row", "done").await;
        }
        "lost-message" => lost_message(one).await,
        "pay-twice" => pay_twice(one).await,
        "forgetful-node" => forgetful_node(one).await,
        "late-payment" => late_payment(one).await,
        "break-redlock" => former_holder(one, restart_a_majority(one)).await,
        _ => panic!("the walk lacks the puzzle {id}"),
    }
    one.wait_for(".pz[data-ready] .pz-goal.won:has(.pz-onward):has(.pz-moral p)").await;
    one.wait_for(".pz-goal a[href^='/runs/'][href$='?tab=commands']").await;
    one.wait_for(".puzzle .pz-goal:focus, body:not(:has(.puzzle))").await;
    one.inspect(&format!("puzzle-{id}"), true).await;
}

async fn press(one: &Learner, css: &str) {
    let button = format!(".pz[data-ready] {css}:not([aria-disabled])");
    one.wait_for(&button).await;
    // On a phone, the goal and the caption cover the edges of the window.
    one.script(&format!("document.querySelector({button:?}).scrollIntoView({{ block: 'nearest' }})")).await;
    one.press_selector(&button).await;
}

/// Presses a button that plays moves, and skips to their end.
async fn watch(one: &Learner, css: &str) {
    press(one, css).await;
    one.wait_for(".pz-goal:not(.won) + .stage .lab-replay").await;
    one.press_selector(".pz .lab-replay").await;
}

async fn neck_and_neck(one: &Learner, moves: &[&str]) {
    for name in moves {
        one.make_moves("A", &[name]).await;
        one.make_moves("B", &[name]).await;
    }
}

async fn lost_message(one: &Learner) {
    press(one, ".pz-next-hint").await;
    one.wait_for_text(".pz-hint", "Hint 1 of 3").await;
    one.inspect("puzzle-start", true).await;
    press(one, "[data-replica=A] .pz-lose + .pz-lose").await;
    one.wait_for_text("[data-ready] .lab-said", "Redis gives A the lock, but the reply is lost").await;
    one.make_moves("B", &["acquire"]).await;
    one.make_moves("A", &["clean up"]).await;
    one.wait_for_text(".lab-said", "Never paid").await;
    one.wait_for_text(".from-0 .st-pill.lost samp", "OK").await;
    one.wait_for_text("[data-replica=A] .st-listing", "cleanUp").await;
    one.wait_for_text(".tl-list", "3. A: clean up").await;
    press(one, ".pz-another").await;
    watch(one, ".pz-show").await;
    one.wait_for_text(".pz-moral", "the payment never arrived").await;
}

async fn pay_twice(one: &Learner) {
    one.make_moves("A", &["acquire", "run"]).await;
    one.wait_for("[data-replica=A] .st-line.here.added[data-anchor=check]").await;
    one.make_moves("A", &[CHECK, "pay"]).await;
    one.wait_for_text("[data-step=A]", "mark done, release").await;
    press(one, "[data-replica=A] .lab-crash").await;
    one.wait_for_text(".tl-lanes", "5. A: crash").await;
    one.reload().await;
    one.wait_for_text("[data-ready] .tl-lanes", "5. A: crash").await;
    press(one, ".lab-lease").await;
    one.make_moves("B", &["acquire", "run", CHECK, "pay"]).await;
    one.wait_for_text(".pz-goal", "You found 1 of 3 ways").await;
    press(one, ".pz-sequel").await;
    one.wait_for_text("[data-ready] .pz-goal:not(.won)", "before A has paid").await;
    one.wait_for(".tl:not(:has(.is-move))").await;
    watch(one, ".pz-show").await;
    one.wait_for_text(".lab-said", "by a former holder").await;
}

async fn forgetful_node(one: &Learner) {
    one.wait_for_text(".st-past", "Nodes 4, 5 were down").await;
    one.make_moves("B", &["acquire"]).await;
    one.wait_for_text(".lab-said", "dead end").await;
    press(one, ".lab-undo").await;
    press(one, "[aria-label='Restart node 2']").await;
    one.make_moves("B", &["acquire", "run", CHECK, "pay"]).await;
    one.wait_for_text(".st-nodes", "Voted twice").await;
    one.wait_for_text(".st-past", "Node 2 restarted").await;
    one.make_moves("A", &["pay"]).await;
}

async fn late_payment(one: &Learner) {
    press(one, "[data-replica=A] .lab-pause").await;
    one.make_moves("A", &["pay"]).await;
    one.make_moves("B", &["run", CHECK, "pay"]).await;
    one.wait_for_text(".lab-said", "Paid twice").await;
    watch(one, ".pz-sequel").await;
    one.wait_for_text(".lab-said", "repeat ignored").await;
}

async fn former_holder(one: &Learner, take_the_lock_away: impl Future<Output = ()>) {
    one.make_moves("A", &["acquire", "run"]).await;
    take_the_lock_away.await;
    one.make_moves("B", &["acquire", "run", "pay"]).await;
    one.make_moves("A", &["pay"]).await;
}

async fn restart_a_majority(one: &Learner) {
    for node in 1..=3 {
        for entry in ["Crash", "Start"] {
            one.wait_for(".pz[data-ready]").await;
            one.choose_in(&format!("Node({node})"), &[entry]).await;
        }
    }
}
