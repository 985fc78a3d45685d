//! Tests of the actions `sql` and `redis`, which send commands directly to a store. The commands have limited
//! privileges, and their replies are logged.

use domain::event::Kind;
use engine::run::runner::RunOutcome;

use super::{assert_held, count, run_text};

fn script(step: &str) -> String {
    format!("name = \"outsider\"\ntitle = \"Commands from outside\"\n[[step]]\n{step}\n")
}

#[tokio::test]
async fn a_statement_has_the_rights_of_a_replica_and_its_answer_is_logged() {
    let insert = "sql = \"insert into locks (name, token, expires_at) values ('settle-invoices', 'stolen', now() + interval '1 hour') returning token\"";
    let finished = run_text(&format!(
        "{}[[step]]\nassert = {{ sql = \"select count(*)::int from locks where token = 'stolen'\", is = 1 }}\n",
        script(insert)
    ))
    .await;
    assert_held(&finished);
    let answered = |kind: &Kind| matches!(kind, Kind::Outsider { answer, .. } if answer.contains("stolen"));
    assert_eq!(count(&finished.events, answered), 1);

    let refused = run_text(&script("sql = \"drop table locks\"")).await;
    assert!(
        matches!(&refused.outcome, RunOutcome::BadScenario(text) if text.contains("owner")),
        "{:?}",
        refused.outcome
    );
}

#[tokio::test]
async fn administrator_commands_are_refused() {
    for command in ["SHUTDOWN", "CONFIG SET maxmemory 1", "BLPOP x 0", "SUBSCRIBE x"] {
        let refused = run_text(&script(&format!("redis = {{ command = \"{command}\", node = \"redis-1\" }}"))).await;
        let says_so = matches!(&refused.outcome, RunOutcome::BadScenario(text) if text.contains("is not allowed here"));
        assert!(says_so, "{command}: {:?}", refused.outcome);
    }
}
