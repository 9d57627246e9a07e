//! Notices when the difficulty has yet to catch up with a change of the hash power.

use rumormill_scenario::state::model::{Node, Snapshot};
use std::time::Duration;

/// Blocks come this many times as fast or as slowly as before. The difficulty wanders by less than
/// that on its own, most of the time.
const NOTABLE: f64 = 1.4;
/// How long after a change it can be the cause. A halt shows in the difficulty only with the next
/// blocks.
const AFTERMATH: Duration = Duration::from_secs(20);
/// Blocks of one difficulty that show it to be constant.
const CONSTANT_BLOCKS: usize = 3;

#[derive(Default)]
pub(crate) struct Retarget {
    /// The blocks per second that could be expected before the user's first change.
    usual_pace: Option<f64>,
    /// Hashes per second of all nodes.
    hash_rate: u64,
    changed_at: Option<Duration>,
    /// How many times as fast as usual blocks can be expected, while the difficulty is adjusting.
    pub factor: Option<f64>,
}

impl Retarget {
    /// The user is about to change the run in this snapshot.
    pub(crate) fn prepare(&mut self, snapshot: &Snapshot) {
        if self.usual_pace.is_none() {
            self.usual_pace = pace(snapshot);
            self.hash_rate = hash_rate(snapshot);
        }
    }

    pub(super) fn update(&mut self, snapshot: &Snapshot) {
        let Some(usual) = self.usual_pace else { return };
        let now = snapshot.clock.elapsed;
        if self.hash_rate != hash_rate(snapshot) {
            self.hash_rate = hash_rate(snapshot);
            self.changed_at = Some(now);
        }

        let is_cause = self.factor.is_some()
            || self.changed_at.is_some_and(|at| (at..at + AFTERMATH).contains(&now));
        self.factor = match pace(snapshot) {
            Some(pace)
                if is_cause
                    && !is_constant(snapshot)
                    && (pace / usual).max(usual / pace) >= NOTABLE =>
            {
                Some(pace / usual)
            }
            _ => None,
        };
    }

    /// `the difficulty is adjusting: blocks are 3.5x faster for now`
    pub(crate) fn describe(&self) -> Option<String> {
        let factor = self.factor?;
        let (times, way) = if factor > 1.0 { (factor, "faster") } else { (1.0 / factor, "slower") };
        Some(format!("the difficulty is adjusting: blocks are {times:.1}x {way} for now"))
    }
}

/// An attacker's hashes go into a branch of its own.
fn miners(snapshot: &Snapshot) -> impl Iterator<Item = &Node> {
    snapshot
        .nodes
        .iter()
        .filter(|node| node.is_running() && node.mining.is_some() && !node.hides_blocks())
}

fn hash_rate(snapshot: &Snapshot) -> u64 {
    miners(snapshot)
        .filter_map(|node| node.mining)
        .map(|mining| mining.tries_per_second)
        .fold(0, u64::saturating_add)
}

/// The expected blocks per second; `None` if nobody mines.
fn pace(snapshot: &Snapshot) -> Option<f64> {
    let difficulty = miners(snapshot).max_by_key(|node| node.height)?.mining?.difficulty;
    let hashes = hash_rate(snapshot);
    (difficulty > 0 && hashes > 0).then(|| hashes as f64 / difficulty as f64)
}

fn is_constant(snapshot: &Snapshot) -> bool {
    let blocks = &snapshot.chain;
    blocks.len() >= CONSTANT_BLOCKS
        && blocks.windows(2).all(|pair| pair[0].difficulty == pair[1].difficulty)
}
