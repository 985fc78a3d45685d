//! Builds the syntax tree of a line and checks its types, so that `eval` fails only on overflow or division by zero.

use super::token::{Token, TokenKind};
use super::{Position, RequiredFormula, Type};
use crate::homework::result::Mistake;

/// The maximum nesting depth of brackets and unary operators. The limit prevents a stack overflow.
const MAX_DEPTH: u8 = 40;

#[derive(Clone, Debug)]
pub(super) struct Tree {
    pub place: Position,
    pub node: Node,
}

#[derive(Clone, Debug)]
pub(super) enum Node {
    Number(i64),
    Bool(bool),
    Variable(String),
    Negative(Box<Tree>),
    Not(Box<Tree>),
    /// Numerator and denominator of a decimal fraction.
    Fraction(i64, i64),
    /// A value times a fraction (numerator, denominator), rounded down.
    Scaled(Box<Tree>, i64, i64),
    Binary(Operator, Box<[Tree; 2]>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Min,
    Max,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Equal,
    Unequal,
    And,
    Or,
}

pub(super) struct Definition {
    /// Which of the required formulas this line defines, as an index into the `wanted` slice.
    pub index: usize,
    pub place: Position,
    pub tree: Tree,
}

/// Parses one line. Returns `None` for an empty line.
pub(super) fn definition(
    tokens: &[Token],
    line: u32,
    wanted: &[RequiredFormula],
) -> Result<Option<Definition>, Mistake> {
    let Some(first) = tokens.first() else { return Ok(None) };
    let names = || wanted.iter().map(|wanted| format!("`{}`", wanted.name)).collect::<Vec<_>>().join(", ");
    let index = match &first.word {
        TokenKind::Name(name) => wanted.iter().position(|wanted| wanted.name == name),
        _ => None,
    };
    let index = index.ok_or_else(|| {
        first.place.mistake(format!("`{}` cannot be defined (allowed: {})", first.word.text(), names()))
    })?;
    let (tree, is) = right_side(tokens, line, wanted[index].variables)?;
    let of = wanted[index].value_type;
    if is != of {
        let what = format!("`{}` must be {}, but this is {}", wanted[index].name, of.words(), is.words());
        return Err(tree.place.mistake(what));
    }
    Ok(Some(Definition { index, place: first.place, tree }))
}

/// Parses what follows the name at the start of a line.
pub(super) fn right_side(tokens: &[Token], line: u32, variables: &[(&'static str, Type)]) -> Parsed {
    let mut parser = Parser { tokens, at: 1, line, variables, depth: 0 };
    parser.expect("=")?;
    let (tree, is) = parser.expression()?;
    if let Some(token) = parser.tokens.get(parser.at) {
        return Err(token.place.mistake(format!("unexpected `{}` after the end of the expression", token.word.text())));
    }
    Ok((tree, is))
}

struct Parser<'a> {
    tokens: &'a [Token],
    at: usize,
    line: u32,
    variables: &'a [(&'static str, Type)],
    depth: u8,
}

type Parsed = Result<(Tree, Type), Mistake>;

impl Parser<'_> {
    fn next(&self) -> Option<&TokenKind> {
        self.tokens.get(self.at).map(|token| &token.word)
    }

    /// The position of the next token, or the end of the line.
    fn place(&self) -> Position {
        match (self.tokens.get(self.at), self.tokens.last()) {
            (Some(token), _) => token.place,
            (None, Some(last)) => {
                let length = u32::try_from(last.word.text().chars().count()).unwrap_or_default();
                Position { column: last.place.column + length, ..last.place }
            }
            (None, None) => Position { line: self.line, column: 1 },
        }
    }

    fn expect(&mut self, sign: &'static str) -> Result<(), Mistake> {
        match self.next() {
            Some(TokenKind::Symbol(found)) if *found == sign => {
                self.at += 1;
                Ok(())
            }
            Some(other) => Err(self.place().mistake(format!("`{sign}` expected, not `{}`", other.text()))),
            None => Err(self.place().mistake(format!("`{sign}` expected"))),
        }
    }

    /// Takes the next token if it is one of these operators.
    fn operator(&mut self, of: &[(&str, Operator)]) -> Option<Operator> {
        let text = match self.next()? {
            TokenKind::Symbol(sign) => (*sign).to_owned(),
            TokenKind::Name(name) => name.clone(),
            TokenKind::Number(_) | TokenKind::Fraction(..) => return None,
        };
        let (_, operator) = of.iter().find(|(name, _)| *name == text)?;
        self.at += 1;
        Some(*operator)
    }

    fn expression(&mut self) -> Parsed {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.place().mistake(format!("the expression is nested more than {MAX_DEPTH} levels deep")));
        }
        let read = self.left_associative(&[("or", Operator::Or)], |parser| {
            parser.left_associative(&[("and", Operator::And)], Parser::comparison)
        });
        self.depth -= 1;
        read
    }

    /// Parses a left-associative chain of operators of equal precedence.
    fn left_associative(&mut self, of: &[(&str, Operator)], operand: fn(&mut Self) -> Parsed) -> Parsed {
        let (mut tree, mut is) = operand(self)?;
        loop {
            let place = self.place();
            let Some(operator) = self.operator(of) else { return Ok((tree, is)) };
            let right = operand(self)?;
            (tree, is) = binary(operator, place, (tree, is), right)?;
        }
    }

    fn comparison(&mut self) -> Parsed {
        if self.next() == Some(&TokenKind::Name("not".to_owned())) {
            let place = self.place();
            self.at += 1;
            let (tree, is) = self.nested(Parser::comparison)?;
            check_type(&tree, is, Type::Bool, "`not`")?;
            return Ok((Tree { place, node: Node::Not(Box::new(tree)) }, Type::Bool));
        }
        let left = self.sum()?;
        let place = self.place();
        match self.operator(COMPARISONS) {
            Some(operator) => {
                let right = self.sum()?;
                let both = binary(operator, place, left, right)?;
                match self.operator(COMPARISONS) {
                    Some(_) => Err(place.mistake("two comparisons cannot be chained; join them with `and`")),
                    None => Ok(both),
                }
            }
            None => Ok(left),
        }
    }

    fn sum(&mut self) -> Parsed {
        self.left_associative(&[("+", Operator::Add), ("-", Operator::Subtract)], |parser| {
            parser.left_associative(&[("*", Operator::Multiply), ("/", Operator::Divide)], Parser::operand)
        })
    }

    fn nested(&mut self, read: fn(&mut Self) -> Parsed) -> Parsed {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.place().mistake(format!("the expression is nested more than {MAX_DEPTH} levels deep")));
        }
        let parsed = read(self);
        self.depth -= 1;
        parsed
    }

    fn operand(&mut self) -> Parsed {
        let place = self.place();
        let Some(word) = self.next().cloned() else {
            return Err(place.mistake("a value is missing at the end of the expression"));
        };
        self.at += 1;
        match word {
            TokenKind::Number(n) => Ok((Tree { place, node: Node::Number(n) }, Type::Number)),
            TokenKind::Fraction(_, numerator, denominator) => {
                Ok((Tree { place, node: Node::Fraction(numerator, denominator) }, Type::Fraction))
            }
            TokenKind::Symbol("-") => {
                let (tree, is) = self.nested(Parser::operand)?;
                check_type(&tree, is, Type::Number, "`-`")?;
                Ok((Tree { place, node: Node::Negative(Box::new(tree)) }, Type::Number))
            }
            TokenKind::Symbol("(") => {
                let inner = self.expression()?;
                self.expect(")")?;
                Ok(inner)
            }
            TokenKind::Name(name) => self.name(name, place),
            TokenKind::Symbol("=") => Err(place.mistake("`=` defines a name; use `==` to compare")),
            TokenKind::Symbol(sign) => Err(place.mistake(format!("a value is missing before `{sign}`"))),
        }
    }

    fn name(&mut self, name: String, place: Position) -> Parsed {
        match name.as_str() {
            "true" | "false" => Ok((Tree { place, node: Node::Bool(name == "true") }, Type::Bool)),
            "min" | "max" => {
                self.expect("(")?;
                let left = self.expression()?;
                self.expect(",")?;
                let right = self.expression()?;
                self.expect(")")?;
                binary(if name == "min" { Operator::Min } else { Operator::Max }, place, left, right)
            }
            _ => match self.variables.iter().find(|(known, _)| *known == name) {
                Some((_, is)) => Ok((Tree { place, node: Node::Variable(name) }, *is)),
                None => {
                    let known: Vec<String> = self.variables.iter().map(|(known, _)| format!("`{known}`")).collect();
                    let allowed = if known.is_empty() { "numbers only".to_owned() } else { known.join(", ") };
                    Err(place.mistake(format!("`{name}` is not known here (allowed: {allowed})")))
                }
            },
        }
    }
}

const COMPARISONS: &[(&str, Operator)] = &[
    ("<", Operator::Less),
    ("<=", Operator::LessOrEqual),
    (">", Operator::Greater),
    (">=", Operator::GreaterOrEqual),
    ("==", Operator::Equal),
    ("!=", Operator::Unequal),
];

fn check_type(tree: &Tree, is: Type, expected: Type, by: &str) -> Result<(), Mistake> {
    match is == expected {
        true => Ok(()),
        false if is == Type::Fraction => Err(tree.place.mistake(
            "a decimal fraction can only be used to multiply or divide a whole number, \
             as in `lease * 0.99` or `lease / 1.01`",
        )),
        false => Err(tree.place.mistake(format!("{by} takes {}, but this is {}", expected.words(), is.words()))),
    }
}

fn binary(operator: Operator, place: Position, left: (Tree, Type), right: (Tree, Type)) -> Parsed {
    use Operator::*;
    let (takes, gives) = match operator {
        Add | Subtract | Multiply | Divide | Min | Max => (Type::Number, Type::Number),
        Less | LessOrEqual | Greater | GreaterOrEqual | Equal | Unequal => (Type::Number, Type::Bool),
        And | Or => (Type::Bool, Type::Bool),
    };
    let scaled = |operand: Tree, numerator, denominator| {
        Ok((Tree { place, node: Node::Scaled(Box::new(operand), numerator, denominator) }, gives))
    };
    match (operator, (&left.0.node, left.1), (&right.0.node, right.1)) {
        (Multiply, (_, Type::Number), (&Node::Fraction(numerator, denominator), _)) => {
            return scaled(left.0, numerator, denominator);
        }
        (Multiply, (&Node::Fraction(numerator, denominator), _), (_, Type::Number)) => {
            return scaled(right.0, numerator, denominator);
        }
        (Divide, (_, Type::Number), (&Node::Fraction(numerator, denominator), _)) => {
            return scaled(left.0, denominator, numerator);
        }
        _ => {}
    }
    for (tree, is) in [&left, &right] {
        check_type(tree, *is, takes, &format!("`{}`", operator.text()))?;
    }
    Ok((Tree { place, node: Node::Binary(operator, Box::new([left.0, right.0])) }, gives))
}

impl Operator {
    pub fn text(self) -> &'static str {
        match self {
            Operator::Add => "+",
            Operator::Subtract => "-",
            Operator::Multiply => "*",
            Operator::Divide => "/",
            Operator::Min => "min",
            Operator::Max => "max",
            Operator::Less => "<",
            Operator::LessOrEqual => "<=",
            Operator::Greater => ">",
            Operator::GreaterOrEqual => ">=",
            Operator::Equal => "==",
            Operator::Unequal => "!=",
            Operator::And => "and",
            Operator::Or => "or",
        }
    }
}
