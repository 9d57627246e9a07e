//! Publishes messages on a timer, so that they overlap, and measures when each reaches the last
//! node.

use crate::deliveries::{Deliveries, message};
use crate::network::Network;
use crate::{Options, Publish, Result, System};
use rumormill_node::testing::gossip::{random_links, sender, shortest_time};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{interval, timeout};

pub const DELAY_MS: RangeInclusive<usize> = 10..=110;
/// The time of a message that never reached all nodes.
pub const NEVER: Duration = Duration::MAX;
/// How long to wait for the next message to reach all nodes, before counting the rest as missed.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy)]
pub struct Traffic {
    pub bytes: usize,
    /// How many messages a node publishes at once. They have arrived when the last of them has.
    pub burst: usize,
    /// The time between two bursts, of all nodes together.
    pub gap: Duration,
}

impl Traffic {
    fn bursts_in(self, time: Duration) -> usize {
        time.div_duration_f64(self.gap).round() as usize
    }
}

pub struct Sample {
    /// The time that each burst took to reach the last node, or [`NEVER`].
    pub times: Vec<Duration>,
    /// The time that each would take over the shortest paths.
    pub shortest: Vec<Duration>,
    /// Bytes sent for each byte delivered.
    pub bytes: f64,
}

impl Sample {
    pub fn missed(&self) -> usize {
        self.times.iter().filter(|time| **time == NEVER).count()
    }
}

pub fn milliseconds(time: Duration) -> String {
    if time == NEVER { "never".to_owned() } else { format!("{} ms", time.as_millis()) }
}

pub struct Run {
    /// The nodes that take turns publishing.
    pub senders: Vec<usize>,
    network: Network,
    traffic: Traffic,
    publish: Vec<Publish>,
    deliveries: Arc<Deliveries>,
    complete: UnboundedReceiver<(usize, Instant)>,
    receivers: usize,
    /// When each burst was published.
    started: Vec<Instant>,
}

impl Run {
    /// Starts the nodes of a system, which will publish for `duration` in total. `uplink` is each
    /// node's upload rate in bytes per second.
    pub async fn start(
        system: System,
        options: &Options,
        uplink: Option<u64>,
        traffic: Traffic,
        duration: Duration,
    ) -> Result<Self> {
        let nodes = options.nodes;
        let links = random_links(nodes, options.dials, DELAY_MS);
        let mut network = Network::new(nodes, links).with_uplinks(uplink);

        let (completions, complete) = unbounded_channel();
        let messages = (traffic.bursts_in(duration) + 1) * traffic.burst;
        let deliveries = Arc::new(Deliveries::new(nodes, messages, completions));
        let publish = system.start(&mut network, &deliveries).await?;
        Ok(Self {
            senders: (0..nodes).collect(),
            network,
            traffic,
            publish,
            deliveries,
            complete,
            receivers: nodes - 1,
            started: Vec::new(),
        })
    }

    pub fn kill(&mut self, node: usize) {
        self.network.kill(node);
        self.senders.retain(|sender| *sender != node);
        self.receivers -= 1;
        self.deliveries.expect_receivers(self.receivers);
    }

    pub async fn publish(&mut self, duration: Duration) -> Sample {
        let Traffic { bytes, burst, gap } = self.traffic;
        let first = self.started.len();
        let bursts = first..first + self.traffic.bursts_in(duration);
        let bytes_before = self.network.bytes();

        let mut timer = interval(gap);
        timer.tick().await;
        for number in bursts.clone() {
            self.started.push(Instant::now());
            let publish = &self.publish[sender(&self.senders, number)];
            for part in 0..burst {
                publish(message(number * burst + part, bytes));
            }
            timer.tick().await;
        }

        let times = self.wait_for_arrivals(first).await;
        let delivered = bursts.len() * burst * bytes * self.receivers;
        Sample {
            times,
            bytes: (self.network.bytes() - bytes_before) as f64 / delivered as f64,
            shortest: bursts
                .map(|number| shortest_time(&self.network.links, sender(&self.senders, number)))
                .collect(),
        }
    }

    /// Returns how long each burst from number `first` on takes to reach all nodes.
    async fn wait_for_arrivals(&mut self, first: usize) -> Vec<Duration> {
        let started = &self.started[first..];
        let mut times = vec![NEVER; started.len()];
        let mut missing = vec![self.traffic.burst; started.len()];

        while times.contains(&NEVER)
            && let Ok(Some((number, at))) = timeout(TIMEOUT, self.complete.recv()).await
        {
            let Some(burst) = (number / self.traffic.burst).checked_sub(first) else { continue };
            missing[burst] -= 1;
            if missing[burst] == 0 {
                times[burst] = at - started[burst];
            }
        }
        times
    }
}
