//! Draws one strategy's compact timeline for the side-by-side comparison, in which all strategies share a time scale.
//! The shapes match the live timeline: bars for critical sections, blocks for the lock's holder in the store, and
//! diamonds for effects.

use locks::event::EffectAnswer;

use super::timeline::{FinishedRun, active_period, shown_schedules, tick_label, tick_us};
use super::{Picture, Shape};
use crate::run::state::RunState;
use crate::run::state::track::{Effect, Span};
use crate::run::state::view::timeline::{Scale, ShownSchedules, overlap_periods};
use crate::ui::{hue, words};

// All lengths are in pixels.
const HEIGHT: f64 = 76.0;
const AXIS_HEIGHT: f64 = 28.0;
/// The y coordinate of the timeline row that shows the lock. The replicas' rows share the space above it.
const LOCK_Y: f64 = 48.0;
const EFFECTS_Y: f64 = 68.0;
const NODE_HEIGHT: f64 = 2.0;
const LETTER_WIDTH: f64 = 6.1;
/// The padding to the left of the first event.
const SPACE_BEFORE: f64 = 16.0;
/// A replica's row must be at least this high to show the replica's name and the rings for "busy" replies.
const MIN_DETAILED_LANE: f64 = 12.0;

/// The time scale shared by all timelines in the side-by-side comparison of strategies.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RaceScale {
    width: f64,
    pub duration_us: u64,
}

impl RaceScale {
    /// A scale that fits all runs into `width`.
    pub fn new<'a>(runs: impl IntoIterator<Item = &'a FinishedRun>, width: f64) -> RaceScale {
        let durations = runs.into_iter().map(|run| active_period(&run.stage)).map(|(from, to)| to - from);
        let longest_us = durations.max().unwrap_or(1_000_000);
        // Leave space for the last effect and its label.
        RaceScale { width, duration_us: longest_us + longest_us / 12 }
    }

    fn px_per_us(self) -> f64 {
        (self.width - SPACE_BEFORE) / self.duration_us.max(1) as f64
    }

    fn starting_at(self, from_us: u64) -> Scale {
        let before_us = (SPACE_BEFORE / self.px_per_us()) as u64;
        Scale::linear(from_us.saturating_sub(before_us), from_us + self.duration_us, self.width)
    }

    /// The position and the label of each tick.
    fn ticks(self) -> impl Iterator<Item = (f64, String)> {
        let tick = tick_us(self.px_per_us());
        (0..)
            .map(move |n| (SPACE_BEFORE + (n * tick) as f64 * self.px_per_us(), tick_label(n * tick, tick)))
            .take_while(move |(x, _)| *x <= self.width)
    }

    pub fn axis(self) -> Picture {
        let ticks = self.ticks().filter(|(x, _)| *x < self.width - 14.0);
        let shapes = ticks.map(|(x, label)| Shape::text(x, 18.0, "middle", "ax", &label)).collect();
        Picture { width: self.width, height: AXIS_HEIGHT, label: "Time axis, in seconds".to_owned(), shapes }
    }
}

/// Draws a run as a compact timeline. Narrow screens set `has_text` to false to omit the labels.
pub fn strip(run: &FinishedRun, scale: RaceScale, has_text: bool, label: &str) -> Picture {
    let stage = &run.stage;
    let grid: Vec<String> = scale.ticks().map(|(x, _)| format!("M{x:.1} 0V{HEIGHT}")).collect();
    let mut painter = Painter {
        stage,
        shown: shown_schedules(stage),
        scale: scale.starting_at(active_period(stage).0),
        lane_height: lane_height(stage),
        width: scale.width,
        has_text,
        shapes: vec![Shape::path(grid.concat(), "axl")],
    };
    painter.overlaps();
    painter.downtimes();
    painter.waits();
    painter.sections();
    painter.holds();
    painter.shapes.extend(run.quorum.shapes(&painter.scale, stage.at_us, LOCK_Y, NODE_HEIGHT));
    painter.effects();
    Picture { width: scale.width, height: HEIGHT, label: label.to_owned(), shapes: painter.shapes }
}

/// Draws the row labels that go to the left of a compact timeline.
pub fn lane_names(stage: &RunState) -> Picture {
    let height = lane_height(stage);
    let replicas = stage.replicas.keys().enumerate().filter(|_| height >= MIN_DETAILED_LANE);
    let shapes = replicas
        .map(|(index, name)| (14.0 + index as f64 * height, name.clone()))
        .chain([(LOCK_Y + 9.0, "lock".to_owned()), (EFFECTS_Y + 4.0, stage.setup.sink.to_string())])
        .map(|(y, name)| Shape::text(30.0, y, "end", "ax", &name));
    Picture { width: 36.0, height: HEIGHT, label: "Names of the lanes".to_owned(), shapes: shapes.collect() }
}

fn lane_height(stage: &RunState) -> f64 {
    LOCK_Y / stage.replicas.len().max(2) as f64
}

struct Painter<'a> {
    stage: &'a RunState,
    shown: ShownSchedules,
    scale: Scale,
    lane_height: f64,
    width: f64,
    has_text: bool,
    shapes: Vec<Shape>,
}

impl Painter<'_> {
    /// The y coordinate and the height of the bars in a replica's timeline row.
    fn bar(&self, replica: &str) -> Option<(f64, f64)> {
        let lane = self.stage.replicas.keys().position(|name| name == replica)? as f64 * self.lane_height;
        Some((lane + (self.lane_height * 0.125).min(3.0), (self.lane_height * 0.625).clamp(0.8, 15.0)))
    }

    fn x_range(&self, (from, to): Span) -> (f64, f64) {
        let from = self.scale.x(from);
        (from, self.scale.x(to.unwrap_or(self.stage.at_us)).max(from + 2.0))
    }

    fn overlaps(&mut self) {
        for overlap in overlap_periods(self.stage, &self.shown) {
            let (from, to) = self.x_range((overlap.from_us, overlap.until_us));
            self.shapes.push(Shape::hatched([from, 2.0, to - from, 42.0], 0, "viol-f", "vi"));
        }
    }

    fn downtimes(&mut self) {
        for stop in &self.stage.track.downtimes {
            let Some((top, height)) = self.bar(&stop.replica) else { continue };
            let (from, to) = self.x_range(stop.span);
            let area = [from, top + height + self.lane_height / 12.0, to - from, (self.lane_height / 5.0).min(5.0)];
            let title = format!("{} {}", stop.replica, if stop.dead { "crashed" } else { "paused" });
            self.shapes.push(Shape::Group { title, shapes: vec![Shape::hatched(area, 0, "frost", "fr")] });
        }
    }

    fn waits(&mut self) {
        for wait in self.stage.track.waits.iter().filter(|wait| self.shown.row(&wait.schedule).is_some()) {
            let Some((top, height)) = self.bar(&wait.attempt.replica) else { continue };
            let ((from, to), y, hue) = (self.x_range(wait.span), top + height / 2.0, hue(&wait.attempt.replica));
            self.shapes.push(Shape::horizontal_line(from, to, y, &format!("wait s-{hue}")));
            let mut free_x = f64::NEG_INFINITY;
            for busy_us in wait.busy.iter().filter(|_| self.lane_height >= MIN_DETAILED_LANE) {
                let x = self.scale.x(*busy_us);
                // Each "busy" reply is drawn as a ring. Skip a ring that would overlap the previous one.
                if x >= free_x {
                    self.shapes.push(Shape::circle(x, y, 3.0, &format!("busy s-{hue}")));
                    free_x = x + 9.0;
                }
            }
        }
    }

    fn sections(&mut self) {
        for section in self.stage.track.sections.iter().filter(|section| self.shown.row(&section.schedule).is_some()) {
            let replica = &section.attempt.replica;
            let Some((top, height)) = self.bar(replica) else { continue };
            let ((from, to), hue) = (self.x_range(section.span), hue(replica));
            let mut x = from;
            for denied in &section.denied {
                let (start, end) = self.x_range(*denied);
                self.shapes.extend(solid_bar([x, top, start - x, height], hue));
                self.shapes.push(hollow_bar([start, top, end.min(to) - start, height], hue));
                x = end;
            }
            self.shapes.extend(solid_bar([x, top, to - x, height], hue));
            if self.has_text && self.lane_height >= 20.0 && to - from > 20.0 {
                let class = format!("t t-6 i-{hue} h-{hue}");
                self.shapes.push(Shape::text(from + 7.0, top + 11.5, "start", &class, replica));
            }
        }
    }

    fn holds(&mut self) {
        if !self.stage.uses_store() {
            if self.has_text {
                self.shapes.push(Shape::text(SPACE_BEFORE, LOCK_Y + 9.0, "start", "t t-s", "no lock"));
            }
            return;
        }
        self.shapes.push(Shape::horizontal_line(0.0, self.width, LOCK_Y + 5.0, "lk-free"));
        for hold in &self.stage.track.holds {
            let (from, to) = self.x_range(hold.span);
            let hue = hold.owner.as_ref().map_or('n', |owner| hue(&owner.replica));
            self.shapes.push(Shape::rect([from, LOCK_Y, to - from, 10.0], &format!("lk s-{hue}")));
            self.shapes.push(Shape::horizontal_line(from, to, LOCK_Y + 10.0, &format!("lk-base s-{hue}")));
        }
    }

    fn effects(&mut self) {
        let mut previous = None;
        let mut effects =
            self.stage.track.effects.iter().filter(|effect| self.shown.row(&effect.slot.schedule).is_some()).peekable();
        while let Some(effect) = effects.next() {
            // If two effects of the same slot would be drawn on top of each other, shift the later one to the right.
            let exact = self.scale.x(effect.at_us);
            let x = previous.filter(|(slot, _)| *slot == &effect.slot).map_or(exact, |(_, free_x)| exact.max(free_x));
            previous = Some((&effect.slot, x + 13.0));
            let next_x = effects.peek().map_or(self.width, |next| self.scale.x(next.at_us));
            self.shapes.push(self.effect(effect, x, next_x - x));
        }
    }

    /// Draws an effect as a diamond. The label goes on the right if it fits in `space_right`, otherwise on the left.
    fn effect(&self, effect: &Effect, x: f64, space_right: f64) -> Shape {
        let hue = hue(&effect.attempt.replica);
        let (is_accepted, is_stale) = (effect.answer == EffectAnswer::Accepted, self.stage.is_stale(effect.seq));
        let diamond =
            |class: String| Shape::path(format!("M{x:.1} {}l5.5 5.5-5.5 5.5-5.5-5.5z", EFFECTS_Y - 5.5), &class);
        let mut shapes = if is_accepted {
            vec![diamond(format!("f-{hue}")), diamond(format!("edge s-{hue}"))]
        } else {
            let slash = format!("M{:.1} {:.1}l5.4-5.4", x - 2.7, EFFECTS_Y + 2.7);
            vec![diamond(format!("hollow s-{hue}")), Shape::path(slash, &format!("open s-{hue}"))]
        };
        let is_harm = is_accepted && (effect.nth > 1 || is_stale);
        if is_harm {
            shapes.push(Shape::circle(x, EFFECTS_Y, 7.6, "viol-e"));
        }
        let text = match &effect.answer {
            EffectAnswer::Rejected(guard) | EffectAnswer::GuardUnreachable(guard) => {
                Some(format!("rejected by {guard}"))
            }
            _ if is_accepted && effect.nth > 1 => Some(format!("{}× for this tick", effect.nth)),
            _ => is_stale.then(|| "late".to_owned()),
        };
        if let Some(text) = text.filter(|_| self.has_text) {
            let class = if is_harm { "t t-s t-bad t-halo" } else { "t t-s t-halo" };
            let needed = 20.0 + text.chars().count() as f64 * LETTER_WIDTH;
            let (x, anchor) = if space_right < needed && x > needed { (x - 12.0, "end") } else { (x + 12.0, "start") };
            shapes.push(Shape::text(x, EFFECTS_Y + 4.0, anchor, class, &text));
        }
        let answer = if is_accepted { "accepted" } else { "rejected" };
        let slot = words::clock(effect.slot.fire_ms);
        Shape::Group { title: format!("{answer} payment of {}, tick {slot}", effect.attempt.replica), shapes }
    }
}

fn solid_bar(area @ [_, _, width, height]: [f64; 4], hue: char) -> Option<Shape> {
    let radius = if width > 6.0 && height > 8.0 { 3 } else { 0 };
    (width > 0.0).then(|| Shape::hatched(area, radius, &format!("f-{hue}"), &format!("h{hue}")))
}

fn hollow_bar([x, y, width, height]: [f64; 4], hue: char) -> Shape {
    let inside_stroke = [x + 0.75, y + 0.75, (width - 1.5).max(1.5), (height - 1.5).max(0.5)];
    Shape::hatched(inside_stroke, 2, &format!("hollow s-{hue}"), &format!("o{hue}"))
}
