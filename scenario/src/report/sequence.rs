//! The last moments of a failed run, as the rows of a sequence diagram that the page draws.

use crate::state::model::{Mark, Sequence, SequenceEntry, SequenceRow};
use crate::values::format;
use serde::{Deserialize, Serialize};

/// Some screens of a browser, and several seconds of a small cluster.
const ROWS: usize = 200;

/// A row of a sequence diagram.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DiagramRow {
    /// In seconds: `4.318`.
    pub time: String,
    /// `message`, `lost`, `under-way`, `late`, `values`, `restart`, `report`, `down`, `evidence`, `link`, `fault` or `failure`.
    pub kind: String,
    /// The node of a mark, or the sender of a message and then its receivers.
    pub nodes: Vec<String>,
    pub text: String,
    /// The data and the times of a message, or a traceback, and then the values of its nodes.
    pub details: Vec<String>,
}

/// The rows up to the first failure of a protocol, or else up to the first failure, without repeated messages. Empty without a failure.
pub(super) fn last_moments(sequence: &Sequence) -> Vec<DiagramRow> {
    let failures = sequence.rows.iter().enumerate().filter_map(|(position, row)| match &row.entry {
        SequenceEntry::Failure(failure) => Some((!failure.is_of_protocol(), position)),
        _ => None,
    });
    let Some((_, last)) = failures.min() else { return Vec::new() };
    let repeats = sequence.repeats();
    let shown: Vec<_> = (0..=last).filter(|position| !repeats[*position]).collect();
    shown[shown.len().saturating_sub(ROWS)..].iter().map(|position| row(sequence, *position)).collect()
}

fn row(sequence: &Sequence, position: usize) -> DiagramRow {
    let SequenceRow { at, entry, .. } = &*sequence.rows[position];
    let (kind, mut details) = match entry {
        SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
            let kind = match entry {
                SequenceEntry::Arrival(_) => "late",
                _ if message.loss.is_some() => "lost",
                _ if message.is_under_way() => "under-way",
                _ => "message",
            };
            (kind, [vec![message.spaced_data()], message.history(&format::seconds)].concat())
        }
        SequenceEntry::Mark { mark: Mark::Values { before_restart, .. }, .. } => {
            (if before_restart.is_some() { "restart" } else { "values" }, Vec::new())
        }
        SequenceEntry::Mark { mark: Mark::Report(_) | Mark::Note { .. }, .. } => ("report", Vec::new()),
        SequenceEntry::Mark { mark: Mark::Down(_), .. } => ("down", Vec::new()),
        SequenceEntry::Mark { mark: Mark::Evidence(_), .. } => ("evidence", Vec::new()),
        SequenceEntry::Mark { mark: Mark::Link { .. }, .. } => ("link", Vec::new()),
        SequenceEntry::Fault(_) | SequenceEntry::Gap(_) => ("fault", Vec::new()),
        SequenceEntry::Failure(failure) => ("failure", failure.details.lines().map(str::to_owned).collect()),
    };
    let nodes: Vec<_> = entry.nodes().cloned().collect();
    // A published message can have a thousand receivers.
    for node in nodes.iter().take(2) {
        let values = sequence.values_at(node, position).unwrap_or_default();
        let values: Vec<_> =
            sequence.value_names.iter().filter_map(|name| Some(format!("{name} {}", values.get(name)?))).collect();
        details.extend((!values.is_empty()).then(|| format!("{node}: {}", values.join(", "))));
    }
    let (label, data) = entry.label();
    DiagramRow {
        time: format::seconds(*at),
        kind: kind.to_owned(),
        nodes,
        text: format!("{label} {data}").trim_end().to_owned(),
        details,
    }
}
