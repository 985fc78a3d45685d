//! An answer that the learner gives in a form, not as code. It is stored and graded as the same TOML that
//! `aegis grade` reads.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::data::SelectField;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FormAnswer {
    /// The value of each field, as a TOML literal. A field's name is a dotted key, such as `story1.renew`.
    pub fields: BTreeMap<String, String>,
    /// The moves in words, for each part of `break` that has some.
    pub moves: BTreeMap<String, Vec<String>>,
    /// The scripts of `your-lock`, by name.
    #[serde(default)]
    pub scripts: BTreeMap<String, String>,
}

impl FormAnswer {
    /// Serializes the answer as TOML.
    pub fn text(&self) -> String {
        let mut text = String::new();
        let mut current_table = "";
        for (name, value) in &self.fields {
            let Some((table, key)) = name.split_once('.') else { continue };
            if table != current_table {
                text.push_str(&format!("[{table}]\n"));
                current_table = table;
            }
            text.push_str(&format!("{key} = {value}\n"));
        }
        if !self.scripts.is_empty() {
            text.push_str("[scripts]\n");
        }
        for (name, script) in &self.scripts {
            text.push_str(&format!("{name} = {}\n", toml_string(script)));
        }
        text
    }

    /// Takes a field of the HTML form.
    pub fn set(&mut self, name: String, value: String) {
        match name.strip_prefix("scripts.") {
            Some(script) => self.scripts.insert(script.to_owned(), value),
            None => self.fields.insert(name, value),
        };
    }

    pub fn has(&self, field: &str, value: &str) -> bool {
        self.fields.get(field).is_some_and(|stored| stored == value)
    }

    /// What is chosen in a field, in words.
    pub fn label(&self, field: &SelectField) -> Option<String> {
        field.options.iter().find(|(value, _)| self.has(&field.name, value)).map(|(_, label)| label.clone())
    }

    /// Takes over the parts that `other` has moves for.
    pub fn replace_parts(&mut self, other: FormAnswer) {
        self.fields.retain(|name, _| !name.split_once('.').is_some_and(|(part, _)| other.moves.contains_key(part)));
        self.fields.extend(other.fields);
        self.moves.extend(other.moves);
    }
}

/// A script as a TOML string that keeps its lines, if it can. JSON's escapes are also TOML's.
fn toml_string(script: &str) -> String {
    if script.contains("'''") || script.contains(|c: char| c.is_control() && !matches!(c, '\n' | '\t')) {
        return serde_json::json!(script).to_string().replace('\x7f', "\\u007f");
    }
    format!("'''\n{script}'''")
}
