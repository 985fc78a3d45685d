//! A learner in a test: a client with its own cookie.

use std::io::{BufRead, BufReader, Write};
use std::time::Instant;

use serde_json::Value;

use super::LIMIT;
use super::served::{Answer, Served};

/// The content type of HTML forms.
pub const FORM: &str = "application/x-www-form-urlencoded";

/// Encode fields as the body of a form, or as a query.
pub fn form(fields: &[(&str, &str)]) -> String {
    url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish()
}

pub struct Learner<'a> {
    pub lab: &'a Served,
    pub cookie: String,
}

impl<'a> Learner<'a> {
    /// A new learner, who gets a cookie.
    pub fn new(lab: &'a Served) -> Learner<'a> {
        let page = lab.get("/lesson");
        assert_eq!(page.status, 200, "{}", page.body);
        Learner { lab, cookie: page.cookies() }
    }

    pub fn ask(&self, method: &str, path: &str, kind: &str, body: &str) -> Answer {
        let host = format!("localhost:{}", self.lab.port);
        let headers = [("Host", &*host), ("Cookie", &self.cookie), ("Content-Type", kind)];
        self.lab.ask(method, path, &headers, body)
    }

    /// Send a request to the JSON API.
    pub fn post(&self, path: &str, body: &Value) -> Answer {
        self.ask("POST", path, "application/json", &body.to_string())
    }

    /// Posts a form, as a browser without JavaScript does when a button is pressed.
    pub fn press(&self, path: &str, body: &str) -> Answer {
        self.ask("POST", path, FORM, body)
    }

    /// Posts a form, as a page does that then shows the data in the answer.
    pub fn press_for_json<T: serde::de::DeserializeOwned>(&self, path: &str, body: &str) -> T {
        let host = format!("localhost:{}", self.lab.port);
        let headers =
            [("Host", &*host), ("Cookie", &self.cookie), ("Content-Type", FORM), ("Accept", "application/json")];
        let answer = self.lab.ask("POST", path, &headers, body);
        serde_json::from_str(&answer.body).unwrap_or_else(|error| panic!("{path}: {error}: {}", answer.body))
    }

    /// Returns the id of the run that the learner's lab page shows. Starts a run if the learner has none.
    pub fn live_run(&self) -> String {
        let page = self.page("/lab");
        let (_, link) = page.split_once("href=\"/runs/").expect("the page should link to the run");
        link.chars().take_while(char::is_ascii_hexdigit).collect()
    }

    /// Opens an event stream, and returns the lines of the answer, beginning with its headers.
    pub fn listen(&self, path: &str) -> impl Iterator<Item = String> + use<> {
        let mut connection = self.lab.connect();
        write!(connection, "GET {path} HTTP/1.0\r\nHost: localhost\r\nCookie: {}\r\n\r\n", self.cookie).unwrap();
        let mut lines = BufReader::new(connection).lines().map(Result::unwrap);
        let status = lines.next().unwrap();
        assert!(status.contains(" 200 "), "{path}: {status}");
        let began = Instant::now();
        lines.take_while(move |_| began.elapsed() < LIMIT)
    }

    /// Loads JSON that must exist.
    pub fn json<T: serde::de::DeserializeOwned>(&self, path: &str) -> T {
        serde_json::from_str(&self.page(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    }

    /// Load a page that must exist.
    pub fn page(&self, path: &str) -> String {
        let page = self.ask("GET", path, "text/plain", "");
        assert_eq!(page.status, 200, "{path}: {}", page.body);
        page.body
    }
}
