//! The double spend: a miner pays a victim, and takes the payment back with a secret branch.
//!
//! The attacker first mines one block in which it pays the coins to itself, and only then pays the
//! victim with the same nonce. This is the model of Rosenfeld, "Analysis of hashrate-based double
//! spending" (2014). The wrapped node follows the public chain as an honest node does, but the
//! driver mines on the attacker's own ledger. Every honest node of a cluster has this wrapper, so
//! that users can make it attack.

use crate::preset::AttackKind;
use crate::run::offline_mining::connect_block;
use rumormill_node::chain::{
    AccountId, Block, BlockId, KeyPair, Ledger, MiningJob, PaymentStatus, Transaction, Transfer,
    TxId,
};
use rumormill_node::proto::{
    Backlog, BehaviorWrapper, Command, ConnectionId, DoubleSpend, DoubleSpendStage, Event, Input,
    NodeBehavior, Output, State, Time,
};
use rumormill_node::wire::Message;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The fee of both conflicting payments of a double spend, in hundredths of a coin.
const FEE: u64 = 1;

/// A series of double-spend attempts that follow each other.
#[derive(Clone, Copy)]
pub(crate) struct Series {
    pub attempt: DoubleSpend,
    /// The number of attempts that remain, or `None` for no limit.
    pub count: Option<u32>,
    /// The time between two double-spend attempts.
    pub pause: Duration,
}

impl Series {
    /// Returns the series of double spends without its first attempt, or `None` if no other attempt
    /// remains.
    fn rest(self) -> Option<Self> {
        let count = self.count.map(|count| count.saturating_sub(1));
        (count != Some(0)).then_some(Self { count, ..self })
    }
}

/// Returns a wrapper that makes a node attempt this series of double spends from its start.
pub(crate) fn wrapper(keys: KeyPair, series: Series) -> BehaviorWrapper {
    let keys = Arc::new(keys);
    Arc::new(move |node| Box::new(DoubleSpender::new(node, Arc::clone(&keys), Some(series))))
}

/// The state of a double spend once the victim was paid, while the secret branch races the public
/// one.
struct Race {
    /// The attacker's own ledger, whose main chain is the secret branch.
    ledger: Ledger,
    blocks: Vec<Arc<Block>>,
    payment: TxId,
    /// The height of the public block that contains the payment to the victim, once there is one.
    confirmed: Option<u64>,
    /// When the double spend's victim hands over the goods, or `None` until the payment has enough
    /// confirmations.
    delivery: Option<Time>,
    is_delivered: bool,
    /// The [`Event::TipChanged`] for the wrapped node's public tip. Until the attacker gives up,
    /// observers get the tip events of the secret branch instead.
    public_tip: Event,
}

/// Returns the event that reports the tip of a ledger, for the node with this account.
fn tip_event(ledger: &Ledger, account: &AccountId) -> Event {
    let tip = ledger.tip();
    let balance = ledger.state().get(account).map_or(0, |account| account.balance);
    Event::TipChanged {
        id: tip.id,
        height: tip.height,
        balance,
        transactions: ledger.state().transfers(),
    }
}

impl Race {
    /// Adds a block to the secret branch, and returns the events of a node that has mined it. `now`
    /// is Unix milliseconds.
    fn extend(&mut self, block: &Arc<Block>, now: u64) -> Option<Vec<Event>> {
        connect_block(&mut self.ledger, block, now)?;
        self.blocks.push(Arc::clone(block));
        let mined = Event::block_mined(self.ledger.spec(), block);
        let transfers: Vec<_> =
            block.transactions.iter().map(|transaction| transaction.transfer).collect();
        let content =
            (!transfers.is_empty()).then_some(Event::Transfers { id: block.id(), transfers });
        let tip = tip_event(&self.ledger, &block.header.miner);
        Some([Some(mined), content, Some(tip)].into_iter().flatten().collect())
    }

    /// Works out when the victim hands over the goods, and whether it has by `now`. The wait starts
    /// over if the payment loses its confirmations on the `public` chain.
    fn update_delivery(&mut self, now: Time, attempt: &DoubleSpend, public: &Ledger) {
        let next_height = public.tip().height + 1;
        let is_confirmed =
            self.confirmed.is_some_and(|height| next_height >= height + attempt.confirmations);
        self.delivery = is_confirmed.then(|| self.delivery.unwrap_or(now + attempt.wait));
        self.is_delivered = self.delivery.is_some_and(|delivery| delivery <= now);
    }

    /// Returns the lengths of the secret and the public branch, in blocks since the fork.
    fn lengths(&self, public: &Ledger) -> (u64, u64) {
        let secret = self.blocks.len() as u64;
        (secret, public.tip().height.saturating_sub(self.ledger.tip().height - secret))
    }

    fn event(&self, stage: DoubleSpendStage, attempt: &DoubleSpend, public: &Ledger) -> Output {
        let (secret, public) = self.lengths(public);
        let &DoubleSpend { victim, amount, .. } = attempt;
        Output::Event(Event::DoubleSpend {
            stage,
            payment: self.payment,
            victim,
            amount,
            secret,
            public,
        })
    }
}

/// A node wrapper that attempts a double spend for each [`Command::DoubleSpend`], besides any
/// series that it was created with, and is otherwise honest.
pub(super) struct DoubleSpender {
    node: State,
    /// Whether the node has ever begun a double spend. Most never do, and their inputs then bypass
    /// the wrapper.
    has_attacked: bool,
    /// Whether a command began the current attempt, so that observers have to be told when the node
    /// is honest again.
    is_requested: bool,
    keys: Arc<KeyPair>,
    /// The double-spend attempts in progress, or `None` while the node is honest.
    series: Option<Series>,
    /// The end of the pause between two double-spend attempts, and the attempts that remain, or
    /// `None` if there is no such pause now.
    paused: Option<(Time, Series)>,
    /// The state of the secret branch that competes with the public chain, or `None` until the
    /// first secret block of a double-spend attempt is found.
    race: Option<Box<Race>>,
    /// The ids of secret blocks that have been published, whose mining the wrapped node would
    /// otherwise report a second time.
    reported: BTreeSet<BlockId>,
}

impl DoubleSpender {
    pub(super) const fn new(node: State, keys: Arc<KeyPair>, series: Option<Series>) -> Self {
        Self {
            node,
            has_attacked: series.is_some(),
            is_requested: false,
            keys,
            series,
            paused: None,
            race: None,
            reported: BTreeSet::new(),
        }
    }

    /// Abandons the double spend that is under way, if there is one.
    pub(super) fn give_up(&mut self, now: Time, out: &mut Vec<Output>) {
        let Some(Series { attempt, .. }) = self.series.take() else { return };
        if let Some(race) = self.race.take() {
            out.push(race.event(DoubleSpendStage::GaveUp, &attempt, self.node.ledger()));
            out.push(Output::Event(race.public_tip));
        }
        self.renew_job(now, out);
        self.report_end(out);
    }

    fn report_end(&mut self, out: &mut Vec<Output>) {
        if self.is_requested && self.series.is_none() {
            self.is_requested = false;
            out.push(Output::Event(Event::Misbehaving { behavior: None }));
        }
    }

    /// Signs the next payment from the node's account to `to`, for the attempt's amount. Calling
    /// this once for the victim and once for the node's own account gives the double spend's two
    /// conflicting payments.
    fn payment(&self, attempt: &DoubleSpend, to: AccountId) -> Transaction {
        let chain = self.node.ledger().spec().chain;
        let from = self.node.id().account();
        let nonce = self.node.next_nonce(&from);
        Transfer { chain, from, to, amount: attempt.amount, fee: FEE, nonce }.sign(&self.keys)
    }

    /// Signs the double spend's conflicting payment, which goes back to the node's own account and
    /// into the first secret block.
    fn conflicting_payment(&self, attempt: &DoubleSpend) -> Transaction {
        self.payment(attempt, self.node.id().account())
    }

    /// Turns a mining job of the wrapped node into one for the secret branch, or returns `None` if
    /// there is nothing to mine.
    fn change_job(
        &self,
        now: Time,
        mut job: Box<MiningJob>,
        attempt: &DoubleSpend,
    ) -> Option<Box<MiningJob>> {
        let Some(race) = &self.race else {
            // The first secret block keeps only the attacker's earlier payments. The conflicting
            // payment needs those, and room in the block.
            job.transactions.retain(|transaction| transaction.transfer.from == job.miner);
            job.transactions.push(self.conflicting_payment(attempt));
            return Some(job);
        };

        if self.node.has_block_request() {
            let secret = race.ledger.requested_mining_job(
                job.miner,
                self.node.ledger().difficulty(),
                now.as_millis(),
            );
            *job = MiningJob { tries_per_second: job.tries_per_second, ..secret };
        } else {
            // The secret branch is mined at the node's normal rate. The job's rate can be raised
            // until the node's own chain grows, which no secret block would end.
            let tries_per_second = self.node.mining()?.tries_per_second;
            *job = MiningJob {
                tries_per_second,
                clock_skew: job.clock_skew,
                ..race.ledger.mining_job(job.miner)
            };
        }
        Some(job)
    }

    /// Passes an input to the wrapped node, and hides the attack from its outputs.
    fn pass_on(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let mut outputs = Vec::new();
        self.node.handle(now, input, &mut outputs);
        self.forward(now, outputs, out);
    }

    /// Passes the wrapped node's outputs on, adapted to the attack, and notes what they say about
    /// the public chain.
    fn forward(&mut self, now: Time, outputs: Vec<Output>, out: &mut Vec<Output>) {
        for mut output in outputs {
            match &mut output {
                Output::Mine(job) => {
                    if let Some(series) = self.series {
                        *job =
                            job.take().and_then(|job| self.change_job(now, job, &series.attempt));
                    }
                }
                Output::Event(Event::BlockMined { id, .. }) => {
                    let was_reported = self.reported.remove(id);
                    if was_reported {
                        continue;
                    }
                }
                // During a race, observers see the tip of the secret branch instead.
                Output::Event(event @ Event::TipChanged { .. }) => {
                    if let Some(race) = &mut self.race {
                        race.public_tip = event.clone();
                        continue;
                    }
                }
                Output::Event(Event::Payment { id, status, .. }) => {
                    if let Some(race) = &mut self.race
                        && *id == race.payment
                    {
                        race.confirmed = match status {
                            PaymentStatus::Confirmed { height, .. } => Some(*height),
                            _ => None,
                        };
                    }
                }
                _ => {}
            }
            out.push(output);
        }
    }

    /// Has the wrapped node make a new mining job.
    fn renew_job(&mut self, now: Time, out: &mut Vec<Output>) {
        let mut outputs = Vec::new();
        self.node.handle(now, Input::Command(Command::Mine(self.node.mining())), &mut outputs);
        outputs.retain(|output| !matches!(output, Output::Event(Event::MiningChanged { .. })));
        self.forward(now, outputs, out);
    }

    /// Adds a block that the driver has mined to the secret branch. Returns false if the block is
    /// not a part of the attack.
    fn keep_secret(&mut self, now: Time, block: &Arc<Block>, out: &mut Vec<Output>) -> bool {
        let Some(Series { attempt, .. }) = self.series else { return false };
        if let Some(race) = &mut self.race {
            // A block with another parent is dropped, because it belongs to a job that was
            // replaced.
            if block.header.parent == race.ledger.tip().id
                && let Some(events) = race.extend(block, now.as_millis())
            {
                self.node.count_withheld_block(block.id());
                out.extend(events.into_iter().map(Output::Event));
            }
        } else if self.begin_race(now, &attempt, block, out).is_none() {
            return false;
        }
        self.renew_job(now, out);
        true
    }

    /// Starts the double spend's secret branch with `block` and pays the victim, if `block` extends
    /// the public chain and contains the conflicting payment. Returns `None` otherwise.
    fn begin_race(
        &mut self,
        now: Time,
        attempt: &DoubleSpend,
        block: &Arc<Block>,
        out: &mut Vec<Output>,
    ) -> Option<()> {
        let &DoubleSpend { victim: to, amount, .. } = attempt;
        let account = self.node.ledger().state().get(&block.header.miner);
        if account.is_none_or(|account| account.balance < amount.saturating_add(FEE)) {
            self.series = None;
            out.push(Output::Event(Event::Warning {
                text: "the double spend ends: the node lacks the coins to pay".to_owned(),
            }));
            return None;
        }

        let tip = self.node.ledger().tip();
        if block.header.parent != tip.id
            || block.transactions.last() != Some(&self.conflicting_payment(attempt))
        {
            return None;
        }

        let ledger = self.node.ledger().truncated(tip.height)?;
        let payment = self.payment(attempt, to).id();
        let public_tip = tip_event(&ledger, &block.header.miner);
        let mut race = Race {
            ledger,
            blocks: Vec::new(),
            payment,
            confirmed: None,
            delivery: None,
            is_delivered: false,
            public_tip,
        };
        let events = race.extend(block, now.as_millis())?;
        self.node.count_withheld_block(block.id());
        out.push(race.event(DoubleSpendStage::Paid, attempt, self.node.ledger()));
        out.extend(events.into_iter().map(Output::Event));
        self.race = Some(Box::new(race));
        self.pass_on(now, Input::Command(Command::SampleTransfer { to, amount, fee: FEE }), out);
        Some(())
    }

    /// Ends the double-spend attempt if it is decided: publishes the secret branch if it has
    /// overtaken the public one and the victim has delivered, or gives up if it is too far behind.
    fn decide(&mut self, now: Time, out: &mut Vec<Output>) {
        let Some(series) = self.series else { return };
        let Some(race) = &mut self.race else { return };
        let attempt = series.attempt;
        let ledger = self.node.ledger();

        race.update_delivery(now, &attempt, ledger);
        // Publishing waits for any requested blocks. Otherwise the node would count a published
        // block toward the request.
        let has_won = race.is_delivered
            && race.ledger.tip().work > ledger.tip().work
            && !self.node.has_block_request();
        let (secret, public) = race.lengths(ledger);
        let is_over = has_won || public >= secret + attempt.give_up;
        if !is_over {
            return;
        }

        let Some(race) = self.race.take() else { return };
        let stage = if has_won { DoubleSpendStage::Published } else { DoubleSpendStage::GaveUp };
        out.push(race.event(stage, &attempt, ledger));
        self.series = None;
        self.paused = series.rest().map(|rest| (now + series.pause, rest));

        if has_won {
            self.reported.extend(race.blocks.iter().map(|block| block.id()));
            for block in race.blocks {
                self.pass_on(now, Input::Submitted(block), out);
            }
        } else {
            out.push(Output::Event(race.public_tip));
        }
        self.renew_job(now, out);
    }
}

impl NodeBehavior for DoubleSpender {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        let mut outputs = Vec::new();
        self.node.start(now, &mut outputs);
        self.forward(now, outputs, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if !self.has_attacked && !matches!(input, Input::Command(Command::DoubleSpend(_))) {
            return self.node.handle(now, input, out);
        }
        self.has_attacked = true;

        // After a pause, the next attempt of the series begins.
        if matches!(input, Input::Deadline)
            && let Some((_, series)) = self.paused.take_if(|(until, _)| *until <= now)
        {
            self.series = Some(series);
            self.renew_job(now, out);
        }

        let is_reading = matches!(input, Input::Command(Command::Read(_)));
        match input {
            Input::Command(Command::DoubleSpend(_)) if self.series.is_some() => {
                out.push(Output::Event(Event::Warning {
                    text: "a double spend is under way already".to_owned(),
                }));
            }
            Input::Command(Command::DoubleSpend(attempt)) => {
                self.series = Some(Series { attempt, count: Some(1), pause: Duration::ZERO });
                self.is_requested = true;
                out.push(Output::Event(Event::Misbehaving {
                    behavior: Some(AttackKind::DOUBLE_SPEND.to_owned()),
                }));
                self.renew_job(now, out);
            }
            // Between attacks, the node's outputs need no changes.
            input if self.series.is_none() && self.reported.is_empty() => {
                return self.node.handle(now, input, out);
            }
            Input::Mined(block) => {
                let is_kept = self.keep_secret(now, &block, out);
                if !is_kept {
                    self.pass_on(now, Input::Mined(block), out);
                }
            }
            input => self.pass_on(now, input, out),
        }
        // The race isn't decided on a reading of counters, which must have no effect on what
        // happens.
        if !is_reading {
            self.decide(now, out);
            self.report_end(out);
        }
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
        if !self.has_attacked {
            return self.node.next_deadline();
        }
        let delivery = match &self.race {
            Some(race) if !race.is_delivered => race.delivery,
            _ => None,
        };
        let end_of_pause = self.paused.map(|(until, _)| until);
        self.node.next_deadline().min(delivery.or(end_of_pause).unwrap_or(Time::MAX))
    }

    fn state(&self) -> &State {
        &self.node
    }

    fn into_state(self: Box<Self>) -> Option<State> {
        Some(self.node)
    }
}
