//! The passphrase of a wallet, from a variable or from the terminal.

use crate::config::PASSPHRASE;
use crate::error::CliError;
use zeroize::Zeroizing;

/// Returns the passphrase of an existing wallet exactly as it was given, in the environment
/// variable or at a prompt.
pub(super) fn passphrase() -> Result<Zeroizing<String>, CliError> {
    std::env::var(PASSPHRASE).map(Zeroizing::new).or_else(|_| ask("passphrase of the wallet: "))
}

fn ask(prompt: &str) -> Result<Zeroizing<String>, CliError> {
    let answer = rpassword::prompt_password(prompt);
    let failed = |error| {
        CliError::Usage(format!("cannot ask for the passphrase: {error}. Set {PASSPHRASE} instead"))
    };
    answer.map(Zeroizing::new).map_err(failed)
}

/// Strips a byte-order mark and trailing line breaks from a passphrase that came from a file, as
/// with `RUMORMILL_PASSPHRASE=$(cat passphrase.txt)`.
pub(super) fn trim_line(text: &str) -> &str {
    text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n'])
}

pub(super) fn new_passphrase() -> Result<Zeroizing<String>, CliError> {
    let variable = std::env::var(PASSPHRASE)
        .ok()
        .map(Zeroizing::new)
        .map(|text| Zeroizing::new(trim_line(&text).to_owned()));
    let is_typed = variable.is_none();
    let passphrase = variable.map_or_else(|| ask("passphrase for the new wallet: "), Ok)?;
    if passphrase.is_empty() {
        return Err(CliError::Usage(
            "the passphrase is empty: use --plain for a key without encryption".to_owned(),
        ));
    }
    if is_typed && ask("repeat the passphrase: ")? != passphrase {
        return Err(CliError::Usage("the passphrases differ: run the command again".to_owned()));
    }
    Ok(passphrase)
}
