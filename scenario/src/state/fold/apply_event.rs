//! Routes an event to every topic. A topic's further arguments are the other topics that it reads
//! or adds to.

use super::{Fold, Novelty};
use crate::state::model::Reason;
use crate::state::topics::context::Context;
use crate::state::topics::messages::TrafficTotals;
use crate::state::topics::payments::is_income;
use crate::state::topics::time::RunTime;
use rumormill_node::proto::Event;

impl Fold {
    pub(crate) fn apply_event(&mut self, at: RunTime, index: u32, event: &Event) {
        let novelty = self.novelty(index);
        let Some(node) = self.nodes.get_mut(&index) else { return };
        let context = &Context {
            at,
            node: index,
            id: node.lifecycle.id().unwrap_or_default(),
            names: &self.names,
        };

        // These topics go before `connections`, because they need the connection that the event may
        // close.
        node.absent_peers.apply(context, event, &node.connections, &node.traffic);
        node.breaks.apply(context, event, &node.connections);
        node.discovery.apply(context, event, &node.connections);

        node.lifecycle.apply(context, event);
        node.condition.apply(context, event);
        node.connections.apply(context, event);
        node.bans.apply(context, event);
        node.chain.apply(context, event);
        node.sync.apply(context, event, &node.connections, &node.condition);
        self.payment_count.apply(event, &mut node.payments);
        node.values.apply(context, event, &mut self.sequence);

        self.sequence.apply(context, event);
        self.tree.apply(context, event, &node.lifecycle);
        // Events that the watcher has already counted must not add to the totals or the reorgs
        // again.
        if novelty == Novelty::Repeated {
            node.traffic.apply(context, event, &mut TrafficTotals::default());
        } else {
            node.traffic.apply(context, event, &mut self.traffic_totals);
            self.reorgs.apply(context, event, &self.tree);
        }
        if novelty == Novelty::Live {
            self.relays.apply(context, event, &node.connections, &node.sync, self.running);
        }

        self.payments.add_earlier(context, event, node.lifecycle.started_at());
        self.payments.apply(at, index, event, |other| {
            self.nodes.get(&other).is_some_and(|node| node.lifecycle.is_running())
        });
        let is_single = self.has_journals() && self.nodes.len() == 1;
        self.payments.shrink(at, is_single.then(|| context.id.account()));

        match event {
            Event::Started { .. } => self.count_running(),
            Event::Stopped => self.stop(at, index, &Reason::stopped()),
            Event::RewardsLost { .. } => self.revision += 1,
            Event::Payment { is_received, transfer, .. }
                if is_single && is_income(*is_received, transfer) =>
            {
                self.revision += 1
            }
            _ => {}
        }
    }
}
