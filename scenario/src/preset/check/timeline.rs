//! Reads the timeline: faults at fixed and at random times, scenes, and entries that wait for an
//! event.

use super::document::SpannedValue;
use super::{Reader, items, key_span, value_span, without_tables};
use crate::preset::model::claim::Claim;
use crate::preset::model::timeline::TimelineItem;
use crate::preset::model::variable::{Variable, doubled_unit, fill};
use crate::preset::{
    Fault, FaultContext, ManualEntry, Moment, Nodes, RandomFault, Scene, StagePanel, Storyline,
    TimedFault, TimelineEntry, Trigger, When,
};
use crate::values::Selection;
use crate::values::toml_errors::{Diagnostic, Span, nearest};
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// A preset's checked timeline, split by the kind of entry.
pub(super) struct Timeline {
    pub faults: Vec<TimelineEntry>,
    pub random_faults: Vec<RandomFault>,
    pub story: Vec<Moment>,
    pub triggers: Vec<Trigger>,
    pub manual: Vec<ManualEntry>,
}

/// A timeline's entries in the order of the file, with the TOML tables at which their mistakes are
/// reported.
#[derive(Default)]
struct WrittenTimeline<'d, 'i> {
    faults: Vec<(TimelineEntry, &'d SpannedValue<'i>)>,
    random: Vec<(RandomFault, &'d SpannedValue<'i>)>,
    story: Vec<Moment>,
    triggers: Vec<(Trigger, &'d SpannedValue<'i>)>,
    manual: Vec<ManualEntry>,
    /// The faults among `manual`.
    manual_faults: Vec<(TimelineEntry, &'d SpannedValue<'i>)>,
}

impl<'d, 'i> WrittenTimeline<'d, 'i> {
    /// Returns the faults of the entries that wait for an event.
    fn triggered(&self) -> impl Iterator<Item = (&TimedFault, &'d SpannedValue<'i>)> {
        self.triggers.iter().filter_map(|(trigger, table)| Some((trigger.fault.as_ref()?, *table)))
    }

    /// Returns all faults except the random ones.
    fn scripted(&self) -> impl Iterator<Item = &Fault> {
        let timed = self.faults.iter().chain(&self.manual_faults).map(|(entry, _)| &entry.fault);
        timed.chain(self.triggered().map(|(fault, _)| fault)).map(|fault| &fault.kind)
    }

    /// Returns those of the first `count` nodes that any entry removes.
    fn removed_nodes(&self, count: u32) -> Selection {
        let mut removed = Vec::new();
        for fault in self.scripted() {
            if let Fault::Remove(nodes) = fault {
                removed.push(nodes);
            }
        }
        Selection::union(&removed, count)
    }
}

impl<'d, 'i> Reader<'d, 'i> {
    /// Reads and checks the timeline. `joins` are the entries with which groups join, and `edges`
    /// are the links of the topology, if they are known.
    pub(super) fn read_timeline(
        &mut self,
        nodes: Option<&Nodes>,
        joins: Vec<TimelineEntry>,
        edges: Option<Vec<(u32, u32)>>,
    ) -> Timeline {
        let items = self.read_list_with_added_nodes("timeline");
        let written = self.split_timeline(items);
        self.check_triggers(&written.triggers);
        self.check_alternatives(&written.triggers);
        if let Some(nodes) = nodes {
            self.check_faults(&written, nodes, edges);
        }

        let WrittenTimeline { faults, random, mut story, triggers, mut manual, .. } = written;
        let mut faults = [joins, without_tables(faults)].concat();
        faults.sort_by_key(|entry| entry.at);
        story.sort_by_key(|moment| moment.at);
        manual.sort_by_key(ManualEntry::at);
        Timeline {
            faults,
            random_faults: without_tables(random),
            story,
            triggers: without_tables(triggers),
            manual,
        }
    }

    pub(super) fn read_headline(&self) -> Option<String> {
        let headline: String = self.read("headline")?;
        self.check_variables(&headline, Some(When::Time), &self.top_level("headline")?.span());
        Some(headline)
    }

    /// Sorts timeline entries into timed faults, random faults, scenes of the story and triggers,
    /// and checks their scenes.
    fn split_timeline(
        &self,
        items: Vec<(TimelineItem, &'d SpannedValue<'i>)>,
    ) -> WrittenTimeline<'d, 'i> {
        let mut parts = WrittenTimeline::default();
        for (item, table) in items {
            self.check_scene(&item, table);
            match item {
                TimelineItem::When(trigger) => parts.triggers.push((trigger, table)),
                TimelineItem::Random { enabled: false, .. } => {}
                TimelineItem::Random { fault, name, scene, .. } => {
                    self.add_moment(&mut parts, Moment { at: fault.at, scene }, name, table);
                    parts.random.push((fault, table));
                }
                TimelineItem::Once { fault: None, name: None, scene, .. }
                    if scene == Scene::default() =>
                {
                    let label = "add a `fault` or a `note`";
                    self.mistake(table.span(), "nothing happens in this entry", label);
                }
                TimelineItem::Once { at, fault, name, scene, manual: true } => {
                    self.check_within_run(table, "at", at);
                    if name.is_some() {
                        let what = "no entry can wait for a manual one";
                        self.mistake(key_span(table, "name"), what, "remove `name` or `manual`");
                    }
                    if let Some(fault) = fault {
                        let entry = TimelineEntry { at, fault };
                        parts.manual.push(ManualEntry::Fault(entry.clone()));
                        parts.manual_faults.push((entry, table));
                    }
                    if scene != Scene::default() {
                        parts.manual.push(ManualEntry::Note(Box::new(Moment { at, scene })));
                    }
                }
                TimelineItem::Once { at, fault, name, scene, manual: false } => {
                    self.add_moment(&mut parts, Moment { at, scene }, name, table);
                    if let Some(fault) = fault {
                        parts.faults.push((TimelineEntry { at, fault }, table));
                    }
                }
            }
        }
        parts
    }

    /// Checks the panels and the claims of a timeline entry's scene.
    fn check_scene(&self, item: &TimelineItem, table: &SpannedValue<'_>) {
        let (scene, when) = match item {
            TimelineItem::When(trigger) => (&trigger.scene, trigger.when),
            TimelineItem::Random { scene, .. } | TimelineItem::Once { scene, .. } => {
                (scene, When::Time)
            }
        };
        if let Some(written) = table.get_ref().get("stage") {
            self.check_stage(&scene.stage, written);
        }
        self.check_claims("if", &scene.claims, when, table);
    }

    /// Checks the note of an entry with a fixed time, and adds its scene to the story. If the entry
    /// has a name, it also becomes a trigger, so that others can wait for it.
    fn add_moment(
        &self,
        parts: &mut WrittenTimeline<'d, 'i>,
        moment: Moment,
        name: Option<String>,
        table: &'d SpannedValue<'i>,
    ) {
        if let Some(note) = &moment.scene.note {
            self.check_variables(note, None, &value_span(table, "note"));
        }
        if let Some(name) = name {
            parts.triggers.push((Trigger::named_time(name, moment.at), table));
        }
        if moment.scene != Scene::default() {
            parts.story.push(moment);
        }
    }

    /// Checks the faults of all timeline entries: timed, manual, random and triggered.
    fn check_faults(
        &self,
        written: &WrittenTimeline<'_, '_>,
        nodes: &Nodes,
        mut edges: Option<Vec<(u32, u32)>>,
    ) {
        if let Some(edges) = &mut edges {
            edges.extend(written.scripted().flat_map(|fault| fault.possible_links(nodes.count)));
        }

        let context = FaultContext::new(nodes, edges.as_deref());
        let removed = written.removed_nodes(nodes.count);
        self.check_timed_faults(&written.faults, &context);
        self.check_manual_faults(&written.manual_faults, &context, &removed);
        self.check_random_faults(&written.random, &context);
        for (fault, table) in written.triggered() {
            self.check_fault(fault, table.get_ref().get("fault").unwrap_or(table), &context);
        }
    }

    /// Checks the timeline entries that have `when` or a name, and how they wait for each other.
    fn check_triggers(&self, triggers: &[(Trigger, &SpannedValue<'_>)]) {
        let mut first_named: BTreeMap<&str, usize> = BTreeMap::new();
        for (position, (trigger, _)) in triggers.iter().enumerate() {
            if let Some(name) = &trigger.name {
                first_named.entry(name).or_insert(position);
            }
        }
        let awaited: Vec<_> = triggers
            .iter()
            .map(|(trigger, _)| first_named.get(trigger.after.as_deref()?).copied())
            .collect();
        let is_in_cycle = find_cycles(&awaited);

        let defined = self.entry_names();
        let suggestions: Vec<_> =
            triggers.iter().filter_map(|(trigger, _)| trigger.name.as_deref()).collect();

        for (position, (trigger, table)) in triggers.iter().enumerate() {
            for (key, other) in [("after", &trigger.after), ("before", &trigger.before)] {
                if let Some(other) = other.as_deref()
                    && !defined.contains(&other)
                {
                    let span = value_span(table, key);
                    self.report_unknown_entry(span, other, suggestions.iter().copied());
                }
            }

            if is_in_cycle[position] {
                let label = "`after` leads back to it";
                self.mistake(value_span(table, "after"), "this entry never occurs", label);
            }

            if let Some(name) = trigger.name.as_deref()
                && first_named.get(name) != Some(&position)
            {
                let what = format!("two entries are named {name:?}");
                self.mistake(value_span(table, "name"), what, "choose another name");
            }
            self.check_trigger(trigger, table);
        }
    }

    /// Returns the names that the timeline defines. Those of entries with a mistake count too, so
    /// that references to them aren't reported as well.
    pub(super) fn entry_names(&self) -> BTreeSet<&str> {
        let tables = self.timeline_tables();
        tables.filter_map(|entry| entry.get_ref().get("name")?.get_ref().as_str()).collect()
    }

    pub(super) fn report_unknown_entry<'n>(
        &self,
        span: Span,
        name: &str,
        known: impl Iterator<Item = &'n str> + Clone,
    ) {
        let what = format!("no entry is named {name:?}");
        self.report.add(Diagnostic::unknown(span, what, name, known).follows());
    }

    fn check_trigger(&self, trigger: &Trigger, table: &SpannedValue<'_>) {
        if trigger.before.is_some() && trigger.before == trigger.after {
            self.mistake(
                value_span(table, "before"),
                "this entry never occurs",
                "`after` names the same entry",
            );
        }
        if trigger.fault.is_none() && trigger.name.is_none() && trigger.scene == Scene::default() {
            self.mistake(
                table.span(),
                "nothing happens in this entry",
                "add a `fault` or a `note`",
            );
        }
        if trigger.repeat && trigger.when == When::Time {
            self.report_repeated_time(trigger, table);
        }
        if let Some(note) = &trigger.scene.note {
            self.check_variables(note, Some(trigger.when), &value_span(table, "note"));
        }
    }

    fn check_alternatives(&self, entries: &[(Trigger, &SpannedValue<'_>)]) {
        let triggers: Vec<_> = entries.iter().map(|(trigger, _)| trigger).collect();
        for ((trigger, table), storyline) in entries.iter().zip(Storyline::of_each(&triggers)) {
            self.check_claims("what_if", &trigger.what_if, trigger.when, table);
            if trigger.is_what_if() && trigger.repeat {
                let label = "put `repeat` on an entry that comes `after` this one";
                self.mistake(key_span(table, "repeat"), "an alternative begins only once", label);
            }
            // A fault in an alternative would let the story decide what happens to the network.
            if storyline != Storyline::Script && trigger.fault.is_some() {
                let label = "move it to an entry that neither has `what_if` nor comes `after` one";
                self.mistake(key_span(table, "fault"), "an alternative cannot have a fault", label);
            }
        }
    }

    pub(super) fn check_stage(&self, panels: &[StagePanel], written: &SpannedValue<'_>) {
        for (panel, table) in
            panels.iter().zip(written.get_ref().as_array().into_iter().flat_map(|list| list.iter()))
        {
            if matches!(panel, StagePanel::Conversation { node, peer } if node == peer) {
                self.mistake(
                    value_span(table, "peer"),
                    "a node has no connection with itself",
                    "name another node",
                );
            }

            let &StagePanel::Curve { figure, beside } = panel else { continue };
            if !figure.is_number() {
                self.mistake(
                    value_span(table, "figure"),
                    "this figure is not one number",
                    "show it in a panel \"figures\"",
                );
            } else if beside
                .is_some_and(|beside| !beside.is_number() || beside.unit() != figure.unit())
            {
                self.mistake(
                    value_span(table, "beside"),
                    "these figures have different units",
                    "a curve has one axis",
                );
            }
        }
    }

    /// Checks the claims in the `if` or the `what_if` of a timeline entry that waits for `when`.
    fn check_claims(&self, key: &str, claims: &[String], when: When, entry: &SpannedValue<'_>) {
        for (text, written) in claims.iter().zip(items(Some(entry), key)) {
            let claim = match text.parse::<Claim>() {
                Ok(claim) => claim,
                Err(reason) => {
                    self.mistake(written.span(), "this is not a claim", reason);
                    continue;
                }
            };
            for variable in
                claim.variables().filter(|variable| !variable.is_available(when.variables()))
            {
                let name = variable.name();
                self.mistake(
                    written.span(),
                    format!("there is no value `{name}` here"),
                    "it belongs to another `when`",
                );
            }
        }
    }

    /// Checks the placeholders in a text. `when` is `None` for a note at a fixed time. Earlier
    /// releases accepted any braces there, so an unknown name is only a warning.
    fn check_variables(&self, text: &str, when: Option<When>, span: &Span) {
        let of_event = when.unwrap_or_default().variables();
        let is_known =
            |name: &&str| Variable::named(name).is_some_and(|known| known.is_available(of_event));
        let known = Variable::names().filter(is_known);

        // `fill` only serves to visit the names in braces, so nothing is replaced.
        fill(text, |name| {
            if is_known(&name) {
                return None;
            }

            // Braces around anything else than a word or a misspelled variable are plain text.
            let is_word = !name.is_empty()
                && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
            if is_word || nearest(name.trim(), known.clone()).is_some() {
                let what = format!("there is no value `{name}` here");
                let unknown =
                    Diagnostic::unknown(span.clone(), what, name.trim(), known.clone()).follows();
                let is_error = is_word && when.is_some();
                self.report.add(if is_error { unknown } else { unknown.warning() });
            }
            None
        });

        if let Some((variable, word)) = doubled_unit(text) {
            let what = format!("`{{{}}}` brings its own noun or unit", variable.name());
            let label = format!("remove the {word:?} after it");
            self.report.add(Diagnostic::new(span.clone(), what).label(label).warning());
        }
    }
}

/// Returns, for each entry, whether it is part of a dependency cycle. `awaited` has the position of
/// the entry that each one waits for.
///
/// A walk from each entry ends at the first one that any walk has visited. If that was the same
/// walk, it has gone around a cycle.
fn find_cycles(awaited: &[Option<usize>]) -> Vec<bool> {
    let mut visited_by = vec![None; awaited.len()];
    let mut is_in_cycle = vec![false; awaited.len()];
    for walk in 0..awaited.len() {
        let mut next = Some(walk);
        while let Some(entry) = next
            && visited_by[entry].is_none()
        {
            visited_by[entry] = Some(walk);
            next = awaited[entry];
        }

        while let Some(entry) = next
            && visited_by[entry] == Some(walk)
            && !is_in_cycle[entry]
        {
            is_in_cycle[entry] = true;
            next = awaited[entry];
        }
    }
    is_in_cycle
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_that_only_leads_to_a_cycle_is_not_in_it() {
        let awaited = [Some(1), Some(2), Some(1), Some(2), None, Some(4), Some(6)];
        assert_eq!(find_cycles(&awaited), [false, true, true, false, false, false, true]);
    }
}
