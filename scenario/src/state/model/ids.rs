//! Shortens the ids in the free text of custom protocols.

use rumormill_node::chain::NodeId;

/// Shortens each word of 64 hex digits in a text as if it were a block id. In the data of
/// protocols, most ids that name no node are those of blocks.
pub(crate) fn with_short_ids(text: &str) -> String {
    replace_ids(text, |id| Some(rumormill_node::chain::BlockId(id.0).short()))
}

/// Replaces each word of 64 hex digits in a text with its name, if it has one.
pub(crate) fn replace_ids(text: &str, name: impl Fn(&NodeId) -> Option<String>) -> String {
    let replace = |piece: &str| {
        let word = piece.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        word.parse()
            .ok()
            .and_then(|id| name(&id))
            .map_or_else(|| piece.to_owned(), |name| name + &piece[word.len()..])
    };
    text.split_inclusive(|c: char| !c.is_ascii_alphanumeric()).map(replace).collect()
}
