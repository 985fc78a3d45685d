//! Joins marks into points and bars, and tells those as a list.

use std::collections::BTreeMap;

use super::lanes::Lanes;
use super::{ItemEdge, Lane, Mark, MarkKind, Timeline, Until};
use crate::{seconds, time_of_day};

/// A point or a bar, as its latest mark has left it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimelineItem<'a> {
    /// The indices of the marks that begin and end it.
    pub first: usize,
    pub last: Option<usize>,
    pub lane: &'a Lane,
    pub kind: MarkKind,
    pub words: Vec<String>,
    pub until_ms: Option<i64>,
}

/// Folds the marks of each item into one [`TimelineItem`]. With `until`, later marks are ignored.
pub(super) fn items(marks: &[Mark], until: Option<Until>) -> Vec<TimelineItem<'_>> {
    let mut items: Vec<TimelineItem> = Vec::new();
    let mut index_by_item_id = BTreeMap::new();
    for (index, mark) in marks.iter().enumerate().filter(|(_, mark)| until.is_none_or(|until| until.includes(mark))) {
        let Mark { lane, kind, until_ms, .. } = mark;
        let words = mark.words();
        if mark.edge == ItemEdge::Begins {
            index_by_item_id.insert(mark.item, items.len());
            items.push(TimelineItem { first: index, last: None, lane, kind: *kind, words, until_ms: *until_ms });
        } else if let Some(item) = index_by_item_id.get(&mark.item).map(|index| &mut items[*index]) {
            item.kind = *kind;
            item.until_ms = until_ms.or(item.until_ms);
            item.last = item.last.or((mark.edge == ItemEdge::Ends).then_some(index));
            if !words.is_empty() {
                item.words = words;
            }
        }
    }
    items
}

impl Timeline {
    /// The points and bars in the order in which they begin.
    pub fn items(&self) -> Vec<TimelineItem<'_>> {
        items(&self.marks, None)
    }

    /// The same content as the picture, as one line for each item.
    pub fn list(&self, until: Option<Until>) -> Vec<String> {
        let Lanes { timeline: Timeline { marks, .. }, members } = Lanes::of(self);
        let line = |item: TimelineItem| {
            let mark = &marks[item.first];
            let time_ms = self.reading_ms(mark.time_ms);
            let time = if self.zero_ms.is_some() { seconds(time_ms) } else { time_of_day(time_ms) };
            let time = if mark.is_earlier { format!("Before {time}") } else { time };
            let lane_name = match item.lane {
                Lane::Top => None,
                Lane::Lock => self.store.clone(),
                Lane::Replica(name) => members.iter().find(|names| names[0] == *name).map(|names| names.join(", ")),
            };
            let lane_name = lane_name.map(|name| format!(", {name}")).unwrap_or_default();
            let description = match (item.kind, item.words.first()) {
                // The line before has said so, and only the length would be new.
                (MarkKind::Down, _) if item.last.is_none() && !mark.is_earlier => return None,
                (MarkKind::Unlocked, None) => "loses the lock while it is paused",
                (_, words) => words?,
            };
            Some(format!("{time}{lane_name}: {description}."))
        };
        items(&marks, until).into_iter().filter_map(line).collect()
    }
}
