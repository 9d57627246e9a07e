//! Carries out the commands of users and programs.

use super::{Miner, State};
use crate::chain::NodeId;
use crate::proto::payments::Origin;
use crate::proto::report::check_clock;
use crate::proto::{BanReason, Command, Decision, DisconnectReason, Event, Failure};

impl State {
    pub(super) fn on_command(&mut self, command: Command) {
        let Self { cx, peers, .. } = self;
        match command {
            Command::Transfer { to, amount, fee } => {
                self.transfer(to, amount, fee, None, Origin::User)
            }
            Command::SampleTransfer { to, amount, fee } => {
                self.transfer(to, amount, fee, None, Origin::Traffic)
            }
            Command::RestoreSampleTransfers(transfers) => self.restore_transfers(transfers),
            Command::ReplaceTransfer { to, amount, fee, nonce } => {
                self.transfer(to, amount, fee, Some(nonce), Origin::User)
            }
            Command::Submit(transaction) => self.relay.submit(cx, *transaction),
            Command::Publish { topic, kind, data } => {
                self.protocols.publish(cx, peers, topic, kind, data.into())
            }
            Command::Send { to, protocol, kind, data } => {
                self.protocols.send(cx, peers, to, (protocol, kind), data.into())
            }
            Command::Deliver { request, delivery } => {
                self.protocols.deliver(cx, peers, request, *delivery)
            }
            Command::Mine(mining) => {
                cx.earlier_mining = cx.config.mining.or(cx.earlier_mining);
                cx.config.mining = mining;
                // An earlier mining failure is cleared. The miner reports it again if it still
                // applies.
                cx.failures.remove(Failure::MINING);
                cx.event(Event::MiningChanged {
                    tries_per_second: mining.map(|mining| mining.tries_per_second),
                });
                self.run_miner(Miner::update);
            }
            Command::MineBlock => self.run_miner(Miner::mine_block),
            Command::Finalize(id) => self.add_candidate(id, Decision::Finalize),
            Command::FetchBlock(id) => self.add_candidate(id, Decision::Fetch),
            Command::RequestBlock(parent) => self.request_block(parent),
            Command::PauseSync(paused) => self.sync.set_paused(cx, peers, paused),
            Command::LookUp(node) => self.discovery.look_up(cx, peers, node),
            Command::Pin(address, id) => cx.config.pin(address, id),
            Command::Connect(address) => self.discovery.connect(cx, peers, address),
            Command::ConnectHost(peer) => self.discovery.connect_host(cx, peers, peer),
            Command::Forget(address) => {
                self.discovery.forget(cx, peers, address);
                self.on_forgotten();
            }
            Command::ForgetHost(host) => {
                self.discovery.forget_host(cx, peers, &host);
                self.on_forgotten();
            }
            Command::Neighbors(neighbors) => self.discovery.set_neighbors(cx, peers, neighbors),
            Command::Ignore(peers) => cx.config.ignored = peers,
            Command::Disconnect(peer) => {
                peers.disconnect_all(cx, &DisconnectReason::UserRequest, |other| other.id == peer)
            }
            Command::Ban { peer, time } => {
                peers.ban(cx, peer, None, BanReason::UserRequest, time);
                self.discovery.save_bans(cx, peers);
            }
            Command::BanAddress { address, time } => {
                peers.ban_address(cx, address, BanReason::UserRequest, time);
                self.discovery.save_bans(cx, peers);
            }
            Command::Unban(peer) => {
                self.unban(peer, true);
                self.discovery.save_bans(&mut self.cx, &self.peers);
            }
            Command::UnbanAddress(address) => {
                self.unban_address(address, true);
                self.discovery.save_bans(&mut self.cx, &self.peers);
            }
            Command::Pardon(peer) => self.pardon(peer),
            Command::Offline(is_offline) => self.set_offline(is_offline),
            Command::Report { part, error } => cx.report(part, error),
            Command::Read(counters) => self.report_counters(counters),
            Command::SkewClock { millis } => {
                cx.clock_skew = millis;
                check_clock(cx, &self.sync.ledger);
                // The miner needs a new template, because its current one has the old time.
                self.run_miner(Miner::update);
            }
            Command::DoubleSpend(_) => cx.warn(
                "this node cannot spend coins twice: only honest miners of a cluster can begin"
                    .to_owned(),
            ),
            Command::Shutdown => self.shut_down(),
        }
    }

    /// Updates the node after the user has removed an address. A node that has lost its only
    /// address is the first of its network again, and waits for nobody before it mines.
    fn on_forgotten(&mut self) {
        self.report.knows_others &= self.discovery.knows_others();
        self.run_miner(Miner::start);
    }

    fn set_offline(&mut self, is_offline: bool) {
        let Self { cx, peers, discovery, .. } = self;
        cx.is_offline = is_offline;
        if is_offline {
            peers.disconnect_all(cx, &DisconnectReason::UserRequest, |_| true);
        } else {
            discovery.dial_due(cx, peers);
            discovery.continue_lookups(cx, peers);
        }
    }

    fn pardon(&mut self, peer: NodeId) {
        if self.peers.is_banned_for_misbehavior(&peer, self.cx.now) {
            self.on_command(Command::Unban(peer));
        }
        self.peers.reset_reputation(&peer);
        self.cx.event(Event::Pardoned { peer });
    }

    pub(super) fn unban(&mut self, peer: NodeId, lift: bool) {
        if self.peers.unban(&mut self.cx, peer, lift) {
            self.discovery.dial_due(&mut self.cx, &mut self.peers);
        }
    }

    pub(super) fn unban_address(&mut self, address: std::net::IpAddr, lift: bool) {
        if self.peers.unban_address(&mut self.cx, address, lift) {
            self.discovery.dial_due(&mut self.cx, &mut self.peers);
        }
    }

    fn shut_down(&mut self) {
        if std::mem::replace(&mut self.cx.stopping, true) {
            return;
        }
        // All queued items are sent first, or own ones that haven't left yet would be lost. A
        // closing connection still sends what is in its outbox.
        self.send_queued(usize::MAX);

        let Self { cx, peers, .. } = self;
        self.miner.stop(cx);
        self.discovery.save(cx, peers);
        peers.disconnect_all(cx, &DisconnectReason::ShuttingDown, |_| true);
        self.payments.stop(&self.mempool);
        self.storage.payments.extend(self.payments.take_changes());
        self.storage.store_unconfirmed(cx, &self.sync.ledger);
        self.report.report_traffic(
            cx,
            peers,
            &self.sync.ledger,
            &self.mempool,
            self.sync.downlink_busy_at(peers),
        );
        cx.event(Event::Stopped);
    }
}
