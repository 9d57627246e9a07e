//! The data structures that every message passes, next to what the standard library offers:
//! `cargo bench --bench structures`
//!
//! A node reads the clock once for a whole batch of inputs, so the rate limiter and the bandwidth
//! check are measured without reading it.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "benchmarks use the real clock"
)]

use rumormill_node::chain::Hash256;
use rumormill_node::proto::{Outbox, Pacer, Priority, Time};
use rumormill_node::util::{Rate, RecentIds, TokenBucket};
use std::collections::{BinaryHeap, HashSet, VecDeque};
use std::hint::black_box;
use std::time::{Duration, Instant};

const OPERATIONS: u64 = 2_000_000;
const ROUNDS: usize = 7;
/// How many ids the reference deduplication set remembers.
const SEEN: usize = 50_000;
const RATE: Rate = Rate { burst: 5_000, count: 1_000, per: Duration::from_secs(1) };

/// Returns a random-looking id derived from a number.
fn id(number: u64) -> Hash256 {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&number.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_le_bytes());
    Hash256(bytes)
}

/// Runs an operation and its reference alternately, and prints the medians in millions per second.
fn compare(name: &str, mut operation: impl FnMut(u64), mut reference: impl FnMut(u64)) {
    let operations =
        if std::env::args().any(|argument| argument == "--test") { 1_000 } else { OPERATIONS };
    let time = |run: &mut dyn FnMut(u64), round: usize| {
        let first = round as u64 * operations;
        let start = Instant::now();
        (first..first + operations).for_each(&mut *run);
        operations as f64 / start.elapsed().as_secs_f64() / 1e6
    };
    let mut rates = [Vec::new(), Vec::new()];
    for round in 0..ROUNDS {
        rates[0].push(time(&mut operation, round));
        rates[1].push(time(&mut reference, round));
    }
    let [rate, reference] = rates.map(|mut rates| {
        rates.sort_unstable_by(f64::total_cmp);
        rates[ROUNDS / 2]
    });
    println!(
        "{name:<16} {rate:>7.1} M/s, reference {reference:>7.1} M/s, ratio {:.2}",
        rate / reference
    );
}

fn main() {
    let mut seen = RecentIds::default();
    let (mut set, mut order) = (HashSet::new(), VecDeque::new());
    // Half of the ids are known.
    compare(
        "deduplication",
        |number| {
            black_box(seen.insert(&id(number / 2).0));
        },
        |number| {
            let id = id(number / 2);
            if set.insert(id) {
                order.push_back(id);
                if order.len() > SEEN {
                    order.pop_front().map(|oldest| set.remove(&oldest));
                }
            }
        },
    );

    let (mut bucket, mut other) = (TokenBucket::default(), TokenBucket::default());
    let start = Instant::now();
    compare(
        "rate limit",
        |number| {
            black_box(bucket.take(1, &RATE, Time(number / 64)));
        },
        // The reference reads the clock for each message, instead of once for many.
        |_| {
            black_box(other.take(1, &RATE, Time(start.elapsed().as_micros() as u64)));
        },
    );

    let (mut pacer, mut other) = (Pacer::new(Some(1 << 30)), Pacer::new(Some(1 << 30)));
    let check = |pacer: &mut Pacer, now: Time| {
        if pacer.ready(Priority::Low) <= now {
            pacer.spend(black_box(1_024), now);
        }
        black_box(pacer);
    };
    // Each message is within the limit, so that it is also charged.
    compare(
        "bandwidth limit",
        |number| check(&mut pacer, Time(number)),
        |_| check(&mut other, Time(start.elapsed().as_micros() as u64)),
    );

    let (mut outbox, mut heap) = (Outbox::new(), BinaryHeap::new());
    for number in 0..500 {
        outbox
            .push(number, 100, Priority::ALL[number as usize % 4], Time(0))
            .expect("there is room");
        heap.push((number % 4, u64::MAX - number));
    }
    compare(
        "priority queue",
        |number| {
            outbox
                .push(number, 100, Priority::ALL[number as usize % 4], Time(0))
                .expect("there is room");
            black_box(outbox.pop(usize::MAX));
        },
        |number| {
            heap.push((number % 4, u64::MAX - number));
            black_box(heap.pop());
        },
    );
}
