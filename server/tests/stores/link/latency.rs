//! Prints the latency that the link adds to an SQL statement. The test fails only if the latency is extreme, because
//! the machine may be busy.

use engine::link::cost;
use domain::ids::Endpoint;

use crate::common::{data_dir, lab};

#[tokio::test]
#[expect(clippy::print_stderr, reason = "the test exists to print the result")]
async fn latency_that_a_link_adds_to_a_statement() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let arena = lab.arena(&Default::default()).await.unwrap();
    let postgres = arena.upstream(Endpoint::Postgres).unwrap();
    let cost = cost::measure(postgres, &arena.postgres_login(), 2_000).await.unwrap();
    eprintln!("select 1, median: bare {:?}, through a link {:?}, added {:?}", cost.bare, cost.linked, cost.added());
    assert!(cost.bare.as_micros() > 0 && cost.linked.as_millis() < 50);
    arena.close().await;
    lab.close().await;
}
