//! Syntax highlighting for the homework's languages, the stage's listings, the recipes, and for the commands that replicas send.

use super::html::escaped;

struct Syntax {
    /// Comments and strings, as `(opening, closing, CSS class)`. The first match wins.
    spans: &'static [(&'static str, &'static str, &'static str)],
    keywords: &'static str,
    /// Whether SQL rules apply: keywords ignore case, and strings may span lines and have no backslash escapes.
    is_sql: bool,
}

const LUA: Syntax = Syntax {
    spans: &[("--[[", "]]", "com"), ("--", "\n", "com"), ("'", "'", "str"), ("\"", "\"", "str")],
    keywords: "if then else elseif end return local function for in do while repeat until and or not nil true false break",
    is_sql: false,
};

const SQL: Syntax = Syntax {
    spans: &[("/*", "*/", "com"), ("--", "\n", "com"), ("'", "'", "str"), ("\"", "\"", "str")],
    keywords: "select from where insert into values on conflict do update set returning with as materialized not for \
               share skip locked nowait order by limit and or null is in any array exists interval case when then else \
               end key no delete true false",
    is_sql: true,
};

/// A replica's command to any store or to the bank: SQL, or a Redis or HTTP verb with its arguments.
const COMMAND: Syntax = Syntax {
    spans: &[("'", "'", "str"), ("\"", "\"", "str")],
    keywords: "with select insert into update delete from where set values returning on conflict do nothing and or not \
               is null as for share skip locked begin commit rollback limit order by case when then else end interval \
               now clock_timestamp excluded post get put px nx xx eval evalsha del pexpire pttl blmove rpush lpush",
    is_sql: true,
};

const JAVA: Syntax = Syntax {
    spans: &[("//", "\n", "com"), ("/*", "*/", "com"), ("\"\"\"", "\"\"\"", "str"), ("\"", "\"", "str")],
    keywords: "void var if return null true false Scheduled package import class record private static final new try \
               finally throw throws this int long public Bean Component EnableScheduling SchedulerLock",
    is_sql: false,
};

const PYTHON: Syntax = Syntax {
    spans: &[("#", "\n", "com"), ("\"\"\"", "\"\"\"", "str"), ("\"", "\"", "str")],
    keywords: "import from def if return with as for in while not is or try except finally lambda None True False",
    is_sql: false,
};

const GO_OR_JAVASCRIPT: Syntax = Syntax {
    spans: &[("//", "\n", "com"), ("`", "`", "str"), ("\"", "\"", "str")],
    keywords: "package import from const let var func function async await defer if else return for of while try \
               finally throw new nil null true false",
    is_sql: false,
};

const PLAIN: Syntax = Syntax { spans: &[("#", "\n", "com")], keywords: "", is_sql: false };

const TOML_OR_EXPRESSION: Syntax = Syntax {
    spans: &[
        ("#", "\n", "com"),
        ("'''", "'''", "str"),
        ("\"\"\"", "\"\"\"", "str"),
        ("'", "'", "str"),
        ("\"", "\"", "str"),
    ],
    keywords: "and or not min max true false",
    is_sql: false,
};

/// Returns escaped, highlighted HTML. No element spans a line break, so the result can be split into lines.
pub(crate) fn html(extension: &str, text: &str) -> String {
    match extension {
        "java" => JAVA.html(text),
        "py" => PYTHON.html(text),
        "go" | "mjs" => GO_OR_JAVASCRIPT.html(text),
        "xml" | "txt" | "mod" | "properties" | "sh" => PLAIN.html(text),
        "lua" => LUA.html(text),
        "sql" => SQL.html(text),
        _ => TOML_OR_EXPRESSION.html(text),
    }
}

/// Returns a replica's command as escaped, highlighted HTML.
pub(crate) fn command(text: &str) -> String {
    COMMAND.html(text.trim())
}

impl Syntax {
    fn html(&self, mut text: &str) -> String {
        let mut html = String::new();
        while !text.is_empty() {
            let (length, class) = self.next_token(text);
            let lines = text[..length].split('\n').map(|line| match class {
                Some(class) if !line.is_empty() => format!("<span class=\"{class}\">{}</span>", escaped(line)),
                _ => escaped(line),
            });
            html += &lines.collect::<Vec<_>>().join("\n");
            text = &text[length..];
        }
        html
    }

    /// The length in bytes and the CSS class of the token with which `text` begins.
    fn next_token(&self, text: &str) -> (usize, Option<&'static str>) {
        if let Some((opening, closing, class)) = self.spans.iter().find(|(opening, ..)| text.starts_with(opening)) {
            return (opening.len() + self.span_length(&text[opening.len()..], closing), Some(class));
        }
        let length = text.find(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '$')).unwrap_or(text.len());
        let word = &text[..length];
        let is_word = |keyword: &str| keyword == word || (self.is_sql && keyword.eq_ignore_ascii_case(word));
        match word.chars().next() {
            None => (text.ceil_char_boundary(1), None),
            Some('0'..='9' | '$') => (length, Some("nu")),
            Some(_) => (length, self.keywords.split(' ').any(is_word).then_some("kw")),
        }
    }

    /// Returns the length of a comment or string, from the start of `text` up to and including the delimiter `closing`.
    fn span_length(&self, text: &str, closing: &str) -> usize {
        let is_short_string = !self.is_sql && matches!(closing, "'" | "\"");
        let mut chars = text.char_indices();
        while let Some((at, c)) = chars.next() {
            match c {
                _ if text[at..].starts_with(closing) => return at + closing.len(),
                '\n' if is_short_string => return at,
                '\\' if is_short_string => _ = chars.next(),
                _ => {}
            }
        }
        text.len()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn tokens_are_marked_line_by_line_and_escaped() {
        for (extension, text, expected) in [
            ("sql", "SELECT $1 <ü /* a\nb", "[kw SELECT] [nu $1] &lt;ü [com /* a]\n[com b]"),
            ("lua", "IF 'a\\'--' end -- <b>\nx1", "IF [str 'a\\'--'] [kw end] [com -- &lt;b&gt;]\nx1"),
            ("toml", "a = 'open\ntrue", "a = [str 'open]\n[kw true]"),
        ] {
            let html = super::html(extension, text);
            assert_eq!(html.replace("<span class=\"", "[").replace("\">", " ").replace("</span>", "]"), expected);
        }
    }

    #[test]
    fn command_keeps_its_lines_and_has_no_comments() {
        let expected = r#"<span class="kw">DEL</span> a--b <span class="str">'&lt;c</span>"#;
        assert_eq!(super::command(" DEL\n a--b '<c"), expected.replace(" a--b", "\n a--b"));
    }
}
