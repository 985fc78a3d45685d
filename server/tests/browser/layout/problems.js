// Lists what is wrong with the layout of the page at its present size. The browser tests run this in the page.

/** Text may touch its neighbour or the edge of its box by this many pixels. */
const SLACK = 2;
/** The boxes that their text must stay in. */
const FRAMES = ".st-card, .st-node, .st-payment, .st-pill, .btn, .opt, .panel, td, th";
/** Text that repeats a title, and gives way to the tabs beside it. */
const MAY_BE_SHORTENED = ".story-topic, .scene-tab.more";

const boxOf = (element) => element.getBoundingClientRect();
const isShown = (element) => element?.checkVisibility({ visibilityProperty: true, opacityProperty: true });
const shown = (css, root = document) => [...root.querySelectorAll(css)].filter(isShown);
const quoted = (node) => `"${node.textContent.trim().replace(/\s+/g, " ").slice(0, 40)}"`;
const named = (element) => `.${element.closest("[class]:not([class=''])").classList[0]}`;

function* ancestors(element) {
  for (let one = element; one !== document.body; one = one.parentElement) yield one;
}

function common(one, other) {
  const left = Math.max(one.left, other.left);
  const top = Math.max(one.top, other.top);
  const width = Math.min(one.right, other.right) - left;
  const height = Math.min(one.bottom, other.bottom) - top;
  return width > SLACK && height > SLACK ? new DOMRect(left, top, width, height) : null;
}

function isWithin(inner, outer, slack = SLACK) {
  const spills = [outer.left - inner.left, inner.right - outer.right, outer.top - inner.top, inner.bottom - outer.bottom];
  return Math.max(...spills) <= slack;
}

/** The boxes of a text's lines, without the space above and below the letters. */
function linesOf(node) {
  const range = new Range();
  range.setStart(node, node.data.search(/\S/));
  range.setEnd(node, node.data.trimEnd().length);
  const boxes = [...range.getClientRects()].filter((box) => box.width > 0);
  return boxes.map((box) => new DOMRect(box.x, box.y + box.height * 0.15, box.width, box.height * 0.7));
}

/** Each text that is meant to be seen, with the lines that are not scrolled out of their box. */
function texts() {
  const all = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const node = walker.currentNode;
    const element = node.parentElement;
    if (!node.data.trim() || !isShown(element) || element.closest("textarea, select, .skip, [popover]")) continue;
    if (element.matches("details:not([open])")) continue;
    // The markers for which a state has no room lie under their count.
    const isUnder = (count) => common(boxOf(count), boxOf(element));
    if (element.closest(".fleet-marker") && shown(".fleet-crowd").some(isUnder)) continue;
    const clips = [...ancestors(element)].filter((one) => getComputedStyle(one).overflow !== "visible");
    const isForScreenReaders = clips.some((one) => boxOf(one).width <= 1);
    if (isForScreenReaders || element.closest(MAY_BE_SHORTENED)) continue;
    const scrollers = clips.filter((one) => /auto|scroll/.test(getComputedStyle(one).overflow));
    const lines = linesOf(node).filter((line) => scrollers.every((one) => isWithin(line, boxOf(one))));
    all.push({ node, element, lines, clips });
  }
  return all;
}

function* clipped({ node, element, lines, clips }) {
  const frames = [...ancestors(element)].filter((one) => one.matches(FRAMES));
  const tooSmall = [...clips, ...frames].find((one) => lines.some((line) => !isWithin(line, boxOf(one))));
  if (tooSmall) yield `clipped: ${quoted(node)} does not fit ${named(tooSmall)}`;
}

/** The step's title wraps on a phone, but its bar does not grow. */
function* tallTitle(title) {
  if (!isWithin(boxOf(title), boxOf(title.parentElement), 0)) yield `clipped: ${quoted(title)} does not fit its bar`;
}

function* squeezed({ node, element, lines }) {
  const rows = new Set(lines.map((line) => Math.round(line.y))).size;
  if (rows > 4 && node.data.length / rows < 14) yield `squeezed: ${quoted(node)} in ${named(element)} has ${rows} lines`;
}

/** Whether `other` is drawn at this place, and over `element` if that matters. A sticky bar may be scrolled away. */
function isInTheWay(other, element, place, mustBeAbove) {
  const before = scrollY;
  scrollTo(0, before + place.y - innerHeight / 2);
  const stack = document.elementsFromPoint(place.x + place.width / 2, place.y + place.height / 2 + before - scrollY);
  scrollTo(0, before);
  if (!stack.includes(other) || !stack.includes(element)) return false;
  return !mustBeAbove || stack.indexOf(other) < stack.indexOf(element);
}

function* covered(all) {
  const isOpaque = (element) => !/^rgba|\//.test(getComputedStyle(element).backgroundColor);
  const asBox = (element) => ({ node: element, element, lines: [...element.getClientRects()], isBox: true });
  const obstacles = [...shown("body *").filter(isOpaque).map(asBox), ...all];
  for (const { node, element, lines } of [...all, ...shown(".st-break").map(asBox)]) {
    const covers = (other) =>
      lines.some((line) =>
        other.lines.some((box) => {
          const place = common(line, box);
          return place && !other.element.contains(element) && isInTheWay(other.element, element, place, other.isBox);
        }),
      );
    const cover = obstacles.find(covers);
    if (cover) yield `covered: ${quoted(node)} in ${named(element)} by ${named(cover.element)}`;
  }
}

/** A timeline's labels neither touch each other, nor spill out of their plates or the picture. */
function* crowdedLabels(timeline) {
  const all = shown("text", timeline).map((text) => ({ text, box: linesOf(text.firstChild)[0] }));
  for (const [index, { text, box }] of all.entries()) {
    const other = all.slice(0, index).find((earlier) => common(box, earlier.box));
    if (other) yield `timeline: ${quoted(text)} overlaps ${quoted(other.text)}`;
    const plate = text.parentElement.matches(".tl-label") ? text.previousElementSibling : timeline;
    if (!isWithin(box, boxOf(plate)) || !isWithin(box, boxOf(timeline))) yield `timeline: ${quoted(text)} has no room`;
  }
}

/** A wire is a border of its box, which leads from its replica's card to its target. A quorum's stub has no target. */
function* looseEnds(wire) {
  const stage = wire.closest(".st");
  const card = stage.querySelector(wire.matches(".from-0") ? ".st-replica.at-0" : ".st-replica.at-1");
  const name = `wire: ${card.dataset.replica} ${wire.classList[1]}`;
  const box = boxOf(wire);
  const hasBorder = (side) => getComputedStyle(wire).getPropertyValue(`border-${side}-width`) !== "0px";
  const corners = ["left", "right"].flatMap((across) => ["top", "bottom"].map((down) => [across, down]));
  const ends = corners.filter(([across, down]) => hasBorder(across) !== hasBorder(down));
  const reaches = (part) => ends.some(([across, down]) => isWithin(new DOMRect(box[across], box[down]), boxOf(part), 4));
  if (!reaches(card)) yield `${name} does not start at its card`;
  if (wire.matches(".to-store") && shown(".st-fan", stage).length > 0) return;
  const node = wire.matches(".to-node") && shown(".st-node", stage)[[...wire.parentElement.children].indexOf(wire)];
  if (!reaches(node || stage.querySelector(wire.matches(".to-bank") ? ".st-bank" : ".st-store"))) {
    yield `${name} does not reach its target`;
  }
}

/** A listing that scrolls keeps its marker in sight. */
function* hiddenMarker(listing) {
  const [line] = shown(".here, .held", listing);
  if (line && !isWithin(boxOf(line), boxOf(listing))) yield `code: ${quoted(line)} is out of sight`;
}

/** `width` is the window's, because a phone widens `innerWidth` to fit the page. */
window.layoutProblems = (width) => {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync("* { pointer-events: auto !important; scroll-behavior: auto !important }");
  document.adoptedStyleSheets = [sheet];
  for (const animation of document.getAnimations()) {
    if (animation.effect.getComputedTiming().endTime < Infinity) animation.finish();
  }
  const all = texts();
  const problems = [
    ...(document.documentElement.scrollWidth > width ? ["the page scrolls sideways"] : []),
    ...all.flatMap((text) => [...clipped(text), ...squeezed(text)]),
    ...shown(".step-now > b").flatMap((title) => [...tallTitle(title)]),
    ...covered(all),
    ...shown(".tl").flatMap((timeline) => [...crowdedLabels(timeline)]),
    ...shown(".st-listing").flatMap((listing) => [...hiddenMarker(listing)]),
    ...shown(".st-wire").flatMap((wire) => [...looseEnds(wire)]),
  ];
  document.adoptedStyleSheets = [];
  return [...new Set(problems)];
};
