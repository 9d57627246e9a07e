//! Selfish mining (`selfish-mining`): a pool keeps its blocks secret, and publishes them when its
//! [strategy](action) says so.
//!
//! The wrapped node mines on its own blocks as if they were published. Several nodes can form a
//! pool: they share their secret blocks.
//!
//! The *private* branch is the wrapped node's main chain since it forked from the *public* one,
//! which the honest miners build on. The attack hides secret blocks from other peers. While the
//! strategy says to wait, it also *holds* announcements of a longer public branch back from the
//! wrapped node, which would otherwise switch to it.

use super::ColluderIds;
use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::MAX_HELD;
use crate::preset::strategy::{PoolMove, RaceState, action};
use rumormill_node::chain::{AccountId, BlockId, Header, Ledger, NodeId};
use rumormill_node::proto::{ConnectionId, Event, Input, Output};
use rumormill_node::wire::{Hello, Message};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The last block of the longest public branch.
#[derive(Default)]
struct PublicTip {
    id: BlockId,
    height: u64,
}

/// An announcement of public blocks that would make the wrapped node leave its shorter branch.
struct HeldAnnouncement {
    /// The id of `header`.
    id: BlockId,
    /// The last header in the announcement.
    header: Header,
    input: Input,
}

pub(super) struct SelfishMining {
    strategy: Vec<String>,
    pool: ColluderIds,
    /// The connections with other members of the mining pool.
    members: BTreeSet<ConnectionId>,
    public: PublicTip,
    /// The height up to which the wrapped node's main chain is published. Blocks above it are
    /// secret.
    published: u64,
    fork: RaceState,
    held: Vec<HeldAnnouncement>,
}

impl SelfishMining {
    pub(super) fn new(pool: &ColluderIds, strategy: Vec<String>) -> Self {
        Self {
            strategy,
            pool: Arc::clone(pool),
            members: BTreeSet::new(),
            public: PublicTip::default(),
            published: 0,
            fork: RaceState::default(),
            held: Vec::new(),
        }
    }

    fn is_of_pool(&self, context: &BehaviorContext<'_>, miner: &AccountId) -> bool {
        *miner == context.node.id().account() || self.pool.contains(&NodeId(miner.0))
    }

    fn is_secret(&self, context: &BehaviorContext<'_>, header: &Header) -> bool {
        header.height > self.published && self.is_of_pool(context, &header.miner)
    }

    /// Removes the receivers that are outside the mining pool. Returns whether any remain.
    fn keep_in_pool(&self, receivers: &mut Vec<ConnectionId>) -> bool {
        receivers.retain(|connection| self.members.contains(connection));
        !receivers.is_empty()
    }

    /// Returns the lengths of the wrapped node's branch and of the one that ends with `public`, in
    /// blocks since they forked.
    fn lengths(&self, ledger: &Ledger, public: BlockId) -> Option<(u64, u64)> {
        let private_height = ledger.tip().height;
        let public_height = self.header(ledger, &public)?.height;

        // Walk back along whichever branch is higher, until the two meet.
        let mut private_id = ledger.tip().id;
        let mut public_id = public;
        loop {
            let private = self.header(ledger, &private_id)?;
            let public = self.header(ledger, &public_id)?;
            if private_id == public_id {
                return Some((private_height - private.height, public_height - private.height));
            }
            if public.height > private.height {
                public_id = public.parent;
            } else {
                private_id = private.parent;
            }
        }
    }

    /// Finds a header in the wrapped node's ledger, or among the held announcements.
    fn header<'a>(&'a self, ledger: &'a Ledger, id: &BlockId) -> Option<&'a Header> {
        ledger.header(id).or_else(|| Some(&self.held.iter().find(|held| held.id == *id)?.header))
    }

    /// Returns whether the pool stays on its private branch although the public one has grown to
    /// the block `public`.
    fn keeps_holding(&self, ledger: &Ledger, public: BlockId) -> bool {
        let Some((private, public)) = self.lengths(ledger, public) else { return false };
        private > 0
            && self.held.len() < MAX_HELD
            && action(&self.strategy, private, public, RaceState::Relevant) == PoolMove::Wait
    }

    /// Records a new highest block of the public branch, which the pool may be able to match.
    const fn set_public_tip(&mut self, id: BlockId, height: u64) {
        self.public = PublicTip { id, height };
        self.fork = RaceState::Relevant;
    }

    /// Applies the selfish-mining strategy after a new block: override, match, adopt or wait.
    fn act(&mut self, context: &mut BehaviorContext<'_>) {
        let ledger = context.node.ledger();
        let Some((private, public)) = self.lengths(ledger, self.public.id) else { return };
        if private == 0 {
            return;
        }

        match action(&self.strategy, private, public, self.fork) {
            PoolMove::Override => {
                self.publish(context, self.public.height + 1);
                let id = ledger.at_height(self.published).unwrap_or_default();
                self.public = PublicTip { id, height: self.published };
                self.fork = RaceState::Irrelevant;
            }
            PoolMove::Match if self.fork == RaceState::Relevant => {
                self.publish(context, self.public.height);
                self.fork = RaceState::Active;
            }
            // Once it gets the held announcements, the wrapped node leaves its branch by itself.
            PoolMove::Adopt => self.release(context),
            PoolMove::Match | PoolMove::Wait => {}
        }

        // A shorter public branch can't lure the wrapped node away, so nothing needs to be held.
        if private > public {
            self.release(context);
        }
    }

    /// Publishes the main chain of the wrapped node up to this height.
    fn publish(&mut self, context: &mut BehaviorContext<'_>, height: u64) {
        let ledger = context.node.ledger();
        for height in self.published + 1..=height.min(ledger.tip().height) {
            let Some(id) = ledger.at_height(height) else { return };
            let message = if let Some(block) = ledger.body(&id) {
                Message::NewBlock { block }
            } else if let Some(header) = ledger.header(&id) {
                Message::Headers { answer: false, headers: vec![*header] }
            } else {
                return;
            };
            self.published = height;
            context.broadcast(message);
        }
    }

    /// Passes the held-back announcements of public blocks on to the wrapped node.
    fn release(&mut self, context: &mut BehaviorContext<'_>) {
        context.inputs.extend(self.held.drain(..).map(|held| held.input));
    }

    /// Updates the selfish miner's view of the secret and public branches after the wrapped node
    /// has changed its tip.
    fn on_tip(&mut self, context: &mut BehaviorContext<'_>, id: BlockId, height: u64) {
        let is_secret =
            context.node.ledger().header(&id).is_some_and(|header| self.is_secret(context, header));
        if is_secret {
            // The pool found the latest block, so it is too late to match the public one.
            if self.fork == RaceState::Relevant {
                self.fork = RaceState::Irrelevant;
            }
            return self.act(context);
        }

        // The wrapped node is on a public block, so it has no secrets left.
        self.published = height;
        if height >= self.public.height {
            self.public = PublicTip { id, height };
        }
        self.release(context);
    }

    /// Rewrites a handshake so that it reports the last published block as the tip.
    fn hide_secret_blocks(&self, hello: &mut Hello, context: &BehaviorContext<'_>) {
        let ledger = context.node.ledger();
        if self.published < ledger.tip().height
            && let Some(id) = ledger.at_height(self.published)
            && let Some(work) = ledger.work(&id)
        {
            hello.height = self.published;
            hello.work = work;
            hello.tip = id;
        }
    }

    /// Keeps the secret blocks out of a message of the wrapped node, by changing it or its
    /// receivers. Returns whether it is still to be sent.
    fn censor(
        &self,
        context: &BehaviorContext<'_>,
        to: &mut Vec<ConnectionId>,
        message: &mut Message,
    ) -> bool {
        match message {
            Message::NewBlock { block } if self.is_secret(context, &block.header) => {
                self.keep_in_pool(to)
            }
            Message::ProofSubmission { header } if self.is_secret(context, header) => {
                self.keep_in_pool(to)
            }
            Message::Headers { answer, headers } => {
                let published =
                    headers.iter().take_while(|header| !self.is_secret(context, header)).count();
                let is_for_pool = to.iter().all(|connection| self.members.contains(connection));
                if published == headers.len() || is_for_pool {
                    true
                } else if *answer {
                    headers.truncate(published);
                    true
                } else {
                    // An announcement has one header. If that is secret, only members of the pool
                    // get it.
                    self.keep_in_pool(to)
                }
            }
            Message::Handshake { hello } | Message::HandshakeAck { hello, .. } => {
                self.hide_secret_blocks(hello, context);
                true
            }
            // This request is dropped while anything is held, because its answer would show that to
            // the wrapped node.
            Message::GetHeadersUntil { .. } => self.held.is_empty(),
            Message::TipPong { height, .. } => {
                *height = self.published.max(self.public.height).min(*height);
                true
            }
            _ => true,
        }
    }
}

/// Returns the last header in a message that carries blocks or headers.
fn last_header(message: &Message) -> Option<&Header> {
    match message {
        Message::NewBlock { block } | Message::Block { block } => Some(&block.header),
        Message::ProofSubmission { header } => Some(header),
        Message::Headers { headers, .. } => headers.last(),
        _ => None,
    }
}

impl Attack for SelfishMining {
    /// Holds back the announcement of a longer public branch if the pool continues on its own
    /// branch.
    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        let Input::Received { connection, message, bytes } = input else { return true };
        if message.is_answer() || matches!(**message, Message::Block { .. }) {
            return true;
        }
        let Some(header) = last_header(message) else { return true };
        let ledger = context.node.ledger();
        if header.height <= ledger.tip().height || self.is_of_pool(context, &header.miner) {
            return true;
        }

        // The announcement is held in any case, so that measuring the branches finds its header.
        let id = header.id();
        let input = Input::Received {
            connection: *connection,
            message: Arc::clone(message),
            bytes: *bytes,
        };
        self.held.push(HeldAnnouncement { id, header: *header, input });

        if !self.keeps_holding(ledger, id) {
            self.release(context);
        } else if header.height > self.public.height {
            self.set_public_tip(id, header.height);
        }
        false
    }

    /// Applies the strategy if the message has made the public branch longer.
    fn after_message(
        &mut self,
        context: &mut BehaviorContext<'_>,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Some(header) = last_header(message) else { return };
        if header.height <= self.public.height {
            return;
        }

        // A block counts once its body has arrived. For a branch that is not longer than the
        // wrapped node's, the header is enough, because that node doesn't request the bodies.
        let id = header.id();
        let ledger = context.node.ledger();
        let is_header_enough = ledger.header(&id).is_some() && header.height <= ledger.tip().height;
        let is_known = is_header_enough || ledger.has_body(&id);

        // A block of the pool is still secret if a member sent it, and public if anybody else did.
        let is_of_pool = self.is_of_pool(context, &header.miner);
        let is_shared_secret = is_of_pool && self.members.contains(&connection);
        if !is_known || is_shared_secret {
            return;
        }

        self.set_public_tip(id, header.height);
        if is_of_pool {
            self.published = self.published.max(header.height);
        }
        self.act(context);
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        match output {
            Output::Event(Event::Started { height, tip, .. }) => {
                self.public = PublicTip { id: *tip, height: *height };
                self.published = *height;
            }
            Output::Event(Event::NewPeer { connection, peer, .. }) if self.pool.contains(peer) => {
                self.members.insert(*connection);
            }
            Output::Event(Event::Disconnected { connection, .. }) => {
                self.members.remove(connection);
            }
            Output::Event(Event::TipChanged { id, height, .. }) => {
                self.on_tip(context, *id, *height)
            }
            Output::Send { to, message, .. } => {
                return self.censor(context, to, Arc::make_mut(message));
            }
            _ => {}
        }
        true
    }
}
