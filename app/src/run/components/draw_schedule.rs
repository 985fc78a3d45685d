//! Decides when each part of the run view is redrawn. With many replicas, a full redraw takes longer than one animation
//! frame, so the parts take turns. Each part has its own redraw signal and its own displayed time.

use leptos::prelude::*;

/// A part of the run view that is redrawn as a unit.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    /// The replica cards, the lock panel, the caption, and everything else outside the map, timeline and inspector.
    Cards,
    Map,
    Timeline,
    Inspector,
}

const PARTS: usize = 4;

/// With at most this many replicas, the whole run view is redrawn in one animation frame.
const MAX_REPLICAS_PER_FRAME: usize = 3;

/// The redraw state of one part of the run view.
#[derive(Clone, Copy)]
pub(super) struct PartClock {
    /// A redraw counter. Views subscribe to it, so incrementing it rerenders them.
    pub frame: RwSignal<u64>,
    /// The time that this part of the view displays, in microseconds on the run's clock.
    pub now: RwSignal<u64>,
    /// When `now` was set, in milliseconds on the page's clock.
    set_ms: StoredValue<f64>,
    /// Whether new events arrived since the last redraw.
    stale: StoredValue<bool>,
}

impl PartClock {
    fn new(now: u64) -> PartClock {
        PartClock {
            frame: RwSignal::new(0),
            now: RwSignal::new(now),
            set_ms: StoredValue::new(0.0),
            stale: StoredValue::new(false),
        }
    }

    fn draw(self) {
        self.stale.set_value(false);
        self.frame.update(|frame| *frame += 1);
    }
}

/// The redraw states of all parts of the run view. Contains only handles, so it can be copied.
#[derive(Clone, Copy)]
pub(super) struct DrawSchedule {
    parts: [PartClock; PARTS],
    last_drawn: StoredValue<usize>,
}

impl DrawSchedule {
    /// Creates the redraw state. Every part of the view initially displays the time `now`.
    pub fn new(now: u64) -> DrawSchedule {
        DrawSchedule { parts: [(); PARTS].map(|()| PartClock::new(now)), last_drawn: StoredValue::new(0) }
    }

    pub fn part(self, part: Part) -> PartClock {
        self.parts[part as usize]
    }

    /// Marks every part of the view as needing a redraw. Called when new events arrive.
    pub fn mark_stale(self) {
        self.parts.iter().for_each(|part| part.stale.set_value(true));
    }

    /// Redraws every part of the view immediately, showing the time `now`.
    pub fn draw_all(self, now: u64) {
        for part in self.parts {
            part.now.set(now);
            part.draw();
        }
    }

    /// Called once per animation frame. Redraws, in round-robin order, the parts that have new events or were last
    /// updated at least `max_age_ms` ago. The more replicas there are, the fewer parts are redrawn per frame (at least
    /// one).
    pub fn draw_next(self, replicas: usize, at_us: u64, page_ms: f64, max_age_ms: f64) {
        let last = self.last_drawn.get_value();
        let mut room = (PARTS * MAX_REPLICAS_PER_FRAME / replicas.max(1)).max(1);
        for next in (1..=PARTS).map(|by| (last + by) % PARTS) {
            let part = self.parts[next];
            let (stale, old) = (part.stale.get_value(), page_ms - part.set_ms.get_value() >= max_age_ms);
            if !stale && !old {
                continue;
            }
            self.last_drawn.set_value(next);
            if old {
                part.set_ms.set_value(page_ms);
                part.now.set(at_us);
            }
            if stale {
                part.draw();
            }
            room -= 1;
            if room == 0 {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each part's redraw count and displayed time.
    fn drawn(schedule: DrawSchedule) -> Vec<(u64, u64)> {
        schedule.parts.iter().map(|part| (part.frame.get_untracked(), part.now.get_untracked())).collect()
    }

    #[test]
    fn large_stage_redraws_one_part_per_frame_in_turn() {
        let owner = Owner::new();
        owner.with(|| {
            let schedule = DrawSchedule::new(7);
            for frame in 1..=8u32 {
                schedule.mark_stale();
                schedule.draw_next(9, 100, f64::from(frame), f64::INFINITY);
                let times = drawn(schedule).iter().map(|(times, _)| *times).sum::<u64>();
                assert_eq!(times, u64::from(frame), "one part per frame");
            }
            assert_eq!(drawn(schedule), [(2, 7); PARTS]);
            schedule.draw_next(9, 100, 9.0, f64::INFINITY);
            assert_eq!(
                drawn(schedule).iter().filter(|(times, _)| *times == 3).count(),
                1,
                "only the part that is still stale"
            );
        });
    }

    #[test]
    fn small_stage_redraws_all_stale_parts_in_one_frame() {
        let owner = Owner::new();
        owner.with(|| {
            let schedule = DrawSchedule::new(7);
            schedule.draw_next(3, 100, 1.0, f64::INFINITY);
            assert_eq!(drawn(schedule), [(0, 7); PARTS]);
            schedule.mark_stale();
            schedule.draw_next(3, 100, 2.0, f64::INFINITY);
            assert_eq!(drawn(schedule), [(1, 7); PARTS]);
            // Advance the time without adding any events.
            schedule.draw_next(3, 200, 120.0, 100.0);
            assert_eq!(drawn(schedule), [(1, 200); PARTS]);
            schedule.draw_next(3, 300, 150.0, 100.0);
            assert_eq!(drawn(schedule), [(1, 200); PARTS]);
            schedule.draw_all(50);
            assert_eq!(drawn(schedule), [(2, 50); PARTS]);
        });
    }
}
