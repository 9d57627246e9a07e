//! How each event changes the state of a run.

use super::connections::{PeerConnection, push_bounded};
use super::labels::{describe, duration, hundredths, is_history};
use super::limits::{COUNTERS, RTT_SAMPLES};
use super::model::{AddressBook, Ban, BlockLine, Direction, KnownAddress, Mining, Outbox, Peer, RefusedCopy, RelayKind, Stall};
use super::names::split_agent;
use super::node_view::is_downloading;
use super::relays::{Arrival, Item, Source, add_reorg, count_drop};
use super::run_state::RunState;
use super::{absent_peers, dials};
use crate::preset::AttackKind;
use crate::values::format::plural;
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::proto::limits::PROTOCOL_VALUES;
use rumormill_node::proto::{BanReason, DropReason, Event, OutboxStats, PeerTraffic, ProtocolValue, host_name};
use rumormill_node::util::sanitize;
use std::sync::Arc;
use std::time::Duration;

impl RunState {
    /// Applies an event of a node.
    pub(super) fn apply_event(&mut self, at: Duration, index: u32, event: &Event) {
        let Some(view) = self.nodes.get_mut(&index) else { return };
        let source = |peer: &NodeId| self.names.index_of(peer).map_or(Source::ExternalPeer(*peer), Source::Node);
        let arrival = |source, is_history| Arrival { at, node: index, source, is_history, running: self.running };
        match event {
            Event::Started { id, height, tip, balance, max_peers, mining } => {
                view.restart(at);
                (view.id, view.node.id) = (*id, id.to_string());
                view.node.max_peers = saturating_u32(*max_peers);
                // The smallest unit is a hundredth of a coin.
                view.node.balance = *balance;
                view.node.mining = mining.map(|tries| Mining { tries_per_second: tries, ..Mining::default() });
                view.set_tip(at, *height, *tip);
                self.tree.set_tip(index, *height, *tip);
                self.count_running();
            }
            Event::StoredBlocks { blocks } => {
                for block in blocks {
                    let miner_id = NodeId(block.miner.0);
                    let (miner, from) = (self.names.peer(&miner_id), Some("stored".to_owned()));
                    let line = BlockLine {
                        miner,
                        miner_id,
                        from,
                        age: block.age,
                        ..block_line(at, block.id.short(), block.height, block.transactions, block.size, block.difficulty)
                    };
                    self.relays.add_stored(&block.id);
                    self.tree.add(block.id, block.parent, &line);
                    self.tree.set_header(&block.id, block.header.as_ref());
                    view.blocks.add(block.id, block.parent, line);
                }
            }
            Event::Listening { address } => view.node.address = address.to_string(),
            Event::Finalized { height, .. } => view.node.final_height = Some(*height),
            Event::Reachability { reachability } => view.node.reachability = *reachability,
            // Recordings and members of a class can contain anything.
            Event::Value { name, value } => {
                let values = &mut view.node.values;
                if value.check(name).is_ok() && (values.len() < PROTOCOL_VALUES || values.contains_key(name)) {
                    let shown = match value {
                        ProtocolValue::Text(text) => ProtocolValue::Text(sanitize(&self.names.replace_ids(text))),
                        number => number.clone(),
                    };
                    self.sequence.set_value(at, &view.node.name, name, shown.clone());
                    values.insert(name.clone(), shown);
                }
            }
            Event::MiningChanged { tries_per_second } => {
                view.node.mining = tries_per_second.map(|tries| Mining { tries_per_second: tries, ..Mining::default() });
            }
            // A node that does not mine can still mine single blocks.
            Event::Mining { difficulty, .. } => view.node.mining.iter_mut().for_each(|mining| mining.difficulty = *difficulty),
            Event::ChainStalled { block_time, hashes, ahead } => {
                view.node.stall = Some(Stall { block_time: *block_time, hashes: *hashes, ahead: *ahead });
            }
            Event::Sync { phase, height, headers, target, downloaded, from, state, history } => {
                view.set_sync(at, *phase, *height, *target);
                let from = from.and_then(|from| view.connections.get(from));
                view.node.sync.from = from.map(|connection| connection.peer.name.clone());
                (view.node.sync.headers, view.node.sync.downloaded) = (*headers, *downloaded);
                (view.node.sync.state, view.node.sync.history) = (*state, *history);
            }
            Event::Downloads { peers, requested, downloaded } => view.set_downloads(peers, requested, downloaded),
            Event::TrafficStats { peers, duplicates, mempool, mempool_bytes, messages, peer_bandwidth, condition } => {
                view.set_condition(condition);
                view.node.peer_bandwidth = *peer_bandwidth;
                view.node.mempool = (*mempool as u64, *mempool_bytes as u64);
                view.node.left_mempool = 0;
                let sample = view.update_traffic(at, peers);
                view.update_messages(messages, &mut self.messages);
                let totals = &mut self.base.totals;
                let new_duplicates = duplicates.saturating_sub(std::mem::replace(&mut view.duplicates, *duplicates));
                totals.duplicates = totals.duplicates.saturating_add(new_duplicates);
                totals.add(&sample);
            }
            Event::Statistics { transactions, balance, unstored, .. } => {
                view.node.unstored_blocks = *unstored;
                view.node.transactions = *transactions;
                view.node.balance = *balance;
            }
            Event::Connectivity { known, tried, counts } => {
                view.node.known_addresses = saturating_u32(*known);
                view.node.tried_addresses = saturating_u32(*tried);
                let counters = counts.iter().take(COUNTERS);
                view.node.connectivity = counters.map(|counter| (counter.name.to_string(), counter.count)).collect();
            }
            Event::AddressBook { entries } => {
                let entries =
                    entries.iter().map(|entry| KnownAddress::new(entry, |start| self.names.starting_with(start))).collect();
                view.node.address_book = Some(Arc::new(AddressBook { at, entries }));
            }
            Event::Warning { text } => view.add_warning(at, text),
            Event::BlockAccepted { id, .. } => view.blocks.accept(*id),
            Event::Stopped => self.stop(at, index, "stopped".to_owned()),
            Event::Banned { peer, reason, time } => {
                let connection = view.connections.list.iter().find(|connection| connection.id == *peer);
                let change = connection.and_then(|connection| connection.peer.reputation_history.first());
                // The last change is the cause only if it is the penalty for this misbehavior.
                let change = change.filter(|change| change.delta < 0.0 && matches!(reason, BanReason::Misbehavior(_)));
                let note = change.map_or_else(String::new, |change| {
                    let text = |value: f64| hundredths((value * 100.0).round() as i32);
                    format!(", reputation {} -> {}", text(change.value - change.delta), text(change.value))
                });
                let (name, id) = (self.names.peer(peer), peer.to_string());
                self.add_ban(at, index, ban(name, id, reason, at.saturating_add(*time)), &note);
            }
            Event::AddressBanned { address, reason, time } => {
                let (name, id) = (host_name(*address), address.to_string());
                self.add_ban(at, index, ban(name, id, reason, at.saturating_add(*time)), "");
            }
            Event::Unbanned { peer } => {
                // The node forgets the reputation too.
                view.connections.remembered.retain(|(id, _)| id != peer);
                view.node.bans.retain(|ban| ban.id != peer.to_string());
            }
            Event::AddressUnbanned { address } => view.node.bans.retain(|ban| ban.id != address.to_string()),
            Event::BlockMined { id, parent, height, transactions, size, difficulty, stream, header, .. } => {
                view.node.blocks_mined = view.node.blocks_mined.saturating_add(1);
                let (miner, miner_id) = (view.node.name.clone(), view.id);
                let line = BlockLine {
                    miner,
                    miner_id,
                    stream: *stream,
                    ..block_line(at, id.short(), *height, *transactions, *size, *difficulty)
                };
                self.tree.add(*id, *parent, &line);
                self.tree.set_header(id, header.as_deref());
                self.tree.set_secret(*height, id, view.node.hides_blocks());
                view.blocks.add(*id, *parent, line);
                self.relays.add_arrival(Item::Block(*id, *height, miner_id), arrival(Source::Local, false));
            }
            Event::BlockReceived {
                id,
                parent,
                height,
                transactions,
                size,
                difficulty,
                stream,
                age,
                miner,
                connection,
                peer,
                header,
            } => {
                view.node.blocks_received = view.node.blocks_received.saturating_add(1);
                let miner_id = NodeId(miner.0);
                let (miner, from) = (self.names.peer(&miner_id), Some(self.names.peer(peer)));
                let line = block_line(at, id.short(), *height, *transactions, *size, *difficulty);
                let line = BlockLine { miner, miner_id, from, stream: *stream, age: *age, ..line };
                self.tree.add(*id, *parent, &line);
                self.tree.set_header(id, header.as_deref());
                if !view.node.hides_blocks() {
                    self.tree.set_secret(*height, id, false);
                }
                view.blocks.add(*id, *parent, line);
                if let Some(connection) = view.connections.get_mut(*connection) {
                    connection.peer.last_received = Some(format!("block {height}"));
                    connection.count_block(at, is_downloading(view.node.sync.phase));
                }
                // A miner has its own block, whoever has relayed it first.
                for connection in view.connections.list.iter_mut().filter(|connection| connection.id == miner_id) {
                    connection.mined = connection.mined.max(*height);
                    connection.peer.height = connection.peer.height.max(*height);
                }
                let is_history = is_history(*height, view.node.sync.target);
                self.relays.add_arrival(Item::Block(*id, *height, miner_id), arrival(source(peer), is_history));
            }
            Event::TipChanged { id, height, balance, transactions } => {
                view.set_tip(at, *height, *id);
                self.tree.set_tip(index, *height, *id);
                view.node.balance = *balance;
                let mined = transactions.saturating_sub(std::mem::replace(&mut view.node.transactions, *transactions));
                view.node.left_mempool = view.node.left_mempool.saturating_add(mined);
            }
            Event::Balances { peers } => {
                for connection in &mut view.connections.list {
                    connection.peer.balance = peers.iter().find(|(id, _)| *id == connection.id).map(|(_, balance)| *balance);
                }
            }
            Event::DoubleSpend { .. } => {
                // Any miner can begin one.
                view.node.adversary.get_or_insert_with(|| AttackKind::DOUBLE_SPEND.to_owned());
                let note = describe(event, &self.names, &|_| String::new());
                self.relays.add_note(at, RelayKind::Attack, vec![view.node.name.clone()], note);
            }
            Event::Transfers { id, transfers } => self.tree.set_transfers(id, transfers),
            Event::Relayed { id, to } => {
                let receivers = to.iter().filter_map(|connection| view.connections.get(*connection));
                self.relays.add_receivers(id, receivers.map(|connection| &connection.peer.name));
            }
            Event::Reorg { depth, fork_height, old_tip, new_tip } => {
                self.base.totals.reorgs = self.base.totals.reorgs.saturating_add(1);
                let (count, deepest) = view.node.reorgs;
                view.node.reorgs = (count.saturating_add(1), deepest.max(*depth));
                let branches = [old_tip, new_tip].map(|tip| self.tree.branch(tip, *fork_height));
                let is_new = add_reorg(&mut self.base.reorgs, at, index, (*fork_height, *depth), branches);
                self.base.totals.combined_reorgs = self.base.totals.combined_reorgs.saturating_add(is_new.into());
            }
            Event::TransactionAccepted { id, from } => {
                let source = from.and_then(|from| view.connections.get_mut(from)).map_or(Source::Local, |connection| {
                    connection.peer.last_received = Some(format!("transaction {}", id.short()));
                    source(&connection.id)
                });
                self.relays.add_arrival(Item::Transaction(*id), arrival(source, false));
                self.payments.accept(at, index, id, from.is_none());
            }
            Event::Payment { .. } => {
                let is_running = |other| self.nodes.get(&other).is_some_and(|view| view.node.is_running());
                self.payments.report(at, index, event, is_running);
            }
            Event::Published { id, topic, kind, from, .. } => {
                let from = from.and_then(|from| view.connections.get(from));
                let source = from.map_or(Source::Local, |connection| source(&connection.id));
                let name = sanitize(&format!("{topic} {kind}"));
                self.relays.add_arrival(Item::Message(*id, &name), arrival(source, false));
            }
            Event::Dropped { id, connection, reason } => {
                self.relays.add_drop(id, reason);
                if let Some(connection) = view.connections.get_mut(*connection) {
                    count_drop(&mut connection.peer.drops, reason);
                }
            }
            Event::BlockInvalid { id, changed, .. } => {
                self.relays.add_drop(&Hash256(id.0), &DropReason::Invalid);
                if let Some((body, block)) = changed.as_deref().copied().zip(self.tree.get_mut(id)) {
                    let (node, sender) = (view.node.name.clone(), self.names.peer(&body.peer));
                    block.refused.get_or_insert_with(|| Arc::new(RefusedCopy { node, sender, body }));
                }
            }
            _ => self.apply_connection_event(at, index, event),
        }
    }

    /// Both ends report the end of a connection. It is listed when the first one does.
    pub(super) fn is_first_to_disconnect(&self, index: u32, peer: &Peer) -> bool {
        peer.node.and_then(|other| self.nodes.get(&other)).is_none_or(|other| {
            !other.node.is_running() || other.connections.list.iter().any(|connection| connection.peer.node == Some(index))
        })
    }

    fn add_ban(&mut self, at: Duration, index: u32, ban: Ban, note: &str) {
        let Some(view) = self.nodes.get_mut(&index) else { return };
        let note = format!("{}, {}{note}", ban.reason, duration(ban.until.saturating_sub(at)));
        self.relays.add_note(at, RelayKind::Ban, vec![view.node.name.clone(), ban.name.clone()], note);
        view.add_ban(ban);
    }

    fn apply_connection_event(&mut self, at: Duration, index: u32, event: &Event) {
        let Some(view) = self.nodes.get_mut(&index) else { return };
        absent_peers::update(view, at, event);
        dials::count(view, event);
        let name = &view.node.name;
        match event {
            Event::Connected { connection, address, direction, peer } => {
                let id = *peer;
                let peer = Peer {
                    connection: connection.0,
                    node: self.names.index_of(peer),
                    id: peer.to_string(),
                    name: self.names.peer(peer),
                    address: address.to_string(),
                    direction: *direction,
                    connected_at: at,
                    ..Peer::default()
                };
                view.connections.insert(PeerConnection { peer, id, ..PeerConnection::default() });
            }
            Event::NewPeer { connection, address, agent, version, height, .. } => {
                let Some(PeerConnection { peer, .. }) = view.connections.get_mut(*connection) else { return };
                peer.is_ready = true;
                peer.address = address.to_string();
                split_agent(agent).0.clone_into(&mut peer.agent);
                peer.version = u32::from(*version);
                peer.height = *height;
                // Both ends of a link between observed nodes report it. The dialing end is listed.
                let path = match peer.direction {
                    Direction::Outbound => vec![name.clone(), peer.name.clone()],
                    Direction::Inbound if peer.node.is_none() => vec![peer.name.clone(), name.clone()],
                    Direction::Inbound => return,
                };
                let note = if peer.is_punched { "by hole punching".to_owned() } else { peer.agent.clone() };
                self.relays.add_note(at, RelayKind::Connect, path, note);
                // The node reports its address book only every ten seconds, but it has reached the addresses that it dialed.
                let peers = view.connections.list.iter().map(|connection| &connection.peer);
                let reached = peers.filter(|peer| peer.is_ready && peer.direction == Direction::Outbound).count();
                view.node.tried_addresses = view.node.tried_addresses.max(saturating_u32(reached));
                view.node.known_addresses = view.node.known_addresses.max(view.node.tried_addresses);
            }
            Event::Disconnected { connection, reason, traffic, .. } => {
                let last = view.connections.update_traffic(&[PeerTraffic { connection: connection.0, ..*traffic }]);
                self.base.totals.add(&last);
                let Some(PeerConnection { peer, .. }) = view.connections.remove(*connection) else { return };
                if peer.is_ready && view.connections.list.iter().all(|other| !other.peer.is_ready) {
                    view.node.alone_since = at;
                }
                let path = vec![name.clone(), peer.name.clone()];
                if peer.is_ready && self.is_first_to_disconnect(index, &peer) {
                    self.relays.add_note(at, RelayKind::Disconnect, path, reason.to_string());
                }
            }
            Event::Punched { connection, .. } => {
                view.connections.get_mut(*connection).into_iter().for_each(|connection| connection.peer.is_punched = true);
            }
            Event::Connecting { .. } => view.node.known_addresses = view.node.known_addresses.max(1),
            Event::Health { scores } => {
                for (connection, score) in scores {
                    if let Some(connection) = view.connections.get_mut(*connection) {
                        connection.peer.health = Some((*score).min(100));
                    }
                }
            }
            Event::RoundTrip { connection, time } => {
                let Some(connection) = view.connections.get_mut(*connection) else { return };
                connection.peer.rtt = Some(*time);
                let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
                push_bounded(&mut connection.peer.rtt_history, micros, RTT_SAMPLES);
            }
            Event::Outbox { connection, stats: OutboxStats { messages, bytes, age, dropped } } => {
                let Some(PeerConnection { peer, .. }) = view.connections.get_mut(*connection) else { return };
                let new = dropped.saturating_sub(peer.outbox.dropped);
                peer.outbox = Outbox { messages: *messages as u64, bytes: *bytes as u64, age: *age, dropped: *dropped };
                self.base.totals.drops = self.base.totals.drops.saturating_add(new);
            }
            Event::Loss { connection, sent, lost } => {
                let Some(connection) = view.connections.get_mut(*connection) else { return };
                let new = connection.losses.update(at, *sent, *lost);
                self.base.totals.drops = self.base.totals.drops.saturating_add(new);
            }
            Event::PeerHeight { connection, height } => {
                let Some(connection) = view.connections.get_mut(*connection) else { return };
                connection.peer.height = connection.mined.max(*height);
                // A target until the node's own synchronization reports one.
                view.node.sync.target = view.node.sync.target.max(*height);
            }
            Event::Reputation { connection, delta, value, reason, .. } => {
                let Some(connection) = view.connections.get_mut(*connection) else { return };
                connection.change_reputation(at, *delta, *value, reason.to_string());
            }
            Event::AddressesReceived { connection, count, known } => {
                let Some(PeerConnection { peer, .. }) = view.connections.get_mut(*connection) else { return };
                let addresses = plural(*count as u64, "address", "addresses");
                peer.last_received = Some(addresses.clone());
                self.relays.add_note(at, RelayKind::Peers, vec![peer.name.clone(), name.clone()], addresses);
                view.node.known_addresses = saturating_u32(*known);
            }
            Event::RequestSent { connection, request } => {
                let Some(connection) = view.connections.get_mut(*connection) else { return };
                connection.peer.last_request = Some(request.to_string());
            }
            // The others are only logged.
            _ => {}
        }
    }
}

fn ban(name: String, id: String, reason: &BanReason, until: Duration) -> Ban {
    Ban { name, id, reason: reason.to_string(), until, is_by_user: *reason == BanReason::UserRequest }
}

fn block_line(at: Duration, id: String, height: u64, transactions: usize, size: usize, difficulty: u64) -> BlockLine {
    BlockLine {
        height,
        id,
        transactions: saturating_u32(transactions),
        size: size as u64,
        difficulty,
        at,
        ..BlockLine::default()
    }
}

pub(super) fn saturating_u32(value: usize) -> u32 {
    u32::try_from(value).unwrap_or(u32::MAX)
}
