//! The data flow of one tick: every command so far in full, beside the rows and keys that the commands read and write.

use domain::catalog::READ_CATALOG;
use domain::ids::Endpoint;
use film::{AMOUNT, Animation, FrameChange, StoreKind, WireMessage, endpoint_title, euros};
use leptos::prelude::*;

use super::badges::{badge, colour, header};
use super::layout::StageContext;
use super::{StageView, bank, message, store};
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::{client, highlight, memo};

/// A command that has had its answer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct AnsweredCommand {
    senders: Vec<String>,
    purpose: &'static str,
    to: Endpoint,
    /// Has the reply. `None` for the catalog and the audit table.
    message: Option<WireMessage>,
    statement: String,
}

pub(super) fn view(stage: StageContext) -> AnyView {
    let StageContext { player, track, .. } = stage;
    let commands = memo(move || commands_until(&player.animation.read(), track, player.at.get()));
    let (list, list_size) = client::measured::<leptos::html::Div>((0, 0));
    Effect::new(move |_| {
        list_size.track();
        commands.track();
        if let Some(list) = list.get() {
            request_animation_frame(move || scroll_to_latest(&list));
        }
    });
    let (kind, lock_store) = stage.config.with_value(|config| (config.store, config.store_name.clone()));
    let card = move |icon, name: &str, place: String, kind| {
        view! { <div class="st-card">{header(icon, name, place.into_any())}{store::data(stage, kind)}</div> }.into_any()
    };
    view! {
        <div class="flow" role="group" aria-label="The commands and their data">
            <div class="st-card flow-commands" node_ref=list tabindex="0" role="group" aria-label="The commands so far">
                <ol><Keyed each=move || commands.get() key=Clone::clone children=command_item /></ol>
            </div>
            <div class="flow-data">
                {card("db", "Catalog", "in Postgres".to_owned(), StoreKind::Catalog)}
                {card("lock", "Lock", format!("in {lock_store}"), kind)}
                {bank::audit(stage, Some("in Postgres"))}
                {bank::bank(stage, StageView::Code)}
            </div>
        </div>
    }
    .into_any()
}

/// Shows the latest command from its first line, even if it is higher than the list.
fn scroll_to_latest(list: &web_sys::Element) {
    if let Ok(Some(latest)) = list.query_selector("li:last-child") {
        list.scroll_by_with_x_and_y(
            0.0,
            latest.get_bounding_client_rect().top() - list.get_bounding_client_rect().top(),
        );
    }
}

/// The commands up to a step, in their order. The replicas have read the catalog before the first frame.
fn commands_until(animation: &Animation, track: usize, step: usize) -> Vec<AnsweredCommand> {
    let last_frame = animation.steps.get(step).and_then(|step| step.frames.get(track));
    let Some((track, last_frame)) = animation.tracks.get(track).zip(last_frame) else { return Vec::new() };
    let postgres_command = |senders, purpose, statement: &str| AnsweredCommand {
        senders,
        purpose,
        to: Endpoint::Postgres,
        message: None,
        statement: statement.to_owned(),
    };
    let mut commands = vec![postgres_command(track.config.replicas.clone(), "read the catalog", READ_CATALOG)];
    let mut audit_rows_seen = 0;
    for frame in track.frames.iter().take(last_frame + 1) {
        let is_answered =
            |wire_message: &&WireMessage| wire_message.reply.is_some() && frame.who.contains(&wire_message.replica);
        if let (FrameChange::Replied(..), Some(wire_message)) = (frame.change, frame.messages.iter().find(is_answered))
        {
            commands.push(AnsweredCommand {
                senders: vec![wire_message.replica.clone()],
                purpose: message::purpose(wire_message, true),
                to: wire_message.to,
                message: Some(wire_message.clone()),
                statement: if wire_message.to == Endpoint::Bank {
                    format!("pay {}", euros(AMOUNT))
                } else {
                    wire_message.statement.clone()
                },
            });
        }
        for row in frame.audit.iter().skip(audit_rows_seen) {
            let statement = track.audit_statements.get(&row.replica).map_or("", String::as_str);
            commands.push(postgres_command(vec![row.replica.clone()], "write the audit row", statement));
        }
        audit_rows_seen = frame.audit.len();
    }
    commands
}

fn command_item(AnsweredCommand { senders, purpose, to, message, statement }: AnsweredCommand) -> AnyView {
    let class = colour(if let [sender] = &senders[..] { sender } else { "" });
    view! {
        <li class=class>
            <p>
                <span>{senders.iter().map(|name| badge(name)).collect_view()}<Icon name="arrow" /><span class="sr">"to"</span>{format!("{}:", endpoint_title(to))}</span>
                <b>{purpose}</b>
                {message.as_ref().and_then(message::reply)}
            </p>
            <pre inner_html=highlight::command(&statement)></pre>
        </li>
    }
    .into_any()
}
