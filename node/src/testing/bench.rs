//! Helpers for several benchmarks.

use crate::chain::KeyPair;
use std::time::Duration;

/// Returns the keys of a simulated node.
pub fn keys(index: usize) -> KeyPair {
    let mut seed = [5; 32];
    seed[..8].copy_from_slice(&(index as u64).to_le_bytes());
    KeyPair::from_seed(seed)
}

/// Returns the next pseudorandom number below `bound` (xorshift64).
pub fn random(state: &mut u64, bound: usize) -> usize {
    *state ^= *state << 13;
    *state ^= *state >> 7;
    *state ^= *state << 17;
    (*state % bound as u64) as usize
}

/// Returns the processor time of this process, including the system's, on Linux. Other programs do
/// not affect it. It has a resolution of 10 ms.
pub fn processor_time() -> Option<Duration> {
    let status = std::fs::read_to_string("/proc/self/stat").ok()?;
    // The fields follow the program's name, which may contain anything.
    let fields: Vec<_> = status.rsplit(')').next()?.split_whitespace().collect();
    let ticks = fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?;
    Some(Duration::from_millis(ticks * 10))
}

/// Returns the resident memory of this process in KiB, on Linux.
pub fn resident_memory() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.trim().trim_end_matches("kB").trim().parse().ok()
}
