//! The page of the user's own application, the page of one of its runs, and the grid of the gallery.

use std::process::Command;

use fantoccini::Locator;
use fantoccini::key::Key;

use crate::chrome::Chrome;
use crate::common::served::{Served, serve};
use crate::common::{self, LIMIT};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --all runs it"]
async fn a_fault_is_run_and_its_run_shows_the_output() {
    let data = common::data_dir();
    let folder = data.path().join("shell");
    common::output_with_status(Command::new(common::aegis()).args(["app", "example"]).arg(&folder), 0);
    let lab = Served::spawn(serve(data.path(), 0).arg("--app").arg(&folder), data);
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/app", lab.url)).await.unwrap();
    chrome.client.find(Locator::Css("[value=healthy]")).await.unwrap().click().await.unwrap();
    chrome.until_within(LIMIT, "the result", "return document.querySelector('.oc')?.textContent == 'Paid once'").await;
    assert_fits_and_is_accessible(&chrome).await;

    chrome.client.find(Locator::LinkText("Watch the run")).await.unwrap().click().await.unwrap();
    let open_output = "document.getElementById('tab-output')?.click();
        return document.getElementById('tab-panel')?.textContent.includes('done')";
    chrome.until("the application's output", open_output).await;
    assert_fits_and_is_accessible(&chrome).await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --all runs it"]
async fn a_cell_of_the_gallery_is_selected_by_click_key_and_address() {
    let data = common::data_dir();
    let lab = Served::spawn(&mut serve(data.path(), 0), data);
    let chrome = Chrome::open(1440, 900).await;
    let shows = |title: &str| format!("return document.querySelector('.og-detail h2')?.textContent == '{title}'");
    chrome.client.goto(&format!("{}/systems", lab.url)).await.unwrap();
    chrome.until("the grid", "return !!document.querySelector('#gallery-grid[data-hydrated]')").await;
    let cell = chrome.client.find(Locator::Id("quartz/healthy")).await.unwrap();
    cell.click().await.unwrap();
    chrome.until("the clicked cell", &shows("Quartz · No fault")).await;
    cell.send_keys(&Key::Right).await.unwrap();
    chrome.until("the focus", "return document.activeElement.id == 'db-scheduler/healthy'").await;
    chrome.client.refresh().await.unwrap();
    chrome.until("its neighbour", &shows("db-scheduler · No fault")).await;
    assert_fits_and_is_accessible(&chrome).await;
    chrome.close().await;
}

async fn assert_fits_and_is_accessible(chrome: &Chrome) {
    for (width, height) in [(390, 844), (1440, 900)] {
        chrome.resize(width, height).await;
        assert_eq!(chrome.overflow(width).await, 0);
        assert_eq!(chrome.accessibility_problems(None).await, Vec::<String>::new());
    }
}
