//! Claims about a node's peers.

use super::super::truth::Fact;
use super::super::views::Viewer;
use super::super::wiretap::Wire;
use super::{Claim, Examination, NEWS, SAMPLE, Subject, peer_details};
use rumormill_node::proto::ConnectionId;
use rumormill_scenario::state::model::{DialState, Peer};
use std::collections::BTreeSet;
use std::time::Duration;

/// A pong is overdue after a second and three round trips.
const GRACE: Duration = Duration::from_secs(1);

pub(super) fn check(exam: &mut Examination<'_>, subject: Subject<'_>) {
    let truth = exam.truth;
    let Subject { index, shown, real } = subject;
    let wires = &truth.tape(index).run.wires;

    let listed: BTreeSet<u64> = shown.peers.iter().map(|peer| peer.connection).collect();
    exam.expect_eq(
        Claim::Peers,
        index,
        "the connections",
        listed,
        wires.keys().map(|connection| connection.0).collect(),
    );
    let ready: BTreeSet<u32> =
        shown.peers.iter().filter(|peer| peer.is_ready).map(|peer| exam.peer_index(peer)).collect();
    exam.expect_eq(
        Claim::Peers,
        index,
        "the peers",
        ready,
        truth.peers(index).into_iter().collect(),
    );

    for peer in shown.peers.iter().filter(|peer| peer.is_ready) {
        let Some(wire) = wires.get(&ConnectionId(peer.connection)) else { continue };
        height(exam, index, peer, wire);
        ping(exam, index, peer, wire);
        exam.expect_eq(
            Claim::Traffic,
            index,
            "the traffic",
            (peer.bytes, peer.messages),
            (wire.bytes, wire.messages),
        );

        let reputation = f64::from(real.reputation(&wire.peer, truth.now())) / 100.0;
        exam.expect_eq(Claim::Reputation, index, "the reputation", peer.reputation, reputation);

        peer_details::check(exam, subject, peer, wire);
    }

    absences(exam, subject);
    message_kinds(exam, index);
}

fn height(exam: &mut Examination<'_>, index: u32, peer: &Peer, wire: &Wire) {
    let truth = exam.truth;
    let other = truth.index(&wire.peer);
    let situation = truth.scenario.situation;
    if truth.scenario.is_adversary(other) || situation.is_liar(other) {
        return;
    }

    let heights_since =
        |time| truth.tape(other).tips_since(time).map(|tip| tip.height).collect::<Vec<_>>();
    // The peer's hello left before the connection was opened at this end.
    let since_hello = heights_since(truth.ago(truth.now().since(wire.opened) + NEWS));
    if peer.is_height_lower_bound {
        let is_old = situation.is_old(other) || situation.is_old(index);
        let is_true = is_old
            && since_hello.iter().any(|height| *height >= peer.height)
            && peer.height >= wire.announced;
        exam.expect(Claim::HeightBound, is_true, || {
            format!("n{index} lists n{other} at {} or more: {since_hello:?}", peer.height)
        });
        return;
    }

    // The height may be as old as the last answered ping. If that was long ago, `ping` checks that
    // the peer is marked as silent.
    let heights = wire
        .round_trip
        .map_or(since_hello, |(pinged, _)| heights_since(pinged.min(truth.ago(NEWS))));
    let claim = if heights.is_sorted() { Claim::PeerHeight } else { Claim::LowerPeerHeight };
    // A reorg passes through heights without stopping there.
    let is_true = heights.iter().any(|height| *height <= peer.height)
        && heights.iter().any(|height| *height >= peer.height);
    exam.expect(claim, is_true, || {
        format!("n{index} lists n{other} at {}, but it was at {heights:?}", peer.height)
    });
}

fn ping(exam: &mut Examination<'_>, index: u32, peer: &Peer, wire: &Wire) {
    let truth = exam.truth;
    let other = truth.index(&wire.peer);
    let unanswered =
        wire.ping.map_or(Duration::ZERO, |(_, sent)| truth.now().since(sent.max(wire.last_input)));

    if peer.silent_since.is_some() {
        let is_true = unanswered >= GRACE && peer.rtt.is_none();
        exam.expect(Claim::Silence, is_true, || {
            format!("n{index} calls n{other} silent after {unanswered:?}, with {:?}", peer.rtt)
        });
        return;
    }

    let longest = peer
        .rtt_history
        .iter()
        .max()
        .map_or(Duration::ZERO, |micros| Duration::from_micros(*micros));

    // A node doesn't count the time in which it was paused itself.
    let pinged = wire.round_trip.map_or(wire.opened, |(sent, _)| sent);
    if truth.held_within(Fact::Paused(index), truth.now().since(pinged) + SAMPLE) {
        return;
    }
    let is_overdue = unanswered > GRACE + 3 * longest + SAMPLE;
    exam.expect(Claim::Ping, !is_overdue, || {
        format!(
            "n{index} shows the ping {:?} of n{other} after {unanswered:?} of silence",
            peer.rtt
        )
    });
    exam.expect_eq(Claim::Ping, index, "the ping", peer.rtt, wire.round_trip.map(|(_, time)| time));
}

/// No list may say that a connected peer is missing.
fn absences(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let truth = exam.truth;
    let peers = truth.peers(index);
    let is_peer = |address: &str| {
        peers.iter().any(|peer| truth.simulation.address_of(*peer as usize).to_string() == address)
    };

    for absent in &shown.absent_peers {
        exam.expect(Claim::Peers, !is_peer(&absent.address), || {
            format!("n{index} lists a peer as missing: {absent:?}")
        });
    }
    for ban in &shown.bans {
        let is_connected = ban.id.parse().is_ok_and(|id| peers.contains(&truth.index(&id)));
        exam.expect(Claim::Bans, !is_connected, || {
            format!("n{index} lists a peer as banned: {ban:?}")
        });
    }
    for entry in shown.address_book.iter().flat_map(|book| &book.entries) {
        let is_true = (entry.state == DialState::Connected) == is_peer(&entry.address);
        exam.expect(Claim::AddressBook, is_true, || {
            format!("n{index} has the peers {peers:?}, and the address {entry:?}")
        });
    }
}

/// Checks a single node's counts of messages by kind. A cluster is skipped, because it adds up all
/// nodes and runs, and so are custom protocols, which have their own kinds.
fn message_kinds(exam: &mut Examination<'_>, index: u32) {
    if exam.view.viewer == Viewer::Cluster {
        return;
    }
    for (kind, real) in exam
        .truth
        .tape(index)
        .run
        .kinds
        .iter()
        .filter(|(kind, _)| !["publish", "custom"].contains(kind))
    {
        let shown =
            exam.view.snapshot.messages.iter().find(|row| row.kind == *kind).map(|row| row.count);
        exam.expect_eq(Claim::Traffic, index, kind, shown, Some(*real));
    }
}
