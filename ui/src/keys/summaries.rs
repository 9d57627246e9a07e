//! A few words for each key, for the short help.

use super::{Action, KeyBinding};

impl KeyBinding {
    /// Returns the binding's few words in the short help, or `None` if only the full help lists it.
    /// Keys with the same summary share an entry.
    pub(crate) fn summary(&self) -> Option<&'static str> {
        use Action::*;
        Some(match self.action {
            Menu => "menu of actions",
            Up | Down => "select",
            Left | Right => "other node",
            Enter => "open the selection",
            Back => "go back",
            Show(_) => "go to a view",
            NextPanel | PreviousPanel => "other panel",
            Enlarge => "enlarge the panel",
            Problems => "list all problems",
            Topology => "large network",
            Metric => "label the links",
            NextNetwork => "other network",
            Dismiss => "dismiss a dead node",
            Publish => "spread a rumor",
            Mine => "mine a block",
            Bump => "raise the fee",
            CancelPayment => "cancel the payment",
            Traffic => "automatic payments",
            Connect => "connect to a peer",
            Forget => "forget an address",
            Kill => "kill the node",
            Restart => "restart the node",
            PauseNode => "pause the node",
            Cut => "cut its links",
            Latency => "add latency",
            Loss => "add packet loss",
            Bandwidth => "limit bandwidth",
            NextLink => "select a link",
            Mark => "mark the node",
            AddNode => "add a node",
            RemoveNode => "remove the node",
            ToggleLink => "link marked nodes",
            Undo => "undo your action",
            ClearFaults => "undo all faults",
            PreviousMark | NextMark => "notable moments",
            Pause => "pause the run",
            Freeze => "freeze the screen",
            NextLevel => "log level",
            NextKind => "choose kinds",
            Diagram => "diagram or list",
            Presets => "open another preset",
            Describe => "about this run",
            PreviousStep | NextStep => "previous, next step",
            EditPayment => "edit the payment",
            Remine => "mine it again",
            CommandLine => "type a command",
            PageUp | PageDown | HalfPageUp | HalfPageDown | First | Last | Home | End => {
                return None;
            }
            NextView | PreviousView | Reverse | ResetCounters | Redraw | Suspend | Help => {
                return None;
            }
            _ => self.name,
        })
    }
}
