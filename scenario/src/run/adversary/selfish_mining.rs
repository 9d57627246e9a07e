//! Selfish mining (`selfish-mining`): a pool keeps its blocks secret, and publishes them when its
//! [strategy](action) says so.
//!
//! The wrapped node mines on its own blocks as if they were published. Several nodes can form a
//! pool: they share their secret blocks.

use super::ColluderIds;
use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::MAX_HELD;
use crate::preset::strategy::{Action, Fork, action};
use rumormill_node::chain::{AccountId, BlockId, Header, Ledger, NodeId};
use rumormill_node::proto::{ConnectionId, Event, Input, Output};
use rumormill_node::small_set::SmallSet;
use rumormill_node::wire::{Hello, Message};
use std::sync::Arc;

pub(super) struct SelfishMining {
    strategy: Vec<String>,
    pool: ColluderIds,
    /// The connections with other members of the mining pool.
    members: SmallSet<ConnectionId>,
    /// The last block of the longest public branch, with its height.
    public: (BlockId, u64),
    /// The height up to which the wrapped node's main chain is published. Blocks above it are
    /// secret.
    published: u64,
    fork: Fork,
    /// Announcements of public blocks that are held back because they would make the wrapped node
    /// leave its shorter branch, each with its last header and that header's id.
    held: Vec<(BlockId, Header, Input)>,
}

impl SelfishMining {
    pub(super) fn new(pool: &ColluderIds, strategy: Vec<String>) -> Self {
        Self {
            strategy,
            pool: Arc::clone(pool),
            members: SmallSet::new(),
            public: Default::default(),
            published: 0,
            fork: Fork::default(),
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
        let held = |id: &BlockId| {
            self.held.iter().find(|(held, ..)| held == id).map(|(_, header, _)| header)
        };
        let header = |id: &BlockId| ledger.header(id).or_else(|| held(id));
        let (mut ends, tip) = ([ledger.tip().id, public], ledger.tip().height);
        let top = header(&public)?.height;
        loop {
            let [own, other] = [header(&ends[0])?, header(&ends[1])?];
            if ends[0] == ends[1] {
                return Some((tip - own.height, top - own.height));
            }
            let higher = usize::from(other.height > own.height);
            ends[higher] = [own, other][higher].parent;
        }
    }

    /// Applies the selfish-mining strategy after a new block: override, match, adopt or wait.
    fn act(&mut self, context: &mut BehaviorContext<'_>) {
        let ledger = context.node.ledger();
        let Some((private, public)) =
            self.lengths(ledger, self.public.0).filter(|(private, _)| *private > 0)
        else {
            return;
        };
        match action(&self.strategy, private, public, self.fork) {
            Action::Override => {
                self.publish(context, self.public.1 + 1);
                self.public =
                    (ledger.at_height(self.published).unwrap_or_default(), self.published);
                self.fork = Fork::Irrelevant;
            }
            Action::Match if self.fork == Fork::Relevant => {
                self.publish(context, self.public.1);
                self.fork = Fork::Active;
            }
            // The wrapped node then leaves its branch by itself.
            Action::Adopt => self.release(context),
            Action::Match | Action::Wait => {}
        }
        if private > public {
            self.release(context);
        }
    }

    /// Publishes the main chain of the wrapped node up to this height.
    fn publish(&mut self, context: &mut BehaviorContext<'_>, height: u64) {
        let ledger = context.node.ledger();
        for height in self.published + 1..=height.min(ledger.tip().height) {
            let Some(id) = ledger.at_height(height) else { return };
            let header = || {
                ledger
                    .header(&id)
                    .map(|header| Message::Headers { answer: false, headers: vec![*header] })
            };
            let Some(message) =
                ledger.body(&id).map(|block| Message::NewBlock { block }).or_else(header)
            else {
                return;
            };
            self.published = height;
            context.broadcast(message);
        }
    }

    /// Passes the held-back announcements of public blocks on to the wrapped node.
    fn release(&mut self, context: &mut BehaviorContext<'_>) {
        context.inputs.extend(self.held.drain(..).map(|(.., input)| input));
    }

    /// Updates the selfish miner's view of the race after the wrapped node has changed its tip.
    fn on_tip(&mut self, context: &mut BehaviorContext<'_>, id: BlockId, height: u64) {
        if context.node.ledger().header(&id).is_some_and(|header| self.is_secret(context, header)) {
            if self.fork == Fork::Relevant {
                self.fork = Fork::Irrelevant;
            }
            return self.act(context);
        }
        self.published = height;
        if height >= self.public.1 {
            self.public = (id, height);
        }
        self.release(context);
    }

    /// Rewrites a handshake so that it reports the last published block as the tip.
    fn hide_secret_blocks(&self, hello: &mut Hello, context: &BehaviorContext<'_>) {
        let ledger = context.node.ledger();
        let last =
            ledger.at_height(self.published).filter(|_| self.published < ledger.tip().height);
        if let Some((id, work)) = last.and_then(|id| Some((id, ledger.work(&id)?))) {
            (hello.height, hello.work, hello.tip) = (self.published, work, id);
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
        let is_answer = message.is_answer() || matches!(**message, Message::Block { .. });
        let Some(header) = last_header(message).filter(|_| !is_answer) else { return true };
        let ledger = context.node.ledger();
        if header.height <= ledger.tip().height || self.is_of_pool(context, &header.miner) {
            return true;
        }
        let (id, input) = (
            header.id(),
            Input::Received {
                connection: *connection,
                message: Arc::clone(message),
                bytes: *bytes,
            },
        );
        self.held.push((id, *header, input));
        let lengths = self
            .lengths(ledger, id)
            .filter(|(private, _)| *private > 0 && self.held.len() < MAX_HELD);
        if lengths.is_some_and(|(own, public)| {
            action(&self.strategy, own, public, Fork::Relevant) == Action::Wait
        }) {
            if header.height > self.public.1 {
                (self.public, self.fork) = ((id, header.height), Fork::Relevant);
            }
        } else {
            self.release(context);
        }
        false
    }

    fn after_message(
        &mut self,
        context: &mut BehaviorContext<'_>,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Some(header) = last_header(message).filter(|header| header.height > self.public.1)
        else {
            return;
        };
        let (id, ledger) = (header.id(), context.node.ledger());
        // The wrapped node does not request the bodies of a branch that is not longer than its own.
        // Others must exist.
        let is_known = ledger.header(&id).is_some() && header.height <= ledger.tip().height
            || ledger.has_body(&id);
        let is_of_pool = self.is_of_pool(context, &header.miner);
        if !is_known || is_of_pool && self.members.contains(&connection) {
            return;
        }
        (self.public, self.fork) = ((id, header.height), Fork::Relevant);
        if is_of_pool {
            self.published = self.published.max(header.height);
        }
        self.act(context);
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        match output {
            Output::Event(Event::Started { height, tip, .. }) => {
                (self.public, self.published) = ((*tip, *height), *height)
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
            Output::Send { to, message, .. } => match Arc::make_mut(message) {
                Message::NewBlock { block } if self.is_secret(context, &block.header) => {
                    return self.keep_in_pool(to);
                }
                Message::ProofSubmission { header } if self.is_secret(context, header) => {
                    return self.keep_in_pool(to);
                }
                Message::Headers { answer, headers } => {
                    let published = headers
                        .iter()
                        .take_while(|header| !self.is_secret(context, header))
                        .count();
                    if published == headers.len()
                        || to.iter().all(|connection| self.members.contains(connection))
                    {
                        return true;
                    }
                    // An announcement has one header. If that is secret, only members of the pool
                    // get it.
                    to.retain(|connection| *answer || self.members.contains(connection));
                    if *answer {
                        headers.truncate(published);
                    }
                    return !to.is_empty();
                }
                Message::Handshake { hello } | Message::HandshakeAck { hello, .. } => {
                    self.hide_secret_blocks(hello, context)
                }
                // The answer would show the wrapped node what is held back from it.
                Message::GetHeadersUntil { .. } => return self.held.is_empty(),
                Message::TipPong { height, .. } => {
                    *height = self.published.max(self.public.1).min(*height)
                }
                _ => {}
            },
            _ => {}
        }
        true
    }
}
