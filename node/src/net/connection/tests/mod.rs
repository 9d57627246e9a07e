use super::super::inbox::{InboxReceiver, QueuedItem, inbox};
use super::super::limits::{INBOX_WEIGHT, MAX_RECORD_PLAIN, PENDING_GRACE, PENDING_INBOUND};
use super::super::pending_inbound::PendingInbound;
use super::super::secure::tests::noise_connection;
use super::*;
use crate::chain::{Block, ChainSpec, TxId};
use crate::net::limits::REPORTED_PART;
use crate::proto::Priority::{Critical, Low, Normal};
use crate::proto::limits::OUTBOX_BYTES;
use crate::proto::{Outbox, Priority};
use crate::wire::{
    ErrorCode, Hello, Message, MessageKind, WireError, block_payload, chunk_header, encode,
};
use tokio::io::DuplexStream;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

const MALFORMED: DisconnectReason = DisconnectReason::Misbehavior(Misbehavior::MalformedFrame);

impl Socket for DuplexStream {}

/// A running connection with what its node task holds.
struct Endpoint {
    handle: Arc<ConnectionHandle>,
    inbox: InboxReceiver,
    items: VecDeque<QueuedItem>,
    task: JoinHandle<()>,
}

impl Endpoint {
    fn start(
        stream: DuplexStream,
        channel: Channel,
        direction: Direction,
        pending_slot: Option<PendingSlot>,
    ) -> Self {
        Self::start_with(ConnectionHandle::default(), stream, channel, direction, pending_slot)
    }

    fn start_with(
        handle: ConnectionHandle,
        stream: DuplexStream,
        channel: Channel,
        direction: Direction,
        pending_slot: Option<PendingSlot>,
    ) -> Self {
        let (sender, inbox) = inbox();
        let handle = Arc::new(handle);
        let connection = Connection {
            id: ConnectionId(7),
            direction,
            channel,
            socket: stream,
            handle: Arc::clone(&handle),
            inbox: sender,
            pending_slot,
            timing: Timing::LAB,
            largest_block: block_payload(10_000),
        };
        Self { handle, inbox, items: VecDeque::new(), task: tokio::spawn(connection.run()) }
    }

    /// Completes the handshake, as the acknowledgment does.
    fn establish(&self) {
        self.handle.limits.on_sent(MessageKind::HandshakeAck);
    }

    fn request_blocks(&self, count: usize) {
        (0..count).for_each(|_| self.handle.limits.on_sent(MessageKind::GetBlock));
    }

    fn send(&self, message: &Message, priority: Priority) {
        self.handle.push(&encode(message), priority, Instant::now()).unwrap();
    }

    /// Receives the next input and releases its permit, as the node task does.
    async fn next(&mut self) -> Input {
        loop {
            if self.items.is_empty() {
                let mut received = Vec::new();
                self.inbox.recv_many(&mut received, 100).await;
                self.items.extend(received);
            }
            match self.items.pop_front().expect("the inbox is closed").item {
                Item::Input(input) => return input,
                Item::Backlog(_) => {}
                Item::Connected { .. } | Item::TransportMismatch { .. } | Item::Warning(_) => {
                    panic!("an unexpected item")
                }
            }
        }
    }

    async fn after_chunks(&mut self) -> Input {
        loop {
            match self.next().await {
                Input::ReceivedChunk { .. } => {}
                input => return input,
            }
        }
    }

    async fn message(&mut self) -> Arc<Message> {
        match self.after_chunks().await {
            Input::Received { message, .. } => message,
            other => panic!("not a message: {}", describe(&other)),
        }
    }

    async fn disconnected(&mut self) -> DisconnectReason {
        match self.next().await {
            Input::Disconnected { reason, .. } => reason,
            other => panic!("not the end: {}", describe(&other)),
        }
    }
}

fn describe(input: &Input) -> String {
    match input {
        Input::Received { message, .. } => format!("{message:?}"),
        Input::Malformed { error, .. } => format!("malformed: {error}"),
        Input::Unknown { code, bytes, .. } => format!("unknown {code:#x}, {bytes} bytes"),
        Input::Disconnected { reason, .. } => format!("disconnected: {reason}"),
        _ => "another input".to_owned(),
    }
}

/// The other end, which the test controls byte by byte.
struct Raw {
    stream: DuplexStream,
    channel: Channel,
    bytes: Vec<u8>,
    plain: BytesMut,
}

impl Raw {
    async fn write(&mut self, plain: &[u8]) -> io::Result<()> {
        for plain in plain.chunks(MAX_RECORD_PLAIN) {
            let mut out = BytesMut::new();
            self.channel.seal(plain, &mut out).unwrap();
            self.stream.write_all(&out).await?;
        }
        Ok(())
    }

    /// Reads until the connection closes, and returns the plaintext.
    async fn read_all(&mut self) -> Vec<u8> {
        let mut all = Vec::new();
        self.stream.read_to_end(&mut self.bytes).await.unwrap();
        let mut rest = &self.bytes[..];
        while let Some(length) = self.channel.next(rest).unwrap() {
            self.channel.open(&rest[..length], &mut self.plain).unwrap();
            all.extend_from_slice(&self.plain);
            rest = &rest[length..];
        }
        all
    }
}

async fn end_and_raw(capacity: usize, direction: Direction) -> (Endpoint, Raw) {
    let ((left, one), (right, two)) = noise_connection(capacity).await;
    let raw =
        Raw { stream: right, channel: two.channel, bytes: Vec::new(), plain: BytesMut::new() };
    (Endpoint::start(left, one.channel, direction, None), raw)
}

async fn two_ends(capacity: usize) -> (Endpoint, Endpoint) {
    let ((left, one), (right, two)) = noise_connection(capacity).await;
    let ends = (
        Endpoint::start(left, one.channel, Direction::Outbound, None),
        Endpoint::start(right, two.channel, Direction::Inbound, None),
    );
    ends.0.establish();
    ends.1.establish();
    ends
}

fn ping(nonce: u64) -> Message {
    Message::Ping { nonce, time: 0 }
}

fn block(transactions: usize) -> Message {
    let transfer = crate::chain::Transfer {
        chain: crate::chain::ChainId(1),
        from: Default::default(),
        to: Default::default(),
        amount: 1,
        fee: 1,
        nonce: 1,
    };
    let transaction =
        crate::chain::Transaction { transfer, signature: crate::chain::Signature([0; 64]) };
    let (genesis, _) = ChainSpec::lab().genesis();
    Message::Block {
        block: Arc::new(Block {
            header: genesis.header,
            transactions: vec![transaction; transactions],
        }),
    }
}

fn ack() -> Message {
    let hello = Hello {
        version_lowest: 1,
        version_highest: 1,
        chain: crate::chain::ChainId(1),
        genesis: Default::default(),
        node: Default::default(),
        agent: "a".to_owned(),
        port: 0,
        height: 0,
        work: 0,
        tip: Default::default(),
        capabilities: Default::default(),
        time: 0,
        nonce: 0,
    };
    Message::HandshakeAck { hello, version: 1, seen: [0; 16] }
}

#[tokio::test(start_paused = true)]
async fn messages_arrive_in_order_in_both_directions() {
    let (mut one, mut two) = two_ends(500).await;
    for nonce in 0..500 {
        one.send(&ping(nonce), Critical);
        two.send(&Message::Pong { nonce, time: 0 }, Critical);
    }
    for nonce in 0..500 {
        assert_eq!(*two.message().await, ping(nonce));
        assert_eq!(*one.message().await, Message::Pong { nonce, time: 0 });
    }
}

/// Both ends send more than the pipe holds before either has read.
#[tokio::test(start_paused = true)]
async fn simultaneous_senders_do_not_deadlock() {
    let (mut one, mut two) = two_ends(1_000).await;
    one.request_blocks(3);
    two.request_blocks(3);
    for _ in 0..3 {
        one.send(&block(6_000), Normal);
        two.send(&block(6_000), Normal);
    }
    for _ in 0..3 {
        assert!(*two.message().await == block(6_000));
        assert!(*one.message().await == block(6_000));
    }
}

#[tokio::test(start_paused = true)]
async fn frames_are_small_until_the_handshake_is_complete() {
    let ids = Message::Announce { ids: vec![TxId::default(); 100] };
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    raw.write(&encode(&ids)).await.unwrap();
    let Input::Malformed { error, .. } = end.next().await else { panic!("not rejected") };
    assert_eq!(error, WireError::TooLong { length: 3_208, max: 1_024 });
    // An acknowledgment from the side that dialed changes nothing.
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    raw.write(&encode(&ack())).await.unwrap();
    raw.write(&encode(&ids)).await.unwrap();
    end.message().await;
    assert!(matches!(end.next().await, Input::Malformed { .. }));
    // From the side that was dialed it completes the handshake.
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Outbound).await;
    raw.write(&encode(&ack())).await.unwrap();
    raw.write(&encode(&ids)).await.unwrap();
    end.message().await;
    assert_eq!(*end.message().await, ids);
    // On an inbound connection this node's acknowledgment does.
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    end.establish();
    raw.write(&encode(&ids)).await.unwrap();
    assert_eq!(*end.message().await, ids);
}

/// The deadline includes the transport's handshake, and a hello that never ends.
#[tokio::test(start_paused = true)]
async fn both_handshakes_share_one_deadline() {
    for sends in [false, true] {
        let began = Instant::now();
        let slot =
            Arc::new(PendingInbound::default()).add([127, 0, 0, 1].into(), Timing::LAB.handshake);
        sleep(Duration::from_secs(2)).await;
        let ((left, one), (right, two)) = noise_connection(10_000).await;
        let mut raw =
            Raw { stream: right, channel: two.channel, bytes: Vec::new(), plain: BytesMut::new() };
        let mut end = Endpoint::start(left, one.channel, Direction::Inbound, Some(slot));
        if sends {
            raw.write(&encode(&ack())[..100]).await.unwrap();
        }
        assert_eq!(end.disconnected().await, DisconnectReason::HandshakeTimeout);
        assert_eq!(began.elapsed(), Timing::LAB.handshake);
    }
    // There is no deadline once the handshake is complete.
    let slot =
        Arc::new(PendingInbound::default()).add([127, 0, 0, 1].into(), Timing::LAB.handshake);
    let ((left, one), (right, two)) = noise_connection(10_000).await;
    let mut raw =
        Raw { stream: right, channel: two.channel, bytes: Vec::new(), plain: BytesMut::new() };
    let mut end = Endpoint::start(left, one.channel, Direction::Inbound, Some(slot));
    end.establish();
    sleep(Duration::from_secs(100)).await;
    raw.write(&encode(&ping(1))).await.unwrap();
    assert_eq!(*end.message().await, ping(1));
}

#[tokio::test(start_paused = true)]
async fn pending_slot_is_freed_as_soon_as_the_handshake_is_complete() {
    let pending = Arc::new(PendingInbound::default());
    let mut slots: Vec<_> = (0..PENDING_INBOUND)
        .map(|_| pending.add([127, 0, 0, 1].into(), Timing::LAB.handshake))
        .collect();
    let ((left, one), _right) = noise_connection(10_000).await;
    let end = Endpoint::start(left, one.channel, Direction::Inbound, slots.pop());
    assert!(
        timeout(PENDING_GRACE / 2, pending.slot_available()).await.is_err(),
        "all slots are taken"
    );
    end.establish();
    end.send(&ack(), Critical);
    timeout(PENDING_GRACE / 4, pending.slot_available()).await.expect("a slot is free");
}

#[tokio::test(start_paused = true)]
async fn large_blocks_are_skipped_unless_requested() {
    let (mut end, mut raw) = end_and_raw(2 << 20, Direction::Inbound).await;
    end.establish();
    let is_skipped = |input: Input| {
        matches!(
            input,
            Input::Unknown { code: 0x23, bytes, .. } if bytes == encode(&block(10_000)).len()
        )
    };
    raw.write(&encode(&block(10_000))).await.unwrap();
    assert!(is_skipped(end.after_chunks().await));
    end.request_blocks(1);
    raw.write(&encode(&block(10_000))).await.unwrap();
    assert!(*end.message().await == block(10_000));
    raw.write(&encode(&block(10_000))).await.unwrap();
    assert!(is_skipped(end.after_chunks().await), "one request, one block");
    // Small blocks need no request.
    raw.write(&encode(&block(400))).await.unwrap();
    assert!(*end.message().await == block(400));
    end.request_blocks(1);
    raw.write(&encode(&block(10_001))).await.unwrap();
    let Input::Malformed { error, .. } = end.next().await else { panic!("not rejected") };
    assert_eq!(
        error,
        WireError::TooLong { length: block_payload(10_001), max: block_payload(10_000) }
    );
}

#[tokio::test(start_paused = true)]
async fn parts_of_a_record_are_reported_and_excused_ones_get_more_time() {
    for restarts_frame_timeouts in [false, true] {
        let (mut end, mut raw) = end_and_raw(1 << 20, Direction::Inbound).await;
        end.establish();
        let mut record = BytesMut::new();
        raw.channel.seal(&encode(&block(300)), &mut record).unwrap();

        // A part every second is far below the slowest acceptable rate.
        let mut reported = 0;
        let mut parts = record.chunks(REPORTED_PART);
        let last = loop {
            raw.stream.write_all(parts.next().unwrap()).await.unwrap();
            match end.next().await {
                Input::ReceivedChunk { .. } => reported += end.handle.take_arriving(),
                other => break other,
            }
            if restarts_frame_timeouts {
                end.handle.restart_frame_timeouts();
            }
            // Unlike a sleep, this notices the end of the connection.
            if let Ok(input) = tokio::time::timeout(Duration::from_secs(1), end.next()).await {
                break input;
            }
        };

        if restarts_frame_timeouts {
            assert!(matches!(last, Input::Received { .. }), "{}", describe(&last));
            assert!(
                (1..=REPORTED_PART).contains(&(record.len() - reported)),
                "{reported} of {}",
                record.len()
            );
        } else {
            assert!(
                matches!(last, Input::Disconnected { reason: DisconnectReason::FrameTimeout, .. }),
                "{}",
                describe(&last)
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn changed_record_ends_the_connection() {
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    raw.write(&encode(&ping(1))).await.unwrap();
    assert_eq!(*end.message().await, ping(1));
    let mut out = BytesMut::new();
    raw.channel.seal(&encode(&ping(2)), &mut out).unwrap();
    out[10] ^= 4;
    raw.stream.write_all(&out).await.unwrap();
    // A valid record follows, too late.
    let _ = raw.write(&encode(&ping(3))).await;
    assert!(matches!(end.disconnected().await, DisconnectReason::Encryption(_)));
}

#[tokio::test(start_paused = true)]
async fn slow_frame_times_out() {
    for sends in [false, true] {
        let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
        end.establish();
        let frame = encode(&Message::Announce { ids: vec![TxId::default(); 500] });
        let began = Instant::now();
        let attack = async {
            for byte in frame.iter() {
                if raw.write(&[*byte]).await.is_err() {
                    return;
                }
                sleep(if sends { Duration::from_secs(1) } else { Duration::from_secs(1_000) })
                    .await;
            }
        };
        let (reason, ()) = tokio::join!(end.disconnected(), attack);
        assert_eq!(reason, DisconnectReason::FrameTimeout);
        if sends {
            // Its 16,009 bytes add two seconds.
            assert_eq!(began.elapsed().as_secs() / 2, 12 / 2);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn slow_frame_in_chunks_times_out() {
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    end.establish();
    let frame = encode(&Message::Announce { ids: vec![TxId::default(); 500] });
    let began = Instant::now();
    let attack = async {
        for byte in frame.iter() {
            let chunk = [&chunk_header(Low, 1)[..], &[*byte]].concat();
            if raw.write(&chunk).await.is_err() {
                return;
            }
            sleep(Duration::from_secs(1)).await;
        }
    };
    let reason = async {
        loop {
            match end.next().await {
                Input::ReceivedChunk { .. } => {}
                Input::Disconnected { reason, .. } => return reason,
                other => panic!("{}", describe(&other)),
            }
        }
    };
    let (reason, ()) = tokio::join!(reason, attack);
    assert_eq!(reason, DisconnectReason::FrameTimeout);
    assert_eq!(began.elapsed().as_secs() / 2, 12 / 2);
}

#[tokio::test(start_paused = true)]
async fn idle_connection_stays_open() {
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    sleep(Duration::from_secs(1_000)).await;
    raw.write(&encode(&ping(1))).await.unwrap();
    assert_eq!(*end.message().await, ping(1));
    drop(raw);
    assert_eq!(end.disconnected().await, DisconnectReason::ClosedByPeer);
}

#[tokio::test(start_paused = true)]
async fn peer_that_never_reads_is_disconnected_with_bounded_memory() {
    let (mut end, raw) = end_and_raw(10_000, Direction::Inbound).await;
    let began = Instant::now();
    for _ in 0..3_000 {
        end.send(&Message::Announce { ids: vec![TxId::default(); 1_000] }, Low);
        tokio::task::yield_now().await;
        let outbox = end.handle.outbox();
        assert!(outbox.messages <= 1_000 && outbox.bytes <= OUTBOX_BYTES);
    }
    assert!(end.handle.outbox().dropped > 2_000);
    end.send(&ping(1), Critical);
    assert_eq!(end.disconnected().await, DisconnectReason::NotReading);
    assert_eq!(began.elapsed().as_secs(), Timing::LAB.stalled.as_secs());
    drop(raw);
}

/// The peer reads a byte now and then.
#[tokio::test(start_paused = true)]
async fn peer_that_reads_too_slowly_is_disconnected() {
    let (mut end, mut raw) = end_and_raw(1_000, Direction::Inbound).await;
    end.send(&block(6_000), Normal);
    sleep(Duration::from_millis(1)).await;
    end.send(&ping(1), Critical);
    let began = Instant::now();
    let reading = async {
        let mut byte = [0];
        while raw.stream.read(&mut byte).await.is_ok_and(|count| count > 0) {
            sleep(Duration::from_millis(900)).await;
        }
    };
    let reason = tokio::select! {
        reason = end.disconnected() => reason,
        () = reading => unreachable!(),
    };
    assert_eq!(reason, DisconnectReason::ReadsTooSlowly);
    assert_eq!(began.elapsed().as_secs(), Timing::LAB.stalled.as_secs());
}

/// The largest block of the lab chain and then a ping, over lines of different speeds.
#[tokio::test(start_paused = true)]
async fn peer_may_read_a_large_block_at_the_minimum_rate() {
    for (rate, stays) in [(MIN_RATE * 4, true), (MIN_RATE * 5 / 4, true), (MIN_RATE / 2, false)] {
        let (mut end, mut raw) = end_and_raw(1_000, Direction::Inbound).await;
        let block = block(10_000);
        end.send(&block, Normal);
        sleep(Duration::from_millis(1)).await;
        end.send(&ping(1), Critical);
        let began = Instant::now();
        let bytes = encode(&block).len() + encode(&ping(1)).len();
        let reading = async {
            // Each second, as much as the line carries.
            let mut second = vec![0; rate as usize];
            let mut got = 0;
            while got < bytes && raw.stream.read_exact(&mut second).await.is_ok() {
                got += second.len();
                sleep(Duration::from_secs(1)).await;
            }
            // Less than the line carries in a second is left.
            raw.stream.read_to_end(&mut raw.bytes).await
        };
        tokio::select! {
            reason = end.disconnected() => {
                assert!(!stays && reason == DisconnectReason::ReadsTooSlowly, "{rate}: {reason}");
                // What the peer read extends its time, at the minimum rate.
                let most = Timing::LAB.stalled * 2 + Duration::from_secs(1);
                assert!(began.elapsed() > Timing::LAB.stalled, "{:?}", began.elapsed());
                assert!(began.elapsed() <= most, "{:?}", began.elapsed());
            }
            _ = reading => unreachable!("the connection stays open until it is disconnected"),
            () = sleep(Duration::from_secs(bytes as u64 / rate + 60)) => {
                assert!(stays && end.handle.outbox().messages == 0, "{rate}");
                assert!(
                    began.elapsed() > Timing::LAB.stalled * 2,
                    "the block is too small for this test"
                );
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn graceful_close_sends_queued_messages() {
    let (mut end, mut raw) = end_and_raw(1_000, Direction::Inbound).await;
    let mut expected = Vec::new();
    for nonce in 0..100 {
        end.send(&ping(nonce), Critical);
        expected.extend_from_slice(&encode(&ping(nonce)));
    }
    end.handle.close(CloseReason::Graceful(DisconnectReason::UserRequest));
    assert_eq!(raw.read_all().await, expected);
    drop(raw);
    assert_eq!(end.disconnected().await, DisconnectReason::UserRequest);
}

#[tokio::test(start_paused = true)]
async fn graceful_close_takes_at_most_a_second() {
    let (mut end, raw) = end_and_raw(1_000, Direction::Inbound).await;
    end.send(&block(1_000), Normal);
    let began = Instant::now();
    end.handle.close(CloseReason::Graceful(DisconnectReason::UserRequest));
    assert_eq!(end.disconnected().await, DisconnectReason::UserRequest);
    assert_eq!(began.elapsed().as_millis().div_euclid(10), FLUSH_TIMEOUT.as_millis() / 10);
    drop(raw);
}

#[tokio::test(start_paused = true)]
async fn abrupt_close_is_immediate_and_reported_once() {
    let (mut end, raw) = end_and_raw(1_000, Direction::Inbound).await;
    end.send(&block(1_000), Normal);
    end.handle.close(CloseReason::Graceful(DisconnectReason::Idle));
    end.handle.close(CloseReason::Abrupt(DisconnectReason::OutboxFull));
    assert_eq!(end.disconnected().await, DisconnectReason::OutboxFull);
    let mut more = Vec::new();
    assert_eq!(end.inbox.recv_many(&mut more, 10).await, 0);
    drop(raw);
}

#[tokio::test(start_paused = true)]
async fn aborted_task_reports_the_end() {
    let (mut end, _raw) = end_and_raw(1_000, Direction::Inbound).await;
    tokio::task::yield_now().await;
    end.task.abort();
    assert_eq!(end.disconnected().await, DisconnectReason::Aborted);
}

/// The node reads no more, but can still send an error before it closes.
#[tokio::test(start_paused = true)]
async fn malformed_frame_is_answered() {
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    let mut bytes = encode(&ping(1)).to_vec();
    bytes.splice(0..4, 18u32.to_le_bytes());
    bytes.push(0);
    raw.write(&bytes).await.unwrap();
    raw.write(&encode(&ping(2))).await.unwrap();
    assert!(matches!(end.next().await, Input::Malformed { error: WireError::TooLong { .. }, .. }));
    let error = Message::Error { code: ErrorCode::BadMessage, text: "no".to_owned() };
    end.send(&error, Critical);
    end.handle.close(CloseReason::Graceful(MALFORMED));
    assert_eq!(raw.read_all().await, encode(&error));
    drop(raw);
    assert_eq!(end.disconnected().await, MALFORMED);

    // If the state machine does not close the connection, its task does.
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    raw.write(&[0; 4]).await.unwrap();
    assert!(matches!(end.next().await, Input::Malformed { error: WireError::Empty, .. }));
    assert_eq!(end.disconnected().await, MALFORMED);
}

#[tokio::test(start_paused = true)]
async fn unknown_message_is_reported_and_skipped() {
    let (mut end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    raw.write(&[4, 0, 0, 0, 0xee, 1, 2, 3]).await.unwrap();
    raw.write(&encode(&ping(1))).await.unwrap();
    assert!(matches!(end.next().await, Input::Unknown { code: 0xee, bytes: 8, .. }));
    assert_eq!(*end.message().await, ping(1));
}

/// The connections of a node that handles no input stop reading, but still send. Nothing is lost.
#[tokio::test(start_paused = true)]
async fn busy_node_stops_reading_and_still_sends() {
    let (mut one, mut two) = two_ends(1_000).await;
    // More than the inbox holds.
    let total = INBOX_WEIGHT / (6_000 * 156) + 10;
    two.request_blocks(total);
    for _ in 0..7 {
        one.send(&block(6_000), Normal);
    }
    let mut sent = 7;
    let mut received = 0;
    while sent < total {
        sleep(Duration::from_millis(50)).await;
        if one.handle.outbox().messages < 7 {
            one.send(&block(6_000), Normal);
            sent += 1;
        } else {
            break;
        }
    }
    assert!(sent < total, "all {sent} were accepted");
    two.send(&ping(9), Critical);
    assert_eq!(*one.message().await, ping(9));
    sleep(Duration::from_millis(100)).await;
    while received < sent {
        assert!(*two.message().await == block(6_000));
        received += 1;
    }
}

#[test]
fn idle_connection_takes_little_memory() {
    // Without buffers, which are allocated when they are needed.
    assert!(size_of::<Task<DuplexStream>>() < 1_500);
    assert!(size_of::<Outbox<()>>() < 300);
}

mod close;
mod conditions;
mod priorities;
