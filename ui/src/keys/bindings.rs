//! The key bindings, in the order of the help page and the footer.

use super::Requires::{self, Class, Cluster, Faults, Live, Pause, Peers, Replay, Speed, Step};
use super::Scope::{self, Everywhere, Number, PopUp, Views};
use super::{Action, InputMode, Key, KeyBinding, KeyCode};
use crate::view_id::ViewId;
use rumormill_scenario::state::model::Snapshot;
use std::sync::LazyLock;

const fn ch(character: char) -> Key {
    key(KeyCode::Char(character))
}

const fn ctrl(character: char) -> Key {
    Key { code: KeyCode::Char(character), control: true }
}

const fn key(code: KeyCode) -> Key {
    Key { code, control: false }
}

/// A binding that works everywhere.
const fn bind(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    KeyBinding {
        action,
        name,
        keys,
        help: "",
        scope: Everywhere,
        requires: Requires::Nothing,
        in_footer: false,
        is_custom: false,
    }
}

/// A binding that the footer shows too.
const fn hint(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    KeyBinding { in_footer: true, ..bind(action, name, keys) }
}

/// A fault of the selected node or of its links.
const fn fault(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).faults(FAULT_VIEWS)
}

/// A lasting change of a cluster.
const fn edit(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    bind(action, name, keys).views(&[ViewId::Cluster]).requires(Cluster)
}

const fn peer(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).views(&[ViewId::Peers]).requires(Peers)
}

const fn payment(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).views(&[ViewId::Payments]).requires(Peers)
}

const fn stage(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).scope(Scope::Stage).requires(Requires::Stage)
}

/// A key that edits a text.
const fn text(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    bind(action, name, keys).scope(Scope::Text)
}

/// A key of the Peers view that the first page of a single node has too.
const fn single(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).views(&[ViewId::Node]).requires(Requires::SingleNode)
}

impl KeyBinding {
    const fn scope(self, scope: Scope) -> Self {
        Self { scope, ..self }
    }

    const fn views(self, views: &'static [ViewId]) -> Self {
        self.scope(Views(views))
    }

    /// Works in these views if faults can be injected.
    const fn faults(self, views: &'static [ViewId]) -> Self {
        self.views(views).requires(Faults)
    }

    const fn requires(self, requires: Requires) -> Self {
        Self { requires, ..self }
    }

    const fn help(self, help: &'static str) -> Self {
        Self { help, ..self }
    }
}

/// Some terminals send the code of Ctrl-H for Backspace.
const BACKSPACE: &[Key] = &[key(KeyCode::Backspace), ctrl('h')];

/// Views with a selected node whose links can be changed.
const FAULT_VIEWS: &[ViewId] = &[ViewId::Cluster, ViewId::Node, ViewId::Peers];
/// Views in which the arrow keys go to another panel.
const PANEL_VIEWS: &[ViewId] = &[ViewId::Cluster, ViewId::Faults];
/// Views in which they go to another node.
const NODE_VIEWS: &[ViewId] = &[ViewId::Node, ViewId::Peers, ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs];

pub(super) static KEY_BINDINGS: LazyLock<Vec<KeyBinding>> = LazyLock::new(|| {
    let views = || ViewId::ALL.iter().zip(&VIEW_KEYS);
    let show = |(view, key): (&ViewId, &'static Key)| {
        bind(Action::Show(*view), view.name(), std::slice::from_ref(key)).help(view.help())
    };
    let views = || views().map(show);
    TABLE
        .iter()
        .flat_map(|binding| if let Action::Show(_) = binding.action { views().collect() } else { vec![*binding] })
        .collect()
});

/// The keys that open the views.
static VIEW_KEYS: [Key; ViewId::ALL.len()] = {
    let mut keys = [ch('1'); ViewId::ALL.len()];
    let mut view = 0;
    while view < keys.len() {
        keys[view] = ch(ViewId::ALL[view].digit());
        view += 1;
    }
    keys
};

/// What the footer of a first view or of the diagram offers, as far as there is room. These views have too many keys to list them in the order of
/// the table.
pub(crate) fn main_actions(mode: InputMode, snapshot: &Snapshot, shows_diagram: bool) -> Option<&'static [Action]> {
    use Action::*;
    let is_replay = snapshot.recording.is_some();
    Some(match mode {
        InputMode::View(ViewId::Cluster | ViewId::Node) if is_replay => {
            &[Pause, SeekBack, SeekForward, PreviousMark, NextMark, Slower, Faster, Up, Down, Enter, Step, Topology, Help, Quit]
        }
        InputMode::View(ViewId::Messages) if shows_diagram => &[
            Up,
            Down,
            Enter,
            NextCause,
            NextKind,
            Columns,
            Filter,
            Pause,
            Step,
            SeekBack,
            SeekForward,
            Diagram,
            Slower,
            Faster,
            Freeze,
            Help,
            Quit,
        ],
        InputMode::View(ViewId::Cluster) => &[
            Up,
            Down,
            Ranking,
            Kill,
            Partition,
            Undo,
            AddNode,
            Pay,
            Pause,
            Slower,
            Faster,
            DoubleSpend,
            Enter,
            Dismiss,
            CommandLine,
            Latency,
            HashPower,
            Topology,
            SeekBack,
            SeekForward,
            NextPanel,
            Help,
            Quit,
        ],
        InputMode::View(ViewId::Node) if snapshot.is_single() => {
            &[Up, Down, Enter, Pay, Traffic, Connect, Ban, CommandLine, NextPanel, Publish, Filter, Help, Quit]
        }
        _ => return None,
    })
}

static TABLE: &[KeyBinding] = &[
    hint(Action::Up, "select", &[key(KeyCode::Up), ch('k')]).help("Moves up a row"),
    hint(Action::Down, "select", &[key(KeyCode::Down), ch('j')]).help("Moves down a row"),
    hint(Action::Left, "node", &[key(KeyCode::Left), ch('h')]).views(NODE_VIEWS).help("Shows the previous node"),
    hint(Action::Right, "node", &[key(KeyCode::Right)])
        .views(NODE_VIEWS)
        .help("Shows the next node. In Messages, Sync, Chain and Logs, the first press shows only the selected node"),
    bind(Action::NextPanel, "panel", &[ch('l')]).views(&[ViewId::Faults]).help("Goes to the next panel"),
    bind(Action::Right, "node", &[ch('l')]).views(&[ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs]).help("Shows the next node"),
    hint(Action::Enter, "open", &[key(KeyCode::Enter)]).views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Faults]).help(
        "Opens the selected item: the messages with a peer or on a link, a node, the subject of a problem, the path of a message, a block, a reorg, or the log at the time of an event. On a fault, undoes it",
    ),
    hint(Action::Topology, "network", &[ch('t')]).views(&[ViewId::Cluster]).help("Shows only the network, or the whole view again"),
    hint(Action::Ranking, "ranking", &[ch('R')])
        .views(&[ViewId::Cluster])
        .requires(Class)
        .help("Shows only the ranking of a class, or the whole view again"),
    fault(Action::Partition, "partition", &[ch('p')]).help("Separates the marked nodes, or the selected one, from all others"),
    hint(Action::PreviousPanel, "panel", &[key(KeyCode::Left), ch('h')]).views(PANEL_VIEWS).help("Goes to the previous panel"),
    hint(Action::NextPanel, "panel", &[key(KeyCode::Right)]).views(PANEL_VIEWS).help("Goes to the next panel"),
    hint(Action::Back, "back", &[key(KeyCode::Esc), key(KeyCode::Backspace)]).help("Returns to the previous view; closes help"),
    bind(Action::Publish, "publish", &[ch('M')]).requires(Peers).help(
        "Publishes a test message from the selected node; the Messages view shows its path and the time to reach all nodes",
    ),
    bind(Action::Mine, "mine", &[ch('N')]).requires(Peers).help("Has the selected node mine a new block now, even if it isn't a miner"),
    hint(Action::Pay, "pay", &[ch('$')])
        .views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Payments])
        .requires(Peers)
        .help("Opens a form to pay from the account of the selected node; proposes the selected peer"),
    payment(Action::Bump, "bump", &[ch('b')]).help("Offers a higher fee for the selected payment of a node; asks for the fee"),
    payment(Action::CancelPayment, "cancel", &[ch('c')]).help("Cancels the selected payment of a node, after confirmation"),
    hint(Action::Traffic, "traffic", &[ch('T')])
        .requires(Requires::Traffic)
        .help("Starts or stops small payments from a single node to its peers"),
    peer(Action::Connect, "connect", &[ch('a')]).help("Connects the selected node to an address; asks for the address"),
    peer(Action::Disconnect, "disconnect", &[ch('X')]).help("Closes the connection with the selected peer, which may reconnect"),
    peer(Action::Ban, "ban", &[ch('B')]).help("Bans the selected peer; asks for the duration"),
    single(Action::Connect, "connect", &[ch('a')]).help("Connects a single node to an address"),
    single(Action::Ban, "ban", &[ch('B')]).help("Bans the selected peer of a single node"),
    peer(Action::Unban, "unban", &[ch('n')]).help("Lifts the selected ban, or the only one; bans are listed below the peers"),
    bind(Action::Forget, "forget", &[ch('F')])
        .views(&[ViewId::Node, ViewId::Peers])
        .requires(Peers)
        .help("Removes an address from the address book; proposes that of a missing peer"),
    fault(Action::Kill, "kill", &[ch('x')]).requires(Cluster).help("Kills the selected node, like kill -9"),
    fault(Action::Restart, "restart", &[ch('r')]).requires(Cluster).help("Restarts the selected node with its own store"),
    fault(Action::Cut, "cut", &[ch('c')]).help("Cuts the selected link, or all links of the selected node"),
    fault(Action::Latency, "latency", &[ch('l')]).help("Adds latency to the selected link, or to all links of the selected node"),
    fault(Action::Loss, "loss", &[ch('d')]).help("Drops packets on the selected link, or on all links of the selected node"),
    fault(Action::Bandwidth, "bandwidth", &[ch('b')])
        .help("Limits the bandwidth of the selected link, or of all links of the selected node"),
    bind(Action::PauseNode, "pause node", &[ch('z')])
        .faults(FAULT_VIEWS)
        .help("Pauses the selected node with its connections open, or resumes it"),
    bind(Action::NextLink, "link", &[ch('o')])
        .faults(&[ViewId::Cluster])
        .help("Selects the next link of the selected node for Enter, c, l, d and b; after the last link, all links"),
    bind(Action::Mark, "mark", &[ch('v')]).faults(&[ViewId::Cluster]).help("Marks the selected node for p, A, L and !, or unmarks it"),
    edit(Action::AddNode, "add", &[ch('A')]).help("Adds a node with links to the selected node and the marked ones"),
    edit(Action::RemoveNode, "remove", &[ch('D')]).help("Removes the selected node from the run, after confirmation"),
    hint(Action::Dismiss, "dismiss", &[ch('D')])
        .views(&[ViewId::Cluster, ViewId::Node])
        .requires(Requires::Operator)
        .help("Hides the selected node if it is down, here and in `rumormill status`, until it starts again"),
    bind(Action::NextNetwork, "network", &[ch('o')]).requires(Requires::Watch).help("Shows the next network, if the watched nodes are on several"),
    edit(Action::ToggleLink, "link", &[ch('L')]).help("Links the selected node and the marked one, or removes their link"),
    edit(Action::HashPower, "hash power", &[ch('H')]).help("Gives the selected node a share of the hash power"),
    edit(Action::DoubleSpend, "double spend", &[ch('!')])
        .help("Has the selected miner spend coins twice; the victim is the marked node, or else a peer"),
    hint(Action::UndoSelected, "undo this", &[ch('U')]).faults(&[ViewId::Faults]).help("Undoes the selected fault"),
    hint(Action::Undo, "undo", &[ch('u')]).faults(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Faults]).help("Undoes the last fault"),
    hint(Action::ClearFaults, "clear all", &[ch('C')]).faults(&[ViewId::Faults]).help("Undoes all faults, after confirmation"),
    hint(Action::SavePreset, "save as preset", &[ch('e')])
        .views(&[ViewId::Faults])
        .requires(Cluster)
        .help("Saves the manual faults as a preset that repeats them"),
    hint(Action::SeekBack, "seek", &[ch('[')]).requires(Replay).help("Seeks back five seconds in the recording"),
    hint(Action::SeekForward, "seek", &[ch(']')]).requires(Replay).help("Seeks forward five seconds in the recording"),
    hint(Action::PreviousMark, "mark", &[ch('{')]).requires(Replay).help("Goes to the previous notable event of the recording"),
    hint(Action::NextMark, "mark", &[ch('}')]).requires(Replay).help("Goes to the next notable event of the recording"),
    hint(Action::Pause, "pause", &[ch('P')]).requires(Pause).help("Pauses or resumes the run. While an earlier moment is shown, it stops only that"),
    hint(Action::Step, "step", &[ch('.')]).requires(Step).help("Plays one event of a paused run"),
    hint(Action::Slower, "speed", &[ch('-')]).requires(Speed).help("Runs at the next lower speed: down to a tenth of real time"),
    hint(Action::Faster, "speed", &[ch('+'), ch('=')])
        .requires(Speed)
        .help("Runs at the next higher speed: up to a hundred times real time, then as fast as it can"),
    hint(Action::SeekBack, "rewind", &[ch('[')]).requires(Live).help("Shows what happened five seconds before, while the run goes on"),
    hint(Action::SeekForward, "rewind", &[ch(']')]).requires(Live).help("Goes five seconds forward again, up to the present"),
    bind(Action::Problems, "problems", &[ch('E')])
        .help("Lists all problems with their remedies. The next key applies to the node of the selected problem"),
    bind(Action::Describe, "description", &[ch('i')]).help("Shows the description of the run and its notes so far, and how to join a class"),
    bind(Action::PageUp, "page up", &[key(KeyCode::PageUp), ctrl('b')]).help("Moves up a page"),
    bind(Action::PageDown, "page down", &[key(KeyCode::PageDown), ctrl('f')]).help("Moves down a page"),
    bind(Action::HalfPageUp, "half page up", &[ctrl('u')]).help("Moves up half a page"),
    bind(Action::HalfPageDown, "half page down", &[ctrl('d')]).help("Moves down half a page"),
    bind(Action::First, "first", &[ch('g')]).help("Goes to the first row; among the messages on a link, that is the handshake"),
    bind(Action::Last, "last", &[ch('G')]).help("Goes to the last row; in the Logs view and in a diagram, follows new lines again"),
    bind(Action::Home, "home", &[key(KeyCode::Home)]).help("Goes to the first row; in a replay, to its start"),
    bind(Action::End, "end", &[key(KeyCode::End)]).help("Goes to the last row; in a replay, to its end"),
    hint(Action::Metric, "metric", &[ch('m')])
        .views(&[ViewId::Cluster])
        .help("Labels the links of the network with bandwidth or ping; colors many nodes by lag or branch, and any nodes by a value of a protocol"),
    bind(Action::NextPanel, "panel", &[ch('w')]).help("Moves the focus to the next panel"),
    bind(Action::PreviousPanel, "panel", &[ch('W')]).help("Moves the focus to the previous panel"),
    bind(Action::Enlarge, "enlarge", &[ch('Z')]).help("Shows only the panel with the focus, or all panels again"),
    hint(Action::Sort, "sort", &[ch('s')]).views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Sync]).help("Sorts the table by its next column; a click on a title does too"),
    bind(Action::Reverse, "reverse", &[ch('S')]).views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Sync]).help("Reverses the sort order"),
    bind(Action::Columns, "columns", &[ch('|')]).views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Sync]).help("Chooses the columns of the table"),
    hint(Action::Follow, "follow", &[ch('f')]).views(&[ViewId::Logs]).help("Follows new lines, or stops following"),
    hint(Action::NextKind, "kinds", &[ch('f')])
        .views(&[ViewId::Messages])
        .help("Shows only messages of the next kind; after the last kind, all messages. In a diagram, chooses the kinds to hide"),
    bind(Action::Columns, "nodes", &[ch('|')]).views(&[ViewId::Messages]).help("Chooses the nodes of the diagram"),
    bind(Action::NextCause, "next cause", &[ch('n')])
        .views(&[ViewId::Messages])
        .help("In the diagram of a protocol, jumps to each of the conflicting claims, and then back through the faults"),
    hint(Action::Diagram, "switch", &[ch('d')])
        .views(&[ViewId::Messages])
        .help("Switches between the sequence diagram of a custom protocol and the relayed blocks and payments"),
    hint(Action::NextLevel, "level", &[ch('v')])
        .views(&[ViewId::Logs])
        .help("Shows the next level: errors only, then also warnings, and so on"),
    hint(Action::AllNodes, "all nodes", &[ch('a')]).views(&[ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs]).help("Shows all nodes again"),
    hint(Action::Filter, "filter", &[ch('/')])
        .help("Shows only the rows of the list with the focus that contain the typed text; in the help, searches the keys"),
    hint(Action::CommandLine, "command", &[ch(':')])
        .help("Opens the command line: a node, peer, block or view to go to, or a command such as kill n3"),
    bind(Action::Copy, "copy", &[ch('y')])
        .help("Copies the selection: an address, an id, a log line, a fault as a line of a preset"),
    bind(Action::ResetCounters, "reset counters", &[ch('0')]).help("Counts messages, duplicates, drops and reorgs from zero"),
    hint(Action::Freeze, "freeze", &[ch(' ')]).help("Freezes or unfreezes the view while the run continues"),
    bind(Action::NextView, "next view", &[key(KeyCode::Tab)]).help("Goes to the next view"),
    bind(Action::PreviousView, "previous view", &[key(KeyCode::BackTab)]).help("Goes to the previous view"),
    // Stands for all views.
    bind(Action::Show(ViewId::Cluster), "", &[]),
    bind(Action::Stage, "stage", &[ch('V')])
        .requires(Requires::Stage)
        .help("Returns to the stage of a demo or a lesson: its note and its large panels"),
    stage(Action::PreviousStep, "previous, next", &[key(KeyCode::Left), key(KeyCode::PageUp)])
        .help("Returns to the previous step and its picture"),
    stage(Action::NextStep, "previous, next", &[key(KeyCode::Right), ch(' '), key(KeyCode::PageDown)])
        .help("Plays up to the next step and waits there. Press it again to skip ahead"),
    stage(Action::Autoplay, "autoplay", &[ch('a')]).help("Starts or stops autoplay, which leaves each note up long enough to read"),
    stage(Action::EditPayment, "edit", &[ch('e')])
        .requires(Requires::CopiedBlocks)
        .help("Changes the amount of the payment in the selected block. Esc restores all blocks"),
    stage(Action::Remine, "mine", &[ch('m')]).requires(Requires::CopiedBlocks).help("Mines the selected block again, on top of the one before it"),
    hint(Action::Help, "help", &[ch('?')]).help("Lists the keys that work here; again, all keys and the words on the dashboard"),
    bind(Action::Redraw, "redraw", &[ctrl('l')]).help("Draws the screen again, as after another program has written to the terminal"),
    bind(Action::Suspend, "suspend", &[ctrl('z')]).help("Suspends the program; `fg` in the shell resumes it, and `bg` lets it run without the dashboard"),
    hint(Action::Quit, "quit", &[ch('q'), ctrl('c')]).help("Ends the run"),
    hint(Action::Complete, "complete", &[key(KeyCode::Tab)])
        .scope(Scope::CommandLine)
        .help("Completes the command line; again, with the next candidate"),
    bind(Action::PreviousCandidate, "complete", &[key(KeyCode::BackTab)])
        .scope(Scope::CommandLine)
        .help("Completes it with the previous candidate"),
    hint(Action::Accept, "accept", &[key(KeyCode::Enter)]).scope(Scope::Input).help("Keeps the filter, or runs the command"),
    hint(Action::CancelInput, "cancel", &[key(KeyCode::Esc)]).scope(Scope::Input).help("Clears the text and leaves the input"),
    hint(Action::PreviousCommand, "history", &[key(KeyCode::Up)]).scope(Scope::CommandLine).help("Recalls the previous command"),
    hint(Action::NextCommand, "history", &[key(KeyCode::Down)])
        .scope(Scope::CommandLine)
        .help("Recalls the next command, and after the last one what you had typed"),
    text(Action::CursorLeft, "cursor", &[key(KeyCode::Left)]).help("Moves the cursor to the left"),
    text(Action::CursorRight, "cursor", &[key(KeyCode::Right)]).help("Moves the cursor to the right"),
    text(Action::CursorToStart, "start", &[key(KeyCode::Home), ctrl('a')]).help("Moves the cursor to the start"),
    text(Action::CursorToEnd, "end", &[key(KeyCode::End), ctrl('e')]).help("Moves the cursor to the end"),
    text(Action::DeleteInputCharacter, "erase", BACKSPACE).help("Deletes the character before the cursor"),
    text(Action::DeleteNextCharacter, "erase", &[key(KeyCode::Delete)]).help("Deletes the character at the cursor"),
    text(Action::DeleteWord, "erase word", &[ctrl('w')]).help("Deletes the word before the cursor"),
    text(Action::EmptyInput, "empty", &[ctrl('u')]).help("Deletes all characters before the cursor"),
    bind(Action::Quit, "quit", &[ctrl('c')]).scope(Scope::Input).help("Ends the run"),
    hint(Action::PreviousField, "field", &[key(KeyCode::Up), key(KeyCode::BackTab)])
        .scope(PopUp)
        .help("Goes to the previous field"),
    hint(Action::NextField, "field", &[key(KeyCode::Down), key(KeyCode::Tab)]).scope(PopUp).help("Goes to the next field"),
    hint(Action::Decrease, "change", &[key(KeyCode::Left), ch('-')]).scope(Number).help("Decreases the value; digits enter one"),
    hint(Action::Increase, "change", &[key(KeyCode::Right), ch('+')])
        .scope(Number)
        .help("Increases the value; after the longest duration: until undone"),
    bind(Action::DeleteCharacter, "erase", BACKSPACE).scope(Number).help("Deletes the last digit"),
    hint(Action::Confirm, "apply", &[key(KeyCode::Enter)]).scope(PopUp).help("Goes to the next empty field, or applies the pop-up"),
    hint(Action::Cancel, "cancel", &[key(KeyCode::Esc)]).scope(PopUp).help("Closes the pop-up without a change"),
    bind(Action::Quit, "quit", &[ctrl('c')]).scope(PopUp).help("Ends the run"),
];
