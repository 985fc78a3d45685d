use super::{FormulaValue, RequiredFormula, Type, read};

const REQUIRED_FORMULAS: &[RequiredFormula] = &[
    RequiredFormula { name: "x", value_type: Type::Number, variables: &[("n", Type::Number)] },
    RequiredFormula { name: "ok", value_type: Type::Bool, variables: &[("n", Type::Number), ("x", Type::Number)] },
];

fn x(expression: &str) -> i64 {
    let read =
        read(&format!("x = {expression}\nok = true\n"), REQUIRED_FORMULAS).unwrap_or_else(|why| panic!("{why:?}"));
    read[0].value(&|name| (name == "n").then_some(FormulaValue::Number(7))).unwrap().number()
}

fn ok(expression: &str) -> bool {
    let read = read(&format!("ok = {expression}\n\n# a comment\nx = 1"), REQUIRED_FORMULAS)
        .unwrap_or_else(|why| panic!("{why:?}"));
    read[1].value(&|name| (name == "n").then_some(FormulaValue::Number(7))).unwrap().bool()
}

#[test]
fn operators_have_the_usual_precedence_and_division_rounds_down() {
    for (expression, value) in [
        ("1 + 2 * 3", 7),
        ("(1 + 2) * 3", 9),
        ("10 - 3 - 2", 5),
        ("n / 2", 3),
        ("-7 / 2", -4),
        ("7 / -2", -4),
        ("-7 / -2", 3),
        ("--3", 3),
        ("min(n, 3) + max(n, 30)", 33),
        ("1_000 * 2 # and so on", 2000),
        // Multiplying or dividing by a decimal fraction uses exact arithmetic. Only the result is rounded down.
        ("1000 / 1.01", 990),
        ("1000 * 0.99 + 1", 991),
        ("0.5 * n", 3),
        ("-7 * 0.5", -4),
        ("6_000_000_000_000 * 0.99", 5_940_000_000_000),
    ] {
        assert_eq!(x(expression), value, "{expression}");
    }
    for (expression, value) in [
        ("n > 3 and n < 9 or false", true),
        ("false and false or true", true),
        ("not n == 7", false),
        ("n != 7 or n >= 7", true),
        ("n ≤ 6", false),
        // `and` short-circuits, so the division by zero is never evaluated.
        ("n < 0 and 1 / 0 == 1", false),
    ] {
        assert_eq!(ok(expression), value, "{expression}");
    }
}

#[test]
fn invalid_expressions_are_refused_with_their_position() {
    for (text, line, column, says) in [
        ("x = n +\nok = true", 1, 8, "missing"),
        ("x = 1\nok = n", 2, 6, "must be true or false"),
        ("x = 1\nok = n > m", 2, 10, "`m` is not known here (allowed: `n`, `x`)"),
        ("x = 1\nok = 1 < n < 3", 2, 8, "two comparisons"),
        ("x = 1\nok = n = 3", 2, 8, "unexpected `=`"),
        ("x = (1\nok = true", 1, 7, "`)` expected"),
        ("x = 1 2\nok = true", 1, 7, "unexpected `2`"),
        ("x = 12ab", 1, 5, "not a number"),
        ("x = 99999999999999999999", 1, 5, "not a number"),
        ("x = 1.2.3", 1, 5, "not a number"),
        ("x = 1.", 1, 5, "not a number"),
        ("x = 1.5", 1, 5, "must be a number, but this is a decimal fraction"),
        ("x = n - 0.5", 1, 9, "can only be used to multiply or divide"),
        ("x = 0.5 * 0.5", 1, 5, "can only be used to multiply or divide"),
        ("x = ü", 1, 5, "is not allowed"),
        ("# ü\nn = 1", 2, 1, "cannot be defined (allowed: `x`, `ok`)"),
        ("x = 1\nx = 2", 2, 1, "twice"),
        ("x = 1\n", 1, 1, "`ok` is not defined"),
        ("x = true + 1", 1, 5, "takes a number"),
        ("x = min(1)", 1, 10, "`,` expected"),
        ("x", 1, 2, "`=` expected"),
    ] {
        let why = read(text, REQUIRED_FORMULAS).unwrap_err();
        assert!(why.message.contains(says), "{text}: {}", why.message);
        assert_eq!((why.line, why.column), (Some(line), Some(column)), "{text}: {}", why.message);
    }
}

#[test]
fn failed_computations_are_reported_with_their_position() {
    for (expression, column, says) in
        [("n / (n - 7)", 7, "zero"), ("n * 9000000000000000000", 7, "too large"), ("n / 0.0", 7, "zero")]
    {
        let read = read(&format!("x = {expression}\nok = true"), REQUIRED_FORMULAS).unwrap();
        let why = read[0].value(&|_| Some(FormulaValue::Number(7))).unwrap_err();
        assert!(why.message.contains(says), "{why:?}");
        assert_eq!((why.line, why.column), (Some(1), Some(column)));
    }
}

#[test]
fn nesting_and_length_are_limited() {
    for deep in ["(".repeat(900) + "1", "-".repeat(900) + "1", "not ".repeat(900)] {
        let why = read(&format!("x = 1\nok = {deep}"), REQUIRED_FORMULAS).unwrap_err();
        assert!(why.message.contains("levels deep"), "{}", why.message);
    }
    // A long line without nesting is allowed, up to the maximum number of tokens.
    assert_eq!(x(&("1".to_owned() + &" + 1".repeat(400))), 401);
    let why = read(&format!("x = 1{}\nok = true", " + 1".repeat(3000)), REQUIRED_FORMULAS).unwrap_err();
    assert!(why.message.contains("more than 1000 names"), "{}", why.message);
}

#[test]
fn a_custom_name_stands_for_its_expression_in_brackets() {
    let formulas = read("half = 0.5\nsum = n + 3\nx = sum * half\nok = true", REQUIRED_FORMULAS).unwrap();
    assert_eq!(formulas[0].value(&|_| Some(FormulaValue::Number(7))), Ok(FormulaValue::Number(5)));
    let doubling: String = (1..60).map(|n| format!("a{n} = a{0} + a{0}\n", n - 1)).collect();
    for (text, says) in [("a = 1\na = 2", "twice"), ("a = a", "not known"), (&format!("a0 = 1\n{doubling}"), "1000")] {
        assert!(read(text, REQUIRED_FORMULAS).unwrap_err().message.contains(says), "{text}");
    }
}
