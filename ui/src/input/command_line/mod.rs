//! The command line: goes to a node, peer, block or view, and runs commands.

mod commands;

use super::arguments::{Arguments, Kind, find_node, find_peer, split_first_word, starts_id};
use super::followup::Followup;
use super::payment::payable_peers;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::input_line::InputLine;
use crate::state::location::Screen;
use crate::state::{RenderContext, UiState};
use crate::view_id::ViewId;
use commands::{COMMANDS, Command, meant_command, words_of};
use ratatui::layout::Rect;
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::ChainBlock;
use rumormill_scenario::values;

/// The maximum number of completions listed above the command line.
const MAX_CANDIDATES: usize = 8;
/// The maximum number of commands in the command line's history.
const MAX_HISTORY: usize = 100;

/// Finds a block by its height or by a prefix of its id, preferring the newest.
fn find_block<'a>(text: &str, ui: &'a UiState) -> Option<&'a ChainBlock> {
    let text = text.trim_start_matches('#');
    let height: Option<u64> = text.parse().ok();
    let blocks = || ui.snapshot.chain.iter().rev();
    let by_height = blocks().find(|block| Some(block.height) == height);
    by_height.or_else(|| blocks().find(|block| starts_id(text, &block.id)))
}

/// Strips the leading colon with which the manual writes commands. The colon of a node's name, such
/// as `:8081`, stays.
pub(crate) fn without_prompt(text: &str) -> &str {
    match text.trim_start().strip_prefix(':') {
        Some(command) if command.starts_with(char::is_alphabetic) => command,
        _ => text,
    }
}

/// Runs a line that was typed on the command line: a command, or a view, node, peer, block or time
/// to go to.
///
/// # Errors
/// Returns a message for the user if the line is invalid.
pub(crate) fn run(text: &str, ui: &mut UiState) -> Result<Followup, String> {
    let (first, arguments) = split_first_word(without_prompt(text));
    if first.is_empty() {
        return Ok(Followup::Nothing);
    }
    if let Some(command) = COMMANDS.iter().find(|command| command.name == first) {
        return run_command(command, arguments, ui);
    }

    if let Some(command) = meant_command(first, ui)
        && find_node(first, ui).is_none()
        && find_peer(first, ui).is_none()
    {
        return Err(format!(
            "there is no command '{first}', but '{}' {}",
            command.name, command.help
        ));
    }
    if !arguments.is_empty() {
        return Err(format!("unknown command '{first}'; press Tab to list all commands"));
    }
    go_to(first, ui)
}

/// Parses the arguments of a command. A word that is left over is an error, and a mistyped word is
/// reported in preference to the argument that is missing because of it.
fn run_command(command: &Command, text: &str, ui: &UiState) -> Result<Followup, String> {
    let name = command.name;
    if name == "pause"
        && let Some(word) = text.split_whitespace().next()
    {
        return Err(format!("pause pauses the run; for a node, use pause-node {word}"));
    }
    if !command.requires.is_met(ui.key_context()) {
        let reason = command.requires.reason(ui.key_context());
        return Err(format!("{name} is not available in this run: {reason}"));
    }

    let mut arguments = Arguments::new(text, ui);
    let result = (command.parse)(&mut arguments);
    if let Some((kind, word)) = arguments.mistake() {
        return Err(match result {
            // Add the command's own error where it says what else the word may have been meant as.
            Err(error) if !words_of(name).is_empty() => {
                format!("{}; {error}", Kind::Word.explain(word, ui))
            }
            Err(error) if matches!(kind, Kind::Node | Kind::Topology) => {
                format!("{}; {error}", kind.explain(word, ui))
            }
            _ => kind.explain(word, ui),
        });
    }

    let followup = result?;
    match arguments.words.first() {
        None => Ok(followup),
        Some(word) => {
            Err(format!("unexpected argument '{word}'; usage: {name} {}", command.arguments))
        }
    }
}

/// Goes to the view, time in a replay, node, peer or block that a single word names.
fn go_to(target: &str, ui: &mut UiState) -> Result<Followup, String> {
    if let Some(view) = ViewId::find(target) {
        return Ok(Followup::open_view(view));
    }
    if let (Some(at), Some(_)) = (values::parse_moment(target), &ui.snapshot.recording) {
        return Ok(Followup::Send(HostCommand::Playback(PlaybackRequest::Seek(at))));
    }
    if let Some(node) = find_node(target, ui) {
        ui.select_node(node);
        return Ok(Followup::open_view(ViewId::Node));
    }
    if let Some(connection) = find_peer(target, ui).map(|peer| peer.connection) {
        ui.select_connection(connection);
        return Ok(Followup::open_view(ViewId::Peers));
    }
    if let Some(block) = find_block(target, ui).map(|block| block.id.clone()) {
        return Ok(Followup::Open(Screen::ChainAt(block)));
    }
    Err(format!("there is no command, view, node, peer or block '{target}'"))
}

/// A completion for the command line: the completed text, and its description.
type Candidate = (String, String);

/// Returns the completions for the last word of `text`.
fn candidates(text: &str, ui: &UiState) -> Vec<Candidate> {
    let start = text.rfind(' ').map_or(0, |space| space + 1);
    let (before, word) = text.split_at(start);
    let completer = Completer { before, word, ui };
    if before.trim().is_empty() { completer.first_word() } else { completer.argument() }
}

/// A search for the completions of the last word on the command line.
struct Completer<'a> {
    /// The text before the word that is being completed, including the space between them.
    before: &'a str,
    /// The part of the word that has been typed so far.
    word: &'a str,
    ui: &'a UiState,
}

impl Completer<'_> {
    /// Completes the first word, which is a command or something to go to.
    fn first_word(&self) -> Vec<Candidate> {
        let mut found = self.commands();
        if self.word.is_empty() {
            return found;
        }

        for view in ViewId::ALL.iter() {
            if self.matches(view.name()) {
                found.push((view.name().to_lowercase(), "view".to_owned()));
            }
        }
        found.extend(self.nodes());
        found.extend(self.peers());
        found.extend(self.blocks());
        found.truncate(MAX_CANDIDATES);
        found
    }

    /// Completes an argument of a command. The last entry shows the command's usage.
    fn argument(&self) -> Vec<Candidate> {
        let name = self.command_name();
        let Some(command) = COMMANDS.iter().find(|command| command.name == name) else {
            return Vec::new();
        };

        let mut found = Vec::new();
        for keyword in words_of(name) {
            if self.matches(keyword) {
                found.push(self.candidate(keyword, String::new()));
            }
        }
        if !self.word.is_empty() {
            if command.arguments.contains("NODE") {
                found.extend(self.nodes());
            }
            if name == "pay" || command.arguments.contains("PEER") {
                found.extend(self.peers());
            }
        }
        match name {
            "unban" => found.extend(self.bans()),
            "forget" => found.extend(self.absent_addresses()),
            _ => {}
        }

        found.truncate(MAX_CANDIDATES - 1);
        found.push(self.candidate(self.word, format!("{name} {}", command.arguments)));
        found
    }

    fn command_name(&self) -> &str {
        self.before.split(' ').next().unwrap_or_default()
    }

    /// Returns whether `name` starts with the typed word, ignoring case.
    fn matches(&self, name: &str) -> bool {
        name.get(..self.word.len()).is_some_and(|start| start.eq_ignore_ascii_case(self.word))
    }

    fn candidate(&self, word: &str, description: String) -> Candidate {
        (format!("{}{word}", self.before), description)
    }

    fn commands(&self) -> Vec<Candidate> {
        let context = self.ui.key_context();
        COMMANDS
            .iter()
            .filter(|command| command.requires.is_met(context) && self.matches(command.name))
            .chain(meant_command(self.word, self.ui))
            .map(|command| match command.arguments {
                "" => (command.name.to_owned(), command.help.to_owned()),
                // Complete the name with a space after it, ready for the arguments.
                arguments => {
                    (format!("{} ", command.name), format!("{arguments}: {}", command.help))
                }
            })
            .collect()
    }

    fn nodes(&self) -> Vec<Candidate> {
        let nodes = self.ui.snapshot.nodes.iter().filter(|node| self.matches(&node.name));
        nodes.map(|node| self.candidate(&node.name, node.address.clone())).collect()
    }

    /// Completes the names of peers that aren't nodes of the run. A payment can also go to a peer
    /// that has left.
    fn peers(&self) -> Vec<Candidate> {
        let peers = match self.ui.selected_node() {
            Some(node) if self.command_name() != "pay" => node.peers.iter().collect(),
            _ => payable_peers(self.ui),
        };
        peers
            .into_iter()
            .filter(|peer| peer.node.is_none() && self.matches(&peer.name))
            .map(|peer| self.candidate(&peer.name, format!("peer {}", peer.address)))
            .collect()
    }

    fn bans(&self) -> Vec<Candidate> {
        let Some(node) = self.ui.selected_node() else { return Vec::new() };
        node.bans
            .iter()
            .filter(|ban| self.matches(&ban.name))
            .map(|ban| self.candidate(&ban.name, format!("banned: {}", ban.reason.short())))
            .collect()
    }

    fn absent_addresses(&self) -> Vec<Candidate> {
        let Some(node) = self.ui.selected_node() else { return Vec::new() };
        node.absent_peers
            .iter()
            .filter(|peer| self.matches(&peer.address))
            .map(|peer| self.candidate(&peer.address, "not connected".to_owned()))
            .collect()
    }

    /// Completes a block by its id or height, the newest first.
    fn blocks(&self) -> Vec<Candidate> {
        let newest_first = self.ui.snapshot.chain.iter().rev();
        newest_first
            .filter(|block| self.matches(&block.id) || self.matches(&block.height.to_string()))
            .take(MAX_CANDIDATES)
            .map(|block| (block.id.clone(), format!("block {}", block.height)))
            .collect()
    }
}

#[derive(Default)]
pub(crate) struct CommandLine {
    line: InputLine,
    /// The state of tab completion: the text as it was typed, and the position of the chosen
    /// completion.
    candidate: Option<(String, usize)>,
    /// The history of entered commands, oldest first.
    history: Vec<String>,
    /// The state of browsing the history: the text that was typed before, and the position of the
    /// recalled command.
    recalled: Option<(String, usize)>,
}

impl CommandLine {
    pub(crate) fn line(&self) -> &InputLine {
        &self.line
    }

    /// Clears the line for a new command, keeping the history.
    pub(crate) fn clear(&mut self) {
        *self = Self { history: std::mem::take(&mut self.history), ..Self::default() };
    }

    pub(crate) fn edit(&mut self, change: impl FnOnce(&mut InputLine)) {
        change(&mut self.line);
        self.candidate = None;
    }

    /// Returns the typed command and adds it to the history, even if it is invalid, so that it can
    /// be corrected.
    pub(crate) fn accept(&mut self) -> &str {
        let text = self.line.text().trim();
        if !text.is_empty() {
            self.history.retain(|earlier| earlier != text);
            self.history.push(text.to_owned());
            self.history.drain(..self.history.len().saturating_sub(MAX_HISTORY));
        }
        text
    }

    /// Replaces the text by the previous or next command of the history.
    pub(crate) fn recall(&mut self, previous: bool) {
        let (typed, position) = self
            .recalled
            .take()
            .unwrap_or_else(|| (self.line.text().to_owned(), self.history.len()));
        let position = if previous { position.saturating_sub(1) } else { position + 1 };
        self.line = InputLine::new(self.history.get(position).unwrap_or(&typed));
        self.candidate = None;
        self.recalled = (position < self.history.len()).then_some((typed, position));
    }

    fn typed(&self) -> &str {
        self.candidate.as_ref().map_or(self.line.text(), |(typed, _)| typed)
    }

    /// Replaces the text with the next or previous tab completion.
    pub(crate) fn complete(&mut self, ui: &UiState, forward: bool) {
        let typed = self.typed().to_owned();
        let candidates = candidates(&typed, ui);
        let count = candidates.len().max(1);
        let position = match self.candidate {
            None if forward => 0,
            None => count - 1,
            Some((_, position)) => (position + if forward { 1 } else { count - 1 }) % count,
        };
        if let Some((text, _)) = candidates.get(position) {
            self.line = InputLine::new(text);
            self.candidate = Some((typed, position));
        }
    }

    /// Draws the list of completions at the lower edge of the page.
    pub(crate) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let candidates = candidates(self.typed(), ctx.ui);
        let rows = (candidates.len() as u16 + 2).min(area.height);
        if candidates.is_empty() || rows < 3 {
            return;
        }
        let inside = ctx.floating_frame(layout::bottom(area, rows).1, "Go to, or run", "", true);

        // Scroll just far enough to show the chosen completion.
        let room = usize::from(inside.height);
        let selected = self.candidate.as_ref().map(|(_, position)| *position);
        let first = selected.map_or(0, |selected| (selected + 1).saturating_sub(room));
        ctx.mark_cut(&(first..first + room), candidates.len());

        let text_columns = candidates.iter().map(|(text, _)| width(text)).max().unwrap_or(0) + 2;
        for (at, position) in layout::rows(inside, (first..candidates.len()).take(room)) {
            let (text, help) = &candidates[position];
            ctx.line(at).skip(1).left(text_columns, text, theme.accent).put(help, theme.label);
            if selected == Some(position) {
                ctx.highlight_row(at);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::fault_keys::{LINK_FAULT, NODE_FAULT};
    use rumormill_scenario::preset::Fault;
    use rumormill_scenario::state::control::{NodeRequest, UndoTarget};
    use rumormill_scenario::testing::snapshots;
    use rumormill_scenario::values::LinkChange;
    use std::assert_matches;
    use std::sync::Arc;
    use std::time::Duration;

    fn ui() -> UiState {
        let mut ui = UiState::default();
        ui.show(Arc::new(snapshots::snapshot(snapshots::TICK)));
        ui
    }

    fn sent(text: &str) -> HostCommand {
        match run(text, &mut ui()) {
            Ok(Followup::Send(command)) => command,
            other => panic!("{text}: {other:?}"),
        }
    }

    fn error(text: &str) -> String {
        run(text, &mut ui()).expect_err(text)
    }

    #[test]
    fn commands_take_their_arguments_in_any_order() {
        let minute = Some(Duration::from_secs(60));
        assert_eq!(sent("kill n3"), HostCommand::inject(Fault::Kill(3.into()), NODE_FAULT));
        assert_eq!(sent("kill 1m N3"), HostCommand::inject(Fault::Kill(3.into()), minute));
        assert_eq!(
            sent("kill"),
            HostCommand::inject(Fault::Kill(0.into()), NODE_FAULT),
            "the selected node"
        );
        assert_eq!(
            sent("partition n1 n2 1m"),
            HostCommand::inject(Fault::separate([1, 2]), minute)
        );
        assert_eq!(
            sent("partition n0 n2..n4 1m"),
            HostCommand::inject(Fault::separate([0, 2, 3, 4]), minute)
        );
        let link = |fault, duration| HostCommand::inject(Fault::link(5, Some(6), fault), duration);
        assert_eq!(
            sent("latency n5 n6 200ms 1m"),
            link(LinkChange::latency(Duration::from_millis(200)), minute)
        );
        assert_eq!(sent("loss n5 n6 2.5%"), link(LinkChange::loss(25_000), LINK_FAULT));
        assert_eq!(
            sent("bandwidth 1.5MB/s n5 n6"),
            link(LinkChange::bandwidth(1_500_000), LINK_FAULT)
        );
        assert_eq!(sent("undo #2"), HostCommand::Undo(UndoTarget::Fault(Some(2))));
        assert_eq!(
            run("undo", &mut ui()),
            Ok(Followup::Send(HostCommand::Undo(UndoTarget::Latest(None))))
        );
        assert_eq!(
            sent("connect n2 127.0.0.1:8081"),
            HostCommand::Node(2, NodeRequest::Connect { address: "127.0.0.1:8081".into() })
        );
        assert_eq!(
            sent("forget n2 8081"),
            HostCommand::Node(2, NodeRequest::Forget { address: "8081".into() })
        );
        assert!(matches!(
            sent("pay n1 n2 12.50"),
            HostCommand::Node(1, NodeRequest::Pay { amount: 1_250, to, .. }) if to.len() == 64
        ));
        assert!(matches!(
            sent(&format!("pay {} 3", "ab".repeat(32))),
            HostCommand::Node(0, NodeRequest::Pay { amount: 300, .. })
        ));
        assert!(matches!(
            sent("ban n1 10m"),
            HostCommand::Node(0, NodeRequest::Ban { duration: Some(_), id, .. }) if id.len() == 64
        ));
    }

    #[test]
    fn heal_undoes_all_faults() {
        assert_eq!(sent("heal"), sent("clear"));
    }

    #[test]
    fn both_names_of_forging_are_accepted() {
        assert_eq!(sent("misbehave n1 invalid-transactions"), sent("misbehave n1 forged-payments"));
    }

    #[test]
    fn fault_keeps_the_spaces_of_a_text() {
        let rumor = Fault::Rumor { text: "good  morning".to_owned(), from: 0 };
        let typed = r#"fault rumor="good  morning", from="n0""#;
        assert_eq!(sent(typed), HostCommand::inject(rumor, None));
    }

    #[test]
    fn rumor_keeps_its_spacing() {
        let rumor = NodeRequest::Rumor { text: "good  morning n1".to_owned() };
        assert_eq!(sent("publish  n2  good  morning n1"), HostCommand::Node(2, rumor));
    }

    #[test]
    fn values_are_exact_and_can_be_short() {
        let link = |change| HostCommand::inject(Fault::link(2, None, change), LINK_FAULT);
        assert_eq!(sent("loss n2 0.57%"), link(LinkChange::loss(5_700)));
        for rate in ["1.001m", "1.001Mb", "1001K", "1001kb/s", "1001KB", "1001000b", "8008kbit/s"] {
            assert_eq!(
                sent(&format!("bandwidth n2 {rate}")),
                link(LinkChange::bandwidth(1_001_000)),
                "{rate}"
            );
        }
        for delay in ["30S", "0.5M", ".5min", "30000MS", "29s1000ms"] {
            assert_eq!(
                sent(&format!("latency n2 {delay}")),
                link(LinkChange::latency(Duration::from_secs(30))),
                "{delay}"
            );
        }
        for wrong in
            ["loss n2 1", "loss n2 0%", "bandwidth n2 50", "bandwidth n2 0k", "latency n2 0s"]
        {
            assert!(error(wrong).starts_with(wrong.rsplit(' ').next().unwrap()), "{wrong}");
        }
    }

    #[test]
    fn start_of_an_id_is_not_a_delay() {
        let mut ui = ui();
        Arc::make_mut(&mut ui.snapshot).nodes[2].id = "1234d".repeat(12);
        assert_eq!(
            run("latency 1234d 200ms", &mut ui),
            Ok(Followup::Send(sent("latency n2 200ms")))
        );
    }

    #[test]
    fn names_lead_to_nodes_peers_blocks_and_views() {
        let mut ui = ui();
        let mut open = |text: &str| match run(text, &mut ui) {
            Ok(Followup::Open(screen)) => (screen.view(), ui.node),
            other => panic!("{text}: {other:?}"),
        };
        assert_eq!(open("n7"), (ViewId::Node, 7));
        assert_eq!(open("Peers"), (ViewId::Peers, 7));
        assert_eq!(open("127.0.0.1:8082"), (ViewId::Node, 2));
        let mut ui = self::ui();
        Arc::make_mut(&mut ui.snapshot).nodes[0].peers[0].name = "other".into();
        assert_eq!(run("other", &mut ui), Ok(Followup::open_view(ViewId::Peers)));
        assert_eq!(ui.peer.as_ref(), Some(&ui.snapshot.nodes[0].peers[0].id));
    }

    #[test]
    fn members_of_a_class_are_paid_by_name() {
        let mut ui = ui();
        Arc::make_mut(&mut ui.snapshot).others = vec![("bob".into(), "ab".repeat(32))];
        let Ok(Followup::Send(HostCommand::Node(_, NodeRequest::Pay { to, name, .. }))) =
            run("pay n1 bob 1", &mut ui)
        else {
            panic!("bob is unknown")
        };
        assert_eq!((to, name), ("ab".repeat(32), "bob".to_owned()));
    }

    #[test]
    fn node_pays_only_what_it_has() {
        assert_matches!(sent("pay n1 n2 1000"), HostCommand::Node(_, NodeRequest::Pay { .. }));
        assert!(
            error("pay n1 n2 50000").starts_with("n1 has 1260.50 coins"),
            "{}",
            error("pay n1 n2 50000")
        );
    }

    #[test]
    fn errors_name_the_mistake() {
        assert!(error("latency n1").contains("latency n0 200ms"));
        assert!(error("partition").contains("partition n0 n1"));
        assert!(error("n99").contains("there is no command, view, node, peer or block 'n99'"));
        assert!(error("fly n1").contains("unknown command 'fly'"));
        assert!(error("pause n1").contains("use pause-node n1"));
        assert!(error("disconnect").contains("name a peer"));
        let mut ui = ui();
        std::sync::Arc::make_mut(&mut ui.snapshot).host.abilities.faults = false;
        assert!(
            run("kill n1", &mut ui).is_err_and(|error| error.contains("not available in this run"))
        );
    }

    #[test]
    fn wrong_value_is_named_with_its_fault() {
        for (text, expected) in [
            ("kill n99", "there is no node n99"),
            ("kill n3 5", "5 has no unit: write 5ms, 5s or 5m"),
            ("kill n3 5x", "5x is no duration"),
            ("kill n3 -5s", "-5s is negative"),
            ("kill n3 n4 5s", "unexpected argument 'n4'; usage: kill [NODE] [TIME]"),
            ("loss n1 200%", "200% is more than 100%"),
            ("loss n1 20", "20 has no percent sign: write 20%"),
            ("loss n1 0%", "0% would change nothing"),
            ("loss n99", "there is no node n99; loss needs a share"),
            ("bandwidth n1 50", "50 has no unit: write 50KB"),
            ("pay n1 1.234", "1.234 is no amount: write an amount with up to two decimals"),
            ("pay n1 5 0.001", "0.001 is no amount"),
            ("pay n1 n2 50000", "n1 has 1260.50 coins"),
            ("pay n1", "pay needs an amount"),
            ("pay n1 bob 5", "bob is unknown"),
            ("undo last", "last is no whole number"),
            ("connect 10.0.0.1", "10.0.0.1 has no port"),
            ("ban nobody 5m", "nobody is no peer of n0"),
            ("unban n1", "n0 has not banned n1"),
        ] {
            assert!(error(text).starts_with(expected), "{text}: {}", error(text));
        }
    }

    #[test]
    fn ban_is_lifted_by_its_name_or_its_id() {
        let mut ui = ui();
        ui.select_node(3);
        let ban = ui.snapshot.nodes[3].bans[0].clone();
        let unban = Ok(Followup::Send(HostCommand::Node(
            3,
            NodeRequest::Unban { id: ban.id.clone(), name: ban.name.clone() },
        )));
        for text in [&ban.name, &ban.id[..8]] {
            assert_eq!(run(&format!("unban {text}"), &mut ui), unban, "{text}");
        }
        assert_eq!(candidates("unban ", &ui)[0].0, format!("unban {}", ban.name));
    }

    #[test]
    fn completion_steps_through_the_candidates() {
        let ui = ui();
        let mut line = CommandLine { line: InputLine::new("pa"), ..CommandLine::default() };
        let mut complete = |forward| {
            line.complete(&ui, forward);
            line.line.text().to_owned()
        };
        assert_eq!(
            [true, true, true, false].map(&mut complete),
            ["pause-node ", "partition ", "pay ", "partition "]
        );
        let mut line = CommandLine { line: InputLine::new("kill n"), ..CommandLine::default() };
        line.complete(&ui, true);
        assert_eq!(line.line.text(), "kill n0");
        let mut line = CommandLine { line: InputLine::new("漢字"), ..CommandLine::default() };
        line.complete(&ui, true);
        assert_eq!(line.line.text(), "漢字");
    }

    #[test]
    fn every_command_has_a_name_of_its_own() {
        let mut names: Vec<&str> = COMMANDS.iter().map(|command| command.name).collect();
        names.extend(["n0", "n1"]);
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), COMMANDS.len() + 2);
        for command in COMMANDS {
            assert!(ViewId::find(command.name).is_none(), "{} is a view", command.name);
        }
    }
}
