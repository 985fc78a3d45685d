//! Names that the learner adds, such as `drift`. Each stands for its expression in brackets.

use std::collections::BTreeMap;

use super::token::{FormulaToken, MAX_TOKENS, TokenKind};
use super::{RequiredFormula, parse};
use crate::homework::result::Mistake;

const KEYWORDS: [&str; 7] = ["and", "or", "not", "min", "max", "true", "false"];

#[derive(Default)]
pub(super) struct CustomNames(BTreeMap<String, Vec<FormulaToken>>);

impl CustomNames {
    /// Replaces the custom names in a line, except the one that it defines.
    pub fn expand(&self, line: Vec<FormulaToken>) -> Result<Vec<FormulaToken>, Mistake> {
        let mut expanded = Vec::new();
        for token in line {
            let position = token.position;
            match self.0.get(&token.kind.text()).filter(|_| !expanded.is_empty()) {
                Some(expression) => {
                    expanded.push(FormulaToken { position, kind: TokenKind::Symbol("(") });
                    expanded.extend_from_slice(expression);
                    expanded.push(FormulaToken { position, kind: TokenKind::Symbol(")") });
                }
                None => expanded.push(token),
            }
            if expanded.len() > MAX_TOKENS {
                return Err(position.mistake(format!(
                    "once your own names are expanded, the line has more than {MAX_TOKENS} names, numbers and operators"
                )));
            }
        }
        Ok(expanded)
    }

    /// Takes the line if it defines a name that the exercise does not have, and returns whether it did.
    pub fn define(&mut self, line: &[FormulaToken], required: &[RequiredFormula]) -> Result<bool, Mistake> {
        let [FormulaToken { kind: TokenKind::Name(name), position }, _, expression @ ..] = line else {
            return Ok(false);
        };
        let variables: BTreeMap<_, _> = required.iter().flat_map(|formula| formula.variables).copied().collect();
        let is_required = required.iter().any(|formula| formula.name == name);
        if is_required || variables.contains_key(name.as_str()) || KEYWORDS.contains(&name.as_str()) {
            return Ok(false);
        }
        parse::right_side(line, position.line, &Vec::from_iter(variables))?;
        if self.0.insert(name.clone(), expression.to_vec()).is_some() {
            return Err(position.mistake(format!("`{name}` is defined twice")));
        }
        Ok(true)
    }
}
