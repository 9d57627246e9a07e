//! Rules that a schema cannot express, for the smaller tables. Each mistake is reported where its
//! value is written.

use super::document::SpannedValue;
use super::{Reader, items, key_span, value_span};
use crate::preset::model::strategy;
use crate::preset::{
    Adversaries, AttackKind, Chain, Expectation, Nodes, Preset, Seal, TrafficRate, Tuning, What,
};
use crate::values::toml_errors::{Diagnostic, Span};
use crate::values::{Overlap, Selection, exact, format};
use rumormill_node::link::MILLION;
use rumormill_node::proto::Config;
use rumormill_node::proto::limits::{PUBLISH_RATE, publish_cost};
use std::time::Duration;

/// Whether shares in parts per million add up to 100%, apart from the rounding of each to a whole
/// percentage.
pub(super) fn adds_up_to_100_percent(sum: u64, count: usize) -> bool {
    sum.abs_diff(MILLION.into()) <= count as u64 * u64::from(MILLION) / 200
}

impl Reader<'_, '_> {
    /// Reports a mistake at `span`. It is hidden if the file has syntax errors, since it may follow
    /// from them.
    pub(super) fn mistake(&self, span: Span, what: impl Into<String>, label: impl Into<String>) {
        self.report.add(Diagnostic::new(span, what).label(label).follows());
    }

    pub(super) fn check_within_run(&self, table: &SpannedValue<'_>, key: &str, time: Duration) {
        if let Some(end) = self.duration.filter(|end| time > *end) {
            let label = format!("the run ends at {}", exact::duration(end));
            let late = Diagnostic::new(
                value_span(table, key),
                format!("`{key}` is after the end of the run"),
            )
            .label(label)
            .follows();
            // Only the end of a period can be clamped to the run. Nothing is left of one that
            // begins after it.
            let is_beginning = matches!(key, "at" | "from");
            self.report.add(if is_beginning { late } else { late.clamped(exact::duration(end)) });
        }
    }

    pub(super) fn check_chain(&self, chain: Option<&Chain>, nodes: Option<&Nodes>) {
        let seal = nodes.and_then(|nodes| nodes.mining.as_ref()).map(|mining| mining.seal);
        if let (Some(chain), Some(table)) = (chain, self.top_level("chain")) {
            if chain.blocks > 0 && seal.is_some_and(|seal| seal != Seal::Work) {
                let label = "remove it, or use seal = \"work\"";
                self.mistake(
                    key_span(table, "blocks"),
                    "only blocks with proof of work can be created before the run",
                    label,
                );
            }
            if !chain.streams.is_empty() && seal.is_none() {
                self.mistake(
                    key_span(table, "stream"),
                    "a stream needs miners",
                    "`mining` is missing in [nodes]",
                );
            }
        }
        if let Some(chain) = self.top_level("chain")
            && chain.get_ref().get("nodes").is_some()
            && chain.get_ref().get("blocks").is_none()
        {
            let what = "`nodes` selects who has the blocks, but there are none";
            self.mistake(key_span(chain, "nodes"), what, "`blocks` is missing");
        }
    }

    pub(super) fn check_tuning(&self, tuning: &Tuning) {
        for (table, [low, high]) in tuning.wrong_orders() {
            if let Some(table) = self.top_level(table) {
                let label = format!("wanted: at least the value of `{low}`");
                self.mistake(
                    value_span(table, high),
                    format!("`{high}` is less than `{low}`"),
                    label,
                );
            }
        }
    }

    /// Warns if the preset's own traffic would count as spam.
    pub(super) fn check_message_limits(&self, preset: &Preset) {
        let Some(table) = self.top_level("relay") else { return };
        let first_stream = preset.nodes.mining.iter().map(|mining| mining.block_time);
        let block_times =
            first_stream.chain(preset.chain.streams.iter().map(|stream| stream.block_time));
        let blocks = block_times.map(|time| time.as_secs_f64().recip()).sum();

        if let Some(limit) = preset.tuning().tight_limit(
            Config::default(),
            blocks,
            preset.traffic.transactions_per_second,
        ) {
            let what = format!("`{}` is so low that honest nodes may ban each other", limit.key);
            let label = format!(
                "the blocks, payments and pings of this network need at least {}",
                limit.needed
            );
            self.report
                .add(Diagnostic::new(value_span(table, limit.key), what).label(label).warning());
        }
    }

    pub(super) fn check_traffic(&self, traffic: Option<&TrafficRate>) {
        let (Some(traffic), Some(table)) = (traffic, self.top_level("traffic")) else { return };
        let has = |key: &str| table.get_ref().get(key).is_some();
        if !has("transactions_per_second") && !has("messages_per_second") {
            let label = "add `transactions_per_second` or `messages_per_second`";
            self.mistake(table.span(), "there is no traffic", label);
        } else if has("message_size") && !has("messages_per_second") {
            let label = "`messages_per_second` is missing";
            self.mistake(key_span(table, "message_size"), "no message is published", label);
        }
        if traffic.min_fee > traffic.max_fee {
            let label = format!("`max_fee` is {}", format::coins(traffic.max_fee));
            self.mistake(value_span(table, "min_fee"), "`min_fee` is more than `max_fee`", label);
        }
        let most = PUBLISH_RATE as f64 / publish_cost(traffic.message_size as usize) as f64;
        if traffic.messages_per_second > most {
            let what = format!("nodes pass on at most {most:.0} messages of this size per second");
            self.mistake(
                value_span(table, "messages_per_second"),
                what,
                "use fewer messages, or smaller ones",
            );
        }
    }

    /// Reports a `measure_from` that is so late that the run, or one of its expectations, would
    /// measure nothing.
    pub(super) fn check_measure_from(
        &self,
        from: Option<Duration>,
        expectations: &[(Expectation, &SpannedValue<'_>)],
    ) {
        let (Some(from), Some(written)) = (from, self.top_level("measure_from")) else { return };
        if let Some(end) = self.duration.filter(|end| from >= *end) {
            self.mistake(
                written.span(),
                "nothing is measured",
                format!("the run ends at {}", exact::duration(end)),
            );
        }
        for (expectation, table) in
            expectations.iter().filter(|(expectation, _)| expectation.what.has_warm_up())
        {
            if expectation.time().is_some_and(|time| time <= from) {
                let key = if expectation.by.is_some() { "by" } else { "from" };
                let label = format!("`measure_from` is {}", exact::duration(from));
                self.mistake(value_span(table, key), "nothing is measured until then", label);
            }
        }
    }

    pub(super) fn check_adversaries(&self, adversaries: &[(Adversaries, &SpannedValue<'_>)]) {
        let selections: Vec<_> = adversaries.iter().map(|(entry, _)| &entry.nodes).collect();
        for Overlap { node, later, .. } in Selection::overlaps(&selections, self.count()) {
            let what = format!("n{node} is an adversary twice");
            self.mistake(
                value_span(adversaries[later].1, "nodes"),
                what,
                "a node has one behavior",
            );
        }

        for (entry, table) in adversaries {
            if let AttackKind::DoubleSpend { attempt, .. } = &entry.attack
                && entry.nodes.contains(attempt.victim)
            {
                self.mistake(
                    value_span(table, "victim"),
                    "the attacker is its own victim",
                    "choose another node",
                );
            }

            let AttackKind::SelfishMining { strategy, .. } = &entry.attack else { continue };
            for (private, (row, text)) in items(Some(table), "strategy").zip(strategy).enumerate() {
                for (cell, what, label) in strategy::mistakes(private, text) {
                    // The cell's position is relative to the row's text, which begins after the
                    // quotation mark.
                    let start = row.span().start + 1;
                    self.mistake(start + cell.start..start + cell.end, what, label);
                }
            }
        }
    }

    pub(super) fn check_expectation(
        &self,
        expectation: &Expectation,
        table: &SpannedValue<'_>,
        adversaries: &Selection,
    ) {
        self.check_expectation_time(expectation, table);
        self.check_expectation_bounds(expectation, table);
        if let Some(name) = expectation.what.value_name()
            && let Err(error) = rumormill_node::proto::ProtocolValue::from(0).check(name)
        {
            let what = "no protocol can set this value";
            self.mistake(value_span(table, "name"), what, error.to_string());
        }
        self.check_expectation_nodes(expectation, table, adversaries);
    }

    fn check_expectation_time(&self, expectation: &Expectation, table: &SpannedValue<'_>) {
        let Expectation { by, from, .. } = *expectation;
        if let Some(time) = by {
            self.check_within_run(table, "by", time);
        }
        if let Some(time) = from {
            self.check_within_run(table, "from", time);
        }

        if by.is_some() && from.is_some() {
            let label =
                "`by`: evaluated once, at that time; `from`: at every moment from that time";
            self.mistake(key_span(table, "from"), "`by` and `from` cannot be used together", label);
        }
        if by.is_none() && self.top_level("duration").is_none() {
            let what = "this is evaluated at the end of the run, but the run has no end";
            let label = "add a `duration` to the preset, or a `by` to this expectation";
            self.mistake(table.span(), what, label);
        }
    }

    fn check_expectation_bounds(&self, expectation: &Expectation, table: &SpannedValue<'_>) {
        match (expectation.at_least, expectation.at_most, expectation.what.unit()) {
            (None, None, Some(unit)) => {
                let label = format!("wanted: at_least or at_most, {}", unit.example());
                self.mistake(value_span(table, "what"), "this expectation has no bound", label);
            }
            (Some(least), Some(most), _) if least > most => {
                let label = "wanted: at most the value of `at_most`";
                self.mistake(
                    value_span(table, "at_least"),
                    "`at_least` is more than `at_most`",
                    label,
                );
            }
            _ => {}
        }
    }

    fn check_expectation_nodes(
        &self,
        expectation: &Expectation,
        table: &SpannedValue<'_>,
        adversaries: &Selection,
    ) {
        let nodes = &expectation.nodes;
        if *nodes == Selection::All {
            return;
        }

        if expectation.what.is_global() {
            let what = "`nodes` has no effect on this measurement";
            let label = "it covers the whole network: remove `nodes`";
            self.mistake(key_span(table, "nodes"), what, label);
        }
        if matches!(expectation.what, What::SameTip | What::Synced)
            && let Some(node) = nodes.first_common(adversaries, self.count())
        {
            let what = format!("n{node} is an adversary, so it need not agree with the others");
            let honest = nodes.without(adversaries, self.count());
            let mistake = Diagnostic::new(value_span(table, "nodes"), what)
                .label("leave it out, or select \"honest\"");
            self.report.add(mistake.follows().clamped(honest.to_string()));
        }
    }
}
