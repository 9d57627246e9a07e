//! `rumormill wallet`, `pay`, `balance`, `history` and `faucet`: an account of the user, apart from those of nodes.
//!
//! Transfers are signed here, so the secret key never leaves this program.

use super::remote::{RemoteArguments, with_client};
use crate::config::values::coins;
use crate::config::{CHAIN, PASSPHRASE};
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::Client;
use crate::rpc::{AccountInfo, History, TransactionInfo};
use argon2::Argon2;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use rumormill_node::chain::{AccountId, ChainId, ChainSpec, KeyPair, Transfer, decode_hex};
use rumormill_node::store::directory::{create_private, default_paths, replace_file};
use rumormill_node::store::limits::KEY_FILE_BYTES;
use rumormill_node::store::text_file::read_text;
use rumormill_node::store::{StoreError, identity};
use rumormill_scenario::values::format;
use serde_json::json;
use std::fmt::Write;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use zeroize::Zeroizing;

/// First word of the line with an encrypted key.
const ENCRYPTED: &str = "argon2id-chacha20poly1305";
const COMMENT: &str = "\
# The key of a rumormill account, encrypted with a passphrase. Keep a backup: without this file or the passphrase, the coins are lost.
";
/// The smallest amount, in hundredths of a coin.
const SMALLEST: u64 = 1;
/// How often `pay --wait` asks for the transaction.
const POLL: Duration = Duration::from_millis(500);
/// Consecutive polls without the transaction before it counts as dropped. One can miss it while it moves from the mempool to a block.
const MISSES: u32 = 3;

#[derive(Clone, Debug, clap::Args)]
pub struct WalletFile {
    /// File with the key of the account [default: `wallet` in the platform's data directory]
    #[arg(long, value_name = "FILE")]
    wallet: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  rumormill wallet              creates a key, and asks for a passphrase
  rumormill wallet --plain      creates a key that any program of this user can read
  RUMORMILL_PASSPHRASE=... rumormill wallet")]
pub struct WalletArguments {
    /// Store the new key without encryption
    #[arg(long)]
    plain: bool,
    #[command(flatten)]
    file: WalletFile,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  rumormill pay 8f3a...c21e 12.50
  rumormill pay 8f3a...c21e 12.50 --fee 0.05 --wait --node 8081

TO is an account: 64 hexadecimal digits. The id of a node is also its account.")]
pub struct PayArguments {
    /// The account of the recipient
    #[arg(value_name = "TO")]
    to: AccountId,
    /// The amount in coins, such as 12.50
    #[arg(value_name = "AMOUNT", value_parser = coins, allow_negative_numbers = true)]
    amount: u64,
    /// Fee for the miner
    #[arg(long, value_name = "COINS", value_parser = coins, default_value = "0.01", allow_negative_numbers = true)]
    fee: u64,
    /// Wait until the transfer is in a block
    #[arg(long)]
    wait: bool,
    /// Do not ask before paying an account that is new to the chain
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
pub struct AccountArguments {
    /// The account [default: that of the wallet]
    #[arg(value_name = "ACCOUNT")]
    account: Option<AccountId>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
pub struct FaucetArguments {
    /// The amount in coins
    #[arg(value_name = "AMOUNT", value_parser = coins, default_value = "100", allow_negative_numbers = true)]
    amount: u64,
    /// The account of the recipient [default: that of the wallet]
    #[arg(long, value_name = "ACCOUNT")]
    to: Option<AccountId>,
    /// Wait until the transfer is in a block
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

fn not_writable(path: &Path, error: &dyn std::fmt::Display) -> CliError {
    let path = path.display();
    CliError::Runtime(format!("cannot write to {path}: {error}. Make it writable, or name another file with --wallet"))
}

/// Creates a wallet, or shows the account of an existing one.
pub fn create(arguments: &WalletArguments) -> Result<ExitCode, CliError> {
    let path = arguments.file.path()?;
    if !path.exists() {
        if let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            create_private(parent).map_err(|error| not_writable(parent, &error))?;
        }
        if arguments.plain {
            identity::load_or_create(&path).map_err(|error| match error {
                StoreError::NotWritable { path, reason } => not_writable(&path, &reason),
                error => error.into(),
            })?;
        } else {
            let passphrase = new_passphrase()?;
            let text = encrypt(&identity::generate()?, &passphrase)?;
            replace_file(&path, text.as_bytes()).map_err(|error| not_writable(&path, &error))?;
        }
        write_stderr(format_args!("created {}", path.display()));
    }
    write_stdout(&format!("{}\n", arguments.file.account()?));
    Ok(ExitCode::SUCCESS)
}

pub fn pay(arguments: &PayArguments) -> Result<ExitCode, CliError> {
    let keys = arguments.file.keys()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        if !arguments.yes && io::stdin().is_terminal() && io::stderr().is_terminal() {
            let AccountInfo { balance, next_nonce, .. } = account(&client, &arguments.to).await?;
            // One wrong digit leads to an account whose key nobody has.
            if balance == 0 && next_nonce == 0 && !confirm(&arguments.to, arguments.amount)? {
                return Err(CliError::Runtime("nothing was paid".to_owned()));
            }
        }
        transfer(&client, &keys, arguments.to, arguments.amount, arguments.fee, arguments.wait).await
    })
}

/// Asks whether to pay an account that is new to the chain.
fn confirm(to: &AccountId, amount: u64) -> Result<bool, CliError> {
    eprint!("{to}\nis new to this chain: it has no coins, and never paid. Pay {} coins to it? [y/N] ", format::coins(amount));
    let mut answer = String::new();
    let read = io::stdin().read_line(&mut answer);
    read.map_err(|error| CliError::Runtime(format!("cannot read the answer: {error}. Use --yes to pay without a question")))?;
    Ok(matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes"))
}

/// Pays from the account whose key is public on lab chains.
pub fn faucet(arguments: &FaucetArguments) -> Result<ExitCode, CliError> {
    let to = arguments.to.map_or_else(|| arguments.file.account(), Ok)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let keys = ChainSpec::lab_faucet();
        if account(&client, &keys.account_id()).await?.balance == 0 {
            return Err(CliError::Runtime(
                "the faucet has no coins on this chain: use `rumormill pay` from another account".to_owned(),
            ));
        }
        transfer(&client, &keys, to, arguments.amount, SMALLEST, arguments.wait).await
    })
}

pub fn balance(arguments: &AccountArguments) -> Result<ExitCode, CliError> {
    let id = arguments.account()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let account = account(&client, &id).await?;
        write_stdout(&if arguments.json {
            format!("{:#}\n", json!(account))
        } else {
            format!("{}\n", format::coins(account.balance))
        });
        Ok(ExitCode::SUCCESS)
    })
}

/// Prints the whole history, as it arrives.
pub fn history(arguments: &AccountArguments) -> Result<ExitCode, CliError> {
    let id = arguments.account()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let mut before = None;
        loop {
            let part: History = client.call("chain_history", json!({ "account": id, "before": before })).await?;
            for entry in &part.entries {
                let account = if entry.other_account.is_empty() { "reward of a block" } else { &entry.other_account };
                let sign = if entry.kind == "sent" { '-' } else { '+' };
                let fee = if entry.fee > 0 { format!(", fee {}", format::coins(entry.fee)) } else { String::new() };
                write_stdout(&if arguments.json {
                    format!("{}\n", json!(entry))
                } else {
                    format!(
                        "{:>8}  {:<8} {:>14}  {account}{fee}\n",
                        entry.height,
                        entry.kind,
                        format!("{sign}{}", format::coins(entry.amount))
                    )
                });
            }
            if part.next.is_none() {
                return Ok(ExitCode::SUCCESS);
            }
            before = part.next;
        }
    })
}

async fn account(client: &Client, id: &AccountId) -> Result<AccountInfo, CliError> {
    Ok(client.call("chain_account", json!({ "account": id })).await?)
}

async fn transfer(
    client: &Client,
    keys: &KeyPair,
    to: AccountId,
    amount: u64,
    fee: u64,
    wait: bool,
) -> Result<ExitCode, CliError> {
    let from = keys.account_id();
    if amount == 0 {
        return Err(CliError::Usage(format!("AMOUNT is 0: the smallest one is {}", format::coins(SMALLEST))));
    }
    let AccountInfo { balance, next_nonce, chain, .. } = account(client, &from).await?;
    if balance < amount.saturating_add(fee) {
        let (payer, [balance, amount, fee]) = (from.short(), [balance, amount, fee].map(format::coins));
        let error = format!(
            "the payer {payer} has {balance} coins, which is less than {amount} and the fee of {fee}; on a lab chain, get some with `rumormill faucet`"
        );
        return Err(CliError::Runtime(error));
    }
    let transfer = Transfer { chain: ChainId(chain), from, to, amount, fee, nonce: next_nonce };
    let signature = transfer.sign(keys).signature;
    let parameters = json!({
        "from": from, "to": to, "amount": amount, "fee": fee, "nonce": next_nonce, "signature": signature,
    });
    let id: String = client.call("mempool_submit", parameters).await?;
    write_stdout(&format!("{id}\n"));
    if wait {
        write_stderr(format_args!("waiting for a block with the transfer"));
        let height = wait_for_block(client, &id).await?;
        write_stderr(format_args!("paid {} coins in block {height}", format::coins(amount)));
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the height of the block with a transaction.
async fn wait_for_block(client: &Client, id: &str) -> Result<u64, CliError> {
    let mut misses = 0;
    while misses < MISSES {
        match client.call::<Option<TransactionInfo>>("chain_transaction", json!({ "id": id })).await? {
            Some(TransactionInfo { height: Some(height), .. }) => return Ok(height),
            Some(_) => misses = 0,
            None => misses += 1,
        }
        tokio::time::sleep(POLL).await;
    }
    let error = "the node dropped the transfer: another one of the account replaced it, or the mempool is full. Try again";
    Err(CliError::Runtime(error.to_owned()))
}

impl AccountArguments {
    fn account(&self) -> Result<AccountId, CliError> {
        self.account.map_or_else(|| self.file.account(), Ok)
    }
}

impl WalletFile {
    fn path(&self) -> Result<PathBuf, CliError> {
        if let Some(path) = &self.wallet {
            return Ok(path.clone());
        }
        let unknown = |_| CliError::Usage("this system has no directory for wallets: name a file with --wallet".to_owned());
        let node = default_paths(CHAIN, 0).map_err(unknown)?.into_iter().next();
        Ok(node.and_then(|path| Some(path.parent()?.join("wallet"))).unwrap_or_default())
    }

    /// The text of an encrypted wallet; `None` if the key is not encrypted.
    fn read_encrypted(&self, path: &Path) -> Result<Option<String>, CliError> {
        if !path.exists() {
            let advice = "create a wallet with `rumormill wallet`, or name one with --wallet FILE";
            return Err(CliError::Usage(format!("{} does not exist: {advice}", path.display())));
        }
        let text = read_text(path, KEY_FILE_BYTES).map_err(|error| CliError::Runtime(format!("{}: {error}", path.display())))?;
        Ok(text.lines().map(str::trim).find(|line| line.starts_with(ENCRYPTED)).map(str::to_owned))
    }

    fn account(&self) -> Result<AccountId, CliError> {
        let path = self.path()?;
        match self.read_encrypted(&path)? {
            Some(line) => Ok(Encrypted::parse(&line).ok_or_else(|| damaged(&path))?.account),
            None => Ok(load_plain(&path)?.account_id()),
        }
    }

    fn keys(&self) -> Result<KeyPair, CliError> {
        let path = self.path()?;
        let Some(line) = self.read_encrypted(&path)? else { return load_plain(&path) };
        let encrypted = Encrypted::parse(&line).ok_or_else(|| damaged(&path))?;
        let passphrase = match std::env::var(PASSPHRASE) {
            Ok(passphrase) => Zeroizing::new(passphrase),
            Err(_) => ask("passphrase of the wallet: ")?,
        };
        let keys = match encrypted.clone().decrypt(line_of(&passphrase))? {
            // Earlier versions created wallets with the characters around the line.
            None if line_of(&passphrase) != *passphrase => encrypted.decrypt(&passphrase)?,
            keys => keys,
        };
        keys.ok_or_else(|| CliError::Runtime("the passphrase is wrong".to_owned()))
    }
}

fn load_plain(path: &Path) -> Result<KeyPair, CliError> {
    identity::load(path)?.ok_or_else(|| damaged(path))
}

fn damaged(path: &Path) -> CliError {
    CliError::Runtime(format!("{} is not a wallet, or it is damaged: restore it from a backup", path.display()))
}

fn ask(prompt: &str) -> Result<Zeroizing<String>, CliError> {
    let answer = rpassword::prompt_password(prompt);
    let failed = |error| CliError::Usage(format!("cannot ask for the passphrase: {error}. Set {PASSPHRASE} instead"));
    answer.map(Zeroizing::new).map_err(failed)
}

/// The line of a text from a file, such as `RUMORMILL_PASSPHRASE=$(cat passphrase.txt)`: without a byte-order mark and line breaks.
fn line_of(text: &str) -> &str {
    text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n'])
}

fn new_passphrase() -> Result<Zeroizing<String>, CliError> {
    let variable = std::env::var(PASSPHRASE).ok().map(Zeroizing::new).map(|text| Zeroizing::new(line_of(&text).to_owned()));
    let is_typed = variable.is_none();
    let passphrase = variable.map_or_else(|| ask("passphrase for the new wallet: "), Ok)?;
    if passphrase.is_empty() {
        return Err(CliError::Usage("the passphrase is empty: use --plain for a key without encryption".to_owned()));
    }
    if is_typed && ask("repeat the passphrase: ")? != passphrase {
        return Err(CliError::Usage("the passphrases differ: run the command again".to_owned()));
    }
    Ok(passphrase)
}

/// The line of an encrypted wallet: account, salt, nonce, and the encrypted seed with its tag.
#[derive(Clone)]
struct Encrypted {
    account: AccountId,
    salt: [u8; 16],
    nonce: [u8; 12],
    seed: [u8; 48],
}

impl Encrypted {
    fn parse(line: &str) -> Option<Self> {
        let mut fields = line.strip_prefix(ENCRYPTED)?.split_whitespace();
        let account = fields.next()?.parse().ok()?;
        let (mut salt, mut nonce, mut seed) = ([0; 16], [0; 12], [0; 48]);
        for field in [&mut salt[..], &mut nonce, &mut seed] {
            decode_hex(fields.next()?, field)?;
        }
        Some(Self { account, salt, nonce, seed })
    }

    /// Returns `None` if the passphrase is wrong.
    fn decrypt(mut self, passphrase: &str) -> Result<Option<KeyPair>, CliError> {
        let key = derive_key(passphrase, &self.salt)?;
        let seed = key.open_in_place(Nonce::assume_unique_for_key(self.nonce), Aad::from(&self.account.0), &mut self.seed);
        let Ok(Ok(mut seed)) = seed.map(|seed| <[u8; 32]>::try_from(&*seed)) else { return Ok(None) };
        let keys = KeyPair::from_seed(seed);
        zeroize::Zeroize::zeroize(&mut seed);
        zeroize::Zeroize::zeroize(&mut self.seed);
        Ok(Some(keys))
    }
}

/// The content of a wallet file.
fn encrypt(keys: &KeyPair, passphrase: &str) -> Result<String, CliError> {
    let (mut salt, mut nonce, account) = ([0; 16], [0; 12], keys.account_id());
    let random = getrandom::fill(&mut salt).and_then(|()| getrandom::fill(&mut nonce));
    random.map_err(|error| CliError::Runtime(format!("the system provides no random numbers: {error}")))?;
    let mut seed = Zeroizing::new(keys.seed().to_vec());
    let key = derive_key(passphrase, &salt)?;
    let sealed = key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(&account.0), &mut *seed);
    sealed.map_err(|_| CliError::Runtime("the key cannot be encrypted".to_owned()))?;
    let mut text = format!("{COMMENT}{ENCRYPTED} {account}");
    for field in [&salt[..], &nonce, &seed] {
        text.push(' ');
        for byte in field {
            // Writing to a string cannot fail.
            let _ = write!(text, "{byte:02x}");
        }
    }
    text.push('\n');
    Ok(text)
}

/// Takes about a tenth of a second, so that passphrases are expensive to guess.
fn derive_key(passphrase: &str, salt: &[u8]) -> Result<LessSafeKey, CliError> {
    let mut key = Zeroizing::new([0; 32]);
    let derived = Argon2::default().hash_password_into(passphrase.as_bytes(), salt, key.as_mut());
    derived.map_err(|error| CliError::Runtime(format!("cannot derive a key from the passphrase: {error}")))?;
    let key = UnboundKey::new(&CHACHA20_POLY1305, key.as_ref());
    key.map(LessSafeKey::new).map_err(|_| CliError::Runtime("the key cannot be used".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn file(path: &Path) -> WalletFile {
        WalletFile { wallet: Some(path.to_owned()) }
    }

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
        assert!(changed.decrypt("correct horse").unwrap().is_none(), "the account is authenticated too");
        assert!(Encrypted::parse(&line[..line.len() - 2]).is_none());
    }

    #[test]
    fn wallets_are_read_as_windows_saves_them() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("wallet");
        let keys = KeyPair::from_seed([7; 32]);
        for text in [encrypt(&keys, "correct horse").unwrap(), format!("# mine\n{}\n", "07".repeat(32))] {
            let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            for bytes in [text.into_bytes(), utf16] {
                replace_file(&path, &bytes).unwrap();
                assert_eq!(file(&path).account().unwrap(), keys.account_id());
            }
        }
        assert_eq!(line_of("\u{feff}correct horse \r\n"), "correct horse ");
    }

    #[test]
    fn plain_wallet_is_created_once_for_its_owner_only() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("sub/wallet");
        assert!(matches!(file(&path).account(), Err(CliError::Usage(error)) if error.contains("rumormill wallet")));
        let arguments = WalletArguments { plain: true, file: file(&path) };
        create(&arguments).unwrap();
        let account = file(&path).account().unwrap();
        create(&arguments).unwrap();
        assert_eq!(file(&path).account().unwrap(), account);
        assert_eq!(file(&path).keys().unwrap().account_id(), account);
        #[cfg(unix)]
        assert_eq!(std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(&path).unwrap()) & 0o777, 0o600);
    }

    proptest! {
        #[test]
        fn any_file_is_a_wallet_or_an_error(text in "(argon2id-chacha20poly1305|[0-9a-f]{24,96}|#| |\n|\\PC){0,9}") {
            let wallet = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(wallet.path(), text).unwrap();
            let _ = file(wallet.path()).account();
        }
    }
}
