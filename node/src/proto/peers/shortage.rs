//! Peers that were lost, and times with fewer peers than wanted.

use super::Peers;
use crate::chain::NodeId;
use crate::proto::Time;
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::limits::LOST_PEERS;
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Shortage {
    /// Lost peers that were neither recovered nor replaced, oldest first.
    lost: VecDeque<NodeId>,
    /// Whether the node has ever had as many peers as it wants. The time before that doesn't count
    /// as a shortage.
    had_enough: bool,
    since: Option<Time>,
}

impl Peers {
    /// Remembers a peer whose connection was lost, to count later whether it returns or is
    /// replaced.
    pub(crate) fn note_lost(&mut self, cx: &Context, peer: NodeId) {
        let lost = &mut self.shortage.lost;
        if cx.stopping || lost.contains(&peer) {
            return;
        }
        if lost.len() >= LOST_PEERS {
            lost.pop_front();
        }
        lost.push_back(peer);
    }

    /// Counts a newly connected peer as the return or the replacement of a lost one, if any was
    /// lost.
    pub(crate) fn note_found(&mut self, cx: &mut Context, peer: NodeId) {
        let lost = &mut self.shortage.lost;
        if let Some(index) = lost.iter().position(|id| *id == peer) {
            lost.remove(index);
            cx.metrics.count(Metric::PeersRecovered);
        } else if lost.pop_front().is_some() {
            cx.metrics.count(Metric::PeersReplaced);
        }
    }

    /// Notes whether there are as many peers as wanted.
    pub(crate) fn update_shortage(&mut self, cx: &mut Context) {
        if cx.stopping {
            return;
        }
        let enough = self.ready().count() >= cx.config.min_peers;
        let shortage = &mut self.shortage;
        if enough {
            shortage.had_enough = true;
            if let Some(since) = shortage.since.take() {
                cx.metrics.count(Metric::ShortagesEnded);
                let time = u64::try_from(cx.now.since(since).as_millis()).unwrap_or(u64::MAX);
                cx.metrics.add(Metric::ShortageTime, time);
            }
        } else if shortage.had_enough && shortage.since.is_none() {
            shortage.since = Some(cx.now);
            cx.metrics.count(Metric::Shortages);
        }
    }
}
