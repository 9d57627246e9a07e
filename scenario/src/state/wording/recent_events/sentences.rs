//! Puts a row or a summary into words. The sentences of a single node leave out its name.

use super::links;
use super::rows::{Item, Kind, Row};
use crate::state::diagnosis::Cause;
use crate::state::diagnosis::episodes::{ReportedIncident, Sanction, SanctionKind, Summary};
use crate::state::limits::{CLOCK_TOLERANCE, RESTART_GAP};
use crate::state::model::{EventKind, ObservedReorg, Reason, RecentEvent, Severity};
use crate::state::records::{Happening, NamedPeer};
use crate::state::topics::journal::Comeback;
use crate::state::wording::WordingContext;
use crate::values::format::{self, enumerate, plural};
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    /// A short sentence that only says who did what.
    Short,
    /// A full sentence that includes the reason as the node gave it.
    Full,
}

/// Returns the event for the start or end of a fault or a change.
pub(super) fn action(context: WordingContext<'_>, time: Time, sentence: &str) -> RecentEvent {
    notice(context, EventKind::Action(sentence.to_owned()), time, sentence)
}

pub(super) fn notice(
    context: WordingContext<'_>,
    kind: EventKind,
    time: Time,
    text: &str,
) -> RecentEvent {
    let at = context.fold.run_time(time).output();
    RecentEvent {
        kind,
        at,
        time,
        since: time,
        severity: Some(Severity::Notice),
        text: sanitize(text),
        nodes: BTreeSet::new(),
        reorg: None,
        reporter: None,
    }
}

fn kind_of(summary: &Summary) -> EventKind {
    match summary {
        Summary::Action(action) => EventKind::Action(action.sentence.clone()),
        Summary::Sanction(Sanction { kind, offender, .. }) => match kind {
            SanctionKind::Drop => EventKind::Drop(Some(offender.id)),
            SanctionKind::Ban => EventKind::Ban(Some(offender.id)),
        },
        Summary::Expelled(SanctionKind::Drop, _) => EventKind::Drop(None),
        Summary::Expelled(SanctionKind::Ban, _) => EventKind::Ban(None),
        Summary::Readmitted(_) => EventKind::Readmission,
        Summary::Began(cause) | Summary::Found(cause) | Summary::Ended(cause) => {
            let is_over = matches!(summary, Summary::Ended(_));
            match cause {
                Cause::Split(_) | Cause::Partition(_) => EventKind::Split { is_over },
                Cause::BadLinks(_) => EventKind::BadLinks { is_over },
                Cause::Disk(_) => EventKind::FailingDisk { is_over },
                Cause::Clock(_) => EventKind::WrongClock { is_over },
            }
        }
    }
}

/// Returns the observed nodes that are the subject of a summary's sentence.
fn subject_of(summary: &Summary) -> BTreeSet<u32> {
    match summary {
        Summary::Action(action) => action.node.into_iter().collect(),
        Summary::Sanction(sanction) => sanction.imposed_by.clone(),
        Summary::Expelled(..) | Summary::Readmitted(_) => BTreeSet::new(),
        Summary::Began(cause) | Summary::Found(cause) | Summary::Ended(cause) => {
            cause.nodes().into_iter().collect()
        }
    }
}

const fn severity_of(summary: &Summary) -> Severity {
    match summary {
        Summary::Sanction(Sanction { kind, .. }) | Summary::Expelled(kind, _) => match kind {
            SanctionKind::Drop => Severity::Warning,
            SanctionKind::Ban => Severity::Critical,
        },
        Summary::Began(_) | Summary::Found(_) => Severity::Warning,
        Summary::Action(_) | Summary::Readmitted(_) | Summary::Ended(_) => Severity::Notice,
    }
}

/// Puts the summary of a group of related incidents into words.
pub(super) fn summary(context: WordingContext<'_>, time: Time, summary: &Summary) -> RecentEvent {
    let mut nodes = subject_of(summary);
    let kind = kind_of(summary);
    let severity = severity_of(summary);
    let names: Vec<String> =
        nodes.iter().map(|node| context.fold.names.node(*node).into_owned()).collect();
    let who = enumerate(&names, "nodes");
    let [is, was] = if names.len() == 1 { ["is", "was"] } else { ["are", "were"] };
    let reporter = nodes.first().copied();

    let text = match summary {
        Summary::Action(action) => {
            return RecentEvent { nodes, ..notice(context, kind, time, &action.sentence) };
        }
        Summary::Sanction(Sanction { kind, offender, offense, .. }) => {
            nodes.extend(context.fold.names.index_of(&offender.id));
            let verb = if *kind == SanctionKind::Ban { "banned" } else { "dropped" };
            format!("{who} {verb} {}{}", display_name(context, offender), offense.clause())
        }
        Summary::Expelled(SanctionKind::Drop, peers) => {
            format!("{} dropped you for your reputation", display_names(context, peers))
        }
        Summary::Expelled(SanctionKind::Ban, peers) => {
            format!("{} banned you", display_names(context, peers))
        }
        Summary::Readmitted(peers) => {
            format!("You are back with {}", display_names(context, peers))
        }
        Summary::Began(Cause::Split(_) | Cause::Partition(_)) => {
            format!("{who} {was} cut off from the others")
        }
        Summary::Found(Cause::Split(_) | Cause::Partition(_)) => {
            format!("{who} {was} cut off before you began watching")
        }
        Summary::Ended(Cause::Split(_) | Cause::Partition(_)) => format!("{who} {is} back"),
        Summary::Began(Cause::BadLinks(_)) => format!("{who}'s links began to fail"),
        Summary::Found(Cause::BadLinks(_)) => format!("{who}'s links were already failing"),
        Summary::Ended(Cause::BadLinks(_)) => format!("{who}'s links recovered"),
        Summary::Began(Cause::Disk(_)) => format!("{who} failed to save its data to disk"),
        Summary::Found(Cause::Disk(_)) => format!("{who} was already failing to save its data"),
        Summary::Ended(Cause::Disk(_)) => format!("{who} can save its data again"),
        Summary::Began(Cause::Clock(_)) | Summary::Found(Cause::Clock(_)) => {
            format!("{who} noticed that its clock differs from the others")
        }
        Summary::Ended(Cause::Clock(_)) => format!("{who}'s clock agrees with the others again"),
    };
    let since = if let Summary::Sanction(sanction) = summary { sanction.since } else { time };
    RecentEvent {
        since,
        severity: Some(severity),
        nodes,
        reporter,
        ..notice(context, kind, time, &text)
    }
}

/// Puts a row of incidents into words, or returns `None` for an incident that only a later version
/// knows.
pub(super) fn event(
    context: WordingContext<'_>,
    row: &Row,
    length: Length,
) -> Option<Arc<RecentEvent>> {
    let fold = context.fold;
    // The latest item speaks for the row, because a sentence about all of them isn't true earlier.
    let lead = row.items.values().max_by_key(|item| item.last)?;
    let since = row.items.values().map(|item| item.first).min()?;
    let repeats = repeats(lead.count, since, lead.last);
    let text = if row.kind.is_about_link() {
        links::sentence(context, row, repeats.as_deref(), length)
    } else {
        sentence(context, row, lead, repeats.as_deref(), length)?
    };

    let mut nodes = BTreeSet::new();
    for Item { report, .. } in row.items.values() {
        nodes.insert(report.node);
        nodes.extend(report.incident.what.peer().and_then(|peer| fold.names.index_of(&peer.id)));
    }

    let offender = match row.kind {
        Kind::Penalty(peer) | Kind::Ban { peer, .. } | Kind::Unban(peer) => Some(peer),
        _ => None,
    };
    let at = fold.run_time(lead.last).output();
    Some(Arc::new(RecentEvent {
        kind: EventKind::Incident { name: (&lead.report.incident.what).into(), offender },
        at,
        time: lead.last,
        since,
        severity: severity(&lead.report),
        nodes,
        // Sanitize the text, because it may come from a journal file, which can contain anything.
        text: sanitize(&text),
        reorg: find_reorg(context, &lead.report, at),
        reporter: Some(lead.report.node),
    }))
}

/// Describes repeats, such as `20 times in 4m 10s`, or returns `None` for a single occurrence.
/// Journals and lists are bounded, so a count is only true together with its period.
pub(super) fn repeats(count: u64, first: Time, last: Time) -> Option<String> {
    (count > 1).then(|| format!("{count} times in {}", format::duration(last.since(first))))
}

const fn severity(report: &ReportedIncident) -> Option<Severity> {
    use Happening::{
        AddressBanned, Attacked, Banned, Crashed, Down, Failed, Frozen, Penalized, Reorg, Reversed,
        Silent, Slept, Started, Stopped,
    };
    match report.incident.what {
        Started if !matches!(report.comeback, Comeback::None) => Some(Severity::Notice),
        Stopped | Banned { is_by_user: true, .. } | AddressBanned { is_by_user: true, .. } => {
            Some(Severity::Notice)
        }
        Frozen { .. } | Slept { .. } | Silent { .. } | Penalized { .. } | Reorg { .. } => {
            Some(Severity::Warning)
        }
        Crashed | Failed { .. } | Down { .. } | Banned { .. } | AddressBanned { .. } => {
            Some(Severity::Critical)
        }
        Reversed { .. } | Attacked { .. } => Some(Severity::Critical),
        _ => None,
    }
}

/// Returns the sentence for a row of the event list that isn't about links: who did what, how
/// often, and why.
fn sentence(
    context: WordingContext<'_>,
    row: &Row,
    lead: &Item,
    repeats: Option<&str>,
    length: Length,
) -> Option<String> {
    let statement = statement(context, row, lead, length)?;
    let reason = match lead.report.incident.what {
        _ if length == Length::Short => None,
        // Repeated outages get no reason, because each fault that kills a node gives another one.
        Happening::Down { .. } if repeats.is_some() => None,
        // A departure needs no reason here, because the statement says that the peer has restarted.
        Happening::Left { .. } => None,
        _ => common_reason(row),
    };
    Some(match (repeats, reason) {
        (Some(repeats), Some(reason)) => format!("{statement} ({repeats}): {reason}"),
        (Some(repeats), None) => format!("{statement} ({repeats})"),
        (None, Some(reason)) => format!("{statement}: {reason}"),
        (None, None) => statement,
    })
}

/// Returns the part of a sentence that says who did what, for a row of the event list that isn't
/// about links. `lead` is the item that represents the row.
fn statement(
    context: WordingContext<'_>,
    row: &Row,
    lead: &Item,
    length: Length,
) -> Option<String> {
    let names: Vec<String> = row
        .items
        .values()
        .map(|item| context.fold.names.node(item.report.node).into_owned())
        .collect();
    if matches!(row.kind, Kind::Outage(_)) {
        return Some(outage(context, row, lead, &names));
    }

    let who = enumerate(&names, "nodes");
    let by = if context.viewpoint.is_single() { String::new() } else { format!(" by {who}") };
    Some(match &lead.report.incident.what {
        Happening::Penalized { peer, reason } if length == Length::Short => {
            format!("{} lost reputation{}", display_name(context, peer), reason.kind().clause())
        }
        Happening::Banned { peer, is_by_user: true, .. } if length == Length::Short => {
            let peer = display_name(context, peer);
            // A watcher can't tell whether the request was its own.
            if context.viewpoint.is_watching() {
                format!("{who} banned {peer} on request")
            } else {
                format!("You had {who} ban {peer}")
            }
        }
        Happening::Penalized { peer, .. } => {
            format!("{} loses reputation", display_name(context, peer))
        }
        Happening::Banned { peer, .. } => format!("{} was banned{by}", display_name(context, peer)),
        Happening::AddressBanned { address, .. } => format!("{address} was banned{by}"),
        Happening::Unbanned { peer } => {
            format!("the ban of {}{by} ended", display_name(context, peer))
        }
        Happening::Reversed { text, .. } => format!("{text} was reversed"),
        Happening::Attacked { text } => format!("{who} {text}"),
        _ => {
            // Details are only true of one incident of one node.
            let predicate = match names.len() {
                1 if lead.count > 1 => in_general(&lead.report, Number::Singular)?,
                1 => with_details(&lead.report)?,
                _ => in_general(&lead.report, Number::Plural)?,
            };
            // Even a single node is named if it is down, because its watcher says that, not the
            // node itself.
            let is_named = !context.viewpoint.is_single() || row.kind == Kind::Down;
            if is_named { format!("{who} {predicate}") } else { predicate }
        }
    })
}

/// Describes an outage that has ended, such as `bob restarted, and was back in 2 s`. `nodes` are
/// the names of the nodes that reported it.
fn outage(context: WordingContext<'_>, row: &Row, lead: &Item, nodes: &[String]) -> String {
    let mut peers: Vec<String> = row
        .items
        .values()
        .filter_map(|item| item.report.incident.what.peer())
        .map(|peer| display_name(context, peer))
        .collect();
    peers.sort_unstable();
    peers.dedup();
    let names = if peers.is_empty() { nodes } else { &peers };

    let number = if names.len() == 1 { Number::Singular } else { Number::Plural };
    let end = match lead.report.incident.what {
        Happening::Stopped | Happening::Left { .. } => None,
        _ => in_general(&lead.report, number),
    };
    let predicate = match (end, lead.report.comeback) {
        (end, Comeback::After(away))
            if names.len() == 1 && lead.count == 1 && away >= RESTART_GAP =>
        {
            let away = format::duration(away.max(Duration::from_secs(1)));
            format!("{}, and was back in {away}", end.as_deref().unwrap_or("restarted"))
        }
        (Some(end), _) => format!("{end}, and restarted"),
        (None, _) => "restarted".to_owned(),
    };

    match (peers.is_empty(), context.viewpoint.is_single()) {
        (true, true) => predicate,
        (true, false) => format!("{} {predicate}", enumerate(names, "nodes")),
        (false, _) => format!("{} {predicate}", enumerate(names, "peers")),
    }
}

/// Describes one incident of one node with its details, such as `was frozen for 3 s`.
fn with_details(report: &ReportedIncident) -> Option<String> {
    Some(match (&report.incident.what, report.comeback) {
        (Happening::Started, Comeback::After(away)) => {
            format!("started again after {}", format::duration(away))
        }
        (Happening::Down { .. }, _) => "is down".to_owned(),
        (Happening::Frozen { time }, _) => format!("was frozen for {}", format::duration(*time)),
        (Happening::Slept { time }, _) => {
            format!("slept for {}, or its clock jumped", format::duration(*time))
        }
        (Happening::Silent { time: Some(time) }, _) => {
            format!("did not answer for {}", format::duration(*time))
        }
        (Happening::Downloaded { blocks, time }, _) => {
            format!(
                "downloaded {} in {}",
                plural(*blocks, "block", "blocks"),
                format::millis(*time)
            )
        }
        _ => return in_general(report, Number::Singular),
    })
}

#[derive(Clone, Copy)]
enum Number {
    Singular,
    Plural,
}

/// Describes an incident in words that are true of every incident of the same [`Kind`], such as
/// `was frozen`.
fn in_general(report: &ReportedIncident, number: Number) -> Option<String> {
    let choose = |singular, plural| match number {
        Number::Singular => singular,
        Number::Plural => plural,
    };
    let predicate = match &report.incident.what {
        Happening::Started => match report.comeback {
            Comeback::None => "started",
            Comeback::After(_) => "started again",
            Comeback::NewIdentity => {
                choose("started with a new identity", "started with new identities")
            }
        },
        Happening::Stopped => "stopped",
        Happening::Crashed => choose("crashed or was killed", "crashed or were killed"),
        Happening::Failed { .. } => "failed",
        Happening::Down { .. } => "went down",
        Happening::Frozen { .. } => choose("was frozen", "were frozen"),
        Happening::Slept { .. } => {
            choose("slept, or its clock jumped", "slept, or their clocks jumped")
        }
        Happening::Silent { time: None } => "stopped answering",
        Happening::Silent { time: Some(_) } => "did not answer for a while",
        Happening::Downloaded { .. } => "caught up",
        Happening::Reorg { depth } => return Some(format!("dropped {depth} blocks in a reorg")),
        _ => return None,
    };
    Some(predicate.to_owned())
}

/// Returns the reason that all items of a row give, or the first one's for a row of penalties.
pub(super) fn common_reason(row: &Row) -> Option<&Reason> {
    let mut reasons = row.items.values().map(|item| item.report.incident.what.reason());
    let first = reasons.next().flatten()?;

    // One example of what a peer does wrong says more than none.
    if matches!(row.kind, Kind::Penalty(_)) {
        return Some(first);
    }
    reasons.all(|reason| reason == Some(first)).then_some(first)
}

fn display_names(context: WordingContext<'_>, peers: &[NamedPeer]) -> String {
    let names: Vec<String> = peers.iter().map(|peer| display_name(context, peer)).collect();
    enumerate(&names, "peers")
}

/// Returns the name to show for a peer: the current one of an observed node, or else the one that
/// it had at the time.
pub(super) fn display_name(context: WordingContext<'_>, peer: &NamedPeer) -> String {
    let names = &context.fold.names;
    names
        .index_of(&peer.id)
        .map_or_else(|| peer.name.clone(), |index| names.node(index).into_owned())
}

/// The reorg that a node has reported at a time, if its blocks are still known.
fn find_reorg(
    context: WordingContext<'_>,
    report: &ReportedIncident,
    at: Duration,
) -> Option<Arc<ObservedReorg>> {
    let Happening::Reorg { depth } = report.incident.what else { return None };
    context.fold.reorgs.output().into_iter().find(|reorg| {
        let (first, last) = reorg.at;
        let is_then = at.clamp(first, last.max(first)).abs_diff(at) < CLOCK_TOLERANCE;
        reorg.nodes.contains(&report.node) && reorg.deepest >= depth && is_then
    })
}
