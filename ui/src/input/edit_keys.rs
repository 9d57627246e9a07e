//! The keys that change a running cluster for good: its nodes, its links and its hash power; and
//! the key for a double spend.

use super::followup::Followup;
use super::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;
use rumormill_scenario::preset::{DoubleSpend, Fault};
use rumormill_scenario::state::control::{HostCommand, RunRequest};
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::values::{Selection, format};
use std::time::Duration;

/// The default share of the hash power in the pop-up that changes a node's power, in parts per
/// million.
const HASH_POWER: u32 = 300_000;
/// The default share of the hash power for a double-spending attacker, in parts per million: three
/// times what the others have, which wins in a few blocks.
const ATTACK_POWER: u32 = 750_000;
/// The number of blocks behind at which a double-spending attacker gives up. With [`ATTACK_POWER`],
/// one in 2,000 ever falls so far behind.
const GIVE_UP: u32 = 6;
/// How long a double-spending attacker leaves its payment confirmed, so that an audience sees the
/// victim get paid. The delay only increases the lead of the attacker's secret branch.
const PAID_TIME: Duration = Duration::from_secs(6);

/// The number of seconds that a newly added node should take to download the chain.
const DOWNLOAD_SECONDS: u64 = 8;
/// The approximate size of a block header in bytes.
const HEADER_SIZE: u64 = 160;
/// The bandwidth allowed for a newly added node's pings and the payments of a quiet cluster, in
/// bytes per second.
const OTHER_TRAFFIC: u64 = 500;
/// The lowest bandwidth limit for a newly added node's links, in bytes per second. With less, the
/// handshake would take too long.
const MIN_BANDWIDTH: u64 = 1_000;

/// Handles a key that adds or removes a node or link, changes hash power, or starts a double spend.
/// It applies to the selected node, and to the marked one or the other end of the selected link.
pub(crate) fn followup(action: Action, ui: &UiState) -> Followup {
    let snapshot = &*ui.snapshot;
    let node = ui.node;
    let name = snapshot.node_name(node);
    let mut marked: Vec<u32> = ui.here().marked.iter().copied().collect();
    marked.retain(|other| *other != node && snapshot.node(*other).is_some());
    let other = ui.here().link_to.or(marked.first().copied());
    let prompt =
        |title, fault| Followup::Prompt(PopUp::new(title, HostCommand::inject(fault, None)));

    match action {
        Action::AddNode => {
            let mut peers = marked;
            peers.push(node);
            let bandwidth = download_rate(snapshot, peers.len() as u64);
            Followup::Send(HostCommand::Run(RunRequest::AddNode {
                to: Selection::of_nodes(peers),
                bandwidth: Some(bandwidth),
            }))
        }
        Action::RemoveNode => prompt(format!("Remove {name}"), Fault::Remove(node.into())),
        Action::HashPower => {
            prompt(format!("Hash power of {name}"), Fault::HashPower { share: HASH_POWER, node })
        }
        Action::ToggleLink => {
            let Some(to) = other else {
                return Followup::rejected("mark one node with v, and then select the other");
            };
            let fault = if snapshot.linked_nodes(node).contains(&to) {
                Fault::Unlink { from: node, to }
            } else {
                Fault::Connect { from: node, to }
            };
            Followup::Send(HostCommand::inject(fault, None))
        }
        // The remaining action is a double spend, whose victim defaults to the first linked node.
        _ => match other.or_else(|| snapshot.linked_nodes(node).first().copied()) {
            Some(victim) => double_spend(ui, victim),
            None => Followup::rejected("mark the victim with v first"),
        },
    }
}

/// Returns the bandwidth limit per peer, in bytes per second, at which a new node catches up slowly
/// enough to be watched.
fn download_rate(snapshot: &Snapshot, peers: u64) -> u64 {
    let sizes: Vec<u64> =
        snapshot.chain.iter().map(|block| block.size).filter(|size| *size > 0).collect();
    let block_size = sizes.iter().sum::<u64>().checked_div(sizes.len() as u64).unwrap_or(0);
    let height = snapshot.nodes.iter().map(|node| node.height).max().unwrap_or(0);

    // Each header comes once by itself, and once in its block.
    let chain = height.saturating_mul(block_size.max(HEADER_SIZE) + HEADER_SIZE);
    // Allow for the blocks that will be mined during the download.
    let growth = block_size.saturating_mul(recent_blocks(snapshot));
    let rate = chain.saturating_add(growth) / DOWNLOAD_SECONDS / peers + OTHER_TRAFFIC;
    rate.max(MIN_BANDWIDTH)
}

/// Returns the number of blocks that were mined in the last [`DOWNLOAD_SECONDS`].
fn recent_blocks(snapshot: &Snapshot) -> u64 {
    let is_recent = |age: Duration| age.as_secs() < DOWNLOAD_SECONDS;
    snapshot.chain.iter().filter(|block| is_recent(block.age_at(snapshot.clock.elapsed))).count()
        as u64
}

fn double_spend(ui: &UiState, victim: u32) -> Followup {
    let Some(attacker) = ui.selected_node() else { return Followup::Nothing };
    let attempt = DoubleSpend { wait: PAID_TIME, give_up: GIVE_UP, ..DoubleSpend::against(victim) };
    if attacker.is_running() && attacker.balance <= attempt.amount {
        let [balance, amount] = [attacker.balance, attempt.amount].map(format::coins);
        return Followup::Rejected(format!(
            "{} has {balance} coins, and needs more than {amount}: pay it first",
            attacker.name
        ));
    }

    let title =
        format!("Double spend of {} against {}", attacker.name, ui.snapshot.node_name(victim));
    let command = HostCommand::inject(
        Fault::DoubleSpend { attacker: attacker.index, attempt, borrow: Some(ATTACK_POWER) },
        None,
    );
    let mut popup = PopUp::new(title, command);
    popup.warnings.push("More power helps, but even 30% often beats a wait of 1 block".to_owned());
    Followup::Prompt(popup)
}
