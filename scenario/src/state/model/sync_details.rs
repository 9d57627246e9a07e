//! How a node catches up: who sends what, what it waits for, and how its lag has changed.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Details of a node's synchronization beyond those in [`NodeSync`](super::NodeSync): who sends
/// what, and how its lag has changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SyncDetails {
    /// The peers that have sent headers in the current catch-up.
    pub headers_from: Vec<String>,
    /// How long the node took to download all headers.
    pub headers_took: Option<Duration>,
    /// The peers that have sent the blocks of the download, by height.
    pub senders: Arc<Senders>,
    pub awaited: Option<AwaitedBlock>,
    /// The latest catch-up of more than a few blocks.
    pub last: Option<FinishedCatchUp>,
    /// The history of the node's lag, oldest first: each entry has a time, and the number of blocks
    /// that the node lacked from then on. A lag of one block counts as none, because that block may
    /// be on its way.
    pub lag: Vec<(Duration, u64)>,
}

impl SyncDetails {
    /// Returns the highest lag in blocks between two times, or `None` if they are before the first
    /// sample.
    pub fn highest_lag(&self, from: Duration, until: Duration) -> Option<u64> {
        let first = self.lag.partition_point(|(at, _)| *at <= from).saturating_sub(1);
        self.lag[first..].iter().take_while(|(at, _)| *at <= until).map(|(_, lag)| *lag).max()
    }
}

/// The requested block that a syncing node is waiting for, because it is the next to be validated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedBlock {
    pub height: u64,
    /// The name of the peer that the block was requested from.
    pub from: String,
    pub requested_at: Duration,
}

/// A download that has reached the tip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinishedCatchUp {
    /// The height above which blocks were downloaded, and the node's height afterwards. The first
    /// number is below the node's earlier height if the download has replaced some of the node's
    /// blocks.
    pub heights: (u64, u64),
    /// The number of blocks that peers have sent.
    pub blocks: u64,
    pub took: Duration,
    pub ended_at: Duration,
    pub senders: Arc<Senders>,
}

/// The most cells in [`Senders`], each of which stands for a range of blocks. It is about as many
/// as a large screen can draw.
const CELLS: u64 = 1_024;
/// The most peers that [`Senders`] tells apart. A cell stores its peer in one byte.
const NAMES: usize = u8::MAX as usize;

/// Records which peer sent each block of a download, in bounded memory. In a long download,
/// neighboring blocks share a cell, which has the sender of one of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Senders {
    /// The height of the first block whose sender is recorded.
    first: u64,
    /// The base-2 logarithm of the number of blocks in each cell.
    shift: u32,
    /// The sender of each group of blocks, as a position in `names` counted from one. Zero until a
    /// block of the group has arrived.
    cells: Vec<u8>,
    names: Vec<String>,
    /// The number of blocks from each of `names`. The histories of earlier releases lack this
    /// field.
    #[serde(default)]
    counts: Vec<u64>,
}

impl Senders {
    /// Creates an empty record of who sends the blocks above `height`.
    pub(crate) fn above(height: u64) -> Self {
        Self { first: height.saturating_add(1), ..Self::default() }
    }

    pub(crate) fn add(&mut self, height: u64, name: &str) {
        let Some(number) = self.number_of(name) else { return };
        self.counts.resize(self.names.len(), 0);
        let count = &mut self.counts[usize::from(number) - 1];
        *count = count.saturating_add(1);

        self.extend_down_to(height);
        let Some(offset) = height.checked_sub(self.first) else { return };

        // Merge neighboring cells until the block fits.
        while self.cell(offset) >= CELLS {
            self.shift += 1;
            self.cells = self
                .cells
                .chunks(2)
                .map(|pair| pair.iter().copied().find(|number| *number > 0).unwrap_or(0))
                .collect();
        }

        let cell = self.cell(offset) as usize;
        if self.cells.len() <= cell {
            self.cells.resize(cell + 1, 0);
        }
        if self.cells[cell] == 0 {
            self.cells[cell] = number;
        }
    }

    /// Returns the name of the peer that sent the block at `height`, or in a long download a block
    /// next to it.
    pub fn of(&self, height: u64) -> Option<&str> {
        let cell = usize::try_from(self.cell(height.checked_sub(self.first)?)).ok()?;
        let position = usize::from(*self.cells.get(cell)?).checked_sub(1)?;
        self.names.get(position).map(String::as_str)
    }

    /// Returns the number of blocks that a peer has sent, or `None` if that wasn't recorded.
    pub(crate) fn count(&self, name: &str) -> Option<u64> {
        match self.names.iter().position(|known| known == name) {
            Some(position) => self.counts.get(position).copied(),
            None => Some(0),
        }
    }

    /// Extends the recorded range down to `height`, for a block that replaces one of the node's
    /// own. If the fork is too deep for the remaining cells, the senders of its blocks stay
    /// unknown.
    fn extend_down_to(&mut self, height: u64) {
        let gap = self.first.saturating_sub(height);
        if self.cells.is_empty() {
            self.first -= gap;
        } else if self.shift == 0 && gap <= CELLS.saturating_sub(self.cells.len() as u64) {
            self.first -= gap;
            self.cells.splice(..0, std::iter::repeat_n(0, gap as usize));
        }
    }

    fn cell(&self, offset: u64) -> u64 {
        offset.checked_shr(self.shift).unwrap_or(0)
    }

    /// Returns the number that stands for a peer in a cell, or `None` if there are too many peers.
    fn number_of(&mut self, name: &str) -> Option<u8> {
        let position =
            self.names.iter().position(|known| known == name).unwrap_or(self.names.len());
        if position == self.names.len() && position < NAMES {
            self.names.push(name.to_owned());
        }
        u8::try_from(position + 1).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn senders_are_exact_until_the_cells_are_full() {
        let mut senders = Senders::above(10);
        let name = |height: u64| if height.is_multiple_of(2) { "alice" } else { "bob" };
        (11..11 + CELLS).for_each(|height| senders.add(height, name(height)));
        assert!((11..11 + CELLS).all(|height| senders.of(height) == Some(name(height))));
        assert_eq!((senders.of(10), senders.of(11 + CELLS)), (None, None));

        senders.add(11 + CELLS, "carol");
        assert_eq!(
            [11, 12, 11 + CELLS].map(|height| senders.of(height)),
            [Some("bob"), Some("bob"), Some("carol")]
        );

        senders.add(u64::MAX, "dave");
        assert_eq!(senders.of(u64::MAX), Some("dave"));
        assert!(senders.cells.len() as u64 <= CELLS);
    }

    #[test]
    fn blocks_below_the_start_have_senders_while_there_are_cells() {
        let mut senders = Senders::above(5_000);
        senders.add(4_000, "alice");
        senders.add(4_001 - CELLS, "bob");
        senders.add(4_000 - CELLS, "carol");
        assert_eq!(
            [4_000, 4_001 - CELLS, 4_000 - CELLS].map(|height| senders.of(height)),
            [Some("alice"), Some("bob"), None]
        );
    }

    #[test]
    fn sender_beyond_the_limit_is_unknown() {
        let mut senders = Senders::above(0);
        (1..=NAMES as u64 + 1).for_each(|height| senders.add(height, &height.to_string()));
        assert_eq!((senders.of(255), senders.of(256)), (Some("255"), None));
    }

    #[test]
    fn lag_lasts_until_its_next_change() {
        let at = Duration::from_secs;
        let details = SyncDetails {
            lag: vec![(at(5), 90), (at(10), 40), (at(20), 0)],
            ..SyncDetails::default()
        };
        let highest = |from, until| details.highest_lag(at(from), at(until));
        assert_eq!(
            [highest(0, 4), highest(4, 6), highest(9, 11), highest(12, 13), highest(30, 31)],
            [None, Some(90), Some(90), Some(40), Some(0)]
        );
    }
}
