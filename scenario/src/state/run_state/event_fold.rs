//! Folds the records in a queue into the state of a run that takes place now.

use super::RunState;
use crate::state::records::{CurrentEvents, EventQueue, Record, RunEvent, RunInfo};
use rumormill_node::proto::Time;
use std::sync::Arc;

/// Drains an [`EventQueue`] into a [`RunState`]. The program calls it on a thread, and the browser
/// page before each frame.
pub struct EventFold {
    pub state: RunState,
    queue: Arc<EventQueue>,
    /// The records that describe the current state, for late subscribers. `None` if nobody can
    /// subscribe later.
    current: Option<CurrentEvents>,
    /// The buffer into which the queue is drained. It is a field so that its allocation is reused.
    buffer: Vec<Record>,
}

impl EventFold {
    pub fn new(run: &RunInfo, queue: Arc<EventQueue>) -> Self {
        Self { state: RunState::new(run), queue, current: None, buffer: Vec::new() }
    }

    /// Enables keeping the records that a late subscriber needs to rebuild the current state.
    /// [`current`](Self::current) returns them.
    #[must_use]
    pub fn keeping_current(self) -> Self {
        Self { current: Some(CurrentEvents::default()), ..self }
    }

    /// Applies all queued records to the state, and passes each to `pass_on`. If the queue has
    /// dropped some, a [`RunEvent::Lost`] at `now` follows.
    pub fn catch_up(&mut self, now: Time, mut pass_on: impl FnMut(&Record)) {
        let count = self.queue.drain(&mut self.buffer);
        if count > 0 {
            self.buffer.push(Record::Control { at: now, control: RunEvent::Lost { count } });
        }
        for record in &self.buffer {
            self.state.update(record);
            if let Some(current) = &mut self.current {
                current.add(record);
            }
            pass_on(record);
        }
    }

    /// The records from which a subscriber that starts now gets the same state.
    pub fn current(&self) -> impl Iterator<Item = &Record> {
        self.current.iter().flat_map(CurrentEvents::lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_folded_once_and_dropped_ones_are_reported() {
        let queue = EventQueue::with_capacity(2);
        let mut fold = EventFold::new(&RunInfo::default(), Arc::clone(&queue)).keeping_current();
        let named = |node| RunEvent::Named { node, name: format!("node-{node}") };
        (0..5).for_each(|node| queue.control(Time(1), named(node)));
        let mut passed = Vec::new();
        for now in [2, 3] {
            fold.catch_up(Time(now), |record| passed.push(record.clone()));
        }
        let record = |at, control| Record::Control { at: Time(at), control };
        assert_eq!(
            passed,
            [record(1, named(0)), record(1, named(1)), record(2, RunEvent::Lost { count: 3 })]
        );
        assert_eq!(fold.current().cloned().collect::<Vec<_>>(), passed[..2]);
        assert_eq!(fold.state.snapshot(Time(3)).node_name(1), "node-1");
    }
}
