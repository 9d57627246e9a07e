//! The ways in which a user can name a node, both in commands and in RPC calls.

/// The fewest digits of an id that name a node, as in `bob#1a2b`.
const MIN_DIGITS: usize = 4;

/// Returns whether a text is a node's name, the start of its id, or its name with a suffix that
/// tells it from a namesake: `alice#8081`. `is_at` says whether a suffix is the node's address.
pub(crate) fn is_called(
    name: Option<&str>,
    id: &str,
    text: &str,
    is_at: impl Fn(&str) -> bool,
) -> bool {
    if name == Some(text) {
        return true;
    }
    match text.split_once('#') {
        Some((first, suffix)) => name == Some(first) && (is_at(suffix) || has_id(id, suffix)),
        // A number that could be a port is taken as a port.
        None => text.parse::<u16>().is_err() && has_id(id, text),
    }
}

/// Returns whether `start` is a prefix of `id`. Short ids are printed both with and without their
/// leading zeros.
fn has_id(id: &str, start: &str) -> bool {
    let is_id = start.len() >= MIN_DIGITS && start.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_id && (id.starts_with(start) || id.trim_start_matches('0').starts_with(start))
}
