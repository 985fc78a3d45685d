//! The layout of the map, in pixels. It depends only on the width, the replicas, and the stores that the run needs.

use locks::ids::Endpoint;

use super::is_used;
use crate::run::state::RunState;

/// The minimum width for three replica cards side by side. Must match `card.css`.
const THREE_CARDS: i32 = 700;
/// The minimum width for four replica cards side by side. Must match `card.css`.
const FOUR_CARDS: i32 = 930;
/// Below this width, the map uses the layout for narrow screens.
const NARROW: i32 = 560;
/// The gap between groups of stores, and the gap between Redis nodes. Both are halved on narrow screens.
const GAPS: (i32, i32) = (12, 4);

/// A rectangle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Area {
    pub x: i32,
    pub y: i32,
    pub w: i32,
    pub h: i32,
}

impl Area {
    pub fn overlaps(self, other: Area) -> bool {
        self.x < other.x + other.w
            && other.x < self.x + self.w
            && self.y < other.y + other.h
            && other.y < self.y + self.h
    }

    /// The horizontal centre.
    pub fn middle(self) -> i32 {
        self.x + self.w / 2
    }
}

/// The line of a link: from a replica to a store, or between the two nodes of a failover pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Curve {
    pub from: (i32, i32),
    pub to: (i32, i32),
}

impl Curve {
    /// The curve as the `d` attribute of an SVG `path`.
    pub fn path(self) -> String {
        let ((x0, y0), (x1, y1)) = (self.from, self.to);
        let bend = (y1 - y0) / 2;
        format!("M{x0} {y0}C{x0} {} {x1} {} {x1} {y1}", y0 + bend, y1 - bend)
    }

    /// The point at a fraction of the line's length.
    pub fn at(self, part: f64) -> (i32, i32) {
        let (t, u) = (part, 1.0 - part);
        let ((x0, y0), (x1, y1)) = (self.from, self.to);
        let eased = t * t * (3.0 - 2.0 * t);
        let down = 1.5 * t * u + t * t * t;
        (x0 + (f64::from(x1 - x0) * eased) as i32, y0 + (f64::from(y1 - y0) * down) as i32)
    }
}

/// The layout of the map.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Geometry {
    pub width: i32,
    pub height: i32,
    /// Whether the layout for narrow screens is used.
    pub small: bool,
    /// Each replica's name, with the rectangle on the map at which its network links start.
    pub replicas: Vec<(String, Area)>,
    /// Whether the map draws its own replica boxes. They are needed when the replica cards do not fit in one row.
    pub has_replica_boxes: bool,
    pub stores: Vec<(Endpoint, Area)>,
}

impl Geometry {
    pub fn new(stage: &RunState, width: i32) -> Geometry {
        let names: Vec<&String> = stage.replicas.keys().collect();
        let (count, small) = (names.len() as i32, width < NARROW);
        let has_replica_boxes = !(count <= 3 && width >= THREE_CARDS || count == 4 && width >= FOUR_CARDS);
        let (columns, gap) = match (has_replica_boxes, count) {
            (false, 4) => (4, 8),
            (false, _) => (3, 16),
            (true, _) => (count.max(1), if small { 4 } else { 8 }),
        };
        let top = match (has_replica_boxes, small) {
            (false, _) => 0,
            (true, false) => 28,
            (true, true) => 36,
        };
        let column = (width - gap * (columns - 1)) / columns;
        let place = |at: usize| Area { x: at as i32 * (column + gap), y: 0, w: column, h: top };
        let replicas = names.into_iter().cloned().enumerate().map(|(at, name)| (name, place(at))).collect();

        let links = if small { 104 } else { 108 + 6 * (count - 3).clamp(0, 6) };
        let y = top + links;
        let h = if small { 50 } else { 46 };
        // The relative widths of the boxes: `node` for each Redis node, `other` for Postgres and for the bank service.
        let (node, other) = if small { (11, 13) } else { (10, 17) };
        let (wide, near) = if small { (GAPS.0 / 2, GAPS.1 / 2) } else { GAPS };
        let free = width - 4 * near - 2 * wide;
        let unit = |parts: i32| free * parts / (5 * node + 2 * other);
        let mut stores = Vec::new();
        let mut x = 0;
        for number in 1..=Endpoint::REDIS_NODES {
            stores.push((Endpoint::Redis(number), Area { x, y, w: unit(node), h }));
            x += unit(node) + near;
        }
        x += wide - near;
        stores.push((Endpoint::Postgres, Area { x, y, w: unit(other), h }));
        x += unit(other) + wide;
        stores.push((Endpoint::Bank, Area { x, y, w: width - x, h }));
        let mut height = y + h;
        // The boxes of etcd and ZooKeeper each take the place of two Redis nodes. If those nodes are in use, the box
        // goes below them instead.
        for (store, first) in [(Endpoint::Etcd, 2), (Endpoint::ZooKeeper, 4)] {
            if !is_used(stage, store) {
                continue;
            }
            let nodes = [first, first + 1].map(Endpoint::Redis);
            let mut area = Area { x: i32::from(first - 1) * (unit(node) + near), y, w: 2 * unit(node) + near, h };
            if is_used(stage, nodes[0]) {
                area.y += h + 34;
                height = area.y + h;
            } else {
                stores.retain(|(endpoint, _)| !nodes.contains(endpoint));
            }
            stores.push((store, area));
        }
        for store in &stage.topology.stores {
            if let Some(primary) = store.endpoint.primary()
                && let Some((_, of)) = stores.iter().find(|(endpoint, _)| *endpoint == primary).copied()
            {
                stores.push((store.endpoint, Area { y: y + h + 34, ..of }));
                height = y + h + 34 + h;
            }
        }
        Geometry { width, height, small, replicas, has_replica_boxes, stores }
    }

    pub fn store(&self, endpoint: Endpoint) -> Option<Area> {
        self.stores.iter().find(|(of, _)| *of == endpoint).map(|(_, area)| *area)
    }

    /// Computes the curve that represents a link. Curves from the same replica start side by side, sorted by store.
    /// Curves to the same store end side by side, sorted by replica.
    pub fn curve(&self, replica: &str, endpoint: Endpoint) -> Option<Curve> {
        let to = self.store(endpoint)?;
        if let Some(primary) = endpoint.primary() {
            let of = self.store(primary)?;
            return Some(Curve { from: (of.middle(), of.y + of.h), to: (to.middle(), to.y) });
        }
        let at = self.replicas.iter().position(|(name, _)| name == replica)?;
        let from = self.replicas[at].1;
        let slot = match endpoint {
            Endpoint::Redis(node) => i32::from(node) - 1,
            Endpoint::Etcd => 2,
            Endpoint::ZooKeeper => 4,
            Endpoint::Postgres => 5,
            _ => 6,
        };
        let step = (from.w / 9).min(26);
        let count = self.replicas.len() as i32;
        Some(Curve {
            from: (from.middle() + (slot - 3) * step, from.y + from.h),
            to: (to.x + to.w * (at as i32 + 1) / (count + 1), to.y),
        })
    }
}
