use super::*;
use crate::state::model::{SequenceEntry, Snapshot};
use rumormill_node::capture::limits::FRAME_START;
use rumormill_node::chain::{Block, ChainSpec, Header, NodeId};
use rumormill_node::wire::{ErrorCode, Message, encode};

/// Writes a conversation, one entry after the other.
#[derive(Default)]
struct Script {
    entries: Vec<Entry>,
    frames: u64,
    millis: u64,
}

impl Script {
    fn add(&mut self, content: Content) -> &mut Self {
        let number = self.entries.len() as u64 + 1;
        self.entries.push(Entry {
            number,
            at: Time::from_millis(self.millis),
            connection: ConnectionId(1),
            peer: NodeId::default(),
            content,
        });
        self
    }

    fn frame(&mut self, is_sent: bool, message: &Message) -> &mut Self {
        let bytes = encode(message);
        let start = bytes[..bytes.len().min(FRAME_START)].into();
        let frame = FrameSample {
            index: self.frames,
            is_sent,
            size: bytes.len() as u32,
            compressed: None,
            is_chunked: false,
            start,
        };
        self.frames += 1;
        self.add(Content::Frame(frame))
    }

    fn note(&mut self, note: Note) -> &mut Self {
        self.add(Content::Note(Box::new(note)))
    }

    fn conversation(&self) -> Conversation {
        let mut conversation = Conversation::default();
        conversation.extend(&self.entries, |at| at.since(Time(0)));
        conversation
    }

    fn rows_with(&self, filter: &ConversationFilter) -> Vec<String> {
        let conversation = self.conversation();
        let snapshot = Snapshot::default();
        let sequence = conversation.sequence(
            &Glossary::new(&conversation, &snapshot),
            ["a", "b"].map(str::to_owned),
            filter,
        );
        let text = |entry: &SequenceEntry| match entry.message() {
            Some(message) => format!(
                "{} {}*{} {}",
                message.from,
                message.kind,
                message.frames.len(),
                message.data
            ),
            None => entry.label().0,
        };
        sequence.rows.iter().map(|row| text(&row.entry).trim_end().to_owned()).collect()
    }

    fn rows(&self) -> Vec<String> {
        self.rows_with(&ConversationFilter {
            hidden_kinds: ["ping", "pong"].map(str::to_owned).into(),
            ..Default::default()
        })
    }
}

fn header(height: u64) -> Header {
    Header { height, ..ChainSpec::lab().genesis().0.header }
}

fn get_block(height: u64) -> Message {
    Message::GetBlock { id: header(height).id() }
}

fn block(height: u64) -> Message {
    Message::Block { block: Arc::new(Block { header: header(height), transactions: Vec::new() }) }
}

const PING: Message = Message::Ping { nonce: 1, time: 2 };

#[test]
fn download_is_folded_into_a_few_rows() {
    let mut script = Script::default();
    script
        .frame(false, &Message::Headers { answer: true, headers: (1..=19).map(header).collect() });
    for height in 1..=19 {
        script
            .frame(true, &get_block(height))
            .frame(false, &PING)
            .frame(false, &block(height))
            .note(Note::Valid { height });
        script.frame(true, &Message::BlockAccepted { id: header(height).id(), height });
    }
    let expected = [
        "b headers*1 blocks 1 to 19",
        "a get-block*19 blocks 1 to 19",
        "b block*19 blocks 1 to 19",
        "blocks 1 to 19 are valid",
        "a block-accepted*19 blocks 1 to 19",
    ];
    assert_eq!(script.rows(), expected);

    assert_eq!(
        script.rows_with(&ConversationFilter { unfolds_all: true, ..Default::default() }).len(),
        script.entries.len()
    );
    let one_run = ConversationFilter {
        unfolded: [2].into(),
        hidden_kinds: ["ping".to_owned()].into(),
        unfolds_all: false,
    };
    assert_eq!(
        script.rows_with(&one_run)[1..3],
        ["a get-block*1 block 1", "a get-block*1 block 2"]
    );
}

#[test]
fn folding_never_shows_an_answer_before_its_request() {
    let mut script = Script::default();
    script
        .frame(false, &block(1))
        .frame(true, &get_block(2))
        .frame(false, &block(2))
        .frame(false, &block(4));
    assert_eq!(
        script.rows(),
        [
            "b block*1 block 1, no transactions",
            "a get-block*1 block 2",
            "b block*2 some of blocks 2 to 4"
        ]
    );
}

#[test]
fn announcements_and_rival_blocks_can_be_told_apart() {
    let rival = Header { time: 1, ..header(1) };
    let mut script = Script::default();
    script.frame(false, &Message::Headers { answer: false, headers: vec![header(2)] });
    script
        .frame(true, &Message::Headers { answer: true, headers: vec![rival] })
        .frame(false, &block(1));

    let expected = [
        "b headers*1 block 2, unasked".to_owned(),
        format!("a headers*1 block 1 ({})", rival.id().short()),
        format!("b block*1 block 1 ({}), no transactions", header(1).id().short()),
    ];
    assert_eq!(script.rows(), expected);
}

#[test]
fn pause_ends_a_run() {
    let mut script = Script::default();
    for millis in [0, 999, 1_999] {
        script.millis = millis;
        script.frame(true, &Message::GetPeers);
    }
    assert_eq!(script.rows(), ["a get-peers*2", "a get-peers*1"]);
}

#[test]
fn gaps_are_marked_and_evidence_is_never_hidden() {
    let mut script = Script::default();
    script.note(Note::Joined).frame(true, &Message::GetPeers);
    script.frames += 2_310;
    script.millis = 840_000;
    script.note(Note::Mined { height: 213 }).frame(false, &PING).frame(false, &PING);
    script.note(Note::Penalized { points: 550, reason: "spam".to_owned() });
    let expected = [
        "the start of this connection was not captured",
        "a get-peers*1",
        "2,310 messages not kept",
        "mined block 213",
        "b ping*1",
        "penalty of 5.5: spam",
    ];
    assert_eq!(script.rows(), expected);
}

#[test]
fn text_from_a_peer_stays_text() {
    let mut script = Script::default();
    let text = "\u{1b}[2J\n\u{202e}".to_owned();
    script
        .frame(false, &Message::Error { code: ErrorCode::BadMessage, text: text.clone() })
        .note(Note::Closed { reason: text });

    let conversation = script.conversation();
    let snapshot = Snapshot::default();
    let fields = Glossary::new(&conversation, &snapshot).fields(&conversation.lines[0]);
    let mut texts = script.rows();
    texts.push(fields.last().unwrap().value.clone());
    assert!(texts.iter().all(|text| text.contains("\u{fffd}[2J\u{fffd}\u{fffd}")), "{texts:?}");
}

#[test]
fn dashboard_keeps_the_start_and_the_end_of_a_long_conversation() {
    let mut script = Script::default();
    script.note(Note::Joined);
    while script.entries.len() <= CONVERSATION_LINES {
        script.frame(false, &PING);
    }

    let mut conversation = script.conversation();
    conversation.extend(&script.entries, |_| Duration::ZERO);
    conversation.trim();
    assert_eq!(conversation.lines.len(), CONVERSATION_LINES);
    let gaps = conversation.with_gaps().enumerate().filter(|(_, (_, missing))| *missing > Some(0));
    assert_eq!(
        gaps.map(|(position, (_, missing))| (position, missing)).collect::<Vec<_>>(),
        [(FIRST_ENTRIES, Some(1))]
    );
}
