//! Turns the inputs and events of a node into notes on the connections that they concern.

use super::limits::{AWAITED_BLOCKS, NOTE_TEXT};
use super::{Capture, Content, Note};
use crate::chain::{BlockId, ValidationResult};
use crate::proto::{ConnectionId, DropReason, Event, Input, SyncPhase, Time};
use std::collections::VecDeque;
use std::fmt::Display;

/// The state that a capture carries between events to write its notes: blocks that await
/// validation, and whether a download is running.
#[derive(Default)]
pub(super) struct Pending {
    /// The blocks that captured connections have delivered, until they are validated.
    blocks: VecDeque<(BlockId, ConnectionId)>,
    is_downloading: bool,
}

fn text(reason: &impl Display) -> String {
    let text = reason.to_string();
    text[..text.floor_char_boundary(NOTE_TEXT)].to_owned()
}

impl Capture {
    /// Updates the capture for an input of the node, such as a new connection or a block's verdict.
    /// Call it before the node handles the input.
    pub(crate) fn on_input(&mut self, now: Time, input: &Input) {
        match input {
            Input::Connected { connection, address, direction, peer } => {
                self.open(now, *connection, *peer, *address, *direction)
            }
            Input::Disconnected { connection, .. } => self.end(*connection),
            Input::Malformed { connection, error } => {
                self.note(now, *connection, Note::Malformed { reason: text(error) })
            }
            Input::Validated(verdict) => self.on_validated(now, verdict),
            _ => {}
        }
    }

    pub(crate) fn on_event(&mut self, now: Time, event: &Event) {
        if self.captured == 0 {
            return;
        }

        match event {
            Event::BlockReceived { id, connection, .. } if self.is_captured(*connection) => {
                if self.pending.blocks.len() == AWAITED_BLOCKS {
                    self.pending.blocks.pop_front();
                }
                self.pending.blocks.push_back((*id, *connection));
            }
            Event::BlockMined { height, .. } => {
                self.note_everywhere(now, &Note::Mined { height: *height })
            }
            Event::Sync { phase, height, .. } => self.on_sync(now, *phase, *height),
            // Duplicates are a part of gossip, and far too common to point out.
            Event::Dropped { connection, reason, .. } if *reason != DropReason::Duplicate => {
                self.note(now, *connection, Note::Dropped { reason: text(reason) });
            }
            Event::Reputation { connection, delta, reason, .. } if *delta < 0 => {
                self.note(
                    now,
                    *connection,
                    Note::Penalized { points: delta.unsigned_abs(), reason: text(reason) },
                );
            }
            Event::Banned { peer, reason, .. } => {
                let logs = self.open.values().filter(|log| log.peer == *peer);
                for connection in logs.map(|log| log.connection).collect::<Vec<_>>() {
                    self.note(now, connection, Note::Banned { reason: text(reason) });
                }
            }
            Event::Disconnected { connection, reason, query: false, .. } => {
                self.keep_ended(now, *connection, Note::Closed { reason: text(reason) });
            }
            _ => {}
        }
    }

    fn on_validated(&mut self, now: Time, verdict: &ValidationResult) {
        let position = self.pending.blocks.iter().position(|(id, _)| *id == verdict.id);
        let Some((_, connection)) =
            position.and_then(|position| self.pending.blocks.remove(position))
        else {
            return;
        };

        let height = verdict.block.header.height;
        let note = match &verdict.result {
            Ok(_) => Note::Valid { height },
            Err(error) => Note::Invalid { height, reason: text(error) },
        };
        self.note(now, connection, note);
    }

    fn on_sync(&mut self, now: Time, phase: SyncPhase, height: u64) {
        match phase {
            SyncPhase::Headers | SyncPhase::State => self.pending.is_downloading = true,
            SyncPhase::Synced if std::mem::take(&mut self.pending.is_downloading) => {
                self.note_everywhere(now, &Note::Synced { height });
            }
            _ => {}
        }
    }

    fn note(&mut self, now: Time, connection: ConnectionId, note: Note) {
        self.add(now, connection, || Content::Note(Box::new(note)));
    }

    fn note_everywhere(&mut self, now: Time, note: &Note) {
        for connection in self.open.keys().copied().collect::<Vec<_>>() {
            self.note(now, connection, note.clone());
        }
    }
}
