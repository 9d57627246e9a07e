//! Puts what several nodes or peers did at the same moment into one row.

use crate::state::limits::SAME_MOMENT;
use crate::state::model::RecentEvent;
use rumormill_node::util::sanitize;
use std::sync::Arc;

/// How to word an event together with others of its kind.
#[derive(Clone)]
pub(super) struct Alike {
    name: String,
    /// `nodes` or `peers`.
    noun: &'static str,
    /// The rest of the sentence for several. Events are alike if this is the same.
    several: String,
}

impl Alike {
    pub(super) fn node(name: &str, several: String) -> Self {
        Self { name: name.to_owned(), noun: "nodes", several }
    }

    pub(super) fn peer(name: &str, several: String) -> Self {
        Self { name: name.to_owned(), noun: "peers", several }
    }
}

struct Row<'a> {
    event: Arc<RecentEvent>,
    alike: Option<&'a Alike>,
    names: Vec<String>,
}

/// Merges events, which are given oldest first.
pub(super) fn merge_alike<'a>(events: impl Iterator<Item = (&'a Arc<RecentEvent>, Option<&'a Alike>)>) -> Vec<Arc<RecentEvent>> {
    let mut rows: Vec<Row<'a>> = Vec::new();
    for (event, alike) in events {
        match alike.and_then(|alike| Some((alike, find_row(&mut rows, event, alike)?))) {
            Some((alike, row)) => {
                row.names.push(alike.name.clone());
                let merged = Arc::make_mut(&mut row.event);
                merged.nodes.extend(&event.nodes);
                merged.text = sanitize(&format!("{} {}", enumerate(&row.names, alike.noun), alike.several));
            }
            None => {
                let names = alike.iter().map(|alike| alike.name.clone()).collect();
                rows.push(Row { event: Arc::clone(event), alike, names });
            }
        }
    }
    rows.into_iter().map(|row| row.event).collect()
}

/// An event never moves before an earlier one of the same node, which would tell its story in the wrong order.
fn find_row<'a, 'b>(rows: &'b mut [Row<'a>], event: &RecentEvent, alike: &Alike) -> Option<&'b mut Row<'a>> {
    for row in rows.iter_mut().rev() {
        if event.time.since(row.event.time) >= SAME_MOMENT || row.names.contains(&alike.name) {
            return None;
        }
        if row.alike.is_some_and(|known| known.several == alike.several) {
            return Some(row);
        }
        if row.alike.is_none() && !row.event.nodes.is_empty() {
            return None;
        }
    }
    None
}

/// `alice, bob and carol`, or for more their number.
pub(super) fn enumerate(names: &[String], plural: &str) -> String {
    match names {
        [first @ .., last] if (1..=2).contains(&first.len()) => format!("{} and {last}", first.join(", ")),
        _ => format!("{} {plural}", names.len()),
    }
}
