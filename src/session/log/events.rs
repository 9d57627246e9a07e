//! The lines of a node's events. Generated payments would fill the log with two lines each, so they
//! get fewer.

use super::{EVENT_TARGET, USERS_PAYMENT};
use rumormill_node::chain::{PaymentStatus, TxId};
use rumormill_node::proto::{ConnectionId, Event, NodeEvent};
use rumormill_scenario::limits::MAX_SAMPLE_PAYMENT;
use rumormill_scenario::state::model::LogLevel;
use rumormill_scenario::state::{Names, Routine, describe, is_users_payment, level};
use rumormill_scenario::values::format::coins;
use std::sync::atomic::{AtomicU64, Ordering};
use tracing::Level;

/// Logs the events of a single node.
pub(crate) struct EventLog {
    names: Names,
    sync_target: AtomicU64,
    routine: Routine,
    /// The ids of the users' payments whose status was reported since the last event of another
    /// kind. The node reports a payment's status just before its submission, so this list
    /// identifies the submission as a user's.
    user_payments: Vec<TxId>,
    /// The small payments to the node in the latest block, which are logged together in one line.
    /// There is no way to tell whether a user or a payment generator made them.
    received: Vec<NodeEvent>,
    /// The height of the block whose small payments are being collected for one line.
    height: u64,
}

impl EventLog {
    pub(crate) fn new(names: Names) -> Self {
        Self {
            names,
            sync_target: AtomicU64::default(),
            routine: Routine::default(),
            user_payments: Vec::new(),
            received: Vec::new(),
            height: 0,
        }
    }

    pub(crate) fn add(&mut self, event: NodeEvent) {
        self.names.follow(event.node, &event.event);

        let is_by_user = is_users_payment(&event.event, MAX_SAMPLE_PAYMENT);
        let level = level_of(&event, &self.sync_target)
            .map(|usual| self.routine.level(event.at, event.node, &event.event, usual));

        match event.event {
            // Collect the small payments that a block brings, to log them in one line.
            Event::Payment {
                status: PaymentStatus::Confirmed { height, .. },
                is_received: true,
                ..
            } if !is_by_user => {
                if self.height != height {
                    self.write_received();
                    self.height = height;
                }
                self.received.push(event);
            }
            Event::Payment { id, is_kept, .. } => {
                if is_kept {
                    self.user_payments.push(id);
                }
                write(&event, &self.names, level, is_by_user, "");
            }
            // Any other event ends a series of payments.
            _ => {
                self.write_received();
                let is_users_submission = match event.event {
                    Event::TransactionAccepted { id, from: None } => {
                        self.user_payments.contains(&id)
                    }
                    _ => false,
                };
                self.user_payments.clear();

                let summary = self.routine.summary(event.node, &event.event).unwrap_or_default();
                write(&event, &self.names, level, is_users_submission, &summary);
            }
        }
    }

    fn write_received(&mut self) {
        match &std::mem::take(&mut self.received)[..] {
            [] => {}
            [only] => write(only, &self.names, Some(LogLevel::Info), true, ""),
            all @ [first, ..] => {
                let list = self.list_by_payer(all);
                let node = self.names.node(first.node);
                tracing::info!(
                    target: EVENT_TARGET,
                    %node,
                    "received {} small payments in block {}{list}",
                    all.len(),
                    self.height
                );
            }
        }
    }

    /// Lists the ids and amounts of payments, and names the payer whenever that changes.
    fn list_by_payer(&self, payments: &[NodeEvent]) -> String {
        let mut list = String::new();
        let mut last_payer = None;
        for event in payments {
            let Event::Payment { id, transfer, .. } = &event.event else { continue };
            if last_payer == Some(transfer.from) {
                list.push(',');
            } else {
                list.push_str(&format!("; from {}:", self.names.account(&transfer.from)));
            }
            list.push_str(&format!(" {} {}", id.short(), coins(transfer.amount)));
            last_payer = Some(transfer.from);
        }
        list
    }
}

/// Logs a node's event. `sync_target` tracks the height up to which the node is synchronizing.
pub fn event(event: &NodeEvent, names: &Names, sync_target: &AtomicU64) {
    write(
        event,
        names,
        level_of(event, sync_target),
        is_users_payment(&event.event, MAX_SAMPLE_PAYMENT),
        "",
    );
}

fn level_of(event: &NodeEvent, sync_target: &AtomicU64) -> Option<LogLevel> {
    if let Event::Sync { target, .. } = event.event {
        sync_target.store(target, Ordering::Relaxed);
    }
    level(&event.event, sync_target.load(Ordering::Relaxed)).map(|(level, _)| level)
}

fn sentence(event: &Event, names: &Names) -> String {
    let text =
        describe(event, names, &|connection: ConnectionId| format!("connection {}", connection.0));
    match event {
        // A peer's name is only a claim, so log its id once too.
        Event::NewPeer { peer, .. } => format!("{text}, id {}", peer.short()),
        _ => text,
    }
}

fn write(
    event: &NodeEvent,
    names: &Names,
    level: Option<LogLevel>,
    is_users_payment: bool,
    summary: &str,
) {
    /// Logs with a level and a name that are known only at run time.
    macro_rules! log {
        ($level:expr, $name:expr) => {
            // The event is described only if the level is enabled.
            tracing::event!(
                name: $name, target: EVENT_TARGET, $level,
                { node = %names.node(event.node) }, "{}{summary}", sentence(&event.event, names)
            )
        };
    }
    match level {
        Some(LogLevel::Warn) if is_users_payment => log!(Level::WARN, USERS_PAYMENT),
        Some(LogLevel::Info) if is_users_payment => log!(Level::INFO, USERS_PAYMENT),
        Some(LogLevel::Error) => log!(Level::ERROR, "event"),
        Some(LogLevel::Warn) => log!(Level::WARN, "event"),
        Some(LogLevel::Info) => log!(Level::INFO, "event"),
        Some(LogLevel::Debug) => log!(Level::DEBUG, "event"),
        Some(LogLevel::Trace) => log!(Level::TRACE, "event"),
        None => {}
    }
}
