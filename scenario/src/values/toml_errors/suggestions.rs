//! Suggests the name that was probably meant ("did you mean"), by edit distance.

/// The longest unknown name for which a correction is suggested, in characters. A comparison takes
/// time in proportion to the square of the length.
pub(super) const MAX_COMPARED: usize = 64;

/// Returns the known name with the smallest edit distance to `found`, if at most one letter, or a
/// third of them, differ.
pub fn nearest<'a>(found: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let normalize = |name: &str| name.to_lowercase().replace('_', "-");
    let found = normalize(found);
    let length = found.chars().count();
    if length > MAX_COMPARED {
        return None;
    }
    let limit = (length / 3).max(1);
    // Names of very different lengths are not compared, since that takes time proportional to both.
    let candidates =
        known.into_iter().filter(|name| name.chars().count().abs_diff(length) <= limit);
    let distances = candidates.map(|name| (strsim::osa_distance(&found, &normalize(name)), name));
    let slips = distances.filter(|(distance, name)| {
        *distance <= limit && !has_another_word(&found, &normalize(name))
    });
    slips.min_by_key(|(distance, _)| *distance).map(|(_, name)| name)
}

/// Returns whether a whole word differs between two names, as in `max-peers` and `min-peers`. That
/// changes the meaning, however few letters differ, so it isn't a typo.
fn has_another_word(first: &str, second: &str) -> bool {
    let words = first.split('-').zip(second.split('-'));
    let mut with_letters = words.filter(|(word, _)| word.contains(char::is_alphabetic));
    let is_aligned = first.matches('-').count() == second.matches('-').count();
    is_aligned
        && with_letters.any(|(word, other)| {
            strsim::osa_distance(word, other) > (word.chars().count() / 3).max(1)
        })
}
