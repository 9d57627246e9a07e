//! Ids of 32 bytes, written as hexadecimal digits.

use std::fmt;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident, $short:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Default, bincode::Encode, bincode::Decode)]
        pub struct $name(pub [u8; 32]);

        impl $name {
            /// Eight hexadecimal digits for display: the first ones of a node, an account or a
            /// transaction. Ids of blocks start with zeros, so blocks and hashes omit those.
            pub fn short(&self) -> String {
                $short(&self.0)
            }
        }

        impl Ord for $name {
            /// Orders by bytes. Compares the first eight as a number, since most ids differ there.
            #[inline]
            fn cmp(&self, other: &Self) -> std::cmp::Ordering {
                first_eight(&self.0)
                    .cmp(&first_eight(&other.0))
                    .then_with(|| self.0[8..].cmp(&other.0[8..]))
            }
        }

        impl PartialOrd for $name {
            #[inline]
            fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&hex::encode(self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), self.short())
            }
        }

        impl std::str::FromStr for $name {
            type Err = ParseIdError;

            fn from_str(text: &str) -> Result<Self, ParseIdError> {
                hex::FromHex::from_hex(text).map(Self).map_err(|_| ParseIdError)
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

fn first_digits(bytes: &[u8; 32]) -> String {
    hex::encode(&bytes[..4])
}

fn significant_digits(bytes: &[u8; 32]) -> String {
    format!("{:08x}", significant_number(bytes))
}

/// Returns the first eight hexadecimal digits after the leading zeros as a number, or the last
/// eight if fewer remain.
pub(super) fn significant_number(bytes: &[u8; 32]) -> u32 {
    let last_start = bytes.len() - size_of::<u64>();
    let start = bytes.iter().take(last_start).take_while(|byte| **byte == 0).count();
    let window = bytes[start..].first_chunk().map_or(0, |window| u64::from_be_bytes(*window));

    let zeros = (window.leading_zeros() / 4).min(8);
    (window >> (32 - 4 * zeros)) as u32
}

#[inline]
fn first_eight(bytes: &[u8; 32]) -> u64 {
    // A pattern takes the bytes, because slicing would be checked at run time in debug builds,
    // which spend most of their time here.
    let [a, b, c, d, e, f, g, h, ..] = *bytes;
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// Decodes hexadecimal digits into `bytes`. Returns `None` if their number is wrong or there are
/// other characters.
pub fn decode_hex(text: &str, bytes: &mut [u8]) -> Option<()> {
    hex::decode_to_slice(text, bytes).ok()
}

/// The error for a text that isn't an id of 64 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid id: expected 64 hexadecimal digits")]
pub struct ParseIdError;

id!(
    /// A SHA-256 hash.
    Hash256,
    significant_digits
);
id!(
    /// The id of a block: double SHA-256 of its header's canonical encoding.
    BlockId,
    significant_digits
);
id!(
    /// The id of a transaction: double SHA-256 of its canonical encoding, signature included.
    TxId,
    first_digits
);
id!(
    /// The id of an account: the Ed25519 public key that signs its transfers.
    AccountId,
    first_digits
);
id!(
    /// The id of a node: the Ed25519 public key that authenticates its connections.
    NodeId,
    first_digits
);

impl NodeId {
    /// The account that the node's key controls.
    pub const fn account(&self) -> AccountId {
        AccountId(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn short_id_of_a_node_an_account_or_a_payment_is_its_start() {
        let id: NodeId = format!("{:0<64}", "00123456789").parse().unwrap();
        assert_eq!([id.short(), id.account().short(), TxId(id.0).short()], ["00123456"; 3]);
    }

    #[test]
    fn short_id_of_a_block_omits_leading_zeros() {
        let short = |start: &str| format!("{start:0<64}").parse::<BlockId>().unwrap().short();
        assert_eq!(short("0123456789"), "12345678");
        assert_eq!(short("0000a0b0c0d0e0"), "a0b0c0d0");
        assert_eq!(short(&format!("{:064x}", 0xabc)), "00000abc", "always eight digits");
        assert_eq!(BlockId::default().short(), "00000000");
    }

    proptest! {
        #[test]
        fn ids_are_ordered_by_bytes(
            left in any::<[u8; 32]>(),
            right in any::<[u8; 32]>(),
            same in 0..32usize,
        ) {
            let mut similar = left;
            similar[same..].copy_from_slice(&right[same..]);
            prop_assert_eq!(TxId(left).cmp(&TxId(similar)), left.cmp(&similar));
            prop_assert_eq!(TxId(left).cmp(&TxId(right)), left.cmp(&right));
        }

        #[test]
        fn displayed_id_is_parsed(bytes in any::<[u8; 32]>()) {
            let id = BlockId(bytes);
            prop_assert_eq!(id.to_string().parse::<BlockId>(), Ok(id));
        }
    }
}
