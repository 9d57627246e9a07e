//! Finds the arguments of `--set` whose values something else overrides everywhere.
//!
//! A value counts as used if it wins for any link or node, or only loses to equal values. An
//! argument with several values is accepted if one of them is used. A later argument may replace an
//! earlier one, as lessons and `--vary` do.

use super::links::{LinkSources, SPREAD_KEYS};
use super::nodes::node_offers;
use super::{Offer, Source};
use crate::preset::Preset;
use crate::preset::check::SpannedValue;
use crate::preset::read::Draft;
use crate::preset::read::sources::{Origin, Sources};
use crate::values::format::enumerate;
use crate::values::toml_errors::{Diagnostic, Span};
use std::collections::{BTreeMap, BTreeSet};
use toml::de::DeValue;

/// A value that `--set` has put into the document. A change to all entries of an array makes one
/// for each.
pub(in crate::preset::read) struct GivenValue {
    /// The full path of the value's key, such as `nodes.group.0.bandwidth`.
    key: String,
    span: Span,
}

/// Returns the values in the draft's document that come from `--set`.
pub(in crate::preset::read) fn given_values(draft: &Draft<'_>) -> Vec<GivenValue> {
    let mut given = Vec::new();
    if !draft.sources.changes.is_empty() {
        for (key, value) in &draft.document {
            collect(key.get_ref(), value, draft.sources, &mut given);
        }
    }
    given
}

fn collect(path: &str, value: &SpannedValue<'_>, sources: &Sources<'_>, all: &mut Vec<GivenValue>) {
    match value.get_ref() {
        DeValue::Table(table) if !table.is_empty() => {
            // A group overrides a parameter as a whole, so its parts go by its path.
            let is_in_parameter = path.starts_with("params.");
            for (key, inner) in table {
                if is_in_parameter {
                    collect(path, inner, sources, all);
                } else {
                    collect(&format!("{path}.{}", key.get_ref()), inner, sources, all);
                }
            }
        }
        DeValue::Array(entries)
            if !path.starts_with("params.")
                && entries.first().is_some_and(|entry| entry.get_ref().is_table()) =>
        {
            for (index, entry) in entries.iter().enumerate() {
                collect(&format!("{path}.{index}"), entry, sources, all);
            }
        }
        _ if sources.origin(&value.span()) == Origin::Argument => {
            all.push(GivenValue { key: path.to_owned(), span: value.span() });
        }
        _ => {}
    }
}

/// Returns a mistake for each argument of `--set` that is overridden everywhere. `given` are the
/// values of all arguments before the draw, and `preset` is what the `draft` has become.
pub(in crate::preset::read) fn overridden_arguments(
    given: &[GivenValue],
    draft: &Draft<'_>,
    preset: &Preset,
) -> Vec<Diagnostic> {
    if given.is_empty() {
        return Vec::new();
    }

    // The values are looked up again, because skipping an entry moves those after it.
    let remaining = given_values(draft);
    let usages = Usages::find(&remaining, draft, preset);

    let mut mistakes = Vec::new();
    for change in draft.sources.parse_changes() {
        let is_own = |value: &&GivenValue| change.span.contains(&value.span.start);
        // An argument has no values left if later arguments have replaced them.
        let Some(first) = given.iter().find(is_own) else { continue };

        let winners: Option<Vec<_>> =
            remaining.iter().filter(is_own).map(|value| usages.winners_over(&value.key)).collect();
        match winners {
            None => {}
            Some(winners) if winners.is_empty() => {
                // A value that was drawn can replace an argument, and an argument can pin a list.
                let pinned = first.key.strip_prefix("draw.");
                let winner = pinned.map_or(Source::Draw, |key| Source::Key(key.to_owned()));
                mistakes.push(mistake(first, &BTreeSet::from([&winner])));
            }
            Some(winners) => {
                mistakes.push(mistake(first, &winners.into_iter().flatten().collect()))
            }
        }
    }
    mistakes
}

fn mistake(value: &GivenValue, winners: &BTreeSet<&Source>) -> Diagnostic {
    let names: Vec<_> = winners.iter().map(ToString::to_string).collect();
    let mut overriders = enumerate(&names, "other values");
    if !overriders.contains(&names[0]) {
        overriders += &format!(", such as {}", names[0]);
    }

    let is_of_topology = |source: &&Source| matches!(source, Source::Regions | Source::NetworkFile);
    let fix = match value.key.strip_prefix("links.") {
        Some(key) if winners.iter().all(is_of_topology) && !SPREAD_KEYS.contains(&key) => format!(
            "to change every link anyway, set 'links.between=[{{ from = \"all\", to = \"all\", \
             {key} = ... }}]'"
        ),
        _ => "change what overrides it instead".to_owned(),
    };
    Diagnostic::new(value.span.clone(), format!("`{}` has no effect", value.key))
        .label(format!("overridden everywhere by {overriders}"))
        .note(fix)
}

/// How the values of some keys fare on all links and nodes, by the path of each key.
struct Usages<'g>(BTreeMap<&'g str, Usage>);

#[derive(Default)]
struct Usage {
    has_won: bool,
    /// The sources that have replaced the key's value with a different one.
    lost_to: BTreeSet<Source>,
}

impl<'g> Usages<'g> {
    fn find(values: &'g [GivenValue], draft: &Draft<'_>, preset: &Preset) -> Self {
        let keys = values.iter().map(|value| (value.key.as_str(), Usage::default()));
        let mut usages = Self(keys.collect());

        for offers in node_offers(preset, &draft.document) {
            usages.add(&offers);
        }

        // A sweep reads thousands of presets, and usually the first link settles the question.
        if usages.has_open_link_key() {
            let sources = LinkSources::new(preset);
            for link in sources.links() {
                for offers in sources.offers(link).lists() {
                    usages.add(offers);
                }
                if !usages.has_open_link_key() {
                    break;
                }
            }
        }
        usages
    }

    /// Returns whether any key that may set a condition of links has yet to win.
    fn has_open_link_key(&self) -> bool {
        let is_of_links =
            |key: &str| key.starts_with("links.") || key.starts_with("topology.latency");
        self.0.iter().any(|(key, usage)| is_of_links(key) && !usage.has_won)
    }

    /// Records the outcome for one setting of one link or node.
    fn add(&mut self, offers: &[Offer]) {
        let Some((winner, losers)) = offers.split_last() else { return };
        if let Some(usage) = self.of(&winner.source) {
            usage.has_won = true;
        }
        for loser in losers.iter().filter(|loser| loser.value != winner.value) {
            if let Some(usage) = self.of(&loser.source) {
                usage.lost_to.insert(winner.source.clone());
            }
        }
    }

    fn of(&mut self, source: &Source) -> Option<&mut Usage> {
        let Source::Key(key) = source else { return None };
        self.0.get_mut(key.as_str())
    }

    /// Returns the sources that override a key everywhere, or `None` if its value is used.
    fn winners_over(&self, key: &str) -> Option<&BTreeSet<Source>> {
        let Usage { has_won, lost_to } = self.0.get(key)?;
        (!has_won && !lost_to.is_empty()).then_some(lost_to)
    }
}
