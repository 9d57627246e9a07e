//! Asks a node about accounts and payments, also by their short ids.

use crate::error::CliError;
use crate::rpc::client::{CallError, Client};
use crate::rpc::limits::SHORT_ID_DIGITS;
use crate::rpc::{Matches, PaymentInfo, TransferInfo};
use rumormill_node::chain::{AccountId, ChainId, Transfer, TxId};
use std::str::FromStr;

/// The number of hexadecimal digits in the full id of an account or a payment.
const ID_DIGITS: usize = 64;

/// The id of an account or a payment as the user typed it: whole, or its first digits.
#[derive(Clone, Debug)]
pub(crate) struct TypedId(String);

impl FromStr for TypedId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if (SHORT_ID_DIGITS..=ID_DIGITS).contains(&text.len())
            && text.bytes().all(|digit| digit.is_ascii_hexdigit())
        {
            return Ok(Self(text.to_owned()));
        }
        Err(format!(
            "invalid id: expected {ID_DIGITS} hexadecimal digits, or at least the first \
             {SHORT_ID_DIGITS} of them"
        ))
    }
}

impl From<AccountId> for TypedId {
    fn from(account: AccountId) -> Self {
        Self(account.to_string())
    }
}

impl TypedId {
    pub(crate) fn is_short(&self) -> bool {
        self.0.len() < ID_DIGITS
    }

    pub(crate) async fn account(&self, client: &Client) -> Result<AccountId, CliError> {
        self.resolve(client, "account", "", |matches| matches.accounts).await
    }

    pub(crate) async fn payment(&self, client: &Client) -> Result<TxId, CliError> {
        self.resolve(
            client,
            "recent payment",
            ", or use --node with the node that it was sent through",
            |matches| matches.payments,
        )
        .await
    }

    async fn resolve<T: FromStr>(
        &self,
        client: &Client,
        what: &str,
        advice: &str,
        select: fn(Matches) -> Vec<String>,
    ) -> Result<T, CliError> {
        let Self(typed) = self;
        let ids = match self.is_short() {
            true => select(client.chain_find(typed).await?),
            false => vec![typed.clone()],
        };
        match &ids[..] {
            [id] => parse_id(id),
            [] => Err(CliError::Usage(format!(
                "the node knows no {what} that begins with {typed}: write all {ID_DIGITS} \
                 digits{advice}"
            ))),
            ids => Err(CliError::Usage(format!(
                "{typed} is ambiguous. Write one of these: {}",
                ids.join(", ")
            ))),
        }
    }
}

/// Returns the transaction that currently holds a payment's nonce: the payment itself, or the rival
/// that has replaced it.
pub(crate) async fn nonce_holder(
    client: &Client,
    known: &PaymentInfo,
) -> Result<Option<PaymentInfo>, CallError> {
    match &known.rival {
        Some(rival) => client.chain_payment(rival).await,
        None => Ok(Some(known.clone())),
    }
}

/// Returns whether two transfers with the same nonce are separate payments, so that neither is a
/// fee bump or a cancellation of the other.
pub(crate) fn are_separate_payments(one: &TransferInfo, other: &TransferInfo) -> bool {
    let is_cancellation =
        |transfer: &TransferInfo| transfer.to == transfer.from && transfer.amount == 0;
    !is_cancellation(one)
        && !is_cancellation(other)
        && (&one.to, one.amount) != (&other.to, other.amount)
}

pub(crate) fn parse_transfer(chain: ChainId, info: &TransferInfo) -> Result<Transfer, CliError> {
    let TransferInfo { from, to, amount, fee, nonce, .. } = info;
    Ok(Transfer {
        chain,
        from: parse_id(from)?,
        to: parse_id(to)?,
        amount: *amount,
        fee: *fee,
        nonce: *nonce,
    })
}

pub(crate) fn parse_id<T: FromStr>(id: &str) -> Result<T, CliError> {
    id.parse().map_err(|_| CliError::Runtime("the node gave an invalid id".to_owned()))
}
