//! Computes the value of an expression. Its types have been checked, so only overflows and divisions by zero can fail.

use super::parse::{Operator, SyntaxNode, SyntaxTree};
use crate::homework::result::Mistake;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormulaValue {
    Number(i64),
    Bool(bool),
}

impl FormulaValue {
    /// The value as an integer. A boolean counts as 0 or 1.
    pub fn number(self) -> i64 {
        match self {
            FormulaValue::Number(n) => n,
            FormulaValue::Bool(flag) => i64::from(flag),
        }
    }

    pub fn bool(self) -> bool {
        self.number() != 0
    }
}

pub(super) fn value(
    tree: &SyntaxTree,
    variables: &dyn Fn(&str) -> Option<FormulaValue>,
) -> Result<FormulaValue, Mistake> {
    // A chain such as `1 + 1 + …` is as deep as it is long, so recursion on first operands could overflow the stack.
    let chain: Vec<&SyntaxTree> = std::iter::successors(Some(tree), |tree| first_operand(tree)).collect();
    chain
        .iter()
        .rev()
        .try_fold(FormulaValue::Number(0), |first_operand_value, tree| apply(tree, first_operand_value, variables))
}

fn first_operand(tree: &SyntaxTree) -> Option<&SyntaxTree> {
    match &tree.node {
        SyntaxNode::Negative(operand) | SyntaxNode::Not(operand) | SyntaxNode::Scaled(operand, ..) => Some(operand),
        SyntaxNode::Binary(_, operand) => Some(&operand[0]),
        SyntaxNode::Number(_) | SyntaxNode::Bool(_) | SyntaxNode::Variable(_) | SyntaxNode::Fraction(..) => None,
    }
}

/// The value of `tree`, given the value of its first operand if it has one.
fn apply(
    tree: &SyntaxTree,
    first_operand_value: FormulaValue,
    variables: &dyn Fn(&str) -> Option<FormulaValue>,
) -> Result<FormulaValue, Mistake> {
    let too_large = || tree.position.mistake("the result of this operation is too large");
    Ok(match &tree.node {
        SyntaxNode::Number(n) => FormulaValue::Number(*n),
        SyntaxNode::Bool(flag) => FormulaValue::Bool(*flag),
        SyntaxNode::Variable(name) => {
            variables(name).ok_or_else(|| tree.position.mistake(format!("`{name}` has no value here")))?
        }
        SyntaxNode::Negative(_) => {
            FormulaValue::Number(first_operand_value.number().checked_neg().ok_or_else(too_large)?)
        }
        SyntaxNode::Not(_) => FormulaValue::Bool(!first_operand_value.bool()),
        SyntaxNode::Fraction(..) => {
            return Err(tree.position.mistake("a decimal fraction can only be used to multiply or divide"));
        }
        SyntaxNode::Scaled(_, _, 0) => return Err(tree.position.mistake("a division by zero")),
        SyntaxNode::Scaled(_, numerator, denominator) => {
            let scaled = i128::from(first_operand_value.number()) * i128::from(*numerator);
            FormulaValue::Number(scaled.div_euclid(i128::from(*denominator)).try_into().map_err(|_| too_large())?)
        }
        SyntaxNode::Binary(operator, operand) => {
            // `and` and `or` short-circuit.
            match (operator, first_operand_value) {
                (Operator::And, FormulaValue::Bool(false)) | (Operator::Or, FormulaValue::Bool(true)) => {
                    return Ok(first_operand_value);
                }
                _ => {}
            }
            let right = value(&operand[1], variables)?;
            let (a, b) = (first_operand_value.number(), right.number());
            let number = |n: Option<i64>| n.map(FormulaValue::Number).ok_or_else(too_large);
            match operator {
                Operator::Add => number(a.checked_add(b))?,
                Operator::Subtract => number(a.checked_sub(b))?,
                Operator::Multiply => number(a.checked_mul(b))?,
                Operator::Divide if b == 0 => return Err(tree.position.mistake("a division by zero")),
                Operator::Divide => number(divide_floor(a, b))?,
                Operator::Min => FormulaValue::Number(a.min(b)),
                Operator::Max => FormulaValue::Number(a.max(b)),
                Operator::Less => FormulaValue::Bool(a < b),
                Operator::LessOrEqual => FormulaValue::Bool(a <= b),
                Operator::Greater => FormulaValue::Bool(a > b),
                Operator::GreaterOrEqual => FormulaValue::Bool(a >= b),
                Operator::Equal => FormulaValue::Bool(a == b),
                Operator::Unequal => FormulaValue::Bool(a != b),
                Operator::And | Operator::Or => right,
            }
        }
    })
}

/// Divides `a` by `b`, rounding down. Returns `None` on overflow.
fn divide_floor(a: i64, b: i64) -> Option<i64> {
    let quotient = a.checked_div(b)?;
    Some(if a % b != 0 && (a < 0) != (b < 0) { quotient - 1 } else { quotient })
}
