//! Reads the capture of the first node as a dashboard does, and sums up what it shows of each
//! connection.

use rumormill_node::capture::Query;
use rumormill_scenario::Backend;
use rumormill_scenario::run::SimulationBackend;
use rumormill_scenario::state::model::Conversation;
use std::collections::BTreeMap;
use std::time::Duration;

pub(super) const NODE: u32 = 0;

#[derive(Default)]
pub(super) struct Heard {
    /// The bytes that have arrived, for each kind.
    pub kinds: BTreeMap<&'static str, u64>,
    pub frames: u64,
    /// Some frames were displaced before they were read.
    pub has_gap: bool,
}

#[derive(Default)]
pub(super) struct Overheard {
    pub connections: BTreeMap<u64, Heard>,
    after: u64,
}

impl Overheard {
    pub(super) fn read(&mut self, backend: &mut SimulationBackend) {
        let entries =
            backend.captured(NODE, Query { remote: None, after: self.after }).unwrap_or_default();
        self.after = entries.last().map_or(self.after, |entry| entry.number);

        let mut conversation = Conversation::default();
        conversation.extend(&entries, |_| Duration::ZERO);
        for line in &conversation.lines {
            let heard = self.connections.entry(line.entry.connection.0).or_default();
            let Some(frame) = line.frame() else { continue };
            heard.has_gap |= frame.index != heard.frames;
            heard.frames += 1;
            if !frame.is_sent {
                *heard.kinds.entry(line.kind().trim_start_matches("tip-")).or_default() +=
                    u64::from(frame.size);
            }
        }
    }
}
