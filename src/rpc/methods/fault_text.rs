//! Lets the text of a fault refer to nodes by their names, ids and addresses.

const SEPARATORS: [char; 7] = [' ', '=', ',', '"', '\'', '[', ']'];
/// The keys whose values are never nodes, although their words can be a node's name.
const TEXT_KEYS: [&str; 2] = ["rumor", "behavior"];
/// The delimiters of strings in TOML, the longest first.
const QUOTES: [&str; 4] = ["\"\"\"", "'''", "\"", "'"];
/// The maximum length of a fault in which node names are replaced. No valid fault is this long, and
/// each word means a search through all nodes.
const MAX_BYTES: usize = 4_096;

/// Replaces each node in a fault's text with the numbered form that presets use, such as `n3`.
/// `index_of` returns the index of the node that a word names.
pub(super) fn with_numbered_nodes(fault: &str, index_of: &dyn Fn(&str) -> Option<u32>) -> String {
    if fault.len() > MAX_BYTES {
        return fault.to_owned();
    }

    let mut numbered = String::new();
    let mut text = fault;
    while let Some(piece) = text.split_inclusive(SEPARATORS).next() {
        let word = piece.trim_end_matches(SEPARATORS);
        let mut rest = &text[piece.len()..];
        let mut copied_from = 0;

        if let Some(value) = after_equals_sign(&text[word.len()..]) {
            if TEXT_KEYS.contains(&word) {
                rest = after_value(value);
            }
        } else if !word.is_empty()
            && word.parse::<u16>().is_err()
            && let Some(index) = index_of(word)
        {
            numbered.push_str(&format!("n{index}"));
            copied_from = word.len();
        }

        numbered.push_str(&text[copied_from..text.len() - rest.len()]);
        text = rest;
    }
    numbered
}

/// Returns the text from a key's value on, or `None` if the word before `text` isn't a key.
fn after_equals_sign(text: &str) -> Option<&str> {
    let value = text.trim_start_matches(['"', '\'']).trim_start().strip_prefix('=')?;
    Some(value.trim_start())
}

/// Returns what follows the quoted string or the single word at the start of `text`.
fn after_value(text: &str) -> &str {
    let Some(quote) = QUOTES.into_iter().find(|quote| text.starts_with(quote)) else {
        return text.trim_start_matches(|character: char| !character.is_whitespace());
    };

    let has_escapes = quote.starts_with('"');
    let mut characters = text[quote.len()..].chars();
    loop {
        if let Some(rest) = characters.as_str().strip_prefix(quote) {
            return rest;
        }
        match characters.next() {
            Some('\\') if has_escapes => _ = characters.next(),
            Some(_) => {}
            None => return "",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbered(fault: &str) -> String {
        let names = ["alice", "bob", "spam", "by", "rumor"];
        with_numbered_nodes(fault, &|word| {
            names.iter().position(|name| *name == word).map(|index| index as u32)
        })
    }

    #[test]
    fn names_are_replaced_in_both_forms() {
        assert_eq!(numbered("ban=alice by=bob for=20s"), "ban=n0 by=n1 for=20s");
        assert_eq!(
            numbered(r#"partition = [["alice,bob"], ['rumor']]"#),
            r#"partition = [["n0,n1"], ['n4']]"#
        );
    }

    #[test]
    fn keys_and_behaviors_are_not_nodes() {
        assert_eq!(numbered(r#"ban = "by", by = "bob""#), r#"ban = "n3", by = "n1""#);
        assert_eq!(numbered("misbehave=spam behavior=spam"), "misbehave=n2 behavior=spam");
    }

    #[test]
    fn rumor_keeps_its_text() {
        for rumor in [
            "rumor=alice,bob",
            r#"rumor="alice met bob""#,
            r#"rumor = "","#,
            r#"rumor = "ünd \"alice\", from = bob \\","#,
            r#""rumor" = 'alice "bob" \',"#,
            r#"rumor = """alice said "bob" twice""","#,
        ] {
            assert_eq!(numbered(&format!("{rumor} from=bob")), format!("{rumor} from=n1"));
        }
        assert_eq!(numbered(r#"from=bob rumor="alice"#), r#"from=n1 rumor="alice"#);
    }
}
