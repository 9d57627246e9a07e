//! Merges the entries that a network file has for each pair of nodes into one link.

use super::{Conditions, FileLink};
use std::cmp::Reverse;
use std::time::Duration;

/// A link as one entry of a network file gives it, for one direction or both.
#[derive(Clone, Copy, Debug)]
pub(super) struct LinkEntry {
    pub from: u32,
    pub to: u32,
    pub is_both_ways: bool,
    pub conditions: Conditions,
    /// The byte offset of the entry in the file.
    pub at: usize,
}

impl LinkEntry {
    /// Returns the indices of the link's two nodes, the lower one first.
    fn ends(&self) -> (u32, u32) {
        (self.from.min(self.to), self.from.max(self.to))
    }
}

/// The links of a network file, with what was noticed while merging their entries.
#[derive(Default)]
pub(super) struct MergedLinks {
    pub links: Vec<FileLink>,
    /// For each link, the byte offsets of the entries that count for its two directions.
    pub offsets: Vec<[usize; 2]>,
    /// The pairs of nodes that have several entries for one direction.
    pub parallel: Vec<(u32, u32)>,
    /// The first two entries that give different latencies for one direction of a link.
    pub disagreement: Option<[LinkEntry; 2]>,
}

impl MergedLinks {
    /// Merges the entries between each pair of nodes into one link. A missing direction copies the
    /// other one.
    ///
    /// Of parallel links the best one counts. Their bandwidths do not add up, because a connection
    /// takes only one of them.
    pub(super) fn new(mut entries: Vec<LinkEntry>) -> Self {
        entries.sort_by_key(LinkEntry::ends);

        let mut merged = Self::default();
        for entries in entries.chunk_by(|a, b| a.ends() == b.ends()) {
            let ends = entries[0].ends();
            let directions = [ends.0, ends.1].map(|from| leaving(entries, from));

            if directions.iter().any(|direction| direction.clone().count() > 1) {
                merged.parallel.push(ends);
            }
            if merged.disagreement.is_none() {
                merged.disagreement = directions.clone().into_iter().find_map(find_disagreement);
            }

            let [there, back] = directions.map(best);
            let [there, back] = [there.or(back), back.or(there)].map(|it| it.unwrap_or(entries[0]));
            merged.links.push(FileLink { ends, there: there.conditions, back: back.conditions });
            merged.offsets.push([there.at, back.at]);
        }
        merged
    }
}

/// Returns those of the entries for one pair of nodes that cover the direction that leaves `from`.
fn leaving(entries: &[LinkEntry], from: u32) -> impl Iterator<Item = LinkEntry> + Clone {
    entries.iter().copied().filter(move |entry| entry.is_both_ways || entry.from == from)
}

fn best(entries: impl Iterator<Item = LinkEntry>) -> Option<LinkEntry> {
    entries.min_by_key(|entry| {
        let Conditions { latency, jitter, loss, bandwidth } = entry.conditions;
        (latency.unwrap_or(Duration::MAX), Reverse(bandwidth), loss, jitter)
    })
}

fn find_disagreement(entries: impl Iterator<Item = LinkEntry>) -> Option<[LinkEntry; 2]> {
    let mut measured = entries.filter(|entry| entry.conditions.latency.is_some());
    let first = measured.next()?;
    let other = measured.find(|entry| entry.conditions.latency != first.conditions.latency)?;
    Some([first, other])
}
