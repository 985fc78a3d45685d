//! Builds the syntax tree of a line and checks its types, so that `eval` fails only on overflow or division by zero.

use super::token::{FormulaToken, TokenKind};
use super::{RequiredFormula, SourcePosition, Type};
use crate::homework::result::Mistake;

/// The maximum nesting depth of brackets and unary operators. The limit prevents a stack overflow.
const MAX_DEPTH: u8 = 40;

#[derive(Clone, Debug)]
pub(super) struct SyntaxTree {
    pub position: SourcePosition,
    pub node: SyntaxNode,
}

#[derive(Clone, Debug)]
pub(super) enum SyntaxNode {
    Number(i64),
    Bool(bool),
    Variable(String),
    Negative(Box<SyntaxTree>),
    Not(Box<SyntaxTree>),
    /// Numerator and denominator of a decimal fraction.
    Fraction(i64, i64),
    /// A value times a fraction (numerator, denominator), rounded down.
    Scaled(Box<SyntaxTree>, i64, i64),
    Binary(Operator, Box<[SyntaxTree; 2]>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(super) enum Operator {
    #[strum(to_string = "+")]
    Add,
    #[strum(to_string = "-")]
    Subtract,
    #[strum(to_string = "*")]
    Multiply,
    #[strum(to_string = "/")]
    Divide,
    Min,
    Max,
    #[strum(to_string = "<")]
    Less,
    #[strum(to_string = "<=")]
    LessOrEqual,
    #[strum(to_string = ">")]
    Greater,
    #[strum(to_string = ">=")]
    GreaterOrEqual,
    #[strum(to_string = "==")]
    Equal,
    #[strum(to_string = "!=")]
    Unequal,
    And,
    Or,
}

pub(super) struct Definition {
    /// Which of the required formulas this line defines, as an index into the `required` slice.
    pub index: usize,
    pub position: SourcePosition,
    pub tree: SyntaxTree,
}

/// Parses one line. Returns `None` for an empty line.
pub(super) fn definition(
    tokens: &[FormulaToken],
    line: u32,
    required: &[RequiredFormula],
) -> Result<Option<Definition>, Mistake> {
    let Some(first) = tokens.first() else { return Ok(None) };
    let names = || required.iter().map(|required| format!("`{}`", required.name)).collect::<Vec<_>>().join(", ");
    let index = match &first.kind {
        TokenKind::Name(name) => required.iter().position(|required| required.name == name),
        _ => None,
    };
    let index = index.ok_or_else(|| {
        first.position.mistake(format!("`{}` cannot be defined (allowed: {})", first.kind.text(), names()))
    })?;
    let (tree, value_type) = right_side(tokens, line, required[index].variables)?;
    let expected = required[index].value_type;
    if value_type != expected {
        let what = format!(
            "`{}` must be {}, but this is {}",
            required[index].name,
            expected.description(),
            value_type.description()
        );
        return Err(tree.position.mistake(what));
    }
    Ok(Some(Definition { index, position: first.position, tree }))
}

/// Parses what follows the name at the start of a line.
pub(super) fn right_side(tokens: &[FormulaToken], line: u32, variables: &[(&'static str, Type)]) -> Parsed {
    let mut parser = Parser { tokens, next_index: 1, line, variables, depth: 0 };
    parser.expect("=")?;
    let (tree, value_type) = parser.expression()?;
    if let Some(token) = parser.tokens.get(parser.next_index) {
        return Err(token
            .position
            .mistake(format!("unexpected `{}` after the end of the expression", token.kind.text())));
    }
    Ok((tree, value_type))
}

struct Parser<'a> {
    tokens: &'a [FormulaToken],
    next_index: usize,
    line: u32,
    variables: &'a [(&'static str, Type)],
    depth: u8,
}

type Parsed = Result<(SyntaxTree, Type), Mistake>;

impl Parser<'_> {
    fn peek(&self) -> Option<&TokenKind> {
        self.tokens.get(self.next_index).map(|token| &token.kind)
    }

    /// The position of the next token, or the end of the line.
    fn position(&self) -> SourcePosition {
        match (self.tokens.get(self.next_index), self.tokens.last()) {
            (Some(token), _) => token.position,
            (None, Some(last)) => {
                let length = u32::try_from(last.kind.text().chars().count()).unwrap_or_default();
                SourcePosition { column: last.position.column + length, ..last.position }
            }
            (None, None) => SourcePosition { line: self.line, column: 1 },
        }
    }

    fn expect(&mut self, sign: &'static str) -> Result<(), Mistake> {
        match self.peek() {
            Some(TokenKind::Symbol(found)) if *found == sign => {
                self.next_index += 1;
                Ok(())
            }
            Some(other) => Err(self.position().mistake(format!("`{sign}` expected, not `{}`", other.text()))),
            None => Err(self.position().mistake(format!("`{sign}` expected"))),
        }
    }

    /// Takes the next token if it is one of these operators.
    fn take_operator(&mut self, operators: &[Operator]) -> Option<Operator> {
        let text = self.peek()?.text();
        let operator = operators.iter().find(|operator| operator.to_string() == text)?;
        self.next_index += 1;
        Some(*operator)
    }

    fn expression(&mut self) -> Parsed {
        self.nested(|parser| {
            parser.left_associative(&[Operator::Or], |parser| {
                parser.left_associative(&[Operator::And], Parser::comparison)
            })
        })
    }

    /// Parses a left-associative chain of operators of equal precedence.
    fn left_associative(&mut self, operators: &[Operator], operand: fn(&mut Self) -> Parsed) -> Parsed {
        let (mut tree, mut value_type) = operand(self)?;
        loop {
            let position = self.position();
            let Some(operator) = self.take_operator(operators) else { return Ok((tree, value_type)) };
            let right = operand(self)?;
            (tree, value_type) = binary(operator, position, (tree, value_type), right)?;
        }
    }

    fn comparison(&mut self) -> Parsed {
        if self.peek() == Some(&TokenKind::Name("not".to_owned())) {
            let position = self.position();
            self.next_index += 1;
            let (tree, value_type) = self.nested(Parser::comparison)?;
            check_type(&tree, value_type, Type::Bool, "`not`")?;
            return Ok((SyntaxTree { position, node: SyntaxNode::Not(Box::new(tree)) }, Type::Bool));
        }
        let left = self.sum()?;
        let position = self.position();
        match self.take_operator(COMPARISONS) {
            Some(operator) => {
                let right = self.sum()?;
                let both = binary(operator, position, left, right)?;
                match self.take_operator(COMPARISONS) {
                    Some(_) => Err(position.mistake("two comparisons cannot be chained; join them with `and`")),
                    None => Ok(both),
                }
            }
            None => Ok(left),
        }
    }

    fn sum(&mut self) -> Parsed {
        self.left_associative(&[Operator::Add, Operator::Subtract], |parser| {
            parser.left_associative(&[Operator::Multiply, Operator::Divide], Parser::operand)
        })
    }

    fn nested(&mut self, parse: fn(&mut Self) -> Parsed) -> Parsed {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.position().mistake(format!("the expression is nested more than {MAX_DEPTH} levels deep")));
        }
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }

    fn operand(&mut self) -> Parsed {
        let position = self.position();
        let Some(kind) = self.peek().cloned() else {
            return Err(position.mistake("a value is missing at the end of the expression"));
        };
        self.next_index += 1;
        match kind {
            TokenKind::Number(n) => Ok((SyntaxTree { position, node: SyntaxNode::Number(n) }, Type::Number)),
            TokenKind::Fraction(_, numerator, denominator) => {
                Ok((SyntaxTree { position, node: SyntaxNode::Fraction(numerator, denominator) }, Type::Fraction))
            }
            TokenKind::Symbol("-") => {
                let (tree, value_type) = self.nested(Parser::operand)?;
                check_type(&tree, value_type, Type::Number, "`-`")?;
                Ok((SyntaxTree { position, node: SyntaxNode::Negative(Box::new(tree)) }, Type::Number))
            }
            TokenKind::Symbol("(") => {
                let inner = self.expression()?;
                self.expect(")")?;
                Ok(inner)
            }
            TokenKind::Name(name) => self.parse_name(name, position),
            TokenKind::Symbol("=") => Err(position.mistake("`=` defines a name; use `==` to compare")),
            TokenKind::Symbol(sign) => Err(position.mistake(format!("a value is missing before `{sign}`"))),
        }
    }

    fn parse_name(&mut self, name: String, position: SourcePosition) -> Parsed {
        match name.as_str() {
            "true" | "false" => Ok((SyntaxTree { position, node: SyntaxNode::Bool(name == "true") }, Type::Bool)),
            "min" | "max" => {
                self.expect("(")?;
                let left = self.expression()?;
                self.expect(",")?;
                let right = self.expression()?;
                self.expect(")")?;
                binary(if name == "min" { Operator::Min } else { Operator::Max }, position, left, right)
            }
            _ => match self.variables.iter().find(|(known, _)| *known == name) {
                Some((_, value_type)) => Ok((SyntaxTree { position, node: SyntaxNode::Variable(name) }, *value_type)),
                None => {
                    let known: Vec<String> = self.variables.iter().map(|(known, _)| format!("`{known}`")).collect();
                    let allowed = if known.is_empty() { "numbers only".to_owned() } else { known.join(", ") };
                    Err(position.mistake(format!("`{name}` is not known here (allowed: {allowed})")))
                }
            },
        }
    }
}

const COMPARISONS: &[Operator] = &[
    Operator::Less,
    Operator::LessOrEqual,
    Operator::Greater,
    Operator::GreaterOrEqual,
    Operator::Equal,
    Operator::Unequal,
];

fn check_type(tree: &SyntaxTree, value_type: Type, expected: Type, operator_name: &str) -> Result<(), Mistake> {
    match value_type == expected {
        true => Ok(()),
        false if value_type == Type::Fraction => Err(tree.position.mistake(
            "a decimal fraction can only be used to multiply or divide a whole number, \
             as in `lease * 0.99` or `lease / 1.01`",
        )),
        false => Err(tree.position.mistake(format!(
            "{operator_name} takes {}, but this is {}",
            expected.description(),
            value_type.description()
        ))),
    }
}

fn binary(operator: Operator, position: SourcePosition, left: (SyntaxTree, Type), right: (SyntaxTree, Type)) -> Parsed {
    use Operator::*;
    let (operand_type, result_type) = match operator {
        Add | Subtract | Multiply | Divide | Min | Max => (Type::Number, Type::Number),
        Less | LessOrEqual | Greater | GreaterOrEqual | Equal | Unequal => (Type::Number, Type::Bool),
        And | Or => (Type::Bool, Type::Bool),
    };
    let scaled = |operand: SyntaxTree, numerator, denominator| {
        Ok((SyntaxTree { position, node: SyntaxNode::Scaled(Box::new(operand), numerator, denominator) }, result_type))
    };
    match (operator, (&left.0.node, left.1), (&right.0.node, right.1)) {
        (Multiply, (_, Type::Number), (&SyntaxNode::Fraction(numerator, denominator), _)) => {
            return scaled(left.0, numerator, denominator);
        }
        (Multiply, (&SyntaxNode::Fraction(numerator, denominator), _), (_, Type::Number)) => {
            return scaled(right.0, numerator, denominator);
        }
        (Divide, (_, Type::Number), (&SyntaxNode::Fraction(numerator, denominator), _)) => {
            return scaled(left.0, denominator, numerator);
        }
        _ => {}
    }
    for (tree, value_type) in [&left, &right] {
        check_type(tree, *value_type, operand_type, &format!("`{operator}`"))?;
    }
    Ok((SyntaxTree { position, node: SyntaxNode::Binary(operator, Box::new([left.0, right.0])) }, result_type))
}
