//! An account as the user names it: by its id, or by the node that owns it.

use super::WalletFile;
use super::lookup::{TypedId, parse_id};
use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::client::Client;
use rumormill_node::chain::AccountId;
use rumormill_node::small_set::SmallSet;
use rumormill_node::util::sanitize;
use std::str::FromStr;

/// Names that an error suggests.
const LISTED: usize = 8;

#[derive(Clone, Debug)]
pub(crate) enum Receiver {
    Account(TypedId),
    /// What the dashboard calls the node or one of its peers. Any peer can claim any name.
    Name(String),
}

impl FromStr for Receiver {
    type Err = String;

    /// Hexadecimal digits are never a name, so that no peer can get a payment by calling itself
    /// like an account.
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
    /// The given account, or else that of the wallet.
    pub(crate) fn or_wallet(given: Option<&Self>, wallet: &WalletFile) -> Result<Self, CliError> {
        given.cloned().map_or_else(|| Ok(Self::Account(wallet.account()?.into())), Ok)
    }

    /// The account that the user means.
    pub(crate) async fn find(&self, client: &Client) -> Result<AccountId, CliError> {
        match self {
            Self::Name(name) => find(client, name).await,
            Self::Account(typed) => typed.account(client).await,
        }
    }

    /// The same for an account that gets coins. A short id is completed on standard error.
    pub(crate) async fn account(&self, client: &Client) -> Result<AccountId, CliError> {
        let account = self.find(client).await?;
        if matches!(self, Self::Account(typed) if typed.is_short()) {
            write_stderr(format_args!("the receiver is {account}"));
        }
        Ok(account)
    }
}

/// A node that the user may mean.
struct Candidate {
    id: String,
    name: String,
    address: String,
}

/// The node's peers, and the nodes of its server.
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
            || wanted.starts_with(':') && node.address.ends_with(wanted)
    };
    let ids: SmallSet<_> = known.iter().filter(is_wanted).map(|node| node.id.as_str()).collect();
    match &Vec::from_iter(ids)[..] {
        [id] => parse_id(id),
        [] if wanted.starts_with("0x") => {
            Err(CliError::Usage("write the account without 0x".to_owned()))
        }
        [] => {
            let names: SmallSet<_> = known.iter().map(|node| node.name.as_str()).collect();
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
