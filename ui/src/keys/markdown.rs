//! The key tables of `docs/reference/dashboard.md`: the actions that users can rebind, grouped by
//! view.

use super::bindings::KEY_BINDINGS;
use super::{Action, KeyBinding, Requires, Scope, view_names};
use crate::style::glyphs::GlyphSet;
use crate::view_id::ViewId;
use rumormill_scenario::state::control::Capability;
use std::fmt::Write as _;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Navigation,
    Everywhere,
    Time,
    Views(&'static [ViewId]),
    Stage,
}

/// The sections of the key reference, in order. An action is listed once, in the first section that
/// it belongs in.
const SECTIONS: &[Section] = &[
    Section::Navigation,
    Section::Everywhere,
    Section::Time,
    Section::Views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers]),
    Section::Views(&[ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs]),
    Section::Views(&[ViewId::Cluster]),
    Section::Views(&[ViewId::Peers]),
    Section::Views(&[ViewId::Messages]),
    Section::Views(&[ViewId::Faults]),
    Section::Views(&[ViewId::Logs]),
    Section::Views(&[ViewId::Payments]),
    Section::Stage,
];

impl Section {
    /// Returns the section of the key reference that lists an action, or `None` for the fixed keys
    /// of text inputs and pop-ups.
    fn of(action: Action) -> Option<Self> {
        SECTIONS.iter().copied().find(|section| section.fits(action))
    }

    fn fits(self, action: Action) -> bool {
        match self {
            // An action can have a separate binding in each of the section's views.
            Self::Views(views) => views.iter().all(|view| works_in(action, *view)),
            _ => bindings_of(action).any(|binding| self.lists(binding)),
        }
    }

    /// Returns whether a binding's keys work in the places that this section covers.
    fn lists(self, binding: &KeyBinding) -> bool {
        match (self, binding.scope) {
            (Self::Navigation, Scope::Everywhere) => is_navigation(binding.action),
            (Self::Everywhere, Scope::Everywhere) => !controls_time(binding.requires),
            (Self::Time, Scope::Everywhere) | (Self::Stage, Scope::Stage) => true,
            (Self::Views(own), Scope::Views(views)) => own.iter().any(|view| views.contains(view)),
            _ => false,
        }
    }

    fn heading(self) -> String {
        match self {
            Self::Navigation => "Getting around".to_owned(),
            Self::Everywhere => "All views".to_owned(),
            Self::Time => "Pausing and rewinding".to_owned(),
            Self::Views(views @ [_]) => format!("{} view", view_names(views)),
            Self::Views(views) => view_names(views),
            Self::Stage => "The stage".to_owned(),
        }
    }
}

fn bindings_of(action: Action) -> impl Iterator<Item = &'static KeyBinding> {
    KEY_BINDINGS.iter().filter(move |binding| binding.action == action)
}

fn works_in(action: Action, view: ViewId) -> bool {
    bindings_of(action)
        .any(|binding| matches!(binding.scope, Scope::Views(views) if views.contains(&view)))
}

fn is_navigation(action: Action) -> bool {
    use Action::*;
    matches!(
        action,
        Up | Down
            | PageUp
            | PageDown
            | HalfPageUp
            | HalfPageDown
            | First
            | Last
            | Home
            | End
            | Back
            | NextView
            | PreviousView
            | Show(_)
    )
}

fn controls_time(requires: Requires) -> bool {
    matches!(
        requires,
        Requires::Can(Capability::Pause | Capability::Step | Capability::Speed | Capability::Seek)
            | Requires::Live
    )
}

fn row(action: Action, section: Section) -> String {
    let bindings: Vec<_> = bindings_of(action).filter(|binding| section.lists(binding)).collect();

    let mut labels = Vec::new();
    for key in bindings.iter().flat_map(|binding| binding.keys) {
        // In a table, a vertical bar needs a backslash even as code.
        let label = format!("`{}`", key.label(GlyphSet::Unicode).replace('|', "\\|"));
        if !labels.contains(&label) {
            labels.push(label);
        }
    }
    let keys = if labels.is_empty() { "Menu".to_owned() } else { labels.join(" ") };

    let help = bindings.first().map_or("", |binding| binding.help);
    let first_sentence = help.split_once(". ").map_or(help, |(first, _)| first);
    format!("| {keys} | {} | {first_sentence} |", action.name())
}

/// Returns the Markdown tables of key bindings for `docs/reference/dashboard.md`.
pub fn key_table_markdown() -> String {
    let mut actions = Vec::new();
    for binding in KEY_BINDINGS.iter() {
        if !actions.contains(&binding.action) {
            actions.push(binding.action);
        }
    }

    // Writing into a string cannot fail.
    let mut text = String::new();
    for &section in SECTIONS {
        let _ = writeln!(
            text,
            "### {}\n\n| Keys | Action | Effect |\n|---|---|---|",
            section.heading()
        );
        for &action in &actions {
            if Section::of(action) == Some(section) {
                let _ = writeln!(text, "{}", row(action, section));
            }
        }
        text.push('\n');
    }
    text
}
