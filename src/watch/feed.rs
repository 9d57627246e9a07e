//! Passes the events of a session's run to the dashboard of a class.

use crate::session::{EventLine, LiveRun};
use rumormill_scenario::class::{Feed, Missed, NextLine};
use serde_json::value::RawValue;
use std::sync::Arc;
use tokio::sync::broadcast::error::TryRecvError;

/// Returns whether an event is sent to the teacher's dashboard. Peer names aren't, because it knows
/// them.
fn is_reported(line: &EventLine) -> bool {
    line.name != "peer-names"
}

impl Feed for LiveRun {
    fn subscribe(&self) -> (Vec<Arc<RawValue>>, NextLine) {
        let (current, mut lines) = LiveRun::subscribe(self);
        let next = move || {
            loop {
                match lines.try_recv() {
                    Ok(line) if is_reported(&line) => return Ok(Some(line.json)),
                    Ok(_) => {}
                    Err(TryRecvError::Lagged(_)) => return Err(Missed),
                    Err(TryRecvError::Empty | TryRecvError::Closed) => return Ok(None),
                }
            }
        };
        (current.into_iter().filter(is_reported).map(|line| line.json).collect(), Box::new(next))
    }
}
