//! Converts the short form of a fault, such as `kill=n3 for=20s`, to TOML.
//!
//! A value needs quotes only if it has spaces. The schema says what type it has, so `rumor=42` is
//! text, and `mine=42` is a number.

use super::fault_table::fault_keys;
use crate::preset::format::cursor::SchemaCursor;
use crate::values::toml_errors::nearest;
use serde_json::Value;
use toml::de::DeValue;

const QUOTES: [char; 2] = ['"', '\''];

/// Converts a fault's short form to the contents of an inline table.
///
/// # Errors
/// A message for the user if a word isn't `KEY=VALUE`, or a quote isn't closed.
pub(super) fn short_form_to_toml(text: &str) -> Result<String, String> {
    let mut pairs = Vec::new();
    let mut rest = text.trim_start();
    while let Some(word) = rest.split_whitespace().next() {
        let Some((key, bare)) = word.split_once('=').filter(|(key, _)| !key.is_empty()) else {
            return Err(format!(
                "{word:?}: write KEY=VALUE, as in kill=n3 for=20s, and quote a value with spaces"
            ));
        };

        rest = &rest[key.len() + 1..];
        let value = if bare.starts_with(QUOTES) {
            quoted_prefix(rest).ok_or_else(|| format!("the quote after {key}= isn't closed"))?
        } else {
            bare
        };
        pairs.push(format!("{} = {}", toml::Value::from(key), typed(key, value)));
        rest = rest[value.len()..].trim_start();
    }
    Ok(pairs.join(", "))
}

/// Returns the TOML string with which `text` begins, including its quotes.
fn quoted_prefix(text: &str) -> Option<&str> {
    let mut characters = text.char_indices();
    let (_, quote) = characters.next()?;
    while let Some((position, character)) = characters.next() {
        if character == quote {
            return Some(&text[..=position]);
        }
        if character == '\\' && quote == '"' {
            characters.next();
        }
    }
    None
}

/// Writes a value as TOML of the type that `key` takes. A value that can't have that type becomes a
/// string, so that the check says what is wanted instead.
fn typed(key: &str, value: &str) -> String {
    // A misspelled key gets the type of the nearest valid key, which the error will suggest.
    let key = nearest(key, fault_keys().iter().copied()).unwrap_or(key);
    let cursor = SchemaCursor::root().step("timeline").step("fault").step(key);

    let found = match DeValue::parse(value).map(toml::Spanned::into_inner) {
        Ok(DeValue::Integer(_)) => "integer",
        Ok(DeValue::Boolean(_)) => "boolean",
        Ok(DeValue::Array(_)) => "array",
        _ => "string",
    };
    let is_allowed = cursor.schemas().iter().any(|schema| allows(schema, found));
    if is_allowed && found != "string" {
        return value.to_owned();
    }

    let text = if value.starts_with(QUOTES) {
        value.to_owned()
    } else {
        toml::Value::from(value).to_string()
    };
    // An array with one item needs no brackets, as in `partition=n0..n3`.
    if cursor.is_array() { format!("[{text}]") } else { text }
}

/// Returns whether a schema allows values of the JSON type `name`.
fn allows(schema: &Value, name: &str) -> bool {
    match &schema["type"] {
        Value::Array(types) => types.iter().any(|allowed| allowed == name),
        only => only == name,
    }
}

#[cfg(test)]
mod tests {
    use crate::preset::read_fault;

    #[test]
    fn short_form_means_the_same_as_its_toml() {
        for (short, toml) in [
            ("rumor=hello from=n0", "rumor = 'hello', from = 'n0'"),
            (r#"rumor="good morning" from=n0"#, "rumor = 'good morning', from = 'n0'"),
            (r#"from=n0 rumor='a=b, "c"'"#, r#"rumor = 'a=b, "c"', from = 'n0'"#),
            (r#"rumor="say \"hi\"" from=n0"#, r#"rumor = 'say "hi"', from = 'n0'"#),
            ("rumor=it's from=n0", r#"rumor = "it's", from = 'n0'"#),
            ("rumor=42 from=n0", "rumor = '42', from = 'n0'"),
            ("rumor=true from=n0", "rumor = 'true', from = 'n0'"),
            ("rumor=[1] from=n0", "rumor = '[1]', from = 'n0'"),
            ("rumor= from=n0", "rumor = '', from = 'n0'"),
            ("mining=false nodes=all", "mining = false, nodes = 'all'"),
            ("heal=true", "heal = true"),
            ("traffic=false", "traffic = false"),
            ("hash_rate=500 node=n1", "hash_rate = 500, node = 'n1'"),
            ("kill=n3 undo=true number=2", "kill = 'n3', undo = true, number = 2"),
            ("kill=n1,n3", "kill = 'n1, n3'"),
            ("pay=2 from=n0 to=n1 fee=0.5", "pay = 2, from = 'n0', to = 'n1', fee = 0.5"),
            ("cancel=0 from=n0 fee=1", "cancel = 0, from = 'n0', fee = 1"),
            ("partition=n0..n1 for=5s", "partition = ['n0..n1'], for = '5s'"),
            ("partition=['n0','n1'] for=5s", "partition = ['n0', 'n1'], for = '5s'"),
        ] {
            assert_eq!(read_fault(short, 4), Ok(read_fault(toml, 4).unwrap()), "{short}");
        }
    }

    #[test]
    fn mistake_in_the_short_form_is_the_only_one_named() {
        for (short, start) in [
            ("rumor=good morning from=n0", r#""morning": write KEY=VALUE"#),
            (r#"rumor="good from=n0"#, "the quote after rumor= isn't closed"),
            ("rumor=42", "`rumor` needs `from`"),
            ("mine=many node=n0", r#"`mine` is "many"; wanted: an integer"#),
            ("mining=off", r#"`mining` is "off"; wanted: true or false"#),
            ("hash_rat=5 node=n0", "unknown key `hash_rat`"),
        ] {
            let error = read_fault(short, 4).unwrap_err();
            assert!(error.starts_with(start), "{short}: {error}");
            assert!(!error.contains("; `"), "{short}: {error}");
        }
    }
}
