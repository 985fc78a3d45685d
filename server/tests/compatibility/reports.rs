//! The JSON reports keep the fields and words of release 7439e9e9, and a regression test that it saved still works.

use std::fs;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::common;
use crate::data::stored::{json, stored};

/// Fields with sentences or measurements. Only their type is fixed.
const FREE: [&str; 8] = ["advice", "because", "commands", "remedy", "runs", "sentence", "sentences", "takeover_ms"];

/// Checks that `new` has every field of `old`, with the same value. It may have further fields.
fn assert_keeps(old: &Value, new: &Value, path: &str) {
    let is_free = path.split('/').any(|field| FREE.contains(&field));
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            for (field, old) in old {
                let path = format!("{path}/{field}");
                assert_keeps(old, new.get(field).unwrap_or_else(|| panic!("{path} is missing")), &path);
            }
        }
        (Value::Array(old), Value::Array(new)) => {
            assert!(if is_free { !new.is_empty() } else { new.len() == old.len() }, "{path} is {new:?}");
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                assert_keeps(old, new, &format!("{path}/{index}"));
            }
        }
        (Value::String(_), Value::String(_)) | (Value::Number(_), Value::Number(_)) if is_free => {}
        _ => assert_eq!(new, old, "{path}"),
    }
}

fn folder() -> TempDir {
    let folder = common::data_dir();
    for file in ["finding.toml", "get_then_del.py"] {
        fs::write(folder.path().join(file), stored(&format!("stored-v3/{file}"))).unwrap();
    }
    folder
}

fn aegis(folder: &TempDir, status: i32, args: &str) -> String {
    let mut command = Command::new(common::aegis());
    command.args(shlex::split(args).unwrap()).current_dir(folder.path());
    common::output_with_status(command.env("AEGIS_DATA_DIR", folder.path()).env("AEGIS_LOG", "error"), status)
}

fn check_report(name: &str, output: &str) {
    // The progress, from standard error, follows the report.
    let report = serde_json::Deserializer::from_str(output).into_iter().next().unwrap().expect(output);
    assert_keeps(&json(&stored(&format!("stored-v3/report-{name}.json"))), &report, name);
}

#[test]
fn matrix_report_keeps_its_fields() {
    let args = "matrix --json --strategies pg-lease,pg-claim --faults crash-while-holding,pause-past-lease";
    check_report("matrix", &aegis(&folder(), 0, args));
}

#[test]
#[ignore = "scripts/test --all"]
fn lock_report_keeps_its_fields() {
    check_report("lock", &aegis(&folder(), 1, "lock test --json --record lrec -- python3 -S get_then_del.py"));
}

#[test]
#[ignore = "scripts/test --all"]
fn app_report_keeps_its_fields() {
    let folder = folder();
    aegis(&folder, 0, "app example demo");
    let output = aegis(&folder, 0, "app test demo --json --record rec --faults kill-in-job");
    check_report("app", &output);
}

#[test]
fn saved_finding_fails_its_lock_and_passes_a_correct_one() {
    let folder = folder();
    let failed = aegis(&folder, 1, "run finding.toml --lock mine='python3 get_then_del.py'");
    assert!(failed.contains("FAIL promise") && failed.contains("hands-off"), "{failed}");
    fs::write(folder.path().join("correct.py"), aegis(&folder, 0, "lock example")).unwrap();
    aegis(&folder, 0, "run finding.toml --lock mine='python3 correct.py'");
}
