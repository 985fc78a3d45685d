//! Parses the homework form. Unlike the usual form parsers, it never replaces invalid characters, because the exact
//! text is graded. It refuses an answer that is not UTF-8, contains NUL, or is too long for the exercise.

use app::homework::data::MAX_DRAFT_BYTES;
use app::homework::forms;
use course::homework::Exercise;
use percent_encoding::percent_decode;

#[derive(Debug, PartialEq, Eq)]
pub struct HomeworkForm {
    pub text: String,
    /// Whether to grade the text. If false, the text is only saved as a draft.
    pub grade: bool,
    /// The revision of the draft from which the learner has edited their way to the text, if they have.
    pub revision: Option<i64>,
}

/// Parse the fields `text`, `do` and `revision` of a URL-encoded form. The choices in a form, such as `story1.renew`, are written
/// into the text.
pub fn read(body: &[u8], exercise: &Exercise) -> Result<HomeworkForm, String> {
    let (mut text, mut button, mut revision) = (None, None, None);
    let mut choices = Vec::new();
    for pair in body.split(|byte| *byte == b'&') {
        let equals = pair.iter().position(|byte| *byte == b'=').unwrap_or(pair.len());
        let (name, value) = (unescape(&pair[..equals]), unescape(pair.get(equals + 1..).unwrap_or_default()));
        match name.as_slice() {
            b"text" => text = Some(value),
            b"do" => button = Some(value),
            b"revision" => revision = str::from_utf8(&value).ok().and_then(|digits| digits.parse().ok()),
            _ if name.contains(&b'.') => choices.push((draft(&name)?, draft(&value)?)),
            _ => {}
        }
    }
    if !choices.is_empty()
        && let Some(mut form_answer) = forms::parse_answer(exercise, &draft(text.as_deref().unwrap_or_default())?)
    {
        for (name, value) in choices {
            form_answer.set(name, value);
        }
        text = Some(form_answer.text().into_bytes());
    }
    let text = text.ok_or("The form has no field `text`.")?;
    let grade = match button.as_deref() {
        Some(b"grade") => true,
        Some(b"keep") => false,
        _ => return Err("The server does not know this button. The page may be outdated, so reload it.".to_owned()),
    };
    let text = if grade { submission(&text, exercise) } else { draft(&text) }?;
    Ok(HomeworkForm { text, grade, revision })
}

/// Validates the text of a submission before grading.
pub fn submission(body: &[u8], exercise: &Exercise) -> Result<String, String> {
    let text = text_within(body, exercise.language.max_bytes(), "This exercise allows")?;
    if let Some(at) = text.find('\0') {
        return Err(format!("Byte {} is 0. Text must not contain NUL characters.", at + 1));
    }
    if text.trim().is_empty() { Err("The answer is empty.".to_owned()) } else { Ok(text) }
}

/// Postgres cannot store NUL, and one pasted character must not keep a draft from being saved.
fn draft(body: &[u8]) -> Result<String, String> {
    Ok(text_within(body, MAX_DRAFT_BYTES, "A draft may have")?.replace('\0', "\u{fffd}"))
}

/// Also replaces the CRLF line ends that browsers send in forms.
fn text_within(bytes: &[u8], max: usize, limit_name: &str) -> Result<String, String> {
    let text = engine::text::decode(bytes).map_err(|error| format!("The text is invalid: {error}."))?;
    let text = text.replace("\r\n", "\n");
    if text.len() > max {
        return Err(format!("The text is too long: {} bytes. {limit_name} at most {max}.", text.len()));
    }
    Ok(text)
}

/// Decodes `+` and sequences such as `%41`.
fn unescape(bytes: &[u8]) -> Vec<u8> {
    let with_spaces: Vec<u8> = bytes.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
    percent_decode(&with_spaces).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn release() -> &'static Exercise {
        course::homework::exercise("release").unwrap()
    }

    #[test]
    fn form_fields_are_decoded() {
        let read = |body: &str| read(body.as_bytes(), release());
        let form = read("text=return+%27%C3%BC%27%0D%0A--%2B&do=grade").unwrap();
        assert_eq!(form, HomeworkForm { text: "return 'ü'\n--+".to_owned(), grade: true, revision: None });
        assert!(!read("do=keep&text=").unwrap().grade);
    }

    #[test]
    fn invalid_text_is_refused_and_never_replaced() {
        let long = format!("text={}&do=grade", "x".repeat(4097));
        for (body, says) in [
            ("text=%FF&do=grade", "line 1 is not valid UTF-8"),
            ("text=a%00b&do=grade", "Byte 2 is 0"),
            ("text=%20%0D%0A&do=grade", "empty"),
            ("text=a&do=fly", "does not know this button"),
            ("text=a", "does not know this button"),
            ("do=grade", "no field"),
            (long.as_str(), "4097 bytes"),
        ] {
            let why = read(body.as_bytes(), release()).unwrap_err();
            assert!(why.contains(says), "{body}: {why}");
        }
        assert!(draft(&[0xff]).is_err());
        // Browsers send each newline as CRLF, so CRLF counts as one byte towards the size limit.
        assert!(read(format!("text=x{}&do=grade", "%0D%0A".repeat(4095)).as_bytes(), release()).is_ok());
    }
}
