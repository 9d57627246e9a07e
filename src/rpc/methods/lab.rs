//! `lab_`: faults in a cluster, as from the keyboard of the dashboard.

use super::Access::{Read, Write};
use super::documentation::{CLUSTER, IN_MEMORY};
use super::fault_text::with_numbered_nodes;
use super::{Call, NoParameters, Registry, RpcError, find_node};
use rumormill_scenario::limits::DEFAULT_MISCONDUCT;
use rumormill_scenario::preset::{Fault, Misconduct, read_fault};
use rumormill_scenario::state::control::{HostCommand, RunRequest, UndoTarget};
use rumormill_scenario::state::model::FaultLine;
use rumormill_scenario::values::{LinkChange, parse_share};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

const FAULT: &str = "\
Injects any fault that a preset's timeline supports. It also changes the network: `add=n3 to=n1` \
                     adds a node, `remove=n0` removes one, `link=n0 to=n2` connects two nodes, \
                     and `unlink=n0 to=n2` disconnects them. `rumor=hello from=n0` spreads a \
                     rumor, and `heal=true` ends all faults. Where `mining_mine` doesn't work, \
                     `mine=3 node=n0` still mines blocks.";
const LINK: &str = "Slows down or cuts a node's links, in both directions. In a JSON array, the \
                    parameters start with `from`, `to`, `change` and `seconds`.";
const MISBEHAVE: &str = "\
Makes an honest node break the rules. This is listed and undone like a fault. When it ends, its \
                         peers lift their bans and reset its reputation.";
const REORG: &str = "Replaces a node's last blocks with a longer branch of empty ones. Returns \
                     once the branch is stored.";

pub(super) fn add(methods: &mut Registry) {
    methods.add("lab_faults", Read, "Lists a cluster's active faults.", faults);
    methods.add("lab_link", Write, LINK, link);
    methods.mark_last(CLUSTER);
    methods.add(
        "lab_partition",
        Write,
        "Cuts all links between some nodes and the rest.",
        partition,
    );
    methods.mark_last(CLUSTER);
    methods.add("lab_kill", Write, "Kills a node, as `kill -9` would.", kill);
    methods.mark_last(CLUSTER);
    methods.show_node_in_example();
    methods.add(
        "lab_restart",
        Write,
        "Starts a node that's down, or restarts a running one.",
        restart,
    );
    methods.mark_last(CLUSTER);
    methods.show_node_in_example();
    methods.add("lab_fault", Write, FAULT, fault);
    methods.mark_last(CLUSTER);
    methods.add("lab_misbehave", Write, MISBEHAVE, misbehave);
    methods.mark_last(CLUSTER);
    methods.show_node_in_example();
    methods.add("lab_undo", Write, "Undoes a fault.", undo);
    methods.mark_last(CLUSTER);
    methods.add_direct("lab_reorg", Write, REORG, reorg);
    methods.add(
        "lab_snapshot",
        Write,
        "Saves every node's chain in memory, as a numbered snapshot.",
        snapshot,
    );
    methods.mark_last(IN_MEMORY);
    methods.add("lab_revert", Write, "Restarts every node with its chain from a snapshot.", revert);
    methods.mark_last(IN_MEMORY);
}

impl<P> Call<P> {
    fn index(&self, name: &str) -> Result<u32, RpcError> {
        find_node(&self.server.run.snapshot(), name).map(|node| node.index)
    }
}

/// An active fault.
#[derive(Clone, Serialize, JsonSchema)]
struct FaultInfo {
    /// The fault's number, for `lab_undo`.
    number: u32,
    description: String,
    /// Seconds until the fault ends, or `null` if it lasts until you undo it.
    seconds_left: Option<u64>,
}

async fn faults(call: Call<NoParameters>) -> Result<Vec<FaultInfo>, RpcError> {
    let snapshot = call.server.run.snapshot();
    let info = |fault: &FaultLine| FaultInfo {
        number: fault.number,
        description: fault.text.clone(),
        seconds_left: fault
            .until
            .map(|until| until.saturating_sub(snapshot.clock.elapsed).as_secs()),
    };
    Ok(snapshot.faults.iter().map(info).collect())
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct LinkParameters {
    /// The node at one end of the link.
    #[schemars(extend("examples" = ["n0"]))]
    from: String,
    /// The node at the other end. By default, all of `from`'s links change.
    #[schemars(extend("examples" = ["n1"]))]
    to: Option<String>,
    /// One of `{"latency_ms": 200}`, `{"loss_percent": 5}`, `{"bandwidth": 50000}` (bytes per
    /// second) or `{"cut": true}`.
    #[schemars(extend("examples" = [{ "latency_ms": 200 }]))]
    change: Change,
    /// How long the change lasts. By default, until you undo it.
    #[schemars(extend("examples" = [30]))]
    seconds: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "snake_case")]
enum Change {
    /// One-way delay in milliseconds.
    LatencyMs(u64),
    /// Lost packets in percent.
    LossPercent(f64),
    /// Bytes per second.
    Bandwidth(u64),
    /// Cuts the link, so that nothing passes.
    Cut(bool),
}

/// Converts a packet loss from percent to parts per million.
fn loss(percent: f64) -> Result<u32, RpcError> {
    // Adding zero removes the sign of -0.0.
    let parts = parse_share(&format!("{}%", percent + 0.0));
    parts.ok_or_else(|| RpcError::Parameters(format!("loss_percent is {percent}, not 0 to 100")))
}

async fn link(call: Call<LinkParameters>) -> Result<String, RpcError> {
    let LinkParameters { from, to, change, seconds } = &call.parameters;
    let change = match change {
        Change::LatencyMs(millis) => LinkChange::latency(Duration::from_millis(*millis)),
        Change::LossPercent(percent) => LinkChange::loss(loss(*percent)?),
        Change::Bandwidth(bytes) => LinkChange::bandwidth((*bytes).max(1)),
        Change::Cut(true) => LinkChange::cut(),
        Change::Cut(false) => {
            return Err(RpcError::Parameters(
                "cut: false changes nothing: use lab_undo".to_owned(),
            ));
        }
    };
    let from = call.index(from)?;
    let to = to.as_ref().map(|name| call.index(name)).transpose()?;
    call.run(HostCommand::inject(Fault::link(from, to, change), seconds.map(Duration::from_secs)))
        .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Partition {
    /// The nodes on one side of the partition.
    #[schemars(extend("examples" = [["n0", "n1"]]))]
    nodes: Vec<String>,
    /// How long the partition lasts. By default, until you undo it.
    #[schemars(extend("examples" = [30]))]
    seconds: Option<u64>,
}

async fn partition(call: Call<Partition>) -> Result<String, RpcError> {
    let group =
        call.parameters.nodes.iter().map(|name| call.index(name)).collect::<Result<Vec<_>, _>>()?;
    if group.is_empty() {
        return Err(RpcError::Parameters("nodes is empty: name the nodes on one side".to_owned()));
    }
    call.run(HostCommand::inject(
        Fault::separate(group),
        call.parameters.seconds.map(Duration::from_secs),
    ))
    .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Kill {
    /// How long until the node restarts. By default, it stays down.
    #[schemars(extend("examples" = [10]))]
    seconds: Option<u64>,
}

async fn kill(call: Call<Kill>) -> Result<String, RpcError> {
    let node = call.node()?.index;
    call.run(HostCommand::inject(
        Fault::Kill(node.into()),
        call.parameters.seconds.map(Duration::from_secs),
    ))
    .await
}

async fn restart(call: Call<NoParameters>) -> Result<String, RpcError> {
    call.run(HostCommand::inject(Fault::Restart(call.node()?.index.into()), None)).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Misbehave {
    /// `spam`, `invalid-blocks` or `forged-payments`, which is also called `invalid-transactions`.
    #[schemars(extend("examples" = ["spam"]))]
    how: Misconduct,
    /// How long the misbehavior lasts, up to 3600. Defaults to 30.
    #[schemars(extend("examples" = [20]))]
    seconds: Option<u64>,
}

async fn misbehave(call: Call<Misbehave>) -> Result<String, RpcError> {
    let duration = call.parameters.seconds.map_or(DEFAULT_MISCONDUCT, Duration::from_secs);
    let fault = Fault::Misbehave { node: call.node()?.index, behavior: call.parameters.how };
    call.run(HostCommand::inject(fault, Some(duration))).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AnyFault {
    /// The whole fault in one string, as words (`kill=n1 for=20s`) or as in a preset
    /// (`kill = "n1", for = "20s"`).
    #[schemars(extend("examples" = ["kill=n1 for=20s"]))]
    fault: String,
}

async fn fault(call: Call<AnyFault>) -> Result<String, RpcError> {
    let snapshot = call.server.run.snapshot();
    let text = &call.parameters.fault;
    let nodes = snapshot.next_index();

    // Try the text unchanged before replacing node names, because a name may look like any other
    // value.
    let index_of = |name: &str| find_node(&snapshot, name).ok().map(|node| node.index);
    let fault = read_fault(text, nodes)
        .or_else(|_| read_fault(&with_numbered_nodes(text, &index_of), nodes));
    call.run(HostCommand::Fault(fault.map_err(RpcError::Parameters)?)).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Undo {
    /// The fault's number in `lab_faults`. Defaults to the latest.
    fault: Option<u32>,
}

async fn undo(call: Call<Undo>) -> Result<String, RpcError> {
    call.run(HostCommand::Undo(UndoTarget::Fault(call.parameters.fault))).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Depth {
    /// Number of blocks to replace, up to 50.
    #[schemars(extend("examples" = [2]))]
    depth: u64,
}

async fn reorg(call: Call<Depth>) -> Result<String, RpcError> {
    call.check_controls_mining()?;

    let client = call.client()?;
    let depth = call.parameters.depth;

    call.turn.await_runner().await;
    let on_change = || call.omit("the reorgs that were made on request");
    let request = rumormill_scenario::run::reorg(&client, depth, on_change);
    call.turn.hand_over(request).await.map_err(RpcError::Rejected)
}

async fn snapshot(call: Call<NoParameters>) -> Result<String, RpcError> {
    call.run(HostCommand::Run(RunRequest::SaveChains)).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SnapshotNumber {
    /// The snapshot's number. Defaults to the latest.
    snapshot: Option<usize>,
}

async fn revert(call: Call<SnapshotNumber>) -> Result<String, RpcError> {
    call.run(HostCommand::Run(RunRequest::RestoreChains(call.parameters.snapshot))).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_is_converted_exactly() {
        let parts = |percent| loss(percent).ok();
        assert_eq!(
            [0.57, 100.0, -0.0, -0.1, 100.1].map(parts),
            [Some(5_700), Some(1_000_000), Some(0), None, None]
        );
    }
}
