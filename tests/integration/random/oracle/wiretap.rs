//! Records what goes into and out of a node, and the tips that its ledger has had.

use super::diary::Diary;
use super::tally::Tally;
use rumormill_node::chain::{BlockId, Hash256, NodeId, Tip};
use rumormill_node::proto::{
    Backlog, Command, ConnectionId, Event, Input, NodeBehavior, Output, Priority, State, Time,
};
use rumormill_node::util::id_prefix;
use rumormill_node::wire::{Capabilities, Message, Piece, encoded_len, piece_count};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The number of blocks that a liar adds to its height.
const BOAST: u64 = 1_000;

/// Everything that the wiretap has recorded about one node, across its restarts.
#[derive(Default)]
pub(super) struct Tape {
    pub starts: Vec<Time>,
    /// Every tip, with the time at which it became the tip.
    pub tips: Vec<(Time, Tip)>,
    /// When each new block arrived from a peer.
    pub blocks: Vec<Time>,
    /// When each peer has delivered each block and transaction, which is known by the start of its
    /// id.
    pub deliveries: BTreeMap<(u64, NodeId), Vec<Time>>,
    /// The data of the published messages that have arrived.
    pub published: BTreeSet<Vec<u8>>,
    /// The first sender of each piece of a joined message, which is known by the start of its id.
    pub piece_senders: BTreeMap<u64, Vec<NodeId>>,
    pub diary: Diary,
    /// The node's balance at its latest tip.
    pub balance: u64,
    pub run: CurrentRun,
    /// One tally for each start of the node.
    pub tallies: Vec<Tally>,
}

/// The part of a [`Tape`] that begins afresh when the node restarts.
#[derive(Default)]
pub(super) struct CurrentRun {
    pub wires: BTreeMap<ConnectionId, Wire>,
    /// The connections that have ended.
    pub closed_wires: Vec<Wire>,
    /// The pieces of published messages by root and index, each with its first sender.
    pieces: BTreeMap<Hash256, BTreeMap<u8, (Arc<Piece>, NodeId)>>,
    /// Received messages by kind.
    pub kinds: BTreeMap<&'static str, u64>,
    /// When a peer last connected, or sent its handshake, new headers or a part of a long message.
    pub last_progress: Time,
    pub clock_skew_ms: i64,
    /// How often each peer was penalized or rewarded for each reason, and the sum in hundredths.
    pub conduct: BTreeMap<NodeId, BTreeMap<String, (u64, i64)>>,
}

/// What a connection has carried, as seen from this end.
#[derive(Default)]
pub(super) struct Wire {
    pub peer: NodeId,
    pub opened: Time,
    pub last_input: Time,
    /// The bytes in and out.
    pub bytes: (u64, u64),
    /// The messages in and out.
    pub messages: (u64, u64),
    /// The bytes in and out for each kind.
    pub kinds: BTreeMap<&'static str, (u64, u64)>,
    /// When each message arrived.
    pub arrivals: Vec<Time>,
    /// When each part of a message arrived, and its bytes.
    pub parts: Vec<(Time, u64)>,
    /// The bytes of the parts whose messages haven't ended.
    unfinished: usize,
    /// The nonce and the time of the ping that has no answer yet.
    pub ping: Option<(u64, Time)>,
    /// When the last answered ping was sent, and how long it took.
    pub round_trip: Option<(Time, Duration)>,
    /// The height of the last block that the peer announced.
    pub announced: u64,
}

/// How the wiretap changes a node's messages, so that it seems to be an older version or a liar.
#[derive(Clone, Copy)]
pub(super) struct Disguise {
    pub is_old: bool,
    pub is_liar: bool,
}

pub(super) struct Wiretap {
    pub node: Box<dyn NodeBehavior>,
    pub tape: Arc<Mutex<Tape>>,
    pub disguise: Disguise,
}

impl NodeBehavior for Wiretap {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.node.start(now, out);

        let mut tape = self.tape.lock().unwrap();
        tape.starts.push(now);
        tape.diary.note_start(now);
        tape.tally_start(self.node.state());
        tape.run = CurrentRun::default();
        tape.note_tip(now, self.node.state());
    }

    fn handle(&mut self, now: Time, mut input: Input, out: &mut Vec<Output>) {
        let mut tape = self.tape.lock().unwrap();
        if let Input::Received { message, .. } = &mut input {
            self.disguise.hide_capabilities(message);
        }
        tape.tally_input(now, &input);
        tape.note_input(now, &input);
        let handshake = tape.diary.note_input(now, &input);

        let ledger = self.node.state().ledger();
        let is_message = matches!(input, Input::Received { .. });
        let new_block =
            delivered_block(&input).filter(|id| !ledger.has_body(id) && !ledger.is_valid(id));
        let headers = ledger.headers();
        let old_tip = ledger.tip();
        let first_output = out.len();
        self.node.handle(now, input, out);

        let ledger = self.node.state().ledger();
        if new_block.is_some_and(|id| ledger.has_body(&id)) {
            tape.blocks.push(now);
        }
        if is_message && ledger.headers() > headers {
            tape.run.last_progress = now;
        }
        tape.note_tip(now, self.node.state());
        tape.diary.note_tip(now, old_tip, self.node.state());
        tape.diary.note_outputs(now, &out[first_output..], handshake, self.node.state());
        tape.tally_tip(self.node.state());
        for output in &mut out[first_output..] {
            if let Output::Send { to, message, priority } = output {
                self.disguise.hide_capabilities(message);
                self.disguise.boast(message);
                tape.note_sent(now, to, message, *priority);
            } else if let Output::Event(event) = output {
                tape.note_conduct(event);
            }
        }
    }

    fn count_arriving(&mut self, now: Time, connection: ConnectionId, bytes: usize) {
        if let Some(wire) = self.tape.lock().unwrap().run.wires.get_mut(&connection) {
            wire.count_part(now, bytes);
            wire.unfinished += bytes;
        }
        self.node.count_arriving(now, connection, bytes);
    }

    fn on_dropped(&mut self, now: Time, connection: ConnectionId, message: &Message) {
        self.node.on_dropped(now, connection, message);
    }

    fn on_backlog(&mut self, now: Time, connection: ConnectionId, backlog: Backlog) {
        self.node.on_backlog(now, connection, backlog);
    }

    fn next_deadline(&self) -> Time {
        self.node.next_deadline()
    }

    fn state(&self) -> &State {
        self.node.state()
    }

    fn into_state(self: Box<Self>) -> Option<State> {
        self.node.into_state()
    }
}

impl Disguise {
    fn hide_capabilities(self, message: &mut Arc<Message>) {
        if self.is_old
            && let Message::Handshake { hello } | Message::HandshakeAck { hello, .. } =
                Arc::make_mut(message)
        {
            hello.capabilities.0 &= !Capabilities::TIP_PONGS.0;
        }
    }

    fn boast(self, message: &mut Arc<Message>) {
        if self.is_liar
            && let Message::TipPong { height, .. } = Arc::make_mut(message)
        {
            *height += BOAST;
        }
    }
}

impl Tape {
    fn note_tip(&mut self, now: Time, node: &State) {
        let tip = node.ledger().tip();
        if self.tips.last().is_none_or(|(_, last)| last.id != tip.id) {
            self.tips.push((now, tip));
            self.balance = node
                .ledger()
                .state()
                .get(&node.id().account())
                .map_or(0, |account| account.balance);
        }
    }

    fn note_input(&mut self, now: Time, input: &Input) {
        let run = &mut self.run;
        match input {
            Input::Connected { connection, peer, .. } => {
                run.wires.insert(
                    *connection,
                    Wire { peer: *peer, opened: now, last_input: now, ..Wire::default() },
                );
                run.last_progress = now;
            }
            Input::Disconnected { connection, .. } => {
                run.closed_wires.extend(run.wires.remove(connection));
            }
            Input::ReceivedChunk { connection }
                if let Some(wire) = run.wires.get_mut(connection) =>
            {
                wire.last_input = now;
                run.last_progress = now;
            }
            Input::Shortened { connection, message }
                if let Some(wire) = run.wires.get_mut(connection) =>
            {
                let sent =
                    rumormill_node::proto::shortened(message).expect("the driver has shortened it");
                wire.bytes.1 += encoded_len(&sent) as u64;
                wire.bytes.1 -= encoded_len(message) as u64;
                wire.kind(&sent).1 += encoded_len(&sent) as u64;
                wire.kind(message).1 -= encoded_len(message) as u64;
            }
            Input::Unknown { connection, bytes, .. }
                if let Some(wire) = run.wires.get_mut(connection) =>
            {
                wire.count(now, *bytes)
            }
            Input::Received { connection, message, bytes }
                if let Some(wire) = run.wires.get_mut(connection) =>
            {
                wire.receive(now, message, *bytes);
                match &**message {
                    // A message in pieces counts once.
                    Message::Piece { piece } if piece.index > 0 => {}
                    Message::Piece { .. } => *run.kinds.entry("publish").or_default() += 1,
                    _ => *run.kinds.entry(kind_name(message)).or_default() += 1,
                }
                // A download from a new peer begins with its handshake, which a lossy link can
                // delay by seconds.
                if matches!(&**message, Message::Handshake { .. } | Message::HandshakeAck { .. }) {
                    run.last_progress = now;
                }

                for id in delivered_ids(input) {
                    self.deliveries.entry((id_prefix(&id), wire.peer)).or_default().push(now);
                }
                if let Message::Publish { data, .. } = &**message {
                    self.published.insert(data.to_vec());
                }
                if let Message::Piece { piece } = &**message {
                    let pieces = run.pieces.entry(piece.root).or_default();
                    pieces.entry(piece.index).or_insert((Arc::clone(piece), wire.peer));
                    if pieces.len() == piece_count(piece.size as usize) {
                        let (pieces, senders): (Vec<_>, _) = pieces.values().cloned().unzip();
                        self.piece_senders.entry(message_key(&pieces)).or_insert(senders);
                    }
                }
            }
            Input::Command(Command::SkewClock { millis }) => run.clock_skew_ms = *millis,
            _ => {}
        }
    }

    fn note_sent(&mut self, now: Time, to: &[ConnectionId], message: &Message, priority: Priority) {
        for connection in to {
            let Some(wire) = self.run.wires.get_mut(connection) else { continue };
            wire.bytes.1 += encoded_len(message) as u64;
            wire.messages.1 += 1;
            wire.kind(message).1 += encoded_len(message) as u64;
            // A probe for congestion waits behind payments, so it isn't the ping that users see.
            if let Message::Ping { nonce, .. } = message
                && priority == Priority::Critical
            {
                wire.ping = Some((*nonce, now));
            }
        }
    }

    fn note_conduct(&mut self, event: &Event) {
        match event {
            Event::Reputation { peer, delta, reason, .. } => {
                let (count, sum) = self
                    .run
                    .conduct
                    .entry(*peer)
                    .or_default()
                    .entry(reason.to_string())
                    .or_default();
                *count += 1;
                *sum += i64::from(*delta);
            }
            Event::Unbanned { peer } => {
                self.run.conduct.remove(peer);
            }
            _ => {}
        }
    }

    /// The tips that the node has had at some moment since `time`.
    pub(super) fn tips_since(&self, time: Time) -> impl Iterator<Item = &Tip> {
        let first = self.tips.partition_point(|(at, _)| *at < time).saturating_sub(1);
        self.tips[first..].iter().map(|(_, tip)| tip)
    }

    /// The number of new blocks that have arrived since `time`.
    pub(super) fn blocks_since(&self, time: Time) -> u64 {
        self.blocks.iter().rev().take_while(|at| **at >= time).count() as u64
    }
}

impl CurrentRun {
    /// Returns the open connections, and those that have ended.
    pub(super) fn all_wires(&self) -> impl Iterator<Item = &Wire> {
        self.wires.values().chain(&self.closed_wires)
    }
}

impl Wire {
    fn kind(&mut self, message: &Message) -> &mut (u64, u64) {
        self.kinds.entry(kind_name(message)).or_default()
    }

    fn count_part(&mut self, now: Time, bytes: usize) {
        self.bytes.0 += bytes as u64;
        self.parts.push((now, bytes as u64));
    }

    fn count(&mut self, now: Time, bytes: usize) {
        let earlier = self.unfinished.min(bytes);
        self.unfinished -= earlier;
        self.count_part(now, bytes - earlier);
        self.messages.0 += 1;
    }

    fn receive(&mut self, now: Time, message: &Message, bytes: usize) {
        self.count(now, bytes);
        self.last_input = now;
        self.arrivals.push(now);
        self.kind(message).0 += bytes as u64;
        match message {
            Message::Pong { nonce, .. } | Message::TipPong { nonce, .. } => {
                if let Some((_, sent)) = self.ping.take_if(|(expected, _)| expected == nonce) {
                    self.round_trip = Some((sent, now.since(sent)));
                }
            }
            Message::NewBlock { block } => self.announced = block.header.height,
            Message::CompactBlock { answer: false, header, .. } => self.announced = header.height,
            Message::Headers { answer: false, headers } if let Some(header) = headers.last() => {
                self.announced = header.height
            }
            _ => {}
        }
    }
}

/// Returns the start of the id of the message that has these pieces.
fn message_key(pieces: &[Arc<Piece>]) -> u64 {
    let Piece { origin, nonce, topic, kind, .. } = &*pieces[0];
    let mut hasher = Sha256::new().chain_update(origin.0).chain_update(nonce.to_le_bytes());
    for text in [topic, kind] {
        hasher.update((text.len() as u64).to_le_bytes());
        hasher.update(text);
    }
    for piece in pieces {
        hasher.update(&piece.data);
    }
    id_prefix(&hasher.finalize().into())
}

fn kind_name(message: &Message) -> &'static str {
    if matches!(message, Message::TipPong { .. }) { "pong" } else { message.kind().name() }
}

/// The blocks and transactions that an input brings.
fn delivered_ids(input: &Input) -> Vec<[u8; 32]> {
    if let Input::Received { message, .. } = input
        && let Message::Transactions { transactions } = &**message
    {
        return transactions.iter().map(|transaction| transaction.id().0).collect();
    }
    delivered_block(input).iter().map(|id| id.0).collect()
}

/// The block whose body an input may complete.
fn delivered_block(input: &Input) -> Option<BlockId> {
    let Input::Received { message, .. } = input else { return None };
    match &**message {
        Message::Block { block } | Message::NewBlock { block } => Some(block.id()),
        Message::CompactBlock { header, .. } => Some(header.id()),
        Message::BlockTransactions { id, .. } => Some(*id),
        _ => None,
    }
}
