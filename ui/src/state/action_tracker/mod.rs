//! Tracks the user's latest action to its outcome.
//!
//! The host's receipt says what has begun. Everything after that is read from the snapshots.

mod double_spend;
mod misconduct;
mod own_fault;
mod progress;
mod tracked_action;

pub(super) use misconduct::latest_view;
pub(crate) use progress::{Progress, Tone};

use rumormill_node::chain::Hash256;
use rumormill_node::util::id_prefix;
use rumormill_scenario::state::control::{Answer, CommandEffect, Host, Sent};
use rumormill_scenario::state::diagnosis::Assessment;
use rumormill_scenario::state::model::{RelayKind, RelayTrace, Snapshot};
use std::sync::Arc;
use std::time::Duration;
use tracked_action::TrackedAction;

/// How long the outcome of the user's action stays on the screen, in snapshots: twelve seconds.
const OUTCOME_SNAPSHOTS: u8 = 48;
/// How long the start or the outcome of the user's action takes precedence over an urgent problem,
/// in snapshots: six seconds, as for the answer to a command.
const NEWS_SNAPSHOTS: u8 = 24;
/// The maximum number of the user's own messages, payments and blocks that are kept for the lists.
pub(crate) const MAX_YOURS: usize = 16;

/// A phase of the user's latest action: its start or its outcome. Reaching one briefly gives the
/// action priority in the message line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Milestone {
    Start,
    Outcome,
}

struct Tracking {
    action: TrackedAction,
    /// The number of snapshots for which the action's outcome remains on the screen, or `None`
    /// until it has one.
    snapshots_left: Option<u8>,
    /// Whether the user has sent another command since this action, and wants to read the answer to
    /// that.
    is_superseded: bool,
}

#[derive(Default)]
pub(crate) struct ActionTracker {
    current: Option<Tracking>,
    /// The status to show in the message line for the user's latest action.
    pub progress: Option<Progress>,
    /// The messages that the user has sent and that no snapshot has listed yet.
    unlisted: Vec<Sent>,
    /// The user's own messages once a snapshot has listed them, oldest first. They are kept here
    /// because automatic payments would displace them from the snapshot.
    yours: Vec<Arc<RelayTrace>>,
    /// The run time of the latest snapshot. An earlier snapshot means that the user is looking at
    /// the past.
    present: Duration,
    /// The number of snapshots since the message line began to show the user's latest action, or
    /// its outcome.
    age_of_news: Option<u8>,
    /// The number of snapshots for which the action still leaves the message line to a problem that
    /// has appeared since.
    yields_for: u8,
}

impl ActionTracker {
    pub(crate) fn on_answer(&mut self, answer: &Answer) {
        self.age_of_news = None;
        self.yields_for = 0;
        match answer.as_ref().map(|receipt| &receipt.effect) {
            // Keep tracking after a recovery command, because the user may be waiting for the
            // outcome of the tracked action.
            Ok(CommandEffect::Recovery) => {}
            Ok(CommandEffect::Nothing | CommandEffect::Ban(_)) | Err(_) => {
                if let Some(current) = &mut self.current {
                    current.is_superseded = true;
                }
            }
            Ok(effect) => {
                if let CommandEffect::Sent(sent) = effect {
                    push_latest(&mut self.unlisted, *sent);
                }
                self.progress = None;
                self.current = TrackedAction::of(effect).map(|action| Tracking {
                    action,
                    snapshots_left: None,
                    is_superseded: false,
                });
            }
        }
    }

    pub(super) fn follow(&mut self, snapshot: &Snapshot, has_new_problem: bool) {
        let before = self.milestone();
        self.update_progress(snapshot, snapshot.host, &snapshot.assessment);

        self.age_of_news = match self.milestone() {
            None => None,
            reached if reached != before => Some(0),
            Some(_) => self.age_of_news.map(|age| age.saturating_add(1)),
        };

        // A problem that appears together with the action's news is most likely its effect.
        self.yields_for = match self.age_of_news {
            Some(0) => 0,
            _ if has_new_problem => NEWS_SNAPSHOTS,
            _ => self.yields_for.saturating_sub(1),
        };
    }

    fn update_progress(&mut self, snapshot: &Snapshot, host: Host, assessment: &Assessment) {
        self.progress = None;
        if snapshot.clock.elapsed < self.present {
            return;
        }
        self.present = snapshot.clock.elapsed;
        self.update_yours(snapshot);

        let Some(current) = &mut self.current else { return };
        self.progress = current.action.progress(snapshot, host, assessment, &self.yours);
        if self.progress.as_ref().is_some_and(|progress| progress.is_outcome) {
            current.snapshots_left.get_or_insert(OUTCOME_SNAPSHOTS);
        }

        // Count down while the outcome is on the screen, and then stop tracking.
        match &mut current.snapshots_left {
            None => {}
            Some(1) => self.current = None,
            Some(left) => *left -= 1,
        }
    }

    fn update_yours(&mut self, snapshot: &Snapshot) {
        for own in &mut self.yours {
            if let Some(newer) = snapshot.relays.iter().find(|relay| is_same(relay, own)) {
                own.clone_from(newer);
            }
        }

        for sent in std::mem::take(&mut self.unlisted) {
            let listed = snapshot
                .relays
                .iter()
                .filter(|relay| identifies(sent, relay) && !self.is_yours(relay));
            match listed.min_by_key(|relay| relay.at) {
                Some(relay) => push_latest(&mut self.yours, Arc::clone(relay)),
                None => self.unlisted.push(sent),
            }
        }
    }

    /// Returns how far the user's latest action has got, or `None` while there is nothing to say
    /// about it.
    fn milestone(&self) -> Option<Milestone> {
        if self.current.as_ref()?.is_superseded {
            return None;
        }
        let is_outcome = self.progress.as_ref()?.is_outcome;
        Some(if is_outcome { Milestone::Outcome } else { Milestone::Start })
    }

    /// Returns whether the last snapshot showed the start or the outcome of the user's latest
    /// action.
    pub(crate) fn has_just_advanced(&self) -> bool {
        self.age_of_news == Some(0)
    }

    /// Returns whether the start or the outcome of the user's latest action is so recent that they
    /// may not have read it yet.
    pub(crate) fn has_news(&self) -> bool {
        self.age_of_news.is_some_and(|age| age < NEWS_SNAPSHOTS)
    }

    /// Returns whether a problem is so new that it matters more than the user's latest action.
    pub(crate) const fn yields_to_problem(&self) -> bool {
        self.yields_for > 0
    }

    /// Returns the messages that the user had sent by the time `until`, oldest first.
    pub(crate) fn yours(
        &self,
        until: Duration,
    ) -> impl DoubleEndedIterator<Item = &Arc<RelayTrace>> {
        self.yours.iter().filter(move |relay| relay.at <= until)
    }

    pub(crate) fn is_yours(&self, relay: &RelayTrace) -> bool {
        self.yours.iter().any(|own| is_same(own, relay))
    }
}

fn push_latest<T>(list: &mut Vec<T>, item: T) {
    list.push(item);
    list.drain(..list.len().saturating_sub(MAX_YOURS));
}

/// Returns whether `relay` is the message, payment or block that was sent in response to the user's
/// command.
fn identifies(sent: Sent, relay: &RelayTrace) -> bool {
    match sent {
        Sent::Message(id) => relay.kind == RelayKind::Message && has_id(relay, id),
        Sent::Payment(id) => relay.kind == RelayKind::Transaction && has_id(relay, id),
        Sent::Block(id) => relay.kind == RelayKind::Block && has_id(relay, id),
        Sent::NextBlock { node, above } => {
            let is_its_own = !relay.has_unknown_start
                && relay.hops.iter().any(|hop| hop.node == node && hop.from.is_none());
            relay.kind == RelayKind::Block && relay.height > Some(above) && is_its_own
        }
    }
}

fn has_id(relay: &RelayTrace, id: Hash256) -> bool {
    relay.key == Some(id_prefix(&id.0))
}

pub(crate) fn is_same(one: &RelayTrace, other: &RelayTrace) -> bool {
    one.key.is_some() && one.key == other.key && one.kind == other.kind
}
