//! The user's wallet: a key in a file, and payments that are signed with it.
//!
//! The key is encrypted with ChaCha20-Poly1305, under a key that Argon2id derives from a
//! passphrase. Payments are signed in this program and sent to a node by RPC, so the secret key
//! never leaves it.

mod encryption;
mod file;
mod lookup;
mod passphrase;
mod payment;
mod receiver;
mod wait;
mod warnings;

pub(crate) use file::WalletFile;
pub(crate) use lookup::{TypedId, are_separate_payments, nonce_holder, parse_id, parse_transfer};
pub(crate) use payment::{SMALLEST, pay, replace};
pub(crate) use receiver::Receiver;
pub(crate) use wait::{MAX_CONFIRMATIONS, wait_for_block};
pub(crate) use warnings::{confirm, is_interactive, warn_of_duplicate, warn_of_fee, warn_of_lag};
