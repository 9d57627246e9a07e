//! Recognizes a node by whatever the program prints for it.

use serde::{Deserialize, Serialize};

/// Digits from which on the start of an id names a node.
const MIN_DIGITS: usize = 4;

/// Who a single node is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeIdentity {
    pub name: Option<String>,
    /// 64 hex digits.
    pub id: String,
}

impl NodeIdentity {
    /// Whether a text is its name, the start of its id, or its name with a suffix that tells it from a namesake: `alice#8081`
    pub(crate) fn is_called(&self, text: &str, port: &str) -> bool {
        let name = self.name.as_deref();
        match text.split_once('#') {
            Some((first, suffix)) => name == Some(first) && (suffix == port || self.has_id(suffix)),
            // Digits that can be a port are one.
            None => name == Some(text) || text.parse::<u16>().is_err() && self.has_id(text),
        }
    }

    /// Short ids are printed with and without their leading zeros.
    fn has_id(&self, start: &str) -> bool {
        start.len() >= MIN_DIGITS && (self.id.starts_with(start) || self.id.trim_start_matches('0').starts_with(start))
    }
}

/// The port of an address on loopback, in any way that it is written. Other texts stay as they are.
pub(crate) fn local_name(address: &str) -> &str {
    ["127.0.0.1:", "localhost:", ":"].into_iter().find_map(|host| address.strip_prefix(host)).unwrap_or(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_is_called_by_all_that_is_printed_for_it() {
        let alice = NodeIdentity { name: Some("alice".to_owned()), id: format!("08081abc{}", "f".repeat(56)) };
        for text in ["alice", "08081abc", "8081abcf", "alice#0808", "alice#9000", &alice.id] {
            assert!(alice.is_called(text, "9000"), "{text}");
        }
        for text in ["ali", "8081", "080", "bob#9000", "alice#9001", ""] {
            assert!(!alice.is_called(text, "9000"), "{text}");
        }
    }
}
