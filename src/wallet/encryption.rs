//! Encrypts a key with a passphrase.

use crate::error::CliError;
use crate::output::file_kind::ENCRYPTED;
use argon2::Argon2;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use rumormill_node::chain::{AccountId, KeyPair};
use zeroize::Zeroizing;

const COMMENT: &str = "\
# The key of a rumormill account, encrypted with a passphrase. Keep a backup: without this file \
  or the passphrase, the coins are lost.
";

/// An encrypted key as a wallet file stores it: the account, the salt, the nonce, and the encrypted
/// seed with its tag.
#[derive(Clone)]
pub(super) struct Encrypted {
    pub account: AccountId,
    salt: [u8; 16],
    nonce: [u8; 12],
    seed: [u8; 48],
}

impl Encrypted {
    pub(super) fn parse(line: &str) -> Option<Self> {
        let mut fields = line.strip_prefix(ENCRYPTED)?.split_whitespace();
        let account = fields.next()?.parse().ok()?;
        let (mut salt, mut nonce, mut seed) = ([0; 16], [0; 12], [0; 48]);
        for field in [&mut salt[..], &mut nonce, &mut seed] {
            hex::decode_to_slice(fields.next()?, field).ok()?;
        }
        Some(Self { account, salt, nonce, seed })
    }

    /// Decrypts the wallet's key, or returns `None` if the passphrase is wrong.
    pub(super) fn decrypt(mut self, passphrase: &str) -> Result<Option<KeyPair>, CliError> {
        let key = derive_key(passphrase, &self.salt)?;
        let seed = key.open_in_place(
            Nonce::assume_unique_for_key(self.nonce),
            Aad::from(&self.account.0),
            &mut self.seed,
        );
        let Ok(Ok(mut seed)) = seed.map(|seed| <[u8; 32]>::try_from(&*seed)) else {
            return Ok(None);
        };
        let keys = KeyPair::from_seed(seed);
        zeroize::Zeroize::zeroize(&mut seed);
        zeroize::Zeroize::zeroize(&mut self.seed);
        Ok(Some(keys))
    }
}

/// Encrypts a key with a passphrase, and returns the content of its wallet file.
pub(super) fn encrypt(keys: &KeyPair, passphrase: &str) -> Result<String, CliError> {
    let (mut salt, mut nonce, account) = ([0; 16], [0; 12], keys.account_id());
    let random = getrandom::fill(&mut salt).and_then(|()| getrandom::fill(&mut nonce));
    random.map_err(|error| {
        CliError::Runtime(format!("the system provides no random numbers: {error}"))
    })?;
    let mut seed = Zeroizing::new(keys.seed().to_vec());
    let key = derive_key(passphrase, &salt)?;
    let sealed = key.seal_in_place_append_tag(
        Nonce::assume_unique_for_key(nonce),
        Aad::from(&account.0),
        &mut *seed,
    );
    sealed.map_err(|_| CliError::Runtime("the key cannot be encrypted".to_owned()))?;
    let [salt, nonce, seed] = [&salt[..], &nonce, &seed].map(hex::encode);
    Ok(format!("{COMMENT}{ENCRYPTED} {account} {salt} {nonce} {seed}\n"))
}

/// Derives the encryption key from a passphrase with Argon2. This takes about a tenth of a second,
/// so that passphrases are expensive to guess.
fn derive_key(passphrase: &str, salt: &[u8]) -> Result<LessSafeKey, CliError> {
    let mut key = Zeroizing::new([0; 32]);
    let derived = Argon2::default().hash_password_into(passphrase.as_bytes(), salt, key.as_mut());
    derived.map_err(|error| {
        CliError::Runtime(format!("cannot derive a key from the passphrase: {error}"))
    })?;
    let key = UnboundKey::new(&CHACHA20_POLY1305, key.as_ref());
    key.map(LessSafeKey::new).map_err(|_| CliError::Runtime("the key cannot be used".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encrypted_wallet_opens_with_its_passphrase_only() {
        let keys = KeyPair::from_seed([7; 32]);
        let text = encrypt(&keys, "correct horse").unwrap();
        assert!(!text.contains(&"07".repeat(32)), "the seed is not readable");
        let line = text.lines().last().unwrap();
        let parse = || Encrypted::parse(line).unwrap();
        assert_eq!(parse().account, keys.account_id());
        let opened = parse().decrypt("correct horse").unwrap().unwrap();
        assert_eq!(opened.account_id(), keys.account_id());
        assert!(parse().decrypt("wrong").unwrap().is_none());
        let changed = Encrypted { account: AccountId([1; 32]), ..parse() };
        assert!(
            changed.decrypt("correct horse").unwrap().is_none(),
            "the account is authenticated too"
        );
        assert!(Encrypted::parse(&line[..line.len() - 2]).is_none());
    }
}
