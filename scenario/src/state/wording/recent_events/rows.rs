//! Decides which incidents share a row. Two steps keep the list short:
//!
//! 1. **Repeats are folded.** If the same happens to a node or a link again, its earlier [`Item`]
//!    is taken out of its row, and returns with a higher count. From its second drop on, a link has
//!    one item for all its drops and returns.
//! 2. **Items that are alike share a row**: those of the same [`Kind`] and count that happened at
//!    the same moment.

use crate::state::diagnosis::episodes::ReportedIncident;
use crate::state::limits::{
    RECENT_EVENTS, REPEAT_GAP, RESTART_GAP, SAME_LOSS, SAME_MISBEHAVIOR, SAME_MOMENT,
};
use crate::state::model::{EndedBy, TxId};
use crate::state::records::Happening;
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::journal::{Comeback, ends_run};
use crate::state::wording::WordingContext;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};
use std::time::Duration;

/// The key by which incidents are merged into one row of the event list. It holds everything that a
/// sentence about several such incidents says.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Kind {
    Start,
    Restart,
    NewIdentity,
    /// A node or a peer went away in the given manner, and is back.
    Outage(Discriminant<Happening>),
    Down,
    Frozen,
    Slept,
    /// A node didn't answer its watcher for a while, and answers again.
    Silence,
    Download,
    Penalty(NodeId),
    Ban {
        peer: NodeId,
        reason: String,
    },
    Unban(NodeId),
    Reversal(TxId),
    /// Any other incident, which is only merged with equal ones.
    Exactly(Happening),

    Arrival {
        is_return: bool,
    },
    Departure(Option<EndedBy>),
    /// A link that has dropped several times is up again.
    Recovery(Option<EndedBy>),
}

impl Kind {
    fn of(context: WordingContext<'_>, report: &ReportedIncident) -> Self {
        match &report.incident.what {
            Happening::Started => match report.comeback {
                Comeback::None => Self::Start,
                Comeback::After(_) => Self::Restart,
                Comeback::NewIdentity => Self::NewIdentity,
            },
            what if is_outage(report) => Self::Outage(discriminant(what)),
            Happening::Down { .. } => Self::Down,
            Happening::Frozen { .. } => Self::Frozen,
            Happening::Slept { .. } => Self::Slept,
            Happening::Silent { time: Some(_) } => Self::Silence,
            Happening::Downloaded { .. } => Self::Download,
            Happening::Penalized { peer, .. } => Self::Penalty(peer.id),
            Happening::Banned { peer, reason, .. } => {
                Self::Ban { peer: peer.id, reason: reason.to_string() }
            }
            Happening::Unbanned { peer } => Self::Unban(peer.id),
            Happening::Reversed { payment, .. } => Self::Reversal(*payment),
            Happening::Joined { .. } => Self::Arrival {
                is_return: context.viewpoint.is_single() && report.comeback != Comeback::None,
            },
            Happening::Left { ended_by, .. } => Self::Departure(*ended_by),
            other => Self::Exactly(other.clone()),
        }
    }

    pub(super) const fn is_about_link(&self) -> bool {
        matches!(self, Self::Arrival { .. } | Self::Departure(_) | Self::Recovery(_))
    }

    /// Returns which of the [`Rows::lists`] holds this kind of row, which is also the position of
    /// its limit in [`RECENT_EVENTS`].
    const fn list(&self) -> usize {
        if self.is_about_link() { 0 } else { 1 }
    }

    /// Returns whether repeats of this kind of incident are counted. Penalties and reversals
    /// aren't, because their counts would mislead: a journal has only some of a peer's penalties,
    /// and a payment is reversed only once.
    const fn is_counted(&self) -> bool {
        !matches!(self, Self::Penalty(_) | Self::Reversal(_))
    }
}

/// Returns whether a report of a node's stop or a peer's departure also says that it has come back.
fn is_outage(ReportedIncident { incident, comeback, .. }: &ReportedIncident) -> bool {
    let is_end = ends_run(&incident.what) || matches!(incident.what, Happening::Left { .. });
    is_end && *comeback != Comeback::None
}

/// The node or link that an entry in the list of events is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RowSubject {
    Node(u32),
    /// A link between two observed nodes, the lower index first.
    Link(u32, u32),
    /// A link between an observed node and a peer that isn't observed.
    Connection(u32, NodeId),
}

impl RowSubject {
    fn of(
        context: WordingContext<'_>,
        ReportedIncident { node, incident, .. }: &ReportedIncident,
    ) -> Self {
        let (Happening::Joined { peer } | Happening::Left { peer, .. }) = &incident.what else {
            return Self::Node(*node);
        };
        match context.fold.names.index_of(&peer.id) {
            Some(other) => Self::Link(other.min(*node), other.max(*node)),
            None => Self::Connection(*node, peer.id),
        }
    }
}

/// An incident that has happened to one node or link, once or several times.
#[derive(Clone)]
pub(super) struct Item {
    /// The latest report of the incident. For a [`Kind::Recovery`], it is that of the last drop.
    pub report: ReportedIncident,
    pub count: u64,
    pub first: Time,
    pub last: Time,
    /// The related incidents that this item summarizes, if it is the headline of one or more groups
    /// of incidents.
    pub parts: Vec<ReportedIncident>,
}

#[derive(Clone)]
pub(super) struct Row {
    pub kind: Kind,
    /// The time of the row's first item.
    began: Time,
    pub items: BTreeMap<RowSubject, Item>,
}

impl Row {
    /// Returns whether an item belongs in this row: it has the same kind and count, and its first
    /// and last occurrences are simultaneous with the row's.
    fn is_for(&self, kind: &Kind, item: &Item) -> bool {
        let Some(known) = self.items.values().next() else { return false };
        let are_in_step = known.count == item.count
            && (item.count == 1 || distance(known.first, item.first) < SAME_MOMENT);
        self.kind == *kind && are_in_step && distance(self.began, item.last) < self.moment(item)
    }

    /// Returns the time within which an item counts as simultaneous with this row of the event
    /// list. That is how long it can take until all nodes have reported the row's kind of incident.
    fn moment(&self, item: &Item) -> Duration {
        let peer = |item: &Item| item.report.incident.what.peer().map(|peer| peer.id);
        match self.kind {
            Kind::Penalty(_) | Kind::Ban { .. } => SAME_MISBEHAVIOR,
            // Departures of the same peer may be further apart, because each node has its own
            // timeout for a frozen peer.
            Kind::Departure(_) if self.items.values().all(|known| peer(known) == peer(item)) => {
                SAME_LOSS
            }
            _ => SAME_MOMENT,
        }
    }
}

pub(super) fn distance(one: Time, other: Time) -> Duration {
    one.since(other).max(other.since(one))
}

#[derive(Clone, Default)]
pub(super) struct Rows {
    /// The rows of the event list, oldest first: one list for those about links, and one for all
    /// others.
    lists: [List; 2],
}

impl Rows {
    pub(super) fn add(
        &mut self,
        context: WordingContext<'_>,
        report: ReportedIncident,
        parts: Vec<ReportedIncident>,
    ) {
        let kind = Kind::of(context, &report);
        let subject = RowSubject::of(context, &report);
        let time = report.incident.at;
        let item = Item { report, count: 1, first: time, last: time, parts };

        let list = &mut self.lists[kind.list()];
        match kind {
            Kind::Arrival { .. } => list.add_arrival(kind, subject, item),
            Kind::Departure(_) => list.add_departure(kind, subject, item),
            Kind::Start => {
                list.forget_short_outage(subject, time);
                list.add_repeatable(kind, subject, item);
            }
            _ => list.add_repeatable(kind, subject, item),
        }
    }

    /// Returns all rows, with those about links last, because links come and go as a result of the
    /// other events.
    pub(super) fn into_rows(self) -> impl Iterator<Item = Row> {
        self.lists.into_iter().rev().flat_map(|list| list.0)
    }
}

#[derive(Clone, Default)]
struct List(Vec<Row>);

impl List {
    /// Adds an item, merged with a recent one of the same kind about the same subject.
    fn add_repeatable(&mut self, kind: Kind, subject: RowSubject, mut item: Item) {
        if let Some(position) = self.find(subject, item.last, &|known| *known == kind)
            && let Some(earlier) = self.take(position, subject)
        {
            item.first = earlier.first;
            item.parts.extend(earlier.parts);
            item.count = if kind.is_counted() { earlier.count + 1 } else { 1 };
        }
        self.place(kind, subject, item);
    }

    /// Adds an item for a peer that has connected. After repeated disconnects, it is merged with
    /// them. A link's first disconnect and its reconnection stay two items, which give the reason
    /// and the downtime.
    fn add_arrival(&mut self, kind: Kind, subject: RowSubject, item: Item) {
        let Some(position) = self.find(subject, item.last, &|_| true) else {
            return self.place(kind, subject, item);
        };
        let row = &self.0[position];
        let count = row.items.get(&subject).map_or(0, |previous| previous.count);

        if let Kind::Departure(ended_by) = row.kind
            && count > 1
            && let Some(drops) = self.take(position, subject)
        {
            self.place(Kind::Recovery(ended_by), subject, Item { last: item.last, ..drops });
        } else if self.0[position].kind == kind {
            // Two arrivals in a row are a repeat: a node that restarts finds its peers again
            // without having reported their loss.
            self.add_repeatable(kind, subject, item);
        } else {
            self.place(kind, subject, item);
        }
    }

    /// Adds the drop of a link, merged with its recent drops and returns.
    fn add_departure(&mut self, kind: Kind, subject: RowSubject, mut item: Item) {
        let is_drop = |known: &Kind| matches!(known, Kind::Departure(_) | Kind::Recovery(_));
        if let Some(previous) = self.find(subject, item.last, &is_drop) {
            // Remove the link's returns since the previous drop, which the merged item replaces.
            for position in (previous + 1..self.0.len()).rev() {
                self.take(position, subject);
            }
            if let Some(earlier) = self.take(previous, subject) {
                item.first = earlier.first;
                item.count = earlier.count + 1;
            }
        }
        self.place(kind, subject, item);
    }

    /// Removes a node's "down" entry if the node starts again right away. That means that a fault
    /// restarted it, and the fault has its own row.
    fn forget_short_outage(&mut self, subject: RowSubject, now: Time) {
        let Some(position) = self.find(subject, now, &|known| *known == Kind::Down) else { return };
        let down = self.0[position].items.get(&subject);
        if down.is_some_and(|down| down.count == 1 && now.since(down.last) < RESTART_GAP) {
            self.take(position, subject);
        }
    }

    /// Returns the position of the newest row whose kind `is_wanted` accepts and that has an item
    /// about `subject`. Items that are too old to be merged with a repeat don't count.
    fn find(
        &self,
        subject: RowSubject,
        now: Time,
        is_wanted: &dyn Fn(&Kind) -> bool,
    ) -> Option<usize> {
        let is_recent = |item: &Item| now.since(item.last) < REPEAT_GAP;
        self.0
            .iter()
            .rposition(|row| is_wanted(&row.kind) && row.items.get(&subject).is_some_and(is_recent))
    }

    /// Takes an item out of the row at a position, and removes the row if that was its last one.
    fn take(&mut self, position: usize, subject: RowSubject) -> Option<Item> {
        let row = &mut self.0[position];
        let item = row.items.remove(&subject)?;
        if row.items.is_empty() {
            self.0.remove(position);
        }
        Some(item)
    }

    /// Puts an item into a matching row of the event list, or else into a new row.
    fn place(&mut self, kind: Kind, subject: RowSubject, item: Item) {
        if let Some(position) = self.row_to_join(&kind, subject, &item) {
            self.0[position].items.insert(subject, item);
            return;
        }

        let mut row = Row { kind, began: item.last, items: BTreeMap::new() };
        row.items.insert(subject, item);
        let limit = RECENT_EVENTS[row.kind.list()];
        push_bounded(&mut self.0, row, limit);
    }

    /// Returns the position of a row that an item can join, such that the rows about each subject
    /// stay in order. A row has the time of its latest item, so joining it also moves its other
    /// subjects to that time.
    fn row_to_join(&self, kind: &Kind, subject: RowSubject, item: &Item) -> Option<usize> {
        let position = self
            .0
            .iter()
            .rposition(|row| row.items.contains_key(&subject) || row.is_for(kind, item))?;
        let row = &self.0[position];
        if row.items.contains_key(&subject) {
            return None;
        }

        // A finished download doesn't undo the start or the reorg before it, so it may be passed.
        let later_rows = self.0[position + 1..].iter().filter(|later| later.kind != Kind::Download);
        let mut later_subjects = later_rows.flat_map(|later| later.items.keys());
        let is_superseded = later_subjects.any(|later| row.items.contains_key(later));
        (!is_superseded).then_some(position)
    }
}
