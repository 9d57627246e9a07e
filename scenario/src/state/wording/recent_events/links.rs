//! Puts the rows about links into words. The subject of a departure is whoever ended the
//! connection.
//!
//! | Ended by | A single node | Several nodes |
//! |---|---|---|
//! | The reporting node | `dropped bob` | `alice dropped bob` |
//! | Its peer | `bob left` | `bob left alice` |
//! | Neither, or it is unknown | `lost bob` | `alice lost bob` |

use super::rows::{Kind, Row, RowSubject};
use super::sentences::{Length, common_reason, display_name};
use crate::state::model::{EndedBy, ReasonKind};
use crate::state::topics::journal::Comeback;
use crate::state::wording::WordingContext;
use crate::values::format::{self, enumerate};
use std::time::Duration;

/// The names at the two ends of a link.
struct Ends {
    reporter: String,
    peer: String,
}

impl Ends {
    fn has(&self, name: &str) -> bool {
        self.reporter == name || self.peer == name
    }
}

/// Puts a row about links into words. `repeats` says how often it has happened, if more than once.
pub(super) fn sentence(
    context: WordingContext<'_>,
    row: &Row,
    repeats: Option<&str>,
    length: Length,
) -> String {
    let links = ends_of_links(context, row);

    let (Kind::Departure(ended_by) | Kind::Recovery(ended_by)) = row.kind else {
        let arrival = arrival(context, row, &links);
        return match repeats {
            Some(repeats) => format!("{arrival} ({repeats})"),
            None => arrival,
        };
    };

    let departure = departure(context, &links, ended_by.unwrap_or(EndedBy::Network));
    let last = match common_reason(row) {
        Some(reason) if length == Length::Full => format!("{departure}: {reason}"),
        Some(reason) => with_short_reason(context, &links, departure, reason.kind()),
        None => departure,
    };
    let Some(repeats) = repeats else { return last };

    // Repeated drops are counted, and only the full sentence describes the last one.
    let who = match links.len() {
        _ if context.viewpoint.is_single() => peers(&links),
        1 => pair(row, &links[0]),
        count => format!("{count} links"),
    };
    let state = match row.kind {
        Kind::Recovery(_) if context.viewpoint.is_single() && links.len() == 1 => " and is back",
        Kind::Recovery(_) => " and are back",
        _ => "",
    };
    match length {
        Length::Short => format!("{who} disconnected {repeats}{state}"),
        Length::Full => format!("{who} disconnected {repeats}{state}; last: {last}"),
    }
}

fn ends_of_links(context: WordingContext<'_>, row: &Row) -> Vec<Ends> {
    let mut links = Vec::new();
    for item in row.items.values() {
        if let Some(peer) = item.report.incident.what.peer() {
            let reporter = context.fold.names.node(item.report.node).into_owned();
            links.push(Ends { reporter, peer: display_name(context, peer) });
        }
    }
    links
}

/// Adds the reason to the short sentence about a peer's departure. For some reasons, returns a
/// different sentence instead.
fn with_short_reason(
    context: WordingContext<'_>,
    links: &[Ends],
    departure: String,
    reason: ReasonKind,
) -> String {
    match reason {
        ReasonKind::Stopped => format!("{} shut down", peers(links)),
        ReasonKind::Rejected if context.viewpoint.is_single() => {
            format!("{} dropped this node", peers(links))
        }
        ReasonKind::Banned if context.viewpoint.is_single() => {
            format!("{} banned this node", peers(links))
        }
        _ => departure + &reason.clause(),
    }
}

fn arrival(context: WordingContext<'_>, row: &Row, links: &[Ends]) -> String {
    let comeback = match row.items.values().next() {
        Some(item) if item.count == 1 && links.len() == 1 => item.report.comeback,
        _ => Comeback::None,
    };

    if context.viewpoint.is_single() {
        let predicate = match comeback {
            _ if row.kind == (Kind::Arrival { is_return: false }) => "joined".to_owned(),
            Comeback::After(away) if away >= Duration::from_secs(1) => {
                format!("is back after {}", format::duration(away))
            }
            _ if links.len() == 1 => "is back".to_owned(),
            _ => "are back".to_owned(),
        };
        return format!("{} {predicate}", peers(links));
    }

    match links {
        [link] if comeback == Comeback::None => format!("{} connected", pair(row, link)),
        [link] => format!("{} connected again", pair(row, link)),
        _ if let Some(hub) = hub(links) => format!("{hub} connected to {} peers", links.len()),
        _ => format!("{} links came up", links.len()),
    }
}

fn departure(context: WordingContext<'_>, links: &[Ends], ended_by: EndedBy) -> String {
    let verb = ended_by.verb();
    if context.viewpoint.is_single() {
        let peers = peers(links);
        return if ended_by == EndedBy::Peer {
            format!("{peers} {verb}")
        } else {
            format!("{verb} {peers}")
        };
    }

    let mut actors = distinct(links.iter().map(|link| link.reporter.clone()).collect());
    let mut others = distinct(links.iter().map(|link| link.peer.clone()).collect());
    if ended_by == EndedBy::Peer {
        std::mem::swap(&mut actors, &mut others);
    }

    let subject = enumerate(&actors, "nodes");
    if actors.len() == 1 || others.len() == 1 {
        let noun = if actors.len() == 1 { "peers" } else { "nodes" };
        return format!("{subject} {verb} {}", enumerate(&others, noun));
    }
    // Only count the links. Names on both sides would suggest a link between every pair.
    let verb = if ended_by == EndedBy::Peer { "closed" } else { verb };
    format!("{subject} {verb} {} links", links.len())
}

fn peers(links: &[Ends]) -> String {
    enumerate(&distinct(links.iter().map(|link| link.peer.clone()).collect()), "peers")
}

/// Names the two ends of a row's only link, in the same order whichever of them has reported.
fn pair(row: &Row, Ends { reporter, peer }: &Ends) -> String {
    match row.items.first_key_value() {
        Some((RowSubject::Link(lower, _), item)) if *lower != item.report.node => {
            format!("{peer} and {reporter}")
        }
        _ => format!("{reporter} and {peer}"),
    }
}

/// Returns the name of the node that all the links have in common, if there is one.
fn hub(links: &[Ends]) -> Option<&String> {
    let first = links.first()?;
    [&first.reporter, &first.peer].into_iter().find(|name| links.iter().all(|link| link.has(name)))
}

fn distinct(mut names: Vec<String>) -> Vec<String> {
    names.sort();
    names.dedup();
    names
}
