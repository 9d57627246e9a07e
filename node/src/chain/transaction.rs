//! Signed transfers.

use super::limits::COIN;
use super::{AccountId, ChainId, KeyPair, Signature, TransactionError, TxId, encode, memo};
use std::fmt;

/// Displays an amount in the smallest unit as coins: `12.50`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coins(pub u64);

impl fmt::Display for Coins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:02}", self.0 / COIN, self.0 % COIN)
    }
}

/// A transfer between accounts. Amounts are in the smallest unit.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
pub struct Transfer {
    /// The chain on which the transfer is valid.
    pub chain: ChainId,
    /// The account that pays.
    pub from: AccountId,
    /// The account that receives the amount.
    pub to: AccountId,
    /// The amount that the recipient gets, in the smallest unit.
    pub amount: u64,
    /// The fee that the block's miner gets, in the smallest unit.
    pub fee: u64,
    /// Number of transfers that the payer made before this one.
    pub nonce: u64,
}

/// A transfer with the payer's signature.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
pub struct Transaction {
    /// The signed transfer.
    pub transfer: Transfer,
    /// Signature of `transfer.from`.
    pub signature: Signature,
}

impl Transfer {
    /// Signs the transfer. Only valid if `keys` are those of the payer.
    pub fn sign(self, keys: &KeyPair) -> Transaction {
        Transaction { signature: keys.sign(&encode::signed_bytes(&self)), transfer: self }
    }

    /// Amount and fee, or `None` if the sum overflows.
    pub fn cost(&self) -> Option<u64> {
        self.amount.checked_add(self.fee)
    }

    /// Whether another transfer differs in nothing but its fee, so that it does not matter to the
    /// recipient which one is mined.
    pub fn pays_the_same(&self, other: &Self) -> bool {
        *self == Self { fee: self.fee, ..*other }
    }

    /// The transfer that cancels this one, if it has a higher fee: it uses the nonce to pay nothing
    /// to the payer.
    #[must_use]
    pub fn cancellation(&self) -> Self {
        Self { to: self.from, amount: 0, ..*self }
    }

    /// Returns whether the transfer is a [cancellation](Self::cancellation): a payment of nothing
    /// to the payer itself.
    pub fn is_cancellation(&self) -> bool {
        *self == self.cancellation()
    }

    /// Checks the rules that need neither state nor signature.
    pub(crate) fn check(&self, chain: ChainId) -> Result<(), TransactionError> {
        if self.chain != chain {
            return Err(TransactionError::WrongChain(self.chain.0));
        }
        self.cost().map(drop).ok_or(TransactionError::Overflow)
    }
}

impl Transaction {
    /// Size of the canonical encoding in bytes, without the domain tag.
    pub const SIZE: usize = 4 + 32 + 32 + 8 + 8 + 8 + 64;

    /// Double SHA-256 of the canonical encoding, signature included.
    pub fn id(&self) -> TxId {
        memo::known_id(self).unwrap_or_else(|| TxId(encode::transaction_hash(self)))
    }

    /// Checks the rules that need no state: chain, overflow and signature.
    pub fn verify(&self, chain: ChainId) -> Result<(), TransactionError> {
        self.transfer.check(chain)?;
        if self.has_valid_signature() { Ok(()) } else { Err(TransactionError::BadSignature) }
    }

    pub(super) fn has_valid_signature(&self) -> bool {
        self.signature.verify(&self.transfer.from, &encode::signed_bytes(&self.transfer))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::verify_signatures;

    fn transfer(n: u64) -> (Transfer, KeyPair) {
        let keys = KeyPair::from_seed([n as u8 + 1; 32]);
        (
            Transfer {
                chain: ChainId(1),
                from: keys.account_id(),
                to: AccountId([7; 32]),
                amount: n,
                fee: 1,
                nonce: 0,
            },
            keys,
        )
    }

    fn signed(count: u64) -> Vec<Transaction> {
        (0..count).map(transfer).map(|(transfer, keys)| transfer.sign(&keys)).collect()
    }

    #[test]
    fn signature_covers_every_field() {
        let (transfer, keys) = transfer(1);
        let good = transfer.sign(&keys);
        assert_eq!(good.verify(ChainId(1)), Ok(()));
        assert_eq!(good.verify(ChainId(2)), Err(TransactionError::WrongChain(1)));
        let t = transfer;
        let changed = [
            Transfer { to: AccountId([8; 32]), ..t },
            Transfer { amount: 2, ..t },
            Transfer { fee: 2, ..t },
            Transfer { nonce: 2, ..t },
            Transfer { from: AccountId([7; 32]), ..t },
        ];
        for transfer in changed {
            let bad = Transaction { transfer, ..good };
            assert_eq!(bad.verify(ChainId(1)), Err(TransactionError::BadSignature));
            assert_ne!(bad.id(), good.id());
        }
        let other_chain = Transaction { transfer: Transfer { chain: ChainId(2), ..t }, ..good };
        assert_eq!(other_chain.verify(ChainId(2)), Err(TransactionError::BadSignature));
    }

    #[test]
    fn overflow_of_amount_and_fee_is_rejected() {
        let (transfer, keys) = transfer(1);
        let most = Transfer { amount: u64::MAX, fee: 0, ..transfer }.sign(&keys);
        assert_eq!(most.verify(ChainId(1)), Ok(()));
        let more = Transfer { amount: u64::MAX, fee: 1, ..transfer }.sign(&keys);
        assert_eq!(more.verify(ChainId(1)), Err(TransactionError::Overflow));
    }

    #[test]
    fn batch_verification_returns_the_first_invalid_signature() {
        let mut transactions = signed(20);
        assert_eq!(verify_signatures(transactions.iter()), Ok(()));
        assert_eq!(verify_signatures([].iter()), Ok(()));
        transactions[13].signature.0[3] ^= 1;
        transactions[17].transfer.from = AccountId([0xee; 32]);
        assert_eq!(verify_signatures(transactions.iter()), Err(13));
        transactions.swap(0, 17);
        assert_eq!(verify_signatures(transactions.iter()), Err(0));
    }

    #[test]
    fn id_covers_the_signature() {
        let mut transaction = signed(1)[0];
        let id = transaction.id();
        transaction.signature.0[63] ^= 1;
        assert_ne!(transaction.id(), id);
    }

    /// Ed25519 libraries disagree on these keys.
    #[test]
    fn batch_and_single_verification_agree_on_keys_of_small_order() {
        for key in small_order() {
            for point in small_order() {
                let mut signature = [0; 64];
                signature[..32].copy_from_slice(&point);
                let (transfer, _) = transfer(1);
                let transaction = Transaction {
                    transfer: Transfer { from: AccountId(key), ..transfer },
                    signature: Signature(signature),
                };
                // Valid according to ZIP 215: s = 0, and both points are 0 when multiplied by the
                // cofactor.
                assert!(transaction.has_valid_signature());
                let mut batch = signed(3);
                batch.push(transaction);
                assert_eq!(verify_signatures(batch.iter()), Ok(()));
            }
        }
    }

    /// Points of order 1, 2 and 4, and non-canonical encodings of the first two, which RFC 8032
    /// rejects.
    fn small_order() -> Vec<[u8; 32]> {
        let mut one = [0; 32];
        one[0] = 1;
        let mut p_minus_one = [0xff; 32];
        (p_minus_one[0], p_minus_one[31]) = (0xec, 0x7f);
        let mut p_plus_one = p_minus_one;
        p_plus_one[0] = 0xee;
        let mut p = p_minus_one;
        p[0] = 0xed;
        vec![one, p_minus_one, [0; 32], p_plus_one, p]
    }
}
