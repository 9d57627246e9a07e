//! Practice peers: ordinary nodes that run in this process, so that somebody who is alone has peers
//! to watch.
//!
//! They keep everything in memory, don't listen, and dial only the user's node. So no other node
//! ever learns of them.

use super::sample_payments::{self, RESERVE};
use crate::local::reachable;
use crate::timer;
use rumormill_node::Node;
use rumormill_node::chain::{AccountId, ChainSpec, Transfer};
use rumormill_node::net::{RequestError, Transport, Workers};
use rumormill_node::proto::{Command, Config, DiscoveryConfig, Mining, SyncMode};
use rumormill_scenario::limits::DEFAULT_FEE;
use rumormill_scenario::state::control::Refusal;
use rumormill_scenario::state::practice_agent;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, Interval};

const MAX_PEERS: usize = 5;
/// The total hash rate that all practice peers share, in hashes per second. With more, the user's
/// side of a fork would outweigh the side of a friend who runs another node.
const TOTAL_HASH_RATE: u64 = Mining::DEFAULT_TRIES / 4;
/// The time between two payments of one practice peer.
const PAYMENT_INTERVAL: Duration = Duration::from_secs(3);
/// The cap on a practice peer's redial backoff. A practice peer doesn't listen, so only its own
/// redial can restore the connection. That has to be quick, or a spamming peer's reputation
/// recovers between disconnections and never falls far enough for a ban.
const MAX_REDIAL_BACKOFF: Duration = Duration::from_millis(500);
/// The amount that a practice peer takes from the faucet when it runs low, in hundredths of a coin.
/// Its first block can be minutes away.
const FAUCET_AMOUNT: u64 = 5_000;

/// What a practice peer has to know about the user's node, besides its address.
#[derive(Clone)]
pub(crate) struct PracticePlan {
    pub spec: Arc<ChainSpec>,
    pub transport: Transport,
    pub max_inbound: usize,
    /// Whether the user's node prunes old blocks, so that a new peer has to start from a snapshot.
    pub is_pruned: bool,
}

struct PracticePeer {
    /// The number in the practice peer's name. It is never reused, because the name stays on blocks
    /// and payments.
    number: u32,
    node: Node,
}

pub(super) struct PracticePeers<'a> {
    plan: PracticePlan,
    /// The user's node.
    own: &'a Node,
    peers: Vec<PracticePeer>,
    last_number: u32,
    /// The timer for the practice peers' payments, or `None` while there are no peers.
    payment_timer: Option<Interval>,
    /// The number of payment turns so far, which determines the next payer, payee and amount.
    turns: u64,
}

impl<'a> PracticePeers<'a> {
    pub(super) const fn new(plan: PracticePlan, own: &'a Node) -> Self {
        Self { plan, own, peers: Vec::new(), last_number: 0, payment_timer: None, turns: 0 }
    }

    /// Starts a practice peer, and returns its number and its name.
    pub(super) async fn add(&mut self) -> Result<(u32, String), Refusal> {
        self.check_room()?;

        let number = self.last_number + 1;
        let name = format!("p{number}");
        let builder = Node::builder(Arc::clone(&self.plan.spec))
            .config(self.config(&name)?)
            .transport(self.plan.transport)
            .workers(Workers::new(1));
        let node = builder
            .spawn()
            .await
            .map_err(|error| format!("cannot start a practice peer: {error}"))?;

        self.last_number = number;
        self.peers.push(PracticePeer { number, node });
        self.share_out_work();
        Ok((number, name))
    }

    fn check_room(&self) -> Result<(), String> {
        let max_inbound = self.plan.max_inbound;
        if self.peers.len() >= MAX_PEERS {
            return Err(format!("you have {MAX_PEERS} practice peers already, which is the limit"));
        }
        if self.peers.len() >= max_inbound {
            return Err(format!(
                "--max-inbound is {max_inbound}, which leaves no room for another practice peer"
            ));
        }
        Ok(())
    }

    /// Returns the configuration of a practice peer. It mines only once [`Self::share_out_work`]
    /// has given it a rate.
    fn config(&self, name: &str) -> Result<Config, String> {
        let listening = self
            .own
            .address()
            .ok_or("your node doesn't listen, so a practice peer cannot connect")?;
        let address = reachable(listening);

        let mut config = Config {
            agent: practice_agent(name),
            bootstrap: vec![address],
            pinned: vec![(address, self.own.id())],
            discovery: DiscoveryConfig::FIXED,
            dials_only_given: true,
            min_peers: 1,
            ..Config::default()
        };
        config.timing.redial.1 = MAX_REDIAL_BACKOFF;
        // Turn off counter reports, because nobody reads those of a practice peer.
        config.timing.report = (Duration::ZERO, Duration::ZERO);
        if self.plan.is_pruned {
            config.sync.mode = SyncMode::Snapshot;
        }
        Ok(config)
    }

    pub(super) async fn remove(&mut self, number: u32) {
        let Some(position) = self.peers.iter().position(|peer| peer.number == number) else {
            return;
        };

        // Stopping fails only if a node cannot store its chain, and this one stores nothing.
        let _ = self.peers.remove(position).node.stop().await;
        self.share_out_work();
    }

    /// Divides the hash rate among the peers, and spaces their payments evenly.
    fn share_out_work(&mut self) {
        let count = self.peers.len() as u32;
        for peer in &self.peers {
            let tries_per_second = TOTAL_HASH_RATE / u64::from(count);
            peer.node.command(Command::Mine(Some(Mining { tries_per_second })));
        }

        let interval = PAYMENT_INTERVAL.checked_div(count);
        self.payment_timer =
            interval.map(|interval| timer::every(interval, Instant::now() + interval / 3));
    }

    /// Waits until it is the next peer's turn to pay.
    pub(super) async fn due(&mut self) {
        match &mut self.payment_timer {
            Some(timer) => drop(timer.tick().await),
            None => std::future::pending().await,
        }
    }

    /// Has the next peer pay the user or another practice peer, or else get some coins to pay with.
    pub(super) async fn take_turn(&mut self) -> Result<(), RequestError> {
        let count = self.peers.len() as u64;
        let Some(position) = self.turns.checked_rem(count) else { return Ok(()) };
        let round = self.turns / count;
        self.turns += 1;

        let payer = &self.peers[position as usize].node;
        if payer.peers().await?.is_empty() {
            return Ok(());
        }
        if payer.account(payer.id().account()).await?.balance <= RESERVE {
            return draw_from_faucet(payer, &self.plan.spec).await;
        }

        let payees = self.payees_of(payer);
        sample_payments::send(payer, payees[round as usize % payees.len()], self.turns).await
    }

    fn payees_of(&self, payer: &Node) -> Vec<AccountId> {
        let others = self.peers.iter().map(|peer| peer.node.id()).filter(|id| *id != payer.id());
        others.chain([self.own.id()]).map(|id| id.account()).collect()
    }
}

/// Has the faucet pay a node, unless one of the faucet's payments is still pending. That may well
/// be the previous one to this node.
async fn draw_from_faucet(node: &Node, spec: &ChainSpec) -> Result<(), RequestError> {
    let faucet = ChainSpec::lab_faucet();
    let from = faucet.account_id();
    let nonce = node.query(move |state| state.next_nonce(&from)).await?;
    if nonce > node.account(from).await?.nonce {
        return Ok(());
    }

    let transfer = Transfer {
        chain: spec.chain,
        from,
        to: node.id().account(),
        amount: FAUCET_AMOUNT,
        fee: DEFAULT_FEE,
        nonce,
    };
    node.submit(transfer.sign(&faucet)).await?;
    Ok(())
}

#[cfg(test)]
mod tests;
