//! Helpers that drive the lesson pages as a learner would. Each works by mouse and by keyboard, see [`InputDevice`].

use std::ops::Deref;
use std::time::Duration;

use app::lesson::scenes::data::Question;
use serde_json::Value;

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::device::{InputDevice, by, with_text};

/// The timeout for the scripted run of a lesson scene.
const SCRIPT: Duration = Duration::from_secs(120);

/// A script that lists the parts of the stage whose text does not fit.
const CLIPPED: &str =
    "return [...document.querySelectorAll('.st-line code, .st-card > header, .st-row td, .st-payment')]
    .filter(part => part.checkVisibility() && part.scrollWidth > part.clientWidth + 1).map(part => part.textContent)";

/// A script that lists prose below 15 px, other text below 12 px, and what a laptop has to scroll for in a main scene.
const SIZES: &str = "
    const PROSE = '.lede, .dock-text, .reply, .correction, .st-caption, .lab-said > p, .pz-moral, .pz-hint, .tl-why, '
        + '.attempt-end > span:not([class]), .to-notes, figcaption, caption, .fix-intro, .fix-cause, #fix-said';
    const problems = new Set();
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
        const element = walker.currentNode.parentElement;
        const text = walker.currentNode.data.trim();
        if (!text || element.getBoundingClientRect().width < 3 || !element.checkVisibility()) continue;
        const scale = element.ownerSVGElement?.getScreenCTM().a ?? element.currentCSSZoom;
        const size = parseFloat(getComputedStyle(element).fontSize) * scale;
        const least = element.closest(PROSE) && !element.closest('code, kbd, .st-pill') ? 15 : 12;
        if (size > 0 && size < least - 0.05) problems.add(`${size.toFixed(1)} px: ${text}`);
    }
    if (document.querySelector('.scene-tab.more[aria-current=true]')) return [...problems];
    const together = '.scene-layout :is(.st-card, .tl), .st-caption, .lab-said, :is(.dock, .pz-goal, .fix-review) :is(.btn-main, .opt)';
    for (const part of document.querySelectorAll(together)) {
        const bottom = part.getBoundingClientRect().bottom + (part.closest('.fix-review') ? 0 : scrollY);
        if (innerWidth > innerHeight && part.checkVisibility() && bottom > innerHeight + 1) problems.add(`ends at ${bottom}: ${part.textContent}`);
    }
    return [...problems];";

/// A learner with their own browser.
pub struct Learner {
    chrome: Chrome,
    pub device: InputDevice,
    size: (u32, u32),
}

impl Deref for Learner {
    type Target = Chrome;

    fn deref(&self) -> &Chrome {
        &self.chrome
    }
}

impl Learner {
    /// Opens a browser window of this size. In keyboard mode, also turns on `prefers-reduced-motion`.
    pub async fn open(device: InputDevice, width: u32, height: u32) -> Learner {
        let chrome = match device {
            InputDevice::Mouse => Chrome::open(width, height).await,
            InputDevice::Keyboard => Chrome::open_with_reduced_motion(width, height).await,
        };
        chrome.resize(width, height).await;
        Learner { chrome, device, size: (width, height) }
    }

    /// Close the browser. Fails if its console has an error.
    pub async fn close(self) {
        self.chrome.close().await;
    }

    /// Wait until an element matches this selector.
    pub async fn wait_for(&self, css: &str) {
        self.until(css, &format!("return {} !== null", by(css))).await;
    }

    /// Wait until the element with this selector contains a text.
    pub async fn wait_for_text(&self, css: &str, text: &str) {
        self.until(text, &format!("return {}.textContent.includes({})", by(css), Value::from(text))).await;
    }

    pub async fn wait_for_phase(&self, moment: &str) {
        self.wait_for(&format!("[data-moment={moment}]")).await;
    }

    /// Clicks "Skip ahead" until playback stops. Then asserts that the lesson scene is in the phase named by `moment`.
    /// A run that does not count, as can happen on a busy machine, is repeated once.
    pub async fn skip_to(&self, moment: &str) {
        let skip = "[...document.querySelectorAll('.dock button')].find(b => b.textContent === 'Skip ahead')?.click();
            const { moment } = document.querySelector('[data-moment]').dataset;
            return moment !== 'watch' && [moment, document.querySelector('.dock').textContent]";
        let mut reached = self.value_within(SCRIPT, moment, skip).await;
        if reached[0] == "retry" && moment != "retry" {
            self.press("Run again").await;
            self.wait_for("[data-moment]:not([data-moment=retry])").await;
            reached = self.value_within(SCRIPT, moment, skip).await;
        }
        assert_eq!(reached[0], moment, "{}", reached[1]);
    }

    /// Press the element with this selector.
    pub async fn press_selector(&self, css: &str) {
        self.device.press(self, &by(css)).await;
    }

    /// Press the element with this text.
    pub async fn press(&self, text: &str) {
        self.device.press(self, &with_text(text)).await;
    }

    /// Press the button that sends `name=value`, and wait for the server's answer. The page must not reload.
    pub async fn submit(&self, name: &str, value: &str) {
        self.script("window.isSamePage = true").await;
        self.press_selector(&format!(
            ".scene-layout :is(.dock, .stage, .own) button[name={name}][value='{value}']:not([aria-disabled=true], .without-scripts)"
        ))
        .await;
        self.until(name, "return window.isSamePage && !document.querySelector('.scene-layout[data-busy]')").await;
    }

    pub async fn to_step(&self, lab: &Served, step: u8) {
        self.client.goto(&format!("{}/lesson/{step}", lab.url)).await.unwrap();
        self.wait_for(&format!("[data-step='{step}'] [data-hydrated]")).await;
    }

    /// Goes to another page of the lesson through the menu of steps.
    pub async fn follow_step(&self, path: &str) {
        self.press_selector(".step-now").await;
        self.follow(&format!("#l-steps a[href='{path}']")).await;
    }

    /// Press a link, and wait until the new page is interactive.
    pub async fn follow(&self, css: &str) {
        self.navigate_by(css).await;
        self.wait_for("[data-hydrated]").await;
    }

    /// Press an element that loads a page, and wait for that page. Also works if scripts are disabled.
    pub async fn navigate_by(&self, css: &str) {
        self.script("document.body.id = 'old'").await;
        match self.device {
            InputDevice::Mouse => {
                self.client.find(fantoccini::Locator::Css(css)).await.expect(css).click().await.expect(css)
            }
            InputDevice::Keyboard => self.press_selector(css).await,
        }
        self.client.wait().for_element(fantoccini::Locator::Css("body:not(#old) #help")).await.expect(css);
    }

    /// Opens a link in a new tab, runs `work` there, and closes the tab.
    pub async fn in_new_tab(&self, css: &str, work: impl AsyncFnOnce()) {
        let (first, before) = (self.client.window().await.unwrap(), self.client.windows().await.unwrap());
        self.press_selector(css).await;
        let opened = async {
            loop {
                if let Some(tab) = self.client.windows().await.unwrap().into_iter().find(|tab| !before.contains(tab)) {
                    return tab;
                }
            }
        };
        let tab = tokio::time::timeout(SCRIPT, opened).await.expect("the link should open a new tab");
        self.client.switch_to_window(tab).await.unwrap();
        self.client.wait().for_element(fantoccini::Locator::Css("[data-hydrated]")).await.expect(css);
        self.resize(self.size.0, self.size.1).await;
        work().await;
        self.client.close_window().await.unwrap();
        self.client.switch_to_window(first).await.unwrap();
    }

    pub async fn reload(&self) {
        self.refresh().await;
        self.wait_for("[data-hydrated]").await;
    }

    /// Opens a scene by its tab, from the menu of extras, or by the switch of a shared tab.
    pub async fn to_scene(&self, id: &str) {
        let button = format!("button[name=scene][value='{id}']");
        if self.script(&format!("return {} !== null", by(&format!(".scene-menu {button}")))).await == true {
            self.press_selector(".scene-tab.more").await;
        }
        self.press_selector(&button).await;
        self.until(id, &format!("return location.search === '?scene={id}' && !{}", by("[data-busy]"))).await;
    }

    /// Selects a radio button of the group `name`.
    pub async fn pick(&self, name: &str, value: &str) {
        self.device.choose_radio(self, &format!(":is(fieldset, [role=radiogroup]):has([name={name}])"), value).await;
    }

    /// Answers a multiple-choice question, correctly if `right` is set. In keyboard mode, presses the choice's number.
    pub async fn answer(&self, question: &Question, right: bool) {
        let (number, choice) = ('1'..).zip(&question.choices).find(|(_, choice)| choice.right == right).unwrap();
        match self.device {
            InputDevice::Mouse => self.submit("choice", &choice.value).await,
            InputDevice::Keyboard => self.key(number).await,
        }
        self.wait_for_text(".dock .reply", if right { "Right" } else { "Not quite." }).await;
    }

    /// Chooses an option of a `<select>` element.
    pub async fn choose(&self, css: &str, value: &str) {
        self.device.choose(self, &by(css), value).await;
    }

    /// Replace the content of a text field.
    pub async fn write(&self, css: &str, text: &str) {
        self.device.write(self, &by(css), text).await;
    }

    pub async fn choose_file(&self, css: &str, path: &str) {
        self.device.choose_file(self, &by(css), path).await;
    }

    pub async fn page_height(&self) -> Value {
        self.script("return document.documentElement.scrollHeight").await
    }

    /// Resizes the window and waits for the new picture.
    async fn redraw_at(&self, width: u32, height: u32) {
        self.resize(width, height).await;
        self.redrawn().await;
    }

    /// Checks that the lesson's text is large enough on a laptop and on a phone. On the laptop, the stage, its caption
    /// and the next button must also be in view together.
    async fn check_sizes(&self, name: &str) {
        for (width, height) in [(1366, 657), (390, 844)] {
            self.redraw_at(width, height).await;
            assert_eq!(self.script(SIZES).await, Value::Array(Vec::new()), "{name} at {width}×{height}");
        }
        self.redraw_at(self.size.0, self.size.1).await;
    }

    /// Checks that the page fits the window, and optionally runs axe-core. Keyboard tests use the dark theme and mouse
    /// tests the light one, so both themes are covered.
    pub async fn inspect(&self, name: &str, with_axe: bool) {
        let (width, height) = self.size;
        let theme = if self.device == InputDevice::Keyboard { "dark" } else { "light" };
        self.theme(theme).await;
        self.save_screenshot(&format!("lesson-{name}-{theme}")).await;
        assert_eq!(self.overflow(width).await, 0, "{name} is wider than the window");
        let page_height = self.page_height().await;
        // An open drawer may lie below the fold.
        let may_scroll = width < height || self.script("return !!document.querySelector('.lab .tab-p')").await == true;
        assert!(may_scroll || page_height == height, "{name} is {page_height} px high, and needs scrolling");
        if width > height {
            self.redraw_at(1280, 720).await;
            assert_eq!(self.script(CLIPPED).await, Value::Array(Vec::new()), "{name} is clipped at 1280×720");
            self.redraw_at(width, height).await;
        }
        assert_eq!(self.script(CLIPPED).await, Value::Array(Vec::new()), "{name} is clipped");
        if self.script("return document.querySelector('.scene-layout, .lesson .fix') !== null").await == true {
            self.check_sizes(name).await;
        }
        if with_axe {
            assert_eq!(self.accessibility_problems(None).await, Vec::<String>::new(), "{name}");
        }
    }
}
