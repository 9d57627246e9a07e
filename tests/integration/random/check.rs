//! Runs a scenario and checks what must hold in all of them.

use super::finality::{self, FinalBlocks};
use super::scenario::{GRACE, Scenario};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::proto::{Command, DisconnectReason, Event, EventSink, NodeEvent, State};
use rumormill_node::sim::Simulation;
use rumormill_node::store::SharedStore;
use rumormill_scenario::Backend;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{
    BackendAction, FaultScheduler, GeneratedPayments, NodeAction, NodeFactory, SimulationBackend,
    node_keys,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Interval at which the nodes' memory limits are checked.
const LIMIT_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Interval at which tips are compared at the end: shorter than the time between blocks.
const TIP_CHECK_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Violation {
    #[error("the honest nodes do not agree {GRACE:?} after the end: {0}")]
    NoAgreement(String),
    #[error("the honest nodes found no block within {GRACE:?} after the last fault")]
    NoGrowth,
    #[error("n{by} penalized n{peer}, which is honest: {reason}")]
    HonestPeerPenalized { by: u32, peer: u32, reason: String },
    #[error("n{node} exceeds a limit: {limit}")]
    LimitExceeded { node: u32, limit: String },
    #[error("the balances on n{node} at height {height} add up to {sum} instead of {expected}")]
    Supply { node: u32, height: u64, sum: u128, expected: u128 },
    #[error("the state of n{0} does not match the state root in its tip's header")]
    StateRoot(u32),
    #[error("n{0} does not run at the end")]
    NodeDown(u32),
    #[error("n{0} has dropped a final block")]
    FinalBlockDropped(u32),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Outcome {
    pub violations: Vec<Violation>,
    /// The lowest height of an honest node.
    pub height: u64,
    /// The deepest reorg on an honest node.
    pub max_reorg: u64,
    /// Bans of adversaries by honest nodes.
    pub bans: usize,
    /// How often honest nodes lowered the reputation of others, by reason. It must not lead to a
    /// ban or a disconnect.
    pub penalties: BTreeMap<String, usize>,
    pub trace_hash: Hash256,
    /// How often an honest node has moved to a shorter chain.
    pub retreats: usize,
}

/// Runs a scenario in the simulation.
pub(super) fn check(scenario: &Scenario) -> Outcome {
    let honest = scenario.honest_nodes();
    let events = Arc::new(Mutex::new(Vec::new()));
    let finals = Arc::new(Mutex::new(FinalBlocks::new(scenario)));
    let sink: EventSink = {
        let (events, finals, honest) = (Arc::clone(&events), Arc::clone(&finals), honest.clone());
        Arc::new(move |event| {
            if honest.contains(&event.node) {
                finals.lock().unwrap().on_event(&event);
            }
            let is_relevant = matches!(
                event.event,
                Event::Banned { .. }
                    | Event::Disconnected { .. }
                    | Event::Reputation { .. }
                    | Event::Reorg { .. }
            );
            if is_relevant && honest.contains(&event.node) {
                events.lock().unwrap().push(event);
            }
        })
    };
    let mut player = Player::new(scenario, sink);
    let mut violations = Vec::new();
    let mut time = Duration::ZERO;
    while time < scenario.duration {
        time = (time + LIMIT_CHECK_INTERVAL).min(scenario.duration);
        player.run_until(time);
        check_limits(player.simulation(), &honest, &mut violations);
        finals.lock().unwrap().compare(player.simulation());
    }
    violations.extend(check_agreement(&mut player, &honest, time));
    let mut finals = finals.lock().unwrap();
    finals.compare(player.simulation());
    violations.extend(finals.dropped.iter().copied().map(Violation::FinalBlockDropped));
    check_limits(player.simulation(), &honest, &mut violations);
    for index in &honest {
        match player.simulation().node(*index as usize) {
            Some(node) => check_ledger(*index, node, &mut violations),
            None => violations.push(Violation::NodeDown(*index)),
        }
    }
    let mut outcome = Outcome {
        violations,
        height: lowest_height(player.simulation(), &honest),
        max_reorg: 0,
        bans: 0,
        penalties: BTreeMap::new(),
        trace_hash: player.simulation().trace_hash(),
        retreats: finals.retreats,
    };
    let honest_ids =
        honest.iter().map(|node| (node_keys(scenario.seed, *node).node_id(), *node)).collect();
    events.lock().unwrap().iter().for_each(|event| check_event(event, &honest_ids, &mut outcome));
    outcome
}

/// After the last fault, the honest nodes must agree on a new block.
fn check_agreement(player: &mut Player, honest: &[u32], mut time: Duration) -> Option<Violation> {
    let height = lowest_height(player.simulation(), honest);
    let end = time + GRACE;
    loop {
        let simulation = player.simulation();
        let tips: BTreeSet<_> = honest
            .iter()
            .map(|node| {
                simulation
                    .node(*node as usize)
                    .map(|node| (node.ledger().tip().id, node.ledger().tip().height))
            })
            .collect();
        let is_agreed = tips.len() == 1;
        if is_agreed && tips.iter().flatten().any(|(_, tip)| *tip > height) {
            return None;
        }
        if time >= end {
            return Some(if is_agreed {
                Violation::NoGrowth
            } else {
                Violation::NoAgreement(describe_tips(simulation, honest))
            });
        }
        time = (time + TIP_CHECK_INTERVAL).min(end);
        player.run_until(time);
    }
}

fn check_event(event: &NodeEvent, honest: &BTreeMap<NodeId, u32>, outcome: &mut Outcome) {
    let (peer, reason) = match &event.event {
        Event::Reorg { depth, .. } => {
            outcome.max_reorg = outcome.max_reorg.max(*depth);
            return;
        }
        Event::Reputation { peer, delta, reason, .. } => {
            if *delta < 0 && honest.contains_key(peer) {
                *outcome.penalties.entry(reason.to_string()).or_default() += 1;
            }
            return;
        }
        Event::Banned { peer, reason, .. } => {
            outcome.bans += usize::from(!honest.contains_key(peer));
            (peer, reason.to_string())
        }
        Event::Disconnected {
            peer, reason: reason @ DisconnectReason::LowReputation(_), ..
        } => (peer, reason.to_string()),
        _ => return,
    };
    if let Some(peer) = honest.get(peer) {
        let violation = Violation::HonestPeerPenalized { by: event.node, peer: *peer, reason };
        if !outcome.violations.contains(&violation) {
            outcome.violations.push(violation);
        }
    }
}

/// Reports the first exceeded limit of each node.
fn check_limits(simulation: &Simulation, honest: &[u32], violations: &mut Vec<Violation>) {
    for index in honest {
        let is_reported = |known: &Violation| match known {
            Violation::LimitExceeded { node, .. } => node == index,
            _ => false,
        };
        if let Some(limit) = simulation.node(*index as usize).and_then(State::exceeded_limit)
            && !violations.iter().any(is_reported)
        {
            violations.push(Violation::LimitExceeded { node: *index, limit });
        }
    }
}

/// Coins come only from genesis and rewards, and the state matches its header.
fn check_ledger(index: u32, node: &State, violations: &mut Vec<Violation>) {
    let ledger = node.ledger();
    let tip = ledger.tip();
    let sum: u128 = ledger.state().iter().map(|(_, account)| u128::from(account.balance)).sum();
    let allocated: u128 =
        ledger.spec().allocation.iter().map(|(_, balance)| u128::from(*balance)).sum();
    let expected = allocated + u128::from(ledger.spec().reward) * u128::from(tip.height);
    if sum != expected {
        violations.push(Violation::Supply { node: index, height: tip.height, sum, expected });
    }
    if ledger.header(&tip.id).is_none_or(|header| header.state_root != ledger.state().root()) {
        violations.push(Violation::StateRoot(index));
    }
}

fn lowest_height(simulation: &Simulation, honest: &[u32]) -> u64 {
    let heights = honest
        .iter()
        .map(|node| simulation.node(*node as usize).map_or(0, |node| node.ledger().tip().height));
    heights.min().unwrap_or(0)
}

pub(super) fn describe_tips(simulation: &Simulation, honest: &[u32]) -> String {
    let tips = honest.iter().map(|index| match simulation.node(*index as usize) {
        Some(node) => {
            let (tip, headers) = (node.ledger().tip(), node.ledger().best_header().height);
            let peers = node.ready_peers().len();
            format!(
                "n{index} at {} {} (headers to {headers}, {peers} peers)",
                tip.height,
                tip.id.short()
            )
        }
        None => format!("n{index} down"),
    });
    tips.collect::<Vec<_>>().join(", ")
}

/// Runs a scenario as the preset that a failing seed prints, with the same fault scheduler. Between
/// steps, its nodes can be inspected.
pub(super) struct Player {
    backend: SimulationBackend,
    faults: FaultScheduler,
    generated: Arc<Mutex<GeneratedPayments>>,
}

impl Player {
    pub(super) fn new(scenario: &Scenario, events: EventSink) -> Self {
        let preset = scenario.to_preset();
        let mut factory = NodeFactory::new(&preset, None);
        if scenario.has_finality {
            factory.protocols = finality::protocols(scenario);
        }
        Self::of(&factory, events)
    }

    pub(super) fn of(factory: &NodeFactory, events: EventSink) -> Self {
        let mut backend = SimulationBackend::new(factory);
        let generated = Arc::new(Mutex::new(GeneratedPayments::default()));
        let remembered = Arc::clone(&generated);
        let ids = Arc::clone(&factory.ids);
        backend.set_events(Arc::new(move |event| {
            let is_own = |account| ids[event.node as usize].account() == account;
            remembered.lock().unwrap().on_event(&event, is_own);
            events(event);
        }));

        let faults = FaultScheduler::new(&Plan::new(&factory.preset));
        let mut player = Self { backend, faults, generated };
        player.faults.start();
        player.apply_actions();
        player
    }

    pub(super) fn simulation(&self) -> &Simulation {
        self.backend.simulation()
    }

    pub(super) fn simulation_mut(&mut self) -> &mut Simulation {
        self.backend.simulation_mut()
    }

    pub(super) fn store(&self, node: u32) -> &SharedStore {
        &self.backend.stores()[node as usize]
    }

    pub(super) fn stop_traffic(&mut self) {
        self.faults.begin_grace_period();
    }

    /// Runs until this time since the start.
    pub(super) fn run_until(&mut self, until: Duration) {
        while let Some(due) = self.faults.next_due().filter(|due| *due <= until) {
            self.simulate(due);
            self.faults.advance(due);
            self.apply_actions();
        }
        self.simulate(until);
    }

    /// Has a node carry out a command now, if it runs.
    pub(super) fn command(&mut self, node: u32, command: Command) {
        self.backend.control(node, NodeAction::Command(command)).expect("only a start can fail");
    }

    fn simulate(&mut self, until: Duration) {
        self.backend.run_until(until, &mut || true);
    }

    fn apply_actions(&mut self) {
        for action in std::mem::take(&mut self.faults.actions) {
            self.backend.apply(&action).expect("a node with a store in memory starts");
            if let BackendAction::Control(node, NodeAction::Start) = action {
                let commands = self.generated.lock().unwrap().restoring(node);
                for command in commands {
                    self.command(node, command);
                }
            }
        }
    }
}
