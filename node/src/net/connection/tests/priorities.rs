//! How the priorities of several connections share the uplink, in virtual time.

use super::*;
use crate::link::LinkConditions;
use crate::net::connection_handle::Uplink;
use crate::net::limits::TURN_DELAY;
use crate::proto::Bandwidth;
use crate::wire::{Capabilities, encoded_len};

/// 1 Mbit/s.
const RATE: u64 = 125_000;

struct Link {
    sender: Endpoint,
    receiver: Endpoint,
}

impl Link {
    async fn new(uplink: &Arc<Uplink>) -> Self {
        let ((left, one), (right, two)) = noise_connection(1 << 20).await;
        let handle =
            ConnectionHandle::new(Arc::default(), Arc::clone(uplink), LinkConditions::default(), 0);
        handle.set_capabilities(Capabilities::CHUNKS);

        let sender = Endpoint::start_with(handle, left, one.channel, Direction::Outbound, None);
        let receiver = Endpoint::start(right, two.channel, Direction::Inbound, None);
        sender.establish();
        receiver.establish();
        Self { sender, receiver }
    }

    /// Queues `count` messages with this many ids each.
    fn send(&self, priority: Priority, ids: usize, count: usize) {
        let frame = encode(&Message::Announce { ids: vec![TxId([7; 32]); ids] });
        for _ in 0..count {
            self.sender.handle.push(&frame, priority, Instant::now()).unwrap();
        }
    }

    /// The bytes per second that arrive from now on, over this time. Panics if the connection ends.
    async fn rate(&mut self, time: Duration) -> f64 {
        let end = Instant::now() + time;
        let mut bytes = 0;
        while let Ok(message) = tokio::time::timeout_at(end, self.receiver.message()).await {
            bytes += encoded_len(&message);
        }
        bytes as f64 / time.as_secs_f64()
    }
}

fn uplink(rate: u64) -> Arc<Uplink> {
    Arc::new(Uplink::new(Bandwidth { peer: None, total: Some(rate) }))
}

#[tokio::test(start_paused = true)]
async fn low_priority_gets_its_share_of_the_uplink() {
    for (rate, low_ids, millis) in
        [(RATE, 10, 10_000), (RATE, 1_000, 20_000), (80 * RATE, 200, 400)]
    {
        let uplink = uplink(rate);
        let mut download = Link::new(&uplink).await;
        let mut gossip = Link::new(&uplink).await;
        download.send(Normal, 1_000, 200);
        gossip.send(Low, low_ids, 900);

        let time = Duration::from_millis(millis);
        let (normal, low) = tokio::join!(download.rate(time), gossip.rate(time));
        assert!(normal > 0.75 * rate as f64, "{normal} of {rate} with {low_ids} ids");
        assert!(low > 0.09 * rate as f64, "{low} of {rate} with {low_ids} ids");
    }
}

/// Six frames that shared an eighth of this uplink evenly would take longer than their receivers
/// allow.
#[tokio::test(start_paused = true)]
async fn long_frames_of_low_priority_beside_a_download_do_not_time_out() {
    let uplink = uplink(RATE / 4);
    let mut download = Link::new(&uplink).await;
    download.send(Normal, 1_000, 100);
    tokio::spawn(async move { download.rate(Duration::from_secs(100)).await });
    sleep(Duration::from_secs(1)).await;

    let mut links = Vec::new();
    for _ in 0..6 {
        let link = Link::new(&uplink).await;
        link.send(Low, 1_000, 1);
        links.push(link);
    }

    let end = Instant::now() + Duration::from_secs(60);
    for link in &mut links {
        tokio::time::timeout_at(end, link.receiver.message()).await.expect("the frame starves");
    }
}

#[tokio::test(start_paused = true)]
async fn floods_of_low_priority_take_turns_beside_a_download() {
    let uplink = uplink(RATE);
    let mut links = Vec::new();
    for priority in [Normal, Low, Low, Low] {
        let mut link = Link::new(&uplink).await;
        link.send(priority, 100, 900);
        links.push(tokio::spawn(async move { link.rate(Duration::from_secs(20)).await }));
    }

    let mut rates = Vec::new();
    for link in links {
        rates.push(link.await.unwrap());
    }
    assert!(rates.iter().all(|rate| *rate > 0.01 * RATE as f64), "{rates:?}");
}

/// A connection's task sleeps after a refusal, and only its timer wakes it.
#[tokio::test(start_paused = true)]
async fn refused_connection_gets_a_timer_even_if_its_turn_has_come_since() {
    let uplink = uplink(RATE);
    let [ahead, behind] = [0, 1].map(|seed| {
        ConnectionHandle::new(Arc::default(), Arc::clone(&uplink), LinkConditions::default(), seed)
    });
    let send = |handle: &ConnectionHandle, now| handle.pop_frames(now, 1, &mut VecDeque::new());

    let start = Instant::now() + Duration::from_secs(1);
    behind.push(&vec![0; 10_000].into(), Normal, start).unwrap();
    assert!(send(&behind, start));
    for handle in [&ahead, &behind] {
        handle.push(&vec![0; 10].into(), Normal, start).unwrap();
        assert!(!send(handle, start), "the uplink is busy");
    }

    let now = ahead.next_send(start).unwrap() + TURN_DELAY / 2;
    assert!(!send(&behind, now), "the other connection has waited longer");
    assert!(send(&ahead, now));

    let timer = behind.next_send(now).expect("the frame would wait forever");
    assert!(send(&behind, timer));
}

#[tokio::test(start_paused = true)]
async fn first_message_of_a_burst_can_be_read_before_the_second_arrives() {
    let (end, mut raw) = end_and_raw(1 << 20, Direction::Outbound).await;
    end.establish();
    let message = Message::Announce { ids: vec![TxId([7; 32]); 30] };
    for _ in 0..15 {
        end.send(&message, Low);
    }

    raw.bytes.resize(encoded_len(&message) * 3 / 2, 0);
    raw.stream.read_exact(&mut raw.bytes).await.unwrap();
    let length = raw.channel.next(&raw.bytes).unwrap().expect("a whole record");
    raw.channel.open(&raw.bytes[..length], &mut raw.plain).unwrap();
    assert_eq!(raw.plain, encode(&message));
}
