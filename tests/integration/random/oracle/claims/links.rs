//! Links that are silent or keep dropping, bans that keep nodes apart, and the cells of the matrix.

use super::super::situations::Situation;
use super::super::truth::{Fact, Truth};
use super::super::views::View;
use super::{Claim, Examination, SAMPLE};
use rumormill_scenario::state::diagnosis::{LinkState, LinkStates, LinkTrouble};
use rumormill_scenario::state::model::{Link, LinkEnd, NodeSnapshot, ProblemKind, Severity};
use std::time::Duration;

/// A link is silent once an overdue pong has taken this long.
const SILENCE: Duration = Duration::from_secs(3);
/// The number of losses within [`WINDOW`] from which a link keeps dropping, until it has held for
/// [`RECOVERY`].
const LOSSES: usize = 3;
const WINDOW: Duration = Duration::from_secs(300);
const RECOVERY: Duration = Duration::from_secs(60);

pub(super) fn check(exam: &mut Examination<'_>) {
    let snapshot = &exam.view.snapshot;
    for shown in snapshot.nodes.iter().filter(|node| node.is_running()) {
        let index = exam.index(shown.index);
        for other in (0..exam.truth.scenario.nodes).filter(|other| *other != index) {
            dropping(exam, index, other);
        }
        if exam.view.only.is_none() {
            silent(exam, shown);
        }
    }
    if exam.view.only.is_none() {
        bans(exam);
        cells(exam);
    }
}

/// Returns the trouble that a view of all nodes shows for the link between two of them.
fn trouble(exam: &Examination<'_>, one: u32, other: u32) -> Option<LinkTrouble> {
    exam.view.snapshot.assessment.link_trouble(&Link {
        from: one.min(other),
        to: LinkEnd::Node(one.max(other)),
        ..Link::default()
    })
}

/// Returns how long ago a node lost a peer, for each time within [`WINDOW`].
fn losses(truth: &Truth<'_>, node: u32, peer: u32) -> Vec<Duration> {
    let tape = truth.tape(node);
    let of_this_run =
        tape.diary.contacts.iter().filter(|contact| Some(&contact.at) >= tape.starts.last());
    let ends = of_this_run.filter(|contact| {
        truth.index(&contact.peer) == peer && contact.end.is_some_and(|end| !end.is_duplicate)
    });
    ends.map(|contact| truth.now().since(contact.at)).filter(|age| *age < WINDOW).collect()
}

fn dropping(exam: &mut Examination<'_>, index: u32, other: u32) {
    let truth = exam.truth;
    let own = losses(truth, index, other);
    let kind = ProblemKind::LinkDropping(truth.ids[other as usize]);
    let (shown, real) = match (exam.view.only, trouble(exam, index, other)) {
        (Some(_), _) => {
            let problem = exam.view.snapshot.problems.iter().find(|problem| problem.kind == kind);
            let times = problem.map(|problem| {
                problem.text.split_once(" times").unwrap().0.rsplit(' ').next().unwrap()
            });
            (times.map(|times| times.parse().unwrap()), own.len())
        }
        (None, Some(LinkTrouble::Dropping(times))) => {
            (Some(times as usize), own.len().max(losses(truth, other, index).len()))
        }
        (None, _) => (None, own.len()),
    };
    if let Some(shown) = shown {
        exam.expect(Claim::DroppingLink, shown <= real, || {
            format!("n{index} has lost n{other} {real} times, not {shown}")
        });
    }

    // The problem must be shown only with lossy links, where nothing but the network ends
    // connections.
    let keeps_dropping = own.len() >= LOSSES && own.last().is_some_and(|age| *age < RECOVERY);
    if truth.scenario.situation == Situation::LossyLinks && keeps_dropping {
        let is_shown = shown >= Some(own.len()) && is_warned(exam);
        exam.expect(Claim::DroppingLink, is_shown, || {
            format!("n{index} has lost n{other} at {own:?}, but shows {shown:?}")
        });
    }
}

/// Returns how long a node has waited on each connection to a peer, since its ping or since the
/// last input after that.
fn waits(truth: &Truth<'_>, node: u32, peer: u32) -> Vec<Duration> {
    let wires = truth.tape(node).run.wires.values().filter(|wire| truth.index(&wire.peer) == peer);
    wires
        .map(|wire| {
            wire.ping
                .map_or(Duration::ZERO, |(_, sent)| truth.now().since(sent.max(wire.last_input)))
        })
        .collect()
}

fn silent(exam: &mut Examination<'_>, shown: &NodeSnapshot) {
    let truth = exam.truth;
    let index = shown.index;
    let is_awake = |node| {
        truth.node(node).is_some()
            && !truth.holds(Fact::Paused(node))
            && !truth.scenario.is_adversary(node)
    };

    for peer in &shown.peers {
        let other = exam.peer_index(peer);
        if let Some(LinkTrouble::Silent(since)) = trouble(exam, index, other) {
            let claimed = exam.view.snapshot.clock.elapsed - since;
            let real = [waits(truth, index, other), waits(truth, other, index)].concat();
            // A node doesn't count the time in which it was paused itself.
            let was_paused =
                [index, other].iter().any(|node| truth.held_within(Fact::Paused(*node), WINDOW));
            let is_true = real
                .iter()
                .any(|real| real.abs_diff(claimed) <= SAMPLE || was_paused && claimed < *real);
            exam.expect(Claim::SilentLink, is_true, || {
                format!("n{index}-n{other} is quiet for {real:?}, not {claimed:?}")
            });
        }

        // The claim about pings makes sure that an overdue pong marks the peer.
        let is_silent = peer.silent_since.is_some()
            && waits(truth, index, other).iter().all(|wait| *wait > SILENCE);
        if is_silent
            && truth.scenario.situation == Situation::LossyLinks
            && is_awake(index)
            && is_awake(other)
        {
            let is_shown = trouble(exam, index, other).is_some() && is_warned(exam);
            exam.expect(Claim::SilentLink, is_shown, || {
                format!("n{index} hears nothing from n{other}, which is no problem")
            });
        }
    }
}

fn is_warned(exam: &Examination<'_>) -> bool {
    let is_about_link =
        |kind: &ProblemKind| matches!(kind, ProblemKind::LinkDropping(_) | ProblemKind::PeerSilent);
    let is_listed = exam.view.snapshot.problems.iter().any(|problem| is_about_link(&problem.kind));
    is_listed && exam.view.snapshot.assessment.status().severity >= Some(Severity::Warning)
}

/// Checks that a separation names its cause: "n0 has banned n2 for another 50 s".
fn bans(exam: &mut Examination<'_>) {
    let scenario = exam.truth.scenario;
    let bans = scenario.situation.bans(scenario.nodes);
    let is_separation =
        |kind: &ProblemKind| matches!(kind, ProblemKind::Partition | ProblemKind::NoPeers);
    let is_in_force = exam.view.snapshot.nodes.iter().any(|node| !node.bans.is_empty());
    if bans.is_empty() || !is_in_force {
        return;
    }

    for problem in exam.view.snapshot.problems.iter().filter(|problem| is_separation(&problem.kind))
    {
        let is_named = bans
            .iter()
            .any(|(node, banned)| problem.text.contains(&format!("n{node} has banned n{banned} ")));
        exam.expect(Claim::BanAsCause, is_named, || {
            format!("bans are the cause of \"{}\"", problem.text)
        });
    }
}

/// Returns whether the view shows that `node` has banned `other`. [`Claim::Bans`] checks those
/// bans.
pub(super) fn has_banned(view: &View, node: u32, other: u32) -> bool {
    let nodes = view.snapshot.node(node).zip(view.snapshot.node(other));
    nodes.is_some_and(|(node, other)| node.bans.iter().any(|ban| ban.id == other.id))
}

/// Checks the cell of the link matrix for each pair of running nodes.
fn cells(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let snapshot = &exam.view.snapshot;
    let states = LinkStates::new(snapshot, &exam.view.snapshot.assessment);
    let running: Vec<u32> =
        snapshot.nodes.iter().filter(|node| node.is_running()).map(|node| node.index).collect();

    for (position, &one) in running.iter().enumerate() {
        for &other in &running[position + 1..] {
            let directions = [(one, other), (other, one)];
            let is_connected = directions.iter().any(|(from, to)| truth.peers(*from).contains(to));
            let is_cut = directions
                .iter()
                .any(|(from, to)| truth.simulation.link(*from as usize, *to as usize).cut);
            let was_lost =
                directions.iter().any(|(from, to)| !losses(truth, *from, *to).is_empty());
            let has_wire = directions.iter().any(|(from, to)| !waits(truth, *from, *to).is_empty());

            let state = states.between(one, other);
            let is_true = match state {
                Some(LinkState::Cut) => is_cut,
                Some(LinkState::Lost) => !is_connected && was_lost,
                Some(LinkState::Banned) => {
                    directions.iter().any(|(from, to)| has_banned(exam.view, *from, *to))
                }
                None => !is_connected,
                Some(_) => has_wire,
            };
            exam.expect(Claim::LinkCell, is_true, || {
                format!("the link n{one}-n{other} is shown as {state:?}")
            });
        }
    }
}
