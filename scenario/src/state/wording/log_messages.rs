//! The level and the sentence of each event, for log lines. Neither depends on earlier events,
//! except for names.

use crate::state::diagnosis::payment_status::describe_payment;
use crate::state::model::LogLevel;
use crate::state::topics::names::{Names, split_agent};
use crate::state::topics::sync::is_history;
use crate::values::format::{coins, millis, plural};
use rumormill_node::chain::PaymentStatus;
use rumormill_node::proto::{
    ConnectionId, Direction, DoubleSpendStage, Event, MessageContent, MessageStep, Reachability,
    SyncPhase, host_name,
};
use rumormill_node::util::sanitize;
use serde_json::Value;
use std::time::Duration;

/// Returns the level and the target of an event's log line, or `None` for events that only the
/// dashboard shows. `sync_target` is the height up to which the node synchronizes, or 0: blocks far
/// below it get a lower level than new ones.
#[allow(unreachable_patterns, reason = "for events that are not listed yet")]
pub fn level(event: &Event, sync_target: u64) -> Option<(LogLevel, &'static str)> {
    use LogLevel::{Debug, Info, Trace, Warn};
    Some(match event {
        Event::Started { .. } | Event::Stopped | Event::Statistics { .. } => (Info, "node"),
        Event::Warning { .. } => (Warn, "node"),
        Event::Reachability {
            reachability: Reachability::Blocked { .. } | Reachability::WrongFamily { .. },
        } => (Warn, "net"),
        Event::AddressForgotten { .. } => (Info, "peers"),
        Event::Listening { .. }
        | Event::Mapped { .. }
        | Event::Reachability { .. }
        | Event::Punched { .. } => (Info, "net"),
        Event::PunchFailed { pause, .. } => (if pause.is_some() { Warn } else { Info }, "net"),
        Event::Unmapped { .. } | Event::DialFailed { .. } => (Warn, "net"),
        Event::Connecting { .. } => (Debug, "net"),
        // An inbound connection gets its info line as a new peer, or with the reason for its end.
        // An inbound query gets none.
        Event::Connected { direction: Direction::Inbound, .. }
        | Event::Disconnected { query: true, .. } => (Debug, "net"),
        Event::Connected { .. } | Event::Disconnected { .. } => (Info, "net"),
        Event::NewPeer { .. }
        | Event::Pardoned { .. }
        | Event::Unbanned { .. }
        | Event::AddressUnbanned { .. } => (Info, "peers"),
        Event::Banned { .. } | Event::AddressBanned { .. } => (Warn, "peers"),
        Event::Reputation { delta, .. } => (if *delta < 0 { Warn } else { Debug }, "peers"),
        Event::Health { .. } | Event::Connectivity { .. } => (Debug, "peers"),
        Event::AddressesReceived { .. } | Event::PeerHeight { .. } => (Debug, "peers"),
        Event::RoundTrip { .. } => (Trace, "peers"),
        Event::BlockMined { .. } | Event::RewardsLost { .. } => (Info, "mining"),
        Event::Mining { .. } => (Debug, "mining"),
        Event::MiningChanged { .. } => (Info, "mining"),
        Event::ChainStalled { .. } => (Warn, "chain"),
        // A sync downloads thousands of old blocks, and only its progress matters.
        Event::BlockReceived { height, .. } if is_history(*height, sync_target) => (Debug, "chain"),
        Event::BlockReceived { .. } => (Info, "chain"),
        Event::BlockAccepted { .. } => (Debug, "chain"),
        Event::Reorg { .. } | Event::BlockInvalid { .. } => (Warn, "chain"),
        Event::TipChanged { .. } => (Debug, "chain"),
        Event::TransactionAccepted { from, .. } => {
            (if from.is_none() { Info } else { Debug }, "pool")
        }
        Event::TransactionRejected { .. } => (Warn, "pool"),
        Event::Payment { status, is_kept, is_received, .. } => {
            (payment_level(status, *is_kept, *is_received), "payments")
        }
        Event::Rumor { .. } => (Info, "relay"),
        Event::Published { .. } | Event::Dropped { .. } => (Debug, "relay"),
        Event::DoubleSpend { .. } | Event::Misbehaving { .. } => (Warn, "attack"),
        Event::Custom { .. } | Event::Delivery { .. } => (Info, "protocol"),
        Event::Finalized { .. } => (Info, "chain"),
        Event::DecisionRefused { .. } => (Warn, "protocol"),
        Event::ProtocolFailed { .. } => (LogLevel::Error, "protocol"),
        Event::Value { .. }
        | Event::BlockBuilt { .. }
        | Event::BlockFetched { .. }
        | Event::Agreed { .. } => (Debug, "protocol"),
        Event::ProtocolMessage(_) => (Trace, "protocol"),
        Event::RequestSent { .. } | Event::Sync { .. } => (Debug, "sync"),
        Event::StoredBlocks { .. }
        | Event::EarlierPayment { .. }
        | Event::Transfers { .. }
        | Event::Relayed { .. }
        | Event::Assembled { .. }
        | Event::Balances { .. }
        | Event::AddressBook { .. }
        | Event::PeerTip { .. }
        | Event::NextBlock { .. }
        | Event::PeerMessages { .. }
        | Event::Downloads { .. }
        | Event::TrafficStats { .. }
        | Event::Outbox { .. }
        | Event::Loss { .. } => return None,
        _ => (Debug, "node"),
    })
}

/// Returns the log level of an event, assuming that its node isn't synchronizing.
pub(super) fn usual_level(event: &Event) -> Option<LogLevel> {
    level(event, 0).map(|(level, _)| level)
}

fn payment_level(status: &PaymentStatus, is_kept: bool, is_received: bool) -> LogLevel {
    match status {
        PaymentStatus::Reversed { .. } => LogLevel::Warn,
        // The payment's submission already has an info line.
        PaymentStatus::Pending => LogLevel::Debug,
        PaymentStatus::Unaffordable | PaymentStatus::Conflict { .. } | PaymentStatus::Unknown
            if is_kept =>
        {
            LogLevel::Warn
        }
        _ if is_kept || is_received => LogLevel::Info,
        _ => LogLevel::Debug,
    }
}

/// Returns an event's line for the Logs view, if it differs from [`describe`]. That view merges and
/// counts equal lines, so the line leaves out details that change each time, such as a port.
pub(crate) fn describe_repeatable(event: &Event, names: &Names) -> Option<String> {
    let line = match event {
        Event::NewPeer { peer, address, agent, .. } => {
            format!("new peer {} at {}: {}", names.peer(peer), address.ip(), split_agent(agent).0)
        }
        Event::Disconnected { peer, address, reason, query: false, .. } => {
            format!("disconnected from {} ({}): {reason}", names.peer(peer), address.ip())
        }
        Event::Reputation { peer, delta: delta @ ..0, reason, .. } => {
            format!(
                "{} lost {} reputation: {reason}",
                names.peer(peer),
                hundredths(delta.saturating_neg())
            )
        }
        _ => return None,
    };
    Some(sanitize(&line))
}

/// Describes an event without the name of its node; empty for events without a [`level`].
/// `peer_name` returns the name of a connection's peer.
pub fn describe(
    event: &Event,
    names: &Names,
    peer_name: &dyn Fn(ConnectionId) -> String,
) -> String {
    let text = match event {
        Event::Started { id, height, mining: Some(rate), .. } => {
            let id = id.short();
            format!("started as {id} at height {height}, mining at {rate} hashes per second")
        }
        Event::Started { id, height, mining: None, .. } => {
            format!("started as {} at height {height}, not mining", id.short())
        }
        Event::Listening { address } => format!("listening on {address}"),
        Event::Mapped { address } => format!("reachable from outside at {address}"),
        Event::Unmapped { address } => format!("no longer reachable from outside at {address}"),
        Event::Reachability { reachability } => reachability.to_string(),
        Event::Punched { peer, via, .. } => {
            format!(
                "hole punching to {} succeeded, with the help of {}",
                names.peer(peer),
                names.peer(via)
            )
        }
        Event::PunchFailed { peer, address, reason, pause, .. } => {
            let retry = retry_clause(*pause);
            format!("hole punching to {} ({address}) failed: {reason}{retry}", names.peer(peer))
        }
        Event::AddressForgotten { address } => format!("forgot the address {address}"),
        Event::Connecting { address } => format!("connecting to {address}"),
        Event::DialFailed { address, reason, retry_in } => {
            format!("cannot connect to {address}: {reason}{}", retry_clause(Some(*retry_in)))
        }
        Event::Connected { address, direction: Direction::Outbound, peer, .. } => {
            format!("connected to {address} ({})", names.peer(peer))
        }
        Event::Connected { address, peer, .. } => {
            format!("connected from {address} ({})", names.peer(peer))
        }
        Event::NewPeer { peer, address, agent, version, height, .. } => {
            let (agent, _) = split_agent(agent);
            format!(
                "new peer {} at {address}: {agent}, protocol {version}, height {height}",
                names.peer(peer)
            )
        }
        Event::Disconnected { peer, address, query: true, .. } => {
            format!("inbound query of {} ({address}) ended", names.peer(peer))
        }
        Event::Disconnected { peer, address, reason, .. } => {
            format!("disconnected from {} ({address}): {reason}", names.peer(peer))
        }
        Event::RoundTrip { connection, time } => {
            format!("round trip to {}: {}", peer_name(*connection), duration(*time))
        }
        Event::PeerHeight { connection, height } => {
            format!("{} is at height {height}", peer_name(*connection))
        }
        Event::Reputation { peer, delta, value, reason, .. } => {
            let before = hundredths(value.saturating_sub(*delta));
            let after = hundredths(*value);
            format!("reputation of {}: {before} -> {after}: {reason}", names.peer(peer))
        }
        Event::Banned { peer, reason, time } => {
            format!("banned {} for {}: {reason}", names.peer(peer), duration(*time))
        }
        Event::Pardoned { peer } => {
            format!("pardoned {}, whose reputation starts again at 0", names.peer(peer))
        }
        Event::Unbanned { peer } => format!("the ban of {} has ended", names.peer(peer)),
        Event::AddressBanned { address, reason, time } => {
            format!("banned the address {} for {}: {reason}", host_name(*address), duration(*time))
        }
        Event::AddressUnbanned { address } => {
            format!("the ban of the address {} has ended", host_name(*address))
        }
        Event::Health { scores } => describe_health(scores, peer_name),
        Event::Connectivity { known, tried, counts } => {
            let addresses = plural(*known as u64, "address", "addresses");
            let counts: String =
                counts.iter().map(|count| format!(", {} {}", count.name, count.count)).collect();
            format!("{addresses}, {tried} tried{counts}")
        }
        Event::AddressesReceived { connection, count, known } => {
            format!(
                "{} from {}, {known} known",
                plural(*count as u64, "address", "addresses"),
                peer_name(*connection)
            )
        }
        Event::BlockMined { id, height, transactions, reward, stream, .. } => {
            let transactions = plural(*transactions as u64, "transaction", "transactions");
            format!(
                "mined block {height} ({}): {transactions}, reward {}{}",
                id.short(),
                coins(*reward),
                stream_clause(*stream, names)
            )
        }
        Event::BlockReceived { id, height, transactions, peer, stream, .. } => {
            let transactions = plural(*transactions as u64, "transaction", "transactions");
            format!(
                "received block {height} ({}) from {}: {transactions}{}",
                id.short(),
                names.peer(peer),
                stream_clause(*stream, names)
            )
        }
        Event::TipChanged { id, height, .. } => format!("tip is block {height} ({})", id.short()),
        Event::Reorg { depth, fork_height, old_tip, new_tip } => {
            let blocks = plural(*depth, "block", "blocks");
            format!(
                "reorg: left {blocks} above {fork_height}, tip {} -> {}",
                old_tip.short(),
                new_tip.short()
            )
        }
        Event::RewardsLost { blocks, amount, is_lower_bound, .. } => {
            let at_least = if *is_lower_bound { "at least " } else { "" };
            format!(
                "lost {at_least}{} in rewards: a reorg dropped {blocks} of this node's blocks",
                coins(*amount)
            )
        }
        Event::BlockInvalid { id, reason, .. } => {
            format!("block {} is invalid: {reason}", id.short())
        }
        Event::TransactionAccepted { id, from: Some(connection) } => {
            format!("transaction {} from {}", id.short(), peer_name(*connection))
        }
        Event::TransactionAccepted { id, from: None } => {
            format!("submitted transaction {}", id.short())
        }
        Event::TransactionRejected { id, reason } => {
            format!("transaction {} rejected: {reason}", id.short())
        }
        Event::Payment {
            id,
            transfer,
            status: PaymentStatus::Confirmed { height, .. },
            is_received: true,
            ..
        } => {
            let amount = coins(transfer.amount);
            let from = names.account(&transfer.from);
            format!("received {amount} from {from}: payment {} is in block {height}", id.short())
        }
        Event::Payment { id, transfer, status, .. } => {
            describe_payment(id, transfer, status, &|account| names.account(account))
        }
        Event::Published { topic, kind, bytes, from, .. } => {
            let how = describe_publication(*bytes as u64, from.map(peer_name));
            format!("{topic} {kind} {how}")
        }
        Event::Rumor { origin, text, .. } => format!("rumor from {}: {text}", names.peer(origin)),
        Event::Dropped { id, connection, reason } => {
            format!("dropped {} from {}: {reason}", id.short(), peer_name(*connection))
        }
        Event::BlockAccepted { id, height, connection } => {
            format!("{} accepted block {height} ({})", peer_name(*connection), id.short())
        }
        Event::DoubleSpend { stage, victim, amount, secret, public, .. } => {
            describe_double_spend(*stage, &names.account(victim), *amount, *secret, *public)
        }
        Event::Misbehaving { behavior: Some(behavior) } => format!("misbehaves: {behavior}"),
        Event::Misbehaving { behavior: None } => "behaves again".to_owned(),
        Event::Custom { protocol, text } => {
            format!("{protocol}: {}", names.replace_known_ids(&text.replace('\t', "    ")))
        }
        Event::Agreed { protocol, key, value } => names
            .replace_known_ids(&format!("{protocol}: all nodes must agree that {key} is {value}")),
        Event::ProtocolMessage(step) => describe_step(step, names).unwrap_or_else(|| values(event)),
        Event::Delivery { peer, result, .. } => {
            describe_delivery(&names.peer(peer), result.confirmed_after)
        }
        Event::ProtocolFailed { protocol, text, .. } => format!("{protocol} has failed: {text}"),
        Event::BlockFetched { id, height } => {
            format!("fetched block {height} {} on request", id.short())
        }
        Event::Finalized { id, height } => format!("block {height} {} is final", id.short()),
        Event::BlockBuilt { id, height } => {
            format!("built block {height} {} on request", id.short())
        }
        Event::DecisionRefused { refusal } => refusal.to_string(),
        Event::Value { name, value } => {
            format!("{name} is {}", names.replace_ids(&value.to_string()))
        }
        Event::RequestSent { connection, request } => {
            format!("requested {request} from {}", peer_name(*connection))
        }
        Event::Mining { height, difficulty } => {
            format!("working on block {height}, difficulty {difficulty}")
        }
        Event::MiningChanged { tries_per_second: Some(tries) } => {
            format!("mining at {tries} hashes per second")
        }
        Event::MiningChanged { tries_per_second: None } => "stopped mining".to_owned(),
        Event::ChainStalled { .. } => "no new block for much longer than the block time".to_owned(),
        Event::Sync { phase, height, headers, target, from, .. } => {
            let source = from.map(peer_name);
            format!("sync: {}", describe_sync(*phase, *height, *headers, *target, source))
        }
        Event::Statistics { blocks, transactions, balance, peers, mempool, unstored } => format!(
            "{}, {}, balance {}, {}, {mempool} in the mempool{}",
            plural(*blocks, "block", "blocks"),
            plural(*transactions, "transaction", "transactions"),
            coins(*balance),
            plural(*peers as u64, "peer", "peers"),
            unstored_clause(*unstored),
        ),
        Event::Warning { text } => text.clone(),
        Event::Stopped => "stopped".to_owned(),
        _ if usual_level(event).is_none() => String::new(),
        _ => values(event),
    };
    // User agents and reasons can come from untrusted peers.
    sanitize(&text)
}

/// Returns the end of a sentence that says when the node tries again, or nothing without a backoff.
fn retry_clause(backoff: Option<Duration>) -> String {
    match backoff {
        Some(backoff) => format!("; trying again in {}", duration(backoff)),
        None => String::new(),
    }
}

/// Returns the end of a sentence that names a block's stream, or nothing if there is only one.
fn stream_clause(stream: u8, names: &Names) -> String {
    if names.has_streams || stream > 0 { format!(", stream {stream}") } else { String::new() }
}

/// Returns the end of a sentence that counts the blocks that aren't stored, if there are any.
fn unstored_clause(unstored: u64) -> String {
    if unstored > 0 { format!(", {unstored} not stored") } else { String::new() }
}

fn describe_health(
    scores: &[(ConnectionId, u8)],
    peer_name: &dyn Fn(ConnectionId) -> String,
) -> String {
    let scores: Vec<String> = scores
        .iter()
        .map(|(connection, score)| format!("{} {score}%", peer_name(*connection)))
        .collect();
    format!("health: {}", scores.join(", "))
}

/// Describes the source and the size of a gossip message. Without a `sender`, the node has
/// published the message itself.
fn describe_publication(bytes: u64, sender: Option<String>) -> String {
    let source = match sender {
        Some(sender) => format!("received from {sender}"),
        None => "published".to_owned(),
    };
    if bytes == 0 { source } else { format!("{source}: {}", plural(bytes, "byte", "bytes")) }
}

fn describe_delivery(peer: &str, confirmed_after: Option<Duration>) -> String {
    match confirmed_after {
        Some(time) => format!("{peer} confirmed a message after {}", millis(time)),
        None => format!("{peer} did not confirm a message in time"),
    }
}

/// Describes a stage of a double spend. `secret` and `public` are the lengths of the two branches.
fn describe_double_spend(
    stage: DoubleSpendStage,
    victim: &str,
    amount: u64,
    secret: u64,
    public: u64,
) -> String {
    let amount = coins(amount);
    let secret = plural(secret, "secret block", "secret blocks");
    match stage {
        DoubleSpendStage::Paid => {
            format!("pays {victim} {amount}, and has {secret} in which it keeps these coins")
        }
        DoubleSpendStage::Published => {
            format!("publishes {secret} against {public}, to take {amount} back from {victim}")
        }
        DoubleSpendStage::GaveUp => {
            format!("gives up with {secret} against {public}: {victim} keeps {amount}")
        }
    }
}

/// Describes the phase and progress of a sync. `source` is the peer that sends the headers.
fn describe_sync(
    phase: SyncPhase,
    height: u64,
    headers: u64,
    target: u64,
    source: Option<String>,
) -> String {
    match phase {
        SyncPhase::Idle => "waiting for peers".to_owned(),
        SyncPhase::Discovering => "looking for a longer chain".to_owned(),
        SyncPhase::Headers => {
            let from = source.map_or_else(String::new, |source| format!(" from {source}"));
            // The number of headers to download is unknown until the first ones arrive.
            let progress =
                if target > height { format!(" {headers} of {target}") } else { String::new() };
            format!("headers{progress}{from}")
        }
        SyncPhase::State => format!("state at block {target}"),
        SyncPhase::Blocks => format!("blocks {height} of {target}"),
        SyncPhase::Validating => format!("validating {height} of {target}"),
        SyncPhase::Synced => format!("at the tip, height {height}"),
        SyncPhase::Paused => format!("paused at block {height} of {target}"),
    }
}

fn describe_step(step: &MessageStep, names: &Names) -> Option<String> {
    let line = |MessageContent { protocol, kind, data, .. }: &MessageContent, route: String| {
        format!("{protocol}: {kind} {route}: {}", names.replace_known_ids(data))
    };
    Some(match step {
        MessageStep::Sent { to: Some(to), content, .. } => {
            line(content, format!("to {}", names.peer(to)))
        }
        MessageStep::Sent { to: None, content, .. } => line(content, "to all".to_owned()),
        MessageStep::Received { from, content, .. } => {
            line(content, format!("from {}", names.peer(from)))
        }
        MessageStep::Lost { reason, .. } => format!("its last message is lost, because {reason}"),
        MessageStep::Duplicated { .. } => "the link duplicates its last message".to_owned(),
        MessageStep::Timer { name } => format!("the timer {name} has fired"),
        MessageStep::Stored => "its protocol has changed what it stores".to_owned(),
        _ => return None,
    })
}

/// Formats an event generically, as its name and fields: `mining: height 13, difficulty 9`.
fn values(event: &Event) -> String {
    let Ok(Value::Object(fields)) = serde_json::to_value(event) else { return String::new() };
    let values = fields.iter().filter(|(name, _)| *name != "event").map(|(name, value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        format!("{} {value}", name.replace('_', " "))
    });
    let values = values.collect::<Vec<_>>().join(", ");

    let name = <&str>::from(event).replace('-', " ");
    if values.is_empty() { name } else { format!("{name}: {values}") }
}

/// Formats hundredths with at most one decimal: `-52`, `0.1`.
pub(super) fn hundredths(value: i32) -> String {
    let text = format!("{:.1}", f64::from(value) / 100.0);
    match text.strip_suffix(".0") {
        Some("-0") => "0".to_owned(),
        Some(integer) => integer.to_owned(),
        None => text,
    }
}

/// Formats a duration in a single unit: `840 ms`, `1.6 s`, `42 s`, `10 min`, `24 h`.
pub(super) fn duration(time: Duration) -> String {
    let seconds = time.as_secs();
    match seconds {
        0 if time < Duration::from_millis(1) => format!("{} us", time.as_micros()),
        0 => format!("{} ms", time.as_millis()),
        1..10 => format!("{:.1} s", time.as_secs_f64()),
        10..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_without_a_sentence_shows_its_values() {
        assert_eq!(values(&Event::Stopped), "stopped");
        assert_eq!(
            values(&Event::Mining { height: 13, difficulty: 9 }),
            "mining: height 13, difficulty 9"
        );
        assert_eq!(
            values(&Event::Warning { text: "the disk is full".to_owned() }),
            "warning: text the disk is full"
        );
        let mining = Event::MiningChanged { tries_per_second: Some(9) };
        assert_eq!(values(&mining), "mining changed: tries per second 9");
    }
}
