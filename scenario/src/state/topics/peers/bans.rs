//! The peers and addresses that a node has banned.

use crate::state::limits::BANS;
use crate::state::model::{self, NodeSnapshot, Reason};
use crate::state::topics::bounded::Unlisted;
use crate::state::topics::context::Context;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Event, host_name};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Bans {
    /// The active bans, oldest first. If there are too many, the ones that last the longest.
    listed: Vec<Ban>,
    unlisted: Unlisted<Target>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
enum Target {
    Peer(NodeId),
    Address(IpAddr),
}

#[derive(Clone, Serialize, Deserialize)]
struct Ban {
    id: Target,
    name: String,
    reason: Reason,
    until: RunTime,
    is_by_user: bool,
}

impl Bans {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        match event {
            Event::Started { .. } => *self = Self::default(),
            Event::Banned { peer, reason, time } => {
                self.add(Target::Peer(*peer), context.names.peer(peer), reason, context.at + *time);
            }
            Event::AddressBanned { address, reason, time } => {
                self.add(
                    Target::Address(*address),
                    host_name(*address),
                    reason,
                    context.at + *time,
                );
            }
            Event::Unbanned { peer } => self.remove(Target::Peer(*peer)),
            Event::AddressUnbanned { address } => self.remove(Target::Address(*address)),
            _ => {}
        }
    }

    fn add(&mut self, id: Target, name: String, reason: &BanReason, until: RunTime) {
        self.remove(id);

        if self.listed.len() >= BANS
            && let Some(shortest) =
                (0..self.listed.len()).min_by_key(|position| self.listed[*position].until)
        {
            let displaced = self.listed.remove(shortest);
            self.unlisted.insert(displaced.id, displaced.until);
        }
        self.listed.push(Ban {
            id,
            name,
            reason: reason.into(),
            until,
            is_by_user: *reason == BanReason::UserRequest,
        });
    }

    fn remove(&mut self, id: Target) {
        self.listed.retain(|ban| ban.id != id);
        self.unlisted.remove(&id);
    }

    pub(crate) fn tick(&mut self, now: RunTime) {
        self.listed.retain(|ban| ban.until > now);
        self.unlisted.expire(now);
    }

    pub(crate) fn end_of_latest(&self) -> Option<RunTime> {
        self.listed.last().map(|ban| ban.until)
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot, now: RunTime) {
        node.bans = self.listed.iter().filter(|ban| ban.until > now).map(Ban::output).collect();
        node.unlisted_bans = self.unlisted.count(now);
    }
}

impl Ban {
    fn output(&self) -> model::Ban {
        let id = match self.id {
            Target::Peer(peer) => peer.to_string(),
            Target::Address(address) => address.to_string(),
        };
        model::Ban {
            name: self.name.clone(),
            id,
            reason: self.reason.clone(),
            until: self.until.output(),
            is_by_user: self.is_by_user,
        }
    }
}
