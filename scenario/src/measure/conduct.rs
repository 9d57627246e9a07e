//! Which nodes are honest at the moment.
//!
//! An adversary is either *listed* by the preset, and so never honest, or a node that was told to
//! misbehave, for as long as it does. A double spend counts as misbehavior.

use crate::limits::MISCONDUCT_AFTERMATH;
use crate::preset::Plan;
use crate::values::Selection;
use rumormill_node::proto::{BanReason, Event, NodeEvent, Time};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Conduct {
    Honest,
    Listed,
    Misbehaving,
    /// The node misbehaved until this time, and is honest again.
    Reformed(Time),
}

/// The adversaries that a figure such as `adversary_power` is about.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum AdversaryScope {
    #[default]
    All,
    /// Only the adversaries that the preset lists.
    Listed,
}

/// The conduct of every node of a run.
#[derive(Clone, Default)]
pub(crate) struct Conducts {
    nodes: Vec<Conduct>,
    /// The nodes that the name `honest` selects in the preset.
    unlisted: Selection,
}

impl Conducts {
    pub(super) fn new(plan: &Plan) -> Self {
        let listed = Selection::of_nodes(plan.adversaries.iter().copied());
        let mut nodes = vec![Conduct::Honest; plan.count as usize];
        for node in listed.iter(plan.count) {
            nodes[node as usize] = Conduct::Listed;
        }
        Self { nodes, unlisted: Selection::All.without(&listed, plan.count) }
    }

    /// Adds an honest node, with the next index.
    pub(super) fn add_node(&mut self) {
        self.nodes.push(Conduct::Honest);
    }

    pub(super) fn begin_misbehavior(&mut self, node: u32) {
        if self.is_honest(node) {
            self.nodes[node as usize] = Conduct::Misbehaving;
        }
    }

    pub(super) fn end_misbehavior(&mut self, node: u32, at: Time) {
        if self.is_misbehaving(node) {
            self.nodes[node as usize] = Conduct::Reformed(at);
        }
    }

    fn of(&self, node: u32) -> Option<Conduct> {
        self.nodes.get(node as usize).copied()
    }

    pub(crate) fn is_honest(&self, node: u32) -> bool {
        matches!(self.of(node), Some(Conduct::Honest | Conduct::Reformed(_)))
    }

    pub(super) fn is_listed(&self, node: u32) -> bool {
        self.of(node) == Some(Conduct::Listed)
    }

    pub(super) fn is_misbehaving(&self, node: u32) -> bool {
        self.of(node) == Some(Conduct::Misbehaving)
    }

    pub(super) fn is_adversary(&self, node: u32, scope: AdversaryScope) -> bool {
        self.is_listed(node) || (scope == AdversaryScope::All && self.is_misbehaving(node))
    }

    /// Iterates over the nodes that are adversaries, or have been at some time.
    pub(crate) fn ever_adversaries(&self) -> impl Iterator<Item = u32> {
        let nodes = (0..).zip(&self.nodes);
        nodes.filter(|(_, conduct)| **conduct != Conduct::Honest).map(|(node, _)| node)
    }

    /// Returns whether the run has had an adversary at any time.
    pub(crate) fn has_adversaries(&self) -> bool {
        self.ever_adversaries().next().is_some()
    }

    /// Returns whether `sanction`, a ban or a change of reputation, has hit `culprit` as a
    /// misbehaving node. Its messages may arrive, and be punished, after it has stopped.
    pub(super) fn is_for_misbehavior(&self, culprit: u32, sanction: &NodeEvent) -> bool {
        let Some(Conduct::Reformed(since)) = self.of(culprit) else {
            return self.is_misbehaving(culprit);
        };
        let is_requested =
            matches!(sanction.event, Event::Banned { reason: BanReason::UserRequest, .. });
        !is_requested && sanction.at < since + MISCONDUCT_AFTERMATH
    }

    /// Returns whether the `nodes` of an expectation or a trigger include `node` at the moment.
    /// Both `all` and `honest` stand for the honest nodes, while any other selection keeps the
    /// adversaries that it names.
    pub(crate) fn selects(&self, nodes: &Selection, node: u32) -> bool {
        self.selects_as(nodes, node, self.is_misbehaving(node))
    }

    /// Returns whether `nodes` [include](Self::selects) the `culprit` of a ban or a change of
    /// reputation.
    pub(crate) fn selects_culprit(
        &self,
        nodes: &Selection,
        culprit: u32,
        sanction: &NodeEvent,
    ) -> bool {
        self.selects_as(nodes, culprit, self.is_for_misbehavior(culprit, sanction))
    }

    /// Returns whether `nodes` [include](Self::selects) `node` at a time when it was or wasn't
    /// misbehaving.
    pub(super) fn selects_as(&self, nodes: &Selection, node: u32, is_misbehaving: bool) -> bool {
        if *nodes == Selection::All {
            return !is_misbehaving
                && self.of(node).is_some_and(|conduct| conduct != Conduct::Listed);
        }
        nodes.contains(node) && !(is_misbehaving && *nodes == self.unlisted)
    }
}
