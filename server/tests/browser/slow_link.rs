//! A link between a browser and a lab that holds or drops chosen requests.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::common::served::Served;
use crate::common::until;

#[derive(Clone, Copy, PartialEq)]
pub enum Handling {
    Pass,
    Hold,
    Drop,
}

#[derive(Clone)]
pub struct SlowLink {
    pub url: String,
    /// What happens to the requests whose first line contains each text.
    rules: watch::Sender<BTreeMap<&'static str, Handling>>,
    first_lines: Arc<Mutex<Vec<String>>>,
}

impl SlowLink {
    pub async fn to(lab: &Served) -> SlowLink {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://localhost:{}", listener.local_addr().unwrap().port());
        let link = SlowLink { url, rules: watch::Sender::default(), first_lines: Arc::default() };
        let accepting = link.clone();
        let port = lab.port;
        tokio::spawn(async move {
            while let Ok((browser, _)) = listener.accept().await {
                tokio::spawn(accepting.clone().forward(browser, port));
            }
        });
        link
    }

    pub fn set(&self, text: &'static str, handling: Handling) {
        self.rules.send_modify(|rules| _ = rules.insert(text, handling));
    }

    /// How many requests with this text have reached the link.
    pub fn count(&self, text: &str) -> usize {
        self.first_lines.lock().iter().filter(|line| line.contains(text)).count()
    }

    pub async fn has_seen(&self, text: &str, count: usize) {
        until(text, || self.count(text) >= count).await;
    }

    async fn forward(self, mut browser: TcpStream, port: u16) -> io::Result<()> {
        let mut lab = TcpStream::connect(("127.0.0.1", port)).await?;
        let mut request = vec![0; 1 << 16];
        let mut answer = vec![0; 1 << 16];
        loop {
            tokio::select! {
                length = browser.read(&mut request) => {
                    // A browser waits for each answer, so every request begins a new read.
                    let request = &request[..length?];
                    if request.is_empty() || !self.lets_pass(&String::from_utf8_lossy(request)).await {
                        return Ok(());
                    }
                    // The lab may have closed the idle connection while the request was held.
                    if request.starts_with(b"GET ") || request.starts_with(b"POST ") {
                        lab = TcpStream::connect(("127.0.0.1", port)).await?;
                    }
                    lab.write_all(request).await?;
                }
                length = lab.read(&mut answer) => match length? {
                    0 => return Ok(()),
                    length => browser.write_all(&answer[..length]).await?,
                },
            }
        }
    }

    async fn lets_pass(&self, request: &str) -> bool {
        let line = request.lines().next().unwrap_or_default();
        self.first_lines.lock().push(line.to_owned());
        let has = |rules: &BTreeMap<&str, Handling>, handling| {
            rules.iter().any(|(text, its)| *its == handling && line.contains(text))
        };
        !has(&self.rules.subscribe().wait_for(|rules| !has(rules, Handling::Hold)).await.unwrap(), Handling::Drop)
    }
}
