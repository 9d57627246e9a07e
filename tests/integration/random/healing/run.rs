//! Plays the faults of a trial while users pay, and then waits for its core to heal.

use super::history::StoredBlocks;
use super::promises::{Broken, Promises, state_of};
use super::trial::Trial;
use super::{disk, flood};
use crate::random::check::Player;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::limits::BODIES_AT_START;
use rumormill_node::chain::{BlockId, NodeId, PaymentStatus, Transfer, TxId};
use rumormill_node::proto::{Command, DisconnectReason, Event, NodeEvent, SyncPhase, Time};
use rumormill_node::store::Store;
use rumormill_scenario::run::NodeFactory;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

const STEP: Duration = Duration::from_secs(1);

/// Users pay, and all promises are checked, once in this many steps.
const STEPS_PER_ROUND: u32 = 5;

/// Returns how long the core took to heal.
pub(super) fn play(trial: &Trial) -> Result<Duration, Broken> {
    let mut run = Run::new(trial);
    while run.now < trial.duration {
        run.pay();
        run.advance()?;
        run.note_acknowledged();
    }

    run.player.stop_traffic();
    let mut promises =
        Promises::new(&run.player, trial, run.acknowledged.values().copied().collect());
    if trial.pauses_mining {
        let miners: Vec<_> =
            trial.core.clone().map(|node| (node, state_of(&run.player, node).mining())).collect();
        for (node, _) in &miners {
            run.player.command(*node, Command::Mine(None));
        }
        run.wait_for(&mut promises, Promises::check_chain)?;
        for (node, mining) in miners {
            run.player.command(node, Command::Mine(mining));
        }
    }
    run.wait_for(&mut promises, Promises::check_all)?;

    if trial.ends_with_flood {
        flood::check(run.player.simulation_mut(), trial.core.clone())?;
    }
    Ok(run.now - trial.duration)
}

struct Run<'a> {
    trial: &'a Trial,
    player: Player,
    events: Receiver<NodeEvent>,
    ids: Arc<[NodeId]>,
    rng: ChaCha8Rng,
    now: Duration,
    acknowledged: BTreeMap<TxId, (u32, Transfer)>,
    /// The block in which the node that acknowledged a payment last saw it.
    mined_in: BTreeMap<TxId, BlockId>,
    /// Acknowledged payments whose node has pruned their block.
    pruned: Vec<Transfer>,
    last_new_tip: Time,
    dropped_by_blocks: Vec<Transfer>,
    reads_fail: Arc<AtomicBool>,
    /// The sample of each node's stored blocks, by index.
    stored: Vec<StoredBlocks>,
    /// When the nodes that have begun to download a snapshot are interrupted.
    interruptions: BTreeMap<u32, Duration>,
}

impl<'a> Run<'a> {
    fn new(trial: &'a Trial) -> Self {
        let mut factory = NodeFactory::new(&trial.preset, None);
        let quirks = trial.quirks.clone();
        factory.adjust(move |node, plan| quirks[node as usize].configure(&mut plan.config));

        let (sender, events) = channel();
        let mut player = Player::of(&factory, Arc::new(move |event| sender.send(event).unwrap()));
        let simulation = player.simulation_mut();
        simulation.set_threads(1);
        simulation.set_event_filter(Arc::new(|event| {
            matches!(
                event.event,
                Event::Banned { .. }
                    | Event::Disconnected { .. }
                    | Event::Reputation { delta: ..0, .. }
                    | Event::Reorg { .. }
                    | Event::TipChanged { .. }
                    | Event::Sync { phase: SyncPhase::State, .. }
                    | Event::Payment { status: PaymentStatus::Dropped, .. }
            )
        }));
        for (node, quirks) in trial.quirks.iter().enumerate() {
            simulation.set_disk_latency(node, quirks.disk_latency);
        }

        let reads_fail = Arc::new(AtomicBool::new(false));
        for (node, quirks) in (0..).zip(&trial.quirks) {
            if quirks.has_failing_reads {
                disk::make_unreliable(player.store(node), Arc::clone(&reads_fail));
            }
        }

        let rng = ChaCha8Rng::seed_from_u64(trial.preset.seed);
        Self {
            trial,
            player,
            events,
            ids: factory.ids,
            rng,
            now: Duration::ZERO,
            acknowledged: BTreeMap::new(),
            mined_in: BTreeMap::new(),
            pruned: Vec::new(),
            last_new_tip: Time::default(),
            dropped_by_blocks: Vec::new(),
            reads_fail,
            stored: vec![StoredBlocks::default(); trial.quirks.len()],
            interruptions: BTreeMap::new(),
        }
    }

    /// Has a user pay a little. Now and then, a node spends nearly all that it has instead, which
    /// depends on its latest blocks.
    fn pay(&mut self) {
        let node = self.rng.random_range(self.trial.core.clone());
        let to = self.ids[self.rng.random_range(0..self.ids.len())].account();
        let Some(state) = self.player.simulation().node(node as usize) else { return };
        let balance = state.ledger().state().get(&state.id().account()).unwrap_or_default().balance;

        let command = if self.rng.random_ratio(1, 20) {
            Command::SampleTransfer { to, amount: balance - balance / 20, fee: 1 }
        } else {
            Command::Transfer { to, amount: 1, fee: 1 }
        };
        self.player.command(node, command);
    }

    /// Notes the users' payments that nodes have stored, which is when they acknowledge them.
    fn note_acknowledged(&mut self) {
        for node in self.trial.core.clone() {
            let Some(stored) = self.player.store(node).clone().load_without_headers().unwrap()
            else {
                continue;
            };
            for (id, payment) in
                stored.payments.payments.iter().filter(|(_, payment)| payment.is_kept)
            {
                self.acknowledged.insert(*id, (node, payment.transaction.transfer));
                if let PaymentStatus::Confirmed { block, .. } = payment.status {
                    self.mined_in.insert(*id, block);
                }
            }
        }
    }

    /// Notes the acknowledged payments whose block has been pruned. Only a block of the main chain
    /// counts: once a block is dropped, its node has to return the payments first.
    fn note_pruned(&mut self) {
        for (id, block) in &self.mined_in {
            let (node, transfer) = self.acknowledged[id];
            let Some(state) = self.player.simulation().node(node as usize) else { continue };
            let ledger = state.ledger();

            let is_on_main = ledger
                .header(block)
                .is_some_and(|header| ledger.at_height(header.height) == Some(*block));
            if is_on_main && !ledger.has_body(block) && !self.pruned.contains(&transfer) {
                self.pruned.push(transfer);
            }
        }
    }

    fn wait_for(
        &mut self,
        promises: &mut Promises,
        check: fn(&Promises, &Player) -> Result<(), Broken>,
    ) -> Result<(), Broken> {
        loop {
            self.advance()?;
            promises.excuse(&self.dropped_by_blocks);
            promises.excuse_pruned(&self.pruned);
            let result = check(promises, &self.player);

            if result.is_ok() || self.now >= self.trial.duration + self.trial.healing_time() {
                return result;
            }
        }
    }

    /// Runs for one round.
    fn advance(&mut self) -> Result<(), Broken> {
        for _ in 0..STEPS_PER_ROUND {
            self.update_deafness();
            self.reads_fail
                .store(self.trial.failing_reads().contains(&self.now), Ordering::Relaxed);
            self.now += STEP;
            self.player.run_until(self.now);
            if self.trial.has_pruning {
                self.note_pruned();
            }
            while let Ok(event) = self.events.try_recv() {
                self.on_event(event)?;
            }
            self.interrupt_jumps();
        }

        for node in self.trial.core.clone() {
            let prunes = self.trial.quirks[node as usize].prunes;
            self.stored[node as usize].check(&self.player, node, prunes)?;
            if let Some(limit) = self
                .player
                .simulation()
                .node(node as usize)
                .and_then(|state| state.exceeded_limit())
            {
                return Err(Broken::Limit { node, limit });
            }
        }
        Ok(())
    }

    fn update_deafness(&mut self) {
        for (node, quirks) in (0..).zip(&self.trial.quirks) {
            if self.now == self.trial.duration {
                self.player.command(node, Command::Ignore(BTreeSet::new()));
            } else if self.now + quirks.deafness == self.trial.duration {
                self.player.command(node, Command::Ignore(self.ids.iter().copied().collect()));
            }
        }
    }

    fn on_event(&mut self, NodeEvent { at, node, event }: NodeEvent) -> Result<(), Broken> {
        match event {
            Event::Banned { reason, .. } => Err(Broken::Ban { node, reason: reason.to_string() }),
            Event::Disconnected { reason: reason @ DisconnectReason::LowReputation(_), .. } => {
                Err(Broken::Ban { node, reason: reason.to_string() })
            }
            Event::Reputation { peer, reason, delta: ..0, .. } => {
                let peer = self.ids.iter().position(|id| *id == peer).unwrap() as u32;
                if self.trial.has_fault_between([node, peer], self.now) {
                    return Ok(());
                }
                Err(Broken::Penalty { at: self.now, node, peer, reason: reason.to_string() })
            }
            Event::TipChanged { .. } => {
                self.last_new_tip = at;
                Ok(())
            }
            Event::Reorg { depth, .. } => {
                if depth > BODIES_AT_START {
                    self.on_deep_reorg(node);
                }
                Ok(())
            }
            Event::Sync { phase: SyncPhase::State, .. } => {
                if let Some(interruption) = self.trial.quirks[node as usize].after_jump {
                    self.interruptions.entry(node).or_insert(self.now + interruption.delay);
                }
                Ok(())
            }
            Event::Payment { transfer, .. } if at == self.last_new_tip => {
                self.dropped_by_blocks.push(transfer);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn on_deep_reorg(&mut self, node: u32) {
        if self.trial.quirks[node as usize].stops_after_reorg {
            self.restart(node, false);
        }
    }

    fn interrupt_jumps(&mut self) {
        let now = self.now;
        let due: Vec<_> = self.interruptions.extract_if(.., |_, at| *at <= now).collect();
        for (node, _) in due {
            let interruption = self.trial.quirks[node as usize].after_jump.unwrap();
            self.restart(node, interruption.is_kill);
        }
    }

    /// Ends a running node and starts it again, unless the time for faults is over.
    fn restart(&mut self, node: u32, is_kill: bool) {
        let index = node as usize;
        let simulation = self.player.simulation_mut();
        if self.now >= self.trial.duration || simulation.node(index).is_none() {
            return;
        }

        if is_kill {
            simulation.kill(index);
        } else {
            simulation.command(index, Command::Shutdown);
            simulation.run_for(Duration::from_millis(1));
        }
        simulation.restart(index).unwrap();
    }
}
