//! The table of `:` commands, and how each one reads its arguments.

use crate::input::arguments::{
    Arguments, Kind, parse_duration, parse_percent, parse_rate, parse_share,
};
use crate::input::fault_keys::{self, LINK_FAULT, NODE_FAULT};
use crate::input::followup::Followup;
use crate::input::{note, payment, rumor};
use crate::keys::Action;
use crate::keys::Requires::{self, Can};
use crate::state::UiState;
use rumormill_scenario::limits::{DEFAULT_MISCONDUCT, MAX_MINED_BLOCKS};
use rumormill_scenario::preset::{DoubleSpend, Fault, Misconduct, read_fault};
use rumormill_scenario::state::control::{
    Capability, ClassTopology, HostCommand, NodeRequest, RunRequest, UndoTarget,
};
use rumormill_scenario::values::{LinkChange, Selection};
use strum::VariantArray;

type Parse = fn(&mut Arguments<'_>) -> Result<Followup, String>;

pub(super) struct Command {
    pub name: &'static str,
    /// The command's usage as the help shows it, with optional arguments in brackets.
    pub arguments: &'static str,
    pub help: &'static str,
    pub requires: Requires,
    pub parse: Parse,
}

const fn command(
    name: &'static str,
    arguments: &'static str,
    requires: Requires,
    help: &'static str,
    parse: Parse,
) -> Command {
    Command { name, arguments, help, requires, parse }
}

fn send(command: HostCommand) -> Result<Followup, String> {
    Ok(Followup::Send(command))
}

/// All `:` commands. A command that names no node applies to the selected one.
pub(super) const COMMANDS: &[Command] = &[
    command(
        "kill",
        "[NODE] [TIME]",
        Can(Capability::ClusterFaults),
        "kills a node like kill -9",
        |arguments| {
            let node = arguments.node();
            send(HostCommand::inject(Fault::Kill(node.into()), arguments.duration(NODE_FAULT)))
        },
    ),
    command("restart", "[NODE]", Can(Capability::ClusterFaults), "restarts a node", |arguments| {
        send(HostCommand::inject(Fault::Restart(arguments.node().into()), None))
    }),
    command(
        "pause-node",
        "[NODE] [TIME]",
        Can(Capability::NetworkFaults),
        "pauses a node, or resumes it",
        |arguments| {
            let node = arguments.node();
            if fault_keys::active_pause(arguments.ui, node) {
                return send(HostCommand::Undo(UndoTarget::Pause(node)));
            }
            send(HostCommand::inject(Fault::Pause(node.into()), arguments.duration(NODE_FAULT)))
        },
    ),
    command(
        "partition",
        "NODE... [TIME]",
        Can(Capability::NetworkFaults),
        "cuts nodes off from all others, as in partition n0..n3",
        |arguments| {
            let group = arguments.nodes();
            match group.len() {
                0 => Err("partition needs the nodes of one side, as in partition n0 n1".to_owned()),
                _ => send(HostCommand::inject(
                    Fault::separate(group),
                    arguments.duration(LINK_FAULT),
                )),
            }
        },
    ),
    command(
        "cut",
        "[NODE] [NODE] [TIME]",
        Can(Capability::NetworkFaults),
        "cuts a link, or all links of a node",
        |arguments| arguments.link(|_| Ok(LinkChange::cut())),
    ),
    command(
        "latency",
        "[NODE] [NODE] DELAY [TIME]",
        Can(Capability::Faults),
        "delays links, as in latency n0 200ms",
        |arguments| {
            arguments.link(|rest| {
                rest.take(Kind::Duration, parse_duration)
                    .map(LinkChange::latency)
                    .ok_or("latency needs a delay, as in latency n0 200ms")
            })
        },
    ),
    command(
        "loss",
        "[NODE] [NODE] PERCENT [TIME]",
        Can(Capability::Faults),
        "drops packets, as in loss n0 n1 20%",
        |arguments| {
            arguments.link(|rest| {
                rest.take(Kind::Share, parse_percent)
                    .map(LinkChange::loss)
                    .ok_or("loss needs a share, as in loss n0 20%")
            })
        },
    ),
    command(
        "bandwidth",
        "[NODE] [NODE] RATE [TIME]",
        Can(Capability::Faults),
        "limits links, as in bandwidth n0 50KB",
        |arguments| {
            arguments.link(|rest| {
                rest.take(Kind::Rate, parse_rate)
                    .map(LinkChange::bandwidth)
                    .ok_or("bandwidth needs a rate, as in bandwidth n0 50KB")
            })
        },
    ),
    command(
        "fault",
        "KEY=VALUE...",
        Can(Capability::NetworkFaults),
        "injects any fault of a preset, as in fault disk_full=n3 for=20s",
        |arguments| {
            let fault = read_fault(arguments.rest(), arguments.ui.snapshot.next_index())?;
            send(HostCommand::inject(fault.kind, fault.duration))
        },
    ),
    command(
        "add",
        "[NODE...]",
        Can(Capability::AddNodes),
        "adds a node with links to these nodes, or a practice peer",
        |arguments| {
            let mut peers = arguments.nodes();
            if peers.is_empty() {
                peers.push(arguments.ui.node);
            }
            send(HostCommand::Run(RunRequest::AddNode {
                to: Selection::of_nodes(peers),
                bandwidth: None,
            }))
        },
    ),
    command(
        "remove",
        "[NODE]",
        Can(Capability::ClusterFaults),
        "removes a node from the run",
        |arguments| send(HostCommand::inject(Fault::Remove(arguments.node().into()), None)),
    ),
    command(
        "link",
        "[NODE] NODE",
        Can(Capability::ClusterFaults),
        "links two nodes",
        |arguments| {
            let (from, to) = arguments.pair().ok_or("link needs another node, as in link n0 n5")?;
            send(HostCommand::inject(Fault::Connect { from, to }, None))
        },
    ),
    command(
        "unlink",
        "[NODE] NODE",
        Can(Capability::ClusterFaults),
        "removes the link between two nodes",
        |arguments| {
            let (from, to) =
                arguments.pair().ok_or("unlink needs another node, as in unlink n0 n1")?;
            send(HostCommand::inject(Fault::Unlink { from, to }, None))
        },
    ),
    command(
        "power",
        "[NODE] PERCENT",
        Can(Capability::ClusterFaults),
        "gives a node a share of the hash power",
        |arguments| {
            let node = arguments.node();
            let share = arguments
                .take(Kind::Share, parse_share)
                .ok_or("power needs a share, as in power n3 40%")?;
            send(HostCommand::inject(Fault::HashPower { share, node }, None))
        },
    ),
    command(
        "double-spend",
        "[NODE] VICTIM [CONFIRMATIONS]",
        Can(Capability::ClusterFaults),
        "has a miner pay and take it back",
        |arguments| {
            let (attacker, victim) = arguments
                .pair()
                .ok_or("double-spend needs a victim, as in double-spend n3 n0 2")?;
            let mut attempt = DoubleSpend::against(victim);
            attempt.confirmations = arguments
                .take(Kind::Number, |text, _| text.parse().ok())
                .unwrap_or(attempt.confirmations);
            send(HostCommand::inject(Fault::DoubleSpend { attacker, attempt, borrow: None }, None))
        },
    ),
    command(
        "misbehave",
        "[NODE] HOW [TIME]",
        Can(Capability::Misbehavior),
        "has a node break the rules, as in misbehave n3 spam",
        |arguments| {
            let how = arguments.take(Kind::Word, |text, _| text.parse().ok());
            let node = arguments.node();
            let duration = arguments.duration(None).unwrap_or(DEFAULT_MISCONDUCT);
            let how = how.ok_or_else(|| {
                format!("misbehave needs one of {}", words_of("misbehave").join(", "))
            })?;
            send(HostCommand::inject(Fault::Misbehave { node, behavior: how }, Some(duration)))
        },
    ),
    command(
        "behave",
        "[NODE]",
        Can(Capability::Misbehavior),
        "ends a node's misbehavior; a cluster pardons it",
        |arguments| send(HostCommand::Undo(UndoTarget::Misbehavior(arguments.node()))),
    ),
    command(
        "mining",
        "[NODE|all] on|off",
        Can(Capability::Mining),
        "starts or stops mining, as in mining all off",
        |arguments| {
            let is_on = arguments.take(Kind::Word, |text, _| match text {
                "on" => Some(true),
                "off" => Some(false),
                _ => None,
            });
            let node = if arguments.take_word("all") { None } else { Some(arguments.node()) };
            let is_on = is_on.ok_or("mining needs on or off, as in mining n3 off")?;
            send(match node {
                Some(node) => HostCommand::Node(node, NodeRequest::Mining { is_on }),
                None => HostCommand::inject(Fault::Mining { is_on, nodes: Selection::All }, None),
            })
        },
    ),
    command(
        "undo",
        "[FAULT]",
        Can(Capability::Faults),
        "undoes your last action, or the fault with a number",
        |arguments| match arguments
            .take(Kind::Number, |text, _| text.trim_start_matches('#').parse().ok())
        {
            None => send(arguments.ui.undo_command()),
            number => send(HostCommand::Undo(UndoTarget::Fault(number))),
        },
    ),
    command("clear", "", Can(Capability::Faults), "undoes all faults", |_| {
        send(HostCommand::inject(Fault::HEAL, None))
    }),
    command("heal", "", Can(Capability::Faults), "undoes all faults, like clear", |_| {
        send(HostCommand::inject(Fault::HEAL, None))
    }),
    command(
        "note",
        "TEXT",
        Can(Capability::ClusterFaults),
        "shows a note, which save makes a step of a demo",
        note::parse,
    ),
    command(
        "save",
        "[NAME]",
        Can(Capability::ClusterFaults),
        "saves the run as a preset that repeats it",
        |arguments| match arguments.rest() {
            "" => send(HostCommand::Run(RunRequest::SavePreset(None))),
            name => send(HostCommand::Run(RunRequest::SavePreset(Some(name.to_owned())))),
        },
    ),
    command(
        "connect",
        "[NODE] ADDRESS",
        Can(Capability::NodeRequests),
        "connects a node to an address",
        |arguments| {
            let address = arguments.address("connect")?;
            send(HostCommand::Node(arguments.node(), NodeRequest::Connect { address }))
        },
    ),
    command(
        "forget",
        "[NODE] ADDRESS",
        Can(Capability::NodeRequests),
        "removes an address from the address book of a node",
        |arguments| {
            let address = arguments.address("forget")?;
            send(HostCommand::Node(arguments.node(), NodeRequest::Forget { address }))
        },
    ),
    command(
        "topology",
        "NAME",
        Can(Capability::Topology),
        "links the members of a class: free, line, ring, star, mesh or random",
        |arguments| {
            let topology = arguments.take(Kind::Topology, |text, _| text.parse().ok());
            let topology = topology.ok_or_else(|| {
                format!("topology needs one of {}", ClassTopology::NAMES.join(", "))
            })?;
            send(HostCommand::Run(RunRequest::Topology(topology)))
        },
    ),
    command(
        "mine",
        "[NODE] [BLOCKS]",
        Can(Capability::NodeRequests),
        "has a node mine blocks now, as in mine 3",
        |arguments| {
            let blocks = arguments.take(Kind::Number, |text, _| text.parse().ok()).unwrap_or(1);
            if !(1..=MAX_MINED_BLOCKS).contains(&blocks) {
                return Err(format!("mine takes 1 to {MAX_MINED_BLOCKS} blocks"));
            }
            send(HostCommand::Node(arguments.node(), NodeRequest::Mine { blocks }))
        },
    ),
    command(
        "publish",
        "[NODE] [TEXT]",
        Can(Capability::NodeRequests),
        "spreads a rumor, or without text a test message",
        rumor::parse,
    ),
    command(
        "pay",
        "[NODE] TO COINS [FEE]",
        Can(Capability::NodeRequests),
        "pays from the account of a node, as in pay n3 12.50",
        payment::parse,
    ),
    command(
        "disconnect",
        "PEER",
        Can(Capability::NodeRequests),
        "closes the connection with a peer of the selected node",
        |arguments| {
            let (id, name) = arguments.peer()?;
            send(HostCommand::Node(arguments.ui.node, NodeRequest::Disconnect { id, name }))
        },
    ),
    command(
        "ban",
        "PEER [TIME]",
        Can(Capability::NodeRequests),
        "bans a peer of the selected node",
        |arguments| {
            let (id, name) = arguments.peer()?;
            send(HostCommand::Node(
                arguments.ui.node,
                NodeRequest::Ban { id, name, duration: arguments.duration(None) },
            ))
        },
    ),
    command(
        "unban",
        "BANNED",
        Can(Capability::NodeRequests),
        "lifts a ban of the selected node",
        |arguments| {
            let (id, name) = arguments.ban()?;
            send(HostCommand::Node(arguments.ui.node, NodeRequest::Unban { id, name }))
        },
    ),
    command("pause", "", Can(Capability::Pause), "pauses or resumes the run", |_| {
        Ok(Followup::Perform(Action::Pause))
    }),
    command("freeze", "", Requires::Nothing, "freezes or unfreezes the screen", |_| {
        Ok(Followup::Perform(Action::Freeze))
    }),
    command("help", "", Requires::Nothing, "shows all keys", |_| {
        Ok(Followup::Perform(Action::Help))
    }),
    command("quit", "", Requires::Nothing, "ends the run", |_| Ok(Followup::Perform(Action::Quit))),
];

/// Words that people try for a command, each with the command's actual name.
const OTHER_NAMES: [(&str, &str); 8] = [
    ("split", "partition"),
    ("revive", "restart"),
    ("crash", "kill"),
    ("spam", "misbehave"),
    ("forge", "misbehave"),
    ("send", "publish"),
    ("rumor", "publish"),
    ("say", "publish"),
];

/// Returns the keywords that a command accepts as arguments, such as `on` and `off`.
pub(super) fn words_of(command: &str) -> Vec<&'static str> {
    match command {
        "misbehave" => Misconduct::VARIANTS.iter().map(|how| how.into_str()).collect(),
        "mining" => vec!["on", "off", "all"],
        _ => Vec::new(),
    }
}

/// Returns the command that the user probably meant by an unknown word.
pub(super) fn meant_command(word: &str, ui: &UiState) -> Option<&'static Command> {
    let (_, name) = OTHER_NAMES.iter().find(|(other, _)| *other == word)?;
    COMMANDS
        .iter()
        .find(|command| command.name == *name && command.requires.is_met(ui.key_context()))
}
