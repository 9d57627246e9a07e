//! Explains TOML syntax errors that come from look-alike characters, such as typographic quotes, or
//! from the syntax of other formats.

use super::Span;

/// The curly quotes and guillemets that word processors and web pages put in place of `"` and `'`.
pub(crate) const TYPOGRAPHIC_QUOTES: [char; 8] = ['“', '”', '„', '‘', '’', '‚', '«', '»'];

/// The number of bytes on each side of a syntax error that are searched for a stray character. The
/// search is limited, because a long line can have many errors.
const SEARCHED: usize = 1_000;

/// Finds the first character on the line around `at` that TOML allows only in strings and comments,
/// and returns its span with advice. The parser only says what it expected instead, which doesn't
/// help if the two look alike.
pub(super) fn stray_character(text: &str, at: usize) -> Option<(Span, String)> {
    let at = text.floor_char_boundary(at);
    let from = text.floor_char_boundary(at.saturating_sub(SEARCHED));
    let start = text[from..at].rfind('\n').map(|end| from + end + 1).or((from == 0).then_some(0))?;
    let line = text[start..text.floor_char_boundary(at + SEARCHED)].lines().next()?;

    let mut rest = line;
    while let Some(character) = rest.chars().next() {
        let position = start + line.len() - rest.len();
        if let Some(advice) = advice_for(character) {
            return Some((position..position + character.len_utf8(), advice));
        }
        if rest.starts_with("//") && !text[..position].ends_with(':') {
            return Some((position..position + 2, "start a comment with #".to_owned()));
        }
        if rest.starts_with(": ") && is_bare_key(text[start..position].trim()) {
            return Some((
                position..position + 1,
                "write = between a key and its value".to_owned(),
            ));
        }

        rest = &rest[character.len_utf8()..];
        match character {
            '#' => return None,
            '"' | '\'' => {
                // A string that doesn't end may have a typographic quote for its end.
                let end = rest
                    .find(character)
                    .map(|end| end + 1)
                    .or_else(|| rest.rfind(TYPOGRAPHIC_QUOTES))?;
                rest = &rest[end..];
            }
            _ => {}
        }
    }
    None
}

fn is_bare_key(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte))
}

fn advice_for(character: char) -> Option<String> {
    let (name, fix) = match character {
        '\u{a0}' | '\u{202f}' => ("a no-break space", "replace it with a normal space"),
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' | '\u{ad}' => {
            ("an invisible character", "delete it")
        }
        '–' | '—' | '−' => ("a typographic dash", "replace it with -"),
        _ if TYPOGRAPHIC_QUOTES.contains(&character) => {
            ("a typographic quote", "use straight quotes (\") instead")
        }
        _ if character.is_whitespace() && !character.is_ascii() => {
            ("a special space", "replace it with a normal space")
        }
        _ => return None,
    };
    Some(format!("this is {name} (U+{:04X}): {fix}", u32::from(character)))
}
