//! Arranges a conversation as a sequence diagram: hides some kinds, folds runs, and marks gaps.
//!
//! A *run* is a series of similar lines that share one row, such as the blocks of a download. The
//! runs of requests, deliveries and verdicts interleave, so a line can join a run a few rows up. It
//! never moves past a *barrier*, which is a gap or a row that takes no further lines.

use super::texts::{blocks, describe};
use super::{Conversation, ConversationLine, Glossary};
use crate::state::model::{Mark, Sequence, SequenceEntry, SequenceMessage, SequenceRow};
use crate::values::format;
use rumormill_node::capture::Note;
use rumormill_node::wire::MessageKind;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The pause after which similar lines are no longer folded into one row.
const RUN_PAUSE: Duration = Duration::from_secs(1);
/// The number of latest rows that are searched for a run of similar lines that a new line can join.
const INTERLEAVED_RUNS: usize = 6;
/// The bit that is set in the row number of a gap in a conversation, to distinguish it from the row
/// number of the frame after the gap.
const GAP: u64 = 1 << 63;

/// The user's choice of which messages of a conversation are hidden, and which folded rows are
/// expanded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConversationFilter {
    /// The names of the message kinds to hide. A kind also hides its variants: `pong` hides
    /// `tip-pong`.
    pub hidden_kinds: BTreeSet<String>,
    pub unfolds_all: bool,
    /// The numbers of the folded rows that the user has expanded.
    pub unfolded: BTreeSet<u64>,
}

impl ConversationFilter {
    fn hides(&self, line: &ConversationLine) -> bool {
        line.frame().is_some()
            && [line.counted_as(), line.kind()]
                .into_iter()
                .any(|kind| self.hidden_kinds.contains(kind))
    }
}

/// A row of a conversation's sequence diagram, before its text is formatted.
enum Draft<'a> {
    /// A run of one or more similar lines, which are folded into one row.
    Run {
        lines: Vec<&'a Arc<ConversationLine>>,
        /// Whether the row is closed to further lines, and also keeps later lines from joining a
        /// row above it.
        is_barrier: bool,
    },
    Gap {
        before: &'a ConversationLine,
        messages: u64,
    },
}

/// The step of a download that a line of a captured conversation belongs to. When similar lines are
/// folded into one row, a line only moves up past rows of a later step, so it never appears before
/// its cause.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum DownloadStep {
    Request,
    Delivery,
    Verdict,
    Acknowledgment,
}

impl DownloadStep {
    fn of(line: &ConversationLine) -> Self {
        match line.gist.kind {
            _ if line.note().is_some() => Self::Verdict,
            Some(MessageKind::BlockAccepted) => Self::Acknowledgment,
            Some(kind) if kind.is_request() => Self::Request,
            _ => Self::Delivery,
        }
    }
}

impl Conversation {
    /// Arranges the conversation as a sequence diagram. `ends` are the names of the node and of the
    /// peer.
    pub fn sequence(
        &self,
        glossary: &Glossary<'_>,
        ends: [String; 2],
        filter: &ConversationFilter,
    ) -> Sequence {
        let mut rows = Vec::new();
        for draft in self.drafts(filter) {
            match draft {
                Draft::Gap { before, messages } => {
                    let entry = SequenceEntry::Gap(format!(
                        "{} not kept",
                        format::plural(messages, "message", "messages")
                    ));
                    rows.push(SequenceRow {
                        number: before.entry.number | GAP,
                        at: before.at,
                        entry,
                    });
                }
                Draft::Run { lines, .. } if filter.unfolded.contains(&lines[0].entry.number) => {
                    rows.extend(lines.iter().map(|line| row(glossary, &ends, &[line])));
                }
                Draft::Run { lines, .. } => rows.push(row(glossary, &ends, &lines)),
            }
        }

        let hidden = self.lines.iter().filter(|line| filter.hides(line)).count() as u64;
        Sequence {
            rows: rows.into_iter().map(Arc::new).collect(),
            ends: Some(ends),
            hidden,
            ..Sequence::default()
        }
    }

    /// Groups the visible lines of the conversation into draft rows: runs of similar lines, and
    /// gaps where frames are missing.
    fn drafts(&self, filter: &ConversationFilter) -> Vec<Draft<'_>> {
        let mut drafts = Vec::new();
        for (position, (line, missing)) in self.with_gaps().enumerate() {
            // Without an earlier line of its connection, all frames before this one are missing.
            let messages = missing.or(line.frame().map(|frame| frame.index)).unwrap_or(0);
            if messages > 0 {
                add_gap(&mut drafts, line, messages);
            }

            // A frame that the node holds against the peer is always shown, and by itself.
            let is_evidence = line.frame().is_some()
                && self.lines.get(position + 1).is_some_and(|next| is_complaint(next));
            if filter.hides(line) && !is_evidence {
                continue;
            }

            let is_barrier = is_evidence || filter.unfolds_all || !can_repeat(line);
            match find_run(&mut drafts, line) {
                Some(run) if !is_barrier => run.push(line),
                _ => drafts.push(Draft::Run { lines: vec![line], is_barrier }),
            }
        }
        drafts
    }
}

fn is_complaint(line: &ConversationLine) -> bool {
    matches!(
        line.note(),
        Some(
            Note::Malformed { .. }
                | Note::Invalid { .. }
                | Note::Penalized { .. }
                | Note::Banned { .. }
        )
    )
}

fn can_repeat(line: &ConversationLine) -> bool {
    matches!(line.note(), None | Some(Note::Valid { .. } | Note::Dropped { .. }))
}

/// Inserts a gap row for `messages` frames that weren't captured. The gap goes above any notes that
/// come right before `next`, because only frames are numbered, so it may have ended before those
/// notes.
fn add_gap<'a>(drafts: &mut Vec<Draft<'a>>, next: &'a ConversationLine, messages: u64) {
    let mut before = next;
    let mut position = drafts.len();
    while let Some(Draft::Run { lines, .. }) = drafts[..position].last()
        && lines[0].note().is_some()
        && !lines[0].begins_connection()
        && next.at.saturating_sub(lines[0].at) < RUN_PAUSE
    {
        before = lines[0];
        position -= 1;
    }
    drafts.insert(position, Draft::Gap { before, messages });
}

/// Returns the lines of a recent row that `line` can be folded into, if there is such a row.
fn find_run<'a, 'b>(
    drafts: &'b mut [Draft<'a>],
    line: &ConversationLine,
) -> Option<&'b mut Vec<&'a Arc<ConversationLine>>> {
    for draft in drafts.iter_mut().rev().take(INTERLEAVED_RUNS) {
        let Draft::Run { lines, is_barrier: false } = draft else { return None };
        let last = lines.last()?;
        if is_alike(last, line) {
            return (line.at.saturating_sub(last.at) < RUN_PAUSE).then_some(lines);
        }
        if DownloadStep::of(last) <= DownloadStep::of(line) {
            return None;
        }
    }
    None
}

fn is_alike(one: &ConversationLine, other: &ConversationLine) -> bool {
    match (one.frame(), other.frame()) {
        (Some(first), Some(second)) => {
            first.is_sent == second.is_sent && one.kind() == other.kind()
        }
        _ => {
            one.note() == other.note()
                || matches!(
                    (one.note(), other.note()),
                    (Some(Note::Valid { .. }), Some(Note::Valid { .. }))
                )
        }
    }
}

/// Builds the diagram row for a run of similar conversation lines. `lines` must not be empty.
fn row(
    glossary: &Glossary<'_>,
    [node, peer]: &[String; 2],
    lines: &[&Arc<ConversationLine>],
) -> SequenceRow {
    let first = lines[0];
    let entry = match first.note() {
        Some(note) => {
            let (text, severity) = describe(note);
            let text = match heights(glossary, lines) {
                _ if lines.len() == 1 => text,
                Some(range) => format!("{range} are valid"),
                None => format!("{text} ({} times)", format::exact(lines.len() as u64)),
            };
            SequenceEntry::Mark { node: node.clone(), mark: Mark::Note { text, severity } }
        }
        None => {
            let (from, to) = if first.frame().is_some_and(|frame| frame.is_sent) {
                (node, peer)
            } else {
                (peer, node)
            };
            SequenceEntry::Message(SequenceMessage {
                from: from.clone(),
                to: Some(to.clone()),
                kind: first.kind().to_owned(),
                data: summary(glossary, lines),
                frames: lines.iter().map(|line| Arc::clone(line)).collect(),
                ..SequenceMessage::default()
            })
        }
    };
    SequenceRow { number: first.entry.number, at: first.at, entry }
}

/// Returns the summary of a folded row: what all its frames have in common.
fn summary(glossary: &Glossary<'_>, lines: &[&Arc<ConversationLine>]) -> String {
    let first = glossary.summary(lines[0]);
    if lines[1..].iter().all(|line| glossary.summary(line) == first) {
        return first;
    }
    heights(glossary, lines).unwrap_or_default()
}

/// Describes the range of heights that the lines cover, such as `blocks 1 to 19`, if all are about
/// blocks. Other peers may have delivered some of the blocks in between.
fn heights(glossary: &Glossary<'_>, lines: &[&Arc<ConversationLine>]) -> Option<String> {
    let mut ranges: Vec<(u64, u64)> =
        lines.iter().map(|line| glossary.heights(line)).collect::<Option<_>>()?;
    ranges.sort();
    let first = ranges.first()?.0;
    let last = ranges.iter().map(|(_, last)| *last).max()?;

    let has_holes = ranges.windows(2).any(|pair| pair[1].0 > pair[0].1.saturating_add(1));
    Some(if has_holes { format!("some of {}", blocks(first, last)) } else { blocks(first, last) })
}
