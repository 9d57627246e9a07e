//! What actions do, grouped by what they act on.
//!
//! Each handler gets only the state that it needs. For anything beyond that, it returns an
//! [`Followup`](crate::input::followup::Followup).

pub(super) mod contents;
pub(super) mod help;
pub(super) mod menu;
pub(super) mod pages;
pub(super) mod playback;
pub(super) mod popup;
pub(super) mod problems;
pub(super) mod run;
pub(super) mod table;
pub(super) mod typing;

use crate::keys::{Action, InputMode};

/// The component that handles an action. Unless a variant says otherwise, that is `perform` in the
/// module of the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Handler {
    /// The handler for commands to the run that are the same in every view.
    Run,
    /// The handler for pausing, seeking and changing the speed of the run.
    Playback,
    /// The handler for switching screens and moving the focus between panels.
    Pages,
    /// The handler for moving the selected row in the focused panel:
    /// [`Pages::move_selection`](pages::Pages::move_selection).
    Rows,
    Help,
    /// The handler for the data in the views: copying, resetting counters, and choosing the network
    /// or diagram.
    Contents,
    /// The handler for sorting a table and choosing its columns.
    Table,
    /// The handler for actions that depend on the open view:
    /// [`View::perform`](crate::views::View::perform). Views pass the keys of faults on to
    /// `input::fault_keys`, with what they have selected.
    View,
    /// The handler for typing a command, a filter or a rumor.
    Typing,
    PopUp,
    /// Opens the list of problems, which then gets every action first.
    Problems,
    /// Opens the menu, which then gets every action first.
    Menu,
    /// Opens the preset picker, which then gets every action first.
    Picker,
    /// No handler, because the action has already taken effect before it is routed.
    Nobody,
}

impl Handler {
    /// Returns the handler for an action. An open pop-up or help screen intercepts the actions that
    /// it can use, and every other action has one fixed handler.
    pub(super) fn of(action: Action, mode: InputMode) -> Self {
        let usual = Self::usual(action);
        match mode {
            InputMode::PopUp | InputMode::Form => Self::PopUp,
            InputMode::Help if help::takes(action) || usual == Self::Rows => Self::Help,
            _ => usual,
        }
    }

    const fn usual(action: Action) -> Self {
        use Action::*;
        match action {
            Quit | Publish | Mine | Traffic | Pay | Dismiss | Undo => Self::Run,
            Spam | InvalidBlocks | ForgedPayments | Mining | AllMining => Self::Run,

            Freeze | Pause | Step | Faster | Slower => Self::Playback,
            SeekBack | SeekForward | PreviousMark | NextMark | Home | End => Self::Playback,
            NextStep | PreviousStep | Autoplay => Self::Playback,

            Show(_) | NextView | PreviousView | NextPanel | PreviousPanel | Enlarge | Back => {
                Self::Pages
            }
            Up | Down | PageUp | PageDown | HalfPageUp | HalfPageDown | First | Last => Self::Rows,
            Help => Self::Help,
            Copy | ResetCounters | NextNetwork | Diagram => Self::Contents,
            Sort | Reverse | Columns => Self::Table,

            Enter | Left | Right | AllNodes | NextLink | Mark => Self::View,
            Topology | Ranking | Metric | Follow | NextLevel | NextKind | NextCause => Self::View,
            Kill | Restart | PauseNode | Cut | Partition | Latency | Loss | Bandwidth => Self::View,
            UndoSelected | ClearFaults | SavePreset => Self::View,
            AddNode | RemoveNode | ToggleLink | HashPower | DoubleSpend => Self::View,
            Connect | Disconnect | Ban | Unban | Forget | Bump | CancelPayment => Self::View,

            Filter | CommandLine | Accept | CancelInput => Self::Typing,
            Complete | PreviousCandidate | PreviousCommand | NextCommand => Self::Typing,
            CursorLeft | CursorRight | WordLeft | WordRight | CursorToStart | CursorToEnd => {
                Self::Typing
            }
            DeleteInputCharacter | DeleteNextCharacter | DeleteWord | DeleteNextWord
            | DeleteToEnd | EmptyInput => Self::Typing,

            Confirm | Cancel | PreviousField | NextField | Decrease | Increase
            | DeleteCharacter => Self::PopUp,
            Problems => Self::Problems,
            Menu => Self::Menu,
            Presets => Self::Picker,

            // The terminal carries out `Suspend` and `Redraw`, and `App::act` handles `Describe`.
            Suspend | Redraw | Describe => Self::Nobody,
            // `App::route` offers these actions to the stage before it looks for a handler.
            Stage | EditPayment | Remine => Self::Nobody,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view_id::ViewId;

    fn handlers<const N: usize>(mode: InputMode, actions: [Action; N]) -> [Handler; N] {
        actions.map(|action| Handler::of(action, mode))
    }

    #[test]
    fn form_takes_the_keys_for_text() {
        let actions = [Action::DeleteWord];
        assert_eq!(handlers(InputMode::Command, actions), [Handler::Typing]);
        assert_eq!(handlers(InputMode::Form, actions), [Handler::PopUp]);
    }

    #[test]
    fn help_takes_the_keys_that_would_move_in_the_view_behind_it() {
        let actions = [Action::Down, Action::NextPanel, Action::Pause];
        assert_eq!(
            handlers(InputMode::View(ViewId::Logs), actions),
            [Handler::Rows, Handler::Pages, Handler::Playback]
        );
        assert_eq!(
            handlers(InputMode::Help, actions),
            [Handler::Help, Handler::Help, Handler::Playback]
        );
    }
}
