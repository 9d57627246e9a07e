//! Follows the user's latest action to its outcome.
//!
//! The run answers a command only with a text, which may be a refusal. So a [`Deed`] waits until a snapshot shows its effect, and only
//! then takes the place of the one before. Everything that is said about it is read from the snapshots.

mod deed;
mod double_spend;
mod misconduct;
mod progress;

pub(super) use misconduct::latest_view;
pub(crate) use progress::{Progress, Tone};

use deed::Deed;
use rumormill_scenario::state::diagnosis::Assessment;
use rumormill_scenario::state::model::{ClockMode, HostCommand, Relay, Snapshot};
use std::sync::Arc;
use std::time::Duration;

/// Snapshots for which a deed may show no effect, of which there are four a second: ten seconds.
const PATIENCE: u8 = 40;
/// Snapshots for which its outcome stays on the screen: twelve seconds.
const OUTCOME_SNAPSHOTS: u8 = 48;
/// Snapshots for which its beginning and its outcome go before an urgent problem, as the answer to a command does: six seconds.
const NEWS_SNAPSHOTS: u8 = 24;
/// The user's messages, payments and blocks that stay in the lists, the latest ones.
pub(crate) const MAX_YOURS: usize = 16;

struct Followed {
    deed: Deed,
    snapshots_left: u8,
    since: Since,
}

/// What the user has done since a deed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Since {
    Nothing,
    /// They have taken something back, so the outcome of the deed may be what they are waiting for.
    Undo,
    SomethingElse,
}

impl Since {
    const fn of(command: &HostCommand) -> Self {
        use HostCommand::{ClearFaults, Resume, Undo};
        match command {
            HostCommand::UndoLatest(None) | HostCommand::Behave(_) | Undo(_) | ClearFaults | Resume(_) => Self::Undo,
            _ => Self::SomethingElse,
        }
    }
}

#[derive(Default)]
pub(crate) struct Deeds {
    /// It has had no effect yet.
    awaited: Option<Followed>,
    current: Option<Followed>,
    /// The number of deeds that have had an effect.
    count: u64,
    /// What the line says about the current one.
    pub progress: Option<Progress>,
    /// What the user has sent, the latest last. Automatic payments would displace it from the snapshot.
    yours: Vec<Arc<Relay>>,
    /// The time of the latest snapshot. An earlier one is a look into the past.
    present: Duration,
    /// Whether the user has changed the run at all.
    pub has_acted: bool,
    /// Snapshots since the line began to follow the user's latest action, or told its outcome.
    age_of_news: Option<u8>,
}

impl Deeds {
    /// The user has sent a command while looking at this snapshot.
    pub(crate) fn begin(&mut self, command: &HostCommand, snapshot: &Snapshot) {
        if command.changes_network() {
            self.has_acted = true;
            self.age_of_news = None;
            for earlier in self.awaited.iter_mut().chain(&mut self.current) {
                earlier.since = earlier.since.max(Since::of(command));
            }
        }
        if let Some(deed) = Deed::of(command, snapshot) {
            self.awaited = Some(Followed { deed, snapshots_left: PATIENCE, since: Since::Nothing });
        }
    }

    pub(super) fn follow(&mut self, snapshot: &Snapshot, assessment: &Assessment) {
        let before = self.milestone();
        self.update_progress(snapshot, assessment);

        self.age_of_news = match self.milestone() {
            None => None,
            reached if reached != before => Some(0),
            Some(_) => self.age_of_news.map(|age| age.saturating_add(1)),
        };
    }

    fn update_progress(&mut self, snapshot: &Snapshot, assessment: &Assessment) {
        self.progress = None;
        if snapshot.clock.elapsed < self.present {
            return;
        }
        self.present = snapshot.clock.elapsed;

        for own in &mut self.yours {
            if let Some(newer) = snapshot.relays.iter().find(|relay| is_same(relay, own)) {
                own.clone_from(newer);
            }
        }
        self.await_effect(snapshot);

        let Some(current) = &mut self.current else { return };
        self.progress = current.deed.progress(snapshot, assessment, self.yours.last());
        if self.progress.as_ref().is_some_and(|progress| progress.is_outcome) {
            current.snapshots_left -= 1;
            self.current.take_if(|current| current.snapshots_left == 0);
        }
    }

    fn await_effect(&mut self, snapshot: &Snapshot) {
        let Some(mut awaited) = self.awaited.take() else { return };
        let relay = awaited.deed.find_relay(snapshot, &self.yours);
        if relay.is_some() || awaited.deed.has_begun(snapshot) {
            self.yours.extend(relay);
            self.yours.drain(..self.yours.len().saturating_sub(MAX_YOURS));
            self.count += 1;
            self.current = Some(Followed { snapshots_left: OUTCOME_SNAPSHOTS, ..awaited });
            return;
        }

        // Nothing can happen in a paused run.
        awaited.snapshots_left -= u8::from(snapshot.clock.mode == ClockMode::Live);
        self.awaited = (awaited.snapshots_left > 0).then_some(awaited);
    }

    /// Changes when the line begins to follow a deed, and when that has its outcome. `None` while it has nothing to say, or the user
    /// waits for the answer to a later command.
    fn milestone(&self) -> Option<(u64, bool)> {
        let progress = self.progress.as_ref()?;
        let is_awaited = self.awaited.is_none() && self.current.as_ref()?.since <= Since::Undo;
        is_awaited.then_some((self.count, progress.is_outcome))
    }

    /// Whether the user has changed nothing since the current deed.
    pub(crate) fn is_latest(&self) -> bool {
        self.current.as_ref().is_some_and(|current| current.since == Since::Nothing)
    }

    /// Whether the last snapshot has shown the beginning or the outcome of the user's latest action.
    pub(crate) fn has_just_advanced(&self) -> bool {
        self.age_of_news == Some(0)
    }

    /// Whether the user may not have read that yet.
    pub(crate) fn has_news(&self) -> bool {
        self.age_of_news.is_some_and(|age| age < NEWS_SNAPSHOTS)
    }

    /// What the user had sent by this time, the latest last.
    pub(crate) fn yours(&self, until: Duration) -> impl DoubleEndedIterator<Item = &Arc<Relay>> {
        self.yours.iter().filter(move |relay| relay.at <= until)
    }

    pub(crate) fn is_yours(&self, relay: &Relay) -> bool {
        self.yours.iter().any(|own| is_same(own, relay))
    }
}

pub(crate) fn is_same(one: &Relay, other: &Relay) -> bool {
    one.key.is_some() && one.key == other.key && one.kind == other.kind
}
