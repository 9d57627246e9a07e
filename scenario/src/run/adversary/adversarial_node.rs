//! Wraps an honest node and passes its inputs and outputs through an attack.

use super::limits::{HASH_RATE_PERCENT, MAX_SLICE_TRIES, MINING_SLICE};
use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};
use rumormill_node::chain::{Block, MiningJob, Template};
use rumormill_node::proto::{
    Backlog, Command, ConnectionId, Counters, Event, Input, NodeBehavior, Output, Priority, State,
    Time, shortened,
};
use rumormill_node::wire::limits::FRAME_HEADER;
use rumormill_node::wire::{Message, encoded_len};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::collections::VecDeque;
use std::sync::Arc;

/// The context passed to an attack's callbacks: the honest node's state and peers, the time,
/// randomness, and the means to send messages and set a timer.
pub(super) struct BehaviorContext<'a> {
    pub(super) now: Time,
    /// The state of the honest node that the attack wraps.
    pub(super) node: &'a State,
    /// The node's connections whose handshake has completed.
    pub(super) peers: &'a BTreeSet<ConnectionId>,
    pub(super) rng: &'a mut ChaCha8Rng,
    /// The outputs for the driver to carry out, to which the attack can add its own.
    pub(super) out: &'a mut Vec<Output>,
    /// Inputs that the attack injects into the wrapped node. They bypass [`Attack::on_input`].
    pub(super) inputs: &'a mut VecDeque<Input>,
    deadline: &'a mut Time,
}

impl BehaviorContext<'_> {
    /// Sends a message that does not come from the wrapped node.
    pub(super) fn send(&mut self, to: Vec<ConnectionId>, message: Message) {
        if !to.is_empty() {
            self.out.push(Output::Send {
                to,
                message: Arc::new(within_limits(message)),
                priority: Priority::Normal,
            });
        }
    }

    /// Sends a message to all peers.
    pub(super) fn broadcast(&mut self, message: Message) {
        self.send(self.peers.iter().copied().collect(), message);
    }

    pub(super) fn random_bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        self.rng.fill_bytes(&mut bytes);
        bytes
    }

    /// Schedules a call of [`Attack::on_deadline`]. A call that is due earlier is kept.
    pub(super) fn wake_at(&mut self, time: Time) {
        *self.deadline = time.min(*self.deadline);
    }
}

/// Replaces a block that is too large for its message with just its header, as an honest node does.
fn within_limits(message: Message) -> Message {
    match shortened(&message) {
        Some(brief) if encoded_len(&message) > FRAME_HEADER + message.kind().max_payload() => brief,
        _ => message,
    }
}

/// Hooks through which an adversary intercepts and changes a node's inputs and outputs. By default,
/// the node behaves honestly.
pub(super) trait Attack: Send {
    /// Called when the wrapped node has started. By default, it schedules an immediate call of
    /// [`Attack::on_deadline`].
    fn on_start(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now);
    }

    /// Called with each input before the wrapped node sees it. Returns whether that node receives
    /// the input.
    fn on_input(&mut self, _context: &mut BehaviorContext<'_>, _input: &Input) -> bool {
        true
    }

    /// Called after the wrapped node has processed a received message.
    fn after_message(
        &mut self,
        _context: &mut BehaviorContext<'_>,
        _connection: ConnectionId,
        _message: &Message,
    ) {
    }

    /// Called with each output of the wrapped node, which it may change. Returns whether the driver
    /// receives the output.
    fn on_output(&mut self, _context: &mut BehaviorContext<'_>, _output: &mut Output) -> bool {
        true
    }

    /// Called when the timer set with [`BehaviorContext::wake_at`] expires.
    fn on_deadline(&mut self, _context: &mut BehaviorContext<'_>) {}

    /// Returns the block that the attack itself mines on the wrapped node's tip, if it mines. The
    /// wrapped node then mines only on request.
    fn mining_job(&self, _node: &State) -> Option<MiningJob> {
        None
    }

    /// Returns how fast the attack mines its own blocks, in percent of the network's hash rate.
    fn hash_rate_percent(&self) -> u64 {
        HASH_RATE_PERCENT
    }

    /// Called when the attack has found the block of its [`Attack::mining_job`].
    fn on_block(&mut self, _context: &mut BehaviorContext<'_>, _block: Arc<Block>) {}
}

/// An attack's own miner, which searches for the proof of work of one block in short time slices.
pub(super) struct AttackMiner {
    template: Template,
    nonce: u64,
    tries_per_slice: u64,
    /// When the next time slice of mining is due.
    pub(super) next: Time,
}

impl AttackMiner {
    /// Creates a miner for `job` with `percent` of the network's hash rate, which follows from the
    /// job's difficulty.
    pub(super) fn new(job: &MiningJob, percent: u64, now: Time) -> Self {
        let network_tries = u128::from(job.difficulty(0)) * MINING_SLICE.as_millis()
            / u128::from(job.spec.block_time_ms.max(1));
        let tries = (network_tries * u128::from(percent) / 100)
            .clamp(1, u128::from(MAX_SLICE_TRIES)) as u64;
        Self {
            template: job.build(now.as_millis()),
            nonce: 0,
            tries_per_slice: tries,
            next: now + MINING_SLICE,
        }
    }

    /// Tries one time slice's worth of nonces, and returns the block if it is found.
    pub(super) fn search(&mut self, now: Time) -> Option<Arc<Block>> {
        self.next = now + MINING_SLICE;
        self.template.set_time(now.as_millis());
        let found = self.template.search(self.nonce, self.tries_per_slice);
        self.nonce = self.nonce.wrapping_add(self.tries_per_slice);
        found.map(Arc::new)
    }
}

pub(super) struct AdversarialNode<N = State> {
    pub(super) node: N,
    attack: Box<dyn Attack>,
    peers: BTreeSet<ConnectionId>,
    rng: ChaCha8Rng,
    /// When the attack's timer expires, or `Time::MAX` if none is set.
    deadline: Time,
    miner: Option<AttackMiner>,
    /// The inputs that the attack has injected, and the wrapped node has yet to process.
    inputs: VecDeque<Input>,
    /// Bytes and messages sent on each connection. The counters of the wrapped node do not include
    /// what the attack sends or suppresses.
    sent: BTreeMap<ConnectionId, (u64, u64)>,
}

impl<N: NodeBehavior> AdversarialNode<N> {
    pub(super) fn new(node: N, attack: Box<dyn Attack>, seed: u64) -> Self {
        Self {
            node,
            attack,
            peers: BTreeSet::new(),
            rng: ChaCha8Rng::seed_from_u64(seed),
            deadline: Time::MAX,
            miner: None,
            inputs: VecDeque::new(),
            sent: BTreeMap::new(),
        }
    }

    /// Learns the connections and traffic counters of a node that has run without this wrapper so
    /// far.
    pub(super) fn take_over(&mut self, now: Time, out: &mut Vec<Output>) {
        self.peers = self.node.state().ready_connections().into_iter().collect();

        let first = out.len();
        self.node.handle(now, Input::Command(Command::Read(Counters::Traffic)), out);
        for output in &out[first..] {
            let Output::Event(Event::TrafficStats { peers, .. }) = output else { continue };
            for peer in peers {
                self.sent
                    .insert(ConnectionId(peer.connection), (peer.bytes_out, peer.messages_out));
            }
        }
    }

    /// Replaces the attack of a running node.
    pub(super) fn set_attack(&mut self, now: Time, attack: Box<dyn Attack>, out: &mut Vec<Output>) {
        let had_miner = self.miner.is_some();
        self.attack = attack;
        self.deadline = Time::MAX;
        self.with_attack(now, out, |attack, context| attack.on_start(context));
        self.mine_on_tip(now);

        if self.replaces_mining() {
            out.push(Output::Mine(None));
        } else if had_miner {
            // The node is asked for a new mining job, because the driver has missed its jobs while
            // the attack mined in its place.
            self.handle(now, Input::Command(Command::Mine(self.node.state().mining())), out);
        }
    }

    /// Returns whether the attack mines in place of the wrapped node. That node still mines the
    /// blocks that a user requests, and its driver stops with the last of them.
    fn replaces_mining(&self) -> bool {
        self.miner.is_some() && !self.node.state().has_block_request()
    }

    fn with_attack<T>(
        &mut self,
        now: Time,
        out: &mut Vec<Output>,
        call: impl FnOnce(&mut dyn Attack, &mut BehaviorContext<'_>) -> T,
    ) -> T {
        let Self { node, peers, rng, inputs, deadline, .. } = self;
        call(
            &mut *self.attack,
            &mut BehaviorContext { now, node: node.state(), peers, rng, out, inputs, deadline },
        )
    }

    /// Restarts the attack's own mining on the wrapped node's current tip, if the attack mines.
    fn mine_on_tip(&mut self, now: Time) {
        let job = self.attack.mining_job(self.node.state());
        self.miner = job.map(|job| AttackMiner::new(&job, self.attack.hash_rate_percent(), now));
    }

    /// Passes the outputs of the wrapped node through the attack.
    fn forward_outputs(&mut self, now: Time, outputs: Vec<Output>, out: &mut Vec<Output>) {
        for mut output in outputs {
            match &output {
                Output::Event(Event::NewPeer { connection, .. }) => {
                    self.peers.insert(*connection);
                }
                Output::Event(Event::Disconnected { connection, .. })
                | Output::Close { connection, .. } => {
                    self.peers.remove(connection);
                }
                Output::Event(Event::TipChanged { .. }) => self.mine_on_tip(now),
                Output::Mine(_) if self.replaces_mining() => continue,
                _ => {}
            }
            if self.with_attack(now, out, |attack, context| attack.on_output(context, &mut output))
            {
                out.push(output);
            }
        }
    }

    /// Counts what is sent, and corrects the traffic statistics of the wrapped node.
    fn count_sent(&mut self, outputs: &mut [Output]) {
        for output in outputs {
            match output {
                Output::Send { to, message, .. } => self.count_message(to, message),
                Output::SendDatagram { to, message, .. } => self.count_message(&[*to], message),
                Output::Event(Event::TrafficStats { peers, .. }) => {
                    for peer in peers.iter_mut() {
                        let sent = self.sent.get(&ConnectionId(peer.connection)).copied();
                        (peer.bytes_out, peer.messages_out) = sent.unwrap_or_default();
                    }
                }
                Output::Event(Event::Disconnected { connection, traffic, .. }) => {
                    (traffic.bytes_out, traffic.messages_out) =
                        self.sent.remove(connection).unwrap_or_default();
                }
                _ => {}
            }
        }
    }

    fn count_message(&mut self, to: &[ConnectionId], message: &Message) {
        let bytes = encoded_len(message) as u64;
        for connection in to {
            let sent = self.sent.entry(*connection).or_default();
            *sent = (sent.0 + bytes, sent.1 + 1);
        }
    }

    fn process_input(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if matches!(input, Input::Deadline) {
            if self.deadline <= now {
                self.deadline = Time::MAX;
                self.with_attack(now, out, |attack, context| attack.on_deadline(context));
            }
            if let Some(miner) = self.miner.as_mut().filter(|miner| miner.next <= now)
                && let Some(block) = miner.search(now)
            {
                self.with_attack(now, out, |attack, context| attack.on_block(context, block));
                self.mine_on_tip(now);
            }
            // The wrapped node isn't woken for a deadline that was only the attack's.
            if self.node.next_deadline() > now {
                return;
            }
        }
        if self.with_attack(now, out, |attack, context| attack.on_input(context, &input)) {
            self.pass_on(now, input, out);
        }
    }

    /// Passes an input to the wrapped node.
    fn pass_on(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let received = match &input {
            Input::Received { connection, message, .. } => Some((*connection, Arc::clone(message))),
            _ => None,
        };
        let mut outputs = Vec::new();
        self.node.handle(now, input, &mut outputs);
        self.forward_outputs(now, outputs, out);
        if let Some((connection, message)) = received {
            self.with_attack(now, out, |attack, context| {
                attack.after_message(context, connection, &message)
            });
        }
    }
}

impl<N: NodeBehavior> NodeBehavior for AdversarialNode<N> {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        let first = out.len();
        let mut outputs = Vec::new();
        self.node.start(now, &mut outputs);
        self.with_attack(now, out, |attack, context| attack.on_start(context));
        self.mine_on_tip(now);
        self.forward_outputs(now, outputs, out);
        self.count_sent(out.get_mut(first..).unwrap_or_default());
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let first = out.len();
        self.process_input(now, input, out);
        while let Some(input) = self.inputs.pop_front() {
            self.pass_on(now, input, out);
        }
        self.count_sent(out.get_mut(first..).unwrap_or_default());
    }

    fn count_arriving(&mut self, now: Time, connection: ConnectionId, bytes: usize) {
        self.node.count_arriving(now, connection, bytes);
    }

    fn on_dropped(&mut self, now: Time, connection: ConnectionId, message: &Message) {
        self.node.on_dropped(now, connection, message);
    }

    fn on_backlog(&mut self, now: Time, connection: ConnectionId, backlog: Backlog) {
        self.node.on_backlog(now, connection, backlog);
    }

    fn next_deadline(&self) -> Time {
        let mining = self.miner.as_ref().map_or(Time::MAX, |miner| miner.next);
        self.node.next_deadline().min(self.deadline).min(mining)
    }

    fn state(&self) -> &State {
        self.node.state()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::{Block, ChainId, ChainSpec, Signature, Transaction, Transfer};

    #[test]
    fn large_block_is_announced_by_its_header() {
        let (from, to) = Default::default();
        let transfer = Transfer { chain: ChainId(1), from, to, amount: 1, fee: 1, nonce: 0 };
        let header = ChainSpec::lab().genesis().0.header;
        let block = |count| {
            let transactions = vec![Transaction { transfer, signature: Signature([0; 64]) }; count];
            Message::NewBlock { block: Arc::new(Block { header, transactions }) }
        };
        assert!(within_limits(block(400)) == block(400));
        assert!(
            within_limits(block(10_000))
                == Message::Headers { answer: false, headers: vec![header] }
        );
    }
}
