//! Looks after a running node until the shutdown: passes commands to it, ends its faults, reads its counters, and sends its sample payments.
//!
//! Networking, mining and sync are not here. They run in the node's own task.

use super::plan::StartPlan;
use super::sample_payments::SamplePayments;
use super::start::RunningNode;
use super::unless_shut_down;
use crate::session::{Outputs, SNAPSHOT_INTERVAL, own_node};
use crate::shutdown::{Reason, Shutdown};
use crate::timer;
use rumormill_node::Node;
use rumormill_node::chain::SealKind;
use rumormill_node::proto::{Command, Counters, Mining};
use rumormill_scenario::class::Instruction;
use rumormill_scenario::run::OwnFaults;
use rumormill_scenario::state::model::{Answer, Began, HostCommand, HostReport, Receipt, Refusal};
use rumormill_scenario::state::{ConversationReader, RunEvent};
use std::pin::pin;
use std::time::Duration;
use tokio::time::{Instant, Interval};

/// Intervals at which the node's counters are read, if somebody needs them.
const TRAFFIC_INTERVAL: Duration = Duration::from_secs(1);
const STATISTICS_INTERVAL: Duration = Duration::from_secs(10);

/// `payment_rate` is the value of `--traffic`.
pub(super) async fn serve(
    plan: &StartPlan<'_>,
    payment_rate: Option<f64>,
    running: &mut RunningNode,
    outputs: &Outputs,
    shutdown: &Shutdown,
) -> Reason {
    let RunningNode { node, commands, instructions, follower, .. } = running;
    let mut handler = CommandHandler::new(plan, payment_rate, node, outputs);

    let reads_traffic = plan.session.reads_traffic();
    let mut traffic = timer::every(TRAFFIC_INTERVAL, Instant::now());
    let mut statistics = timer::every(STATISTICS_INTERVAL, Instant::now() + STATISTICS_INTERVAL);
    let mut fault_timer = timer::every(SNAPSHOT_INTERVAL, Instant::now());
    let mut shut_down = pin!(shutdown.wait());

    loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => return reason,
            Some(command) = commands.recv() => drop(unless_shut_down(shutdown, handler.perform(command)).await),
            Some(instruction) = instructions.recv() => match instruction {
                Instruction::Show(control) => outputs.control(control),
                Instruction::Follow { dashboard, orders } => follower.follow(node, dashboard, *orders),
            },
            _ = handler.conversation_timer.tick(), if handler.conversation.is_some() => handler.read_conversation(),
            _ = fault_timer.tick(), if handler.faults.next_undo().is_some() => handler.advance_faults(),
            _ = traffic.tick(), if reads_traffic => node.command(Command::Read(Counters::Traffic)),
            _ = statistics.tick() => node.command(Command::Read(Counters::Statistics)),
            () = handler.payments.due() => drop(unless_shut_down(shutdown, handler.payments.pay(node)).await),
        }
    }
}

/// What the commands of the node's dashboard act on.
struct CommandHandler<'a> {
    node: &'a Node,
    /// What notices call the node.
    name: String,
    outputs: &'a Outputs,
    payments: SamplePayments,
    faults: OwnFaults,
    is_in_lab: bool,
    /// The hashes per second with which the node takes up mining.
    base_rate: u64,
    /// Reads the messages on the link that the dashboard shows.
    conversation: Option<ConversationReader>,
    conversation_timer: Interval,
}

impl<'a> CommandHandler<'a> {
    fn new(plan: &StartPlan<'_>, payment_rate: Option<f64>, node: &'a Node, outputs: &'a Outputs) -> Self {
        let name = match (&plan.name, node.address()) {
            (Some(name), _) => name.clone(),
            (None, Some(address)) => format!(":{}", address.port()),
            (None, None) => node.id().short(),
        };

        let payments = SamplePayments::new(payment_rate);
        if payments.is_on() {
            outputs.control(RunEvent::SamplePayments { is_on: true });
        }

        if plan.network.spec.seal != SealKind::Work {
            outputs.report(HostReport::NoProofOfWork);
        }

        let is_in_lab = plan.is_in_lab;
        if !is_in_lab {
            outputs.report(HostReport::NoMisbehavior);
        }

        let faults = OwnFaults::new(plan.network.spec.seal);
        let conversation_timer = timer::every(ConversationReader::INTERVAL, Instant::now());
        Self {
            node,
            name,
            outputs,
            payments,
            faults,
            is_in_lab,
            base_rate: Mining::DEFAULT_TRIES,
            conversation: None,
            conversation_timer,
        }
    }

    async fn perform(&mut self, command: HostCommand) {
        let answer = match command {
            HostCommand::Listen(link) => {
                self.conversation = link.map(|(node, peer)| ConversationReader::new(node, peer));
                return self.conversation_timer.reset_immediately();
            }
            _ if command.is_playback() => return,
            HostCommand::ToggleTraffic => Ok(self.toggle_payments()),
            HostCommand::Mining { is_on, rate, .. } => self.set_mining(is_on, rate).await,
            HostCommand::Misbehave { .. } if !self.is_in_lab => {
                Err(Refusal::Unsupported("misbehavior is only for lab chains, and this node has --profile public"))
            }
            _ if let Some(answer) = self.change_faults(&command) => answer,
            command => own_node::perform(&command, self.node, &self.name).await,
        };
        self.outputs.answer(answer);
    }

    /// `None` if the command isn't about faults.
    fn change_faults(&mut self, command: &HostCommand) -> Option<Answer> {
        let now = self.outputs.state.as_ref()?.snapshot().clock.elapsed;
        let answer = self.faults.perform(now, command);
        self.apply_faults();
        answer
    }

    fn advance_faults(&mut self) {
        if let Some(run) = &self.outputs.state {
            self.faults.advance(&run.snapshot());
            self.apply_faults();
        }
    }

    fn apply_faults(&mut self) {
        if self.faults.news.is_empty() {
            return;
        }

        // A fault comes before its effects.
        for news in self.faults.news.drain(..) {
            self.outputs.control(news);
        }
        self.outputs.report(HostReport::NextUndo(self.faults.next_undo()));

        self.node.set_other_links(self.faults.conditions());
        for order in self.faults.orders() {
            self.node.order(order);
        }
    }

    fn toggle_payments(&mut self) -> Receipt {
        let change = self.payments.toggle();
        self.outputs.control(RunEvent::SamplePayments { is_on: self.payments.is_on() });
        Receipt::plain(format!("{} {change}", self.name))
    }

    async fn set_mining(&mut self, is_on: bool, rate: Option<u64>) -> Answer {
        let name = &self.name;
        let mining = self.node.query(|state| state.mining()).await.map_err(|error| error.to_string())?;
        let (text, tries_per_second) = match (mining, is_on) {
            (Some(_), true) => return Err(Refusal::Needless(format!("{name} is mining already"))),
            (None, false) => return Err(Refusal::Needless(format!("{name} isn't mining"))),
            (Some(mining), false) => {
                self.base_rate = mining.tries_per_second;
                (format!("{name} stops mining"), 0)
            }
            (None, true) => (format!("{name} starts mining"), rate.unwrap_or(self.base_rate)),
        };

        self.node.command(Command::Mine(is_on.then_some(Mining { tries_per_second })));
        Ok(Receipt { text, began: Began::Mining(vec![(own_node::INDEX, tries_per_second)]) })
    }

    fn read_conversation(&mut self) {
        let Some(reader) = &mut self.conversation else { return };
        if let Some(news) = reader.poll(|query| Some(self.node.capture()?.read(query))) {
            self.outputs.control(news);
        }
    }
}
