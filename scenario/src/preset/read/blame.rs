//! Says whether the preset or `--set` is to blame for mistakes.
//!
//! - If no mistake is in the file, the arguments have them all, and are blamed.
//! - If the file has a mistake that it also has without changes, the preset is blamed.
//! - If the file has only mistakes that the changes cause, such as a fault on a node that is gone,
//!   bisection finds an argument that causes one, and that is blamed.

use super::draw::DrawMode;
use super::full_keys::suggest_full_keys;
use super::run_stages;
use super::sources::{ARGUMENTS, Origin, Sources};
use crate::preset::PresetError;
use crate::values::toml_errors::Diagnostics;
use rumormill_node::util::sanitize;
use std::collections::BTreeSet;

enum Culprit {
    Preset,
    Arguments,
    /// The `--set` change at this index is valid, but a part of the file conflicts with it.
    Conflict(usize),
}

pub(super) fn blame(sources: &Sources<'_>, mode: DrawMode, mistakes: Diagnostics) -> PresetError {
    let culprit = find_culprit(sources, mode, &mistakes);
    let mut mistakes = suggest_full_keys(sources, mistakes);
    let count = mistakes.count_distinct();
    let mut paragraphs = sources.render(mistakes);

    let name = match culprit {
        Culprit::Preset => sources.file_name,
        Culprit::Arguments => ARGUMENTS,
        Culprit::Conflict(index) => {
            let change = sanitize(&sources.changes[index]);
            paragraphs
                .insert(0, format!("`{change}` doesn't fit the preset {:?}:", sources.file_name));
            ARGUMENTS
        }
    };
    PresetError::Wrong { name: name.to_owned(), mistakes: count, report: paragraphs.join("\n\n") }
}

fn find_culprit(sources: &Sources<'_>, mode: DrawMode, mistakes: &Diagnostics) -> Culprit {
    if sources.changes.is_empty() {
        return Culprit::Preset;
    }
    let in_file = positions_in_file(sources, mistakes);
    if in_file.is_empty() {
        return Culprit::Arguments;
    }
    if has_mistake_at(&in_file, &sources.with_first_changes(0), mode) {
        return Culprit::Preset;
    }

    // The file has none of these mistakes after `good` changes, and at least one after `bad`
    // changes.
    let mut good: usize = 0;
    let mut bad = sources.changes.len();
    while good + 1 < bad {
        let middle = good.midpoint(bad);
        if has_mistake_at(&in_file, &sources.with_first_changes(middle), mode) {
            bad = middle;
        } else {
            good = middle;
        }
    }
    Culprit::Conflict(good)
}

fn has_mistake_at(positions: &BTreeSet<usize>, sources: &Sources<'_>, mode: DrawMode) -> bool {
    run_stages(sources, mode)
        .is_err_and(|mistakes| !positions_in_file(sources, &mistakes).is_disjoint(positions))
}

fn positions_in_file(sources: &Sources<'_>, mistakes: &Diagnostics) -> BTreeSet<usize> {
    let spans = mistakes.errors().into_iter().map(|mistake| mistake.span);
    spans.filter(|span| sources.origin(span) == Origin::File).map(|span| span.start).collect()
}
