//! Faults that only a user can begin: a node that misbehaves, a double spend with lent hash power, and a newcomer's slow links.
//!
//! Unlike those of a preset, they depend on what the nodes do. A double spend ends when it is decided, and slow links when the
//! newcomer has caught up. Once a node behaves again, the bans that it has earned are lifted, because they can last ten minutes.

use super::FaultScheduler;
use crate::limits::MAX_MISCONDUCT;
use crate::measure::PastFault;
use crate::preset::{AttackKind, DoubleSpend, Fault};
use crate::run::backend::{Action, NodeAction};
use crate::state::model::{FaultKind, FaultLine, Misconduct};
use crate::values::{LinkChange, Selection, format_duration};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Command, Event, NodeEvent, SyncPhase};
use rumormill_node::small_map::SmallMap;
use rumormill_node::small_set::SmallSet;
use std::time::Duration;

/// The longest that an attacker keeps its lent hash power, unless its chain is slow: see [`RACE_BLOCKS`].
const RACE_TIME: Duration = Duration::from_secs(180);
/// Block times that a race gets beyond the confirmations that the victim waits for.
const RACE_BLOCKS: u32 = 30;
/// The longest that a newcomer's links stay slow.
const SLOW_START: Duration = Duration::from_secs(60);
/// For this long after a node's misconduct, new bans are lifted too. What it has sent may still be on a slow link.
const PARDON: Duration = Duration::from_secs(90);

#[derive(Default)]
pub(super) struct Interventions {
    active: Vec<Intervention>,
    /// The nodes that report a double spend, whoever has begun it.
    racing: SmallSet<u32>,
    /// Each newcomer with the number of the fault that slows its links.
    newcomers: SmallMap<u32, u32>,
    /// The numbers of the faults that have served their purpose.
    finished: Vec<u32>,
    /// The nodes that have stopped misbehaving, each with the end of its pardon.
    pardoned: SmallMap<u32, Duration>,
    /// By the node that has misbehaved and the node that has banned it.
    bans: SmallMap<(u32, u32), Ban>,
    /// The nodes that have to be told to behave again, until the caller takes them.
    reformed: Vec<u32>,
}

struct Intervention {
    number: u32,
    node: u32,
    kind: Kind,
    since: Duration,
    until: Duration,
    /// Its index in the history.
    index: usize,
}

enum Kind {
    Misconduct,
    /// With the node's own hashes per second, if it has been lent others.
    DoubleSpend(Option<u64>),
}

enum Ban {
    InForce(NodeId),
    /// The banned node doesn't know that, and would wait before it dials again.
    Ended,
}

impl Interventions {
    pub(super) fn numbers(&self) -> impl Iterator<Item = u32> {
        self.active.iter().map(|active| active.number)
    }

    pub(super) fn next_due(&self) -> Option<Duration> {
        self.active.iter().map(|active| active.until).min()
    }

    fn of(&self, node: u32) -> Option<&Intervention> {
        self.active.iter().find(|active| active.node == node)
    }

    fn is_accused(&self, node: u32) -> bool {
        self.of(node).is_some() || self.pardoned.contains_key(&node)
    }

    /// A node's double spend is over.
    pub(super) fn end_race(&mut self, node: u32) {
        if self.racing.remove(&node)
            && let Some(Intervention { number, kind: Kind::DoubleSpend(_), .. }) = self.of(node)
        {
            self.finished.push(*number);
        }
    }
}

impl FaultScheduler {
    /// # Errors
    /// A message for the user, unless the node is honest and can take an order.
    pub(in crate::run) fn check_honest(&self, node: u32) -> Result<(), String> {
        self.check(&Fault::Pause(node.into()))?;

        let name = self.names.of(node);
        if self.edits.adversaries.contains(&node) {
            return Err(format!("{name} is already an adversary: choose an honest node"));
        }
        if let Some(active) = self.interventions.of(node) {
            return Err(format!("{name} is already misbehaving: undo fault #{} first", active.number));
        }
        if self.interventions.racing.contains(&node) {
            return Err(format!("{name} is in the middle of a double spend: wait until that is over"));
        }
        if !self.is_responsive(node) {
            return Err(format!("{name} is paused: resume it first"));
        }
        Ok(())
    }

    /// The same, and unless it can misbehave in this way.
    pub(in crate::run) fn check_misconduct(&self, node: u32, how: Misconduct) -> Result<(), String> {
        if how == Misconduct::InvalidBlocks && !self.edits.mines_on_request {
            return Err("only a block with proof of work can be mined on request".to_owned());
        }
        self.check_honest(node)
    }

    /// Lists the misconduct that a node has been told to begin. Returns a description of it.
    pub(in crate::run) fn begin_misconduct(&mut self, at: Duration, node: u32, how: Misconduct, duration: Duration) -> String {
        self.omitted.insert("the misbehavior of nodes");

        let text = format!("{} {}", self.names.of(node), how.action());
        let lasts = duration.min(MAX_MISCONDUCT);
        let number = self.begin_intervention(at, node, Kind::Misconduct, &text, lasts);
        let limit = if duration > lasts { " (the limit)" } else { "" };
        format!("fault #{number}: {text} for {}{limit}", format_duration(lasts))
    }

    /// # Errors
    /// A message for the user if the node can't attack.
    pub(in crate::run) fn begin_double_spend(
        &mut self,
        at: Duration,
        attacker: u32,
        attempt: DoubleSpend,
        share: u32,
    ) -> Result<String, String> {
        self.check_honest(attacker)?;
        // The attack itself can only be checked once the attacker mines.
        self.check(&Fault::Pay { amount: attempt.amount, from: attacker, to: attempt.victim, fee: 0 })?;

        let mut own_rate = None;
        let mut power = String::new();
        if self.edits.has_proof_of_work {
            own_rate = Some(self.edits.hash_rate(attacker));
            power = format!(
                "; {} until it ends",
                self.begin_manual(at, Fault::HashPower { share: share.max(1), node: attacker }, None)?
            );
        }
        let text = self.begin_manual(at, Fault::DoubleSpend { attacker, attempt }, None)?;

        let blocks = self.edits.block_time.saturating_mul(attempt.confirmations.saturating_add(RACE_BLOCKS));
        let number = self.begin_intervention(at, attacker, Kind::DoubleSpend(own_rate), &text, RACE_TIME.max(blocks));
        Ok(format!("fault #{number}: {text}{power}"))
    }

    fn begin_intervention(&mut self, at: Duration, node: u32, kind: Kind, text: &str, duration: Duration) -> u32 {
        self.last_number += 1;
        let number = self.last_number;
        let index = self.history.len();

        self.history.push(PastFault { number: Some(number), text: text.to_owned(), at, end: None, is_manual: true });
        self.interventions.pardoned.remove(&node);
        self.interventions.active.push(Intervention { number, node, kind, since: at, until: at + duration, index });
        number
    }

    /// Adds a node, to which each of the others can send only this many bytes a second until it has caught up.
    ///
    /// # Errors
    /// A message for the user if it can't be added.
    pub(in crate::run) fn add_slowly(&mut self, at: Duration, to: Selection, bandwidth: u64) -> Result<String, String> {
        let node = self.count;
        let added = self.inject(at, Fault::Add { node, to }, None)?;

        let change = LinkChange::bandwidth(bandwidth);
        let slow_links = Fault::Link { change, from: Selection::All, to: node.into(), one_way: true };
        if self.begin_manual(at, slow_links, Some(SLOW_START)).is_err() {
            return Ok(added);
        }
        self.interventions.newcomers.insert(node, self.last_number);

        // On sockets, the download could be over before its links are slow.
        let dials: Vec<Action> = self.actions.extract_if(.., |action| matches!(action, Action::Connect(..))).collect();
        self.actions.extend(dials);
        Ok(format!("{added}; its links are slow until it has caught up"))
    }

    /// # Errors
    /// A message for the user if the user hasn't made the node misbehave.
    pub(in crate::run) fn reform(&mut self, at: Duration, node: u32) -> Result<String, String> {
        let active = self.interventions.of(node);
        let number = active.ok_or_else(|| format!("you haven't made {} misbehave", self.names.of(node)))?.number;
        self.undo(at, Some(number))
    }

    /// Ends the intervention with this number, if there is one. Returns a description of it.
    pub(super) fn end_intervention(&mut self, at: Duration, number: u32) -> Option<String> {
        let position = self.interventions.active.iter().position(|active| active.number == number)?;
        let Intervention { node, kind, index, .. } = self.interventions.active.remove(position);
        self.history[index].end = Some(at);
        self.interventions.reformed.push(node);

        let text = self.history[index].text.clone();
        match kind {
            Kind::Misconduct => {
                self.interventions.pardoned.insert(node, at + PARDON);
                Some(format!("{text}; any bans for that are lifted"))
            }
            Kind::DoubleSpend(own_rate) => {
                if self.interventions.racing.contains(&node) {
                    self.omitted.insert("the early end of a double spend");
                }
                if let Some(rate) = own_rate {
                    self.set_hash_rate(at, node, rate);
                }
                Some(text)
            }
        }
    }

    /// Ends those whose time is up.
    pub(super) fn expire_interventions(&mut self, at: Duration) {
        let expired = self.interventions.active.iter().filter(|active| active.until <= at);
        for number in expired.map(|active| active.number).collect::<Vec<_>>() {
            self.finish(at, number);
        }
    }

    fn finish(&mut self, at: Duration, number: u32) {
        let text = self.end_intervention(at, number).or_else(|| {
            let ended = self.end_faults(at, |active| active.number == number).pop()?;
            Some(ended.entry.fault.kind.named(&self.names))
        });
        self.messages.extend(text.map(|text| format!("fault #{number} ended: {text}")));
    }

    /// Notes what the interventions wait for. `index` finds a node of the run by its id.
    pub(in crate::run) fn observe(&mut self, event: &NodeEvent, index: &dyn Fn(&NodeId) -> Option<u32>) {
        let state = &mut self.interventions;
        match &event.event {
            Event::Misbehaving { behavior: Some(behavior) } if behavior == AttackKind::DOUBLE_SPEND => {
                state.racing.insert(event.node);
            }
            Event::Misbehaving { .. } | Event::Stopped => state.end_race(event.node),
            Event::Sync { phase: SyncPhase::Synced, .. } => state.finished.extend(state.newcomers.remove(&event.node)),
            Event::Banned { peer, reason: BanReason::Misbehavior(_), .. } => {
                if let Some(banned) = index(peer).filter(|banned| state.is_accused(*banned)) {
                    state.bans.insert((banned, event.node), Ban::InForce(*peer));
                }
            }
            Event::Unbanned { peer } => {
                if let Some(banned) = index(peer).filter(|banned| state.is_accused(*banned)) {
                    state.bans.insert((banned, event.node), Ban::Ended);
                }
            }
            _ => {}
        }
    }

    /// Acts on what has been observed. Returns whether that has led to actions or messages.
    pub(in crate::run) fn follow_up(&mut self, at: Duration) -> bool {
        for number in std::mem::take(&mut self.interventions.finished) {
            self.finish(at, number);
        }

        let Interventions { pardoned, bans, .. } = &mut self.interventions;
        bans.retain(|&(banned, judge), ban| {
            if !pardoned.contains_key(&banned) {
                return true;
            }
            self.actions.push(match *ban {
                Ban::InForce(id) => Action::Control(judge, NodeAction::Command(Command::Unban(id))),
                Ban::Ended => Action::Connect(banned, judge),
            });
            false
        });
        pardoned.retain(|_, until| *until > at);
        !self.actions.is_empty() || !self.messages.is_empty()
    }

    /// The nodes that have to be told to behave again.
    pub(in crate::run) fn take_reformed(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.interventions.reformed)
    }

    /// A killed node reports nothing more.
    pub(in crate::run) fn on_node_down(&mut self, node: u32) {
        self.interventions.end_race(node);
    }

    pub(super) fn intervention_lines(&self) -> impl Iterator<Item = FaultLine> {
        self.interventions.active.iter().map(|active| FaultLine {
            number: active.number,
            kind: FaultKind::Other,
            nodes: vec![active.node],
            text: self.history[active.index].text.clone(),
            preset: String::new(),
            since: active.since,
            until: Some(active.until),
        })
    }
}
