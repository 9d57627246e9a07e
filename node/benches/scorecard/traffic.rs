//! Draws what happens during a run: payments, messages and partitions.

use crate::conditions::{Condition, Flow, Item, Subject};
use rand::rngs::ChaCha8Rng;
use rand::{Rng, RngExt, SeedableRng};
use rumormill_node::chain::AccountId;
use rumormill_node::chain::limits::COIN;
use rumormill_node::proto::Command;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The fees of a preset's traffic, in the smallest unit.
const FEES: RangeInclusive<u64> = 1..=10;

pub(crate) enum Action {
    /// A node creates a payment or a message.
    Send {
        node: usize,
        command: Command,
        bytes: usize,
        is_measured: bool,
    },
    /// Partitions the network by cutting the links between these nodes and all others.
    Split(Vec<usize>),
    Heal,
    /// Ends the warm-up and starts the measurement.
    StartMeasuring,
}

pub(crate) struct Step {
    /// When this step of the traffic schedule happens, measured from the start of the nodes.
    pub(crate) at: Duration,
    pub(crate) action: Action,
}

/// Returns all steps of a run, in the order of time. `accounts` has the account of each node.
pub(crate) fn timeline(condition: &Condition, accounts: &[AccountId], seed: u64) -> Vec<Step> {
    let mut steps = vec![Step { at: condition.warm_up, action: Action::StartMeasuring }];

    if let Some(flow) = &condition.flow {
        steps.extend(flow_steps(condition, flow, accounts, seed));
    }

    if let Subject::OccasionalPayer { node, interval } = condition.subject {
        let mut at = condition.warm_up;
        while at < condition.duration {
            // Unlike generated traffic, a user's payment is kept by its node.
            let command = Command::Transfer { to: accounts[0], amount: COIN, fee: 1 };
            steps.push(Step {
                at,
                action: Action::Send {
                    node,
                    command,
                    bytes: Item::Payment.bytes(),
                    is_measured: true,
                },
            });
            at += interval;
        }
    }

    if let Some(split) = &condition.split {
        steps.push(Step {
            at: split.during.start,
            action: Action::Split(split.nodes.clone().collect()),
        });
        steps.push(Step { at: split.during.end, action: Action::Heal });
    }

    steps.sort_by_key(|step| step.at);
    steps
}

/// Generates the payments or messages of a traffic flow, at random times that follow a Poisson
/// process.
fn flow_steps(condition: &Condition, flow: &Flow, accounts: &[AccountId], seed: u64) -> Vec<Step> {
    let mut random = ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"traffic "));
    let is_subject = matches!(condition.subject, Subject::Payments | Subject::Messages);

    let mut steps = Vec::new();
    let mut at = exponential(&mut random, flow.mean_gap);
    while at < condition.duration {
        let node = random.random_range(flow.senders.clone());
        let is_measured = is_subject && at >= condition.warm_up;
        for _ in 0..flow.burst {
            let command = match flow.item {
                Item::Payment => payment(&mut random, node, accounts),
                Item::Message { bytes } => message(&mut random, bytes),
            };
            steps.push(Step {
                at,
                action: Action::Send { node, command, bytes: flow.item.bytes(), is_measured },
            });
        }
        at += exponential(&mut random, flow.mean_gap);
    }
    steps
}

fn payment(random: &mut ChaCha8Rng, payer: usize, accounts: &[AccountId]) -> Command {
    let payee = (payer + random.random_range(1..accounts.len())) % accounts.len();
    Command::SampleTransfer {
        to: accounts[payee],
        amount: random.random_range(1..=COIN),
        fee: random.random_range(FEES),
    }
}

/// Returns a command that publishes random data, which doesn't compress.
fn message(random: &mut ChaCha8Rng, bytes: usize) -> Command {
    let mut data = vec![0; bytes];
    random.fill_bytes(&mut data);
    Command::Publish { topic: "traffic".to_owned(), kind: "message".to_owned(), data }
}

/// Draws an exponentially distributed time by von Neumann's method, because the last digit of
/// `f64::ln` depends on the platform.
///
/// A descending run of uniform numbers that starts at x has an odd length with probability e^-x. So
/// x is accepted as the fraction of the result if its run is odd, and each rejection adds one to
/// the whole part.
fn exponential(random: &mut ChaCha8Rng, mean: Duration) -> Duration {
    let mut whole = Duration::ZERO;
    loop {
        let fraction = random.next_u32();
        if descending_run(random, fraction) % 2 == 1 {
            let micros = (mean.as_micros() * u128::from(fraction)) >> u32::BITS;
            return whole + Duration::from_micros(micros as u64);
        }
        whole += mean;
    }
}

/// Draws numbers for as long as they descend from `first`, and returns the length of that run,
/// including `first`.
fn descending_run(random: &mut ChaCha8Rng, first: u32) -> usize {
    let mut length = 1;
    let mut last = first;
    loop {
        let next = random.next_u32();
        if next >= last {
            return length;
        }
        last = next;
        length += 1;
    }
}
