//! Where the user is: a stack of screens. Opening something pushes one, and going back pops it.
//!
//! A screen carries what it was opened with, and its [`Visit`] adds the focus and the marks. So
//! going back finds them as they were left, and they end with their screen.

use super::observed_link::ObservedLink;
use super::relay_key;
use crate::view_id::{Panel, ViewId};
use rumormill_scenario::state::model::{ObservedReorg, RelayTrace, SequenceRow, Snapshot};
use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

/// The maximum number of screens remembered for going back, not counting the first one.
const MAX_WAY_BACK: usize = 16;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Screen {
    /// The presentation screen of a demo or lesson, which is always at the bottom of the stack. It
    /// uses the Cluster view's keys, and the Cluster view is shown instead whenever the run has
    /// nothing to present.
    Stage,
    /// A view in its default state, as its digit key opens it.
    View(ViewId),
    /// The list of relayed messages, in a run whose Messages view would otherwise show a sequence
    /// diagram.
    Relays,
    /// The sequence diagram, opened at a row.
    DiagramAt(Box<SequenceRow>),
    /// The block tree, opened at the block with a short id.
    ChainAt(String),
    /// The log of a node, or that of the whole run, opened at a moment.
    LogAt {
        node: Option<u32>,
        at: Duration,
    },
    /// The path of a message, which may no longer be in the snapshot.
    Trace(Box<RelayTrace>),
    /// The diagram of the messages captured on one link.
    Conversation(ObservedLink),
    /// The details of the block with this short id.
    Block(String),
    Reorg(Arc<ObservedReorg>),
    /// The details of the selected node's block download.
    Downloads,
}

impl Screen {
    /// Returns the view whose tab and keys this screen uses.
    pub(crate) const fn view(&self) -> ViewId {
        match self {
            Self::Stage => ViewId::Cluster,
            Self::View(view) => *view,
            Self::Relays | Self::DiagramAt(_) | Self::Trace(_) | Self::Conversation(_) => {
                ViewId::Messages
            }
            Self::ChainAt(_) | Self::Block(_) | Self::Reorg(_) => ViewId::Chain,
            Self::LogAt { .. } => ViewId::Logs,
            Self::Downloads => ViewId::Sync,
        }
    }

    /// Returns whether the screen shows the details of one item from a list.
    pub(crate) const fn is_detail(&self) -> bool {
        matches!(
            self,
            Self::Trace(_)
                | Self::Conversation(_)
                | Self::Block(_)
                | Self::Reorg(_)
                | Self::Downloads
        )
    }
}

/// A window that can lie on top of the screen stack. It gets the keys first, while the screen below
/// it stays open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Overlay {
    Help,
    Problems,
    Menu,
}

/// An entry of the screen stack: a screen, with its focused panel and the nodes that the user has
/// marked on it.
#[derive(Clone, Debug)]
pub(crate) struct Visit {
    /// An id that distinguishes stack entries for the same view. A detail screen shares the id of
    /// the entry that it was opened from.
    pub number: u64,
    pub screen: Screen,
    /// The panel that has the keyboard focus.
    pub focus: Panel,
    /// Whether only the focused panel is shown.
    pub enlarged: bool,
    /// Whether the view is narrowed to the selected node.
    pub one_node: bool,
    /// The other end of the selected link; `None` selects all links of the selected node.
    pub link_to: Option<u32>,
    /// Nodes marked for the next command that takes several.
    pub marked: BTreeSet<u32>,
}

impl Visit {
    const fn new(number: u64, screen: Screen) -> Self {
        // Only these views begin with one node. The others show all until the user asks for one.
        let one_node = matches!(screen.view(), ViewId::Node | ViewId::Peers);
        Self {
            number,
            screen,
            focus: 0,
            enlarged: false,
            one_node,
            link_to: None,
            marked: BTreeSet::new(),
        }
    }

    fn follow(&mut self, snapshot: &Snapshot) {
        self.marked.retain(|node| snapshot.node(*node).is_some());
        self.link_to.take_if(|node| snapshot.node(*node).is_none());

        match &mut self.screen {
            Screen::Trace(relay) => {
                let key = relay_key(relay);
                if let Some(newer) = snapshot.relays.iter().find(|newer| relay_key(newer) == key) {
                    RelayTrace::clone_from(relay, newer);
                }
            }
            Screen::Reorg(reorg) => {
                if let Some(newer) = snapshot.reorgs.iter().find(|newer| newer.key() == reorg.key())
                {
                    *reorg = Arc::clone(newer);
                }
            }
            _ => {}
        }
    }
}

/// The navigation stack of screens, from the bottom up. It is never empty.
#[derive(Debug)]
pub(crate) struct Location {
    below: Vec<Visit>,
    here: Visit,
    overlay: Option<Overlay>,
    /// The id of the most recently created entry of the screen stack.
    latest: u64,
}

impl Default for Location {
    fn default() -> Self {
        Self {
            below: Vec::new(),
            here: Visit::new(0, Screen::View(ViewId::Cluster)),
            overlay: None,
            latest: 0,
        }
    }
}

impl Location {
    pub(super) const fn here(&self) -> &Visit {
        &self.here
    }

    pub(super) const fn here_mut(&mut self) -> &mut Visit {
        &mut self.here
    }

    pub(crate) fn first(&self) -> &Screen {
        &self.below.first().unwrap_or(&self.here).screen
    }

    /// Returns whether the open screen shows an item's details, and was opened from the view that
    /// it belongs to.
    pub(crate) fn is_within_view(&self) -> bool {
        let screen = &self.here.screen;
        screen.is_detail()
            && self.below.last().is_some_and(|previous| previous.screen.view() == screen.view())
    }

    /// Pushes a screen, but never stacks a view on itself. Returns false if the user is there
    /// already.
    pub(crate) fn open(&mut self, screen: Screen) -> bool {
        if screen.view() != self.here.screen.view() {
            let visit = self.begin_visit(screen);
            self.push(visit);
            return true;
        }

        match (&self.here.screen, &screen) {
            (from, to) if to.is_detail() || matches!(from, Screen::Stage) => {
                // Within a view, the user's choices carry over.
                self.push(Visit { screen, focus: 0, ..self.here.clone() });
            }
            // The messages on a link only borrow the tab of their view, so opening that view leaves
            // them.
            (Screen::Conversation(_), _) => self.switch(screen),
            (_, Screen::View(_)) => return false,
            _ => self.switch(screen),
        }
        true
    }

    const fn begin_visit(&mut self, screen: Screen) -> Visit {
        self.latest += 1;
        Visit::new(self.latest, screen)
    }

    /// Returns whether the stack entry with this `number` is still below the open screen, so that
    /// going back can reach it.
    pub(crate) fn leads_back_to(&self, number: u64) -> bool {
        self.below.iter().any(|visit| visit.number == number)
    }

    fn push(&mut self, visit: Visit) {
        self.below.push(mem::replace(&mut self.here, visit));

        // A page has one scroll position for each kind of detail, so a detail replaces an earlier
        // one of its kind.
        if self.here.screen.is_detail() {
            let kind = mem::discriminant(&self.here.screen);
            self.below.retain(|earlier| mem::discriminant(&earlier.screen) != kind);
        }
        if self.below.len() > 1 + MAX_WAY_BACK {
            self.below.remove(1);
        }
    }

    /// Replaces the open view with `screen`, closing any detail screen that was opened in it. A
    /// stage is not replaced, only covered.
    pub(crate) fn switch(&mut self, screen: Screen) {
        let visit = self.begin_visit(screen);
        if matches!(self.here.screen, Screen::Stage) {
            return self.push(visit);
        }

        if self.is_within_view() {
            self.below.pop();
        }
        self.here = visit;
    }

    /// Closes the overlay if one is open, and otherwise the top screen, unless it is the only one
    /// on the stack.
    pub(crate) fn pop(&mut self) {
        if self.overlay.take().is_some() {
            return;
        }
        if let Some(previous) = self.below.pop() {
            self.here = previous;
        }
    }

    /// Returns to the screen at the bottom of the navigation stack. An open overlay stays open.
    pub(crate) fn pop_all(&mut self) {
        if let Some(first) = self.below.drain(..).next() {
            self.here = first;
        }
    }

    /// Inserts a screen at the bottom of the navigation stack.
    pub(crate) fn insert_first(&mut self, screen: Screen) {
        let visit = self.begin_visit(screen);
        self.below.insert(0, visit);
    }

    pub(crate) const fn cover(&mut self, overlay: Overlay) {
        self.overlay = Some(overlay);
    }

    pub(crate) fn close(&mut self, overlay: Overlay) {
        self.overlay.take_if(|open| *open == overlay);
    }

    pub(crate) fn shows(&self, overlay: Overlay) -> bool {
        self.overlay == Some(overlay)
    }

    pub(crate) const fn is_covered(&self) -> bool {
        self.overlay.is_some()
    }

    /// Updates the messages and reorgs that the screens show from a new snapshot, and deselects
    /// nodes that have left.
    pub(super) fn follow(&mut self, snapshot: &Snapshot) {
        for visit in self.visits() {
            visit.follow(snapshot);
        }
    }

    pub(crate) fn clear_marks(&mut self) {
        for visit in self.visits() {
            visit.marked.clear();
        }
    }

    pub(crate) fn deselect_links(&mut self) {
        for visit in self.visits() {
            visit.link_to = None;
        }
    }

    /// Closes the detail screens for messages, links and blocks, because their network is no longer
    /// shown. The current view stays open.
    pub(super) fn forget_network(&mut self) {
        if self.here.screen.is_detail() && !matches!(self.here.screen, Screen::Downloads) {
            self.switch(Screen::View(self.here.screen.view()));
        }
        self.below.retain(|visit| !visit.screen.is_detail());
    }

    fn visits(&mut self) -> impl Iterator<Item = &mut Visit> {
        self.below.iter_mut().chain([&mut self.here])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: Screen = Screen::View(ViewId::Cluster);
    const CHAIN: Screen = Screen::View(ViewId::Chain);
    const LOGS: Screen = Screen::View(ViewId::Logs);

    fn block(id: &str) -> Screen {
        Screen::Block(id.to_owned())
    }

    fn after(screens: impl IntoIterator<Item = Screen>) -> Location {
        let mut location = Location::default();
        for screen in screens {
            location.open(screen);
        }
        location
    }

    fn stack(mut location: Location) -> Vec<Screen> {
        location.visits().map(|visit| visit.screen.clone()).collect()
    }

    #[test]
    fn neither_a_view_nor_a_detail_is_stacked_on_itself() {
        assert_eq!(
            stack(after([CHAIN, CHAIN, block("a"), block("b")])),
            [CLUSTER, CHAIN, block("b")]
        );
    }

    #[test]
    fn switching_replaces_a_view_with_its_detail() {
        let mut location = after([CHAIN, block("a")]);
        location.switch(LOGS);
        assert_eq!(stack(location), [CLUSTER, LOGS]);
    }

    #[test]
    fn long_way_back_still_ends_at_the_first_screen() {
        let screens = stack(after([CHAIN, LOGS].into_iter().cycle().take(MAX_WAY_BACK + 2)));
        assert_eq!(screens.len(), MAX_WAY_BACK + 2);
        assert_eq!(screens[..2], [CLUSTER, LOGS]);
    }

    #[test]
    fn details_of_another_network_are_closed() {
        let mut location = after([CHAIN, block("a"), Screen::Trace(Box::default())]);
        location.forget_network();
        assert_eq!(stack(location), [CLUSTER, CHAIN, Screen::View(ViewId::Messages)]);
    }
}
