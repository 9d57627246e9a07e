//! The members of a class: their names, and what the dashboard wants of each.

use crate::class::{MAX_MEMBERS, Orders};
pub(super) use crate::state::default_name;
pub use crate::state::{MAX_NAME, is_in_name};
use rumormill_node::chain::NodeId;
use rumormill_node::util::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// What runs a class member's node, which decides what the teacher can ask of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberKind {
    /// The program, which carries out the teacher's orders.
    Follower,
    /// A browser page. It is linked only to the dashboard, and carries out no orders.
    Browser,
    /// A version of the program from before there were orders, which doesn't announce its kind.
    #[default]
    OlderVersion,
}

#[derive(Clone, Debug, Default)]
struct Member {
    /// The name that the class member asked for, which may differ from the one that it got.
    requested: String,
    name: String,
    /// The version of the class roster at which this member got its current name.
    version: u64,
    is_connected: bool,
    /// The class member's position in the order in which members have left, if it has left. The
    /// dashboard's own node never leaves.
    left: Option<u64>,
    kind: MemberKind,
    orders: Orders,
}

#[derive(Default)]
struct Roster {
    members: BTreeMap<NodeId, Member>,
    version: u64,
    /// The number of times that any member has left the class so far.
    left: u64,
}

/// A shared handle to the roster of a class: each member's name, connection state and orders. Both
/// the dashboard's node and the program around it use it.
#[derive(Clone, Default)]
pub struct Members(Arc<Mutex<Roster>>);

impl Members {
    /// Reserves a name for the dashboard's own node, so that no member gets it.
    pub(crate) fn reserve(&self, id: NodeId, name: &str) {
        let state = &mut *lock(&self.0);
        state.version += 1;
        let member = Member {
            requested: name.to_owned(),
            name: name.to_owned(),
            version: state.version,
            ..Member::default()
        };
        state.members.insert(id, member);
    }

    /// Returns whether the class has room for another member, counting the places of members that
    /// have left.
    pub(crate) fn has_room(&self) -> bool {
        let state = lock(&self.0);
        state.members.len() < MAX_MEMBERS
            || state.members.values().any(|member| member.left.is_some())
    }

    /// Makes room for a new member in a full class by evicting the member that left first. Returns
    /// the evicted member, if any.
    pub(crate) fn replace(&self, new: &NodeId) -> Option<NodeId> {
        let members = &mut lock(&self.0).members;
        if members.len() < MAX_MEMBERS || members.contains_key(new) {
            return None;
        }
        let (_, gone) =
            members.iter().filter_map(|(id, member)| Some((member.left?, *id))).min()?;
        members.remove(&gone);
        Some(gone)
    }

    /// Adds or reconnects a member, and returns the name that it gets, or `None` if the class is
    /// full.
    ///
    /// A name belongs to the first member that requests it, even after it has disconnected, until
    /// another member takes its place. Others who request it get a number appended.
    pub fn join(&self, id: NodeId, requested: &str) -> Option<String> {
        let state = &mut *lock(&self.0);
        if state.members.len() >= MAX_MEMBERS && !state.members.contains_key(&id) {
            return None;
        }
        if state.members.get(&id).is_none_or(|member| member.requested != requested) {
            let name = state.free_name(id, requested);
            state.version += 1;
            let member = state.members.entry(id).or_default();
            (member.requested, member.name, member.version) =
                (requested.to_owned(), name, state.version);
        }
        let member = state.members.get_mut(&id)?;
        (member.is_connected, member.left) = (true, None);
        Some(member.name.clone())
    }

    pub fn set_kind(&self, id: &NodeId, kind: MemberKind) {
        if let Some(member) = lock(&self.0).members.get_mut(id) {
            member.kind = kind;
        }
    }

    /// Returns whether the node is a member of the class, connected or not.
    pub fn contains(&self, id: &NodeId) -> bool {
        lock(&self.0).members.contains_key(id)
    }

    /// Records that a node has disconnected. Returns whether it was a member of the class.
    pub(crate) fn leave(&self, id: &NodeId) -> bool {
        let state = &mut *lock(&self.0);
        let Some(member) = state.members.get_mut(id) else { return false };
        state.left += 1;
        member.is_connected = false;
        member.left = Some(state.left);
        // The member may return with another version of the program.
        member.kind = MemberKind::default();
        true
    }

    /// Returns the connected members, each with its kind.
    pub(crate) fn connected(&self) -> BTreeMap<NodeId, MemberKind> {
        let state = lock(&self.0);
        let connected = state.members.iter().filter(|(_, member)| member.is_connected);
        connected.map(|(id, member)| (*id, member.kind)).collect()
    }

    /// Returns the member names that were assigned after `version`, and the latest version.
    pub(crate) fn names_after(&self, version: u64) -> (Vec<(NodeId, String)>, u64) {
        let state = lock(&self.0);
        let new = state.members.iter().filter(|(_, member)| member.version > version);
        (new.map(|(id, member)| (*id, member.name.clone())).collect(), state.version)
    }

    pub(crate) fn orders(&self, id: &NodeId) -> Orders {
        lock(&self.0).members.get(id).map(|member| member.orders.clone()).unwrap_or_default()
    }

    /// Replaces the orders of all class members. A member that isn't in `orders` gets the default,
    /// which imposes nothing.
    pub(crate) fn set_orders(&self, mut orders: BTreeMap<NodeId, Orders>) {
        for (id, member) in &mut lock(&self.0).members {
            member.orders = orders.remove(id).unwrap_or_default();
        }
    }
}

impl Roster {
    /// Returns the requested name without invalid characters, and with a number appended if another
    /// member has it or it could be mistaken for another node.
    fn free_name(&self, id: NodeId, requested: &str) -> String {
        let requested: String =
            requested.chars().filter(|character| is_in_name(*character)).take(MAX_NAME).collect();
        let wanted = if requested.is_empty() { default_name(&id) } else { requested };

        // A name must not look like the id or the number of another node.
        let is_number = wanted
            .strip_prefix('n')
            .is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()));
        let is_own_id = wanted == default_name(&id) || wanted == id.short();
        let is_id =
            wanted.len() >= 8 && wanted.bytes().all(|byte| byte.is_ascii_hexdigit()) && !is_own_id;
        if !is_id && !is_number && self.is_free(id, &wanted) {
            return wanted;
        }

        let mut numbered = (2..).map(|number| -> String {
            let suffix = format!("-{number}");
            wanted.chars().take(MAX_NAME - suffix.len()).chain(suffix.chars()).collect()
        });
        numbered.find(|name| self.is_free(id, name)).unwrap_or_default()
    }

    /// Returns whether no class member other than `id` has this name, ignoring case.
    fn is_free(&self, id: NodeId, name: &str) -> bool {
        let mut others = self.members.iter().filter(|(other, _)| **other != id);
        others.all(|(_, other)| other.name.to_lowercase() != name.to_lowercase())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_belong_to_the_first_member() {
        let members = Members::default();
        let id = |number: u8| NodeId([number; 32]);
        let join = |number: u8, name: &str| members.join(id(number), name).unwrap();
        assert_eq!(
            [join(1, "anna"), join(2, "ANNA"), join(3, "a\u{1b}nna")],
            ["anna", "ANNA-2", "anna-3"]
        );
        members.leave(&id(1));
        assert_eq!([join(4, "anna"), join(1, "anna")], ["anna-4", "anna"]);
        assert_eq!(
            [join(5, "n3"), join(6, &id(1).short()), join(7, "")],
            ["n3-2", "01010101-2", "70707070"]
        );
        assert_eq!(join(8, "a-very-long-name-indeed"), "a-very-long-name");
        assert_eq!(join(9, "a-very-long-name"), "a-very-long-na-2");
        let (names, version) = members.names_after(0);
        assert_eq!((names.len(), members.names_after(version).0.len()), (9, 0));
    }

    #[test]
    fn names_can_have_accents() {
        let members = Members::default();
        let join = |number: u8, name: &str| members.join(NodeId([number; 32]), name).unwrap();
        assert_eq!(
            [join(1, "Zoë"), join(2, "ZOË"), join(3, "Łucja×\u{430}\u{202e}")],
            ["Zoë", "ZOË-2", "Łucja"]
        );
        let long = format!("a{}", "é".repeat(MAX_NAME));
        assert_eq!(
            [join(4, &long), join(5, &long)].map(|name| name.chars().count()),
            [MAX_NAME; 2]
        );
    }

    #[test]
    fn new_members_take_the_places_of_those_that_left() {
        let (members, id) = (Members::default(), |n: u16| {
            NodeId([&n.to_le_bytes()[..], &[7; 30]].concat().try_into().unwrap())
        });
        members.reserve(id(0), "dashboard");
        let all = 1..u16::try_from(MAX_MEMBERS).unwrap();
        assert!(all.clone().all(|n| members.join(id(n), "").is_some()));
        assert!(
            !members.has_room()
                && members.replace(&id(1_000)).is_none()
                && members.join(id(1_000), "late").is_none()
        );
        assert!(members.leave(&id(7)) && members.leave(&id(3)));
        members.join(id(7), "");
        assert_eq!((members.replace(&id(7)), members.replace(&id(1_000))), (None, Some(id(3))));
        assert_eq!(members.join(id(1_000), "late").as_deref(), Some("late"));
        assert!(!members.has_room() && members.contains(&id(0)), "the dashboard keeps its place");
    }
}
