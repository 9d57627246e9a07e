//! The data of programs, as JSON text. Numbers are never parsed, so each keeps all of its digits.

use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The deepest nesting of arrays and objects that a program's data may have. The parsers of some
/// languages crash on much more.
const MAX_DEPTH: usize = 128;

/// Minifies JSON to one line, without spaces and without unnecessary escapes.
///
/// # Errors
/// If it is nested too deeply.
pub(super) fn compact(json: &RawValue) -> Result<String, String> {
    let mut rest = json.get();
    let mut depth = 0_usize;
    let mut text = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        // A token is a whole string, or any other single character.
        let length = if first == '"' { string_length(rest) } else { first.len_utf8() };
        let (token, after) = rest.split_at(length);
        rest = after;

        match first {
            '[' | '{' if depth == MAX_DEPTH => {
                return Err(format!("data has at most {MAX_DEPTH} levels of arrays and objects"));
            }
            '[' | '{' => depth += 1,
            ']' | '}' => depth -= 1,
            _ => {}
        }

        // A string with escapes is encoded anew. One with half of a surrogate pair can't be
        // decoded in Rust, and stays as it is.
        if token.contains('\\')
            && let Ok(string) = serde_json::from_str::<String>(token)
        {
            text.push_str(&serde_json::Value::String(string).to_string());
        } else if !first.is_whitespace() {
            text.push_str(token);
        }
    }
    Ok(text)
}

/// Returns the length in bytes of the JSON string at the start of `text`, including both quotes.
fn string_length(text: &str) -> usize {
    let mut bytes = text.bytes().enumerate().skip(1);
    while let Some((position, byte)) = bytes.next() {
        match byte {
            // The escaped character can't end the string.
            b'\\' => _ = bytes.next(),
            b'"' => return position + 1,
            _ => {}
        }
    }
    text.len()
}

/// Converts [`compact`] JSON to a canonical form that is the same for equal values: the keys of
/// objects are sorted, and `1.0` becomes `1`.
pub(super) fn canonical(json: &str) -> String {
    let joined = |items: Vec<String>| items.join(",");
    if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
        format!("[{}]", joined(items.iter().map(|item| canonical(item.get())).collect()))
    } else if let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json) {
        let field = |(key, value): (String, &RawValue)| {
            format!("{}:{}", serde_json::Value::String(key), canonical(value.get()))
        };
        format!("{{{}}}", joined(fields.into_iter().map(field).collect()))
    } else {
        json.trim_suffix(".0").to_owned()
    }
}

/// Converts a message's bytes to JSON for a protocol program. A peer can send bytes that aren't
/// JSON, which the program gets as a string.
pub(super) fn for_program(bytes: &[u8]) -> Box<RawValue> {
    let json = serde_json::from_slice(bytes)
        .ok()
        .and_then(|json| RawValue::from_string(compact(json).ok()?).ok());
    // A string can always be written.
    json.or_else(|| serde_json::value::to_raw_value(&String::from_utf8_lossy(bytes)).ok())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_keeps_its_numbers_and_strings() {
        for (sent, received) in [
            (
                "[0.1234567890123456789, 1e999,\r\n-0.0, 340282366920938463463374607431768211457]",
                None,
            ),
            (
                r#"{"b" : "a \" b\\", "a":"\u00e4\n\ud83d\ude00"}"#,
                Some(r#"{"b":"a \" b\\","a":"ä\n😀"}"#),
            ),
            (r#"[ "\ud83d" ]"#, None),
            ("no JSON", Some("\"no JSON\"")),
        ] {
            let received =
                received.map_or_else(|| sent.split_whitespace().collect(), str::to_owned);
            assert_eq!(for_program(sent.as_bytes()).get(), received);
        }
    }

    #[test]
    fn data_that_is_nested_too_deeply_becomes_a_string() {
        let first = |depth| {
            for_program(("[".repeat(depth) + &"]".repeat(depth)).as_bytes()).get().chars().next()
        };
        assert_eq!([MAX_DEPTH, MAX_DEPTH + 1].map(first), [Some('['), Some('"')]);
    }

    #[test]
    fn equal_values_have_one_canonical_text() {
        assert_eq!(
            canonical(r#"{"b":[1.0,{"d":1,"c":"1.0"}],"a":18446744073709551617}"#),
            r#"{"a":18446744073709551617,"b":[1,{"c":"1.0","d":1}]}"#
        );
    }
}
