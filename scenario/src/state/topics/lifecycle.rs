//! A node's identity, and whether it is running.

use super::context::Context;
use super::output::Formatted;
use super::time::RunTime;
use crate::preset::{AttackKind, NodeRole};
use crate::state::model::{NodeSnapshot, NodeState, Reason};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, ReputationRules};
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Lifecycle {
    id: Option<Formatted<NodeId>>,
    address: Option<Formatted<SocketAddr>>,
    group: Option<String>,
    /// The name of the attack that the preset gives the node, if it is an adversary.
    adversary: Option<String>,
    state: NodeState,
    state_since: RunTime,
    started_at: RunTime,
    /// Why the node is down.
    reason: Option<Reason>,
    is_silent: bool,
    is_paused: bool,
    is_removed: bool,
    lacks_history: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    rules: Option<ReputationRules>,
    /// The current misbehavior of an otherwise honest node. It is not saved in the history.
    #[serde(skip)]
    misconduct: Option<String>,
}

impl Lifecycle {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        match event {
            Event::Started { id, rules, .. } => {
                *self = Self {
                    id: Some(Formatted::new(*id)),
                    address: self.address.take(),
                    group: self.group.take(),
                    adversary: self.adversary.take(),
                    state: NodeState::Ok,
                    state_since: context.at,
                    started_at: context.at,
                    is_paused: self.is_paused,
                    rules: rules.as_deref().copied(),
                    ..Self::default()
                };
            }
            Event::Listening { address } => self.address = Some(Formatted::new(*address)),
            Event::Misbehaving { behavior } => self.misconduct = behavior.as_deref().map(sanitize),
            // Recordings of earlier releases have no `Misbehaving` event for a double spend.
            Event::DoubleSpend { .. } => {
                self.misconduct = Some(AttackKind::DOUBLE_SPEND.to_owned())
            }
            _ => {}
        }
    }

    pub(crate) fn set_role(&mut self, role: &NodeRole) {
        self.group.clone_from(&role.group);
        self.adversary.clone_from(&role.adversary);
    }

    pub(crate) fn set_state(&mut self, at: RunTime, state: NodeState) {
        if self.state != state {
            self.state = state;
            self.state_since = at;
        }
    }

    pub(crate) fn stop(&mut self, at: RunTime, reason: &Reason) {
        self.set_state(at, NodeState::Down);
        self.reason = Some(reason.clone());
        self.is_silent = false;
        self.misconduct = None;
    }

    /// Marks the node as down only because it hasn't answered its watcher since the given time.
    pub(crate) const fn set_silent(&mut self, since: RunTime) {
        self.is_silent = true;
        self.state_since = since;
    }

    /// Records the id, the address and the stop time of a node that is down, as its data directory
    /// gives them.
    pub(crate) fn set_offline(&mut self, since: RunTime, id: NodeId, address: SocketAddr) {
        self.id = Some(Formatted::new(id));
        self.address = Some(Formatted::new(address));
        self.state_since = since;
        self.is_removed = false;
    }

    pub(crate) const fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    /// Marks the node as removed, which leaves it out of snapshots.
    pub(crate) const fn remove(&mut self) {
        self.is_removed = true;
    }

    pub(crate) const fn forget_past(&mut self) {
        self.lacks_history = true;
    }

    /// Returns the node's id, or `None` until it has started.
    pub(crate) fn id(&self) -> Option<NodeId> {
        self.id.as_ref().map(Formatted::get)
    }

    pub(crate) const fn state(&self) -> NodeState {
        self.state
    }

    pub(crate) const fn started_at(&self) -> RunTime {
        self.started_at
    }

    pub(crate) fn silent_since(&self) -> Option<RunTime> {
        self.is_silent.then_some(self.state_since)
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.state.is_running()
    }

    pub(crate) fn is_down(&self) -> bool {
        self.state == NodeState::Down
    }

    pub(crate) const fn is_removed(&self) -> bool {
        self.is_removed
    }

    pub(crate) fn hides_blocks(&self) -> bool {
        self.behavior().is_some_and(AttackKind::hides_blocks)
    }

    fn behavior(&self) -> Option<&str> {
        self.adversary.as_deref().or(self.misconduct.as_deref())
    }

    /// Fills in the identity and state of a snapshot's node. `state` is its state at `now`, which
    /// may have changed since the last tick.
    pub(crate) fn fill(&self, node: &mut NodeSnapshot, now: RunTime, state: NodeState) {
        node.id = self.id.as_ref().map(Formatted::output).unwrap_or_default();
        node.address = self.address.as_ref().map(Formatted::output).unwrap_or_default();
        node.group.clone_from(&self.group);
        node.adversary = self.behavior().map(str::to_owned);
        node.state = state;
        node.state_since =
            if state == self.state { self.state_since.output() } else { now.output() };
        node.started_at = self.started_at.output();
        node.reason.clone_from(&self.reason);
        node.is_silent = self.is_silent;
        node.is_paused = self.is_paused;
        node.rules = self.rules;
        node.lacks_history = self.lacks_history;
    }
}
