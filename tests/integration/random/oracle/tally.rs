//! Adds up what the wiretap sees, for each run of a node.

use super::wiretap::{CurrentRun, Tape, Wire};
use rumormill_node::chain::{BlockId, Ledger, Transaction, TxId};
use rumormill_node::proto::{Command, Counters, Input, State, Time};
use std::collections::{BTreeMap, BTreeSet};

/// One run of a node.
#[derive(Default)]
pub(super) struct Tally {
    /// The traffic of the connections that have ended.
    closed: Sums,
    /// The traffic of all connections when the node's counters were last read. Nobody can read
    /// those of a paused node.
    pub asked: Sums,
    /// The bytes that the node had sent, at each reading of its counters.
    pub sent_by_time: BTreeMap<Time, u64>,
    /// The number of blocks that each reorg has dropped.
    pub reorgs: Vec<u64>,
    /// The node's own blocks that have been on its main chain, with their heights.
    pub mined: BTreeMap<BlockId, u64>,
    /// The node's own blocks that haven't been on its main chain yet.
    found: BTreeSet<BlockId>,
    /// The payments in each block that has joined its main chain, by the height and the id of that
    /// block.
    pub payments: BTreeMap<(u64, BlockId), Vec<TxId>>,
    tip: BlockId,
}

#[derive(Clone, Default)]
pub(super) struct Sums {
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub messages_in: u64,
    pub messages_out: u64,
    /// Received messages by kind.
    pub kinds: BTreeMap<&'static str, u64>,
}

impl Sums {
    pub(super) fn add(&mut self, other: &Self) {
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.messages_in += other.messages_in;
        self.messages_out += other.messages_out;
        for (kind, count) in &other.kinds {
            *self.kinds.entry(kind).or_default() += count;
        }
    }

    fn add_wire(&mut self, wire: &Wire) {
        self.bytes_in += wire.bytes.0;
        self.bytes_out += wire.bytes.1;
        self.messages_in += wire.messages.0;
        self.messages_out += wire.messages.1;
    }
}

impl Tally {
    /// Returns the traffic of all connections. `run` must be the run of this tally.
    fn sums(&self, run: &CurrentRun) -> Sums {
        let mut sums = Sums { kinds: run.kinds.clone(), ..self.closed.clone() };
        for wire in run.wires.values() {
            sums.add_wire(wire);
        }
        sums
    }

    fn note_tip(&mut self, ledger: &Ledger) {
        let mut block = std::mem::replace(&mut self.tip, ledger.tip().id);
        if block == self.tip {
            return;
        }

        let mut dropped = 0;
        while let Some(header) = ledger.header(&block)
            && ledger.at_height(header.height) != Some(block)
        {
            dropped += 1;
            block = header.parent;
        }
        if dropped > 0 {
            self.reorgs.push(dropped);
        }

        let fork = ledger.header(&block).map_or(0, |header| header.height);
        for height in fork + 1..=ledger.tip().height {
            if let Some(id) = ledger.at_height(height)
                && let Some(body) = ledger.body(&id)
                && !body.transactions.is_empty()
            {
                self.payments
                    .insert((height, id), body.transactions.iter().map(Transaction::id).collect());
            }
        }

        for id in self.found.clone() {
            if let Some(header) = ledger.header(&id)
                && ledger.at_height(header.height) == Some(id)
            {
                self.found.remove(&id);
                self.mined.insert(id, header.height);
            }
        }
    }
}

impl Tape {
    /// Closes the tally of the last run, and begins a new one. Call it before that run is
    /// forgotten.
    pub(super) fn tally_start(&mut self, node: &State) {
        if let Some(last) = self.tallies.last_mut() {
            last.closed = last.sums(&self.run);
        }
        self.tallies.push(Tally { tip: node.ledger().tip().id, ..Tally::default() });
    }

    /// Adds an input to the current tally. Call it before a connection that has ended is forgotten.
    pub(super) fn tally_input(&mut self, now: Time, input: &Input) {
        let tally = self.tallies.last_mut().expect("the node has started");
        match input {
            Input::Disconnected { connection, .. }
                if let Some(wire) = self.run.wires.get(connection) =>
            {
                tally.closed.add_wire(wire)
            }
            Input::Command(Command::Read(Counters::Traffic)) => {
                tally.asked = tally.sums(&self.run);
                tally.sent_by_time.insert(now, tally.asked.bytes_out);
            }
            Input::Mined(block) => {
                tally.found.insert(block.id());
            }
            _ => {}
        }
    }

    pub(super) fn tally_tip(&mut self, node: &State) {
        self.tallies.last_mut().expect("the node has started").note_tip(node.ledger());
    }

    /// All that the connections of one of the node's runs have carried.
    pub(super) fn carried(&self, run: usize) -> Sums {
        let tally = &self.tallies[run];
        if run + 1 == self.tallies.len() { tally.sums(&self.run) } else { tally.closed.clone() }
    }
}
