//! Looks after a running node until the shutdown: passes commands to it, reads its counters, and sends its sample payments.
//!
//! Networking, mining and sync are not here. They run in the node's own task.

use super::plan::StartPlan;
use super::sample_payments::SamplePayments;
use super::start::RunningNode;
use super::unless_shut_down;
use crate::session::Outputs;
use crate::shutdown::{Reason, Shutdown};
use crate::timer;
use rumormill_node::Node;
use rumormill_node::proto::{Command, Counters, Mining};
use rumormill_scenario::NodeCommand;
use rumormill_scenario::class::Instruction;
use rumormill_scenario::state::model::HostCommand;
use rumormill_scenario::state::{ConversationReader, RunEvent};
use rumormill_scenario::values::format::plural;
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
    let mut shut_down = pin!(shutdown.wait());

    loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => return reason,
            Some(command) = commands.recv() => match command {
                HostCommand::Mining { is_on, .. } => drop(unless_shut_down(shutdown, handler.set_mining(is_on)).await),
                command => handler.perform(command),
            },
            Some(instruction) = instructions.recv() => match instruction {
                Instruction::Show(control) => outputs.control(control),
                Instruction::Follow { dashboard, orders } => follower.follow(node, dashboard, *orders),
            },
            _ = handler.conversation_timer.tick(), if handler.conversation.is_some() => handler.read_conversation(),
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
    /// How fast the node mined when the user stopped that.
    speed_before_stop: Option<Mining>,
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

        let conversation_timer = timer::every(ConversationReader::INTERVAL, Instant::now());
        Self { node, name, outputs, payments, speed_before_stop: None, conversation: None, conversation_timer }
    }

    fn perform(&mut self, command: HostCommand) {
        match command {
            HostCommand::ToggleTraffic => self.toggle_payments(),
            HostCommand::Mine { blocks, .. } => self.mine(blocks.into()),
            HostCommand::Listen(link) => {
                self.conversation = link.map(|(node, peer)| ConversationReader::new(node, peer));
                self.conversation_timer.reset_immediately();
            }
            command => self.pass_to_node(&command),
        }
    }

    fn toggle_payments(&mut self) {
        let change = self.payments.toggle();
        self.outputs.control(RunEvent::SamplePayments { is_on: self.payments.is_on() });
        self.notify(format!("{} {change}", self.name));
    }

    async fn set_mining(&mut self, is_on: bool) {
        let Ok(mining) = self.node.query(|state| state.mining()).await else { return };
        let change = match (mining, is_on) {
            (Some(_), true) => "is mining already",
            (None, false) => "isn't mining",
            (Some(_), false) => {
                self.speed_before_stop = mining;
                self.node.command(Command::Mine(None));
                "stops mining"
            }
            (None, true) => {
                let default = Mining { tries_per_second: Mining::DEFAULT_TRIES };
                self.node.command(Command::Mine(self.speed_before_stop.or(Some(default))));
                "starts mining"
            }
        };
        self.notify(format!("{} {change}", self.name));
    }

    fn mine(&self, blocks: u64) {
        for _ in 0..blocks {
            self.node.command(Command::MineBlock);
        }
        self.notify(format!("{} mines {}", self.name, plural(blocks, "block", "blocks")));
    }

    /// Ignores commands that only a cluster has.
    fn pass_to_node(&self, command: &HostCommand) {
        match NodeCommand::of(command, |_| None) {
            Some(Ok(NodeCommand { command, description, .. })) => {
                self.node.command(command);
                self.notify(format!("{} {description}", self.name));
            }
            Some(Err(error)) => self.notify(error),
            None => {}
        }
    }

    fn notify(&self, text: String) {
        self.outputs.control(RunEvent::Notice { text });
    }

    fn read_conversation(&mut self) {
        let Some(reader) = &mut self.conversation else { return };
        if let Some(news) = reader.poll(|query| Some(self.node.capture()?.read(query))) {
            self.outputs.control(news);
        }
    }
}
