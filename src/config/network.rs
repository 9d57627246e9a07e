//! Networks: experiments that stay apart, each with its own chain and data directories.

use super::values::{ChainName, checked};
use rumormill_node::chain::{ChainId, ChainSpec};
use rumormill_node::store::{StoreError, directory};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

/// The folder that holds the data directories of nodes that aren't on a named network.
const DEFAULT_FOLDER: &str = "lab";
const MAX_LENGTH: usize = 32;
/// The bit that is set in the chain id of every named network, so that none collides with that of a
/// built-in chain.
const NETWORK_BIT: u32 = 1 << 31;

/// The name of a network. It is part of a path, so it has no capitals, which some file systems do
/// not tell apart.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct NetworkName(#[serde(deserialize_with = "checked::<NetworkName, _>")] String);

impl FromStr for NetworkName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
        if !(1..=MAX_LENGTH).contains(&text.len()) || !text.bytes().all(is_allowed) {
            return Err(format!("write 1 to {MAX_LENGTH} lowercase letters, digits, '-' and '_'"));
        }
        Ok(Self(text.to_owned()))
    }
}

impl fmt::Display for NetworkName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the chain specification for a named network. Its chain id is derived from the name, and
/// is part of the genesis block and of every signature. So nodes of different networks refuse each
/// other, and a payment is valid in only one of them.
pub(crate) fn chain_spec(chain: ChainName, network: Option<&NetworkName>) -> ChainSpec {
    let spec = chain.spec();
    let Some(NetworkName(name)) = network else { return spec };
    let hash = Sha256::new().chain_update(spec.chain.0.to_le_bytes()).chain_update(name).finalize();
    ChainSpec {
        chain: ChainId(u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]]) | NETWORK_BIT),
        ..spec
    }
}

/// Returns the default data directories for a node on `port`. There are several for port 0, which
/// stands for any free port.
pub(crate) fn data_directories(
    network: Option<&NetworkName>,
    port: u16,
) -> Result<Vec<PathBuf>, StoreError> {
    let folder = network
        .map_or_else(|| DEFAULT_FOLDER.to_owned(), |NetworkName(name)| format!("network-{name}"));
    directory::default_paths(&folder, port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chain_number_follows_from_the_name() {
        let number = |chain, name: &str| chain_spec(chain, Some(&name.parse().unwrap())).chain.0;
        assert_eq!(chain_spec(ChainName::Lab, None), ChainSpec::lab());
        // Stored chains and other machines depend on this value.
        assert_eq!(number(ChainName::Lab, "monday"), 2_286_685_855);
        assert_ne!(number(ChainName::Lab, "tuesday"), number(ChainName::Lab, "monday"));
        assert_ne!(number(ChainName::Clock, "monday"), number(ChainName::Lab, "monday"));
    }

    #[test]
    fn name_cannot_lead_to_another_folder() {
        for name in ["", "..", "a/b", "a\\b", "Monday", "a b", &"a".repeat(MAX_LENGTH + 1)] {
            assert!(name.parse::<NetworkName>().is_err(), "{name}");
        }
    }
}
