//! How the pages show the condition of a node, and values that may be old or unknown.

use super::RenderContext;
use ratatui::style::Style;
use rumormill_scenario::state::diagnosis::Condition;
use rumormill_scenario::state::model::{Known, NodeSnapshot, Snapshot};

/// Returns the word for a node's condition. A run without a chain says `running` instead of in
/// sync, and an adversary is called by how it misbehaves.
pub(crate) fn word<'a>(
    condition: Condition,
    node: &'a NodeSnapshot,
    snapshot: &Snapshot,
) -> &'a str {
    match (condition, &node.adversary) {
        (Condition::InSync, _) if snapshot.is_chainless => "running",
        (Condition::Adversary, Some(behavior)) => behavior,
        _ => condition.word(),
    }
}

/// Formats a value that may be stale or unknown. A stale one stands in parentheses, so that color
/// isn't the only cue, and an unknown one is `?`.
pub(crate) fn known_text(value: Known<String>) -> String {
    match value {
        Known::Now(text) => text,
        Known::Old(text) => format!("({text})"),
        Known::Unknown => "?".to_owned(),
    }
}

impl RenderContext<'_> {
    pub(crate) fn condition(&self, node: &NodeSnapshot) -> Condition {
        self.ui.snapshot.assessment.condition(node)
    }

    /// Returns the symbol and the style for a node's condition.
    pub(crate) fn look(&self, condition: Condition) -> (&'static str, Style) {
        let glyphs = self.glyphs;
        let theme = self.theme;
        match condition {
            Condition::Down => (glyphs.down, theme.bad),
            Condition::Paused | Condition::SyncPaused => (glyphs.paused, theme.warn),
            Condition::Banned | Condition::Adversary => (glyphs.adversary, theme.bad),
            Condition::Syncing => (glyphs.syncing, theme.busy),
            Condition::Stopped => (glyphs.external_peer, theme.label),
            Condition::Branch(branch) => (glyphs.ok, theme.branch(branch).1),
            Condition::InSync => (glyphs.ok, theme.ok),
            _ if condition.is_trouble() => (glyphs.lagging, theme.warn),
            _ => (glyphs.starting, theme.label),
        }
    }

    /// Returns the symbol, the word and the style for a node's condition.
    pub(crate) fn node_state<'a>(&self, node: &'a NodeSnapshot) -> (&'static str, &'a str, Style) {
        let condition = self.condition(node);
        let (symbol, style) = self.look(condition);
        (symbol, word(condition, node, self.snapshot), style)
    }

    /// Returns a node's status symbol and style. The symbol has the node's color while all is well,
    /// and also shows if it is behind a router.
    pub(crate) fn node_symbol(&self, node: &NodeSnapshot) -> (&'static str, Style) {
        let condition = self.condition(node);
        let (symbol, style) = self.look(condition);
        let has_color =
            condition == Condition::InSync && self.name_style(&node.name) != self.theme.text;
        let is_behind_router = symbol == self.glyphs.ok && node.reachability.is_behind_router();
        (
            if is_behind_router { self.glyphs.router } else { symbol },
            if has_color { self.name_style(&node.name) } else { style },
        )
    }

    /// Returns a node's name followed by its condition, and the glossary term that explains the
    /// condition.
    pub(crate) fn explained_state(&self, node: &NodeSnapshot) -> (String, &'static str) {
        let condition = self.condition(node);
        let explained = match condition {
            Condition::Banned => "ban",
            Condition::Adversary => "attacker",
            Condition::Eclipsed => "eclipse",
            Condition::Branch(_) => "branch",
            _ => condition.word(),
        };
        (format!("{} {}", node.name, word(condition, node, self.snapshot)), explained)
    }

    /// Formats a value that may be stale or unknown, and returns it with `style` if it is current,
    /// or else with a dim style.
    pub(crate) fn known(&self, value: Known<String>, style: Style) -> (String, Style) {
        let style = if matches!(value, Known::Now(_)) { style } else { self.theme.label };
        (known_text(value), style)
    }
}
