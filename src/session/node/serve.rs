//! Looks after a running node until the shutdown: passes commands to it, ends its faults, reads its
//! counters, and times its sample payments and those of its practice peers.
//!
//! Networking, mining and sync are not here. They run in the node's own task.

use super::commands::NodeHost;
use super::plan::StartPlan;
use super::start::RunningNode;
use super::unless_shut_down;
use crate::session::{Outputs, SNAPSHOT_INTERVAL};
use crate::shutdown::{Shutdown, ShutdownReason};
use crate::timer;
use rumormill_node::proto::{Command, Counters};
use rumormill_scenario::class::Instruction;
use rumormill_scenario::state::ConversationReader;
use std::pin::pin;
use std::time::Duration;
use tokio::time::Instant;

/// The interval at which the node's traffic counters are read, if something needs them.
const TRAFFIC_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which the node's statistics are read.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(10);

/// Runs the command and timer loop of a node until the shutdown, and returns its reason.
/// `payment_rate` is the value of `--traffic`.
pub(super) async fn serve(
    plan: &StartPlan<'_>,
    payment_rate: Option<f64>,
    running: &mut RunningNode,
    outputs: &Outputs,
    shutdown: &Shutdown,
) -> ShutdownReason {
    let RunningNode { node, commands, changes, instructions, follower, .. } = running;
    let name = match (&plan.name, node.address()) {
        (Some(name), _) => name.clone(),
        (None, Some(address)) => format!(":{}", address.port()),
        (None, None) => node.id().short(),
    };
    let mut host = NodeHost::new(plan.host(), node, name, payment_rate, plan.practice(), outputs);

    let reads_traffic = plan.session.reads_traffic();
    let mut traffic = timer::every(TRAFFIC_INTERVAL, Instant::now());
    let mut statistics = timer::every(STATISTICS_INTERVAL, Instant::now() + STATISTICS_INTERVAL);
    let mut fault_timer = timer::every(SNAPSHOT_INTERVAL, Instant::now());
    let mut conversation_timer = timer::every(ConversationReader::INTERVAL, Instant::now());
    let mut shut_down = pin!(shutdown.wait());

    loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => return reason,
            // Handle events before commands, so that an undo knows whether its change still stands.
            Some(event) = changes.recv() => host.observe(&event),
            Some(command) = commands.recv() => {
                let performed = unless_shut_down(shutdown, host.perform(command)).await;
                if let Some(answer) = performed.flatten() {
                    outputs.answer(answer);
                }
            }
            Some(instruction) = instructions.recv() => match instruction {
                Instruction::Show(control) => outputs.control(control),
                Instruction::Follow { dashboard, orders } => {
                    follower.follow(node, dashboard, *orders);
                }
            },
            _ = conversation_timer.tick(), if host.is_listening() => host.read_conversation(),
            _ = fault_timer.tick(), if host.awaits_expiry() => host.advance_faults(),
            _ = traffic.tick(), if reads_traffic => node.command(Command::Read(Counters::Traffic)),
            _ = statistics.tick() => node.command(Command::Read(Counters::Statistics)),
            // A payment that fails only skips its turn.
            () = host.payments.due() => {
                unless_shut_down(shutdown, host.payments.pay(node)).await;
            }
            () = host.practice_peers.due() => {
                unless_shut_down(shutdown, host.practice_peers.take_turn()).await;
            }
        }
    }
}
