//! Runs one condition: sends its traffic, lets the network drain, and scores the result.

use crate::conditions::{Condition, Subject};
use crate::floor::floor;
use crate::network::{self, Network};
use crate::tally::{Delay, Tally, Volume};
use crate::traffic::{self, Action};
use rumormill_node::proto::{Command, Counters, NodeEvent, Time};
use rumormill_node::sim::Simulation;
use std::sync::{Arc, mpsc};
use std::time::Duration;

/// How long the network may drain after the traffic has stopped. An item that takes longer counts
/// as lost.
const LONGEST_DRAIN: Duration = Duration::from_secs(5 * 60);

/// How long a download may take.
const LONGEST_DOWNLOAD: Duration = Duration::from_secs(20 * 60);

/// How often the run checks whether all items have arrived, once the traffic has stopped.
const DRAIN_STEP: Duration = Duration::from_secs(1);

/// How long a run continues after all items have arrived or timed out, so that late copies and
/// penalties are counted too.
const AFTERMATH: Duration = Duration::from_secs(10);

pub(crate) struct Score {
    pub(crate) name: String,
    pub(crate) floor: Duration,
    /// The time that each measured item took to reach the last node.
    pub(crate) delays: Vec<Delay>,
    /// Bytes on the wire for each delivered byte, after the warm-up.
    pub(crate) bytes_per_byte: Option<f64>,
    pub(crate) penalties: usize,
}

struct Run<'a> {
    sim: Simulation,
    events: mpsc::Receiver<NodeEvent>,
    tally: Tally<'a>,
    /// The byte counters at the end of the warm-up, which are subtracted from the totals.
    baseline: Volume,
}

pub(crate) fn score(condition: &Condition, seed: u64) -> Score {
    let (sender, events) = mpsc::channel();
    let sink =
        Arc::new(move |event| sender.send(event).expect("the receiver outlives the simulation"));
    let Network { sim, accounts } = network::start(condition, seed, sink);

    let start = sim.now();
    let mut run =
        Run { sim, events, tally: Tally::new(condition, start), baseline: Volume::default() };
    for step in traffic::timeline(condition, &accounts, seed) {
        run.advance_to(start + step.at);
        run.act(step.action);
    }
    run.advance_to(start + condition.duration);
    run.drain(condition.subject);

    Score {
        name: condition.name.clone(),
        floor: floor(condition),
        delays: run.tally.delays(&run.sim),
        bytes_per_byte: run.bytes_per_byte(condition),
        penalties: run.tally.penalties,
    }
}

impl Run<'_> {
    fn advance_to(&mut self, time: Time) {
        self.sim.run_for(time.since(self.sim.now()));
        self.note_events();
    }

    fn note_events(&mut self) {
        for event in self.events.try_iter() {
            self.tally.note(&self.sim, event);
        }
    }

    fn act(&mut self, action: Action) {
        match action {
            Action::Send { node, command, bytes, is_measured } => match self
                .sim
                .originate(node, command)
            {
                Ok(Some(id)) => self.tally.create(id.0, node, self.sim.now(), bytes, is_measured),
                _ if is_measured => self.tally.refuse(),
                _ => {}
            },
            Action::Split(nodes) => self.sim.partition(&[&nodes]),
            Action::Heal => self.sim.partition(&[]),
            Action::StartMeasuring => self.baseline = self.read_volume(),
        }
    }

    /// Runs until all measured items have reached all nodes, or the time is up.
    fn drain(&mut self, subject: Subject) {
        // Mining stops only in rows that measure blocks. In the others, a block can still deliver a
        // payment.
        if subject == Subject::Blocks {
            for node in 0..self.sim.len() {
                self.sim.command(node, Command::Mine(None));
            }
        }

        let limit = if subject == Subject::Download { LONGEST_DOWNLOAD } else { LONGEST_DRAIN };
        let end = self.sim.now() + limit;
        while self.sim.now() < end && self.tally.delays(&self.sim).contains(&Delay::Infinite) {
            self.advance_to(self.sim.now() + DRAIN_STEP);
        }
        self.advance_to(self.sim.now() + AFTERMATH);
    }

    fn read_volume(&mut self) -> Volume {
        for node in 0..self.sim.len() {
            self.sim.read(node, Counters::Traffic);
        }
        self.note_events();
        self.tally.volume()
    }

    /// Returns the bytes on the wire per delivered payload byte since the warm-up. It's `None` if
    /// nothing was delivered, or if a concurrent download would hide what the items cost.
    fn bytes_per_byte(&mut self, condition: &Condition) -> Option<f64> {
        if condition.prepared_blocks > 0 && condition.subject != Subject::Download {
            return None;
        }

        let total = self.read_volume();
        let wire = total.wire_bytes - self.baseline.wire_bytes;
        let delivered = total.delivered_bytes - self.baseline.delivered_bytes;
        (delivered > 0).then(|| wire as f64 / delivered as f64)
    }
}
