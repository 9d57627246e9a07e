//! Checks of a timeline that a schema cannot express.

use super::document::{SpannedValue, keys};
use super::{Reader, items, key_span, value_span};
use crate::limits::MAX_MESHED;
use crate::preset::format::schema::{Variant, fault_schema};
use crate::preset::model::claim::Claim;
use crate::preset::model::variable::{Variable, fill};
use crate::preset::{FaultRate, Nodes, Objection, RandomFault, Scene, StagePanel, TimedFault, TimelineEntry, Trigger, When};
use crate::values::exact;
use crate::values::toml_errors::{Diagnostic, Span, nearest};
use rumormill_node::small_set::SmallSet;
use std::collections::BTreeSet;

impl Reader<'_, '_> {
    /// Checks the faults of all kinds of entries. `edges` are the links of the topology, if they are known.
    pub(super) fn check_faults(
        &self,
        timed: &[(TimelineEntry, &SpannedValue<'_>)],
        random: &[(RandomFault, &SpannedValue<'_>)],
        triggers: &[(Trigger, &SpannedValue<'_>)],
        nodes: &Nodes,
        mut edges: Option<Vec<(u32, u32)>>,
    ) {
        let triggered = || triggers.iter().filter_map(|(trigger, table)| Some((trigger.fault.as_ref()?, *table)));
        if let Some(edges) = &mut edges {
            let faults = timed.iter().map(|(entry, _)| &entry.fault).chain(triggered().map(|(fault, _)| fault));
            edges.extend(faults.flat_map(|fault| fault.kind.new_links(nodes.count)));
        }
        self.check_timeline(timed, nodes, edges.as_deref());
        self.check_random_faults(random, nodes, edges.as_deref());
        for (fault, table) in triggered() {
            self.check_fault(fault, table.get_ref().get("fault").unwrap_or(table), nodes, edges.as_deref());
        }
    }

    /// Checks the entries with `when`, and the values that they and the headline name.
    pub(super) fn check_story(&self, triggers: &[(Trigger, &SpannedValue<'_>)], headline: Option<&String>) {
        // An entry with a mistake is missing among `triggers`, but its name is no further mistake.
        let entries = self.node("timeline").and_then(|list| list.get_ref().as_array()).into_iter().flat_map(|list| list.iter());
        let written: SmallSet<_> = entries.filter_map(|entry| entry.get_ref().get("name")?.get_ref().as_str()).collect();
        let names = || triggers.iter().filter_map(|(trigger, _)| trigger.name.as_deref());
        let follows = |name: &&str| triggers.iter().find(|(other, _)| other.name.as_deref() == Some(*name))?.0.after.as_deref();
        let mut earlier = BTreeSet::new();
        for (trigger, table) in triggers {
            if let Some(after) = trigger.after.as_deref().filter(|after| !written.contains(after)) {
                let what = format!("no entry is named {after:?}");
                self.report.add(Diagnostic::unknown(value_span(table, "after"), what, after, names()).follows());
            }
            let mut awaited = std::iter::successors(trigger.after.as_deref(), follows).take(triggers.len());
            if awaited.any(|name| trigger.name.as_deref() == Some(name)) {
                self.mistake(value_span(table, "after"), "this entry never occurs", "`after` leads back to it");
            }
            if let Some(before) = trigger.before.as_deref().filter(|before| !written.contains(before)) {
                let what = format!("no entry is named {before:?}");
                self.report.add(Diagnostic::unknown(value_span(table, "before"), what, before, names()).follows());
            }
            if trigger.before.is_some() && trigger.before == trigger.after {
                self.mistake(value_span(table, "before"), "this entry never occurs", "`after` names the same entry");
            }
            if let Some(name) = trigger.name.as_deref().filter(|name| !earlier.insert(*name)) {
                self.mistake(value_span(table, "name"), format!("two entries are named {name:?}"), "choose another name");
            }
            if trigger.fault.is_none() && trigger.name.is_none() && trigger.scene == Scene::default() {
                self.mistake(table.span(), "nothing happens in this entry", "add a `fault` or a `note`");
            }
            if trigger.repeat && trigger.when == When::Time {
                self.mistake(key_span(table, "repeat"), "a time does not repeat", "use `every` for a fault at random times");
            }
            if let Some(note) = &trigger.scene.note {
                self.check_variables(note, Some(trigger.when), &value_span(table, "note"));
            }
        }
        if let Some((text, written)) = headline.zip(self.node("headline")) {
            self.check_variables(text, Some(When::Time), &written.span());
        }
    }

    pub(super) fn check_stage(&self, panels: &[StagePanel], written: &SpannedValue<'_>) {
        for (panel, table) in panels.iter().zip(written.get_ref().as_array().into_iter().flat_map(|list| list.iter())) {
            if matches!(panel, StagePanel::Conversation { node, peer } if node == peer) {
                self.mistake(value_span(table, "peer"), "a node has no connection with itself", "name another node");
            }

            let &StagePanel::Curve { figure, beside } = panel else { continue };
            if !figure.is_number() {
                self.mistake(value_span(table, "figure"), "this figure is not one number", "show it in a panel \"figures\"");
            } else if beside.is_some_and(|beside| !beside.is_number() || beside.unit() != figure.unit()) {
                self.mistake(value_span(table, "beside"), "these figures have different units", "a curve has one axis");
            }
        }
    }

    /// Checks the `if` of an entry that waits for `when`.
    pub(super) fn check_claims(&self, claims: &[String], when: When, entry: &SpannedValue<'_>) {
        for (text, written) in claims.iter().zip(items(Some(entry), "if")) {
            let claim = match text.parse::<Claim>() {
                Ok(claim) => claim,
                Err(reason) => {
                    self.mistake(written.span(), "this is not a claim", reason);
                    continue;
                }
            };
            for variable in claim.variables().filter(|variable| !variable.is_available(when.variables())) {
                let name = variable.name();
                self.mistake(written.span(), format!("there is no value `{name}` here"), "it belongs to another `when`");
            }
        }
    }

    /// Checks the placeholders in a text. `when` is `None` for a note at a fixed time, where releases have accepted any braces.
    pub(super) fn check_variables(&self, text: &str, when: Option<When>, span: &Span) {
        let of_event = when.unwrap_or_default().variables();
        let is_known = |name: &&str| Variable::named(name).is_some_and(|known| known.is_available(of_event));
        let known = Variable::names().filter(is_known);
        fill(text, |name| {
            let is_word = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
            if !is_known(&name) && (is_word || nearest(name.trim(), known.clone()).is_some()) {
                let what = format!("there is no value `{name}` here");
                let unknown = Diagnostic::unknown(span.clone(), what, name.trim(), known.clone()).follows();
                self.report.add(if is_word && when.is_some() { unknown } else { unknown.warning() });
            }
            None
        });
    }

    fn check_timeline(&self, entries: &[(TimelineEntry, &SpannedValue<'_>)], nodes: &Nodes, edges: Option<&[(u32, u32)]>) {
        for (TimelineEntry { at, fault }, table) in entries {
            self.check_within_run(table, "at", *at);
            let Some(table) = table.get_ref().get("fault") else { continue };
            self.check_fault(fault, table, nodes, edges);
            if fault.kind.can_be_undone()
                && let (Some(duration), Some(end)) = (fault.duration, self.duration)
                && *at <= end
                && at.saturating_add(duration) > end
            {
                let label = format!("the run ends {} after it begins", exact::duration(end - *at));
                let mistake = Diagnostic::new(value_span(table, "for"), "this fault is undone after the end of the run");
                self.report.add(mistake.label(label).follows().clamped(exact::duration(end - *at)));
            }
        }
    }

    fn check_random_faults(&self, faults: &[(RandomFault, &SpannedValue<'_>)], nodes: &Nodes, edges: Option<&[(u32, u32)]>) {
        for (RandomFault { at, rate, until, fault }, table) in faults {
            self.check_within_run(table, "at", *at);
            until.iter().for_each(|until| self.check_within_run(table, "until", *until));
            if until.is_some_and(|until| until <= *at) {
                self.mistake(
                    value_span(table, "until"),
                    "this fault never occurs",
                    format!("wanted: after {}", exact::duration(*at)),
                );
            }
            if fault.kind.is_edit() {
                self.mistake(key_span(table, "fault"), "this fault cannot occur at random", "use `at` or `when`");
            }
            if matches!(rate, FaultRate::Session { .. }) && fault.kind.is_partition() {
                let label = "use `every`: a partition is not a fault of one node";
                self.mistake(key_span(table, "session"), "`session` cannot be used with `partition`", label);
            }
            if let Some(table) = table.get_ref().get("fault") {
                self.check_fault(fault, table, nodes, edges);
            }
        }
    }

    fn check_fault(&self, fault: &TimedFault, table: &SpannedValue<'_>, nodes: &Nodes, edges: Option<&[(u32, u32)]>) {
        for objection in fault.objections(nodes, edges) {
            match objection {
                Objection::CannotBeUndone => {
                    let label = if fault.kind.is_edit() { "remove `for`" } else { "remove `for`, and add a `kill` or a `leave`" };
                    self.mistake(key_span(table, "for"), "this fault cannot be undone", label);
                }
                Objection::RunsFromStart(node) => {
                    let label = "leave it out of `starts` in [nodes], or use `restart`";
                    self.mistake(value_span(table, "join"), format!("n{node} runs from the start and cannot join"), label);
                }
                Objection::ChangesNothing => {
                    let label = format!("wanted: one of {}", keys(&Variant::all(fault_schema())).join(", "));
                    self.mistake(table.span(), "this entry has no fault", label);
                }
                Objection::NoLink { from, to } => {
                    let key = if table.get_ref().get("to").is_some() { "to" } else { "from" };
                    let label = "wanted: nodes that the topology links";
                    self.mistake(value_span(table, key), format!("no link goes from {from} to {to}"), label);
                }
                Objection::CanBeBypassed => {
                    let what = "nodes that look for peers would connect around this partition";
                    let label = format!("remove peer_exchange and kademlia, or use at most {MAX_MESHED} nodes");
                    self.mistake(key_span(table, "partition"), what, label);
                }
                Objection::InTwoGroups { node, group } => {
                    let span = items(Some(table), "partition").nth(group).map_or(table.span(), |group| group.span());
                    self.mistake(span, format!("n{node} is in two groups of the partition"), "a node can be in one group");
                }
                Objection::Value(key, what, label) => self.mistake(value_span(table, key), what, label),
                Objection::SeparatesNothing => {
                    let label = "wanted: two groups, or one without all nodes";
                    self.mistake(value_span(table, "partition"), "this partition separates no nodes", label);
                }
            }
        }
    }
}
