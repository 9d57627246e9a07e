//! Decides whether the dashboard stops at a failure of its run, and where it shows it.

use crate::input::followup::Followup;
use crate::keys::{Action, KeyMap};
use crate::state::UiState;
use crate::state::location::Screen;
use crate::style::glyphs::GlyphSet;
use crate::view_id::ViewId;
use rumormill_scenario::state::model::{ClockMode, Snapshot};

/// What is halted when the run has a failure: the run itself, or only the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Halt {
    /// The run itself has paused at the failure, as simulations and replays do.
    Run,
    /// Only the screen freezes at the failure, because real nodes keep running.
    Screen,
}

impl Halt {
    pub(super) fn message(self, ui: &UiState, keys: &KeyMap, glyphs: GlyphSet) -> String {
        let (action, text) = match self {
            Self::Run => (Action::Pause, "the run has stopped at its failure"),
            Self::Screen => {
                (Action::Freeze, "the screen stands still at the failure, while the nodes go on")
            }
        };
        match keys.label(action, ui.key_context(), glyphs) {
            Some(key) if ui.snapshot.clock.mode != ClockMode::Ended => {
                format!("{text}; {key} continues")
            }
            _ => text.to_owned(),
        }
    }
}

#[derive(Default)]
pub(super) struct Failures {
    /// The number of failures in the previous snapshot.
    seen: usize,
}

impl Failures {
    /// Returns whether to pause the run or only freeze the screen, if the snapshot has a new
    /// failure that is worth stopping at. Returns `None` otherwise.
    pub(super) fn halt_at(&mut self, snapshot: &Snapshot) -> Option<Halt> {
        let seen = std::mem::replace(&mut self.seen, snapshot.failures.len());
        let latest = snapshot.failures.get(seen..)?.last()?;
        if snapshot.host.abilities.pause && latest.interrupts(snapshot.stage.as_deref()) {
            return Some(Halt::Run);
        }

        // Freeze only for a protocol's failure, which would scroll out of the sequence diagram.
        latest.is_of_protocol().then_some(Halt::Screen)
    }
}

/// Opens the view that shows the run's failures. If that view is already open, closes any detail
/// screen that would hide them.
pub(super) fn open_view(ui: &UiState) -> Followup {
    let view = if ui.snapshot.sequence.is_some() { ViewId::Messages } else { ViewId::Faults };
    if view == ui.view() { Followup::Switch(Screen::View(view)) } else { Followup::open_view(view) }
}
