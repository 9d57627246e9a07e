//! The format of a recording: a text file with one JSON object per line.
//! `docs/reference/reports.md` has an example.
//!
//! The first line is the header. Every other line is either an event `e` of node `n`, or a control
//! `c`, at `t` microseconds after the start. Nodes run on different threads, so `t` can step back
//! by a few milliseconds. An event that predates the recording has a `t` of 0, and its age in
//! `before`.
//!
//! # Header
//!
//! - `rumormill`: always `recording`.
//! - `version`: [`VERSION`], which rises only with incompatible changes.
//! - `title`, `about`, `preset`, `seed`, `engine`: what ran.
//! - `start`: Unix time in microseconds.
//! - `speed`: the target speed in percent, or 4294967295 for no limit.
//! - `nodes`: the nodes' names, by index.
//! - `roles`, `layout`, `stage`: groups and adversaries, where to draw the nodes, and the opening
//!   stage.
//! - `kind`: `node` or `watch`, and absent for a cluster.
//! - `transport`, `chain`, `network`: a single node's settings.
//! - `has_streams`, `is_chainless`: whether the chain has several streams, or no blocks at all.
//!
//! # Events
//!
//! All events are recorded, including those that are never printed, such as each second's
//! `traffic-stats`. [`Event`] describes their fields, though a few have shorter names in the file.
//! Ids are 64 hex digits, amounts and reputations are in hundredths, and durations are
//! `{"secs":…,"nanos":…}`. The field `event` has one of these names:
//!
//! - The node: `started`, `stored-blocks`, `listening`, `stopped`, `warning`, `misbehaving`.
//! - Connections: `connecting`, `dial-failed`, `connected` (encrypted), `new-peer` (handshake
//!   done), `disconnected`, `round-trip`.
//! - Addresses and routers: `addresses-received`, `address-book`, `address-forgotten`,
//!   `reachability`, `mapped`, `unmapped`, `punched`, `punch-failed`.
//! - Reputation: `reputation`, `banned`, `unbanned`, `pardoned`, `address-banned`,
//!   `address-unbanned`.
//! - Blocks: `block-mined`, `block-received`, `block-invalid`, `block-accepted` (by a peer),
//!   `tip-changed`, `reorg`, `chain-stalled`.
//! - Mining: `mining` (a new template), `mining-changed`, `next-block`, `rewards-lost` (in a
//!   reorg).
//! - Payments: `transaction-accepted`, `transaction-rejected`, `payment` (a new status),
//!   `earlier-payment` (from the store or an old block), `transfers` (in a block), `balances`,
//!   `double-spend`.
//! - Gossip: `published`, `assembled` (from pieces), `rumor`, `relayed`, `dropped`, `delivery`.
//! - Sync: `sync`, `downloads`, `request-sent`, `peer-height` (proved), `peer-tip` (claimed).
//! - Protocols: `custom`, `value`, `agreed`, `protocol-failed`, `protocol-message`, `finalized`,
//!   `block-built`, `block-fetched`, `decision-refused`.
//! - Periodic readings: `traffic-stats`, `peer-messages`, `loss`, `outbox`, `health`,
//!   `connectivity`, `statistics`.
//!
//! # Controls
//!
//! Controls are changes that no node reports. The field `control` has one of these names, and
//! [`RunEvent`] lists all other fields. Each of the first eleven controls replaces the previous one
//! of its kind.
//!
//! - `faults`: the active `faults`.
//! - `cuts`: the `pairs` of nodes whose link is cut.
//! - `links`: the conditions of all `links`, `there` and `back`. Bandwidth is in bytes per second,
//!   and shares are in parts per million.
//! - `timeline`: its `lines`: thousands at the start and the end, and an excerpt in between.
//! - `expectations`: `lines` with a `verdict`: `Pending`, `Met`, `Missed`, or `Ungraded` after
//!   manual changes.
//! - `clock`: the `mode` (`Live`, `Paused` or `Ended`) and `speed_percent`.
//! - `ranking`: the `places` of a class's members.
//! - `headline`: the `text` of the preset's headline.
//! - `stage`: the stage, with its current figures.
//! - `steps`: the steps that a demo in the views has `told`, and their `total`.
//! - `sample-payments`: whether a single node or a cluster is sending automatic payments.
//! - `fault-changes`: amends a list of more than 16 faults with the `faults` that are new or have
//!   changed, and the numbers of those that have `ended`.
//! - `link-changes`: amends `links` and `cuts` with the new conditions of some `links`, in a
//!   network that has more than 16. This and `fault-changes` appear only after a hundred whole
//!   lists.
//! - `scene`: a step of a demo.
//! - `captured`: messages on a link that the stage shows.
//! - `named`: a `node` joined, or changed its `name`.
//! - `paused`: a `node` was paused or resumed.
//! - `down`: a `node` ended without saying so.
//! - `removed`: a `node` left the run.
//! - `peer-names`: the `names` of other members of a class.
//! - `silent`: a watched `node` stopped answering.
//! - `offline`: the journal of a watched `node` that can't be reached.
//! - `network`: the network that a watched `node` belongs to.
//! - `incidents`: entries for a node's journal.
//! - `attached`: the node's events up to its next `history` happened before `watch` connected.
//! - `history`: the state of a node's dashboard, in a private format. It counts as null if it can't
//!   be read whole.
//! - `log`: a log line. With the target `events`, it's a sentence about a fault for the dashboard's
//!   Events.
//! - `notice`: the result of a command.
//! - `failure`: why the run failed.
//! - `lost`: the `count` of events that are missing here.
//! - `end`: the last line of a complete recording.
//!
//! # Reading
//!
//! A recording may be gzipped, or saved as UTF-16. Unknown fields are ignored, and events from a
//! newer version are skipped with a warning.
//!
//! To save memory, a line is also skipped with a warning if it exceeds 4 MiB, or holds hundreds of
//! thousands of values. Long lists of `links`, `cuts` and `faults` are exempt, unless another tool
//! has reformatted them. A line longer than [`MAX_LINE_BYTES`] is an error.

use super::limits::{MAX_LINE_BYTES, VERSION};
use crate::state::limits::NODES;
use crate::state::{Record, RunEvent, RunInfo};
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_node::util::escape_unprintable;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use std::io;
use std::time::Duration;
use strum::VariantNames;

/// Why a file cannot be played.
#[derive(Debug, thiserror::Error)]
pub enum RecordingError {
    #[error("cannot read it: {0}")]
    Io(#[from] io::Error),
    #[error("cannot write the export: {0}")]
    Write(#[source] io::Error),
    #[error(
        "it is not a recording of Rumormill: the header is missing. Record a run with --record \
         FILE"
    )]
    NotARecording,
    #[error(
        "it ends within the header, so there is nothing to play: the run was interrupted at its \
         start"
    )]
    Empty,
    #[error(
        "an editor has changed its encoding or its line endings: save it with the encoding UTF-8, \
         and with lines that end with LF"
    )]
    Converted,
    #[error(
        "it has format version {found}, but this program plays version {VERSION}: replay it with \
         {} rumormill, or record the run again",
        if *found > u64::from(VERSION) { "a newer" } else { "an older" }
    )]
    Version { found: u64 },
    #[error(
        "line {line} is longer than {} MiB: this is not a recording of Rumormill",
        MAX_LINE_BYTES >> 20
    )]
    LineTooLong { line: u64 },
}

impl RecordingError {
    /// Returns whether the error is the fault of the path or file that the user gave, so that
    /// another file must be chosen.
    pub fn is_argument(&self) -> bool {
        match self {
            Self::Io(error) | Self::Write(error) => {
                matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::IsADirectory)
            }
            _ => true,
        }
    }
}

/// The value of the header's first field, which marks a file as a recording.
const MAGIC: &str = "recording";

/// The first line of a recording: a marker, the format version and the description of the run.
#[derive(Serialize)]
struct Header<'a> {
    rumormill: &'a str,
    version: u32,
    #[serde(flatten)]
    run: &'a RunInfo,
}

impl RunInfo {
    /// The bytes with which the header line of every recording begins.
    pub const HEADER_START: &[u8] = b"{\"rumormill\":\"";

    /// Appends the header line of a recording to `out`, with a line feed.
    pub(super) fn write(&self, out: &mut Vec<u8>) -> io::Result<()> {
        append_line(&Header { rumormill: MAGIC, version: VERSION, run: self }, out)
    }

    /// Returns the JSON of the header line that a recording of this run begins with.
    pub fn to_json(&self) -> Box<RawValue> {
        to_json(|out| self.write(out))
    }

    /// Reads the header of a recording.
    pub fn read(line: &[u8]) -> Result<Self, RecordingError> {
        let header: Value =
            serde_json::from_slice(line).map_err(|_| RecordingError::NotARecording)?;
        if header["rumormill"] != MAGIC {
            return Err(RecordingError::NotARecording);
        }

        // The version is checked before the other fields, which may differ in other versions.
        let version = header["version"].as_u64().ok_or(RecordingError::NotARecording)?;
        if version != u64::from(VERSION) {
            return Err(RecordingError::Version { found: version });
        }

        let mut run = Self::deserialize(header).map_err(|_| RecordingError::NotARecording)?;
        run.nodes.truncate(NODES);
        run.roles.truncate(NODES);
        Ok(run)
    }
}

/// Appends a value as JSON with a line feed, or nothing if that fails.
fn append_line(value: &impl Serialize, out: &mut Vec<u8>) -> io::Result<()> {
    let json = serde_json::to_string(value)?;
    // JSON has to escape only the first 32 control characters, but a terminal that shows the file
    // obeys others too.
    let is_plain = json.is_ascii() && !json.contains('\x7f');
    out.extend_from_slice(
        if is_plain { json.as_str().into() } else { escape_unprintable(&json) }.as_bytes(),
    );
    out.push(b'\n');
    Ok(())
}

/// A line of a recording as it is serialized: at time `t`, either an event `e` of node `n`, or a
/// run event (a "control") `c`.
#[derive(Serialize, Deserialize)]
struct RawLine<E, C> {
    t: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    n: Option<u32>,
    #[serde(default = "Option::default", skip_serializing_if = "Option::is_none")]
    e: Option<E>,
    #[serde(default = "Option::default", skip_serializing_if = "Option::is_none")]
    c: Option<C>,
    /// How many microseconds before the start of the recording the line's event happened. Such
    /// events describe the initial state of a node that was already running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    before: Option<u64>,
}

impl Record {
    /// Appends the record to `out` as a JSON line with a line feed, with its time relative to
    /// `start`.
    pub(super) fn write(&self, start: Time, out: &mut Vec<u8>) -> io::Result<()> {
        let t = self.at().0.saturating_sub(start.0);
        let before = start.0.checked_sub(self.at().0).filter(|before| *before > 0);
        let line = match self {
            Self::Event(event) => {
                RawLine { t, n: Some(event.node), e: Some(&event.event), c: None, before }
            }
            Self::Control { control, .. } => {
                RawLine { t, n: None, e: None, c: Some(control), before }
            }
        };
        append_line(&line, out)
    }

    /// Appends the record to `out` as a JSON line. A line of more than `limit` bytes is written as
    /// a lost event instead, so that it cannot make the whole recording unreadable.
    pub(super) fn write_within(
        &self,
        limit: usize,
        start: Time,
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        let before = out.len();
        self.write(start, out)?;
        if out.len() - before <= limit {
            return Ok(());
        }
        out.truncate(before);
        Self::Control { at: self.at(), control: RunEvent::Lost { count: 1 } }.write(start, out)
    }

    /// Returns the record's JSON line for a recording that begins at `start`.
    pub fn to_json(&self, start: Time) -> Box<RawValue> {
        to_json(|out| self.write(start, out))
    }

    /// Returns the JSON line for the [`RunEvent::History`] of a single node, whose `history` is
    /// serialized already.
    pub fn history_json(start: Time, at: Time, history: &RawValue) -> Box<RawValue> {
        #[derive(Serialize)]
        #[serde(tag = "control", rename = "history")]
        struct Control<'a> {
            node: u32,
            history: &'a RawValue,
        }
        let (t, c) = (at.0.saturating_sub(start.0), Some(Control { node: 0, history }));
        to_json(|out| append_line(&RawLine { t, n: None, e: None::<()>, c, before: None }, out))
    }

    /// Parses a line of a recording that begins at `start`, or returns `None` if the line is
    /// invalid.
    pub fn read(start: Time, line: &[u8]) -> Option<Self> {
        let RawLine { t, n, e, c, before } = serde_json::from_slice(line).ok()?;
        let at = Time(start.0.checked_add(t)?.saturating_sub(before.unwrap_or(0)));
        match (e, c) {
            (Some(event), None) => {
                Some(Self::Event(NodeEvent { at, node: n.unwrap_or_default(), event }))
            }
            (None, Some(control)) => Some(Self::Control { at, control }),
            _ => None,
        }
    }
}

fn to_json(write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) -> Box<RawValue> {
    let mut out = Vec::new();
    // The result is ignored, because the types of a line cannot fail to serialize.
    let _ = write(&mut out);
    RawValue::from_string(String::from_utf8_lossy(out.trim_ascii_end()).into_owned())
        .unwrap_or_default()
}

/// Extracts the time of a recording's line and the name of its node event or run event, without
/// parsing the rest. Returns `None` for lines that other programs have written with their fields in
/// a different order.
pub fn peek(line: &[u8]) -> Option<(Duration, &[u8])> {
    let (micros, rest) = split_number(line.strip_prefix(b"{\"t\":")?)?;
    let from_name = match rest.strip_prefix(b",\"c\":{\"control\":\"") {
        Some(from_name) => from_name,
        None => {
            let (_node, rest) = split_number(rest.strip_prefix(b",\"n\":")?)?;
            rest.strip_prefix(b",\"e\":{\"event\":\"")?
        }
    };
    let name_length = from_name.iter().position(|byte| *byte == b'"')?;

    // A line without its closing brace was cut off, although its beginning looks valid.
    let is_complete = line.last() == Some(&b'}');
    is_complete.then_some((Duration::from_micros(micros), &from_name[..name_length]))
}

/// Returns whether this version has a node event or a run event with this name.
pub(super) fn is_known(name: &[u8]) -> bool {
    Event::NAMES.iter().chain(RunEvent::VARIANTS).any(|known| known.as_bytes() == name)
}

/// Returns whether a line is well-formed, but has a kind of event that only a newer version knows.
pub(super) fn is_from_newer_version(line: &[u8]) -> bool {
    let name = match serde_json::from_slice::<RawLine<Value, Value>>(line) {
        Ok(RawLine { e: Some(event), c: None, .. }) => event["event"].clone(),
        Ok(RawLine { e: None, c: Some(control), .. }) => control["control"].clone(),
        _ => return false,
    };
    name.as_str().is_some_and(|name| !is_known(name.as_bytes()))
}

/// Parses the decimal number at the start of `text`, and returns it with the bytes that follow.
fn split_number(text: &[u8]) -> Option<(u64, &[u8])> {
    let (digits, rest) = text.split_at(text.iter().position(|byte| !byte.is_ascii_digit())?);
    Some((std::str::from_utf8(digits).ok()?.parse().ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::NodeRole;
    use crate::state::model::{
        ClockMode, ExpectationLine, FailureKind, FaultKind, FaultLine, LinkConditions, LogLevel,
        RunFailure, TimelineLine, Verdict,
    };
    use crate::state::{LinkLine, RunEvent};
    use rumormill_node::chain::{
        BlockError, BlockId, ChainId, ExecutionError, Hash256, NodeId, PaymentStatus, PoolError,
        Rival, Transfer, TxId,
    };
    use rumormill_node::proto::{
        BanReason, ConnectionId, DialError, Direction, DisconnectReason, DropReason, Event,
        Failure, KindCount, MessageCause, MessageContent, MessageStep, Misbehavior, NamedCount,
        NodeCondition, OutboxStats, PeerDownloads, PeerTraffic, ReputationReason, Requested,
        SubmitError, SyncPhase,
    };
    use std::assert_matches;

    const START: Time = Time(1_700_000_000_000_000);

    fn every_event() -> Vec<Event> {
        let (id, block, connection) = (NodeId([7; 32]), BlockId([9; 32]), ConnectionId(u64::MAX));
        let address = "[::1]:8080".parse().unwrap();
        let text = "line\nbreak \"quoted\" \u{1f980}".to_owned();
        let time = Duration::new(3, 141_592_653);
        let (parent, from, transactions) = (BlockId([8; 32]), Some(connection), 2);
        let (content, cause) = (
            MessageContent::new("raft", "vote", text.as_bytes()),
            Some(MessageCause::Timer(text.clone())),
        );
        vec![
            MessageStep::Sent { number: u64::MAX, to: Some(id), content: content.clone(), cause }
                .into(),
            MessageStep::Received { from: id, publication: Some(u64::MAX), content }.into(),
            Event::Started {
                id,
                height: 1,
                tip: block,
                balance: u64::MAX,
                max_peers: 40,
                mining: None,
                rules: None,
            },
            Event::Listening { address },
            Event::Mapped { address },
            Event::Unmapped { address },
            Event::Connecting { address },
            Event::AddressForgotten { address },
            Event::DialFailed { address, reason: DialError::Failed(text.clone()), retry_in: time },
            Event::Connected { connection, address, direction: Direction::Inbound, peer: id },
            Event::NewPeer {
                connection,
                peer: id,
                address,
                agent: text.clone(),
                version: 1,
                height: 3,
            },
            Event::Disconnected {
                connection,
                peer: id,
                address,
                reason: DisconnectReason::Network(text.clone()),
                query: true,
                traffic: PeerTraffic::default(),
            },
            Event::RoundTrip { connection, time },
            Event::PeerHeight { connection, height: 8 },
            Event::Reputation {
                connection,
                peer: id,
                delta: -2_000,
                value: -10_000,
                reason: ReputationReason::Misbehavior(Misbehavior::Spam),
            },
            Event::Banned { peer: id, reason: BanReason::Misbehavior(Misbehavior::Spam), time },
            Event::Unbanned { peer: id },
            Event::AddressBanned { address: address.ip(), reason: BanReason::UserRequest, time },
            Event::AddressUnbanned { address: address.ip() },
            Event::Health { scores: vec![(connection, 87)] },
            Event::Connectivity {
                known: 3,
                tried: 2,
                counts: vec![NamedCount { name: "bootstrap dials".into(), count: 5 }],
            },
            Event::Loss { connection, sent: 9, lost: 1 },
            Event::AddressesReceived { connection, count: 2, known: 3 },
            Event::BlockMined {
                id: block,
                parent,
                height: 1,
                transactions,
                size: 700,
                difficulty: 100,
                reward: 5_000,
                stream: 0,
                header: None,
            },
            Event::BlockReceived {
                id: block,
                parent,
                height: 1,
                transactions,
                size: 700,
                difficulty: 100,
                miner: id.account(),
                connection,
                peer: id,
                stream: 0,
                age: Duration::ZERO,
                header: None,
            },
            Event::Transfers {
                id: block,
                transfers: vec![Transfer {
                    chain: ChainId(7),
                    from: id.account(),
                    to: id.account(),
                    amount: 5,
                    fee: 1,
                    nonce: 3,
                }],
            },
            Event::Relayed { id: rumormill_node::chain::Hash256([9; 32]), to: vec![connection] },
            Event::TipChanged { id: block, height: 1, balance: 5, transactions: 6 },
            Event::Balances { peers: vec![(NodeId([7; 32]), 7)] },
            Event::DoubleSpend {
                stage: rumormill_node::proto::DoubleSpendStage::GaveUp,
                payment: TxId([8; 32]),
                victim: NodeId([7; 32]).account(),
                amount: 9,
                secret: 1,
                public: 4,
            },
            Event::Reorg { depth: 2, fork_height: 3, old_tip: block, new_tip: block },
            Event::BlockInvalid {
                id: block,
                reason: BlockError::Execution {
                    index: 1,
                    error: ExecutionError::InsufficientBalance(2),
                },
                changed: None,
            },
            Event::TransactionAccepted { id: TxId([1; 32]), from },
            Event::Payment {
                id: TxId([1; 32]),
                transfer: Transfer {
                    chain: ChainId(1),
                    from: id.account(),
                    to: id.account(),
                    amount: u64::MAX,
                    fee: 1,
                    nonce: 2,
                },
                status: PaymentStatus::Reversed {
                    by: Some(Rival { id: TxId([2; 32]), to: id.account() }),
                },
                is_kept: false,
                is_received: true,
                age: time,
            },
            Event::TransactionRejected {
                id: TxId([1; 32]),
                reason: SubmitError::Mempool(PoolError::Stale { nonce: 1, account: 2 }),
            },
            Event::RequestSent { connection, request: Requested::Transactions(2) },
            Event::Mining { height: 3, difficulty: u64::MAX },
            Event::Sync {
                phase: SyncPhase::Validating,
                height: 1,
                headers: 2,
                target: 3,
                downloaded: 4,
                from,
                state: None,
                history: 0,
            },
            Event::Downloads {
                peers: vec![PeerDownloads { connection, requested: 3, window: 16 }],
                requested: vec![(1, 2), (4, 4)],
                downloaded: vec![(3, 3)],
            },
            Event::TrafficStats {
                peers: vec![PeerTraffic {
                    connection: 1,
                    bytes_in: 2,
                    bytes_out: 3,
                    messages_in: 4,
                    messages_out: 5,
                    rate_used: 0,
                    receipt: None,
                    reputation: None,
                    quiet_ms: None,
                }],
                duplicates: 1,
                mempool: 2,
                mempool_bytes: 3,
                messages: vec![KindCount {
                    kind: "ping".into(),
                    count: 3,
                    bytes: 63,
                    sent: 2,
                    duplicates: 1,
                    dropped: [(DropReason::RateLimited, 1)].into(),
                }],
                peer_bandwidth: None,
                next_block: None,
                condition: NodeCondition {
                    is_first: true,
                    failures: vec![Failure { part: "store".into(), error: text.clone() }],
                    ..NodeCondition::default()
                },
            },
            Event::Statistics {
                blocks: 1,
                transactions: 2,
                balance: 3,
                peers: 4,
                mempool: 5,
                unstored: 0,
            },
            Event::Outbox {
                connection,
                stats: OutboxStats {
                    messages: 3,
                    bytes: 4,
                    age: Duration::from_millis(5),
                    dropped: 6,
                },
            },
            Event::Dropped { id: Hash256([9; 32]), connection, reason: DropReason::Duplicate },
            Event::Assembled { id: Hash256([9; 32]), from: vec![connection; 4] },
            Event::Warning { text },
            Event::Stopped,
        ]
    }

    #[test]
    fn links_of_older_recordings_are_read() {
        let line = |conditions: &str| {
            let link = format!(r#"{{"from":0,"to":1,"there":{conditions},"back":{conditions}}}"#);
            format!(r#"{{"t":1,"c":{{"control":"links","links":[{link}]}}}}"#)
        };
        let old = concat!(
            r#"{"latency":{"secs":0,"nanos":5000000},"jitter":{"secs":0,"nanos":0},"#,
            r#""loss":7,"bandwidth":null,"cut":false}"#,
        );
        let Some(Record::Control { control: RunEvent::Links { links }, .. }) =
            Record::read(Time(0), line(old).as_bytes())
        else {
            panic!("not read")
        };
        let expected = LinkConditions {
            latency: Duration::from_millis(5),
            loss: 7,
            ..LinkConditions::default()
        };
        assert_eq!((links[0].there, links[0].back), (expected, expected));
    }

    #[test]
    fn kinds_of_faults_of_other_versions_are_read() {
        let fault = r#"{"number":1,"kind":"KIND","text":"x","since":{"secs":1,"nanos":0}}"#;
        for (kind, expected) in
            [("loss", FaultKind::Loss), ("other", FaultKind::Other), ("new", FaultKind::Other)]
        {
            let line = format!(
                r#"{{"t":1,"c":{{"control":"faults","faults":[{}]}}}}"#,
                fault.replace("KIND", kind)
            );
            let Some(Record::Control { control: RunEvent::Faults { faults }, .. }) =
                Record::read(Time(0), line.as_bytes())
            else {
                panic!("not read")
            };
            assert_eq!(faults[0].kind, expected);
        }
    }

    fn every_control() -> Vec<RunEvent> {
        let text = "n1 -> n2".to_owned();
        let at = Duration::from_micros(1_500_001);
        let preset = "at = 1".to_owned();
        let (kind, nodes) = (FaultKind::Kill, vec![1, 2]);
        let fault = FaultLine {
            number: 1,
            kind,
            nodes,
            text: text.clone(),
            preset,
            since: at,
            until: Some(at),
        };
        vec![
            RunEvent::Faults {
                faults: vec![fault.clone(), FaultLine { nodes: Vec::new(), until: None, ..fault }],
            },
            RunEvent::Cuts { pairs: vec![(0, 1), (3, 2)] },
            RunEvent::Failure {
                failure: RunFailure::new(
                    at,
                    FailureKind::Error(text.clone()),
                    text.clone(),
                    text.clone(),
                ),
            },
            RunEvent::Timeline {
                lines: vec![TimelineLine {
                    at,
                    text: text.clone(),
                    done: true,
                    ..TimelineLine::default()
                }],
            },
            RunEvent::Expectations {
                lines: vec![ExpectationLine::new(text.clone(), Verdict::Missed, text.clone())],
            },
            RunEvent::Clock { mode: ClockMode::Paused, speed_percent: 250 },
            RunEvent::Links { links: vec![LinkLine { from: 1, to: 2, ..Default::default() }] },
            RunEvent::FaultChanges { faults: vec![FaultLine::default()], ended: vec![2] },
            RunEvent::LinkChanges { links: vec![LinkLine::default()] },
            RunEvent::Down { node: 3, reason: text.clone() },
            RunEvent::Removed { node: 3 },
            RunEvent::Headline { text: text.clone() },
            RunEvent::Stage { stage: crate::preset::Stage::default() },
            RunEvent::Network { node: 1, name: "lab".to_owned() },
            RunEvent::Offline {
                node: 1,
                id: NodeId([1; 32]),
                address: ([127, 0, 0, 1], 8080).into(),
                incidents: Vec::new(),
            },
            RunEvent::Steps { told: 1, total: 3 },
            RunEvent::SamplePayments { is_on: true },
            RunEvent::Paused { node: 3, paused: true },
            RunEvent::Log {
                level: LogLevel::Warn,
                node: None,
                target: "net".to_owned(),
                text: text.clone(),
            },
            RunEvent::Notice { text },
            RunEvent::Lost { count: 9 },
            RunEvent::End,
        ]
    }

    #[test]
    fn lines_are_read_as_written() {
        let events = every_event()
            .into_iter()
            .map(|event| Record::Event(NodeEvent { at: Time(START.0 + 17), node: 3, event }));
        let controls = every_control()
            .into_iter()
            .map(|control| Record::Control { at: Time(START.0), control });
        for line in events.chain(controls) {
            let mut out = Vec::new();
            line.write(START, &mut out).unwrap();
            assert_eq!(out.pop(), Some(b'\n'));
            assert!(!out.contains(&b'\n'));
            assert_eq!(Record::read(START, &out).as_ref(), Some(&line));
            let (at, name) = peek(&out).unwrap();
            assert_eq!(at, line.at().since(START));
            let whole: serde_json::Value = serde_json::from_slice(&out).unwrap();
            let full = whole["e"]["event"].as_str().or(whole["c"]["control"].as_str()).unwrap();
            assert_eq!(name, full.as_bytes());
        }
    }

    #[test]
    fn invalid_lines_are_rejected() {
        for line in [
            "",
            "{}",
            "null",
            "{\"t\":1}",
            "{\"t\":-1,\"n\":0,\"e\":{\"event\":\"stopped\"}}",
            "{\"t\":18446744073709551615,\"n\":0,\"e\":{\"event\":\"stopped\"}}",
            "{\"t\":1,\"n\":0,\"e\":{\"event\":\"stopped\"},\"c\":{\"control\":\"end\"}}",
            "{\"t\":1,\"n\":0,\"e\":{\"event\":\"unknown\"}}",
            "\u{0}\u{0}\u{0}",
        ] {
            assert_eq!(Record::read(START, line.as_bytes()), None, "{line}");
        }
        assert_eq!(peek(b"{\"t\":1,\"n\":0,\"e\":{\"event\":\"sto{\"t\":1"), None);
    }

    #[test]
    fn event_from_before_the_start_keeps_its_time() {
        let record =
            Record::Event(NodeEvent { at: Time(START.0 - 5), node: 0, event: Event::Stopped });
        let line = record.to_json(START);
        assert_eq!(peek(line.get().as_bytes()), Some((Duration::ZERO, &b"stopped"[..])));
        assert_eq!(Record::read(START, line.get().as_bytes()), Some(record));
    }

    #[test]
    fn header_is_read_as_written() {
        let run = RunInfo {
            stage: None,
            is_chainless: true,
            layout: crate::topology::Layout { places: vec![(0, 1_000)], is_grouped: false },
            title: "ring \"8\"".to_owned(),
            about: "Eight nodes.".to_owned(),
            preset: Some("ring-8".to_owned()),
            seed: Some(u64::MAX),
            engine: "simulation".to_owned(),
            start: START,
            speed_percent: 400,
            nodes: vec!["n0".to_owned(), "n1".to_owned()],
            roles: vec![NodeRole {
                node: 1,
                group: Some("europe".to_owned()),
                adversary: Some("spam".to_owned()),
            }],
            kind: crate::state::RunKind::Watch,
            has_streams: true,
            transport: Some("quic".to_owned()),
            chain: Some("lab".to_owned()),
            network: Some("monday".to_owned()),
        };
        let mut out = Vec::new();
        run.write(&mut out).unwrap();
        assert!(out.starts_with(RunInfo::HEADER_START));
        assert_eq!(RunInfo::read(&out).unwrap(), run);
    }

    #[test]
    fn other_files_and_versions_are_rejected() {
        let error = |text: &str| RunInfo::read(text.as_bytes()).unwrap_err();
        for text in [
            "",
            "{}",
            "[1]",
            "hello",
            "{\"at\":\"2026\",\"event\":\"started\"}",
            "{\"rumormill\":\"preset\",\"version\":1}",
        ] {
            assert_matches!(error(text), RecordingError::NotARecording, "{text}");
        }
        // Other fields may have changed in a newer version.
        for (version, hint) in
            [(VERSION + 1, "a newer rumormill"), (VERSION - 1, "an older rumormill")]
        {
            let error = error(&format!(
                "{{\"rumormill\":\"recording\",\"version\":{version},\"start\":\"noon\"}}"
            ));
            assert!(
                matches!(error, RecordingError::Version { found } if found == u64::from(version))
                    && error.is_argument()
            );
            assert!(error.to_string().contains(hint), "{error}");
        }
    }

    #[test]
    fn line_that_is_too_long_to_be_read_is_written_as_lost() {
        let notice =
            Record::Control { at: START, control: RunEvent::Notice { text: "x".repeat(100) } };
        let length = notice.to_json(START).get().len() + 1;
        for (limit, name) in [(length, "notice"), (length - 1, "lost")] {
            let mut out = Vec::new();
            notice.write_within(limit, START, &mut out).unwrap();
            assert_eq!(Record::read(START, &out).unwrap().name(), name);
        }
    }

    #[test]
    fn every_event_and_control_is_documented() {
        let comment: Vec<&str> =
            include_str!("format.rs").lines().map_while(|line| line.strip_prefix("//!")).collect();
        let comment = comment.join("\n");
        let (events, controls) = comment.split_once("# Controls").unwrap();

        for name in Event::NAMES {
            assert!(events.contains(&format!("`{name}`")), "describe the event {name}");
        }
        for name in RunEvent::VARIANTS {
            assert!(controls.contains(&format!("\n - `{name}`: ")), "describe the control {name}");
        }
    }
}
