//! Carries out the commands of a single node's dashboard.

use super::practice::{PracticePeers, PracticePlan};
use super::sample_payments::SamplePayments;
use crate::session::{Outputs, own_node};
use rumormill_node::Node;
use rumormill_node::proto::{Command, EventSink, NodeEvent};
use rumormill_scenario::preset::TimedFault;
use rumormill_scenario::run::OwnFaults;
use rumormill_scenario::state::control::{
    Answer, Capability, Host, HostCommand, HostReport, NodeRequest, PlaybackRequest, Receipt,
    Refusal, RunRequest, UndoTarget, Undoable,
};
use rumormill_scenario::state::{ConversationReader, RunEvent};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// Wraps a node's event sink so that the events that [`NodeHost::observe`] needs are also sent to
/// the returned channel.
pub(crate) fn tap_changes(sink: EventSink) -> (EventSink, UnboundedReceiver<NodeEvent>) {
    let (sender, changes) = unbounded_channel();
    let tap: EventSink = Arc::new(move |event: NodeEvent| {
        if OwnFaults::follows(&event.event) {
            // Sending fails while the node stops, when nobody listens any more.
            let _ = sender.send(event.clone());
        }
        sink(event);
    });
    (tap, changes)
}

/// Carries out the dashboard's commands on a single node, and manages its faults, sample payments
/// and practice peers.
pub(crate) struct NodeHost<'a> {
    host: Host,
    node: &'a Node,
    /// The node's name in the answers to commands.
    name: String,
    outputs: &'a Outputs,
    pub(super) payments: SamplePayments,
    pub(super) practice_peers: PracticePeers<'a>,
    faults: OwnFaults,
    /// The change that undo would revert, as last reported to the dashboard.
    next_undo: Option<Undoable>,
    /// Reads the messages on the link that the dashboard shows.
    conversation: Option<ConversationReader>,
}

impl<'a> NodeHost<'a> {
    /// Creates the command handler for a running node. `payment_rate` is the value of `--traffic`.
    pub(crate) fn new(
        host: Host,
        node: &'a Node,
        name: String,
        payment_rate: Option<f64>,
        practice: PracticePlan,
        outputs: &'a Outputs,
    ) -> Self {
        let payments = SamplePayments::new(payment_rate);
        if payments.is_on() {
            outputs.control(RunEvent::SamplePayments { is_on: true });
        }

        let faults = OwnFaults::new(host, &name);
        let practice_peers = PracticePeers::new(practice, node);
        Self {
            host,
            node,
            name,
            outputs,
            payments,
            practice_peers,
            faults,
            next_undo: None,
            conversation: None,
        }
    }

    /// Carries out a command from the dashboard, and returns its answer, or `None` if it needs
    /// none.
    pub(crate) async fn perform(&mut self, command: HostCommand) -> Option<Answer> {
        let answer = match command {
            HostCommand::Playback(PlaybackRequest::Listen(link)) => {
                self.conversation = link.map(|(node, peer)| ConversationReader::new(node, peer));
                self.read_conversation();
                return None;
            }
            HostCommand::Playback(request) => {
                // The other playback requests are either refused, or ignored without an answer.
                let refusal = self.host.refuse_pacing(&request)?;
                Err(refusal)
            }
            HostCommand::Node(_, request) => self.perform_on_node(&request).await,
            HostCommand::Fault(fault) => self.perform_fault(&fault).await,
            HostCommand::Undo(target) => self.undo(target).await,
            HostCommand::Run(request) => self.perform_on_run(&request).await,
        };

        self.apply_faults();
        Some(answer)
    }

    async fn perform_on_node(&mut self, request: &NodeRequest) -> Answer {
        let is_about_mining =
            matches!(request, NodeRequest::Mine { .. } | NodeRequest::Mining { .. });
        if is_about_mining && self.host.is_class_member() {
            return Err(Refusal::MINING_IN_CLASS);
        }

        let receipt = own_node::execute(request, self.node, &self.name).await?;
        self.faults.note_request(self.elapsed(), &receipt);
        Ok(receipt)
    }

    async fn perform_fault(&mut self, fault: &TimedFault) -> Answer {
        match fault.switches_all_miners() {
            Some(is_on) => self.perform_on_node(&NodeRequest::Mining { is_on }).await,
            None => self.faults.perform(self.elapsed(), fault),
        }
    }

    async fn undo(&mut self, target: UndoTarget) -> Answer {
        let receipt = self.faults.undo(target)?;
        for reversal in std::mem::take(&mut self.faults.requests) {
            own_node::execute(&reversal, self.node, &self.name).await?;
        }
        for number in std::mem::take(&mut self.faults.removed_peers) {
            self.practice_peers.remove(number).await;
        }
        if std::mem::take(&mut self.faults.reverts_payments) {
            self.toggle_payments();
        }
        Ok(receipt)
    }

    async fn add_practice_peer(&mut self) -> Answer {
        self.host.require(Capability::PracticePeers)?;
        let (number, name) = self.practice_peers.add().await?;
        Ok(self.faults.note_practice_peer(self.elapsed(), number, &name))
    }

    async fn perform_on_run(&mut self, request: &RunRequest) -> Answer {
        let missing = match *request {
            RunRequest::AddNode { .. } => return self.add_practice_peer().await,
            RunRequest::ToggleTraffic => {
                let receipt = self.toggle_payments();
                self.faults.note_payments(self.elapsed(), self.payments.is_on());
                return Ok(receipt);
            }

            RunRequest::Topology(_) => Capability::Topology,
            RunRequest::Dismiss(_) => Capability::Dismiss,
            RunRequest::Note(_)
            | RunRequest::SavePreset(_)
            | RunRequest::SaveChains
            | RunRequest::RestoreChains(_) => Capability::ClusterFaults,
        };
        Err(self.host.refusal(missing))
    }

    fn toggle_payments(&mut self) -> Receipt {
        let change = self.payments.toggle();
        self.outputs.control(RunEvent::SamplePayments { is_on: self.payments.is_on() });
        Receipt::plain(format!("{} {change}", self.name))
    }

    fn elapsed(&self) -> Duration {
        self.outputs.clock.now().since(self.outputs.start)
    }

    /// Updates the node's active faults with an event from [`tap_changes`].
    pub(crate) fn observe(&mut self, event: &NodeEvent) {
        self.faults.observe(event.at.since(self.outputs.start), &event.event);
        self.apply_faults();
    }

    pub(super) fn awaits_expiry(&self) -> bool {
        self.faults.awaits_expiry()
    }

    pub(super) fn advance_faults(&mut self) {
        if let Some(run) = &self.outputs.state {
            self.faults.advance(&run.snapshot());
            self.apply_faults();
        }
    }

    /// Pushes changes of the active faults to the dashboard and the node.
    fn apply_faults(&mut self) {
        let has_changed_faults = !self.faults.news.is_empty();
        // Publish the faults before applying them, so that each is shown before its effects.
        for news in self.faults.news.drain(..) {
            self.outputs.control(news);
        }

        let next_undo = self.faults.next_undo();
        if self.next_undo != next_undo {
            self.next_undo.clone_from(&next_undo);
            self.outputs.report(HostReport::NextUndo(next_undo));
        }

        if has_changed_faults {
            // These are only defaults, so in a class the teacher's fault on a link takes
            // precedence.
            self.node.set_other_links(self.faults.conditions());
            self.node.command(Command::Offline(self.faults.is_offline()));
            self.node.order(self.faults.conduct());
        }
    }

    pub(super) const fn is_listening(&self) -> bool {
        self.conversation.is_some()
    }

    pub(super) fn read_conversation(&mut self) {
        let Some(reader) = &mut self.conversation else { return };
        if let Some(news) = reader.poll(|query| Some(self.node.capture()?.read(query))) {
            self.outputs.control(news);
        }
    }
}
