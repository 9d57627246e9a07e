//! Puts the rows about links into words. The subject of a departure is whoever ended the
//! connection.
//!
//! | Ended by | A single node | Several nodes |
//! |---|---|---|
//! | The reporting node | `dropped bob` | `alice dropped bob` |
//! | Its peer | `bob left` | `bob left alice` |
//! | Neither, or it is unknown | `lost bob` | `alice lost bob` |

use super::rows::{Kind, Row, Subject};
use super::sentences::{Length, common_reason, display_name};
use crate::state::model::EndedBy;
use crate::state::records::Reason;
use crate::state::topics::journal::Comeback;
use crate::state::wording::WordingContext;
use crate::values::format::{self, enumerate};
use rumormill_node::shared_sort::SharedSort;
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

pub(super) fn sentence(
    context: WordingContext<'_>,
    row: &Row,
    repeats: Option<&str>,
    length: Length,
) -> String {
    let mut links = Vec::new();
    for item in row.items.values() {
        let reporter = context.fold.names.node(item.report.node).into_owned();
        links.extend(
            item.report
                .incident
                .what
                .peer()
                .map(|peer| Ends { reporter, peer: display_name(context, peer) }),
        );
    }

    let (Kind::Departure(ended_by) | Kind::Recovery(ended_by)) = row.kind else {
        return match repeats {
            Some(repeats) => format!("{} ({repeats})", arrival(context, row, &links)),
            None => arrival(context, row, &links),
        };
    };

    let mut last = departure(context, &links, ended_by.unwrap_or(EndedBy::Network));
    if let Some(reason) = common_reason(row) {
        last = match (length, Reason::of(reason)) {
            (Length::Full, _) => format!("{last}: {reason}"),
            (_, Reason::Stopped) => format!("{} shut down", peers(&links)),
            (_, Reason::Rejected) if context.is_single => {
                format!("{} dropped this node", peers(&links))
            }
            (_, Reason::Banned) if context.is_single => {
                format!("{} banned this node", peers(&links))
            }
            (_, reason) => last + &reason.clause(),
        };
    }
    let Some(repeats) = repeats else { return last };

    let who = match links.len() {
        _ if context.is_single => peers(&links),
        1 => pair(row, &links[0]),
        count => format!("{count} links"),
    };
    let state = match row.kind {
        Kind::Recovery(_) if context.is_single && links.len() == 1 => " and is back",
        Kind::Recovery(_) => " and are back",
        _ => "",
    };
    match length {
        Length::Short => format!("{who} disconnected {repeats}{state}"),
        Length::Full => format!("{who} disconnected {repeats}{state}; last: {last}"),
    }
}

fn arrival(context: WordingContext<'_>, row: &Row, links: &[Ends]) -> String {
    let comeback = match row.items.values().next() {
        Some(item) if item.count == 1 && links.len() == 1 => item.report.comeback,
        _ => Comeback::None,
    };

    if context.is_single {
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
    if context.is_single {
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
        return format!(
            "{subject} {verb} {}",
            enumerate(&others, if actors.len() == 1 { "peers" } else { "nodes" })
        );
    }
    // Names on both sides would claim a link between each two.
    let verb = if ended_by == EndedBy::Peer { "closed" } else { verb };
    format!("{subject} {verb} {} links", links.len())
}

fn peers(links: &[Ends]) -> String {
    enumerate(&distinct(links.iter().map(|link| link.peer.clone()).collect()), "peers")
}

/// Names the two ends of a row's only link, in the same order whichever of them has reported.
fn pair(row: &Row, Ends { reporter, peer }: &Ends) -> String {
    match row.items.first_key_value() {
        Some((Subject::Link(lower, _), item)) if *lower != item.report.node => {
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
    names.shared_sort();
    names.dedup();
    names
}
