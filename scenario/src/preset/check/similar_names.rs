//! Finds names that are nearly equal. In a list of links, a name that is written in two ways
//! silently becomes two nodes.

use std::collections::{HashMap, HashSet};

/// The shortest word in which one wrong letter counts as a typo. Shorter words, such as airport
/// codes, often differ in one letter.
const MIN_WORD: usize = 5;
/// The most letters of a name that are checked for typos. The memory needed grows with the square
/// of this number.
const MAX_COMPARED: usize = 32;

/// For each Latin base letter, a string of that letter followed by its accented forms.
const ACCENTED: [&str; 15] = [
    "aàáâãäåāăą",
    "cçćč",
    "dďđ",
    "eèéêëēėęě",
    "gğ",
    "iìíîïīı",
    "lľł",
    "nñńň",
    "oòóôõöøōő",
    "rř",
    "sśşšș",
    "tţťț",
    "uùúûüūůű",
    "yýÿ",
    "zźżž",
];

/// Two similar names, and a phrase that says how they differ.
pub(super) type Pair<'n> = ([&'n str; 2], &'static str);

/// Finds the pairs of similar names, ordered by the later name of each. Takes linear time in the
/// number of names.
pub(super) fn similar_names<'n>(names: impl Iterator<Item = &'n str>) -> Vec<Pair<'n>> {
    let mut seen = HashSet::new();
    let mut first_spellings = HashMap::new();
    let mut typos = TypoIndex::default();
    let mut pairs = Vec::new();
    for name in names {
        if !seen.insert(name) {
            continue;
        }
        let words = words(name);
        if words.is_empty() {
            continue;
        }

        let first = *first_spellings.entry(words.concat()).or_insert(name);
        if first != name {
            pairs.push(([first, name], difference(first, name)));
        } else if let Some(other) = typos.add(name, &words) {
            pairs.push(([other, name], "differ in only one letter"));
        }
    }
    pairs
}

/// Finds names that differ in one letter with the symmetric delete algorithm: such names are equal
/// once that letter is deleted.
#[derive(Default)]
struct TypoIndex<'n> {
    /// For each normalized name and each of its [`deletions`], the first name that had it, and
    /// whether the deleted letter was the last of a word.
    variants: HashMap<String, (&'n str, bool)>,
}

impl<'n> TypoIndex<'n> {
    /// Adds a name that consists of `name_words`. Returns an earlier name that differs from it in
    /// one letter, if there is one.
    fn add(&mut self, name: &'n str, name_words: &[String]) -> Option<&'n str> {
        let normalized = name_words.concat();
        let mut similar = None;
        for (variant, is_last) in deletions(name_words).chain([(normalized.clone(), false)]) {
            let (other, other_is_last) = *self.variants.entry(variant).or_insert((name, is_last));
            // Names that differ in a last letter, such as `relaya` and `relayb`, are a series.
            let is_series = is_last && other_is_last;
            if other != name
                && !is_series
                && strsim::osa_distance(&words(other).concat(), &normalized) == 1
            {
                similar.get_or_insert(other);
            }
        }
        similar
    }
}

fn difference(first: &str, other: &str) -> &'static str {
    // An accent is stored within its letter, or as a character of its own, as some systems do.
    let is_accent = |c: char| ('\u{300}'..='\u{36f}').contains(&c);
    let shape = |name: &str| {
        let mut shape = String::new();
        for c in name.chars() {
            if is_accent(c) {
                shape.pop();
            }
            shape.push(if c.is_ascii() { c } else { char::REPLACEMENT_CHARACTER });
        }
        shape
    };
    if first.to_lowercase() == other.to_lowercase() {
        "differ only in case"
    } else if first.contains(is_accent) != other.contains(is_accent) && shape(first) == shape(other)
    {
        "look the same, but have their accents in two Unicode forms"
    } else {
        "differ only in spaces, punctuation, accents, width or zeros"
    }
}

/// Splits a name into its words and numbers, in lower case and without accents and leading zeros. A
/// number ends with a point, so that `1-11` and `11-1` stay different.
fn words(name: &str) -> Vec<String> {
    // An integer may end in `.0`: pandas writes 7.0 in a column of numbers that has an empty cell.
    let name = match name.strip_suffix(".0") {
        Some(number) if number.parse::<u64>().is_ok() => number,
        _ => name,
    };

    let characters: Vec<_> = name.chars().map(narrow).collect();
    characters
        .chunk_by(|previous, next| continues_word(*previous, *next))
        .filter(|word| word[0].is_alphanumeric())
        .map(normalize)
        .collect()
}

/// Returns whether two adjacent characters are in the same word or number. In camel case, an
/// uppercase letter begins a new word.
fn continues_word(previous: char, next: char) -> bool {
    let are_digits = previous.is_ascii_digit() && next.is_ascii_digit();
    let are_letters = previous.is_alphabetic() && next.is_alphabetic();
    let is_camel_case = previous.is_lowercase() && next.is_uppercase();
    are_digits || (are_letters && !is_camel_case)
}

/// Writes a word in lower case without accents, or a number without leading zeros and with a point.
fn normalize(word: &[char]) -> String {
    let text: String = word.iter().flat_map(|c| c.to_lowercase()).map(without_accent).collect();
    if word[0].is_ascii_digit() { format!("{}.", text.trim_start_matches('0')) } else { text }
}

fn without_accent(c: char) -> char {
    if c.is_ascii() {
        return c;
    }
    let forms = ACCENTED.iter().find(|forms| forms.contains(c));
    forms.and_then(|forms| forms.chars().next()).unwrap_or(c)
}

/// Converts a fullwidth character, as East Asian keyboards type it, to its ASCII form.
fn narrow(c: char) -> char {
    if ('\u{ff01}'..='\u{ff5e}').contains(&c) {
        char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c)
    } else {
        c
    }
}

/// Yields each variant of a name that lacks one letter of a long word, and whether that letter is
/// the last of its word.
fn deletions(words: &[String]) -> impl Iterator<Item = (String, bool)> {
    let key = words.concat();
    let mut start = 0;
    let mut positions = Vec::new();
    for word in words {
        if word.chars().count() >= MIN_WORD && !word.ends_with('.') {
            positions.extend(
                word.char_indices()
                    .map(|(at, letter)| (start + at, at + letter.len_utf8() == word.len())),
            );
        }
        start += word.len();
    }
    positions.into_iter().take(MAX_COMPARED).map(move |(at, is_last)| {
        let mut variant = key.clone();
        variant.remove(at);
        (variant, is_last)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_spellings_and_typing_errors_are_similar() {
        for (first, other, difference) in [
            ("Berlin", "berlin", "case"),
            ("Zürich", "Zu\u{308}rich", "Unicode"),
            ("new-york", "New York", "punctuation"),
            ("new_york", "newyork", "punctuation"),
            ("São Paulo", "Sao\u{a0}Paulo", "accents"),
            ("rome", "ｒｏｍｅ", "width"),
            ("node-01", "node1", "zeros"),
            ("7", "7.0", "zeros"),
            ("frankfurt", "frankfrut", "one letter"),
            ("berlin", "berln", "one letter"),
            ("tokyo", "tokio", "one letter"),
            ("london-2", "londonn-2", "one letter"),
        ] {
            for names in [[first, other], [other, first]] {
                let found = similar_names(names.into_iter().chain(names));
                let [(pair, text)] = found[..] else { panic!("{names:?}: {found:?}") };
                assert_eq!(pair, names);
                assert!(text.contains(difference), "{names:?}: {text}");
            }
        }
    }

    #[test]
    fn names_of_a_series_are_not_similar() {
        let names = "a b n1 n10 n11 server-1 server-2 server-12 relaya relayb minerA1 minerB1 \
                     rack-a-1 rack-b-1 fra fro us-east us-west 10.0.1.11 10.0.11.1 100001 100002 \
                     + *";
        assert_eq!(similar_names(names.split(' ')), []);
    }
}
