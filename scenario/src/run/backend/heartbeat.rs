//! Notices when this process has not run, because the machine slept or the process was suspended.
//!
//! A thread with other work can't tell by itself, since it is also late when a node takes long to
//! start, or a disk to write. So a thread that does nothing else keeps the beat meanwhile.

use super::system_time;
use crate::state::Incident;
use rumormill_node::proto::Time;
use rumormill_node::util::lock;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

const BEAT: Duration = Duration::from_secs(1);

/// Detects when the machine sleeps or this process is frozen, with a thread that wakes every
/// second. The thread ends after the heartbeat is dropped.
#[derive(Debug)]
pub struct Heartbeat(Arc<Mutex<Beats>>);

#[derive(Debug)]
struct Beats {
    last_time: Time,
    last_instant: Instant,
    absences: Vec<Incident>,
}

impl Heartbeat {
    pub fn start() -> Self {
        let beats = Arc::new(Mutex::new(Beats {
            last_time: system_time(),
            last_instant: Instant::now(),
            absences: Vec::new(),
        }));

        let shared = Arc::downgrade(&beats);
        let keep_beating = move || {
            while let Some(beats) = shared.upgrade() {
                lock(&beats).beat();
                thread::sleep(BEAT);
            }
        };
        // A failure to start the thread is ignored. Any slow work of the caller then counts as a
        // freeze too.
        let _ = thread::Builder::new().name("heartbeat".to_owned()).spawn(keep_beating);
        Self(beats)
    }

    /// Returns the periods since the last call in which the machine slept or this process was
    /// frozen.
    pub fn take_absences(&self) -> Vec<Incident> {
        let mut beats = lock(&self.0);
        // This call beats too, because the caller may have woken up before the thread.
        beats.beat();
        std::mem::take(&mut beats.absences)
    }
}

impl Beats {
    fn beat(&mut self) {
        let now = system_time();
        self.absences.extend(Incident::of_late_beat(
            self.last_time,
            self.last_instant.elapsed(),
            now,
        ));
        self.last_time = now;
        self.last_instant = Instant::now();
    }
}
