//! Computes the value of an expression. Its types have been checked, so only overflows and divisions by zero can fail.

use super::parse::{Node, Operator, Tree};
use crate::homework::result::Mistake;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value {
    Number(i64),
    Bool(bool),
}

impl Value {
    /// The value as an integer. A boolean counts as 0 or 1.
    pub fn number(self) -> i64 {
        match self {
            Value::Number(n) => n,
            Value::Bool(is) => i64::from(is),
        }
    }

    pub fn bool(self) -> bool {
        self.number() != 0
    }
}

pub(super) fn value(tree: &Tree, variables: &dyn Fn(&str) -> Option<Value>) -> Result<Value, Mistake> {
    // A chain such as `1 + 1 + …` is as deep as it is long, so recursion on first operands could overflow the stack.
    let chain: Vec<&Tree> = std::iter::successors(Some(tree), |tree| first_operand(tree)).collect();
    chain.iter().rev().try_fold(Value::Number(0), |first, tree| apply(tree, first, variables))
}

fn first_operand(tree: &Tree) -> Option<&Tree> {
    match &tree.node {
        Node::Negative(of) | Node::Not(of) | Node::Scaled(of, ..) => Some(of),
        Node::Binary(_, of) => Some(&of[0]),
        Node::Number(_) | Node::Bool(_) | Node::Variable(_) | Node::Fraction(..) => None,
    }
}

/// The value of `tree`, given the value of its first operand if it has one.
fn apply(tree: &Tree, first: Value, variables: &dyn Fn(&str) -> Option<Value>) -> Result<Value, Mistake> {
    let too_large = || tree.place.mistake("the result of this operation is too large");
    Ok(match &tree.node {
        Node::Number(n) => Value::Number(*n),
        Node::Bool(is) => Value::Bool(*is),
        Node::Variable(name) => {
            variables(name).ok_or_else(|| tree.place.mistake(format!("`{name}` has no value here")))?
        }
        Node::Negative(_) => Value::Number(first.number().checked_neg().ok_or_else(too_large)?),
        Node::Not(_) => Value::Bool(!first.bool()),
        Node::Fraction(..) => {
            return Err(tree.place.mistake("a decimal fraction can only be used to multiply or divide"));
        }
        Node::Scaled(_, _, 0) => return Err(tree.place.mistake("a division by zero")),
        Node::Scaled(_, numerator, denominator) => {
            let scaled = i128::from(first.number()) * i128::from(*numerator);
            Value::Number(scaled.div_euclid(i128::from(*denominator)).try_into().map_err(|_| too_large())?)
        }
        Node::Binary(operator, of) => {
            // `and` and `or` short-circuit.
            match (operator, first) {
                (Operator::And, Value::Bool(false)) | (Operator::Or, Value::Bool(true)) => return Ok(first),
                _ => {}
            }
            let right = value(&of[1], variables)?;
            let (a, b) = (first.number(), right.number());
            let number = |n: Option<i64>| n.map(Value::Number).ok_or_else(too_large);
            match operator {
                Operator::Add => number(a.checked_add(b))?,
                Operator::Subtract => number(a.checked_sub(b))?,
                Operator::Multiply => number(a.checked_mul(b))?,
                Operator::Divide if b == 0 => return Err(tree.place.mistake("a division by zero")),
                Operator::Divide => number(divide_floor(a, b))?,
                Operator::Min => Value::Number(a.min(b)),
                Operator::Max => Value::Number(a.max(b)),
                Operator::Less => Value::Bool(a < b),
                Operator::LessOrEqual => Value::Bool(a <= b),
                Operator::Greater => Value::Bool(a > b),
                Operator::GreaterOrEqual => Value::Bool(a >= b),
                Operator::Equal => Value::Bool(a == b),
                Operator::Unequal => Value::Bool(a != b),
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
