//! Places labels on the lines of the topology map so that they do not overlap. If space is short, a label shrinks to
//! its icon and badge, and then to a dot.

use std::fmt::Write;

use super::geometry::{Area, Curve};
use crate::ui::html::escaped;
use crate::ui::hue;

/// Height of a label, in pixels.
const HEIGHT: i32 = 20;

#[derive(Clone, Debug, Default)]
pub(super) struct MapLabel<'a> {
    /// The replica that the label belongs to.
    pub badge: Option<&'a str>,
    /// The name of the icon at the start of the label, if any.
    pub icon: Option<&'static str>,
    /// Text in a monospaced font.
    pub code: &'a str,
    /// Bold text.
    pub bold: &'a str,
    /// Normal text.
    pub text: String,
    /// Further CSS classes.
    pub class: &'static str,
}

impl MapLabel<'_> {
    fn head(&self) -> i32 {
        3 + 17 * i32::from(self.badge.is_some()) + 17 * i32::from(self.icon.is_some())
    }

    fn is_bare(&self) -> bool {
        self.code.is_empty() && self.bold.is_empty() && self.text.is_empty()
    }

    fn width(&self) -> i32 {
        let (code, bold, text) = (chars(self.code), chars(self.bold), chars(&self.text));
        let gaps = [code, bold, text].iter().filter(|n| **n > 0).count() as i32 * 5;
        self.head() + (code * 67 + bold * 64 + text * 59) / 10 + gaps + 2
    }

    fn draw(&self, area: Area, whole: bool, out: &mut String) {
        let Area { x, y, w, h } = area;
        _ = write!(
            out,
            r#"<g transform="translate({x} {y})"><rect x=".5" y=".5" width="{}" height="{}" rx="3" class="pill {}"/>"#,
            w - 1,
            h - 1,
            self.class
        );
        let mut at = 3;
        if let Some(icon) = self.icon {
            _ = write!(
                out,
                r##"<svg x="{}" y="4" width="12" height="12" viewBox="0 0 16 16" class="ic-in ic-2"><use href="#i-{icon}"/></svg>"##,
                at + 1
            );
            at += 17;
        }
        if let Some(name) = self.badge {
            badge(name, at, 3, out);
            at += 17;
        }
        if whole {
            at += 2;
            for (text, class, wide) in [(self.code, "pc", 67), (self.bold, "pl", 64), (self.text.as_str(), "pt", 59)] {
                if !text.is_empty() {
                    _ = write!(out, r#"<text x="{at}" y="14" class="{class}">{}</text>"#, escaped(text));
                    at += chars(text) * wide / 10 + 5;
                }
            }
        }
        out.push_str("</g>");
    }
}

fn chars(text: &str) -> i32 {
    text.chars().count() as i32
}

/// Draw a replica's coloured badge, 14 pixels in size.
pub(super) fn badge(name: &str, x: i32, y: i32, out: &mut String) {
    let hue = hue(name);
    let name = escaped(name);
    _ = write!(
        out,
        r#"<rect x="{x}" y="{y}" width="14" height="14" rx="2" class="f-{hue}"/><rect x="{x}" y="{y}" width="14" height="14" rx="2" fill="url(#h{hue})"/><text x="{}" y="{}" class="pb i-{hue} h-{hue}">{name}</text>"#,
        x + 7,
        y + 11
    );
}

/// Tracks the occupied areas of the map, so that labels do not overlap.
pub(super) struct LabelSpace {
    pub taken: Vec<Area>,
    /// Labels must stay inside this area.
    pub bounds: Area,
}

impl LabelSpace {
    fn fits(&self, area: Area) -> bool {
        !self.taken.iter().any(|taken| taken.overlaps(area))
    }

    fn around(&self, (x, y): (i32, i32), w: i32, h: i32) -> Area {
        let bounds = self.bounds;
        let x = (x - w / 2).clamp(bounds.x, (bounds.x + bounds.w - w).max(bounds.x));
        Area { x, y: (y - h / 2).clamp(bounds.y, (bounds.y + bounds.h - h).max(bounds.y)), w, h }
    }

    /// Draw a dot in place of `label`. Draw nothing if the dot does not fit either.
    fn dot(&self, label: &MapLabel<'_>, (x, y): (i32, i32), out: &mut String) {
        if self.fits(Area { x: x - 4, y: y - 4, w: 8, h: 8 }) {
            let hue = label.badge.map_or('n', hue);
            _ = write!(out, r#"<circle cx="{x}" cy="{y}" r="4" class="f-{hue} dot"/>"#);
        }
    }

    /// Place a label at the first free position on `curve`. `parts` lists the candidates as fractions of its length.
    pub fn put(&mut self, label: &MapLabel<'_>, curve: Curve, parts: &[f64], out: &mut String) {
        if label.head() == 3 && label.is_bare() {
            return self.dot(label, curve.at(parts.first().copied().unwrap_or(0.5)), out);
        }
        let whole = parts.iter().map(|part| (*part, label.width(), true));
        let mark = parts.iter().map(|part| (*part, label.head(), false)).filter(|(_, w, _)| *w > 3);
        for (part, w, is_whole) in whole.chain(mark) {
            let area = self.around(curve.at(part), w, HEIGHT);
            if self.fits(area) {
                self.taken.push(area);
                return label.draw(area, is_whole, out);
            }
        }
        self.dot(label, curve.at(parts.first().copied().unwrap_or(0.5)), out);
    }
}
