//! Carries out a [`NodeRequest`] and words its answer, wherever the node runs.
//!
//! Every host passes its requests to a [`NodeExecutor`]. They differ only in their [`NodeAccess`]:
//! a task in this process, a simulation, a cluster's backend, or an RPC client.

use crate::state::control::{Answer, CommandEffect, NodeRequest, Receipt, Refusal, Sent};
use crate::values::format::{coins, plural};
use crate::values::{PEER_FORMAT, PeerAddress};
use rumormill_node::chain::{Hash256, NodeId, Transfer};
use rumormill_node::proto::{Command, HostPeer, chat};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// The size in bytes of the test message that a user can publish.
const TEST_MESSAGE: usize = 1_024;

/// Returns the command that publishes the test message.
pub(super) fn test_message() -> Command {
    Command::Publish {
        topic: "test".to_owned(),
        kind: "message".to_owned(),
        data: vec![0; TEST_MESSAGE],
    }
}

/// Access to one node, wherever it runs, for sending it commands. Errors are the reasons that the
/// user is told, after the node's name.
#[expect(async_fn_in_trait, reason = "only the futures of some hosts have to be `Send`")]
pub trait NodeAccess {
    /// Whether the node can resolve host names. This is false for a node that may be simulated.
    const RESOLVES_NAMES: bool;

    /// Sends the node a command. Returns the id of the payment or message that it has created, if
    /// the node reports one.
    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String>;

    /// Has the node mine `blocks` blocks immediately. Returns an identifier of the first block, by
    /// which the dashboard can track it.
    async fn mine(&mut self, blocks: u32) -> Result<Option<Sent>, String>;

    /// Stops or resumes mining. Returns the new hashes per second, or `None` if there was nothing
    /// to change.
    async fn switch_mining(&mut self, is_on: bool) -> Result<Option<u64>, String>;

    /// Returns the listening address of the node with this index, if it is in the same cluster as
    /// this node.
    fn address_of(&self, _index: u32) -> Option<SocketAddr> {
        None
    }
}

/// Carries out the user's requests on one node, and words the answers.
pub struct NodeExecutor<'a, A> {
    pub access: A,
    /// The node's index on the dashboard.
    pub index: u32,
    /// The name by which the answers refer to the node.
    pub name: &'a str,
}

impl<A: NodeAccess> NodeExecutor<'_, A> {
    /// Carries out a request on the node, and returns a receipt that says what was done.
    ///
    /// # Errors
    /// Why nothing has changed.
    pub async fn execute(&mut self, request: &NodeRequest) -> Answer {
        let step = Step::of(request, &|index| self.access.address_of(index), A::RESOLVES_NAMES)?;
        let name = self.name;
        let refused = |reason| Refusal::Impossible(format!("{name}: {reason}"));

        match step {
            Step::Send(translation) => {
                if let Some(pin) = translation.pin.clone() {
                    self.access.send(pin).await.map_err(refused)?;
                }
                let id = self.access.send(translation.command.clone()).await.map_err(refused)?;
                Ok(translation.receipt(name, id))
            }
            Step::Mine(blocks) => {
                let first = self.access.mine(blocks).await.map_err(refused)?;
                Ok(mined(name, blocks, first))
            }
            Step::SwitchMining(is_on) => {
                let rate = self.access.switch_mining(is_on).await.map_err(refused)?;
                switched_mining(self.index, name, is_on, rate)
            }
        }
    }

    /// Executes a request synchronously, for a host that has no async runtime. The node access must
    /// answer without waiting.
    pub(super) fn execute_now(&mut self, request: &NodeRequest) -> Answer {
        let name = self.name;
        match pin!(self.execute(request)).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(answer) => answer,
            Poll::Pending => Err(format!("{name} has not answered").into()),
        }
    }
}

fn mined(name: &str, blocks: u32, first: Option<Sent>) -> Receipt {
    let effect = match first {
        Some(block) if blocks == 1 => CommandEffect::Sent(block),
        // The dashboard follows only one block at a time.
        _ => CommandEffect::Nothing,
    };
    Receipt { text: format!("{name} mines {}", plural(blocks.into(), "block", "blocks")), effect }
}

fn switched_mining(index: u32, name: &str, is_on: bool, rate: Option<u64>) -> Answer {
    match rate {
        Some(rate) => Ok(Receipt {
            text: describe_switch(name, is_on),
            effect: CommandEffect::Mining(vec![(index, rate)]),
        }),
        None if is_on => Err(Refusal::Needless(format!("{name} is mining already"))),
        None => Err(Refusal::Needless(format!("{name} isn't mining"))),
    }
}

/// Describes a node's mining being switched on or off: `n3 stops mining`.
fn describe_switch(name: &str, is_on: bool) -> String {
    format!("{name} {} mining", if is_on { "starts" } else { "stops" })
}

/// The [`NodeAccess`] method, with its arguments, that has to be called to carry out a user's
/// request.
pub(crate) enum Step {
    Send(Box<Translation>),
    Mine(u32),
    SwitchMining(bool),
}

/// A user's request translated into a [`Command`] for the node, with the text for its receipt.
pub(crate) struct Translation {
    pub command: Command,
    /// A phrase for what the node does, to be shown after its name: `connects to 127.0.0.1:8081`.
    pub description: String,
    /// A command to send first, which pins an address to the only node id that the user accepts
    /// there.
    pin: Option<Command>,
    /// The effect of the command that the dashboard can track, unless that depends on the node's
    /// answer.
    effect: CommandEffect,
}

/// A function that returns the listening address of a node of the same cluster, by its index.
type Addresses<'a> = &'a dyn Fn(u32) -> Option<SocketAddr>;

impl Step {
    /// Validates a request, and translates it into the call that carries it out on the node.
    ///
    /// # Errors
    /// A message for the user, if an address or id is invalid.
    pub(crate) fn of(
        request: &NodeRequest,
        addresses: Addresses<'_>,
        resolves_names: bool,
    ) -> Result<Self, String> {
        let translation = match *request {
            NodeRequest::Mine { blocks } => return Ok(Self::Mine(blocks)),
            NodeRequest::Mining { is_on } => return Ok(Self::SwitchMining(is_on)),

            NodeRequest::Publish => Translation::new(
                test_message(),
                "publishes a message of 1 KiB; view 4 shows its path",
            ),
            NodeRequest::Rumor { ref text } => {
                Translation::new(chat::command(text), "spreads your rumor")
            }
            NodeRequest::Pay { ref to, ref name, amount, fee } => {
                let receiver = parse_id(to)?;
                let description =
                    format!("pays {} coins to {}", coins(amount), called(&receiver, name));
                Translation::new(
                    Command::Transfer { to: receiver.account(), amount, fee },
                    description,
                )
            }
            NodeRequest::Replace { transfer } => {
                let Transfer { to, amount, fee, nonce, .. } = transfer;
                let verb = if transfer.is_cancellation() { "cancels" } else { "bumps" };
                let description = format!("{verb} its payment, with a fee of {} coins", coins(fee));
                Translation::new(Command::ReplaceTransfer { to, amount, fee, nonce }, description)
            }
            NodeRequest::Connect { ref address } => match parse_peer(address, addresses)? {
                peer if resolves_names => connect(peer),
                peer => match peer.with_localhost_resolved() {
                    Peer::Named(_) => {
                        return Err(format!(
                            "{address:?} is a name: write the address, as in 127.0.0.1:8080"
                        ));
                    }
                    resolved => connect(resolved),
                },
            },
            NodeRequest::Forget { ref address } => {
                // Forgetting an address also forgets the names that have led to it.
                let command = match parse_peer(address, addresses)?.with_localhost_resolved() {
                    Peer::At(address, _) => Command::Forget(address),
                    Peer::Named(host) => Command::ForgetHost(host),
                };
                Translation::new(command, format!("forgets {address}"))
            }
            NodeRequest::Disconnect { ref id, ref name } => {
                let peer = parse_id(id)?;
                Translation::new(
                    Command::Disconnect(peer),
                    format!("disconnects from {}", called(&peer, name)),
                )
            }
            NodeRequest::Ban { ref id, ref name, duration } => {
                let peer = parse_id(id)?;
                let ban = Translation::new(
                    Command::Ban { peer, time: duration },
                    format!("bans {}", called(&peer, name)),
                );
                Translation { effect: CommandEffect::Ban(peer), ..ban }
            }
            NodeRequest::Unban { ref id, .. } if let Ok(address) = id.parse::<IpAddr>() => {
                Translation::new(Command::UnbanAddress(address), format!("unbans {address}"))
            }
            NodeRequest::Unban { ref id, ref name } => {
                let peer = parse_id(id)?;
                Translation::new(Command::Unban(peer), format!("unbans {}", called(&peer, name)))
            }
        };
        Ok(Self::Send(Box::new(translation)))
    }
}

impl Translation {
    fn new(command: Command, description: impl Into<String>) -> Self {
        Self { command, description: description.into(), pin: None, effect: CommandEffect::Nothing }
    }

    /// Builds the receipt for the command, once the node called `name` has run it. `id` is that of
    /// any payment or message that it has created.
    fn receipt(self, name: &str, id: Option<Hash256>) -> Receipt {
        let effect = match (&self.command, id) {
            (Command::Publish { .. }, Some(id)) => CommandEffect::Sent(Sent::Message(id)),
            (Command::Transfer { .. }, Some(id)) => CommandEffect::Sent(Sent::Payment(id)),
            _ => self.effect,
        };
        Receipt { text: format!("{name} {}", self.description), effect }
    }
}

fn connect(peer: Peer) -> Translation {
    let describe = |peer: String| format!("connects to {peer}, and reconnects if it has to");
    match peer {
        Peer::At(address, id) => {
            let pin = id.map(|id| Command::Pin(address, id));
            Translation {
                pin,
                ..Translation::new(Command::Connect(address), describe(address.to_string()))
            }
        }
        Peer::Named(host) => {
            let description = describe(format!("{}:{}", host.host, host.port));
            Translation::new(Command::ConnectHost(host), description)
        }
    }
}

fn parse_id(text: &str) -> Result<NodeId, String> {
    text.parse().map_err(|_| "no peer has this id".to_owned())
}

/// Returns the name by which the user knows a peer, or its short id if that name is the whole id.
fn called(id: &NodeId, name: &str) -> String {
    if name == id.to_string() { id.short() } else { name.to_owned() }
}

/// A peer as the user has typed it: a socket address or a host name.
enum Peer {
    /// A socket address, with the only node id that is accepted there if the user has given one.
    At(SocketAddr, Option<NodeId>),
    /// A host name and port, which the node resolves itself.
    Named(HostPeer),
}

impl Peer {
    fn with_localhost_resolved(self) -> Self {
        match self {
            Self::Named(HostPeer { host, port, node }) if host == "localhost" => {
                Self::At((Ipv4Addr::LOCALHOST, port).into(), node)
            }
            other => other,
        }
    }
}

/// Parses an address or a host name with a port, or the name of a node in this cluster.
fn parse_peer(text: &str, addresses: Addresses<'_>) -> Result<Peer, String> {
    if let Some(index) = text.strip_prefix('n').and_then(|digits| digits.parse().ok()) {
        let address =
            addresses(index).ok_or_else(|| format!("no {text} listens here: {PEER_FORMAT}"))?;
        return Ok(Peer::At(address, None));
    }

    let peer: PeerAddress = text.parse().map_err(|error| format!("{text:?}: {error}"))?;
    Ok(match peer.socket_address() {
        Some(address) => Peer::At(address, peer.id),
        None => Peer::Named(HostPeer { host: peer.host, port: peer.port, node: peer.id }),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: NodeId = NodeId([0xab; 32]);

    /// In a cluster whose n5 listens.
    fn translate(request: &NodeRequest) -> Result<Translation, String> {
        match Step::of(
            request,
            &|index| (index == 5).then(|| SocketAddr::from(([10, 0, 0, 5], 8080))),
            false,
        )? {
            Step::Send(translation) => Ok(*translation),
            _ => panic!("{request:?} has no command"),
        }
    }

    fn connect(text: &str) -> Result<Translation, String> {
        translate(&NodeRequest::Connect { address: text.to_owned() })
    }

    #[test]
    fn connect_takes_an_address_or_a_node_name() {
        for (text, address) in [
            ("127.0.0.1:8081", "127.0.0.1:8081"),
            ("[::1]:8081", "[::1]:8081"),
            ("localhost:8081", "127.0.0.1:8081"),
            ("8081", "127.0.0.1:8081"),
            ("n5", "10.0.0.5:8080"),
        ] {
            assert_eq!(
                connect(text).unwrap().command,
                Command::Connect(address.parse().unwrap()),
                "{text}"
            );
        }

        for invalid in [
            "n6",
            "",
            "127.0.0.1",
            "127.0.0.1:0",
            "127.0.0.1:99999",
            "n-1",
            "ann.test:8080",
            "\u{202e}",
        ] {
            let error = connect(invalid).err().unwrap();
            assert!(
                error.contains("as in 127.0.0.1:8080") || error.contains("from 1 to 65535"),
                "{invalid:?}: {error}"
            );
        }
    }

    #[test]
    fn connect_keeps_a_host_name_and_the_expected_id() {
        // A peer at `localhost` may listen only on IPv6.
        for name in ["ann.test", "localhost"] {
            let request = NodeRequest::Connect { address: format!("{PEER}@{name}:8080") };
            let Ok(Step::Send(translation)) = Step::of(&request, &|_| None, true) else {
                panic!("{name} is refused")
            };

            let host = HostPeer { host: name.to_owned(), port: 8080, node: Some(PEER) };
            assert_eq!(translation.command, Command::ConnectHost(host));
        }

        let pin = Command::Pin("127.0.0.1:8080".parse().unwrap(), PEER);
        assert_eq!(connect(&format!("{PEER}@127.0.0.1:8080")).unwrap().pin, Some(pin));
    }

    #[test]
    fn unban_takes_a_peer_id_or_an_ip_address() {
        let unban =
            |id: &str| translate(&NodeRequest::Unban { id: id.to_owned(), name: "bob".to_owned() });

        assert_eq!(unban(&PEER.to_string()).unwrap().command, Command::Unban(PEER));
        assert_eq!(unban("10.0.0.1").unwrap().command, Command::UnbanAddress([10, 0, 0, 1].into()));
        assert!(unban("ab").is_err());
        assert!(unban(&"ä".repeat(32)).is_err());
    }

    fn describe_payment(name: &str) -> String {
        let pay =
            NodeRequest::Pay { to: PEER.to_string(), name: name.to_owned(), amount: 250, fee: 1 };
        translate(&pay).unwrap().description
    }

    #[test]
    fn receiver_of_a_payment_is_called_as_the_user_does() {
        assert_eq!(describe_payment("bob"), "pays 2.50 coins to bob");
        assert_eq!(describe_payment(&PEER.to_string()), "pays 2.50 coins to abababab");
    }
}
