//! `node_`, `mining_` and `sync_`: what a node is doing.

use super::Access::{Read, Write};
use super::{Call, NoParameters, Registry, RpcError};
use crate::rpc::examples;
use crate::rpc::limits::{MINED_BLOCKS, MINING_TIMEOUT};
use rumormill_node::net::{NodeClient, node_time};
use rumormill_node::proto::{Command, Mining, State};
use rumormill_scenario::limits::{DEFAULT_FEE, MAX_TRIES};
use rumormill_scenario::preset::Fault;
use rumormill_scenario::run::CommandRequest;
use rumormill_scenario::state::control::{HostCommand, NodeRequest};
use rumormill_scenario::state::diagnosis::{self, Assessment};
use rumormill_scenario::state::model::{NodeSnapshot, NodeState, Severity, Snapshot, SyncPhase};
use rumormill_scenario::values::format;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) fn add(methods: &mut Registry) {
    methods.add("node_list", Read, "Lists this server's nodes.", list);
    methods.add("node_status", Read, "Sums up a node's chain, peers and problems.", status);
    methods.add_in_process(
        "node_pay",
        Write,
        "Makes a payment from the node's own account, and returns its id.",
        pay,
    );
    methods.add(
        "node_set_log_level",
        Write,
        "Changes the log file's level until the node stops. A cluster without a dashboard has no \
         log file.",
        set_log_level,
    );
    methods.add("sync_status", Read, "Shows how far the node has synced.", sync);
    methods.add_in_process(
        "sync_pause",
        Write,
        "Stops requesting headers and blocks until you call `sync_resume`.",
        pause_sync,
    );
    methods.add_in_process("sync_resume", Write, "Resumes a paused sync.", resume_sync);
    methods.add("mining_status", Read, "Shows whether the node is mining, and how fast.", mining);
    methods.add_in_process(
        "mining_start",
        Write,
        "Starts mining, or changes the hash rate.",
        start_mining,
    );
    methods.add_in_process("mining_stop", Write, "Stops mining.", stop_mining);
    methods.add_direct(
        "mining_mine",
        Write,
        "Mines blocks now, even if the node isn't a miner, and returns their ids once they're \
         stored. The chain must use proof of work. With a block time above 5 s, it mines only a \
         few at once, because more would raise the difficulty.",
        mine,
    );
}

/// One of this server's nodes.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub(crate) struct NodeSummary {
    /// The node's name, which you can pass as `node`.
    pub name: String,
    /// The node's id, 64 hexadecimal digits.
    pub id: String,
    /// `starting`, `ok`, `syncing`, `lagging` or `down`.
    pub state: String,
    pub height: u64,
    peers: usize,
    /// Where the node listens for peers.
    pub address: String,
    /// The node's condition as the dashboard words it, such as "in sync", "alone" or "bad links".
    pub condition: String,
    /// Whether the cluster has started without this node, which has yet to join.
    pub joins_later: bool,
    /// Why the node is unusable: it couldn't start, its store is failing, or its clock is behind
    /// the chain.
    pub failure: Option<String>,
}

async fn list(call: Call<NoParameters>) -> Result<Vec<NodeSummary>, RpcError> {
    let snapshot = call.server.run.snapshot();
    let assessment = &snapshot.assessment;
    let line = |node: &NodeSnapshot| NodeSummary {
        name: node.stable_name().to_owned(),
        id: node.id.clone(),
        state: node.state.into_str().to_owned(),
        height: node.height,
        peers: ready_peers(node),
        address: node.address.clone(),
        condition: assessment.condition(node).word().to_owned(),
        joins_later: node.state == NodeState::Starting && call.server.run.is_late(node.index),
        failure: diagnosis::disabling_failure(node).map(str::to_owned),
    };
    Ok(snapshot.nodes.iter().map(line).collect())
}

fn ready_peers(node: &NodeSnapshot) -> usize {
    node.peers.iter().filter(|peer| peer.is_ready).count()
}

/// A summary of a node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct NodeStatus {
    pub name: String,
    /// The node's id, 64 hexadecimal digits. This is also its account.
    pub id: String,
    /// The program and its version.
    pub agent: String,
    /// The address that the node listens on.
    pub address: String,
    /// Whether others can dial the node: `reachable`, `behind-router`, `unknown`, `blocked` or
    /// `wrong-family`. A blocked node has no router to blame, and one in the wrong family listens
    /// on IPv4 while its peers use IPv6, or the reverse.
    pub reachability: String,
    /// The address at which a peer reached the node, or else the one that a peer sees it connect
    /// from.
    pub external_address: Option<String>,
    /// Connected peers that the node has reached by hole punching.
    pub punched_peers: usize,
    /// `starting`, `ok`, `syncing`, `lagging` or `down`.
    pub state: String,
    /// Whether nothing is wrong with the node or the network around it. A node is unhealthy while
    /// one of its parts is failing, it keeps crashing, it can't connect to any peer, a link keeps
    /// dropping, or the next block is long overdue. A ban, a peer's recent loss of reputation and a
    /// recently reversed payment count too. Reorgs, invalid blocks and rejected transactions don't,
    /// and neither do problems with `rpc-port`, `open-files` or `configuration`.
    pub healthy: bool,
    /// The health in words.
    pub health: String,
    /// Height of the tip.
    pub height: u64,
    /// Id of the tip.
    pub tip: String,
    /// Seconds since the tip changed.
    pub tip_age: u64,
    /// Age of the tip's block in seconds. It differs from `tip_age` after a start or a
    /// synchronization.
    pub block_age: Option<u64>,
    /// What the dashboard calls the node: its name, or else its port.
    pub label: String,
    pub sync: SyncStatus,
    /// Connected peers.
    pub peers: usize,
    /// The names that the connected peers claim, or else their addresses.
    pub peer_labels: Vec<String>,
    /// The maximum number of peers.
    pub max_peers: u32,
    /// Banned peers and IP addresses.
    pub bans: usize,
    /// Transactions in the mempool.
    pub mempool: u64,
    /// The node's balance, in hundredths of a coin.
    pub balance: u64,
    /// The hash rate, if the node mines. On a chain without proof of work: the entries of its plot,
    /// or its weight.
    pub mining: Option<u64>,
    /// The upload rate that the node has measured, in bytes per second. It's `null` until the
    /// node's traffic has met a limit outside the program.
    pub uplink_rate: Option<u64>,
    /// Whether the node is sending about as much as that rate allows. This doesn't affect its
    /// health.
    #[serde(default)]
    pub uplink_full: bool,
    /// What's wrong, worst first. Warnings stay listed for five minutes, because a script may look
    /// only now and then.
    pub problems: Vec<String>,
    /// Height of the last block that a custom protocol has made final, if there is one.
    pub final_height: Option<u64>,
    /// The node's condition as the dashboard words it, such as "in sync", "alone" or "bad links".
    pub condition: String,
}

/// The progress of a sync.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct SyncStatus {
    /// `idle` (no peers), `searching`, `headers`, `state`, `blocks`, `validating`, `synced` or
    /// `paused`.
    pub phase: String,
    /// Height of the tip.
    pub height: u64,
    /// Height of the best known header.
    pub headers: u64,
    /// Height to reach. Until a new node first catches up, this is the lowest height that its peers
    /// report.
    pub target: u64,
    pub percent: u64,
    /// The speed of the sync, or 0 if it's unknown: before two batches of blocks have arrived, and
    /// while none arrive.
    pub blocks_per_second: f64,
    /// Estimated seconds until the target is reached, once the speed is steady.
    pub seconds_left: Option<u64>,
    /// Whether the peers have dropped the blocks that the node needs next. `problems` says what
    /// helps.
    pub stalled: bool,
    /// `in-sync`, `downloading`, `stalled`, `behind`, `alone`, `cannot-follow`, `paused` or
    /// `not-running`.
    ///
    /// A new node isn't `in-sync` while all its peers report more work than it has, but it still
    /// mines, in case they lie. Once it has caught up, only verified headers change the status. A
    /// download is `stalled` after 10 s without progress. If peers send headers but withhold the
    /// blocks for 4 s, the node stops waiting, provided that at least as many other peers aren't
    /// ahead of it.
    pub status: String,
    /// The status in words, as in the dashboard's header.
    pub summary: String,
    /// Blocks that the node is known to lack.
    pub missing: u64,
    /// Why the node can't follow its peers: `clock` or `final-block`. With `clock`, their blocks
    /// are over two minutes ahead of the node's clock, so correct whichever clock is wrong. With
    /// `final-block`, their chain lacks a block that the node has made final. If the peers are
    /// right, stop the node and run `rumormill store clear-finality`.
    pub cause: Option<String>,
}

impl SyncStatus {
    fn of(snapshot: &Snapshot, node: &NodeSnapshot) -> Self {
        let sync = &node.sync;
        let phase = node.sync.phase;
        let target =
            if phase == SyncPhase::Synced { node.height } else { sync.target.max(node.height) };
        // While the node waits for the first headers, the target is unknown.
        let is_unknown =
            matches!(phase, SyncPhase::Discovering | SyncPhase::Headers) && target == node.height;
        let phase = format::phase(phase);
        Self {
            phase: phase.to_owned(),
            height: node.height,
            headers: sync.headers.max(node.height),
            target,
            percent: if is_unknown {
                0
            } else {
                rumormill_scenario::values::format::percent(node.height, target.max(1)).min(100)
            },
            blocks_per_second: sync.blocks_per_second,
            seconds_left: sync.eta.map(|eta| eta.as_secs()),
            stalled: node.sync_failure().is_some(),
            status: node.sync_status().into_str().to_owned(),
            summary: diagnosis::describe_sync(snapshot, node),
            missing: node.missing_blocks(),
            cause: sync.obstacle.map(|obstacle| <&str>::from(obstacle).to_owned()),
        }
    }
}

async fn status(call: Call<NoParameters>) -> Result<NodeStatus, RpcError> {
    let snapshot = call.server.run.snapshot();
    let assessment = &snapshot.assessment;
    Ok(node_status(&snapshot, assessment, call.find_node(&snapshot)?))
}

fn node_status(snapshot: &Snapshot, assessment: &Assessment, node: &NodeSnapshot) -> NodeStatus {
    let (severity, health) = assessment.health.clone();
    let state: &str = node.state.into();
    NodeStatus {
        name: node.stable_name().to_owned(),
        id: node.id.clone(),
        agent: concat!("rumormill/", env!("CARGO_PKG_VERSION")).to_owned(),
        address: node.address.clone(),
        final_height: node.final_height,
        condition: assessment.condition(node).word().to_owned(),
        reachability: node.reachability.name().to_owned(),
        external_address: node.reachability.address().map(|address| address.to_string()),
        punched_peers: node.peers.iter().filter(|peer| peer.is_ready && peer.is_punched).count(),
        state: state.to_owned(),
        healthy: severity.is_none_or(|severity| severity < Severity::Warning),
        health,
        height: node.height,
        tip: node.tip.clone(),
        block_age: node.blocks.first().map(|block| block.age_at(snapshot.clock.elapsed).as_secs()),
        label: node.name.clone(),
        tip_age: snapshot.clock.elapsed.saturating_sub(node.tip_since).as_secs(),
        sync: SyncStatus::of(snapshot, node),
        peers: ready_peers(node),
        peer_labels: node
            .peers
            .iter()
            .filter(|peer| peer.is_ready)
            .map(|peer| peer.name.clone())
            .collect(),
        max_peers: node.max_peers,
        bans: node.ban_count() as usize,
        mempool: node.mempool.0,
        balance: node.balance,
        mining: node.mining.map(|mining| mining.tries_per_second),
        uplink_rate: node.uplink.map(|uplink| uplink.rate),
        uplink_full: node.uplink.is_some_and(|uplink| uplink.is_full),
        problems: snapshot.problems.iter().map(|problem| problem.text.clone()).collect(),
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewPayment {
    /// The recipient's account, or a node of the same cluster.
    #[schemars(extend("examples" = [examples::ID]))]
    to: String,
    /// The amount, in hundredths of a coin.
    #[schemars(extend("examples" = [250]))]
    amount: u64,
    /// The miner's fee, in hundredths of a coin. Defaults to 1.
    fee: Option<u64>,
    /// The nonce of a pending payment to replace. An amount of 0 cancels that payment.
    replaces: Option<u64>,
}

async fn pay(call: Call<NewPayment>) -> Result<String, RpcError> {
    // A cluster without clients is refused before any mistake in the parameters.
    call.any_client()?;
    let NewPayment { amount, fee, replaces, .. } = call.parameters;
    let to = call.recipient(&call.parameters.to).await?;
    let fee = fee.unwrap_or(DEFAULT_FEE);

    if let Some(nonce) = replaces {
        let replace = async move |client: NodeClient| {
            Ok(client.replace_transfer(to, amount, fee, nonce).await?.to_string())
        };
        return call.create(Command::ReplaceTransfer { to, amount, fee, nonce }, replace).await;
    }
    if amount == 0 {
        return Err(RpcError::Parameters(
            "amount is 0: the smallest one is 1, a hundredth of a coin".to_owned(),
        ));
    }

    let transfer =
        async move |client: NodeClient| Ok(client.transfer(to, amount, fee).await?.to_string());
    call.create(Command::Transfer { to, amount, fee }, transfer).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct LogLevel {
    /// `error`, `warn`, `info`, `debug` or `trace`, or a filter such as
    /// `info,rumormill_node::net=debug`.
    #[schemars(extend("examples" = ["debug"]))]
    level: String,
}

async fn set_log_level(call: Call<LogLevel>) -> Result<bool, RpcError> {
    let set = call
        .server
        .set_log_level
        .as_ref()
        .ok_or(RpcError::Unsupported("this run has no log file"))?;
    set(&call.parameters.level).map(|()| true).map_err(RpcError::Parameters)
}

async fn sync(call: Call<NoParameters>) -> Result<SyncStatus, RpcError> {
    let snapshot = call.server.run.snapshot();
    Ok(SyncStatus::of(&snapshot, call.find_node(&snapshot)?))
}

/// The miner.
#[derive(Clone, Serialize, JsonSchema)]
struct MiningStatus {
    /// The hash rate, or `null` if the node isn't mining.
    hashes_per_second: Option<u64>,
    /// Expected number of hashes for the next block.
    difficulty: Option<u64>,
    /// Mined blocks that became the tip.
    blocks: u64,
}

async fn pause_sync(call: Call<NoParameters>) -> Result<bool, RpcError> {
    call.execute(Command::PauseSync(true)).await?;
    Ok(true)
}

async fn resume_sync(call: Call<NoParameters>) -> Result<bool, RpcError> {
    call.execute(Command::PauseSync(false)).await?;
    Ok(true)
}

async fn mining(call: Call<NoParameters>) -> Result<MiningStatus, RpcError> {
    let node = call.node()?;
    Ok(MiningStatus {
        hashes_per_second: node.mining.map(|mining| mining.tries_per_second),
        difficulty: node.mining.map(|mining| mining.difficulty),
        blocks: node.blocks_mined,
    })
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Speed {
    /// The hash rate. Defaults to 2000.
    #[schemars(extend("examples" = [5_000]))]
    hashes_per_second: Option<u64>,
    /// Default to the hash rate that the node had last, instead of 2000.
    #[schemars(extend("x-after-node" = true))]
    resume: Option<bool>,
}

async fn start_mining(call: Call<Speed>) -> Result<bool, RpcError> {
    let Speed { hashes_per_second, resume } = call.parameters;
    if hashes_per_second.is_none() && resume == Some(true) {
        change_mining(&call, MiningChange::Resume).await?;
        return Ok(true);
    }

    let tries_per_second = hashes_per_second.unwrap_or(Mining::DEFAULT_TRIES);
    if tries_per_second == 0 {
        return Err(RpcError::Parameters(
            "hashes_per_second is 0: use mining_stop to stop mining".to_owned(),
        ));
    }
    if tries_per_second > MAX_TRIES {
        return Err(RpcError::Parameters(format!(
            "hashes_per_second is {tries_per_second}, the limit is {MAX_TRIES}"
        )));
    }
    change_mining(&call, MiningChange::Rate(tries_per_second)).await?;
    Ok(true)
}

async fn stop_mining(call: Call<NoParameters>) -> Result<bool, RpcError> {
    change_mining(&call, MiningChange::Stop).await?;
    Ok(true)
}

#[derive(Clone, Copy)]
enum MiningChange {
    Stop,
    /// Mine at the hash rate that the node had last.
    Resume,
    /// Mine at this many hashes per second.
    Rate(u64),
}

/// Stops or resumes mining on the node that the call is about, or sets its hash rate. A cluster
/// adds this to its list of active changes.
async fn change_mining<P>(call: &Call<P>, change: MiningChange) -> Result<(), RpcError> {
    call.check_controls_mining()?;

    // This query fails if the node is down. A cluster would accept the change for its next start.
    let last = call.any_client()?.query(State::last_mining).await?;

    if !call.is_in_cluster() {
        let mining = match change {
            MiningChange::Stop => None,
            MiningChange::Resume => Some(last),
            MiningChange::Rate(tries_per_second) => Some(Mining { tries_per_second }),
        };
        return call.execute(Command::Mine(mining)).await;
    }

    let node = call.node()?.index;
    let command = match change {
        MiningChange::Stop => HostCommand::Node(node, NodeRequest::Mining { is_on: false }),
        MiningChange::Resume => HostCommand::Node(node, NodeRequest::Mining { is_on: true }),
        MiningChange::Rate(rate) => HostCommand::inject(Fault::HashRate { rate, node }, None),
    };
    call.change_node(command).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Blocks {
    /// Number of blocks, up to 100. Defaults to 1.
    #[schemars(extend("examples" = [3]))]
    blocks: Option<u32>,
    /// Mine all requested blocks, even if that slows down the blocks after them.
    raise_difficulty: Option<bool>,
}

/// Handles `mining_mine`: mines the requested blocks, and returns their ids. Concurrent calls get
/// different blocks.
async fn mine(call: Call<Blocks>) -> Result<Vec<String>, RpcError> {
    call.check_controls_mining()?;

    let count = call.parameters.blocks.unwrap_or(1);
    if count > MINED_BLOCKS {
        return Err(RpcError::Parameters(format!(
            "blocks is {count}, the limit is {MINED_BLOCKS}"
        )));
    }
    let client = call.client()?;
    if !call.parameters.raise_difficulty.unwrap_or_default() {
        call.turn.await_runner().await;
        let possible =
            client.query(move |state: &State| state.blocks_at_once(count, node_time())).await?;
        if possible < count {
            return Err(RpcError::Rejected(format!(
                "{} at once would raise the difficulty, and delay the blocks after them. Possible \
                 now: {possible}, and more with time. Request fewer, or set `raise_difficulty` to \
                 true",
                format::plural(count.into(), "block", "blocks"),
            )));
        }
    }
    mine_one_by_one(count, |position| mine_next(&call, &client, position, count)).await
}

/// Mines the block at this position among the `blocks` of a call. A cluster takes them all as one
/// action, which begins with the first block.
async fn mine_next(
    call: &Call<Blocks>,
    client: &NodeClient,
    position: u32,
    blocks: u32,
) -> Result<String, RpcError> {
    if position > 0 {
        return mine_one(client.clone()).await;
    }
    let describe = |node, courier, reply| CommandRequest::for_blocks(node, blocks, courier, reply);
    call.create_by(describe, mine_one).await
}

/// Mines one block after the other. Each gets its own time limit, so a busy machine only makes the
/// call slower.
async fn mine_one_by_one<F>(
    count: u32,
    mine_one: impl Fn(u32) -> F,
) -> Result<Vec<String>, RpcError>
where
    F: Future<Output = Result<String, RpcError>>,
{
    let mut ids = Vec::new();
    for position in 0..count {
        let Ok(mined) = tokio::time::timeout(MINING_TIMEOUT, mine_one(position)).await else {
            return Err(RpcError::Rejected(format!(
                "block {} of {count} was not found within {} s: see `problems` in node_status",
                ids.len() + 1,
                MINING_TIMEOUT.as_secs(),
            )));
        };
        ids.push(mined?);
    }
    Ok(ids)
}

async fn mine_one(client: NodeClient) -> Result<String, RpcError> {
    Ok(client.mine_block().await?.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    async fn block_after(time: Duration) -> Result<String, RpcError> {
        tokio::time::sleep(time).await;
        Ok("id".to_owned())
    }

    #[tokio::test(start_paused = true)]
    async fn mining_goes_on_as_long_as_blocks_come() {
        let in_time = MINING_TIMEOUT - Duration::from_secs(1);
        let ids = mine_one_by_one(MINED_BLOCKS, |_| block_after(in_time)).await.unwrap();
        assert_eq!(ids.len(), MINED_BLOCKS as usize);

        let too_late = MINING_TIMEOUT + Duration::from_secs(1);
        let error = mine_one_by_one(3, |_| block_after(too_late)).await.unwrap_err().to_string();
        assert!(error.contains("block 1 of 3 was not found within 30 s"), "{error}");
    }
}
