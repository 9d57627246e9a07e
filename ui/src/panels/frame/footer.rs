//! The lines below a page: the worst problem or a message, and the keys.

use super::{latest_action, problems};
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::{width, wrap};
use crate::input::popup::PopUp;
use crate::keys::{Action, InputMode, KeyBinding, Requires, main_actions};
use crate::panels::history::faults;
use crate::state::input_line::InputLine;
use crate::state::location::Overlay;
use crate::state::{Hit, RenderContext, Switching, UiState};
use crate::view_id::ViewId;
use ratatui::layout::Rect;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::model::{ClockMode, NodeState, ProblemKind, Severity, Viewpoint};
use rumormill_scenario::values::shell;

/// The key hints that a screen wants to show in the footer.
#[derive(Clone, Copy)]
pub(crate) struct FooterHints {
    /// The actions to show hints for, or `None` for all bindings that are marked for the footer.
    pub actions: Option<&'static [Action]>,
    /// Labels that replace the usual names of some actions in this screen's footer.
    pub names: &'static [(Action, &'static str)],
}

/// The footer's key hints while the messages on a link are shown.
const CONVERSATION: FooterHints = {
    use Action::*;
    FooterHints {
        actions: Some(&[
            Up, Down, Enter, First, Last, Back, NextKind, Filter, Pause, Freeze, Help, Quit,
        ]),
        names: &[(First, "handshake"), (Last, "follow")],
    }
};

/// The footer's key hints while the matrix of links between watched nodes is shown.
const LINKS: FooterHints = {
    use Action::*;
    FooterHints {
        actions: None,
        names: &[
            (Up, "row"),
            (Down, "row"),
            (PreviousPanel, "column"),
            (NextPanel, "column"),
            (Enter, "its messages"),
        ],
    }
};

/// The key hints while the menu is open.
const MENU: FooterHints = {
    use Action::*;
    FooterHints {
        actions: Some(&[Up, Down, Enter, Back]),
        names: &[(Enter, "do it"), (Back, "close")],
    }
};

/// The key hints while the line for rumors is open.
const RUMOR: FooterHints = {
    use Action::*;
    FooterHints {
        actions: Some(&[Accept, CancelInput]),
        names: &[(Accept, "send"), (CancelInput, "stop typing")],
    }
};

/// Returns whether an action that the run supports would have any effect at the moment.
pub(crate) fn has_use(ui: &UiState, action: Action) -> bool {
    let snapshot = &ui.snapshot;
    match action {
        Action::Left | Action::Right | Action::AllNodes | Action::Diagram
            if ui.observed_link().is_some() =>
        {
            false
        }
        Action::Left | Action::Right | Action::AllNodes => !ui.viewpoint().is_single(),
        Action::Show(view) => view.applies_to(ui),
        Action::Undo => ui.next_undo().is_some(),
        Action::UndoSelected | Action::ClearFaults => !snapshot.faults.is_empty(),
        Action::Unban => ui.selected_node().is_some_and(|node| !node.bans.is_empty()),
        Action::Dismiss => ui.selected_node().is_some_and(|node| node.state == NodeState::Down),
        Action::NextNetwork => !ui.networks.list.is_empty(),
        Action::Describe => !snapshot.about.is_empty() || !snapshot.story.is_empty(),
        Action::Diagram => {
            snapshot.sequence.is_some() && !(snapshot.is_chainless && ui.shows_diagram())
        }
        Action::PreviousStep | Action::NextStep => ui.has_steps(),
        Action::Autoplay => ui.snapshot.host.can(Capability::Pause) && ui.has_steps(),
        Action::Presets => ui.switching == Switching::Allowed,
        Action::NextCause => ui.shows_diagram(),
        Action::Pay | Action::Mine | Action::DoubleSpend | Action::HashPower => {
            !snapshot.is_chainless
        }
        Action::InvalidBlocks | Action::ForgedPayments | Action::Mining | Action::AllMining => {
            !snapshot.is_chainless
        }
        _ => true,
    }
}

/// Draws the footer's key hints for the current view, the help or an input.
pub(crate) fn keys(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    mode: InputMode,
    popup: Option<&PopUp>,
) {
    let offer = match mode {
        _ if ctx.ui.location.shows(Overlay::Menu) => MENU,
        InputMode::Rumor => RUMOR,
        InputMode::View(ViewId::Messages) if ctx.ui.observed_link().is_some() => CONVERSATION,
        InputMode::View(view) if view.is_links(ctx.snapshot) => LINKS,
        _ => FooterHints {
            actions: main_actions(
                mode,
                ctx.ui.snapshot.host.is_replay,
                ctx.ui.viewpoint().is_single(),
                ctx.ui.shows_diagram(),
            ),
            names: &[],
        },
    };
    offered_keys(ctx, area, mode, popup, offer);
}

/// Draws as many of the offered key hints as fit into the footer. The last two, usually help and
/// quit, take precedence, and so do the picker, a demo's steps, the menu and undo.
pub(crate) fn offered_keys(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    mode: InputMode,
    popup: Option<&PopUp>,
    offer: FooterHints,
) {
    let mut bindings = offered_bindings(ctx, mode, offer);
    bindings.retain(|binding| deserves_hint(ctx.ui, mode, popup, binding.action));
    let hints: Vec<Hint> = bindings
        .chunk_by(|a, b| a.name == b.name)
        .map(|group| Hint::new(ctx, group, offer))
        .collect();

    let spacing = Spacing {
        between_keys: ctx.glyphs.set.choose("", "/"),
        between_hints: if Size::of(ctx.buf.area) == Size::Full { 3 } else { 2 },
    };
    let room = usize::from(area.width).saturating_sub(1);
    draw_hints(ctx, area, &hints_that_fit(&hints, room, spacing), spacing);
}

/// A key hint in the footer: one or more keys followed by the name that they share, as in `↑↓ row`.
struct Hint {
    /// The label of each key in the hint, with the action that a click on it triggers. Never empty.
    keys: Vec<(String, Action)>,
    name: String,
}

/// The separators between the parts of the footer's key hints.
#[derive(Clone, Copy)]
struct Spacing {
    between_keys: &'static str,
    /// The number of blank columns between two key hints.
    between_hints: usize,
}

impl Hint {
    /// Creates the hint for a non-empty group of bindings that have the same name.
    fn new(ctx: &RenderContext<'_>, group: &[&KeyBinding], offer: FooterHints) -> Self {
        let keys = group
            .iter()
            .map(|binding| (binding.main_key(ctx.is_covered).label(ctx.glyphs.set), binding.action))
            .collect();
        Self { keys, name: hint_name(ctx, group[0], offer) }
    }

    fn first_action(&self) -> Action {
        self.keys[0].1
    }

    fn includes(&self, action: Action) -> bool {
        self.keys.iter().any(|(_, own)| *own == action)
    }

    /// Returns the columns that the hint takes, without the gap after it.
    fn width(&self, spacing: Spacing) -> usize {
        let labels: Vec<&str> = self.keys.iter().map(|(label, _)| label.as_str()).collect();
        width(&labels.join(spacing.between_keys)) + 1 + width(&self.name)
    }
}

/// Returns the enabled key bindings for the actions of `offer`, in the order of the footer.
fn offered_bindings<'a>(
    ctx: &RenderContext<'a>,
    mode: InputMode,
    offer: FooterHints,
) -> Vec<&'a KeyBinding> {
    let context = ctx.ui.key_context();
    let all = ctx.keys.bindings().iter();
    let enabled: Vec<_> =
        all.filter(|binding| ctx.keys.has_own_key(binding, mode, context)).collect();
    let mut offered: Vec<&KeyBinding> = match offer.actions {
        Some(actions) => actions
            .iter()
            .filter_map(|action| enabled.iter().copied().rfind(|binding| binding.action == *action))
            .collect(),
        None => enabled.iter().copied().filter(|binding| binding.in_footer).collect(),
    };

    // A demo's step keys come first in every view. The menu uses the arrows itself.
    if matches!(mode, InputMode::View(_)) && !ctx.ui.location.shows(Overlay::Menu) {
        offered.retain(|binding| binding.requires != Requires::Steps);
        let steps = enabled.into_iter().filter(|binding| binding.requires == Requires::Steps);
        offered.splice(..0, steps);
    }
    offered
}

/// Returns whether an action is useful enough at the moment to get a hint in the footer.
fn deserves_hint(ui: &UiState, mode: InputMode, popup: Option<&PopUp>, action: Action) -> bool {
    let popup_fields = popup.map_or(0, |popup| popup.fields.len());
    match action {
        Action::Decrease | Action::Increase => popup_fields > 0,
        Action::PreviousField | Action::NextField => popup_fields > 1,
        // In a cluster, only the Payments view has room to spare for this hint.
        Action::Traffic => {
            ui.viewpoint() != Viewpoint::Cluster || mode == InputMode::View(ViewId::Payments)
        }
        action => has_use(ui, action),
    }
}

/// Returns the text after a key in the footer, which can depend on the screen and the run's state.
fn hint_name(ctx: &RenderContext<'_>, binding: &KeyBinding, offer: FooterHints) -> String {
    match binding.action {
        Action::Undo if let Some(next) = ctx.ui.next_undo() => format!("undo {}", next.name),
        Action::Pause if ctx.snapshot.clock.mode == ClockMode::Paused => "continue".to_owned(),
        action => {
            let renamed = offer.names.iter().find(|(named, _)| *named == action);
            renamed.map_or(binding.name, |(_, name)| *name).to_owned()
        }
    }
}

/// Selects the hints that fit into `room` columns, the most important first, and returns them in
/// their original order.
fn hints_that_fit(hints: &[Hint], mut room: usize, spacing: Spacing) -> Vec<&Hint> {
    // Help and quit are the last two hints. The picker, if it is offered, comes just before them.
    let offers_picker = hints.iter().any(|hint| hint.includes(Action::Presets));
    let trailing = (0..hints.len()).rev().take(if offers_picker { 3 } else { 2 });
    let essential = (0..hints.len()).filter(|position| {
        let action = hints[*position].first_action();
        matches!(action, Action::PreviousStep | Action::Menu | Action::Undo)
    });

    let mut fits = vec![false; hints.len()];
    for position in trailing.chain(essential).chain(0..hints.len()) {
        let columns = hints[position].width(spacing);
        // A hint fits without the gap after it, because the last one needs none.
        if !fits[position] && columns <= room {
            fits[position] = true;
            room = room.saturating_sub(columns + spacing.between_hints);
        }
    }
    hints.iter().zip(fits).filter_map(|(hint, fits)| fits.then_some(hint)).collect()
}

/// Draws key hints from left to right, and makes each key clickable.
fn draw_hints(ctx: &mut RenderContext<'_>, area: Rect, hints: &[&Hint], spacing: Spacing) {
    let theme = ctx.theme;
    let mut hits = Vec::new();
    let mut writer = ctx.line(area);
    writer.skip(1);
    for hint in hints {
        let name = format!(" {}", hint.name);
        for (position, (label, action)) in hint.keys.iter().enumerate() {
            // A click on the name that several keys share triggers the last one.
            let is_last = position + 1 == hint.keys.len();
            let (suffix, style) = if is_last {
                (name.as_str(), theme.label)
            } else {
                (spacing.between_keys, theme.title)
            };
            let area = writer.area_of(|writer| writer.put(label, theme.title).put(suffix, style));
            hits.push((area, Hit::Action(*action)));
        }
        writer.skip(spacing.between_hints);
    }
    ctx.hits.extend(hits);
}

/// Draws a prompt and the text that the user is typing, followed by the input's key hints.
pub(crate) fn input(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    prompt: &str,
    line: &InputLine,
    mode: InputMode,
) {
    let theme = ctx.theme;
    let mut writer = ctx.line(area);
    let cursor = line.draw(
        writer.skip(1).put(prompt, theme.accent),
        usize::from(area.width).saturating_sub(25).max(9),
        theme,
    );
    let used = area.width.saturating_sub(writer.room() as u16);
    ctx.cursor = cursor;
    keys(ctx, layout::left(area, used + 2).1, mode, None);
}

/// Draws the message line, with the first of these that exists: a message to the user, the progress
/// of their latest action, a problem that needs attention, an explanation of the selection, the
/// active faults, a problem that resolves by itself, and something to try. `view` is `None` while
/// all problems are listed.
pub(crate) fn messages(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    message: Option<&str>,
    explanation: Option<&str>,
    view: Option<ViewId>,
) {
    let snapshot = ctx.snapshot;
    let all = ctx.ui.snapshot.assessment.problems();
    let worst = all.first().zip(view);
    if let Some(message) = message {
        return latest_action::draw_message(ctx, area, message, worst.is_some());
    }

    // In an experiment, the user has caused the problems, so an action's progress comes first.
    // Elsewhere a problem that needs attention does, unless the action has news. A new problem
    // comes first everywhere.
    let needs_attention = worst.is_some_and(|(group, _)| group.problem.severity > Severity::Notice);
    let is_urgent = needs_attention && !snapshot.viewpoint().is_experiment();
    let tracker = &ctx.ui.changes.tracker;
    let has_new_problem = needs_attention && tracker.yields_to_problem();
    let follows_action = view.is_some() && !has_new_problem && (!is_urgent || tracker.has_news());

    if follows_action && let Some(progress) = &tracker.progress {
        latest_action::draw_progress(ctx, area, progress);
    } else if needs_attention && let Some((group, view)) = worst {
        problems::draw_line(ctx, area, group, view);
    } else if let Some(explanation) = explanation {
        ctx.placeholder(area, explanation);
    } else if !snapshot.faults.is_empty() {
        faults::short(ctx, area);
    } else if let Some((group, view)) = worst {
        // A single node's Node view already says how to get a peer.
        let only_lacks_peers = all.len() == 1 && group.problem.kind == ProblemKind::NoPeers;
        let is_on_page = view == ViewId::Node && ctx.ui.viewpoint().is_single() && only_lacks_peers;
        if !is_on_page {
            problems::draw_line(ctx, area, group, view);
        }
    } else if view == Some(ViewId::Node)
        && let Some(suggestion) = suggestion(ctx)
    {
        ctx.placeholder(area, &suggestion);
    }
}

/// Returns a tip on what the user of a single node can try first. There is none until the node has
/// a peer, because the page then says how to get one.
fn suggestion(ctx: &RenderContext<'_>) -> Option<String> {
    let is_busy = ctx.is_covered || ctx.rumor_line.is_some();
    if ctx.ui.viewpoint() != Viewpoint::OwnNode
        || ctx.ui.changes.has_acted
        || is_busy
        || ctx.ui.selected_node()?.peers.is_empty()
    {
        return None;
    }

    let mut steps = vec![
        (Action::Publish, "to spread a rumor"),
        (Action::Traffic, "to pay automatically"),
        (Action::Menu, "for more"),
    ];
    steps.retain(|(action, _)| *action != Action::Traffic || !ctx.snapshot.sends_sample_payments);
    let steps: Vec<String> = steps
        .iter()
        .filter_map(|(action, what)| Some(format!("{} {what}", ctx.key_label(*action)?)))
        .collect();
    (!steps.is_empty()).then(|| format!("Try {}", steps.join(", ")))
}

/// Draws the startup message that replaces the page until the run has a node.
pub(crate) fn starting(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let title = &ctx.snapshot.title;
    let is_searching = ctx.ui.viewpoint().is_watching() && ctx.ui.snapshot.host.abilities.joining;

    let quit_key = ctx.key_label(Action::Quit);

    let mut writer = ctx.line(area);
    if area.width > 24 {
        writer.skip(1).put("rumormill ", theme.title);
        if !title.is_empty() {
            writer.put(title, theme.title).put(" ", theme.text);
        }
    }
    let text = if is_searching {
        " waiting for a node"
    } else {
        glyphs.set.choose(" starting…", " starting...")
    };
    writer.put(glyphs.starting, theme.busy).put(text, theme.text);
    if let Some(key) = quit_key
        && writer.room() > width(&key) + 11
    {
        writer.end_at(width(&key) + 7).put(&key, theme.title).put(" quit", theme.label);
    }

    if is_searching {
        explain_empty_watch(ctx, layout::top(area, 2).1);
    }
}

/// Says why `watch` has no node yet: which ones it cannot reach, or else how to start or name one.
fn explain_empty_watch(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let unreachable = &ctx.ui.snapshot.host_status.unreachable;
    if !unreachable.is_empty() {
        let columns = usize::from(area.width).saturating_sub(2);
        let lines = unreachable.iter().flat_map(|sentence| wrap(sentence, columns));
        for (row, line) in lines.enumerate() {
            ctx.line(layout::row(area, row)).skip(1).put(line, theme.warn);
        }
        return;
    }

    let advice = [
        (
            "None of your nodes runs on this machine. They appear here when they start.",
            String::new(),
        ),
        ("Start one in another terminal:  ", format!("{} node 8080", shell::program())),
        (
            "Or name one on another machine: ",
            format!("{} watch HOST:PORT --token-file FILE", shell::program()),
        ),
    ];
    for (row, (text, typed)) in advice.into_iter().enumerate() {
        let mut writer = ctx.line(layout::row(area, row));
        writer.skip(1).put(text, theme.text).put(&typed, theme.accent.bold());
    }
}
