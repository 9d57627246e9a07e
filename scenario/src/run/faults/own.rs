//! Faults that users inject into their own single node. Its peers run elsewhere, so they can't be
//! slowed down, and grant no pardons.
//!
//! The list in `in_force` numbers, expires and undoes the entries. This file says which faults a
//! single node can have, and what the entries mean for it.

use super::in_force::{BannedPeer, Effect, Entry, InForce, MinerSetting, describe_undo};
use crate::limits::MAX_MISCONDUCT;
use crate::preset::{Fault, Misconduct, TimedFault};
use crate::run::adversary::switch;
use crate::state::RunEvent;
use crate::state::control::{
    Answer, Capability, CommandEffect, Host, NodeRequest, Receipt, Refusal, UndoTarget, Undoable,
};
use crate::state::model::{FaultKind, FaultLine, Snapshot};
use crate::values::NameTable;
use rumormill_node::chain::KeyPair;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{BehaviorWrapper, Event, Order};
use std::collections::BTreeSet;
use std::time::Duration;

/// The index that a single node has on its own dashboard.
const NODE: u32 = 0;
/// How long a node keeps misbehaving after its first ban, so that its other peers get to ban it
/// too. The misbehavior has to end before the first ban does, because each further ban is much
/// longer.
const AFTER_BAN: Duration = Duration::from_secs(3);

/// The faults and changes of a single node. All times are those of the node's snapshots.
pub struct OwnFaults {
    in_force: InForce,
    host: Host,
    names: NameTable,
    /// The queue of events that tell the dashboard what has changed, which the caller drains.
    pub news: Vec<RunEvent>,
    /// The queue of requests that the node has to carry out because a change was undone, which the
    /// caller drains.
    pub requests: Vec<NodeRequest>,
    /// The numbers of the practice peers whose addition the user has undone, for the caller to
    /// drain and stop.
    pub removed_peers: Vec<u32>,
    /// Whether the user has undone the latest start or stop of the automatic payments. The caller
    /// then switches them back, and resets this.
    pub reverts_payments: bool,
}

impl OwnFaults {
    /// Creates an empty list of faults for a single node. `name` is what the answers call the node.
    pub fn new(host: Host, name: &str) -> Self {
        let names = [(NODE, name.to_owned())].into_iter().collect();
        Self {
            in_force: InForce::default(),
            host,
            names,
            news: Vec::new(),
            requests: Vec::new(),
            removed_peers: Vec::new(),
            reverts_payments: false,
        }
    }

    /// Returns the wrapper that a node must be started with so that it can later be told to
    /// misbehave.
    pub fn behavior(keys: KeyPair) -> BehaviorWrapper {
        let seed = rumormill_node::util::id_prefix(&keys.node_id().0);
        switch::persistent_wrapper(keys, seed)
    }

    /// Begins a fault of the node at the user's request, or ends all of them.
    ///
    /// # Errors
    /// Why nothing has changed.
    pub fn perform(&mut self, at: Duration, fault: &TimedFault) -> Answer {
        match fault.kind {
            Fault::Heal(true) => {
                self.in_force.check_heal()?;
                let ended = self.in_force.remove_all_faults();
                self.end(&ended);
                Ok(describe_undo(&ended))
            }
            Fault::Misbehave { behavior, .. } => {
                self.misbehave(at, behavior, fault.duration.unwrap_or(Duration::MAX))
            }
            _ => self.inject(at, fault.clone()),
        }
    }

    /// Undoes a fault or change of the node.
    ///
    /// # Errors
    /// Why nothing has changed.
    pub fn undo(&mut self, target: UndoTarget) -> Answer {
        let id = self.in_force.find(target, &self.names)?.id;
        let ended = Vec::from_iter(self.in_force.remove_by_id(id));
        self.end(&ended);
        Ok(describe_undo(&ended))
    }

    fn inject(&mut self, at: Duration, mut fault: TimedFault) -> Answer {
        // The values are capped first, so that the text names those that apply.
        fault.cap();
        let (kind, text) = match &fault.kind {
            Fault::Link { change, .. } if change.cut.is_none() => {
                (fault.kind.clone(), change.to_string())
            }
            Fault::Partition { .. } if self.is_offline() => {
                return Err(Refusal::Needless("you are offline already".to_owned()));
            }
            Fault::Partition { .. } => (Fault::separate([NODE]), "offline".to_owned()),
            Fault::Link { .. } | Fault::Pause(_) => {
                return Err(self.host.refusal(Capability::NetworkFaults));
            }
            _ => return Err(self.host.refusal(Capability::ClusterFaults)),
        };
        self.begin(
            at,
            Effect::Fault { kind, released: BTreeSet::new() },
            text,
            fault.duration.unwrap_or(Duration::MAX),
        )
    }

    fn misbehave(&mut self, at: Duration, how: Misconduct, duration: Duration) -> Answer {
        self.host.require(Capability::Misbehavior)?;
        if how == Misconduct::InvalidBlocks && !self.host.has_proof_of_work {
            return Err(Refusal::NEEDS_PROOF_OF_WORK);
        }
        if self.in_force.misconduct(NODE).is_some() {
            return Err(Refusal::Needless(
                "your node is misbehaving already: undo that first".to_owned(),
            ));
        }
        self.begin(at, Effect::Misconduct { node: NODE, how }, how.activity().to_owned(), duration)
    }

    fn begin(&mut self, at: Duration, effect: Effect, text: String, duration: Duration) -> Answer {
        self.in_force.check_room()?;

        // Every fault has a time limit, because a single node may run for months after somebody has
        // played with it.
        let entry = self.in_force.add_fault(at, Some(duration.min(MAX_MISCONDUCT)), effect, text);
        let receipt = entry.receipt();
        let news = match entry.kind() {
            FaultKind::Partition => RunEvent::node_action(Some(NODE), "went offline".to_owned()),
            // The only other kind that a single node can have is misbehavior.
            FaultKind::Other => RunEvent::node_action(None, format!("started {}", entry.text)),
            _ => RunEvent::node_action(None, "slowed all links".to_owned()),
        };
        self.news.extend([news, RunEvent::fault(receipt.text.clone()), self.list()]);
        Ok(receipt)
    }

    /// Lets the user undo a request that the node has just carried out, if it is a ban or a change
    /// of mining.
    pub fn note_request(&mut self, at: Duration, receipt: &Receipt) {
        // An evicted change is ignored, because the node keeps its bans and mining settings itself.
        match &receipt.effect {
            CommandEffect::Ban(peer) => {
                self.in_force.add_ban(at, NODE, *peer, &receipt.text);
            }
            CommandEffect::Mining(rates) => {
                let switches = rates
                    .iter()
                    .map(|&(node, rate)| (node, MinerSetting::Switch(rate > 0)))
                    .collect();
                self.in_force.add_change(at, Effect::Mining(switches), receipt.text.clone());
            }
            _ => {}
        }
    }

    /// Lets the user undo the start or stop of the automatic payments that the caller has just
    /// carried out.
    pub fn note_payments(&mut self, at: Duration, is_on: bool) {
        let verb = if is_on { "start" } else { "stop" };
        self.in_force.add_change(at, Effect::Payments(is_on), format!("{verb} automatic payments"));
    }

    /// Lets the user undo a practice peer that the caller has just started. Their numbers begin
    /// at 1.
    pub fn note_practice_peer(&mut self, at: Duration, number: u32, name: &str) -> Receipt {
        self.names.insert(number, name);
        self.in_force.add_change(at, Effect::Added(number), format!("add practice peer {name}"));
        self.news.push(RunEvent::node_action(None, format!("added practice peer {name}")));
        Receipt::plain(format!("{name} is a practice peer, which runs inside this program"))
    }

    /// Returns whether [`Self::observe`] needs to see this event of the node.
    pub const fn follows(event: &Event) -> bool {
        matches!(event, Event::Banned { .. } | Event::Unbanned { .. } | Event::MiningChanged { .. })
    }

    /// Forgets the user's changes that the event shows to have been overridden from elsewhere, such
    /// as over RPC. Call this for each event before the next command.
    pub fn observe(&mut self, at: Duration, event: &Event) {
        self.in_force.observe_bans(at, NODE, event, &|_| None);

        let Event::MiningChanged { tries_per_second } = event else { return };
        let is_on = tries_per_second.is_some();
        let matches_latest_change =
            self.in_force.iter().rev().find_map(mining_switch) == Some(is_on);
        if !matches_latest_change {
            self.in_force.remove(&mut |entry| mining_switch(entry).is_some());
        }
    }

    /// Returns whether any fault or ban has an expiry that is still to come.
    pub fn awaits_expiry(&self) -> bool {
        self.in_force.next_expiry().is_some()
    }

    /// Ends the faults that have expired, and cuts misbehavior short once a peer has banned the
    /// node.
    pub fn advance(&mut self, snapshot: &Snapshot) {
        self.shorten_banned_misbehavior(snapshot);
        let expired = self.in_force.expire(snapshot.clock.elapsed);
        self.end(&expired);
    }

    /// Lets the node's misbehavior end within [`AFTER_BAN`] if a peer has banned it since it began.
    fn shorten_banned_misbehavior(&mut self, snapshot: &Snapshot) {
        let Some(node) = snapshot.node(NODE) else { return };
        let Some(entry) = self.in_force.iter_mut().find(|entry| entry.culprit().is_some()) else {
            return;
        };

        let early_end = Some(snapshot.clock.elapsed + AFTER_BAN);
        let is_banned = node
            .absent_peers
            .iter()
            .any(|peer| peer.has_banned_node() && peer.since >= entry.since);
        if is_banned && entry.until > early_end {
            entry.until = early_end;
            self.news.push(self.list());
        }
    }

    /// Queues the requests and announcements that revert faults and changes which are no longer in
    /// force.
    fn end(&mut self, ended: &[Entry]) {
        for entry in ended {
            if let Effect::Ban { peer: BannedPeer::Other(peer), .. } = &entry.effect {
                self.requests.push(NodeRequest::Unban { id: peer.to_string(), name: peer.short() });
            } else if let Effect::Added(number) = entry.effect {
                self.removed_peers.push(number);
            } else if let Effect::Payments(_) = entry.effect {
                self.reverts_payments = true;
            } else if let Some(was_on) = mining_switch(entry) {
                self.requests.push(NodeRequest::Mining { is_on: !was_on });
            } else if let Some(number) = entry.number {
                let news = match entry.kind() {
                    FaultKind::Partition => {
                        RunEvent::node_action(Some(NODE), "went back online".to_owned())
                    }
                    FaultKind::Other => {
                        RunEvent::node_action(None, format!("stopped {}", entry.text))
                    }
                    _ => RunEvent::node_action(None, "restored all links".to_owned()),
                };
                self.news.extend([
                    news,
                    RunEvent::fault(format!("fault #{number} ended: {}", entry.text)),
                    self.list(),
                ]);
            }
        }
    }

    fn list(&self) -> RunEvent {
        RunEvent::Faults { faults: self.in_force.iter().filter_map(line).collect() }
    }

    /// Returns whether the active faults take the node off the network.
    pub fn is_offline(&self) -> bool {
        self.in_force.iter().any(|entry| entry.kind() == FaultKind::Partition)
    }

    /// Returns the order that makes the node misbehave or behave honestly, as the active faults
    /// require. Repeating it does no harm.
    pub fn conduct(&self) -> Order {
        switch::order(self.in_force.misconduct(NODE))
    }

    /// Returns the link conditions that the active faults impose on everything that the node sends.
    pub fn conditions(&self) -> LinkConditions {
        self.in_force.iter().fold(LinkConditions::default(), |conditions, entry| {
            match entry.fault() {
                Some(Fault::Link { change, .. }) => change.apply(conditions),
                _ => conditions,
            }
        })
    }

    pub fn next_undo(&self) -> Option<Undoable> {
        let entry = self.in_force.next_undo()?;
        let mut undoable = entry.undoable(&self.names);
        match entry.fault() {
            Some(Fault::Partition { .. }) => undoable.name = "offline".to_owned(),
            Some(_) => undoable.name = "slow links".to_owned(),
            None => {}
        }
        Some(undoable)
    }
}

/// Returns whether an entry has turned mining on or off, or `None` if it isn't about mining.
fn mining_switch(entry: &Entry) -> Option<bool> {
    match &entry.effect {
        Effect::Mining(settings) => Some(settings[..] != [(NODE, MinerSetting::Switch(false))]),
        _ => None,
    }
}

/// Returns an entry's row for the Faults view, or `None` for a change, which that view doesn't
/// list.
fn line(entry: &Entry) -> Option<FaultLine> {
    Some(FaultLine {
        number: entry.number?,
        kind: entry.kind(),
        nodes: vec![NODE],
        text: entry.text.clone(),
        preset: String::new(),
        since: entry.since,
        until: entry.until,
    })
}
