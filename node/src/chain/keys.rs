//! Ed25519 keys and signatures according to ZIP 215.
//!
//! [ZIP 215](https://zips.z.cash/zip-0215) defines the edge cases of Ed25519 so that batch
//! verification and single verification agree. All nodes must agree on the validity of a block,
//! however they verify it.

use super::{AccountId, NodeId};
use std::fmt;
use std::sync::Arc;
use zeroize::Zeroizing;

/// An Ed25519 signature.
#[derive(Clone, Copy, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Signature(pub [u8; 64]);

/// A secret key and its public key. Clones share the secret key, and dropping the last one wipes it
/// from memory.
#[derive(Clone)]
pub struct KeyPair {
    secret: Arc<Zeroizing<ed25519_zebra::SigningKey>>,
}

impl KeyPair {
    /// Derives the key pair of a seed.
    pub fn from_seed(seed: [u8; 32]) -> Self {
        // This wipes only the copy in this function. The caller must wipe its own.
        let seed = Zeroizing::new(seed);
        Self { secret: Arc::new(Zeroizing::new(ed25519_zebra::SigningKey::from(*seed))) }
    }

    /// Returns the secret seed of the key pair, as the key file stores it.
    pub fn seed(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new((**self.secret).into())
    }

    /// The account that this key controls.
    pub fn account_id(&self) -> AccountId {
        AccountId(ed25519_zebra::VerificationKeyBytes::from(&**self.secret).into())
    }

    /// Returns the id of the node that uses this key.
    pub fn node_id(&self) -> NodeId {
        NodeId(self.account_id().0)
    }

    /// Signs a message (RFC 8032).
    pub fn sign(&self, message: &[u8]) -> Signature {
        Signature(self.secret.sign(message).to_bytes())
    }
}

impl fmt::Debug for KeyPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyPair({})", self.account_id().short())
    }
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl serde::Serialize for Signature {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for Signature {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
        let bytes = hex::FromHex::from_hex(&*text);
        bytes.map(Self).map_err(|_| {
            serde::de::Error::custom("invalid signature: expected 128 hexadecimal digits")
        })
    }
}

impl Signature {
    /// Whether `signer` signed `message`.
    pub fn verify(&self, signer: &AccountId, message: &[u8]) -> bool {
        ed25519_zebra::VerificationKey::try_from(ed25519_zebra::VerificationKeyBytes::from(
            signer.0,
        ))
        .and_then(|key| key.verify(&ed25519_zebra::Signature::from_bytes(&self.0), message))
        .is_ok()
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Signature({})", hex::encode(&self.0[..4]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_vector_1_of_rfc_8032_is_reproduced() {
        let hex = |text: &str| text.parse::<AccountId>().unwrap().0;
        let keys = KeyPair::from_seed(hex(
            "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60",
        ));
        assert_eq!(
            keys.account_id().0,
            hex("d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a")
        );
        let signature = keys.sign(b"");
        assert_eq!(
            signature.0[..32],
            hex("e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155")
        );
        assert!(signature.verify(&keys.account_id(), b""));
    }

    #[test]
    fn signature_is_valid_for_one_key_and_message() {
        let keys = KeyPair::from_seed([1; 32]);
        let signature = keys.sign(b"pay");
        assert!(signature.verify(&keys.account_id(), b"pay"));
        assert!(!signature.verify(&keys.account_id(), b"play"));
        assert!(!signature.verify(&KeyPair::from_seed([2; 32]).account_id(), b"pay"));
        let mut broken = signature;
        broken.0[40] ^= 1;
        assert!(!broken.verify(&keys.account_id(), b"pay"));
        // Neither a valid point nor a valid scalar.
        assert!(!signature.verify(&AccountId([0xee; 32]), b"pay"));
        assert!(!Signature([0xff; 64]).verify(&keys.account_id(), b"pay"));
    }

    #[test]
    fn debug_output_hides_the_secret_key() {
        let keys = KeyPair::from_seed([7; 32]);
        assert_eq!(*keys.seed(), [7; 32]);
        assert!(!format!("{keys:?}").contains("0707"));
        assert_eq!(format!("{keys:?}"), format!("KeyPair({})", keys.account_id().short()));
    }
}
