//! Claims about the list of events. The oracle reads its sentences as a user does.
//!
//! Each listed event is parsed into a [`Row`], and the nodes that its sentence names or counts into
//! a [`Party`]. These are compared with what the wiretap has seen, such as the [`Sighting`]s of
//! connections that began or ended.

use super::super::diary::{Contact, HANDOVER, Side};
use super::{Claim, Examination, SAMPLE};
use rumormill_node::proto::Time;
use rumormill_scenario::state::address_name;
use rumormill_scenario::state::model::RecentEvent;
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

/// How long after the first end of a link the other may give up on it.
const ONE_LOSS: Duration = Duration::from_secs(15);
/// How long after a ban the banned end of the link may notice it.
const ONE_CAUSE: Duration = Duration::from_secs(60);
/// A node that is asked to stop has this long to say goodbye.
const SHUTDOWN: Duration = Duration::from_secs(2);
/// The list is bounded, so only the latest few departures must be in it.
const REMEMBERED: usize = 20;

/// The nodes that a part of a sentence names or counts.
#[derive(Debug)]
struct Party {
    named: Vec<u32>,
    count: usize,
}

impl Party {
    /// Parses words such as `n1`, `n1, n2 and n3` or `4 nodes`. No words mean the viewer's `own`
    /// node.
    fn read(words: &str, own: Option<u32>) -> Self {
        let mut named: Vec<u32> = words
            .split([' ', ','])
            .filter_map(|word| word.strip_prefix('n')?.parse().ok())
            .collect();
        if words.trim().is_empty() {
            named.extend(own);
        }
        let count = words
            .split_whitespace()
            .next()
            .and_then(|word| word.parse().ok())
            .unwrap_or(named.len());
        Self { named, count }
    }

    fn allows(&self, node: u32) -> bool {
        self.named.is_empty() || self.named.contains(&node)
    }

    /// Returns whether `real`, the nodes of which the sentence is true, has the party's nodes, or
    /// enough nodes if it only counts them.
    fn is_among(&self, real: impl IntoIterator<Item = u32>) -> bool {
        let real: BTreeSet<u32> = real.into_iter().filter(|node| self.allows(*node)).collect();
        self.count > 0 && real.len() >= self.count
    }
}

/// A listed event, with each node called `n` and its index.
struct Row<'a> {
    event: &'a RecentEvent,
    text: String,
    /// The text without its count and its reason.
    statement: String,
    times: usize,
}

impl Row<'_> {
    /// Returns the period in which all that the row says must have happened.
    fn period(&self) -> RangeInclusive<Time> {
        self.event.since..=self.event.time
    }

    /// The sentence about the departure, if it has one.
    fn departure(&self) -> Option<Departure<'_>> {
        let sentence =
            self.text.split_once("; last: ").map_or(self.text.as_str(), |(_, last)| last);
        let sentence = sentence.split(": ").next()?;
        let verbs = [
            ("dropped", Side::Node),
            ("left", Side::Peer),
            ("closed", Side::Peer),
            ("lost", Side::Neither),
        ];
        let departure = verbs.into_iter().find_map(|(verb, by)| {
            let (subject, object) = sentence.split_once(verb)?;
            Some(Departure { subject, by, object })
        });
        departure.filter(|_| self.event.reporter.is_some() && !sentence.contains("block"))
    }
}

/// The parts of a sentence about the end of a connection, such as `n1 dropped n2`.
struct Departure<'a> {
    subject: &'a str,
    /// Who ended the connection, as the reporting node sees it.
    by: Side,
    object: &'a str,
}

/// The beginning or end of a connection, as the wiretap of one of the view's nodes has seen it.
#[derive(Debug)]
struct Sighting {
    node: u32,
    peer: u32,
    contact: Contact,
}

impl Sighting {
    fn link(&self) -> (u32, u32) {
        (self.node.min(self.peer), self.node.max(self.peer))
    }
}

pub(super) fn check(exam: &mut Examination<'_>) {
    let events = &exam.view.snapshot.events;
    let is_sorted = events.is_sorted_by(|newer, older| newer.time >= older.time);
    exam.expect(Claim::EventOrder, is_sorted, || {
        format!("the events are not newest first: {events:?}")
    });

    let sightings = sightings(exam);
    let aliases = aliases(exam);
    let rows: Vec<Row<'_>> = events.iter().map(|event| read(event, &aliases)).collect();
    for row in rows.iter().filter(|row| row.event.reporter.is_some()) {
        if let Some((claim, is_true)) = judge(exam, row, &sightings) {
            let Row { event, text, .. } = row;
            let describe =
                || format!("{text:?} is listed for {:?} to {:?}", event.since, event.time);
            exam.expect(claim, is_true, describe);
            if row.times > 1 {
                let has_span = text
                    .contains(&format!(" in {}", format::duration(event.time.since(event.since))));
                exam.expect(Claim::Repeats, is_true && has_span, describe);
            }
        }
    }

    repeats_are_folded(exam, &rows);
    departures_are_listed(exam, &rows, &sightings);
    if observed(exam).any(|node| exam.truth.tape(node).diary.handovers > 0) {
        let false_one = rows.iter().find(|row| {
            let is_about_duplicate = row.text.contains("another connection");
            is_about_duplicate && judge(exam, row, &sightings).is_none_or(|(_, is_true)| !is_true)
        });
        exam.expect(Claim::Handover, false_one.is_none(), || {
            format!("{:?} is listed", false_one.map(|row| &row.text))
        });
    }
}

/// Returns the nodes that the view shows.
fn observed(exam: &Examination<'_>) -> impl Iterator<Item = u32> + use<> {
    exam.view.only.map_or(0..exam.truth.scenario.nodes, |node| node..node + 1)
}

/// Returns the sightings of all nodes in the view, oldest first.
fn sightings(exam: &Examination<'_>) -> Vec<Sighting> {
    let truth = exam.truth;
    let mut sightings = Vec::new();
    for node in observed(exam) {
        for contact in truth.tape(node).diary.settled_contacts(truth.now()) {
            sightings.push(Sighting { node, peer: truth.index(&contact.peer), contact: *contact });
        }
    }
    sightings.sort_by_key(|sighting| sighting.contact.at);
    sightings
}

/// Returns the names that a single node may use for the others, each with that node's index.
pub(super) fn aliases(exam: &Examination<'_>) -> Vec<(String, usize)> {
    let mut aliases = Vec::new();
    if exam.view.only.is_some() {
        for (node, id) in exam.truth.ids.iter().enumerate() {
            aliases.push((address_name(exam.truth.simulation.address_of(node)), node));
            aliases.push((exam.truth.simulation.address_of(node).ip().to_string(), node));
            aliases.push((id.short(), node));
        }
    }
    aliases
}

/// Parses a listed event, replacing the aliases of nodes by `n` and their index.
fn read<'a>(event: &'a RecentEvent, aliases: &[(String, usize)]) -> Row<'a> {
    let rename = |word: &str| {
        let name = word.trim_end_matches([',', ':', ';']);
        let alias = aliases.iter().find(|(alias, _)| alias == name);
        alias.map_or_else(|| word.to_owned(), |(_, node)| format!("n{node}{}", &word[name.len()..]))
    };
    let text = event.text.split(' ').map(rename).collect::<Vec<_>>().join(" ");

    let head = text.split(": ").next().unwrap_or_default();
    let (statement, times) =
        match head.split_once(" times in ").and_then(|(before, _)| before.rsplit_once(' ')) {
            Some((statement, times)) => (statement, times.trim_start_matches('(').parse().unwrap()),
            None => (head, 1),
        };
    Row { event, statement: statement.to_owned(), times, text }
}

/// Returns the claim that a row makes and whether it is true, or `None` if the oracle doesn't know
/// its kind of sentence.
fn judge(exam: &Examination<'_>, row: &Row<'_>, sightings: &[Sighting]) -> Option<(Claim, bool)> {
    let truth = exam.truth;
    let subject_of = |verbs: &[&str]| {
        let (subject, _) = verbs.iter().find_map(|verb| row.statement.split_once(verb))?;
        Some(Party::read(subject, exam.view.only))
    };

    if let Some(departure) = row.departure() {
        return Some((Claim::Departure, has_departed(exam, row, &departure, sightings)));
    }
    if subject_of(&["joined", "is back", "are back", "connected", "came up"]).is_some() {
        return Some((Claim::Arrival, has_arrived(exam, row, sightings)));
    }

    if let Some(nodes) = subject_of(&["started"]) {
        // "Started again" can't refer to a node's first start.
        let skipped = usize::from(row.statement.contains("again"));
        let starts = |node| truth.tape(node).starts.iter().skip(skipped).copied().collect();
        return Some((Claim::StartsAndEnds, has_happened(exam, row, &nodes, &starts)));
    }
    if let Some(nodes) = subject_of(&["crashed", "is down", "are down", "went down"]) {
        let kills = |node| truth.tape(node).diary.kills.clone();
        return Some((Claim::StartsAndEnds, has_happened(exam, row, &nodes, &kills)));
    }
    if let Some(nodes) = subject_of(&["stopped"]) {
        return Some((Claim::StartsAndEnds, has_stopped(exam, row, &nodes)));
    }

    if let Some((peer, by)) = row.statement.split_once(" was banned") {
        let peer = truth.ids[*Party::read(peer, None).named.first()? as usize];
        let bans = |node| {
            let all = truth.tape(node).diary.bans.iter();
            all.filter(|(_, banned)| *banned == peer).map(|(at, _)| *at).collect()
        };
        let nodes = Party::read(by.trim_start_matches(" by "), exam.view.only);
        return Some((Claim::ListedBan, has_happened(exam, row, &nodes, &bans)));
    }
    if row.statement.contains("reorg") {
        return Some((Claim::ListedReorg, has_reorganized(exam, row)));
    }
    None
}

/// Whether the nodes did something exactly as often as the row says. `real` returns when a node did
/// it.
fn has_happened(
    exam: &Examination<'_>,
    row: &Row<'_>,
    nodes: &Party,
    real: &dyn Fn(u32) -> Vec<Time>,
) -> bool {
    let period = row.period();
    nodes.is_among(observed(exam).filter(|node| {
        let times = real(*node).into_iter().filter(|at| period.contains(at)).count();
        // A row about several nodes may count too few, because the next time can fall into its
        // period.
        times == row.times || nodes.count > 1 && times > row.times
    }))
}

fn has_stopped(exam: &Examination<'_>, row: &Row<'_>, nodes: &Party) -> bool {
    let period = row.period();
    nodes.is_among(observed(exam).filter(|node| {
        let stops = exam.truth.tape(*node).diary.stops.iter();
        stops.filter(|at| **at + SHUTDOWN >= *period.start() && *at <= period.end()).count()
            >= row.times
    }))
}

/// Returns whether nodes dropped as many blocks as a row about a reorg says.
fn has_reorganized(exam: &Examination<'_>, row: &Row<'_>) -> bool {
    let Some((subject, object)) = row.statement.split_once("dropped ") else { return false };
    let Some(depth) = object.split(' ').find_map(|word| word.parse::<u64>().ok()) else {
        return false;
    };
    let reorgs = |node| exam.truth.tape(node).diary.reorgs.iter();

    if exam.view.only.is_some() {
        let times =
            |node| reorgs(node).filter(|reorg| reorg.1 == depth).map(|reorg| reorg.0).collect();
        return has_happened(exam, row, &Party::read(subject, exam.view.only), &times);
    }

    // A cluster counts the nodes that switch between the same branches as one reorg.
    let last = row.event.reorg.as_ref().map_or(Duration::ZERO, |reorg| reorg.at.1 - reorg.at.0);
    let period = row.event.since..=row.event.time + last;
    let depths = |node| reorgs(node).filter(|reorg| period.contains(&reorg.0)).map(|reorg| reorg.1);
    let switches = observed(exam).flat_map(depths).filter(|real| *real == depth).count();
    let has_nodes = row.times > 1
        || Party::read(subject, None)
            .is_among(observed(exam).filter(|node| depths(*node).count() > 0));
    has_nodes && switches >= row.times
}

/// Returns whether as many links came up, as often, as a row about new connections says.
fn has_arrived(exam: &Examination<'_>, row: &Row<'_>, sightings: &[Sighting]) -> bool {
    let (subject, object) =
        row.statement.split_once(" connected to ").unwrap_or((&row.statement, ""));
    let subject = subject.split(" after ").next().unwrap_or_default();
    let party = Party::read(subject, None);
    let links = match exam.view.only {
        None if !object.is_empty() => Party::read(object, None).count,
        None if !party.named.is_empty() => 1,
        _ => party.count,
    };

    let period = row.period();
    let is_meant = |sighting: &&Sighting| match exam.view.only {
        Some(_) => party.allows(sighting.peer),
        None if party.named.len() == 2 => {
            party.allows(sighting.node) && party.allows(sighting.peer)
        }
        None => party.allows(sighting.node) || party.allows(sighting.peer),
    };
    let arrivals = sightings
        .iter()
        .filter(|it| it.contact.end.is_none() && period.contains(&it.contact.at))
        .filter(is_meant);
    let arrivals: Vec<&Sighting> = arrivals.collect();

    let is_exact = links == 1 && exam.view.only.is_some();
    let has_count = |link: &(u32, u32)| {
        let times = || arrivals.iter().filter(|it| it.link() == *link).map(|it| it.contact.at);
        // A node that wakes up handles several connections at one instant, of which only one may
        // belong to this row.
        let in_between = times().filter(|at| at > period.start() && at < period.end()).count();
        times().count() >= row.times && (!is_exact || in_between <= row.times.saturating_sub(2))
    };
    links > 0
        && arrivals.iter().map(|it| it.link()).filter(has_count).collect::<BTreeSet<_>>().len()
            >= links
}

/// Returns whether as many links went down as a row says, as often, and ended by the same side.
fn has_departed(
    exam: &Examination<'_>,
    row: &Row<'_>,
    departure: &Departure<'_>,
    sightings: &[Sighting],
) -> bool {
    let subject = Party::read(departure.subject, exam.view.only);
    let object = Party::read(departure.object, exam.view.only);
    let links = if departure.object.contains("links") {
        object.count
    } else {
        subject.count * object.count
    };
    let period = row.period();

    let mut real = BTreeSet::new();
    for sighting in sightings.iter().filter(|sighting| period.contains(&sighting.contact.at)) {
        let Sighting { node, peer, contact } = *sighting;
        let (actor, other) = if departure.by == Side::Peer { (peer, node) } else { (node, peer) };
        if contact.end.is_none_or(|end| end.by != departure.by)
            || !subject.allows(actor)
            || !object.allows(other)
        {
            continue;
        }

        let on_link: Vec<&Sighting> =
            sightings.iter().filter(|other| other.link() == sighting.link()).collect();
        let drops = count_drops(&on_link, &period);
        let is_back = row.text.contains(" back;");
        let has_state = on_link
            .iter()
            .any(|it| it.contact.at == row.event.time && it.contact.end.is_none() == is_back);
        let is_true = if links == 1 {
            drops.contains(&row.times) && has_state
        } else {
            *drops.end() >= row.times
        };
        if is_true {
            real.insert((actor, other));
        }
    }
    links > 0 && real.len() >= links && subject.is_among(real.iter().map(|(actor, _)| *actor))
}

/// Returns how often a link may be said to have dropped in a period. It drops when the first of its
/// ends notices. A ban has its own row.
///
/// A failed handover is known only after [`HANDOVER`]. If the other end loses the link meanwhile,
/// it's as true to count one drop as two.
fn count_drops(on_link: &[&Sighting], period: &RangeInclusive<Time>) -> RangeInclusive<usize> {
    let mut drops = Vec::new();
    for pair in on_link.windows(2) {
        let [before, it] = [pair[0].contact, pair[1].contact];
        if before.end.is_none() && it.end.is_some_and(|end| !end.is_ban) && period.contains(&it.at)
        {
            drops.push(pair[1]);
        }
    }

    let may_be_one = |pair: &&[&Sighting]| {
        let is_handover = pair[0].contact.end.is_some_and(|end| end.is_duplicate);
        is_handover
            && pair[0].node != pair[1].node
            && pair[1].contact.at.since(pair[0].contact.at) < HANDOVER
    };
    drops.len() - drops.windows(2).filter(may_be_one).count()..=drops.len()
}

/// Checks that the drops of one link, and the crashes of one node, share a row. No scenario is long
/// enough for a second one.
fn repeats_are_folded(exam: &mut Examination<'_>, rows: &[Row<'_>]) {
    let mut seen = BTreeSet::new();
    for row in rows {
        let (what, words) = match row.departure() {
            Some(Departure { subject, object, .. }) => ("departure", vec![subject, object]),
            None if let Some((subject, _)) = row.statement.split_once("crashed") => {
                ("crash", vec![subject])
            }
            None => continue,
        };

        let parties: Vec<Party> =
            words.iter().map(|words| Party::read(words, exam.view.only)).collect();
        if parties.iter().all(|party| party.named.len() == 1) {
            let is_new = seen.insert((
                what,
                parties.iter().map(|party| party.named[0]).collect::<BTreeSet<_>>(),
            ));
            exam.expect(Claim::Repeats, is_new, || {
                format!("{:?} is repeated in a newer row", row.text)
            });
        }
    }
}

/// Checks that a link that has gone down and stayed down has a row: its departure, or the ban that
/// caused it.
fn departures_are_listed(exam: &mut Examination<'_>, rows: &[Row<'_>], sightings: &[Sighting]) {
    let own = exam.view.only;
    // A watcher knows nothing of a run that ended before it could attach.
    if own.is_some_and(|node| exam.truth.node(node).is_none()) {
        return;
    }

    for (position, sighting) in sightings.iter().enumerate().rev().take(REMEMBERED) {
        let (earlier, later) = sightings.split_at(position);
        let is_same_link = |other: &&Sighting| other.link() == sighting.link();
        let was_up =
            earlier.iter().rfind(is_same_link).is_some_and(|before| before.contact.end.is_none());
        let has_stayed_down = later.iter().filter(is_same_link).all(|it| it.contact.end.is_some());
        let is_too_recent = exam.truth.now().since(sighting.contact.at) < SAMPLE;
        if !was_up || !has_stayed_down || is_too_recent {
            continue;
        }

        let is_listed = rows.iter().any(|row| tells_of_end(row, sighting, own));
        exam.expect(Claim::DepartureListed, is_listed, || {
            let texts: Vec<_> = rows.iter().map(|row| &row.text).collect();
            format!("nothing says {sighting:?}: {texts:?}")
        });
    }
}

/// Returns whether a row is about the end of a sighted connection. `own` is the node of a view that
/// has only one.
fn tells_of_end(row: &Row<'_>, sighting: &Sighting, own: Option<u32>) -> bool {
    let Sighting { node, peer, contact } = *sighting;
    let spread = if row.departure().is_some() {
        ONE_LOSS
    } else if row.statement.contains("was banned") {
        ONE_CAUSE
    } else {
        return false;
    };

    let is_about_both = match own {
        Some(_) => {
            row.text.contains(" peers") || Party::read(&row.statement, None).named.contains(&peer)
        }
        None => row.event.nodes.contains(&node) && row.event.nodes.contains(&peer),
    };
    is_about_both && (row.event.since..=row.event.time + spread).contains(&contact.at)
}
