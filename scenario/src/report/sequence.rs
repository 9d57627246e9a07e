//! The last moments of a failed run, as the rows of a sequence diagram that the page draws.

use crate::state::model::{DeliveryStatus, Mark, Sequence, SequenceEntry, SequenceRow};
use crate::values::format;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How many rows before the failure a sequence diagram shows in full: some screens of a browser,
/// and several seconds of a small cluster.
const DETAILED_ROWS: usize = 200;
/// How many rows a sequence diagram shows in full before an earlier claim that is evidence of the
/// failure.
const ROWS_BEFORE_CLAIM: usize = 30;

/// A row of a sequence diagram.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DiagramRow {
    /// The run time of the row, formatted in seconds: `4.318`.
    pub time: String,
    /// What the row shows: `message`, `lost`, `under-way`, `late`, `values`, `restart`, `report`,
    /// `down`, `evidence`, `link`, `timer`, `fault`, `gap` or `failure`.
    pub kind: String,
    /// The names of the nodes that the row concerns: a single node, or the sender of a message and
    /// then its receivers.
    pub nodes: Vec<String>,
    pub text: String,
    /// Extra lines for the row: the data and the times of a message, or a traceback, followed by
    /// the protocol values of its nodes.
    pub details: Vec<String>,
    /// The delivery state of the message for each of its receivers: `arrived`, `under-way` or
    /// `lost`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub deliveries: Vec<String>,
}

/// Returns the rows of a sequence diagram up to the first failure of a protocol, or else up to the
/// first failure of any kind, without repeated messages. The result is empty if nothing has failed.
///
/// For the earlier part of the run, the rows show only the faults, and the conflicting claims with
/// the events that led to them.
pub(super) fn last_moments(sequence: &Sequence) -> Vec<DiagramRow> {
    let Some(last) = main_failure(sequence) else { return Vec::new() };
    let repeats = sequence.repeats();
    let positions: Vec<_> = (0..=last).filter(|position| !repeats[*position]).collect();
    let is_detailed = detailed_rows(sequence, &positions);

    let mut rows = Vec::new();
    let mut was_detailed = true;
    for (position, is_detailed) in positions.into_iter().zip(is_detailed) {
        let SequenceRow { at, entry, .. } = &*sequence.rows[position];
        if is_detailed != was_detailed {
            rows.push(gap_row(*at, is_detailed));
            was_detailed = is_detailed;
        }
        if is_detailed || matches!(entry, SequenceEntry::Fault(_)) {
            rows.push(row(sequence, position));
        }
    }
    rows
}

/// Returns the position of the first failure of a protocol, or else of the first failure.
fn main_failure(sequence: &Sequence) -> Option<usize> {
    let rows = &sequence.rows;
    let of_protocol = rows.iter().position(
        |row| matches!(&row.entry, SequenceEntry::Failure(failure) if failure.is_of_protocol()),
    );
    of_protocol
        .or_else(|| rows.iter().position(|row| matches!(row.entry, SequenceEntry::Failure(_))))
}

/// Returns whether each of the sequence diagram's rows at `positions` is in a part that is shown in
/// full: the end of the diagram, or the rows leading up to a claim that is evidence of a violation.
fn detailed_rows(sequence: &Sequence, positions: &[usize]) -> Vec<bool> {
    let mut is_detailed = vec![false; positions.len()];
    is_detailed[positions.len().saturating_sub(DETAILED_ROWS)..].fill(true);
    for (index, position) in positions.iter().enumerate() {
        if let SequenceEntry::Mark { mark: Mark::Evidence(_), .. } = sequence.rows[*position].entry
        {
            is_detailed[index.saturating_sub(ROWS_BEFORE_CLAIM)..=index].fill(true);
        }
    }
    is_detailed
}

/// Returns the row that announces a change in how much the diagram shows.
fn gap_row(at: Duration, is_detailed: bool) -> DiagramRow {
    let text = if is_detailed {
        "everything is shown from here on"
    } else {
        "only faults are shown from here on"
    };
    DiagramRow {
        time: format::seconds(at),
        kind: "gap".to_owned(),
        text: text.to_owned(),
        ..DiagramRow::default()
    }
}

fn delivery_name(delivery: DeliveryStatus) -> String {
    match delivery {
        DeliveryStatus::Arrived => "arrived",
        DeliveryStatus::UnderWay => "under-way",
        DeliveryStatus::Lost => "lost",
    }
    .to_owned()
}

fn row(sequence: &Sequence, position: usize) -> DiagramRow {
    let SequenceRow { at, entry, .. } = &*sequence.rows[position];
    let mut details = match entry {
        SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
            [vec![message.spaced_data()], message.history(&format::seconds)].concat()
        }
        SequenceEntry::Failure(failure) => failure.details.lines().map(str::to_owned).collect(),
        _ => Vec::new(),
    };

    // Only two nodes show their values, because a published message can have a thousand receivers.
    let nodes: Vec<_> = entry.nodes().cloned().collect();
    for node in nodes.iter().take(2) {
        let values = sequence.values_at(node, position).unwrap_or_default();
        let values: Vec<_> = sequence
            .value_names
            .iter()
            .filter_map(|name| Some(format!("{name} {}", values.get(name)?)))
            .collect();
        if !values.is_empty() {
            details.push(format!("{node}: {}", values.join(", ")));
        }
    }

    let (label, data) = entry.label();
    let deliveries = entry.message().into_iter().flat_map(|message| message.deliveries());
    DiagramRow {
        time: format::seconds(*at),
        kind: kind_name(entry).to_owned(),
        nodes,
        text: format!("{label} {data}").trim_end().to_owned(),
        details,
        deliveries: deliveries.map(|(_, delivery)| delivery_name(delivery)).collect(),
    }
}

/// Returns the [`DiagramRow::kind`] for an entry.
fn kind_name(entry: &SequenceEntry) -> &'static str {
    match entry {
        // A broadcast has a delivery state for each receiver instead.
        SequenceEntry::Message(message) if !message.copies.is_empty() => "message",
        SequenceEntry::Message(message) if message.loss.is_some() => "lost",
        SequenceEntry::Message(message) if message.is_under_way() => "under-way",
        SequenceEntry::Message(_) => "message",
        SequenceEntry::Arrival(_) => "late",
        SequenceEntry::Mark { mark, .. } => match mark {
            Mark::Values { before_restart: Some(_), .. } => "restart",
            Mark::Values { .. } => "values",
            Mark::Report(_) | Mark::Note { .. } => "report",
            Mark::Down(_) => "down",
            Mark::Evidence(_) => "evidence",
            Mark::Link { .. } => "link",
            Mark::Timer(_) => "timer",
        },
        SequenceEntry::Fault(_) => "fault",
        SequenceEntry::Gap(_) => "gap",
        SequenceEntry::Failure(_) => "failure",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::RunEvent;
    use crate::state::model::LogLevel;
    use crate::testing::run::Run;

    #[test]
    fn early_claims_and_faults_are_included() {
        let mut run = Run::new(2);
        let fault = RunEvent::Log {
            level: LogLevel::Warn,
            node: None,
            target: "faults".to_owned(),
            text: "kill n1".to_owned(),
        };
        for term in 1..=1_000_u64 {
            run.value(term, 0, "term", term);
            if term == 300 {
                run.apply(term, fault.clone());
            }
        }
        run.violation(1_000, [(100, 0), (1_000, 1)]);

        let rows = last_moments(run.snapshot(1_000).sequence.as_ref().unwrap());
        let mut kinds: Vec<_> = rows.iter().map(|row| &*row.kind).collect();
        kinds.dedup();
        assert_eq!(
            kinds,
            ["gap", "values", "evidence", "gap", "fault", "gap", "values", "evidence", "failure"]
        );
        assert!(rows.len() < DETAILED_ROWS + ROWS_BEFORE_CLAIM + 10);
    }
}
