//! Notices when the difficulty has yet to catch up with a change of the hash power.

use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use std::time::Duration;

/// The factor by which the block rate must differ from the usual one to be reported. The difficulty
/// wanders by less than that on its own, most of the time.
const NOTABLE: f64 = 1.4;
/// How long after a change of hash power an unusual block rate is attributed to that change. A
/// pause in mining affects the difficulty only once further blocks are mined.
const AFTERMATH: Duration = Duration::from_secs(20);
/// The number of blocks with equal difficulty from which the difficulty is considered constant.
const CONSTANT_BLOCKS: usize = 3;

#[derive(Default)]
pub(crate) struct Retarget {
    /// The expected block rate before the user first changed the run, in blocks per second.
    usual_pace: Option<f64>,
    /// The combined mining power of all nodes, in hashes per second.
    hash_rate: u64,
    changed_at: Option<Duration>,
    /// The ratio of the expected block rate to the usual one, while the difficulty is adjusting.
    pub factor: Option<f64>,
}

impl Retarget {
    /// Records the usual block rate from this snapshot, before the user's first change to the run.
    pub(crate) fn prepare(&mut self, snapshot: &Snapshot) {
        if self.usual_pace.is_none() {
            self.usual_pace = pace(snapshot);
            self.hash_rate = hash_rate(snapshot);
        }
    }

    /// Updates [`factor`](Self::factor). An adjustment begins when the block rate is unusual soon
    /// after a change of hash power, and lasts for as long as it stays unusual.
    pub(super) fn update(&mut self, snapshot: &Snapshot) {
        let Some(usual) = self.usual_pace else { return };
        let now = snapshot.clock.elapsed;
        if self.hash_rate != hash_rate(snapshot) {
            self.hash_rate = hash_rate(snapshot);
            self.changed_at = Some(now);
        }

        let follows_change = self.factor.is_some()
            || self.changed_at.is_some_and(|at| (at..at + AFTERMATH).contains(&now));
        if !follows_change || is_constant(snapshot) {
            self.factor = None;
            return;
        }

        let is_unusual = |pace: &f64| (pace / usual).max(usual / pace) >= NOTABLE;
        self.factor = pace(snapshot).filter(is_unusual).map(|pace| pace / usual);
    }

    /// Describes an ongoing adjustment, as in
    /// `the difficulty is adjusting: blocks are 3.5x faster for now`.
    pub(crate) fn describe(&self) -> Option<String> {
        let factor = self.factor?;
        let (times, way) = if factor > 1.0 { (factor, "faster") } else { (1.0 / factor, "slower") };
        Some(format!("the difficulty is adjusting: blocks are {times:.1}x {way} for now"))
    }
}

/// Returns the running nodes that mine on the public chain. An attacker's hashes go into a branch
/// of its own.
fn miners(snapshot: &Snapshot) -> impl Iterator<Item = &NodeSnapshot> {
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

/// Returns the expected number of blocks per second, or `None` if nobody mines.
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
