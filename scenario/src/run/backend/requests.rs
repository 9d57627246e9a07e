//! Translates between the actions that a node carries out itself and the node's own commands.
//!
//! An action names nodes by their index, and a command by id, account or address.

use super::Backend;
use crate::limits::{MAX_COINS, MAX_DURATION, MAX_RUMOR, MAX_TRIES, MIN_FAULT_DURATION};
use crate::preset::{Fault, TimedFault};
use crate::run::node_requests::test_message;
use rumormill_node::chain::limits::COIN;
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_node::proto::{Command, HostPeer, canonical, chat};
use std::net::{Ipv4Addr, SocketAddr};

/// Returns the command for a [request](Fault::requested_node). It is `None` for another fault, or
/// if the other node has no id or address yet.
pub(in crate::run) fn command_for<B: Backend + ?Sized>(
    backend: &B,
    request: &TimedFault,
) -> Option<Command> {
    Some(match request.kind {
        Fault::Pay { amount, to, fee, .. } => {
            Command::Transfer { to: backend.id(to)?.account(), amount, fee }
        }
        Fault::Replace { nonce, to, amount, fee, .. } => {
            Command::ReplaceTransfer { to: backend.id(to)?.account(), amount, fee, nonce }
        }
        Fault::Cancel { nonce, from, fee } => {
            Command::ReplaceTransfer { to: backend.id(from)?.account(), amount: 0, fee, nonce }
        }
        Fault::Rumor { ref text, .. } if text.is_empty() => test_message(),
        Fault::Rumor { ref text, .. } => chat::command(text),
        Fault::Ban { peer, .. } => Command::Ban { peer: backend.id(peer)?, time: request.duration },
        Fault::Unban { peer, .. } => Command::Unban(backend.id(peer)?),
        Fault::Disconnect { peer, .. } => Command::Disconnect(backend.id(peer)?),
        Fault::Dial { peer, .. } => Command::Connect(backend.address(peer)?),
        Fault::Forget { peer, .. } => Command::Forget(backend.address(peer)?),
        _ => return None,
    })
}

/// One node of a cluster, which a client wants to send a command.
pub(in crate::run) struct Recipient<'a> {
    pub backend: &'a dyn Backend,
    /// The number of nodes in the cluster.
    pub count: u32,
    pub node: u32,
}

impl Recipient<'_> {
    /// Returns the action that does the same as a command.
    ///
    /// # Errors
    /// A description of the command for the list of omissions, if a preset can't express it.
    pub(in crate::run) fn action_for(&self, command: &Command) -> Result<TimedFault, &'static str> {
        let node = self.node;
        let kind = match *command {
            Command::Transfer { to, amount, fee } => Fault::Pay {
                amount: coins(amount)?,
                from: node,
                to: self.owner(to)?,
                fee: coins(fee)?,
            },
            Command::ReplaceTransfer { to, amount: 0, fee, nonce } if self.is_own(to) => {
                Fault::Cancel { nonce, from: node, fee: coins(fee)? }
            }
            Command::ReplaceTransfer { to, amount, fee, nonce } => Fault::Replace {
                nonce,
                from: node,
                to: self.owner(to)?,
                amount: coins(amount)?,
                fee: coins(fee)?,
            },
            Command::Publish { ref data, .. } => {
                Fault::Rumor { text: rumor_text(command, data).ok_or(MESSAGES)?, from: node }
            }

            Command::MineBlock => Fault::Mine { blocks: 1, node },
            Command::Mine(None) => Fault::Mining { is_on: false, nodes: node.into() },
            Command::Mine(Some(mining)) if mining.tries_per_second <= MAX_TRIES => {
                Fault::HashRate { rate: mining.tries_per_second, node }
            }
            Command::PauseSync(true) => Fault::PauseSync { node },
            Command::PauseSync(false) => {
                Fault::Undo { fault: Box::new(Fault::PauseSync { node }), number: None }
            }

            Command::Ban { peer, time } => {
                if time.is_some_and(|time| !(MIN_FAULT_DURATION..=MAX_DURATION).contains(&time)) {
                    return Err("the bans with a length that a preset doesn't allow");
                }
                let kind = Fault::Ban { peer: self.peer(peer)?, by: node };
                return Ok(TimedFault { kind, duration: time });
            }
            Command::Unban(peer) => Fault::Unban { peer: self.peer(peer)?, by: node },
            Command::Disconnect(peer) => Fault::Disconnect { peer: self.peer(peer)?, by: node },
            Command::Connect(address) => Fault::Dial { peer: self.listener(address)?, by: node },
            Command::Forget(address) => Fault::Forget { peer: self.listener(address)?, by: node },
            Command::ConnectHost(ref host) => Fault::Dial { peer: self.local(host)?, by: node },
            Command::ForgetHost(ref host) => Fault::Forget { peer: self.local(host)?, by: node },

            Command::Send { .. } | Command::Deliver { .. } => return Err(MESSAGES),
            Command::BanAddress { .. } | Command::UnbanAddress(_) => {
                return Err("the bans of IP addresses");
            }
            Command::Pin(..) => return Err("the ids that you pinned to addresses"),
            _ => return Err("some commands to single nodes"),
        };
        Ok(kind.into())
    }

    /// Iterates over the indexes of all other nodes of the cluster.
    fn others(&self) -> impl Iterator<Item = u32> {
        (0..self.count).filter(|other| *other != self.node)
    }

    fn is_own(&self, account: AccountId) -> bool {
        self.backend.id(self.node) == Some(NodeId(account.0))
    }

    fn owner(&self, account: AccountId) -> Result<u32, &'static str> {
        self.peer(NodeId(account.0)).map_err(|_| "the payments that didn't go to another node")
    }

    fn peer(&self, id: NodeId) -> Result<u32, &'static str> {
        self.others().find(|other| self.backend.id(*other) == Some(id)).ok_or(OUTSIDERS)
    }

    fn listener(&self, address: SocketAddr) -> Result<u32, &'static str> {
        let address = Some(canonical(address));
        self.others().find(|other| self.backend.address(*other) == address).ok_or(OUTSIDERS)
    }

    /// Returns the node of the cluster that a host name stands for, which must be `localhost`.
    fn local(&self, peer: &HostPeer) -> Result<u32, &'static str> {
        if peer.host != "localhost" || peer.node.is_some() {
            return Err(OUTSIDERS);
        }
        self.listener((Ipv4Addr::LOCALHOST, peer.port).into())
    }
}

const MESSAGES: &str = "the messages that aren't rumors";
const OUTSIDERS: &str = "the commands about peers outside the cluster";

fn coins(amount: u64) -> Result<u64, &'static str> {
    if (1..=MAX_COINS * COIN).contains(&amount) {
        Ok(amount)
    } else {
        Err("the payments with an amount or fee that a preset doesn't allow")
    }
}

/// Returns the text of the rumor that would make a node publish the same `data` as this command.
fn rumor_text(command: &Command, data: &[u8]) -> Option<String> {
    if *command == test_message() {
        return Some(String::new());
    }

    let text = str::from_utf8(data).ok()?;
    let fits = (1..=MAX_RUMOR).contains(&text.chars().count());
    (fits && *command == chat::command(text)).then(|| text.to_owned())
}
