//! The members of a class: their names, what the dashboard wants of each, and their ranking.

use rumormill_node::chain::{AccountId, BlockId, NodeId};
use rumormill_node::proto;
use rumormill_node::util::lock;
use rumormill_scenario::class::Orders;
use rumormill_scenario::state::model::Standing;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub use rumormill_scenario::class::MAX_MEMBERS;
/// Longest name of a node, in characters: what a table's column holds.
pub const MAX_NAME: usize = 16;

/// Whether the name of a node can contain a character.
pub fn is_in_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '-' | '_' | '.')
}

#[derive(Clone, Debug, Default)]
struct Member {
    /// The name that it asked for.
    requested: String,
    name: String,
    /// Rises with each new name of any member.
    version: u64,
    is_connected: bool,
    /// When it left, in the order of all that did. The dashboard's own node never leaves.
    left: Option<u64>,
    /// Whether it carries out orders. Older versions do not.
    follows: bool,
    orders: Orders,
}

#[derive(Default)]
struct State {
    members: BTreeMap<NodeId, Member>,
    version: u64,
    /// Number of members that left so far.
    left: u64,
}

/// Shared by the dashboard's node and the program around it.
#[derive(Clone, Default)]
pub struct Members(Arc<Mutex<State>>);

impl Members {
    /// Keeps a name for the dashboard's own node.
    pub fn reserve(&self, id: NodeId, name: &str) {
        let state = &mut *lock(&self.0);
        state.version += 1;
        let member = Member { requested: name.to_owned(), name: name.to_owned(), version: state.version, ..Member::default() };
        state.members.insert(id, member);
    }

    /// Whether a node could become a member now.
    pub fn has_room(&self) -> bool {
        let state = lock(&self.0);
        state.members.len() < MAX_MEMBERS || state.members.values().any(|member| member.left.is_some())
    }

    /// Makes room for a new member, if there is none. Returns the one whose place it gets: the first that left.
    pub fn replace(&self, new: &NodeId) -> Option<NodeId> {
        let members = &mut lock(&self.0).members;
        if members.len() < MAX_MEMBERS || members.contains_key(new) {
            return None;
        }
        let (_, gone) = members.iter().filter_map(|(id, member)| Some((member.left?, *id))).min()?;
        members.remove(&gone);
        Some(gone)
    }

    /// A member reports the name that it would like. A name belongs to the first member that uses it, also after that has
    /// disconnected, until another one gets its place; others get a number behind it. Returns the name, or `None` if there are too many members.
    pub fn join(&self, id: NodeId, requested: &str) -> Option<String> {
        let state = &mut *lock(&self.0);
        if state.members.len() >= MAX_MEMBERS && !state.members.contains_key(&id) {
            return None;
        }
        if state.members.get(&id).is_none_or(|member| member.requested != requested) {
            let name = state.free_name(id, requested);
            state.version += 1;
            let member = state.members.entry(id).or_default();
            (member.requested, member.name, member.version) = (requested.to_owned(), name, state.version);
        }
        let member = state.members.get_mut(&id)?;
        (member.is_connected, member.left) = (true, None);
        Some(member.name.clone())
    }

    pub fn set_follows(&self, id: &NodeId, follows: bool) {
        if let Some(member) = lock(&self.0).members.get_mut(id) {
            member.follows = follows;
        }
    }

    /// Whether it is a member, connected or not.
    pub fn contains(&self, id: &NodeId) -> bool {
        lock(&self.0).members.contains_key(id)
    }

    /// A member disconnected. Returns whether it was one.
    pub fn leave(&self, id: &NodeId) -> bool {
        let state = &mut *lock(&self.0);
        let Some(member) = state.members.get_mut(id) else { return false };
        state.left += 1;
        // It may return with another version of the program.
        (member.is_connected, member.follows, member.left) = (false, false, Some(state.left));
        true
    }

    /// The members that are connected, and whether they carry out orders.
    pub fn connected(&self) -> BTreeMap<NodeId, bool> {
        let state = lock(&self.0);
        let connected = state.members.iter().filter(|(_, member)| member.is_connected);
        connected.map(|(id, member)| (*id, member.follows)).collect()
    }

    /// The names that were given after `version`, and the latest version.
    pub fn names_after(&self, version: u64) -> (Vec<(NodeId, String)>, u64) {
        let state = lock(&self.0);
        let new = state.members.iter().filter(|(_, member)| member.version > version);
        (new.map(|(id, member)| (*id, member.name.clone())).collect(), state.version)
    }

    pub fn orders(&self, id: &NodeId) -> Orders {
        lock(&self.0).members.get(id).map(|member| member.orders.clone()).unwrap_or_default()
    }

    /// Replaces the orders of all members. Those without new ones are free.
    pub fn set_orders(&self, mut orders: BTreeMap<NodeId, Orders>) {
        for (id, member) in &mut lock(&self.0).members {
            member.orders = orders.remove(id).unwrap_or_default();
        }
    }
}

impl State {
    fn free_name(&self, id: NodeId, requested: &str) -> String {
        let requested: String = requested.chars().filter(|character| is_in_name(*character)).take(MAX_NAME).collect();
        let wanted = if requested.is_empty() { id.short() } else { requested };
        // A name must not look like the id or the number of another node.
        let is_number = wanted.strip_prefix('n').is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()));
        let is_id = wanted.len() >= 8 && wanted.bytes().all(|byte| byte.is_ascii_hexdigit()) && wanted != id.short();
        let is_free = |name: &str| {
            let mut others = self.members.iter().filter(|(other, _)| **other != id);
            others.all(|(_, other)| !other.name.eq_ignore_ascii_case(name))
        };
        let numbered = (2..).map(|number| {
            let number = format!("-{number}");
            format!("{}{number}", &wanted[..wanted.len().min(MAX_NAME - number.len())])
        });
        let first = Some(wanted.clone()).filter(|_| !is_id && !is_number);
        first.into_iter().chain(numbered).find(|name| is_free(name)).unwrap_or_default()
    }
}

/// Blocks counted at a time, because the node waits for it. The others follow a second later.
const BLOCKS: usize = 20_000;

/// Counts the blocks of each miner on the main chain of the dashboard's own node, which decides, not what the members report.
#[derive(Default)]
pub struct Tally {
    /// The blocks after the first one, by height.
    chain: Vec<(BlockId, AccountId)>,
    counts: BTreeMap<AccountId, u64>,
}

impl Tally {
    fn update(&mut self, state: &proto::State) {
        let ledger = state.ledger();
        while let Some((id, miner)) = self.chain.last()
            && ledger.at_height(self.chain.len() as u64) != Some(*id)
        {
            if let Some(count) = self.counts.get_mut(miner) {
                *count -= 1;
            }
            self.chain.pop();
        }
        for _ in 0..BLOCKS {
            let next = ledger.at_height(self.chain.len() as u64 + 1);
            let Some((id, header)) = next.and_then(|id| Some((id, ledger.header(&id)?))) else { return };
            self.chain.push((id, header.miner));
            *self.counts.entry(header.miner).or_default() += 1;
        }
    }

    /// The members, given with their numbers, by mined blocks and then by balance.
    pub fn ranking(&mut self, state: &proto::State, members: &[(NodeId, u32)]) -> Vec<Standing> {
        self.update(state);
        let accounts = state.ledger().state();
        let standing = |(id, node): &(NodeId, u32)| {
            let account = id.account();
            let blocks = self.counts.get(&account).copied().unwrap_or(0);
            Standing { place: 0, node: *node, blocks, balance: accounts.get(&account).unwrap_or_default().balance }
        };
        let mut places: Vec<_> = members.iter().map(standing).collect();
        places.sort_by_key(|standing| (Reverse((standing.blocks, standing.balance)), standing.node));
        let mut last = Standing::default();
        for (position, standing) in (1..).zip(&mut places) {
            let is_equal = (standing.blocks, standing.balance) == (last.blocks, last.balance) && last.place > 0;
            standing.place = if is_equal { last.place } else { position };
            last = *standing;
        }
        places
    }
}
