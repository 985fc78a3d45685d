//! Converts Markdown to HTML. A term of the glossary is written as `[[word]]` or `[[word|other text]]`. A statement
//! about a cell of the failure matrix is `[paid once](matrix:strategy/fault)`, optionally followed by `+guard`. Raw HTML
//! is refused.

use domain::outcome::TickOutcome;
use pulldown_cmark::{CowStr, Event, LinkType, Options, Parser, Tag, TagEnd, html};

use super::html::escaped;

pub(crate) struct Markup<'a> {
    /// The glossary's terms, to which the text may link.
    pub(crate) terms: &'a [String],
}

/// A claim in the lesson text about the outcome of a matrix cell, with Retry on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MatrixClaim {
    pub strategy: String,
    pub fault: String,
    pub guard: Option<String>,
    pub outcome: TickOutcome,
}

/// The anchor of a term on the glossary page.
pub fn term_id(word: &str) -> String {
    word.replace(' ', "-")
}

/// Removes the `<p>` element around HTML that consists of a single paragraph.
pub(crate) fn inline(html: &str) -> String {
    let html = html.trim();
    let inner = html.strip_prefix("<p>").and_then(|rest| rest.strip_suffix("</p>"));
    inner.filter(|inner| !inner.contains("<p>")).unwrap_or(html).to_owned()
}

impl Markup<'_> {
    pub(crate) fn html(&self, text: &str, problems: &mut Vec<String>, claims: &mut Vec<MatrixClaim>) -> String {
        let options = Options::ENABLE_WIKILINKS | Options::ENABLE_TABLES | Options::ENABLE_SMART_PUNCTUATION;
        let mut events: Vec<Event> = Parser::new_ext(text, options).collect();
        let mut is_in_term = false;
        for index in 0..events.len() {
            // A `matrix:` link needs its text (an outcome), which is in the next Markdown event.
            let link_text = match events.get(index + 1) {
                Some(Event::Text(link_text)) => link_text.to_string(),
                _ => String::new(),
            };
            match &mut events[index] {
                Event::Start(Tag::Link { link_type: LinkType::WikiLink { .. }, dest_url, .. }) => {
                    if !self.terms.iter().any(|term| term == &**dest_url) {
                        problems.push(format!("the glossary has no term {dest_url:?}"));
                    }
                    let id = escaped(&term_id(dest_url));
                    let open = format!("<button type=\"button\" class=\"term\" popovertarget=\"term-{id}\">");
                    events[index] = Event::InlineHtml(open.into());
                    is_in_term = true;
                }
                Event::End(TagEnd::Link) if is_in_term => {
                    events[index] = Event::InlineHtml("</button>".into());
                    is_in_term = false;
                }
                Event::Start(Tag::Link { dest_url, .. }) if dest_url.starts_with("matrix:") => {
                    match parse_claim(&dest_url["matrix:".len()..], &link_text) {
                        Some(claim) => {
                            *dest_url = CowStr::from(claim.href());
                            claims.push(claim);
                        }
                        None => problems.push(format!(
                            "a claim must be `[paid once](matrix:strategy/fault)`, or name another outcome, not \
                                 `[{link_text}]({dest_url})`"
                        )),
                    }
                }
                Event::Html(raw) | Event::InlineHtml(raw) => problems.push(format!("raw HTML is not allowed: {raw}")),
                Event::Start(Tag::Heading { level, .. }) if *level as u8 == 1 => {
                    problems.push("only the title may be a heading of level 1".to_owned());
                }
                _ => {}
            }
        }
        let mut out = String::new();
        html::push_html(&mut out, with_scrollable_blocks(events).into_iter());
        out
    }
}

/// Makes wide code blocks and tables scrollable, including by keyboard.
fn with_scrollable_blocks(events: Vec<Event>) -> Vec<Event> {
    let mut out = Vec::with_capacity(events.len());
    for event in events {
        match event {
            Event::Start(Tag::CodeBlock(_)) => {
                out.push(Event::Html("<pre class=\"code\" tabindex=\"0\" role=\"group\" aria-label=\"Code\">".into()));
            }
            Event::End(TagEnd::CodeBlock) => out.push(Event::Html("</pre>\n".into())),
            Event::Start(Tag::Table(alignments)) => {
                let open = "<div class=\"scroll-x\" tabindex=\"0\" role=\"group\" aria-label=\"Table\">";
                out.push(Event::Html(open.into()));
                out.push(Event::Start(Tag::Table(alignments)));
            }
            Event::End(TagEnd::Table) => {
                out.push(Event::End(TagEnd::Table));
                out.push(Event::Html("</div>\n".into()));
            }
            event => out.push(event),
        }
    }
    out
}

fn parse_claim(cell: &str, link_text: &str) -> Option<MatrixClaim> {
    let outcome = TickOutcome::OF_A_TICK.into_iter().find(|outcome| outcome.to_string() == link_text)?;
    let (cell, guard) = match cell.split_once('+') {
        Some((cell, guard)) => (cell, Some(guard.to_owned())),
        None => (cell, None),
    };
    let (strategy, fault) = cell.split_once('/')?;
    Some(MatrixClaim { strategy: strategy.to_owned(), fault: fault.to_owned(), guard, outcome })
}

impl MatrixClaim {
    /// Returns the URL of the failure matrix cell that this claim is about.
    fn href(&self) -> String {
        let MatrixClaim { strategy, fault, .. } = self;
        let guard = self.guard.as_ref().map_or(String::new(), |guard| format!("guard={guard}&"));
        format!("/matrix?{guard}cell={strategy}/{fault}")
    }
}
