//! The file of a wallet, with a plain or an encrypted key.

use super::encryption::{Encrypted, encrypt};
use super::passphrase::{new_passphrase, passphrase, trim_line};
use crate::config::data_directories;
use crate::error::CliError;
use crate::output::file_kind::ENCRYPTED;
use crate::output::private_file;
use rumormill_node::chain::{AccountId, KeyPair};
use rumormill_node::store::directory::create_private;
use rumormill_node::store::limits::KEY_FILE_BYTES;
use rumormill_node::store::text_file::read_text;
use rumormill_node::store::{StoreError, identity};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use zeroize::Zeroizing;

const PLAIN_COMMENT: &str = "\
# The secret key of a rumormill account, without encryption.
# Anyone who has it can spend the account's coins. Keep it secret, and keep a backup.
";

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct WalletFile {
    /// Wallet file to use [default: `wallet` in the platform's data directory]
    #[arg(long, value_name = "FILE")]
    wallet: Option<PathBuf>,
}

impl WalletFile {
    /// Creates the wallet with a new key, unless it exists. Returns the path of a new one.
    pub(crate) fn create(&self, is_plain: bool) -> Result<Option<PathBuf>, CliError> {
        let path = self.path()?;
        // A link to a missing file counts too, because its key may be on a disk that isn't mounted.
        if path.symlink_metadata().is_ok() {
            return Ok(None);
        }
        if let Some(parent) = path.parent().filter(|parent| !parent.is_empty()) {
            create_private(parent).map_err(|error| not_writable(parent, &error))?;
        }

        let keys = identity::generate()?;
        let text = if is_plain {
            plain_text(&keys)
        } else {
            Zeroizing::new(encrypt(&keys, &new_passphrase()?)?)
        };
        save_new(&path, &text)?;
        Ok(Some(path))
    }

    fn path(&self) -> Result<PathBuf, CliError> {
        if let Some(path) = &self.wallet {
            return Ok(path.clone());
        }
        let unknown = |_| {
            CliError::Usage(
                "this system has no directory for wallets: name a file with --wallet".to_owned(),
            )
        };
        let node = data_directories(None, 0).map_err(unknown)?.into_iter().next();
        Ok(node.and_then(|path| Some(path.parent()?.join("wallet"))).unwrap_or_default())
    }

    /// Reads the line with the encrypted key from a wallet file, or returns `None` if the key is
    /// not encrypted.
    fn read_encrypted(&self, path: &Path) -> Result<Option<String>, CliError> {
        if !path.exists() {
            if path.is_symlink() {
                return Err(CliError::Runtime(format!(
                    "{} links to a missing file: restore it, or name another file with --wallet",
                    path.display()
                )));
            }
            let advice = "create a wallet with `rumormill wallet`, or name one with --wallet FILE";
            return Err(CliError::Usage(format!("{} does not exist: {advice}", path.display())));
        }
        if path.is_dir() {
            let file = path.join("wallet");
            return Err(CliError::Runtime(format!(
                "--wallet takes a file, such as {}, not a directory",
                file.display()
            )));
        }
        let text = read_secret(path)
            .map_err(|error| CliError::Runtime(format!("{}: {error}", path.display())))?;
        Ok(text.lines().map(str::trim).find(|line| line.starts_with(ENCRYPTED)).map(str::to_owned))
    }

    pub(crate) fn account(&self) -> Result<AccountId, CliError> {
        let path = self.path()?;
        match self.read_encrypted(&path)? {
            Some(line) => Ok(Encrypted::parse(&line).ok_or_else(|| damaged(&path))?.account),
            None => Ok(load_plain(&path)?.account_id()),
        }
    }

    pub(crate) fn keys(&self) -> Result<KeyPair, CliError> {
        let path = self.path()?;
        let Some(line) = self.read_encrypted(&path)? else { return load_plain(&path) };
        let encrypted = Encrypted::parse(&line).ok_or_else(|| damaged(&path))?;
        let passphrase = passphrase()?;
        let keys = match encrypted.clone().decrypt(trim_line(&passphrase))? {
            // Earlier versions didn't trim the passphrase when they created a wallet, so the
            // untrimmed one is tried too.
            None if trim_line(&passphrase) != *passphrase => encrypted.decrypt(&passphrase)?,
            keys => keys,
        };
        keys.ok_or_else(|| CliError::Runtime("the passphrase is wrong".to_owned()))
    }
}

/// Returns the content of a wallet file without encryption, which has the format of a node's key.
fn plain_text(keys: &KeyPair) -> Zeroizing<String> {
    let digits = Zeroizing::new(hex::encode(keys.seed().as_slice()));
    Zeroizing::new([PLAIN_COMMENT, &digits, "\n"].concat())
}

/// Saves a new wallet, unless another command has created one while this one was asking for the
/// passphrase.
fn save_new(path: &Path, text: &str) -> Result<(), CliError> {
    private_file::create(path, text.as_bytes()).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => CliError::Runtime(format!(
            "{} exists by now, so no wallet was created. To create another one, name a new file \
             with --wallet",
            path.display()
        )),
        _ => not_writable(path, &error),
    })
}

fn load_plain(path: &Path) -> Result<KeyPair, CliError> {
    match identity::load(path) {
        // The file has no key, so advice to restrict its permissions wouldn't help.
        Err(StoreError::KeyExposed { .. }) if !has_key(path) => Err(damaged(path)),
        loaded => loaded?.ok_or_else(|| damaged(path)),
    }
}

fn has_key(path: &Path) -> bool {
    let is_key =
        |line: &str| line.len() == 64 && line.bytes().all(|digit| digit.is_ascii_hexdigit());
    read_secret(path).is_ok_and(|text| text.lines().map(str::trim).any(is_key))
}

/// Reads a wallet file into a text that is wiped after use, since its key may be unencrypted.
fn read_secret(path: &Path) -> std::io::Result<Zeroizing<String>> {
    read_text(path, KEY_FILE_BYTES).map(Zeroizing::new)
}

fn damaged(path: &Path) -> CliError {
    CliError::Runtime(format!(
        "{} is not a wallet, or it is damaged: check --wallet, or restore it from a backup",
        path.display()
    ))
}

fn not_writable(path: &Path, error: &std::io::Error) -> CliError {
    let path = path.display();
    CliError::Runtime(format!(
        "cannot write to {path}: {error}. Make it writable, or name another file with --wallet"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use rumormill_node::store::directory::replace_file;

    fn file(path: &Path) -> WalletFile {
        WalletFile { wallet: Some(path.to_owned()) }
    }

    #[test]
    fn wallets_are_read_as_windows_saves_them() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("wallet");
        let keys = KeyPair::from_seed([7; 32]);
        for text in
            [encrypt(&keys, "correct horse").unwrap(), format!("# mine\n{}\n", "07".repeat(32))]
        {
            let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            for bytes in [text.into_bytes(), utf16] {
                replace_file(&path, &bytes).unwrap();
                assert_eq!(file(&path).account().unwrap(), keys.account_id());
            }
        }
        assert_eq!(trim_line("\u{feff}correct horse \r\n"), "correct horse ");
    }

    #[test]
    fn plain_wallet_is_created_once_for_its_owner_only() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("sub/wallet");
        let Err(CliError::Usage(error)) = file(&path).account() else {
            panic!("a missing wallet must be a usage error");
        };
        assert!(error.contains("rumormill wallet"), "{error}");
        assert_eq!(file(&path).create(true).unwrap(), Some(path.clone()));
        let account = file(&path).account().unwrap();
        assert_eq!(file(&path).create(true).unwrap(), None);
        assert_eq!(file(&path).account().unwrap(), account);
        assert_eq!(file(&path).keys().unwrap().account_id(), account);
        #[cfg(unix)]
        assert_eq!(
            std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(&path).unwrap()) & 0o777,
            0o600
        );
    }

    proptest! {
        #[test]
        fn any_file_is_a_wallet_or_an_error(
            text in "(argon2id-chacha20poly1305|[0-9a-f]{24,96}|#| |\n|\\PC){0,9}",
        ) {
            let wallet = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(wallet.path(), text).unwrap();
            let _ = file(wallet.path()).account();
        }
    }
}
