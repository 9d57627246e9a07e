//! A pass over a recording that determines its length and its marks: notable moments to jump to.
//! Only lines that can be marks are parsed, so the pass is about as fast as the disk.

use super::RecordingError;
use super::format::{is_from_newer_version, is_known, peek};
use super::limits::{MARK_GAP, MARKS};
use super::reader::{Position, Reader};
use crate::preset::Scene;
use crate::state::model::FaultLine;
use crate::state::{Names, Record, RunEvent};
use rumormill_node::proto::{DisconnectReason, Event, NodeEvent};
use std::collections::BTreeSet;
use std::mem::discriminant;
use std::time::Duration;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Index {
    /// The length of the recording, which is the run time of its last line.
    pub length: Duration,
    /// The file position at the end of the last complete line.
    pub end: Position,
    pub marks: Vec<(Duration, String)>,
    /// The run times of the marks that stand for a story's notes or for failures.
    pub notes: Vec<Duration>,
    /// The number of slides in the recording, which are the scenes that have a note.
    pub slides: u32,
    /// Whether the recording ends early, in the middle of a line or at an invalid one.
    pub truncated: bool,
    pub unknown_events: u64,
    /// An estimate of the bytes of lines that one seek checkpoint holds a copy of: the longest
    /// line, plus all scenes, which accumulate.
    pub checkpoint_bytes: u64,
}

impl Index {
    /// Builds the index of a recording by reading all lines after the header.
    pub(super) fn build(reader: &mut Reader) -> Result<Self, RecordingError> {
        let start = reader.run.start;
        let is_single = reader.run.viewpoint().is_single() && reader.run.nodes.len() == 1;
        let mut marks = Marks {
            names: Names::new(&reader.run.nodes),
            is_single,
            gap: MARK_GAP,
            ..Marks::default()
        };
        let mut end = reader.position;
        let mut length = Duration::ZERO;
        let mut has_invalid_line = false;
        let mut unknown_events = 0;
        let mut slides = 0;
        let mut longest_line = 0;
        let mut scene_bytes = 0;

        while let Some(raw) = reader.next_raw()? {
            let peeked = peek(raw);
            if matches!(peeked, Some((_, b"scene"))) {
                scene_bytes += raw.len() as u64;
            }

            // A line that can't affect the marks is not parsed: only its time counts.
            if let Some((at, name)) = peeked
                && !marks.needs(name)
                && is_known(name)
            {
                length = length.max(at);
            } else if let Some(line) = Record::read(start, raw) {
                // The length never falls, although events of nodes on different threads can be
                // slightly out of order.
                length = length.max(line.at().since(start));
                marks.add_line(length, &line);
                slides += u32::from(matches!(
                    line,
                    Record::Control { control: RunEvent::Scene(Scene { note: Some(_), .. }), .. }
                ));
            } else if is_from_newer_version(raw) {
                unknown_events += 1;
            } else {
                has_invalid_line = true;
                break;
            }
            longest_line = longest_line.max(reader.position.offset - end.offset);
            end = reader.position;
        }

        let notes =
            marks.list.iter().filter(|mark| mark.kind == Kind::Note).map(|mark| mark.at).collect();
        Ok(Self {
            length,
            end,
            notes,
            slides,
            marks: marks.into_list(),
            truncated: has_invalid_line || reader.is_truncated,
            unknown_events,
            checkpoint_bytes: longest_line + scene_bytes,
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    FirstBlock,
    Fault,
    Down,
    Ban,
    Reorg { depth: u64 },
    Paused,
    Lost,
    Disconnect,
    Note,
}

struct Mark {
    at: Duration,
    kind: Kind,
    text: String,
    /// The number of similar marks that were merged into this one.
    more: u64,
}

#[derive(Default)]
struct Marks {
    list: Vec<Mark>,
    names: Names,
    /// Whether the recording is of a single node, whose peers give their names in their handshakes.
    is_single: bool,
    /// The numbers of the faults that are active at the current line.
    faults: BTreeSet<u32>,
    has_block: bool,
    /// Whether disconnects no longer get marks. When there are too many marks, those are dropped
    /// first.
    omits_disconnects: bool,
    /// The interval within which marks of the same kind on the replay's timeline are merged.
    gap: Duration,
}

impl Marks {
    /// Returns whether a line with this event name can affect the marks, and so must be parsed.
    fn needs(&self, name: &[u8]) -> bool {
        match name {
            b"started" | b"reorg" | b"banned" | b"stopped" | b"faults" | b"down" | b"paused"
            | b"lost" | b"scene" => true,
            b"silent" | b"named" | b"failure" | b"fault-changes" => true,
            b"block-mined" | b"block-received" => !self.has_block,
            b"new-peer" => self.is_single,
            b"disconnected" => !self.omits_disconnects,
            _ => false,
        }
    }

    fn into_list(self) -> Vec<(Duration, String)> {
        let text = |Mark { kind, text, more, .. }| match (kind, more) {
            (Kind::Reorg { depth }, 0) => format!("{text}, depth {depth}"),
            (_, 0) => text,
            // Merged reorgs show no depth, because their depths may differ.
            (Kind::Reorg { .. }, _) => format!("{text} and {more} more"),
            _ => format!("{text} (and {more} more)"),
        };
        self.list.into_iter().map(|mark| (mark.at, text(mark))).collect()
    }

    /// Adds a mark to the replay's timeline if this line of the recording is notable. `at` is the
    /// line's run time.
    fn add_line(&mut self, at: Duration, line: &Record) {
        self.learn_names(line);
        match line {
            Record::Event(NodeEvent { node, event, .. }) => {
                if let Some((kind, text)) = self.mark_for_event(*node, event) {
                    self.has_block |= kind == Kind::FirstBlock;
                    self.merge_or_push(at, kind, text);
                }
            }
            Record::Control { control, .. } => self.add_run_event(at, control),
        }
    }

    /// Takes the names of nodes and peers from a line, for the texts of later marks.
    fn learn_names(&mut self, line: &Record) {
        match line {
            Record::Event(NodeEvent { node, event: Event::Started { id, .. }, .. }) => {
                self.names.set_id(*node, *id);
            }
            Record::Event(NodeEvent {
                event: Event::NewPeer { peer, agent, address, .. }, ..
            }) => {
                self.names.learn(*peer, agent, *address);
            }
            Record::Control { control: RunEvent::Named { node, name }, .. } => {
                self.names.set_name(*node, name);
            }
            _ => {}
        }
    }

    /// Returns the kind and text of the mark for a node's event, or `None` if it isn't notable.
    fn mark_for_event(&self, node: u32, event: &Event) -> Option<(Kind, String)> {
        let names = &self.names;
        let name = if self.is_single { "the node".into() } else { names.node(node) };
        Some(match event {
            Event::BlockMined { height, .. } if !self.has_block => {
                (Kind::FirstBlock, format!("first block: {height}, mined by {name}"))
            }
            Event::BlockReceived { height, .. } if !self.has_block => {
                (Kind::FirstBlock, format!("first block: {height}, received by {name}"))
            }
            Event::Reorg { depth, .. } => (Kind::Reorg { depth: *depth }, format!("{name} reorg")),
            Event::Banned { peer, reason, .. } => {
                (Kind::Ban, format!("{name} banned {}: {reason}", names.peer(peer)))
            }
            Event::Stopped => (Kind::Down, format!("{name} stopped")),
            // Turning away a banned peer gets no mark: the ban has one, and the peer may dial again
            // and again.
            Event::Disconnected {
                reason: DisconnectReason::Banned(_) | DisconnectReason::AddressBanned(_),
                ..
            } => return None,
            Event::Disconnected { peer, reason, .. } if !reason.is_orderly() => {
                (Kind::Disconnect, format!("{name} lost {}: {reason}", names.peer(peer)))
            }
            _ => return None,
        })
    }

    /// Adds the marks for a run event to the replay's timeline. The marks of faults, failures and
    /// notes are never merged with others.
    fn add_run_event(&mut self, at: Duration, event: &RunEvent) {
        match event {
            RunEvent::Faults { faults } => self.add_faults(at, faults),
            RunEvent::FaultChanges { faults, ended } => self.amend_faults(at, faults, ended),
            RunEvent::Failure { failure } => {
                self.push(at, Kind::Note, format!("failure: {}", failure.title));
            }
            RunEvent::Scene(Scene { note: Some(note), .. }) => {
                self.push(at, Kind::Note, note.clone())
            }
            RunEvent::Down { node, reason } => {
                let text = format!("{} down: {reason}", self.names.node(*node));
                self.merge_or_push(at, Kind::Down, text);
            }
            RunEvent::Silent { node, .. } => {
                let text = format!("{} stopped answering", self.names.node(*node));
                self.merge_or_push(at, Kind::Down, text);
            }
            RunEvent::Paused { node, paused: true } => {
                let text = format!("{} paused", self.names.node(*node));
                self.merge_or_push(at, Kind::Paused, text);
            }
            RunEvent::Lost { count } => {
                self.merge_or_push(at, Kind::Lost, format!("{count} events are missing"));
            }
            _ => {}
        }
    }

    /// Adds a mark to the replay's timeline, or merges it into a recent mark of the same kind by
    /// incrementing that mark's count.
    fn merge_or_push(&mut self, at: Duration, kind: Kind, text: String) {
        match self.similar(at, kind) {
            Some(mark) => mark.more += 1,
            None => self.push(at, kind, text),
        }
    }

    fn add_faults(&mut self, at: Duration, faults: &[FaultLine]) {
        let numbers = faults.iter().map(|fault| fault.number).collect();
        let before = std::mem::replace(&mut self.faults, numbers);
        for fault in faults.iter().filter(|fault| !before.contains(&fault.number)) {
            self.push(at, Kind::Fault, format!("fault: {}", fault.text));
        }
        if faults.is_empty() && !before.is_empty() {
            self.push(at, Kind::Fault, "all faults ended".to_owned());
        }
    }

    fn amend_faults(&mut self, at: Duration, faults: &[FaultLine], ended: &[u32]) {
        for number in ended {
            self.faults.remove(number);
        }
        for fault in faults {
            if self.faults.insert(fault.number) {
                self.push(at, Kind::Fault, format!("fault: {}", fault.text));
            }
        }
    }

    /// Returns the latest mark of this kind, if it is recent enough for a new mark at the time `at`
    /// to be merged into it.
    fn similar(&mut self, at: Duration, kind: Kind) -> Option<&mut Mark> {
        let mut recent =
            self.list.iter_mut().rev().take_while(|mark| at.saturating_sub(mark.at) < self.gap);
        recent.find(|mark| discriminant(&mark.kind) == discriminant(&kind))
    }

    fn push(&mut self, at: Duration, kind: Kind, text: String) {
        self.list.push(Mark { at, kind, text, more: 0 });
        if self.list.len() > MARKS {
            self.thin_out();
        }
    }

    /// Reduces the marks to half of their limit, by dropping disconnects and then merging marks
    /// over longer and longer intervals.
    fn thin_out(&mut self) {
        self.omits_disconnects = true;
        self.list.retain(|mark| mark.kind != Kind::Disconnect);
        while self.list.len() > MARKS / 2 {
            self.gap *= 2;
            for mark in std::mem::take(&mut self.list) {
                match self.similar(mark.at, mark.kind) {
                    Some(other) => other.more += 1 + mark.more,
                    None => self.list.push(mark),
                }
            }
        }
    }
}
