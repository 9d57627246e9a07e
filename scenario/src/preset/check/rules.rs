//! Rules that a schema cannot express, for the smaller tables. Each mistake is reported where its
//! value is written.

use super::document::SpannedValue;
use super::{Reader, items, key_span, value_span};
use crate::preset::model::strategy;
use crate::preset::{Adversaries, AttackKind, Chain, Nodes, Preset, Seal, TrafficRate, Tuning};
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
}
