//! Tables of the chain database.
//!
//! | Table | Key | Value |
//! |---|---|---|
//! | `meta` | a name from the list below | a number or a block id |
//! | `headers` | height (big-endian, so that parents come first), id | header |
//! | `blocks` | id | checksum, block |
//! | `skipped` | as in `headers` | nothing |
//! | `accounts` | id | balance u64, nonce u64 |
//! | `snapshot-accounts` | id | balance u64 and nonce u64 after the block `snapshot` |
//! | `payments` | id, or no bytes for the mempool | checksum, payment or list of transactions |
//! | `protocols` | name of a custom protocol, key | checksum, value |
//!
//! In `meta`, `format` and `chain` are u32, `first-block` is u64, and `genesis`, `tip`, `snapshot`
//! and `final` have 32 bytes. A checksum is the first 8 bytes of the SHA-256 of what follows it.
//!
//! A header may lack its block if it is below `first-block`, or in `skipped`. That table lists the
//! blocks that the node has yet to fetch, so that a check can tell them from lost ones.
//!
//! Format 1 has no `first-block` and no snapshot. The tables `skipped`, `payments` and `protocols`
//! and the key `final` are optional in both formats, and versions without them leave them alone. In
//! `protocols`, the empty name holds the node's own record of unfinished reorgs.
//!
//! Headers and blocks are encoded by bincode, as on the wire. Everything is verified when it is
//! read: a header against the id in its key, a block against its checksum and id, the accounts
//! against the state root of the tip.

use super::StoreError;
use super::limits::CHECKSUM_BYTES;
use crate::chain::{Account, Block, BlockId, Header};
use crate::wire::{Encoding, decode_value};
use redb::TableDefinition;
use sha2::{Digest, Sha256};

pub(super) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
pub(super) const HEADERS: TableDefinition<'_, &[u8; 40], &[u8]> = TableDefinition::new("headers");
pub(super) const BLOCKS: TableDefinition<'_, &[u8; 32], &[u8]> = TableDefinition::new("blocks");
pub(super) const SKIPPED: TableDefinition<'_, &[u8; 40], ()> = TableDefinition::new("skipped");
pub(super) const ACCOUNTS: TableDefinition<'_, &[u8; 32], &[u8; 16]> =
    TableDefinition::new("accounts");

pub(super) const SNAPSHOT_ACCOUNTS: TableDefinition<'_, &[u8; 32], &[u8; 16]> =
    TableDefinition::new("snapshot-accounts");

pub(super) const PAYMENTS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("payments");
/// The key of the mempool in [`PAYMENTS`].
pub(super) const MEMPOOL: &[u8] = &[];

pub(super) const PROTOCOLS: TableDefinition<'_, (&str, &str), &[u8]> =
    TableDefinition::new("protocols");

pub(super) fn header_key(height: u64, id: &BlockId) -> [u8; 40] {
    let mut key = [0; 40];
    key[..8].copy_from_slice(&height.to_be_bytes());
    key[8..].copy_from_slice(&id.0);
    key
}

/// Returns a key that sorts before those of all headers at this height.
pub(super) fn first_key_at(height: u64) -> [u8; 40] {
    header_key(height, &BlockId::default())
}

pub(super) fn encode(value: &impl Encoding) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(value.encoded_size());
    value.write(&mut bytes);
    bytes
}

pub(super) fn decode_header(key: &[u8; 40], bytes: &[u8]) -> Result<(BlockId, Header), StoreError> {
    let header = decode_value::<Header>(bytes)
        .map_err(|error| StoreError::Damaged(format!("a header: {error}")))?;
    let id = header.id();
    if header_key(header.height, &id) != *key {
        return Err(StoreError::Damaged(format!(
            "header {} has the key of another one",
            id.short()
        )));
    }
    Ok((id, header))
}

pub(super) fn encode_block(block: &Block) -> Vec<u8> {
    with_checksum(&encode(block))
}

pub(super) fn decode_block(id: &BlockId, bytes: &[u8]) -> Result<Block, StoreError> {
    let damaged = |what: &str| StoreError::Damaged(format!("block {}: {what}", id.short()));
    let bytes = without_checksum(bytes).map_err(damaged)?;
    let block = decode_value::<Block>(bytes).map_err(|error| damaged(&error.to_string()))?;
    if block.id() != *id {
        return Err(damaged("another block is stored in its place"));
    }
    Ok(block)
}

/// Encodes a value of [`PAYMENTS`].
pub(super) fn encode_record(record: &impl bincode::Encode) -> Result<Vec<u8>, StoreError> {
    let bytes = bincode::encode_to_vec(record, bincode::config::standard());
    bytes
        .map(|bytes| with_checksum(&bytes))
        .map_err(|error| StoreError::InvalidBatch(error.to_string()))
}

pub(super) fn decode_record<T: bincode::Decode<()>>(bytes: &[u8]) -> Result<T, StoreError> {
    let damaged = |what: &str| StoreError::Damaged(format!("a payment: {what}"));
    let record = bincode::decode_from_slice(
        without_checksum(bytes).map_err(damaged)?,
        bincode::config::standard(),
    );
    record.map(|(record, _)| record).map_err(|error| damaged(&error.to_string()))
}

pub(super) fn decode_protocol_value(protocol: &str, bytes: &[u8]) -> Result<Vec<u8>, StoreError> {
    without_checksum(bytes)
        .map(<[u8]>::to_vec)
        .map_err(|what| StoreError::Damaged(format!("a value of the protocol {protocol}: {what}")))
}

pub(super) fn with_checksum(bytes: &[u8]) -> Vec<u8> {
    [&checksum(bytes)[..], bytes].concat()
}

fn without_checksum(bytes: &[u8]) -> Result<&[u8], &'static str> {
    let (stored, bytes) = bytes.split_first_chunk().ok_or("unexpected end")?;
    if *stored == checksum(bytes) { Ok(bytes) } else { Err("wrong checksum") }
}

fn checksum(bytes: &[u8]) -> [u8; CHECKSUM_BYTES] {
    Sha256::digest(bytes).as_chunks().0[0]
}

pub(super) fn encode_account(account: &Account) -> [u8; 16] {
    (u128::from(account.nonce) << 64 | u128::from(account.balance)).to_le_bytes()
}

pub(super) fn decode_account(bytes: &[u8; 16]) -> Account {
    let number = u128::from_le_bytes(*bytes);
    Account { balance: number as u64, nonce: (number >> 64) as u64 }
}
