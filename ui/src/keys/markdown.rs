//! The tables of `docs/reference/keys.md`: the keys that users can rebind, grouped by view.

use super::bindings::KEY_BINDINGS;
use super::{Action, KeyBinding, Requires, Scope, view_names};
use crate::style::glyphs::GlyphSet;
use crate::view_id::ViewId;
use rumormill_scenario::state::model::Capability;
use std::fmt::Write as _;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    /// The section for navigation keys. Their actions' names say what they do, so they get a list
    /// instead of a table.
    Navigation,
    Everywhere,
    Time,
    Views(&'static [ViewId]),
    Stage,
}

/// The sections of the key reference, in order. A binding is listed once, in the first section that
/// it belongs in.
const SECTIONS: &[Section] = &[
    Section::Navigation,
    Section::Everywhere,
    Section::Time,
    Section::Views(&[ViewId::Cluster, ViewId::Node, ViewId::Peers]),
    Section::Views(&[ViewId::Messages, ViewId::Sync, ViewId::Chain, ViewId::Logs]),
    Section::Views(&[ViewId::Cluster]),
    Section::Views(&[ViewId::Node]),
    Section::Views(&[ViewId::Peers]),
    Section::Views(&[ViewId::Messages]),
    Section::Views(&[ViewId::Faults]),
    Section::Views(&[ViewId::Logs]),
    Section::Views(&[ViewId::Payments]),
    Section::Stage,
];

impl Section {
    /// Returns the section of the key reference that lists a binding, or `None` for the fixed keys
    /// of text inputs and pop-ups.
    fn of(binding: &KeyBinding) -> Option<Self> {
        SECTIONS.iter().copied().find(|section| section.fits(binding))
    }

    fn fits(self, binding: &KeyBinding) -> bool {
        match (self, binding.scope) {
            (Self::Navigation, Scope::Everywhere) => is_navigation(binding.action),
            (Self::Everywhere, Scope::Everywhere) => !controls_time(binding.requires),
            (Self::Time, Scope::Everywhere) | (Self::Stage, Scope::Stage) => true,
            (Self::Views(own), Scope::Views(views)) => own.iter().all(|view| views.contains(view)),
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

    /// Returns a suffix such as ` (also in Node)` that names the other views in which a binding
    /// works, besides those in this section's heading.
    fn other_views(self, binding: &KeyBinding) -> String {
        let (Self::Views(own), Scope::Views(views)) = (self, binding.scope) else {
            return String::new();
        };
        let mut others = views.to_vec();
        others.retain(|view| !own.contains(view));
        if others.is_empty() {
            String::new()
        } else {
            format!(" (also in {})", view_names(&others))
        }
    }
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

fn keys_as_code(binding: &KeyBinding) -> String {
    if binding.keys.is_empty() {
        return "In the menu".to_owned();
    }

    let labels = binding.key_labels(GlyphSet::Unicode);
    // In a table, a vertical bar needs a backslash even as code.
    format!("`{}`", labels.replace(' ', "` `").replace('|', "\\|"))
}

/// Returns the Markdown tables of key bindings for `docs/reference/keys.md`.
pub fn key_table_markdown() -> String {
    // Writing into a string cannot fail.
    let mut text = String::new();
    for &section in SECTIONS {
        let _ = writeln!(text, "## {}\n", section.heading());
        if section != Section::Navigation {
            text.push_str("| Keys | Action | Effect |\n|---|---|---|\n");
        }

        for binding in KEY_BINDINGS.iter().filter(|binding| Section::of(binding) == Some(section)) {
            let keys = keys_as_code(binding);
            let action = binding.action.name();
            let _ = match section {
                Section::Navigation => writeln!(text, "- {keys}: {action}"),
                _ => writeln!(
                    text,
                    "| {keys} | {action} | {}{} |",
                    binding.help,
                    section.other_views(binding)
                ),
            };
        }
        text.push('\n');
    }
    text
}
