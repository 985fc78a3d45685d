//! Browser tests of the lab's schedule editor.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn learner_edits_the_catalog_and_sees_an_outdated_replica() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 1500).await;
    one.client.goto(&format!("{}/lab", lab.url)).await.unwrap();
    one.until(
        "the tab opens",
        "document.querySelector('#tab-schedules').click(); return document.querySelector('#crontab')",
    )
    .await;
    // Click with JavaScript, because the live view above the buttons keeps changing height, so a mouse click can miss.
    let click =
        async |css: &str| one.until(css, &format!("document.querySelector({css:?}).click(); return true")).await;
    let write = async |name: &str, text: &str| {
        let input = format!("const input = document.querySelector('.catalog-tools [name={name}]')");
        one.script(&format!(
            "{input}; input.value = {text:?}; \
             for (const kind of ['input', 'change']) input.dispatchEvent(new Event(kind, {{ bubbles: true }}))"
        ))
        .await
    };
    one.until("the form is ready", "return document.querySelector('[name=time_zone]').value === 'UTC'").await;

    write("cron", "0 0 31 2 *").await;
    one.wait_for_text("#fire-times", "never fires").await;
    write("from", "2027-01-01").await;
    write("cron", "0 0 0 13 * FRI").await;
    one.wait_for_text("#schedule-warnings", "Spring reads this expression differently").await;
    write("dialect", "spring").await;
    one.wait_for_text("#fire-times", "Fri 2027-08-13").await;
    write("name", "unlucky").await;
    write("misfire", "latest").await;
    write("misfire_grace_ms", "60000").await;
    click("#schedule-form .btn-main").await;
    one.wait_for_text("[data-schedule=unlucky]", "0 0 0 13 * FRI (Spring)").await;
    one.wait_for_text("[data-schedule=unlucky]", "run the latest, within 60000 ms").await;
    one.wait_for_text("#fire-times", "Type an expression").await;
    for (name, text) in
        [("name", "mail"), ("cron", "30 2 * * *"), ("time_zone", "Europe/Berlin"), ("from", "2027-03-27")]
    {
        write(name, text).await;
    }
    one.wait_for_text("#fire-times", "2027-03-28 03:00:00 +02:00 (clocks went forward").await;
    click("#schedule-form .btn-main").await;
    one.wait_for_text("#fire-times", "Type an expression").await;

    one.send_action(r#"{"pause":"B"}"#).await;
    click("[aria-label='Delete mail']").await;
    click("[aria-label='Really delete mail']").await;
    one.wait_for_text("[data-schedule=mail]", "mail (deleted)").await;
    one.wait_for_text("[data-schedule=mail]", "Bstill 30 2 * * * Europe/Berlin").await;

    let file = lab.data.path().join("crontab");
    std::fs::write(&file, "@daily backup.sh\r\n@<b>bold</b> x\r\n").unwrap();
    one.choose_file("#crontab [type=file]", file.to_str().unwrap()).await;
    one.wait_for_text("#crontab [role=status]", "Line 2: `@<b>bold</b>` is unknown").await;
    one.wait_for_text("[data-schedule=backup]", "Bnot loaded yet").await;
    assert_eq!(one.accessibility_problems(None).await, Vec::<String>::new());
    one.close().await;
}
