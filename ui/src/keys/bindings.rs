//! The actions with their keys, in the order of the help page, the footer and each group of the
//! menu.

use super::Requires::{self, Class, Live};
use super::Scope::{self, Everywhere, Number, PopUp, Views};
use super::menu::Group::{self, Act, Fail, Links, Misbehave, Peer};
use super::menu::{MenuEntry, Wording};
use super::{Action, InputMode, Key, KeyBinding, KeyCode};
use crate::view_id::ViewId;
use rumormill_scenario::state::control::Capability;
use std::sync::LazyLock;

const fn ch(character: char) -> Key {
    key(KeyCode::Char(character))
}

const fn ctrl(character: char) -> Key {
    with_ctrl(KeyCode::Char(character))
}

const fn with_ctrl(code: KeyCode) -> Key {
    Key { code, control: true }
}

const fn key(code: KeyCode) -> Key {
    Key { code, control: false }
}

/// Creates a key binding that works everywhere.
const fn bind(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    KeyBinding {
        action,
        name,
        keys,
        help: "",
        scope: Everywhere,
        requires: Requires::Nothing,
        in_footer: false,
        menu: None,
        is_custom: false,
    }
}

/// Creates a key binding that the footer also shows.
const fn hint(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    KeyBinding { in_footer: true, ..bind(action, name, keys) }
}

/// Creates the key binding for a fault of the selected node or of its links.
const fn fault(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).views(FAULT_VIEWS).needs(Capability::NetworkFaults)
}

/// Creates the key binding for a fault that a single node applies to itself.
const fn own_fault(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    bind(action, name, keys).views(&[ViewId::Node, ViewId::Peers]).needs(Capability::OwnFaults)
}

/// Creates the binding for a kind of misbehavior, which has no key and is chosen from the menu.
const fn misconduct(action: Action, name: &'static str) -> KeyBinding {
    bind(action, name, &[]).views(FAULT_VIEWS).needs(Capability::ClusterFaults)
}

/// Creates the key binding for a permanent change to a cluster.
const fn edit(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    bind(action, name, keys).views(&[ViewId::Cluster]).needs(Capability::ClusterFaults)
}

const fn peer(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).views(&[ViewId::Peers]).needs(Capability::NodeRequests)
}

const fn payment(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).views(&[ViewId::Payments]).needs(Capability::NodeRequests)
}

const fn stage(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    hint(action, name, keys).scope(Scope::Stage).requires(Requires::Stage)
}

/// Creates a key binding for editing text.
const fn text(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    bind(action, name, keys).scope(Scope::Text)
}

/// Creates the Node view's copy of a key binding of the Peers view.
const fn node_peer(action: Action, name: &'static str, keys: &'static [Key]) -> KeyBinding {
    bind(action, name, keys).views(&[ViewId::Node]).needs(Capability::NodeRequests)
}

impl KeyBinding {
    const fn scope(self, scope: Scope) -> Self {
        Self { scope, ..self }
    }

    const fn views(self, views: &'static [ViewId]) -> Self {
        self.scope(Views(views))
    }

    /// Restricts the binding to these views, and to hosts that can inject faults.
    const fn faults(self, views: &'static [ViewId]) -> Self {
        self.views(views).needs(Capability::Faults)
    }

    const fn requires(self, requires: Requires) -> Self {
        Self { requires, ..self }
    }

    const fn needs(self, capability: Capability) -> Self {
        self.requires(Requires::Can(capability))
    }

    const fn help(self, help: &'static str) -> Self {
        Self { help, ..self }
    }

    /// Lists the binding in the menu, with a sentence on what to watch for.
    const fn menu(self, group: Group, label: &'static str, advice: &'static str) -> Self {
        Self {
            menu: Some(MenuEntry { group, wording: Wording { label, advice }, opposite: None }),
            ..self
        }
    }

    /// Sets the menu's alternative wording, which is used while choosing the action would undo it.
    const fn or(self, label: &'static str, advice: &'static str) -> Self {
        let Some(entry) = self.menu else { panic!("the binding isn't in the menu") };
        Self {
            menu: Some(MenuEntry { opposite: Some(Wording { label, advice }), ..entry }),
            ..self
        }
    }
}

/// The keys that act as Backspace, including Ctrl-H, whose code some terminals send for it.
const BACKSPACE: &[Key] = &[key(KeyCode::Backspace), ctrl('h')];

const RECOVERY_ADVICE: &str = "Its peers pardon it. Watch it reconnect and catch up.";
const OWN_RECOVERY_ADVICE: &str = "Your reputation recovers slowly, and any ban has to run out.";

/// The views in which fault keys work, because they have a selected node whose links can be
/// changed.
const FAULT_VIEWS: &[ViewId] = &[ViewId::Cluster, ViewId::Node, ViewId::Peers];
/// The views in which the left and right arrow keys go to another panel.
const PANEL_VIEWS: &[ViewId] = &[ViewId::Cluster, ViewId::Faults];
/// The views in which the left and right arrow keys go to another node.
const NODE_VIEWS: &[ViewId] =
    &[ViewId::Node, ViewId::Peers, ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs];

pub(super) static KEY_BINDINGS: LazyLock<Vec<KeyBinding>> = LazyLock::new(|| {
    let views = || ViewId::ALL.iter().zip(&VIEW_KEYS);
    let show = |(view, key): (&ViewId, &'static Key)| {
        bind(Action::Show(*view), view.name(), std::slice::from_ref(key)).help(view.help())
    };
    let views = || views().map(show);
    TABLE
        .iter()
        .flat_map(|binding| {
            if let Action::Show(_) = binding.action { views().collect() } else { vec![*binding] }
        })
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

/// Returns the actions for the footer of the Cluster view, the Node view or the sequence diagram,
/// most important first. These have too many keys to list in the order of the table. Returns `None`
/// where that order is used.
pub(crate) fn main_actions(
    mode: InputMode,
    is_replay: bool,
    is_single: bool,
    shows_diagram: bool,
) -> Option<&'static [Action]> {
    use Action::*;
    Some(match mode {
        InputMode::View(ViewId::Cluster | ViewId::Node) if is_replay => &[
            Pause,
            SeekBack,
            SeekForward,
            PreviousMark,
            NextMark,
            Slower,
            Faster,
            Up,
            Down,
            Enter,
            Step,
            Topology,
            Help,
            Quit,
        ],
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
            Menu,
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
            Presets,
            Help,
            Quit,
        ],
        InputMode::View(ViewId::Node) if is_single => &[
            Menu,
            Publish,
            Pay,
            AddNode,
            Undo,
            Traffic,
            Connect,
            Up,
            Down,
            Enter,
            Ban,
            Unban,
            CommandLine,
            NextPanel,
            Filter,
            Help,
            Quit,
        ],
        _ => return None,
    })
}

static TABLE: &[KeyBinding] = &[
    hint(Action::Menu, "menu", &[ch('f')])
        .views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Faults])
        .needs(Capability::NodeRequests)
        .help("Lists what you can do with the selected node, link or peer. So does a right click"),
    hint(Action::Up, "select", &[key(KeyCode::Up), ch('k')]).help("Moves up a row"),
    hint(Action::Down, "select", &[key(KeyCode::Down), ch('j')]).help("Moves down a row"),
    hint(Action::Left, "node", &[key(KeyCode::Left), ch('h')])
        .views(NODE_VIEWS)
        .help("Shows the previous node"),
    hint(Action::Right, "node", &[key(KeyCode::Right)])
        .views(NODE_VIEWS)
        .help("Shows the next node, or narrows a view of all nodes to the selected one"),
    bind(Action::NextPanel, "panel", &[ch('l')])
        .views(&[ViewId::Faults])
        .help("Goes to the next panel"),
    bind(Action::Right, "node", &[ch('l')])
        .views(&[ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs])
        .help("Shows the next node"),
    hint(Action::Enter, "open", &[key(KeyCode::Enter)])
        .views(&[
            ViewId::Cluster,
            ViewId::Node,
            ViewId::Peers,
            ViewId::Messages,
            ViewId::Sync,
            ViewId::Chain,
            ViewId::Faults,
        ])
        .help("Opens whatever is selected. On a fault, undoes it"),
    hint(Action::Topology, "network", &[ch('t')])
        .views(&[ViewId::Cluster])
        .help("Enlarges or restores the network"),
    hint(Action::Ranking, "ranking", &[ch('R')])
        .views(&[ViewId::Cluster])
        .requires(Class)
        .help("Enlarges or restores a class's ranking"),
    fault(Action::Partition, "cut off", &[ch('p')])
        .help("Cuts off the selected or marked nodes from the rest")
        .menu(
            Links,
            "Cut it off",
            "Any marked nodes go with it. Watch each side mine its own branch of the chain.",
        ),
    hint(Action::PreviousPanel, "panel", &[key(KeyCode::Left), ch('h')])
        .views(PANEL_VIEWS)
        .help("Goes to the previous panel"),
    hint(Action::NextPanel, "panel", &[key(KeyCode::Right)])
        .views(PANEL_VIEWS)
        .help("Goes to the next panel"),
    hint(Action::Back, "back", &[key(KeyCode::Esc), key(KeyCode::Backspace)])
        .help("Goes back, or closes the help"),
    bind(Action::Publish, "rumor", &[ch('M')])
        .needs(Capability::NodeRequests)
        .help("Spreads a rumor: a line that every node shows")
        .menu(
            Act,
            "Spread a rumor",
            "Type a line for everyone. Each node shows it in Relayed messages, and passes it on.",
        ),
    bind(Action::Mine, "mine", &[ch('N')])
        .needs(Capability::NodeRequests)
        .help("Mines a block on the selected node")
        .menu(Act, "Mine a block now", "Watch the block spread, and join the chain."),
    hint(Action::Pay, "pay", &[ch('$')])
        .views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Payments])
        .needs(Capability::NodeRequests)
        .help("Pays from the selected node's account")
        .menu(Act, "Pay someone", "Watch the payment spread, and wait for a block to confirm it."),
    payment(Action::Bump, "bump", &[ch('b')]).help("Raises the selected payment's fee"),
    payment(Action::CancelPayment, "cancel", &[ch('c')]).help("Cancels the selected payment"),
    hint(Action::Traffic, "auto-pay", &[ch('T')])
        .needs(Capability::Traffic)
        .help("Starts or stops the automatic payments")
        .menu(Act, "Pay automatically", "Watch the payments spread, and fill the blocks.")
        .or("End automatic payments", "Watch the blocks get emptier."),
    peer(Action::Connect, "connect", &[ch('a')]).help("Connects to an address").menu(
        Peer,
        "Connect to an address",
        "Watch the new peer appear in the list.",
    ),
    peer(Action::Disconnect, "disconnect", &[ch('X')])
        .help("Disconnects the selected peer, which may reconnect")
        .menu(Peer, "Disconnect the peer", "Watch it leave the list. It may soon reconnect."),
    peer(Action::Ban, "ban", &[ch('B')]).help("Bans the selected peer").menu(
        Peer,
        "Ban the peer",
        "Watch it move to the end of the list. It can't reconnect until the ban is over.",
    ),
    node_peer(Action::Connect, "connect", &[ch('a')])
        .help("Connects the shown node to an address")
        .menu(Peer, "Connect to an address", "Watch the new peer appear in the list."),
    node_peer(Action::Ban, "ban", &[ch('B')]).help("Bans the shown node's selected peer").menu(
        Peer,
        "Ban the peer",
        "Watch it move to the end of the list. It can't reconnect until the ban is over.",
    ),
    peer(Action::Unban, "unban", &[ch('n')]).help("Lifts a ban, listed below the peers").menu(
        Peer,
        "Lift a ban",
        "Watch the peer reconnect, with a fresh reputation.",
    ),
    node_peer(Action::Unban, "unban", &[ch('n')]).help("Lifts a ban of the shown node").menu(
        Peer,
        "Lift a ban",
        "Watch the peer reconnect, with a fresh reputation.",
    ),
    bind(Action::Forget, "forget", &[ch('F')])
        .views(&[ViewId::Node, ViewId::Peers])
        .needs(Capability::NodeRequests)
        .help("Removes an address from the address book")
        .menu(
            Peer,
            "Forget an address",
            "The node stops dialing it. Watch it leave the list of missing peers.",
        ),
    fault(Action::Kill, "kill", &[ch('x')])
        .needs(Capability::ClusterFaults)
        .help("Kills the selected node, like kill -9")
        .menu(
            Fail,
            "Kill",
            "Watch the others carry on without it, and see it catch up afterwards.",
        ),
    fault(Action::Restart, "restart", &[ch('r')])
        .needs(Capability::ClusterFaults)
        .help("Restarts the selected node, keeping its data")
        .menu(
            Fail,
            "Restart",
            "It keeps its chain. Watch it reconnect, and fetch what it has missed.",
        ),
    fault(Action::Cut, "cut", &[ch('c')])
        .help("Cuts the selected link, or all of the node's links")
        .menu(
            Links,
            "Cut links",
            "Nothing gets through. Watch blocks take another route, if there is one.",
        ),
    fault(Action::Latency, "latency", &[ch('l')]).help("Adds latency to the selected links").menu(
        Links,
        "Add latency",
        "Watch pings and blocks take longer. Slow blocks cause more forks.",
    ),
    fault(Action::Loss, "loss", &[ch('d')]).help("Drops packets on the selected links").menu(
        Links,
        "Lose packets",
        "Lost packets are sent again, so watch the pings jump.",
    ),
    fault(Action::Bandwidth, "bandwidth", &[ch('b')])
        .help("Limits the bandwidth of the selected links")
        .menu(Links, "Limit bandwidth", "With a low limit, watch blocks and pings queue up."),
    bind(Action::PauseNode, "pause node", &[ch('z')])
        .views(FAULT_VIEWS)
        .needs(Capability::NetworkFaults)
        .help("Pauses or resumes the selected node")
        .menu(Fail, "Pause", "Its connections stay open. Watch how long its peers take to notice.")
        .or("Resume", "Watch it reconnect and catch up."),
    bind(Action::NextLink, "link", &[ch('o')])
        .faults(&[ViewId::Cluster])
        .help("Selects each of the node's links in turn, then all of them")
        .menu(
            Links,
            "Select one link",
            "The next fault applies to that link alone. You can also click on a link.",
        )
        .or("Select the next link", "After the last one, faults apply to all of its links again."),
    bind(Action::Mark, "mark", &[ch('v')])
        .faults(&[ViewId::Cluster])
        .help("Marks or unmarks a node for p, A, L and !")
        .menu(
            Links,
            "Mark the node",
            "Then select another node, to link the two or to cut them off together.",
        )
        .or("Unmark the node", "It is left out of the next action."),
    edit(Action::AddNode, "add", &[ch('A')])
        .help(
            "Adds a node, linked to the selected and marked ones. Its links are slow until it has \
             caught up",
        )
        .menu(
            Act,
            "Bring in a new node",
            "Its link is slow until it has caught up, so that you can watch it download the chain.",
        ),
    edit(Action::RemoveNode, "remove", &[ch('D')]).help("Removes the selected node").menu(
        Fail,
        "Leave for good",
        "Watch whether the others can still reach each other.",
    ),
    hint(Action::Dismiss, "dismiss", &[ch('D')])
        .views(&[ViewId::Cluster, ViewId::Node])
        .needs(Capability::Dismiss)
        .help("Hides a dead node from `watch` and `status`")
        .menu(Fail, "Dismiss", "It leaves the list until it starts again."),
    bind(Action::NextNetwork, "network", &[ch('o')])
        .requires(Requires::Watch)
        .help("Shows the next watched network"),
    edit(Action::ToggleLink, "link", &[ch('L')])
        .help("Links or unlinks the selected and marked nodes")
        .menu(Links, "Link to the marked", "Watch blocks take the shortcut.")
        .or("Remove the link", "Watch blocks take another route, if there is one."),
    edit(Action::HashPower, "hash power", &[ch('H')])
        .help("Sets the selected node's share of the hash power")
        .menu(
            Act,
            "Change its hash power",
            "Watch its share of the blocks change, and the difficulty adjust.",
        ),
    bind(Action::Mining, "mining", &[])
        .views(FAULT_VIEWS)
        .needs(Capability::Mining)
        .help("Stops or starts the selected node's mining")
        .menu(Act, "Stop mining", "It still relays. Watch its color vanish from the new blocks.")
        .or("Start mining", "Watch for blocks in its color."),
    bind(Action::AllMining, "all mining", &[])
        .views(&[ViewId::Cluster])
        .needs(Capability::Mining)
        .help("Stops or starts the mining of all nodes")
        .menu(Act, "Stop all miners", "Watch the chain stand still, and payments pile up.")
        .or("Start all miners", "Watch the next block take the pending payments."),
    misconduct(Action::Spam, "spam")
        .help("Makes the selected node spam its peers, or stop")
        .menu(
            Misbehave,
            "Spam its peers",
            "It floods them with pings. Watch its reputation fall, until they ban it.",
        )
        .or("Stop spamming", RECOVERY_ADVICE),
    misconduct(Action::InvalidBlocks, "invalid blocks")
        .help("Makes the selected node send invalid blocks, or stop")
        .menu(
            Misbehave,
            "Send invalid blocks",
            "It pays itself twice the reward. Peers check each block, so watch them ban it at \
             once.",
        )
        .or("Stop invalid blocks", RECOVERY_ADVICE),
    misconduct(Action::ForgedPayments, "forged payments")
        .help("Makes the selected node forge payments, or stop")
        .menu(
            Misbehave,
            "Forge payments",
            "Peers check each signature. Watch its reputation fall, until they ban it.",
        )
        .or("Stop forging", RECOVERY_ADVICE),
    edit(Action::DoubleSpend, "double spend", &[ch('!')])
        .help(
            "Makes the selected node double-spend against the marked node or a peer, with \
             borrowed hash power",
        )
        .menu(
            Misbehave,
            "Double-spend",
            "It pays a peer, and takes the coins back. Watch its secret branch race the chain.",
        ),
    own_fault(Action::AddNode, "practice peer", &[ch('A')])
        .views(&[ViewId::Node, ViewId::Peers, ViewId::Sync, ViewId::Chain])
        .needs(Capability::PracticePeers)
        .help("Adds a practice peer to a single node")
        .menu(
            Act,
            "Add a practice peer",
            "It runs inside this program. Watch it sync, mine a little and pay you.",
        ),
    own_fault(Action::Partition, "offline", &[ch('p')]).help("Takes a single node offline").menu(
        Fail,
        "Go offline",
        "You mine alone. Watch which chain wins when you come back, and what happens to your \
         balance.",
    ),
    own_fault(Action::Latency, "slow links", &[ch('l')])
        .help("Delays all that a single node sends")
        .menu(
            Fail,
            "Slow your links",
            "Watch the pings rise. Your blocks arrive late, so more of them lose a race.",
        ),
    own_fault(Action::Spam, "spam", &[])
        .help("Makes a single node spam its peers, or stop")
        .menu(
            Misbehave,
            "Spam your peers",
            "You flood them with pings. They see your reputation fall, and drop or ban you.",
        )
        .or("Stop spamming", OWN_RECOVERY_ADVICE),
    own_fault(Action::InvalidBlocks, "invalid blocks", &[])
        .help("Makes a single node send invalid blocks, or stop")
        .menu(
            Misbehave,
            "Send invalid blocks",
            "You pay yourself twice the reward. Peers check each block, so they ban you at once.",
        )
        .or("Stop invalid blocks", OWN_RECOVERY_ADVICE),
    own_fault(Action::ForgedPayments, "forged payments", &[])
        .help("Makes a single node forge payments, or stop")
        .menu(
            Misbehave,
            "Forge payments",
            "Peers check each signature. They see your reputation fall, and drop or ban you.",
        )
        .or("Stop forging", OWN_RECOVERY_ADVICE),
    hint(Action::UndoSelected, "undo this", &[ch('U')])
        .faults(&[ViewId::Faults])
        .help("Undoes the selected fault"),
    hint(Action::Undo, "undo", &[ch('u')])
        .needs(Capability::Faults)
        .help("Undoes your latest action that can be undone. The footer names it")
        .menu(Act, "Undo the last action", "Watch the network recover."),
    hint(Action::ClearFaults, "clear all", &[ch('C')])
        .faults(&[ViewId::Faults])
        .help("Undoes all faults"),
    hint(Action::SavePreset, "save as preset", &[ch('e')])
        .views(&[ViewId::Faults])
        .needs(Capability::ClusterFaults)
        .help("Saves the run as a preset, with your actions and notes"),
    hint(Action::SeekBack, "seek", &[ch('[')])
        .needs(Capability::Seek)
        .help("Seeks back five seconds in a replay"),
    hint(Action::SeekForward, "seek", &[ch(']')])
        .needs(Capability::Seek)
        .help("Seeks forward five seconds in a replay"),
    hint(Action::PreviousMark, "mark", &[ch('{')])
        .needs(Capability::Seek)
        .help("Goes to a replay's previous notable event"),
    hint(Action::NextMark, "mark", &[ch('}')])
        .needs(Capability::Seek)
        .help("Goes to a replay's next notable event"),
    hint(Action::Pause, "pause", &[ch('P')])
        .needs(Capability::Pause)
        .help("Pauses or resumes the run, or only the playback if you have rewound"),
    hint(Action::Step, "step", &[ch('.')])
        .needs(Capability::Step)
        .help("Plays one event of a paused run"),
    hint(Action::Slower, "speed", &[ch('-')]).needs(Capability::Speed).help("Slows the run down"),
    hint(Action::Faster, "speed", &[ch('+'), ch('=')])
        .needs(Capability::Speed)
        .help("Speeds the run up"),
    hint(Action::SeekBack, "rewind", &[ch('[')])
        .requires(Live)
        .help("Rewinds five seconds while a live run continues"),
    hint(Action::SeekForward, "rewind", &[ch(']')])
        .requires(Live)
        .help("Goes five seconds forward again"),
    bind(Action::Problems, "problems", &[ch('E')])
        .help("Lists all problems. The next key applies to the selected problem's node"),
    bind(Action::Describe, "description", &[ch('i')])
        .help("Shows the run's description and notes, or how to join a class"),
    bind(Action::PageUp, "page up", &[key(KeyCode::PageUp), ctrl('b')]).help("Moves up a page"),
    bind(Action::PageDown, "page down", &[key(KeyCode::PageDown), ctrl('f')])
        .help("Moves down a page"),
    bind(Action::HalfPageUp, "half page up", &[ctrl('u')]).help("Moves up half a page"),
    bind(Action::HalfPageDown, "half page down", &[ctrl('d')]).help("Moves down half a page"),
    bind(Action::First, "first", &[ch('g')])
        .help("Goes to the first row, or to a link's handshake"),
    bind(Action::Last, "last", &[ch('G')])
        .help("Goes to the last row, and follows a log or a diagram again"),
    bind(Action::Home, "home", &[key(KeyCode::Home)])
        .help("Goes to the first row, or to the start of a replay"),
    bind(Action::End, "end", &[key(KeyCode::End)])
        .help("Goes to the last row, or to the end of a replay"),
    hint(Action::Metric, "metric", &[ch('m')]).views(&[ViewId::Cluster]).help(
        "Labels links with bandwidth or ping, or colors nodes by lag, branch or protocol value",
    ),
    bind(Action::NextPanel, "panel", &[ch('w')]).help("Focuses the next panel"),
    bind(Action::PreviousPanel, "panel", &[ch('W')]).help("Focuses the previous panel"),
    bind(Action::Enlarge, "enlarge", &[ch('Z')]).help("Enlarges or restores the focused panel"),
    hint(Action::Sort, "sort", &[ch('s')])
        .views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Sync])
        .help("Sorts by the next column"),
    bind(Action::Reverse, "reverse", &[ch('S')])
        .views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Sync])
        .help("Reverses the sort order"),
    bind(Action::Columns, "columns", &[ch('|')])
        .views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers, ViewId::Sync])
        .help("Chooses the table's columns"),
    hint(Action::Follow, "follow", &[ch('f')])
        .views(&[ViewId::Logs])
        .help("Starts or stops following new lines"),
    hint(Action::NextKind, "kinds", &[ch('f')])
        .views(&[ViewId::Messages])
        .help("Filters messages by kind"),
    bind(Action::Columns, "nodes", &[ch('|')])
        .views(&[ViewId::Messages])
        .help("Chooses the diagram's nodes"),
    bind(Action::NextCause, "next cause", &[ch('n')])
        .views(&[ViewId::Messages])
        .help("Steps through a failure's conflicting claims and faults"),
    hint(Action::Diagram, "switch", &[ch('d')])
        .views(&[ViewId::Messages])
        .help("Switches between a protocol's diagram and the relayed messages"),
    hint(Action::NextLevel, "level", &[ch('v')])
        .views(&[ViewId::Logs])
        .help("Cycles through the log levels"),
    hint(Action::AllNodes, "all nodes", &[ch('a')])
        .views(&[ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs])
        .help("Shows all nodes again"),
    hint(Action::Filter, "filter", &[ch('/')])
        .help("Filters the focused list, or searches the help"),
    hint(Action::CommandLine, "command", &[ch(':')]).help("Opens the command line"),
    bind(Action::Copy, "copy", &[ch('y')])
        .help("Copies the selected address, id, log line or fault"),
    bind(Action::ResetCounters, "reset counters", &[ch('0')])
        .help("Resets the message and reorg counters"),
    hint(Action::Freeze, "freeze", &[ch(' ')])
        .help("Freezes or unfreezes the screen, without pausing the run"),
    bind(Action::NextView, "next view", &[key(KeyCode::Tab)]).help("Goes to the next view"),
    bind(Action::PreviousView, "previous view", &[key(KeyCode::BackTab)])
        .help("Goes to the previous view"),
    // This entry is expanded into a binding for each view.
    bind(Action::Show(ViewId::Cluster), "", &[]),
    bind(Action::Stage, "stage", &[ch('V')])
        .requires(Requires::Stage)
        .help("Returns to the stage of a demo or lesson"),
    stage(Action::PreviousStep, "previous, next", &[key(KeyCode::Left), key(KeyCode::PageUp)])
        .requires(Requires::Steps)
        .help("Returns to the previous step"),
    stage(
        Action::NextStep,
        "previous, next",
        &[key(KeyCode::Right), ch(' '), key(KeyCode::PageDown)],
    )
    .requires(Requires::Steps)
    .help("Plays to the next step. Press again to skip ahead"),
    stage(Action::Autoplay, "autoplay", &[ch('a')]).help("Starts or stops autoplay"),
    stage(Action::EditPayment, "edit", &[ch('e')])
        .requires(Requires::CopiedBlocks)
        .help("Edits the selected block's payment. Esc restores all blocks"),
    stage(Action::Remine, "mine", &[ch('m')])
        .requires(Requires::CopiedBlocks)
        .help("Mines the selected block again"),
    bind(Action::Presets, "presets", &[ch('O')])
        .help("Opens the list of presets and lessons, to start another one"),
    hint(Action::Help, "help", &[ch('?')])
        .help("Lists this view's keys. Press again for all keys and a glossary"),
    bind(Action::Redraw, "redraw", &[ctrl('l')]).help("Redraws the screen"),
    bind(Action::Suspend, "suspend", &[ctrl('z')])
        .help("Suspends the program. `fg` resumes it, and `bg` runs it without the dashboard"),
    hint(Action::Quit, "quit", &[ch('q'), ctrl('c')]).help("Ends the run"),
    hint(Action::Complete, "complete", &[key(KeyCode::Tab)])
        .scope(Scope::CommandLine)
        .help("Completes the word. Press again for the next candidate"),
    bind(Action::PreviousCandidate, "complete", &[key(KeyCode::BackTab)])
        .scope(Scope::CommandLine)
        .help("Completes it with the previous candidate"),
    hint(Action::Accept, "accept", &[key(KeyCode::Enter)])
        .scope(Scope::Input)
        .help("Keeps the filter, or runs the command"),
    hint(Action::CancelInput, "cancel", &[key(KeyCode::Esc)])
        .scope(Scope::Input)
        .help("Clears the text and leaves the input. So does Ctrl-C"),
    hint(Action::PreviousCommand, "history", &[key(KeyCode::Up)])
        .scope(Scope::CommandLine)
        .help("Recalls the previous command"),
    hint(Action::NextCommand, "history", &[key(KeyCode::Down)])
        .scope(Scope::CommandLine)
        .help("Recalls the next command, and after the last one what you had typed"),
    text(Action::CursorLeft, "cursor", &[key(KeyCode::Left)]).help("Moves the cursor to the left"),
    text(Action::CursorRight, "cursor", &[key(KeyCode::Right)])
        .help("Moves the cursor to the right"),
    text(Action::WordLeft, "word", &[with_ctrl(KeyCode::Left)])
        .help("Moves the cursor back a word. So does Alt-B"),
    text(Action::WordRight, "word", &[with_ctrl(KeyCode::Right)])
        .help("Moves the cursor forward a word. So does Alt-F"),
    text(Action::CursorToStart, "start", &[key(KeyCode::Home), ctrl('a')])
        .help("Moves the cursor to the start"),
    text(Action::CursorToEnd, "end", &[key(KeyCode::End), ctrl('e')])
        .help("Moves the cursor to the end"),
    text(Action::DeleteInputCharacter, "erase", BACKSPACE)
        .help("Deletes the character before the cursor"),
    text(Action::DeleteNextCharacter, "erase", &[key(KeyCode::Delete), ctrl('d')])
        .help("Deletes the character at the cursor"),
    text(Action::DeleteWord, "erase word", &[ctrl('w'), with_ctrl(KeyCode::Backspace)])
        .help("Deletes the word before the cursor. So does Alt-Backspace"),
    text(Action::DeleteNextWord, "erase word", &[with_ctrl(KeyCode::Delete)])
        .help("Deletes the word after the cursor. So does Alt-D"),
    text(Action::DeleteToEnd, "erase rest", &[ctrl('k')])
        .help("Deletes all characters from the cursor on"),
    text(Action::EmptyInput, "empty", &[ctrl('u')])
        .help("Deletes all characters before the cursor"),
    hint(Action::PreviousField, "field", &[key(KeyCode::Up), key(KeyCode::BackTab)])
        .scope(PopUp)
        .help("Goes to the previous field"),
    hint(Action::NextField, "field", &[key(KeyCode::Down), key(KeyCode::Tab)])
        .scope(PopUp)
        .help("Goes to the next field"),
    hint(Action::Decrease, "change", &[key(KeyCode::Left), ch('-')])
        .scope(Number)
        .help("Decreases the value. You can also type a number"),
    hint(Action::Increase, "change", &[key(KeyCode::Right), ch('+')])
        .scope(Number)
        .help("Increases the value. Past the longest duration, a fault lasts until you undo it"),
    bind(Action::DeleteCharacter, "erase", BACKSPACE).scope(Number).help("Deletes the last digit"),
    hint(Action::Confirm, "apply", &[key(KeyCode::Enter)])
        .scope(PopUp)
        .help("Goes to the next empty field, or applies the pop-up"),
    hint(Action::Cancel, "cancel", &[key(KeyCode::Esc), ch('q')])
        .scope(PopUp)
        .help("Closes the pop-up without a change. So does Ctrl-C"),
];
