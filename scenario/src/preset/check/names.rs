//! Names of nodes in a preset: `all`, `none`, `n2`, `n0..n3`, groups, regions, `honest` and
//! `adversaries`.

use super::document::SpannedValue;
use crate::topology::NetworkFile;
use crate::values::Selection;
use crate::values::toml_errors::{
    Diagnostic, Diagnostics, MAX_CANDIDATES, Span, describe, nearest,
};
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// Resolves the names by which a preset selects nodes, such as `n2`, groups and regions.
#[derive(Debug, Default)]
pub(super) struct NodeNames {
    /// The number of nodes, or `None` if it cannot be determined.
    pub count: Option<u32>,
    /// Whether all names are known. Otherwise the table that defines a name may have a mistake, and
    /// unknown names are not reported.
    pub complete: bool,
    /// The network file that gives the nodes their names, if there is one.
    pub network: Option<NetworkFile>,
    /// The defined names with the nodes that they select, in order of definition, which is how
    /// errors list them.
    named: Vec<(String, Selection)>,
    /// The position of each name in `named`.
    positions: BTreeMap<String, usize>,
}

impl NodeNames {
    /// Creates the node names for a run of `count` nodes, without groups and regions.
    pub(super) fn of_run(count: u32) -> Self {
        Self { count: Some(count), complete: true, ..Self::default() }
    }

    /// Defines a name for a selection of nodes. Returns false if the name is invalid, taken, or
    /// that of a node.
    pub(super) fn add(&mut self, name: &str, nodes: Selection) -> bool {
        let valid = !name.is_empty()
            && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
        let free =
            valid && name.parse::<Selection>().is_err() && !self.positions.contains_key(name);
        if free {
            self.positions.insert(name.to_owned(), self.named.len());
            self.named.push((name.to_owned(), nodes));
        }
        free
    }

    /// Defines the names `adversaries` for these nodes, and `honest` for all others.
    pub(super) fn add_roles(&mut self, adversaries: Selection) {
        let honest = Selection::All.without(&adversaries, self.count.unwrap_or_default());
        self.add("adversaries", adversaries);
        self.add("honest", honest);
    }

    /// Resolves a string or an array of strings to the nodes that it selects. Returns `None` after
    /// reporting a mistake, or if the nodes cannot be determined.
    pub(super) fn resolve(
        &self,
        report: &Diagnostics,
        value: &SpannedValue<'_>,
        may_be_empty: bool,
    ) -> Option<Selection> {
        let texts: Vec<_> =
            value.get_ref().as_array().map_or_else(|| vec![value], |list| list.iter().collect());

        // An unresolved name doesn't end the loop, so that the mistakes in later ones are reported.
        let mut ranges = Vec::new();
        let mut has_unresolved = false;
        for text in texts {
            let Some(names) = text.get_ref().as_str() else {
                report.add(self.unknown(text.span(), &describe(text.get_ref())));
                return None;
            };
            let clamped = OnceCell::new();
            for name in names.split(',').map(str::trim) {
                match self.resolve_name(report, text, name, &clamped) {
                    Some(Selection::All) => return Some(Selection::All),
                    Some(Selection::Some(more)) => ranges.extend(more),
                    None => has_unresolved = true,
                }
            }
        }
        if has_unresolved {
            return None;
        }

        let selection = Selection::of(ranges);
        if !may_be_empty
            && self.complete
            && let Some(count) = self.count
            && selection.size(count) == 0
        {
            let empty =
                Diagnostic::new(value.span(), format!("none of the {count} nodes is selected"));
            report.add(empty.label("select at least one"));
        }
        Some(selection)
    }

    /// Resolves a string to the index of a single node, and reports a mistake if it selects none or
    /// several.
    pub(super) fn resolve_one(
        &self,
        report: &Diagnostics,
        value: &SpannedValue<'_>,
    ) -> Option<u32> {
        let selection = self.resolve(report, value, true)?;
        if selection.single().is_none() {
            let several = Diagnostic::new(value.span(), format!("{selection} is not one node"));
            report.add(several.label("wanted: a node such as \"n0\""));
        }
        selection.single()
    }

    /// Resolves `name`, one of the comma-separated names in `text`, to its nodes. `clamped` caches
    /// `text` with the nonexistent nodes removed, so that this is computed only once for all its
    /// names.
    fn resolve_name(
        &self,
        report: &Diagnostics,
        text: &SpannedValue<'_>,
        name: &str,
        clamped: &OnceCell<Option<String>>,
    ) -> Option<Selection> {
        let span = text.span();
        if let Some(position) = self.positions.get(name) {
            return Some(self.named[*position].1.clone());
        }
        if let Some(node) = self.network.as_ref().and_then(|network| network.find(name)) {
            return Some(node.into());
        }
        let Ok(selection) = name.parse::<Selection>() else {
            if self.complete {
                let known = self.candidates().chain(["all", "none"]);
                let unknown = self.unknown(span, &format!("{name:?}"));
                report.add(match nearest(name, known) {
                    Some(meant) => unknown.label(format!("did you mean `{meant}`?")),
                    None => unknown,
                });
            }
            return None;
        };
        if let (Some(highest), Some(count)) = (selection.highest(), self.count)
            && highest >= count
        {
            let mut missing = Diagnostic::new(span, format!("there is no n{highest}"));
            if let Some(clamped) = clamped.get_or_init(|| clamp(text, count)) {
                missing = missing.clamped(clamped.clone());
            }
            report.add(
                missing.label(format!("the last node is n{}", count.saturating_sub(1))).follows(),
            );
            return None;
        }
        Some(selection)
    }

    /// Returns the defined names that an error lists or suggests.
    fn candidates(&self) -> impl Iterator<Item = &str> {
        self.named.iter().take(MAX_CANDIDATES).map(|(name, _)| name.as_str())
    }

    fn unknown(&self, span: Span, found: &str) -> Diagnostic {
        let mut allowed = vec!["all".to_owned(), "none".to_owned()];
        match self.count {
            Some(0) => {}
            Some(1) => allowed.push("n0".to_owned()),
            Some(count) => allowed.push(format!("n0 to n{0}, ranges such as n0..n{0}", count - 1)),
            None => allowed.push("n2, ranges such as n0..n3".to_owned()),
        }
        allowed.extend(self.candidates().map(str::to_owned));
        if self.named.len() > MAX_CANDIDATES {
            allowed.push("and more".to_owned());
        }
        let note = format!("allowed: {}; several are separated by commas", allowed.join(", "));
        Diagnostic::new(span, format!("{found} names no nodes")).note(note)
    }
}

/// Rewrites a selection of numbered nodes, such as `n0..n9`, so that it covers only the first
/// `count` nodes. Returns `None` if it uses any other names.
fn clamp(text: &SpannedValue<'_>, count: u32) -> Option<String> {
    let selection: Selection = text.get_ref().as_str()?.parse().ok()?;
    Some(Selection::union(&[&selection], count).to_string())
}
