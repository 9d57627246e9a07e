//! The faults that people give their own node. Its peers run elsewhere, so they can't be slowed down, and grant no pardons.

use super::endings::{ENDED_ALREADY, NOTHING_TO_UNDO};
use super::in_force::{Effect, Entry, InForce};
use super::status::link_kind;
use crate::limits::{MAX_FAULTS, MAX_MISCONDUCT};
use crate::preset::{Fault, TimedFault};
use crate::run::adversary::switch;
use crate::state::RunEvent;
use crate::state::model::{Answer, Began, FaultKind, FaultLine, HostCommand, Misconduct, Receipt, Refusal, Snapshot, Undoable};
use crate::values::format_duration;
use rumormill_node::chain::{KeyPair, SealKind};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{BehaviorWrapper, Order};
use std::collections::BTreeSet;
use std::time::Duration;

/// The index that the node has on its dashboard.
const NODE: u32 = 0;
/// How long misbehavior outlasts the first ban, so that the other peers get to ban the node too. It has to end before that ban does,
/// because each further one is much longer.
const AFTER_BAN: Duration = Duration::from_secs(3);

/// Its times are those of the node's snapshots. Every entry is a fault, and has its id as its number.
#[doc(hidden)]
pub struct OwnFaults {
    in_force: InForce,
    seal: SealKind,
    /// What has changed for the dashboard, until the caller takes it.
    pub news: Vec<RunEvent>,
}

impl OwnFaults {
    pub fn new(seal: SealKind) -> Self {
        Self { in_force: InForce::default(), seal, news: Vec::new() }
    }

    /// A node needs this to misbehave.
    pub fn behavior(keys: KeyPair) -> BehaviorWrapper {
        let seed = rumormill_node::util::id_prefix(&keys.node_id().0);
        switch::wrapper(keys, seed)
    }

    /// `None` if the command isn't about faults.
    pub fn perform(&mut self, at: Duration, command: &HostCommand) -> Option<Answer> {
        let latest = self.in_force.next_undo().map(|entry| entry.id);
        Some(match *command {
            HostCommand::Inject(ref fault) => self.inject(at, fault.clone()),
            HostCommand::Misbehave { how, duration, .. } => self.misbehave(at, how, duration),
            HostCommand::Behave(_) => self.undo(&|entry| entry.culprit().is_some(), "your node isn't misbehaving"),
            HostCommand::Undo(Some(wanted)) => self.undo(&|entry| number(entry) == wanted, "that fault is not active"),
            HostCommand::UndoLatest(Some(id)) => self.undo(&|entry| entry.id == id, ENDED_ALREADY),
            HostCommand::Undo(None) | HostCommand::UndoLatest(None) => {
                self.undo(&|entry| Some(entry.id) == latest, NOTHING_TO_UNDO)
            }
            HostCommand::ClearFaults => self.undo(&|_| true, NOTHING_TO_UNDO),
            _ => return None,
        })
    }

    fn inject(&mut self, at: Duration, mut fault: TimedFault) -> Answer {
        // The text names the values that apply.
        fault.cap();
        let (kind, text) = match &fault.kind {
            Fault::Link { change, .. } if change.cut.is_none() => (fault.kind.clone(), change.to_string()),
            Fault::Partition { .. } if self.is_offline() => return Err(Refusal::Needless("you are offline already".to_owned())),
            Fault::Partition { .. } => (Fault::separate([NODE]), "offline".to_owned()),
            _ => return Err(Refusal::NEEDS_CLUSTER),
        };
        self.begin(at, Effect::Fault { kind, released: BTreeSet::new() }, text, fault.duration.unwrap_or(Duration::MAX))
    }

    fn misbehave(&mut self, at: Duration, how: Misconduct, duration: Duration) -> Answer {
        if how == Misconduct::InvalidBlocks && self.seal != SealKind::Work {
            return Err(Refusal::NEEDS_PROOF_OF_WORK);
        }
        if self.in_force.misconduct(NODE).is_some() {
            return Err(Refusal::Needless("your node is misbehaving already: undo that first".to_owned()));
        }
        self.begin(at, Effect::Misconduct { node: NODE, how }, how.activity().to_owned(), duration)
    }

    fn begin(&mut self, at: Duration, effect: Effect, text: String, duration: Duration) -> Answer {
        if self.in_force.iter().len() >= MAX_FAULTS {
            return Err(format!("{MAX_FAULTS} faults are active already: undo some first").into());
        }

        // Unlike a cluster, a node may run for months after somebody has played with it.
        let lasts = duration.min(MAX_MISCONDUCT);
        let entry = self.in_force.add(at, effect, text);
        entry.until = Some(at + lasts);

        let fault = number(entry);
        let text = format!("fault #{fault}: {} for {}", entry.text, format_duration(lasts));
        let began = match entry.effect {
            Effect::Misconduct { node, how } => Began::Misconduct { fault, node, how },
            _ => Began::Fault(fault),
        };
        let news = match kind(entry) {
            FaultKind::Partition => RunEvent::action(Some(NODE), "You went offline".to_owned()),
            FaultKind::Other => RunEvent::action(None, format!("You started {}", entry.text)),
            _ => RunEvent::action(None, "You slowed your links".to_owned()),
        };
        self.news.extend([news, RunEvent::fault(text.clone()), self.list()]);
        Ok(Receipt { text, began })
    }

    fn undo(&mut self, is_meant: &dyn Fn(&Entry) -> bool, otherwise: &str) -> Answer {
        let text = match &self.end(is_meant)[..] {
            [] => return Err(Refusal::Needless(otherwise.to_owned())),
            [only] => format!("undid fault #{}: {}", number(only), only.text),
            all => format!("undid all {} faults", all.len()),
        };
        Ok(Receipt { text, began: Began::Recovery })
    }

    /// Ends the faults whose time is up, or that have got the node banned.
    pub fn advance(&mut self, snapshot: &Snapshot) {
        let now = snapshot.clock.elapsed;
        if let Some(node) = snapshot.node(NODE)
            && let Some(entry) = self.in_force.iter_mut().find(|entry| entry.culprit().is_some())
            && entry.until > Some(now + AFTER_BAN)
            && node.absent_peers.iter().any(|peer| peer.has_banned_node() && peer.since >= entry.since)
        {
            entry.until = Some(now + AFTER_BAN);
            self.news.push(self.list());
        }
        self.end(&|entry| entry.until <= Some(now));
    }

    fn end(&mut self, is_over: &dyn Fn(&Entry) -> bool) -> Vec<Entry> {
        let ended = self.in_force.remove(&mut |entry| is_over(entry));
        for entry in &ended {
            let news = match kind(entry) {
                FaultKind::Partition => RunEvent::action(Some(NODE), "You went back online".to_owned()),
                FaultKind::Other => RunEvent::action(None, format!("You stopped {}", entry.text)),
                _ => RunEvent::action(None, "The fault on your links ended".to_owned()),
            };
            self.news.extend([news, RunEvent::fault(format!("fault #{} ended: {}", number(entry), entry.text)), self.list()]);
        }
        ended
    }

    fn list(&self) -> RunEvent {
        RunEvent::Faults { faults: self.in_force.iter().map(line).collect() }
    }

    fn is_offline(&self) -> bool {
        self.in_force.iter().any(|entry| kind(entry) == FaultKind::Partition)
    }

    /// What brings the node into line with the faults. Repeating them does no harm.
    pub fn orders(&self) -> [Order; 2] {
        [Order::Offline(self.is_offline()), switch::order(self.in_force.misconduct(NODE))]
    }

    /// The conditions of all that the node sends.
    pub fn conditions(&self) -> LinkConditions {
        self.in_force.iter().fold(LinkConditions::default(), |conditions, entry| match entry.fault() {
            Some(Fault::Link { change, .. }) => change.apply(conditions),
            _ => conditions,
        })
    }

    pub fn next_undo(&self) -> Option<Undoable> {
        let entry = self.in_force.next_undo()?;
        let name = match kind(entry) {
            FaultKind::Partition => "offline",
            FaultKind::Other => "misbehavior",
            _ => "slow links",
        };
        Some(Undoable { id: Some(entry.id), fault: Some(number(entry)), name: name.to_owned(), text: entry.text.clone() })
    }
}

const fn number(entry: &Entry) -> u32 {
    entry.id.0 as u32
}

/// Misbehavior has no kind of its own.
fn kind(entry: &Entry) -> FaultKind {
    match entry.fault() {
        Some(Fault::Link { change, .. }) => link_kind(change),
        Some(_) => FaultKind::Partition,
        None => FaultKind::Other,
    }
}

fn line(entry: &Entry) -> FaultLine {
    FaultLine {
        number: number(entry),
        kind: kind(entry),
        nodes: vec![NODE],
        text: entry.text.clone(),
        preset: String::new(),
        since: entry.since,
        until: entry.until,
    }
}
