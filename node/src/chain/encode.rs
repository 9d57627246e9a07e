//! The canonical encoding: the input of hashes and signatures.
//!
//! Part of the consensus rules, and therefore independent of the wire protocol. Integers are
//! little-endian and have a fixed width. Each type starts with a domain tag, so that a hash or
//! signature of one type is never valid for another.
//!
//! - A **header**, hashed with double SHA-256: `rumormill/header/1`, version u16, height u64,
//!   parent, transaction root, state root, time u64, stream u8, difficulty u64, miner, seal code u8
//!   (0: work, 1: space, 2: clock), and the nonce, index or 0 as u64.
//! - A **transfer**, signed by the payer: `rumormill/transfer/1`, chain u32, from, to, amount u64,
//!   fee u64, nonce u64.
//! - A **transaction**, hashed with double SHA-256: `rumormill/transaction/1`, the transfer's
//!   fields, and the signature's 64 bytes.
//! - The **chain parameters**, hashed with SHA-256: `rumormill/spec/1`, chain u32, block time u64,
//!   initial difficulty u64, reward u64, transactions in a block u64, and `constant difficulty` if
//!   it does not change.
//!
//! Unless the chain has a single stream with proof of work, its parameters continue with:
//!
//! 1. `streams`, and the first stream's seal code u8.
//! 2. For each other stream: seal code u8, block time u64, initial difficulty u64, reward u64 and
//!    transactions u64.
//! 3. For each account with a weight: its id, and the weight u64.

use super::{ChainSpec, Hash256, Header, SealKind, Transaction, Transfer};
use sha2::{Digest, Sha256};

const HEADER_TAG: &[u8] = b"rumormill/header/1";
const TRANSFER_TAG: &[u8] = b"rumormill/transfer/1";
const TRANSACTION_TAG: &[u8] = b"rumormill/transaction/1";
const SPEC_TAG: &[u8] = b"rumormill/spec/1";
const CONSTANT_DIFFICULTY: &[u8] = b"constant difficulty";
const STREAMS: &[u8] = b"streams";

/// The hash state after a header without its nonce. The nonce comes last, so that mining hashes the
/// rest only once.
pub(super) fn header_midstate(header: &Header) -> Sha256 {
    let prefix = [
        HEADER_TAG,
        &header.version.to_le_bytes(),
        &header.height.to_le_bytes(),
        &header.parent.0,
        &header.tx_root.0,
        &header.state_root.0,
        &header.time.to_le_bytes(),
        &[header.stream],
        &header.difficulty.to_le_bytes(),
        &header.miner.0,
        &[header.seal.kind() as u8],
    ];
    Sha256::new_with_prefix(prefix.concat())
}

/// The hash of a header with this nonce, continued from [`header_midstate`].
pub(super) fn header_hash(midstate: Sha256, nonce: u64) -> [u8; 32] {
    Sha256::digest(midstate.chain_update(nonce.to_le_bytes()).finalize()).into()
}

/// Encodes a transfer's fields, preceded by the domain tag.
fn transfer_bytes(tag: &[u8], transfer: &Transfer) -> Vec<u8> {
    let fields = [
        tag,
        &transfer.chain.0.to_le_bytes(),
        &transfer.from.0,
        &transfer.to.0,
        &transfer.amount.to_le_bytes(),
        &transfer.fee.to_le_bytes(),
        &transfer.nonce.to_le_bytes(),
    ];
    fields.concat()
}

pub(super) fn signed_bytes(transfer: &Transfer) -> Vec<u8> {
    transfer_bytes(TRANSFER_TAG, transfer)
}

pub(super) fn transaction_hash(transaction: &Transaction) -> [u8; 32] {
    let transfer = transfer_bytes(TRANSACTION_TAG, &transaction.transfer);
    Sha256::digest(
        Sha256::new_with_prefix(transfer).chain_update(transaction.signature.0).finalize(),
    )
    .into()
}

/// Hashes the parameters of a chain, except those that are in the genesis header: its time, and the
/// allocation as state root.
pub(super) fn spec_hash(spec: &ChainSpec) -> Hash256 {
    let mut hash = Sha256::new()
        .chain_update(SPEC_TAG)
        .chain_update(spec.chain.0.to_le_bytes())
        .chain_update(spec.block_time_ms.to_le_bytes())
        .chain_update(spec.initial_difficulty.to_le_bytes())
        .chain_update(spec.reward.to_le_bytes())
        .chain_update((spec.max_transactions as u64).to_le_bytes())
        .chain_update(if spec.constant_difficulty { CONSTANT_DIFFICULTY } else { b"" });
    if spec.seal != SealKind::Work || !spec.more_streams.is_empty() {
        hash.update(STREAMS);
        hash.update([spec.seal as u8]);
        for stream in &spec.more_streams {
            hash.update([stream.seal as u8]);
            let numbers = [
                stream.block_time_ms,
                stream.initial_difficulty,
                stream.reward,
                stream.max_transactions as u64,
            ];
            for number in numbers {
                hash.update(number.to_le_bytes());
            }
        }
        for (account, weight) in &spec.weights {
            hash.update(account.0);
            hash.update(weight.to_le_bytes());
        }
    }
    Hash256(hash.finalize().into())
}
