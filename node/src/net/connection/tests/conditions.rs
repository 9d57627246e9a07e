//! Connections under link conditions, pauses and slow writes, in virtual time.

use super::super::super::pause_control::{PauseControl, RunMode};
use super::*;
use crate::link::{LinkConditions, MILLION, Packets};
use crate::net::connection_handle::Uplink;
use crate::net::limits::{RECORD_HEADER, RECORD_TAG};
use crate::proto::Bandwidth;
use crate::wire::Capabilities;
use std::assert_matches;
use tokio::time::timeout;

const MS: Duration = Duration::from_millis(1);

fn slow(latency: u64) -> LinkConditions {
    LinkConditions { latency: Duration::from_millis(latency), ..Default::default() }
}

fn cut() -> LinkConditions {
    LinkConditions { cut: true, ..Default::default() }
}

/// Returns two ends. The conditions apply to what the first one sends.
async fn conditioned(conditions: LinkConditions) -> (Endpoint, Endpoint) {
    let (one, two) = two_ends(1 << 20).await;
    one.handle.set_conditions(conditions);
    (one, two)
}

fn announcement(ids: usize) -> Message {
    Message::Announce { ids: vec![TxId::default(); ids] }
}

#[tokio::test(start_paused = true)]
async fn latency_applies_to_one_direction() {
    let (mut one, mut two) = conditioned(slow(50)).await;
    let began = Instant::now();
    one.send(&ping(1), Critical);
    two.send(&ping(2), Critical);
    assert_eq!(*one.message().await, ping(2));
    assert!(began.elapsed() <= MS);
    assert_eq!(*two.message().await, ping(1));
    assert!((50..=51).contains(&began.elapsed().as_millis()), "{:?}", began.elapsed());
    // Delays do not add up.
    one.send(&ping(3), Critical);
    assert_eq!(*two.message().await, ping(3));
    assert!((100..=102).contains(&began.elapsed().as_millis()), "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn ping_is_sent_between_the_chunks_of_a_block() {
    let (one, mut two) =
        conditioned(LinkConditions { bandwidth: Some(1_000_000), ..Default::default() }).await;
    let block = block(5_000);
    for (capabilities, first) in
        [(Capabilities::default(), &block), (Capabilities::CHUNKS, &ping(1))]
    {
        one.handle.set_capabilities(capabilities);
        two.request_blocks(1);
        one.send(&block, Normal);
        sleep(10 * MS).await;
        let began = Instant::now();
        one.send(&ping(1), Critical);
        let received = [two.message().await, two.message().await];
        assert_eq!(received.iter().filter(|message| ***message == block).count(), 1);
        assert!(*received[0] == *first);
        assert!((700..900).contains(&began.elapsed().as_millis()), "{:?}", began.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn limited_bandwidth_applies_to_all_peers_together() {
    let uplink = Arc::new(Uplink::new(Bandwidth { peer: Some(600_000), total: Some(1_000_000) }));
    let mut receivers = Vec::new();
    for seed in 0..2 {
        let ((left, one), (right, two)) = noise_connection(1 << 20).await;
        let handle = ConnectionHandle::new(
            Arc::default(),
            Arc::clone(&uplink),
            LinkConditions::default(),
            seed,
        );
        let one = Endpoint::start_with(handle, left, one.channel, Direction::Outbound, None);
        let two = Endpoint::start(right, two.channel, Direction::Inbound, None);
        one.establish();
        two.establish();
        two.request_blocks(2);
        one.handle.set_capabilities(Capabilities::CHUNKS);
        receivers.push((one, two));
    }
    let block = block(5_000);
    let bytes = encode(&block).len() as f64;
    let began = Instant::now();
    receivers[0].0.send(&block, Normal);
    receivers[0].1.message().await;
    let rate = bytes / began.elapsed().as_secs_f64();
    assert!((540_000.0..=600_000.0).contains(&rate), "{rate} bytes per second to one peer");
    let began = Instant::now();
    for (one, _) in &receivers {
        one.send(&block, Normal);
    }
    for (_, two) in &mut receivers {
        two.message().await;
    }
    let rate = 2.0 * bytes / began.elapsed().as_secs_f64();
    assert!((900_000.0..=1_000_000.0).contains(&rate), "{rate} bytes per second to both peers");
}

#[tokio::test(start_paused = true)]
async fn bandwidth_is_exact_with_small_and_large_frames() {
    for (message, count) in [(ping(1), 1_000u64), (announcement(300), 20)] {
        let frame = encode(&message).len() as u64;
        let rate = frame * count / 2;
        let (one, mut two) =
            conditioned(LinkConditions { bandwidth: Some(rate), ..Default::default() }).await;
        let began = Instant::now();
        for _ in 0..count {
            one.send(&message, Normal);
        }
        for _ in 0..count {
            assert_eq!(*two.message().await, message);
        }
        let took = began.elapsed().as_millis();
        assert!((1_990..2_010).contains(&took), "{count} frames of {frame} bytes: {took} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn urgent_messages_overtake_what_waits_for_bandwidth() {
    let frame = encode(&announcement(300)).len() as u64;
    let (one, mut two) =
        conditioned(LinkConditions { bandwidth: Some(frame), ..Default::default() }).await;
    for _ in 0..10 {
        one.send(&announcement(300), Low);
    }
    sleep(500 * MS).await;
    assert_eq!(one.handle.outbox().messages, 9, "one is in transit");
    one.send(&ping(1), Critical);
    assert_eq!(*two.message().await, announcement(300));
    assert_eq!(*two.message().await, ping(1));
    for _ in 0..9 {
        assert_eq!(*two.message().await, announcement(300));
    }
}

#[tokio::test(start_paused = true)]
async fn cut_link_delivers_nothing_until_it_is_restored() {
    let (mut one, mut two) = conditioned(slow(20)).await;
    one.send(&ping(0), Critical);
    sleep(MS).await;
    // Cut while the first message is in transit.
    one.handle.set_conditions(cut());
    for nonce in 1..5 {
        one.send(&ping(nonce), Critical);
    }
    two.send(&ping(100), Critical);
    assert_eq!(*one.message().await, ping(100), "the other direction is not cut");
    assert!(timeout(Duration::from_secs(60), two.next()).await.is_err());
    assert_eq!(one.handle.outbox().messages, 4);
    one.handle.set_conditions(LinkConditions::default());
    let restored = Instant::now();
    for nonce in 0..5 {
        assert_eq!(*two.message().await, ping(nonce));
    }
    assert!(restored.elapsed() <= 2 * MS);
}

/// The urgent messages fill more than one write and have waited for a minute, but not because of
/// the peer.
#[tokio::test(start_paused = true)]
async fn time_of_a_cut_link_does_not_count_against_the_peer() {
    let (one, mut two) = conditioned(cut()).await;
    two.request_blocks(3);
    for _ in 0..3 {
        one.send(&block(6_000), Priority::High);
    }
    sleep(Duration::from_secs(60)).await;
    one.handle.set_conditions(LinkConditions::default());
    for _ in 0..3 {
        assert!(*two.message().await == block(6_000));
    }
}

/// The socket's buffer is full when the link is cut.
#[tokio::test(start_paused = true)]
async fn peer_that_does_not_read_is_disconnected_after_a_cut_link_is_restored() {
    let (mut end, raw) = end_and_raw(1_000, Direction::Inbound).await;
    end.send(&block(100), Normal);
    sleep(MS).await;
    end.handle.set_conditions(cut());
    assert!(timeout(Duration::from_secs(100), end.next()).await.is_err());
    end.handle.set_conditions(LinkConditions::default());
    let restored = Instant::now();
    assert_eq!(end.disconnected().await, DisconnectReason::NotReading);
    assert_eq!(restored.elapsed().as_secs(), Timing::LAB.stalled.as_secs());
    drop(raw);
}

#[tokio::test(start_paused = true)]
async fn lost_packets_delay_messages() {
    let (one, mut two) = conditioned(LinkConditions { loss: 300_000, ..slow(10) }).await;
    let mut retransmitted = 0;
    for nonce in 0..100 {
        let began = Instant::now();
        one.send(&ping(nonce), Critical);
        assert_eq!(*two.message().await, ping(nonce));
        let took = began.elapsed().as_millis();
        // With or without a retransmission timeout.
        assert!((10..=11).contains(&took) || took >= 210, "{took} ms");
        retransmitted += u32::from(took >= 210);
    }
    assert!((15..50).contains(&retransmitted), "{retransmitted} of 100 at 30 %");
}

#[tokio::test(start_paused = true)]
async fn measured_loss_matches_the_conditions() {
    let (one, mut two) = conditioned(LinkConditions { loss: 200_000, ..slow(10) }).await;
    let (large, count) = (block(100), 200);
    let packets = (encode(&large).len() as u64).div_ceil(1_448);
    for _ in 0..count {
        one.send(&large, Normal);
        assert_eq!(*two.message().await, large);
    }
    let counted = one.handle.packets();
    assert_eq!(counted.sent, packets * count + counted.lost);
    let measured = counted.lost * u64::from(MILLION) / counted.sent;
    assert!((180_000..220_000).contains(&measured), "{counted:?} at 20 %");
    // A clear link changes no counts. The other direction was always clear.
    one.handle.set_conditions(LinkConditions::default());
    one.send(&large, Normal);
    two.send(&large, Normal);
    assert_eq!((two.message().await, one.handle.packets()), (Arc::new(large), counted));
    assert_eq!(two.handle.packets(), Packets::default());
}

#[tokio::test(start_paused = true)]
async fn messages_stay_in_order_under_all_conditions() {
    let conditions = LinkConditions {
        jitter: 40 * MS,
        loss: 50_000,
        reorder: 100_000,
        duplicate: 100_000,
        ..slow(10)
    };
    let (one, mut two) = conditioned(conditions).await;
    let sending = async {
        for nonce in 0..500 {
            one.send(&ping(nonce), Critical);
            sleep(3 * MS).await;
        }
    };
    let receiving = async {
        for nonce in 0..500 {
            assert_eq!(*two.message().await, ping(nonce));
        }
    };
    tokio::join!(sending, receiving);
}

#[tokio::test(start_paused = true)]
async fn corrupted_record_ends_the_connection() {
    let (mut one, mut two) = conditioned(slow(1)).await;
    one.send(&ping(1), Critical);
    assert_eq!(*two.message().await, ping(1));
    one.handle.set_conditions(LinkConditions { corrupt: MILLION, ..slow(1) });
    one.send(&ping(2), Critical);
    assert_matches!(two.disconnected().await, DisconnectReason::Encryption(_));
    one.disconnected().await;
}

#[tokio::test(start_paused = true)]
async fn conditions_change_on_an_open_connection() {
    let (one, mut two) = conditioned(slow(1_000)).await;
    let began = Instant::now();
    one.send(&ping(1), Critical);
    sleep(500 * MS).await;
    one.handle.set_conditions(LinkConditions::default());
    one.send(&ping(2), Critical);
    // The first message keeps its delay, and the second does not overtake it.
    assert_eq!(*two.message().await, ping(1));
    assert!((1_000..=1_002).contains(&began.elapsed().as_millis()));
    assert_eq!(*two.message().await, ping(2));
    assert!(began.elapsed().as_millis() <= 1_003);
    one.send(&ping(3), Critical);
    assert_eq!(*two.message().await, ping(3));
    assert!(began.elapsed().as_millis() <= 1_004);
    one.handle.set_conditions(slow(70));
    let began = Instant::now();
    one.send(&ping(4), Critical);
    assert_eq!(*two.message().await, ping(4));
    assert!((70..=71).contains(&began.elapsed().as_millis()));
}

#[tokio::test(start_paused = true)]
async fn graceful_close_waits_for_messages_in_transit() {
    let (mut one, mut two) = conditioned(slow(200)).await;
    one.send(&ping(1), Critical);
    one.send(&block(50), Priority::High);
    one.handle.close(CloseReason::Graceful(DisconnectReason::UserRequest));
    assert_eq!(*two.message().await, ping(1));
    assert!(*two.message().await == block(50));
    assert_eq!(two.disconnected().await, DisconnectReason::ClosedByPeer);
    assert_eq!(one.disconnected().await, DisconnectReason::UserRequest);
    // Over a cut link it waits for its timeout.
    let (mut one, mut two) = conditioned(cut()).await;
    let began = Instant::now();
    one.send(&ping(1), Critical);
    one.handle.close(CloseReason::Graceful(DisconnectReason::UserRequest));
    assert_eq!(one.disconnected().await, DisconnectReason::UserRequest);
    assert_eq!(began.elapsed().as_millis().div_euclid(10), FLUSH_TIMEOUT.as_millis() / 10);
    assert_eq!(two.disconnected().await, DisconnectReason::ClosedByPeer);
}

#[tokio::test(start_paused = true)]
async fn paused_node_neither_reads_nor_writes() {
    let (mut end, mut raw) = end_and_raw(1_000, Direction::Inbound).await;
    end.establish();
    // Half a frame has arrived, and the node sends more than the pipe holds.
    let frame = encode(&announcement(10));
    raw.write(&frame[..100]).await.unwrap();
    end.send(&block(50), Normal);
    sleep(MS).await;
    end.handle.pause.set(RunMode::Paused);
    let mut taken = vec![0; 1_000];
    raw.stream.read_exact(&mut taken).await.unwrap();
    raw.bytes.extend(taken);
    // The peer can only fill the pipe.
    let mut late = BytesMut::new();
    raw.channel.seal(&frame[100..], &mut late).unwrap();
    raw.stream.write_all(&late).await.unwrap();
    assert!(
        timeout(Duration::from_secs(100), raw.stream.write_all(&[0; 1_000])).await.is_err(),
        "it still reads"
    );
    assert!(
        timeout(Duration::from_secs(100), raw.stream.read(&mut [0; 1])).await.is_err(),
        "it still writes"
    );
    assert!(timeout(MS, end.next()).await.is_err(), "it still passes on input");
    end.handle.pause.set(RunMode::Running);
    assert_eq!(*end.message().await, announcement(10));
    let mut rest = [0; 1];
    raw.stream.read_exact(&mut rest).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn pause_extends_the_handshake_deadline() {
    let second = Duration::from_secs(1);
    let pause = Arc::<PauseControl>::default();
    let began = Instant::now();
    let slot = Arc::new(PendingInbound::new(Arc::clone(&pause))).add([127, 0, 0, 1].into(), second);
    let ((left, one), _raw) = noise_connection(1_000).await;
    let handle =
        ConnectionHandle::new(Arc::clone(&pause), Arc::default(), LinkConditions::default(), 1);
    let mut end = Endpoint::start_with(handle, left, one.channel, Direction::Inbound, Some(slot));
    sleep(second / 2).await;
    pause.set(RunMode::Paused);
    sleep(second * 100).await;
    pause.set(RunMode::Running);
    assert_eq!(end.disconnected().await, DisconnectReason::HandshakeTimeout);
    assert_eq!(began.elapsed(), second * 101);
}

#[tokio::test(start_paused = true)]
async fn node_with_slow_writes_is_disconnected() {
    let (mut one, mut two) = two_ends(10_000).await;
    one.send(&ping(1), Critical);
    assert_eq!(*two.message().await, ping(1));
    one.handle.pause.set_slow_writes(true);
    let began = Instant::now();
    one.send(&block(10), Normal);
    assert_eq!(two.disconnected().await, DisconnectReason::FrameTimeout);
    assert!((10..20).contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
    one.disconnected().await;
}

#[tokio::test(start_paused = true)]
async fn slow_writes_send_one_byte_per_second() {
    let (end, mut raw) = end_and_raw(10_000, Direction::Inbound).await;
    end.establish();
    end.handle.pause.set_slow_writes(true);
    end.send(&ping(1), Critical);
    let mut record = Vec::new();
    for second in 0..30 {
        sleep(Duration::from_secs(u64::from(second > 0))).await;
        let mut bytes = [0; 100];
        let count = raw.stream.read(&mut bytes).await.unwrap();
        assert_eq!(count, 1);
        record.push(bytes[0]);
    }
    end.handle.pause.set_slow_writes(false);
    let whole = RECORD_HEADER + encode(&ping(1)).len() + RECORD_TAG;
    let mut rest = vec![0; whole - record.len()];
    raw.stream.read_exact(&mut rest).await.unwrap();
    record.extend(rest);
    raw.channel.open(&record, &mut raw.plain).unwrap();
    assert_eq!(raw.plain, encode(&ping(1)));
}
