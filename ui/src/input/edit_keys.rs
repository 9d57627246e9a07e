//! The keys that change a running cluster for good: its nodes, its links and its hash power; and
//! the key for a double spend.

use super::outcome::Outcome;
use super::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;
use rumormill_scenario::preset::{DoubleSpend, Fault};
use rumormill_scenario::state::model::{FaultRequest, HostCommand, Snapshot};
use rumormill_scenario::values::{Selection, format};
use std::time::Duration;

/// What a pop-up suggests as a node's share of the hash power, in parts per million.
const HASH_POWER: u32 = 300_000;
/// The same for a double spend: three times what the others have, which wins in a few blocks.
const ATTACK_POWER: u32 = 750_000;
/// How many blocks behind that attacker gives up. With that power, one in 2,000 ever falls so far
/// behind.
const GIVE_UP: u32 = 6;
/// How long that attacker leaves its payment confirmed, so that an audience sees the victim get
/// paid. Its lead only grows meanwhile.
const PAID_TIME: Duration = Duration::from_secs(6);

/// Seconds that a newcomer's download should take.
const DOWNLOAD_SECONDS: u64 = 8;
/// Bytes of a header, roughly.
const HEADER_SIZE: u64 = 160;
/// Bytes per second for its pings and the payments of a quiet cluster.
const OTHER_TRAFFIC: u64 = 500;
/// With less, a link would take too long over the handshake.
const MIN_BANDWIDTH: u64 = 1_000;

/// Handles one of these keys. They apply to the selected node, and to the marked one or the other
/// end of the selected link.
pub(crate) fn outcome(action: Action, ui: &UiState) -> Outcome {
    let (snapshot, node) = (&*ui.snapshot, ui.node);
    let name = |node| snapshot.node_name(node);
    let marked = || {
        ui.here()
            .marked
            .iter()
            .copied()
            .filter(|other| *other != node && snapshot.node(*other).is_some())
    };
    let other = ui.here().link_to.or_else(|| marked().next());
    let send = |fault| Outcome::Send(HostCommand::inject(fault, None));
    let prompt =
        |title, fault| Outcome::Prompt(PopUp::new(title, HostCommand::inject(fault, None)));
    match (action, other) {
        (Action::AddNode, _) => {
            let peers: Vec<u32> = marked().chain([node]).collect();
            let bandwidth = download_rate(snapshot, peers.len() as u64);
            Outcome::Send(HostCommand::Fault(FaultRequest::Add {
                node: None,
                to: Selection::of_nodes(peers),
                bandwidth: Some(bandwidth),
            }))
        }
        (Action::RemoveNode, _) => {
            prompt(format!("Remove {}", name(node)), Fault::Remove(node.into()))
        }
        (Action::HashPower, _) => prompt(
            format!("Hash power of {}", name(node)),
            Fault::HashPower { share: HASH_POWER, node },
        ),
        (Action::ToggleLink, None) => {
            Outcome::Rejected("mark one node with v, and then select the other".to_owned())
        }
        (Action::ToggleLink, Some(to)) if snapshot.linked_nodes(node).contains(&to) => {
            send(Fault::Unlink { from: node, to })
        }
        (Action::ToggleLink, Some(to)) => send(Fault::Connect { from: node, to }),
        _ => match other.or_else(|| snapshot.linked_nodes(node).first().copied()) {
            Some(victim) => double_spend(ui, victim),
            None => Outcome::Rejected("mark the victim with v first".to_owned()),
        },
    }
}

/// The bytes per second from each of its peers with which a newcomer can be watched as it catches
/// up.
fn download_rate(snapshot: &Snapshot, peers: u64) -> u64 {
    let sizes: Vec<u64> =
        snapshot.chain.iter().map(|block| block.size).filter(|size| *size > 0).collect();
    let block_size = sizes.iter().sum::<u64>().checked_div(sizes.len() as u64).unwrap_or(0);
    let height = snapshot.nodes.iter().map(|node| node.height).max().unwrap_or(0);

    // Each header comes once by itself, and once in its block.
    let chain = height.saturating_mul(block_size.max(HEADER_SIZE) + HEADER_SIZE);
    // The chain grows in the meantime.
    let growth = block_size.saturating_mul(recent_blocks(snapshot));
    let rate = chain.saturating_add(growth) / DOWNLOAD_SECONDS / peers + OTHER_TRAFFIC;
    rate.max(MIN_BANDWIDTH)
}

/// The blocks of as long a time as a download should take.
fn recent_blocks(snapshot: &Snapshot) -> u64 {
    let is_recent = |age: Duration| age.as_secs() < DOWNLOAD_SECONDS;
    snapshot.chain.iter().filter(|block| is_recent(block.age_at(snapshot.clock.elapsed))).count()
        as u64
}

fn double_spend(ui: &UiState, victim: u32) -> Outcome {
    let Some(attacker) = ui.selected_node() else { return Outcome::Nothing };
    let attempt = DoubleSpend { wait: PAID_TIME, give_up: GIVE_UP, ..DoubleSpend::against(victim) };
    if attacker.is_running() && attacker.balance <= attempt.amount {
        let [balance, amount] = [attacker.balance, attempt.amount].map(format::coins);
        return Outcome::Rejected(format!(
            "{} has {balance} coins, and needs more than {amount}: pay it first",
            attacker.name
        ));
    }

    let title =
        format!("Double spend of {} against {}", attacker.name, ui.snapshot.node_name(victim));
    let mut command = HostCommand::Fault(FaultRequest::DoubleSpend {
        attacker: attacker.index,
        attempt,
        share: Some(ATTACK_POWER),
    });
    if !ui.host.takes(&command) {
        command = HostCommand::Fault(FaultRequest::DoubleSpend {
            attacker: attacker.index,
            attempt: DoubleSpend::against(victim),
            share: None,
        });
    }
    let mut popup = PopUp::new(title, command);
    popup.warnings.push("More power helps, but even 30% often beats a wait of 1 block".to_owned());
    Outcome::Prompt(popup)
}
