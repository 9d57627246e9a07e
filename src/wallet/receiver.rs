//! The receiver of a payment, as the user names it.

use super::lookup::{TypedId, parse_id};
use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::client::Client;
use rumormill_node::chain::AccountId;
use rumormill_node::util::sanitize;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::str::FromStr;

/// Names that an error suggests.
const LISTED: usize = 8;

#[derive(Clone, Debug)]
pub enum Receiver {
    Account(TypedId),
    /// What the dashboard calls the node or one of its peers. Any peer can claim any name.
    Name(String),
}

impl FromStr for Receiver {
    type Err = String;

    /// Hexadecimal digits are never a name, so that no peer can get a payment by calling itself like an account.
    fn from_str(text: &str) -> Result<Self, String> {
        if !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Ok(Self::Name(text.to_owned()));
        }
        let hint = if text.parse::<u16>().is_ok() { format!(". The peer on this port is :{text}") } else { String::new() };
        text.parse().map(Self::Account).map_err(|error| error + &hint)
    }
}

impl Receiver {
    /// The account that the user means. A short id is completed on standard error.
    pub async fn account(&self, client: &Client) -> Result<AccountId, CliError> {
        match self {
            Self::Name(name) => find(client, name).await,
            Self::Account(typed) => {
                let account = typed.account(client).await?;
                if typed.is_short() {
                    write_stderr(format_args!("the receiver is {account}"));
                }
                Ok(account)
            }
        }
    }
}

/// An entry of `node_list` or `net_peers`.
#[derive(Deserialize)]
struct Named {
    id: String,
    name: String,
    label: Option<String>,
}

async fn find(client: &Client, wanted: &str) -> Result<AccountId, CliError> {
    let mut known: Vec<Named> = client.call("net_peers", json!({})).await?;
    known.extend(client.call::<Vec<Named>>("node_list", json!({})).await?);
    let names: BTreeMap<_, _> = known.into_iter().map(|node| (node.id, sanitize(&node.label.unwrap_or(node.name)))).collect();
    // The second peer that claims a name is called `bob#1a2b`, and may be the real one.
    let is_wanted =
        |name: &str| [Some(name), name.split('#').next()].into_iter().flatten().any(|name| name.eq_ignore_ascii_case(wanted));
    match &names.iter().filter(|(_, name)| is_wanted(name)).map(|(id, _)| id.as_str()).collect::<Vec<_>>()[..] {
        [id] => parse_id(id),
        [] => {
            let names: Vec<_> = names.values().take(LISTED).map(String::as_str).collect();
            Err(CliError::Usage(format!("no peer is called {wanted}: write an account, or a name such as {}", names.join(", "))))
        }
        ids => {
            Err(CliError::Usage(format!("several peers are called {wanted}. Write one of these accounts: {}", ids.join(", "))))
        }
    }
}
