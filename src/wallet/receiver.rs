//! An account as the user names it: by its id, or by the node that owns it.

use super::WalletFile;
use super::lookup::{TypedId, parse_id};
use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::client::Client;
use rumormill_node::chain::AccountId;
use rumormill_node::util::sanitize;
use std::collections::BTreeSet;
use std::str::FromStr;

/// The most peer names that an error about an unknown receiver suggests.
const LISTED: usize = 8;

#[derive(Clone, Debug)]
pub(crate) enum Receiver {
    Account(TypedId),
    /// The account of the connected node or one of its peers, given by that node's name on the
    /// dashboard. Names aren't verified: any peer can claim any name.
    Name(String),
}

impl FromStr for Receiver {
    type Err = String;

    /// Parses an account id or a peer's name. Hexadecimal digits are never a name, so that no peer
    /// can get a payment by naming itself like an account.
    fn from_str(text: &str) -> Result<Self, String> {
        if !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Ok(Self::Name(text.to_owned()));
        }
        let hint = match text.parse::<u16>() {
            Ok(port) => format!(
                ". If that's the amount, put it after the recipient. If it's a peer's port, write \
                 :{port}"
            ),
            Err(_) => ". If that's a peer's name, give its address instead".to_owned(),
        };
        text.parse().map(Self::Account).map_err(|error| error + &hint)
    }
}

impl Receiver {
    /// Returns the given account, or else the wallet's own.
    pub(crate) fn or_wallet(given: Option<&Self>, wallet: &WalletFile) -> Result<Self, CliError> {
        given.cloned().map_or_else(|| Ok(Self::Account(wallet.account()?.into())), Ok)
    }

    /// Resolves the name or short id to a full account id, by asking the node.
    pub(crate) async fn find(&self, client: &Client) -> Result<AccountId, CliError> {
        match self {
            Self::Name(name) => find(client, name).await,
            Self::Account(typed) => typed.account(client).await,
        }
    }

    /// Resolves the account that is to get coins. If the user gave a short id, prints the full one
    /// to standard error.
    pub(crate) async fn account(&self, client: &Client) -> Result<AccountId, CliError> {
        let account = self.find(client).await?;
        if matches!(self, Self::Account(typed) if typed.is_short()) {
            write_stderr(format_args!("the receiver is {account}"));
        }
        Ok(account)
    }
}

/// A node whose name or address the user may have given as a payment's receiver.
struct Candidate {
    id: String,
    name: String,
    address: String,
}

/// Lists the nodes that can be paid by name: the node's peers, and the nodes on its RPC server.
async fn candidates(client: &Client) -> Result<Vec<Candidate>, CliError> {
    let mut candidates = Vec::new();
    for peer in client.net_peers().await? {
        candidates.push(Candidate {
            id: peer.id,
            name: sanitize(&peer.label),
            address: peer.address,
        });
    }
    for node in client.node_list().await? {
        candidates.push(Candidate {
            id: node.id,
            name: sanitize(&node.name),
            address: node.address,
        });
    }
    Ok(candidates)
}

async fn find(client: &Client, wanted: &str) -> Result<AccountId, CliError> {
    let known = candidates(client).await?;
    let is_wanted = |node: &&Candidate| {
        let name = &node.name;
        // The second peer that claims a name is called `bob#1a2b`, and may be the real one.
        let claimed = name.split('#').next().unwrap_or_default();
        name.eq_ignore_ascii_case(wanted)
            || claimed.eq_ignore_ascii_case(wanted)
            || node.address == wanted
            || (wanted.starts_with(':') && node.address.ends_with(wanted))
    };
    let ids: BTreeSet<_> = known.iter().filter(is_wanted).map(|node| node.id.as_str()).collect();
    match &Vec::from_iter(ids)[..] {
        [id] => parse_id(id),
        [] if wanted.starts_with("0x") => {
            Err(CliError::Usage("write the account without 0x".to_owned()))
        }
        [] => {
            let names: BTreeSet<_> = known.iter().map(|node| node.name.as_str()).collect();
            let names: Vec<_> = names.into_iter().take(LISTED).collect();
            Err(CliError::Usage(format!(
                "no peer is called {wanted}: write an account, or a name such as {}",
                names.join(", ")
            )))
        }
        ids => Err(CliError::Usage(format!(
            "several peers are called {wanted}. Write one of these accounts: {}",
            ids.join(", ")
        ))),
    }
}
