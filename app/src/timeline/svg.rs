//! Writes the axis and the drawings of a stack as SVG. Places and heights are percentages, so a drawing stretches to its box while
//! its text keeps its size. The names of the lanes stand in the margin to the left of the box.
//!
//! A *moment* is a stretch of the axis that belongs to one event. A click on it moves the film to that event.

use film::timeline::{
    Drawing, LANE_HEIGHT, LabelPlacement, LaneName, MarkKind, NAME_CHARS, Shape, TextAnchor, TimelineLabel,
    TimelineStack, Zoom, text_width,
};

use crate::ui::html::Html;
use crate::ui::hue;

/// The width of both margins together. `timeline.css` has the same number.
pub(super) const TOTAL_MARGIN_WIDTH: f32 = 74.0;
const AXIS_HEIGHT: f32 = 20.0;

struct Svg {
    html: Html,
    width: f32,
    height: f32,
}

/// A click on the axis means the moment of the first run that lies below it. Other words give way to the `clock`.
pub(super) fn axis(stack: &TimelineStack, is_clickable: bool, clock: Option<(f32, String)>) -> String {
    let mut svg = Svg::new(stack, AXIS_HEIGHT);
    let half_width = |text: &str| text_width(text) / 2.0 + 4.0;
    let clock = clock.map(|(x, text)| (x.min(stack.width() - half_width(&text)), text));
    let is_clear_of_clock = |middle: f32, text: &str| {
        clock.as_ref().is_none_or(|(x, now)| (middle - x).abs() > half_width(text) + half_width(now))
    };
    let mut axis_labels = Vec::new();
    for Zoom { x, label } in stack.zooms() {
        svg.rect("tl-zoom", x.clone(), 2.0, AXIS_HEIGHT - 2.0);
        let is_clear_of_times = |edge: &f32| stack.times().iter().all(|(x, text)| (edge - x).abs() > half_width(text));
        for edge in [x.start, x.end].into_iter().filter(is_clear_of_times).filter(|x| is_clear_of_clock(*x, "")) {
            svg.axis_break(edge);
        }
        let label = label.filter(|(middle, text)| is_clear_of_clock(*middle, text));
        axis_labels.extend(label.map(|(middle, text)| ("tl-zoom-name", middle, text)));
    }
    for (x, text) in stack.times() {
        let (class, middle) =
            if stack.is_scaled() { ("tl-time", x) } else { ("tl-time tl-start", x + half_width(&text)) };
        axis_labels.extend(is_clear_of_clock(middle, &text).then_some((class, x, text)));
    }
    for (class, x, text) in axis_labels.into_iter().chain(clock.map(|(x, text)| ("tl-clock", x, text))) {
        svg.open_group_at(class, x, 0.0);
        svg.text(0.0, AXIS_HEIGHT / 2.0 + 1.0, &text).close();
    }
    if is_clickable {
        svg.clickable_moments(&stack.moments(0), AXIS_HEIGHT, None);
    }
    svg.html.finish()
}

/// Each moment carries its event and its frame, for a click. With the address of a run, it is also a link.
pub(super) fn run(stack: &TimelineStack, drawing: &Drawing, shows_now: bool, address: Option<&str>) -> String {
    let mut svg = Svg::new(stack, drawing.height);
    for Zoom { x, .. } in stack.zooms() {
        svg.rect("tl-zoom", x.clone(), 0.0, drawing.height);
        for edge in [x.start, x.end] {
            svg.line("tl-zoom-edge", (edge, 0.0), (edge, drawing.height));
        }
    }
    for (x, _) in stack.times() {
        svg.line("tl-grid", (x, 0.0), (x, drawing.height));
    }
    drawing.lanes.iter().for_each(|lane| svg.lane(lane));
    drawing.shapes.iter().for_each(|shape| svg.shape(shape));
    if let Some(x) = drawing.now.filter(|_| shows_now) {
        svg.line("tl-now", (x, 0.0), (x, drawing.height));
    }
    for label in &drawing.labels {
        if let LabelPlacement::Beside(Some(y)) = label.place {
            svg.line("tl-leader", (label.x, label.y), (label.x, y));
        }
    }
    drawing.labels.iter().for_each(|label| svg.label(label));
    svg.clickable_moments(&drawing.moments, drawing.height, address);
    for label in &drawing.labels {
        let frame = drawing.moments.iter().find(|(_, seq, _)| *seq == label.seq).map_or(0, |(.., frame)| *frame);
        svg.open_click_target(label.seq, frame, address);
        svg.open_group_at("", label.x, label.y);
        svg.centred_rect("tl-moment", label.offset, label.width, LANE_HEIGHT - 4.0).close().close();
    }
    let mut markup = svg.html.finish();
    if drawing.missing_labels > 0 {
        let note = format!("Marks whose labels don’t fit: {}.", drawing.missing_labels);
        markup += &format!("<p class=\"tl-note\">{note} In the lab, the run’s Timeline tab lists them all.</p>");
    }
    markup
}

fn format_number(value: f32) -> String {
    // Formatting a float would make the wasm larger.
    let tenths = (value * 10.0).round() as i64;
    format!("{}{}.{}", if tenths < 0 { "-" } else { "" }, tenths.abs() / 10, tenths.abs() % 10)
}

fn format_percent(share: f32) -> String {
    let hundredths = (share * 10_000.0).round().max(0.0) as u32;
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

fn mark_class(base: &str, kind: MarkKind, replica: Option<&String>) -> String {
    let colour = replica.map(|name| format!(" c-{}", hue(name))).unwrap_or_default();
    format!("{base} is-{}{colour}", <&str>::from(kind))
}

/// The icon that stands for a point.
fn icon(kind: MarkKind) -> Option<&'static str> {
    Some(match kind {
        MarkKind::Paid => "check",
        MarkKind::PaidAgain => "oct",
        MarkKind::Refused | MarkKind::Stopped => "x",
        MarkKind::Crash => "power",
        MarkKind::Renewal => "redo",
        MarkKind::Late => "clock",
        MarkKind::Pause => "snow",
        _ => return None,
    })
}

impl Svg {
    fn new(stack: &TimelineStack, height: f32) -> Svg {
        let mut html = Html::new();
        html.open("svg").attr("height", &format_number(height)).attr("aria-hidden", "true");
        Svg { html, width: stack.width(), height }
    }

    fn percent(&self, x: f32) -> String {
        format_percent(x / self.width)
    }

    fn percent_of_height(&self, y: f32) -> String {
        format_percent(y / self.height)
    }

    /// The two slashes by which a chart says that its scale changes.
    fn axis_break(&mut self, x: f32) {
        self.open_group_at("tl-break", x, 0.0);
        self.html.open("path").attr("d", "M-4 20l4-8M0 20l4-8").close().close();
    }

    /// Opens a group whose parts are measured in pixels from a place.
    fn open_group_at(&mut self, class: &str, x: f32, y: f32) {
        let (x, y) = (self.percent(x), self.percent_of_height(y));
        self.html.class("svg", class).attr("x", &x).attr("y", &y);
    }

    fn clickable_moments(&mut self, moments: &[(f32, u64, usize)], height: f32, address: Option<&str>) {
        let ends = moments.iter().skip(1).map(|(x, ..)| *x).chain([self.width]);
        for (&(x, seq, frame), end) in moments.iter().zip(ends).filter(|((x, ..), end)| end > x) {
            self.open_click_target(seq, frame, address);
            self.rect("tl-moment", x..end, 0.0, height).close();
        }
    }

    fn open_click_target(&mut self, seq: u64, frame: usize, address: Option<&str>) {
        match address {
            Some(run) => self.html.open("a").attr("href", &format!("{run}?at={seq}")).attr("tabindex", "-1"),
            None => self.html.open("g").attr("data-event", &seq.to_string()).attr("data-frame", &frame.to_string()),
        };
    }

    fn text(&mut self, x: f32, y: f32, text: &str) -> &mut Html {
        self.html.open("text").attr("x", &format_number(x)).attr("y", &format_number(y + 4.0)).text(text).close()
    }

    fn line(&mut self, class: &str, from: (f32, f32), to: (f32, f32)) {
        let (x1, x2) = (self.percent(from.0), self.percent(to.0));
        let (y1, y2) = (self.percent_of_height(from.1), self.percent_of_height(to.1));
        self.html.class("line", class).attr("x1", &x1).attr("x2", &x2).attr("y1", &y1).attr("y2", &y2).close();
    }

    fn rect(&mut self, class: &str, x: std::ops::Range<f32>, y: f32, height: f32) -> &mut Html {
        let (left, width) = (self.percent(x.start), self.percent((x.end - x.start).max(2.0)));
        let (top, height) = (self.percent_of_height(y), self.percent_of_height(height));
        self.html.class("rect", class).attr("x", &left).attr("width", &width);
        self.html.attr("y", &top).attr("height", &height).attr("rx", "3").close()
    }

    /// A box within a group, centred on its height.
    fn centred_rect(&mut self, class: &str, x: f32, width: f32, height: f32) -> &mut Html {
        self.html.class("rect", class).attr("x", &format_number(x)).attr("width", &format_number(width));
        self.html
            .attr("y", &format_number(-height / 2.0))
            .attr("height", &format_number(height))
            .attr("rx", "4")
            .close()
    }

    fn icon(&mut self, name: &str, x: f32) {
        self.html.class("use", "tl-icon").attr("href", &format!("#i-{name}")).attr("x", &format_number(x));
        self.html.attr("y", "-6").attr("width", "12").attr("height", "12").close();
    }

    fn lane(&mut self, LaneName { text, replicas, y, height }: &LaneName) {
        let (first_row, middle) = (y + LANE_HEIGHT / 2.0, y + height / 2.0);
        self.line("tl-lane", (0.0, first_row), (self.width, first_row));
        let chars = text.chars().count();
        let name = match text.char_indices().nth(chars.saturating_sub(NAME_CHARS - 1)) {
            Some((start, _)) if chars > NAME_CHARS => format!("…{}", &text[start..]),
            _ => text.clone(),
        };
        match replicas.first().filter(|_| chars == 1) {
            Some(replica) => {
                self.open_group_at(&format!("tl-badge c-{}", hue(replica)), 0.0, middle);
                self.centred_rect("", -26.0, 18.0, height - 2.0);
                self.text(-17.0, 0.0, &name);
            }
            None => {
                self.open_group_at("tl-end", 0.0, middle);
                self.text(-8.0, 0.0, &name);
            }
        }
        if !replicas.is_empty() {
            self.html.element("title", "", &replicas.join(", "));
        }
        self.html.close();
    }

    fn shape(&mut self, shape: &Shape) {
        let Shape { kind, x, y, height, replica, is_ahead, is_open, is_earlier } = shape.clone();
        let class = mark_class(if is_ahead { "tl-shape tl-ahead" } else { "tl-shape" }, kind, replica.as_ref());
        let middle = y + height / 2.0;
        match kind {
            MarkKind::Fault | MarkKind::Down => {
                self.line(&class, (x.start, middle), (x.end.max(x.start + 4.0), middle))
            }
            MarkKind::Tick | MarkKind::Unpaid | MarkKind::Breach => {
                self.line(&class, (x.start, y), (x.start, y + height))
            }
            MarkKind::Expiry | MarkKind::Loss => self.line(&class, (x.start, y - 2.0), (x.start, y + height + 2.0)),
            MarkKind::Release => {}
            MarkKind::ClockSet => {
                let zigzag = "l4 5l-4 5".repeat((height / 10.0) as usize);
                self.open_group_at(&class, x.start, y);
                self.html.open("path").attr("d", &format!("M-5 0{zigzag}M-1 0{zigzag}")).close().close();
            }
            MarkKind::Pause => _ = self.rect(&class, x.clone(), y + 2.0, height - 4.0),
            _ if kind.is_bar() => _ = self.rect(&class, x.clone(), y, height),
            _ => {
                self.open_group_at(
                    &class,
                    if kind == MarkKind::Renewal { (x.start - 7.0).max(0.0) } else { x.start },
                    middle,
                );
                match icon(kind) {
                    Some(name) => {
                        self.centred_rect("", 0.0, 14.0, 16.0);
                        self.icon(name, 1.0);
                    }
                    None if kind == MarkKind::InstantFault => {
                        _ = self.html.open("path").attr("d", "M9-8 2 1h4l-1 7 7-9H8z").close()
                    }
                    None => _ = self.html.open("circle").attr("cx", "7").attr("r", "4.5").close(),
                }
                self.html.close();
            }
        }
        if let Some(name) = icon(kind).filter(|_| kind.is_bar() && x.end - x.start >= 18.0) {
            self.open_group_at(&class, x.start, middle);
            self.icon(name, 4.0);
            self.html.close();
        }
        if is_earlier {
            self.open_group_at("tl-on", x.start, middle);
            self.html.open("path").attr("d", "M-1-5l-5 5 5 5").close().close();
        }
        if is_open {
            self.open_group_at("tl-on", x.end, middle);
            self.html.open("path").attr("d", "M-1-5l5 5-5 5").close().close();
        }
    }

    fn label(&mut self, label: &TimelineLabel) {
        let is_in_lane = label.place == LabelPlacement::InLane;
        let base = if is_in_lane { "tl-label tl-within" } else { "tl-label tl-beside" };
        let (anchor, x) = match label.edge() {
            Some((TextAnchor::Left, x)) => (" tl-start", x),
            Some((TextAnchor::Right, x)) => (" tl-end", x),
            None => ("", label.offset + label.width / 2.0),
        };
        self.open_group_at(&(mark_class(base, label.kind, label.replica.as_ref()) + anchor), label.x, label.y);
        self.centred_rect(
            "",
            label.offset,
            label.width,
            if is_in_lane && !label.kind.is_bar() { LANE_HEIGHT - 2.0 } else { 14.0 },
        );
        self.text(x, 0.0, &label.text).close();
    }
}
