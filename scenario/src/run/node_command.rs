//! Translates the commands that a node carries out itself.

use crate::state::model::{Answer, Began, HostCommand, Receipt, RelayKind, Sent};
use crate::values::format::coins;
use crate::values::{PEER_FORMAT, PeerAddress};
use rumormill_node::chain::{Hash256, NodeId, Transfer};
use rumormill_node::proto::{Command, HostPeer, rumor};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// A dashboard command about a node's peers, translated for the node.
pub struct NodeCommand {
    pub node: u32,
    pub command: Command,
    /// What the node does, to follow its name: `connects to 127.0.0.1:8081`.
    pub description: String,
}

/// Bytes of the message that a user can publish for a test.
const TEST_MESSAGE: usize = 1_024;

impl NodeCommand {
    /// Translates a dashboard command if it is about a node's peers. `address` returns where a node of this cluster listens.
    ///
    /// # Errors
    /// A message for the user, if an address or id is invalid.
    #[doc(hidden)]
    pub fn of(command: &HostCommand, address: impl Fn(u32) -> Option<SocketAddr>) -> Option<Result<Self, String>> {
        let parse_id = |id: &str| id.parse::<NodeId>().map_err(|_| "no peer has this id".to_owned());
        let (node, translated) = match command {
            HostCommand::Publish(node) => {
                let message =
                    Command::Publish { topic: "test".to_owned(), kind: "message".to_owned(), data: vec![0; TEST_MESSAGE] };
                (node, Ok((message, "publishes a message of 1 KiB; view 4 shows its path".to_owned())))
            }
            HostCommand::Rumor { node, text } => (node, Ok((rumor::command(text), "spreads your rumor".to_owned()))),
            HostCommand::Pay { node, to, name, amount, fee } => {
                let pay = |id: NodeId| {
                    let transfer = Command::Transfer { to: id.account(), amount: *amount, fee: *fee };
                    (transfer, format!("pays {} coins to {}", coins(*amount), called(&id, name)))
                };
                (node, parse_id(to).map(pay))
            }
            HostCommand::Replace { node, transfer } => {
                let Transfer { to, amount, fee, nonce, .. } = *transfer;
                let verb = if transfer.is_cancellation() { "cancels" } else { "bumps" };
                let description = format!("{verb} its payment, with a fee of {} coins", coins(fee));
                (node, Ok((Command::ReplaceTransfer { to, amount, fee, nonce }, description)))
            }
            HostCommand::Connect { node, address: text } => {
                let connect =
                    |address| (Command::Connect(address), format!("connects to {address}, and reconnects if it has to"));
                (node, parse_address(text, address).map(connect))
            }
            HostCommand::Forget { node, address: text } => {
                let forget = parse_address(text, address).map(Command::Forget).or_else(|error| match text.parse() {
                    Ok(PeerAddress { host, port, id }) => Ok(Command::ForgetHost(HostPeer { host, port, node: id })),
                    Err(_) => Err(error),
                });
                (node, forget.map(|command| (command, format!("forgets {text}"))))
            }
            HostCommand::Disconnect { node, id, name } => {
                (node, parse_id(id).map(|peer| (Command::Disconnect(peer), format!("disconnects from {}", called(&peer, name)))))
            }
            HostCommand::Ban { node, id, name, duration } => {
                (node, parse_id(id).map(|peer| (Command::Ban { peer, time: *duration }, format!("bans {}", called(&peer, name)))))
            }
            HostCommand::Unban { node, id, name } => {
                let address = id.parse::<IpAddr>().map(|address| (Command::UnbanAddress(address), format!("unbans {address}")));
                let unban = |peer: NodeId| (Command::Unban(peer), format!("unbans {}", called(&peer, name)));
                (node, address.or_else(|_| parse_id(id).map(unban)))
            }
            _ => return None,
        };
        Some(translated.map(|(command, description)| Self { node: *node, command, description }))
    }

    /// Whether the node creates a payment or a message for it.
    pub(super) const fn creates_id(&self) -> bool {
        matches!(self.command, Command::Publish { .. } | Command::Transfer { .. } | Command::ReplaceTransfer { .. })
    }

    /// The answer for the user, from that of the node with this name: the id of what it has created, or its reason for refusing.
    #[doc(hidden)]
    pub fn answer(&self, name: &str, id: Result<Option<Hash256>, String>) -> Answer {
        let id = id.map_err(|reason| format!("{name}: {reason}"))?;
        let began = match (&self.command, id) {
            (Command::Publish { .. }, Some(id)) => Began::Sent(Sent::Known { kind: RelayKind::Message, id }),
            (Command::Transfer { .. }, Some(id)) => Began::Sent(Sent::Known { kind: RelayKind::Transaction, id }),
            _ => Began::Nothing,
        };
        Ok(Receipt { text: format!("{name} {}", self.description), began })
    }
}

/// What the user calls a peer. Whole ids are shortened.
fn called(id: &NodeId, name: &str) -> String {
    if name == id.to_string() { id.short() } else { name.to_owned() }
}

/// Parses an address with a port, or the name of a node in this cluster.
fn parse_address(text: &str, address: impl Fn(u32) -> Option<SocketAddr>) -> Result<SocketAddr, String> {
    if let Some(index) = text.strip_prefix('n').and_then(|digits| digits.parse().ok()) {
        return address(index).ok_or_else(|| format!("no {text} listens here: {PEER_FORMAT}"));
    }
    let peer: PeerAddress = text.parse().map_err(|error| format!("{text:?}: {error}"))?;
    let local = (peer.host == "localhost").then(|| SocketAddr::from((Ipv4Addr::LOCALHOST, peer.port)));
    // Names are resolved when a node starts with them.
    peer.socket_address().or(local).ok_or_else(|| format!("{text:?} is a name: write the address, as in 127.0.0.1:8080"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connect(text: &str) -> Result<SocketAddr, String> {
        let command = HostCommand::Connect { node: 3, address: text.to_owned() };
        let address = |index| (index == 5).then(|| SocketAddr::from(([10, 0, 0, 5], 8080)));
        match NodeCommand::of(&command, address).unwrap()?.command {
            Command::Connect(address) => Ok(address),
            _ => Err("another command".to_owned()),
        }
    }

    #[test]
    fn connect_takes_an_address_or_a_node_name() {
        assert_eq!(connect("127.0.0.1:8081"), Ok("127.0.0.1:8081".parse().unwrap()));
        assert_eq!(connect("[::1]:8081"), Ok("[::1]:8081".parse().unwrap()));
        assert_eq!(connect("localhost:8081"), Ok("127.0.0.1:8081".parse().unwrap()));
        assert_eq!(connect("8081"), Ok("127.0.0.1:8081".parse().unwrap()));
        assert_eq!(connect("n5"), Ok("10.0.0.5:8080".parse().unwrap()));
        for invalid in ["n6", "", "127.0.0.1", "127.0.0.1:0", "127.0.0.1:99999", "n-1", "example.org:8080", "\u{202e}"] {
            let error = connect(invalid).unwrap_err();
            assert!(error.contains("as in 127.0.0.1:8080") || error.contains("from 1 to 65535"), "{invalid:?}: {error}");
        }
    }

    #[test]
    fn unban_takes_a_peer_id_or_an_ip_address() {
        let id = NodeId([0xab; 32]).to_string();
        let unban = |id: &str| {
            NodeCommand::of(&HostCommand::Unban { node: 1, id: id.to_owned(), name: "bob".to_owned() }, |_| None).unwrap()
        };
        assert!(matches!(unban(&id).unwrap().command, Command::Unban(peer) if peer == NodeId([0xab; 32])));
        assert!(matches!(unban("10.0.0.1").unwrap().command, Command::UnbanAddress(_)));
        assert!(unban("ab").is_err());
        assert!(unban(&"ä".repeat(32)).is_err());
        assert_eq!(unban(&id).unwrap().description, "unbans bob");
        let ban = HostCommand::Ban { node: 2, name: id.clone(), id, duration: None };
        let ban = NodeCommand::of(&ban, |_| None).unwrap().unwrap();
        assert!(matches!(ban.command, Command::Ban { time: None, .. }));
        assert_eq!((ban.node, ban.description.as_str()), (2, "bans abababab"));
        assert!(NodeCommand::of(&HostCommand::Step, |_| None).is_none());
    }

    #[test]
    fn receiver_of_a_payment_is_called_as_the_user_does() {
        let account = "ab".repeat(32);
        let description = |name: &str| {
            let pay = HostCommand::Pay { node: 0, to: account.clone(), name: name.to_owned(), amount: 250, fee: 1 };
            NodeCommand::of(&pay, |_| None).unwrap().unwrap().description
        };
        assert_eq!(description("bob"), "pays 2.50 coins to bob");
        assert_eq!(description(&account), "pays 2.50 coins to abababab");
    }
}
