//! A node's uplink, which all its proxies share. They take turns, two packets at a time.

use std::sync::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// The bytes that a connection sends in its turn.
pub const TURN_BYTES: usize = 2 * 1_448;

pub struct Uplink {
    bytes_per_second: u64,
    /// When everything so far has left.
    free: Mutex<Instant>,
}

impl Uplink {
    pub fn new(bytes_per_second: u64) -> Self {
        Self { bytes_per_second, free: Mutex::new(Instant::now()) }
    }

    /// Queues `bytes`, and returns when they have left.
    pub fn send(&self, bytes: usize) -> Instant {
        let time = Duration::from_secs_f64(bytes as f64 / self.bytes_per_second as f64);
        let mut free = self.free.lock().expect("nothing panics under this lock");
        *free = Instant::now().max(*free) + time;
        *free
    }
}
