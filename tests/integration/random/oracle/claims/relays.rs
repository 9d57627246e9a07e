//! Claims about the way that a block, a payment or a rumor has taken.

use super::super::truth::Truth;
use super::{Claim, Examination, SAMPLE};
use rumormill_node::proto::Time;

/// Each hop of a recent block or payment, and its time.
pub(super) fn paths(exam: &mut Examination<'_>) {
    let snapshot = &exam.view.snapshot;
    let truth = exam.truth;

    for relay in &snapshot.relays {
        let age = snapshot.clock.elapsed.saturating_sub(relay.at);
        if age > 2 * SAMPLE || !relay.note.is_empty() {
            continue;
        }
        let Some(key) = relay.key else { continue };

        for hop in &relay.hops {
            let Some(from) = hop.from else { continue };
            let times = delivery_times(truth, key, from, hop.node);
            exam.expect(Claim::Path, !times.is_empty(), || {
                format!("n{from} never sent {} to n{}", relay.id, hop.node)
            });

            let shown = truth.ago(age) + hop.after;
            exam.expect(Claim::PathTime, times.contains(&shown), || {
                format!("{} reached n{} at {times:?} instead of {shown:?}", relay.id, hop.node)
            });
        }
    }
}

/// When the block or payment with this key really went from one node to another.
fn delivery_times<'a>(truth: &'a Truth<'_>, key: u64, from: u32, to: u32) -> &'a [Time] {
    let delivery = (key, truth.ids[from as usize]);
    truth.tape(to).deliveries.get(&delivery).map_or(&[], Vec::as_slice)
}

/// How many pieces of a recent message each peer was the first to send to the last node.
pub(super) fn pieces(exam: &mut Examination<'_>) {
    let snapshot = &exam.view.snapshot;
    let truth = exam.truth;

    for relay in &snapshot.relays {
        let age = snapshot.clock.elapsed.saturating_sub(relay.at);
        let Some((key, last)) = relay.key.zip(relay.hops.last()) else { continue };
        if age > 2 * SAMPLE || relay.piece_senders.is_empty() {
            continue;
        }

        let senders = truth.tape(last.node).piece_senders.get(&key).map_or(&[][..], Vec::as_slice);
        for (name, shown) in &relay.piece_senders {
            let Some(node) = snapshot.nodes.iter().find(|node| node.name == *name) else {
                continue;
            };
            let id = truth.ids[node.index as usize];
            let real = senders.iter().filter(|sender| **sender == id).count();
            exam.expect(Claim::Pieces, real == *shown as usize, || {
                format!("n{} got {real} pieces of {} from {name}, not {shown}", last.node, relay.id)
            });
        }
    }
}

/// A node's own dashboard marks a rumor as waiting if it lists no receiver.
pub(super) fn waiting_rumors(exam: &mut Examination<'_>, author: u32) {
    let truth = exam.truth;
    let view = exam.view;

    for rumor in &view.snapshot.relays {
        let is_rumor = rumor.key.is_some_and(|key| view.snapshot.rumor_senders.contains_key(&key));
        if !is_rumor || rumor.has_unknown_start {
            continue;
        }

        let text = &rumor.note;
        let has_arrived = (0..truth.scenario.nodes)
            .any(|node| truth.tape(node).published.contains(text.as_bytes()));

        // A packet that was sent again can arrive after the link has failed. The node can't tell
        // that from a sign of life, so it then has no reason to doubt an earlier rumor.
        let written_at = view.snapshot.clock.origin.unwrap() + rumor.at;
        let wires = &truth.tape(author).run.closed_wires;
        let has_heard_since = wires.iter().any(|wire| wire.last_input >= written_at);

        if rumor.sent_to.is_empty() {
            exam.expect(Claim::RumorWaits, !has_arrived, || {
                format!("{text:?} is waiting, though a peer has it")
            });
        } else if truth.peers(author).is_empty() {
            // While the node has a connection, the rumor may be on its way.
            exam.expect(Claim::RumorSent, has_arrived || has_heard_since, || {
                format!("{text:?} was sent, but nobody has it")
            });
        }
    }
}
