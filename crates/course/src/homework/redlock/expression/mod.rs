//! A small language for arithmetic. An answer consists of definitions `name = expression`, one per line.
//!
//! Values are integers and booleans. There are `+ - * /` (division rounds down), `min(a, b)`, `max(a, b)`, comparisons,
//! `and`, `or`, `not` and brackets. `#` starts a comment. A decimal fraction may only multiply or divide an integer,
//! and the result is rounded down. There are no loops, so every computation ends. Syntax and types are
//! checked before anything is computed.
//!
//! | module | what it holds |
//! |---|---|
//! | `token` | splits a line into tokens |
//! | `custom_names` | replaces the names that the learner has added by their expressions |
//! | `parse` | builds the syntax tree, and checks types |
//! | `eval` | computes the value |

mod custom_names;
mod eval;
mod parse;
#[cfg(test)]
mod tests;
mod token;

pub use eval::FormulaValue;
use parse::SyntaxTree;

use crate::homework::result::Mistake;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    Number,
    Bool,
    /// A decimal fraction such as `0.99`. It is valid only as a factor or divisor, never as a result.
    Fraction,
}

impl Type {
    fn description(self) -> &'static str {
        match self {
            Type::Number => "a number",
            Type::Bool => "true or false",
            Type::Fraction => "a decimal fraction",
        }
    }
}

/// A position in the text. Lines and columns (in characters) start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourcePosition {
    pub line: u32,
    pub column: u32,
}

impl SourcePosition {
    fn mistake(self, message: impl Into<String>) -> Mistake {
        Mistake { message: message.into(), line: Some(self.line), column: Some(self.column), ..Mistake::default() }
    }
}

/// A formula that the learner's submission must define: its name, result type and allowed variables.
#[derive(Clone, Copy, Debug)]
pub struct RequiredFormula {
    pub name: &'static str,
    pub value_type: Type,
    /// The variables that the definition may use.
    pub variables: &'static [(&'static str, Type)],
}

/// A parsed and type-checked expression.
#[derive(Clone, Debug)]
pub struct ParsedFormula(SyntaxTree);

impl ParsedFormula {
    /// Evaluates the expression. Fails on overflow or division by zero.
    pub fn value(&self, variables: &dyn Fn(&str) -> Option<FormulaValue>) -> Result<FormulaValue, Mistake> {
        eval::value(&self.0, variables)
    }
}

/// Parses a submission, and returns its expressions in the order of `required`. Each name must be defined exactly once.
pub fn read(text: &str, required: &[RequiredFormula]) -> Result<Vec<ParsedFormula>, Mistake> {
    let mut formulas: Vec<Option<ParsedFormula>> = vec![None; required.len()];
    let mut custom_names = custom_names::CustomNames::default();
    for (line, number) in text.lines().zip(1..) {
        let tokens = custom_names.expand(token::tokens(line, number)?)?;
        if custom_names.define(&tokens, required)? {
            continue;
        }
        let Some(definition) = parse::definition(&tokens, number, required)? else { continue };
        let formula_slot = &mut formulas[definition.index];
        if formula_slot.is_some() {
            return Err(definition.position.mistake(format!("`{}` is defined twice", required[definition.index].name)));
        }
        *formula_slot = Some(ParsedFormula(definition.tree));
    }
    let end = SourcePosition { line: text.lines().count().max(1).try_into().unwrap_or(u32::MAX), column: 1 };
    let missing = |required: &RequiredFormula| end.mistake(format!("`{}` is not defined", required.name));
    formulas.into_iter().zip(required).map(|(formula, required)| formula.ok_or_else(|| missing(required))).collect()
}
