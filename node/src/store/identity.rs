//! The key file: a node's identity and the key to its account.
//!
//! A text file with comments and the Ed25519 seed as 64 hexadecimal digits. It is created once,
//! readable by its owner only, and never overwritten.

use super::StoreError;
use super::directory::replace_file;
use super::limits::KEY_FILE_BYTES;
use super::text_file::text_of;
use crate::chain::KeyPair;
use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;
use zeroize::Zeroizing;

const COMMENT: &str = "\
# The secret key of a rumormill node: its identity, and the key to its account.
# Anyone who has it can impersonate the node and spend its coins. Keep it secret, and keep a backup.
";

/// Loads a key file, or creates it with a random key. The directory must exist and should be locked
/// by a [`DataDirectory`](super::DataDirectory).
pub fn load_or_create(path: &Path) -> Result<KeyPair, StoreError> {
    load(path)?.map_or_else(|| create(path), Ok)
}

/// Loads a key file. Returns `None` if it does not exist.
pub fn load(path: &Path) -> Result<Option<KeyPair>, StoreError> {
    let damaged =
        |reason: &str| StoreError::KeyDamaged { path: path.to_owned(), reason: reason.to_owned() };
    let io_error = |error: std::io::Error| {
        StoreError::Io(format!(
            "cannot read {}: {error}. Make it readable, or choose another --data-dir",
            path.display()
        ))
    };
    let file = match File::open(path) {
        Ok(file) => file,
        // A link to a missing file is an error: its key may be on a disk that is not mounted.
        Err(error) if error.kind() == ErrorKind::NotFound && !path.is_symlink() => return Ok(None),
        Err(error) => return Err(io_error(error)),
    };
    let metadata = file.metadata().map_err(io_error)?;
    if !metadata.is_file() {
        return Err(damaged("it is not a file"));
    }

    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, PermissionsExt};
        let exposed = || StoreError::KeyExposed { path: path.to_owned() };
        let group_has_access = metadata.mode() & 0o070 != 0;
        let others_have_access = metadata.mode() & 0o007 != 0;
        if others_have_access {
            return Err(exposed());
        }
        // Access for the group alone is taken away rather than refused, because Kubernetes grants
        // it to all files of a volume when it mounts it.
        if group_has_access {
            file.set_permissions(PermissionsExt::from_mode(0o600)).map_err(|_| exposed())?;
        }
    }

    if metadata.len() > KEY_FILE_BYTES {
        return Err(damaged("it is too long"));
    }
    let text =
        text_of(file, KEY_FILE_BYTES).map(Zeroizing::new).map_err(|error| match error.kind() {
            ErrorKind::InvalidData => damaged(&error.to_string()),
            _ => io_error(error),
        })?;

    let mut lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let (Some(line), None) = (lines.next(), lines.next()) else {
        return Err(damaged("expected one line besides comments"));
    };
    let mut seed = Zeroizing::new([0; 32]);
    hex::decode_to_slice(line, seed.as_mut())
        .map_err(|_| damaged("expected 64 hexadecimal digits"))?;
    Ok(Some(KeyPair::from_seed(*seed)))
}

/// Generates a random key.
pub fn generate() -> Result<KeyPair, StoreError> {
    let mut seed = Zeroizing::new([0; 32]);
    getrandom::fill(seed.as_mut()).map_err(|error| {
        StoreError::Io(format!("the system provides no random numbers: {error}"))
    })?;
    Ok(KeyPair::from_seed(*seed))
}

fn create(path: &Path) -> Result<KeyPair, StoreError> {
    let keys = generate()?;
    // Each buffer has its final size from the start: one that grows would leave a copy of the key
    // in memory.
    let mut digits = Zeroizing::new([0; 64]);
    let encoded = hex::encode_to_slice(keys.seed().as_slice(), digits.as_mut_slice());
    debug_assert!(encoded.is_ok(), "there are two digits for each byte");
    let text = Zeroizing::new([COMMENT.as_bytes(), digits.as_slice(), b"\n"].concat());
    let written = replace_file(path, &text);
    written.map_err(|error| StoreError::NotWritable {
        path: path.to_owned(),
        reason: error.to_string(),
    })?;
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    #[cfg(unix)]
    fn set_mode(path: &Path, mode: u32) {
        std::fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode)).unwrap();
    }

    fn write_private(path: &Path, text: impl AsRef<[u8]>) {
        std::fs::write(path, text).unwrap();
        #[cfg(unix)]
        set_mode(path, 0o600);
    }

    #[test]
    fn key_is_created_once() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("identity.key");
        assert!(load(&path).unwrap().is_none());
        let created = load_or_create(&path).unwrap().node_id();
        #[cfg(unix)]
        assert_eq!(
            std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(&path).unwrap()) & 0o777,
            0o600
        );
        assert_eq!(load_or_create(&path).unwrap().node_id(), created);
        assert_eq!(load(&path).unwrap().unwrap().node_id(), created);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.starts_with('#') && text.lines().last().unwrap().len() == 64);
        assert_eq!(
            std::fs::read_dir(directory.path()).unwrap().count(),
            1,
            "no temporary file is left"
        );
        assert_ne!(load_or_create(&directory.path().join("other")).unwrap().node_id(), created);
    }

    #[test]
    fn invalid_key_file_is_an_error_and_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("identity.key");
        let key = "ab".repeat(32);
        let invalid: [&[u8]; 9] = [
            b"",
            b"\n",
            b"# only a comment\n",
            &key.as_bytes()[..63],
            &[key.as_bytes(), b"0"].concat(),
            &[key.as_bytes(), b"\n", key.as_bytes()].concat(),
            &[b'z'; 64],
            &[0xff; 64],
            &[b'#'; 5_000],
        ];
        for bytes in invalid {
            write_private(&path, bytes);
            let error = load_or_create(&path).err().unwrap();
            assert_matches!(error, StoreError::KeyDamaged { .. }, "{error}");
            assert!(!error.to_string().contains("abab"), "the error does not contain the key");
            assert_eq!(std::fs::read(&path).unwrap(), bytes);
        }
        write_private(&path, format!("# mine\r\n\r\n  {key}  \r\n"));
        assert!(load_or_create(&path).is_ok());
        let marked = format!("\u{feff}# mine\r\n{key}\r\n");
        write_private(&path, &marked);
        assert!(load_or_create(&path).is_ok());
        write_private(&path, marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
        assert!(load_or_create(&path).is_ok());
        std::fs::remove_file(&path).unwrap();
        std::fs::create_dir(&path).unwrap();
        assert!(load_or_create(&path).is_err());
    }

    #[test]
    fn temporary_file_of_a_crash_is_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("identity.key");
        std::fs::write(directory.path().join("identity.key.new"), "half").unwrap();
        let created = load_or_create(&path).unwrap().node_id();
        assert_eq!(load(&path).unwrap().unwrap().node_id(), created);
    }

    #[test]
    #[cfg(unix)]
    fn link_to_a_missing_key_file_is_not_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("identity.key");
        std::os::unix::fs::symlink(directory.path().join("missing"), &path).unwrap();
        assert!(load_or_create(&path).is_err());
        assert!(path.is_symlink());
    }

    #[test]
    #[cfg(unix)]
    fn key_that_other_users_can_read_is_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("identity.key");
        load_or_create(&path).unwrap();
        for mode in [0o604, 0o666, 0o601] {
            set_mode(&path, mode);
            let error = load_or_create(&path).err().unwrap();
            assert_matches!(error, StoreError::KeyExposed { .. }, "{error}");
        }
        set_mode(&path, 0o400);
        assert!(load_or_create(&path).is_ok());
        // As Kubernetes mounts a volume with `fsGroup`.
        set_mode(&path, 0o660);
        assert!(load_or_create(&path).is_ok());
        assert_eq!(
            std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(&path).unwrap()) & 0o777,
            0o600
        );
    }
}
