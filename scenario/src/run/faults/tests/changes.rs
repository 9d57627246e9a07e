//! Undoing bans and added nodes, which are changes rather than faults.

use super::*;
use crate::state::control::{Answer, Refusal, UndoTarget};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Event, Misbehavior, NodeEvent, Time};
use std::assert_matches;

const PEER: NodeId = NodeId([7; 32]);
const BAN: Duration = Duration::from_secs(60);

fn undo(scheduler: &mut FaultScheduler, at: Duration, target: UndoTarget) -> Answer {
    scheduler.undo_on_request(at, target)
}

/// An event of n1.
fn report(scheduler: &mut FaultScheduler, at: Duration, event: Event) {
    scheduler.observe(at, &NodeEvent { at: Time::default(), node: 1, event }, &|_| None);
}

const fn ban_on_request(time: Duration) -> Event {
    Event::Banned { peer: PEER, reason: BanReason::UserRequest, time }
}

fn request_ban(scheduler: &mut FaultScheduler) {
    scheduler.note_ban(S, 1, PEER, "n1 bans bob");
}

/// After one second, n1 has banned the peer for a minute.
fn with_ban() -> FaultScheduler {
    let mut scheduler = started(&plan());
    request_ban(&mut scheduler);
    report(&mut scheduler, S, ban_on_request(BAN));
    scheduler
}

/// Undoes the latest action, and returns whether that lifts the ban.
fn lifts_ban(scheduler: &mut FaultScheduler, at: Duration) -> bool {
    scheduler.advance(at);
    let is_undone = undo(scheduler, at, UndoTarget::Latest(None)).is_ok();
    assert_eq!(
        scheduler
            .actions
            .contains(&BackendAction::Control(1, NodeAction::Command(Command::Unban(PEER)))),
        is_undone
    );
    is_undone
}

#[test]
fn ban_can_be_undone_until_it_ends() {
    assert!(lifts_ban(&mut with_ban(), S + BAN - Duration::from_millis(1)));
    assert!(!lifts_ban(&mut with_ban(), S + BAN));
}

#[test]
fn ban_is_lifted_only_while_it_is_the_one_that_the_user_has_set() {
    let for_spam = Event::Banned {
        peer: PEER,
        reason: BanReason::Misbehavior(Misbehavior::Spam),
        time: BAN - 9 * S,
    };
    let of_another_peer = Event::Unbanned { peer: NodeId([8; 32]) };
    let restored_after_restart = ban_on_request(BAN - 8 * S);

    for (event, is_lifted) in [
        (for_spam, false),
        (Event::Unbanned { peer: PEER }, false),
        (ban_on_request(BAN - 8 * S + Duration::from_millis(1)), false),
        (restored_after_restart, true),
        (of_another_peer, true),
    ] {
        let mut scheduler = with_ban();
        report(&mut scheduler, 10 * S, event.clone());
        assert_eq!(lifts_ban(&mut scheduler, 11 * S), is_lifted, "{event:?}");
    }
}

#[test]
fn report_from_before_the_command_is_not_taken_for_its_end() {
    let mut scheduler = started(&plan());
    request_ban(&mut scheduler);
    report(&mut scheduler, S, Event::Unbanned { peer: PEER });
    report(&mut scheduler, S, ban_on_request(BAN));
    assert!(lifts_ban(&mut scheduler, 2 * S));
}

fn add(scheduler: &mut FaultScheduler) -> Answer {
    scheduler.perform(S, &Fault::Add { node: 4, to: 0.into(), bandwidth: Some(1_000) }.into())
}

#[test]
fn added_node_is_undone_together_with_its_slow_start() {
    let mut scheduler = started(&plan());
    add(&mut scheduler).unwrap();
    assert_eq!(scheduler.faults().len(), 1);
    assert_eq!(scheduler.next_undo().unwrap().name, "add n4");

    undo(&mut scheduler, 2 * S, UndoTarget::Latest(None)).unwrap();
    assert!(!scheduler.is_running(4));
    assert_eq!(scheduler.faults(), []);
    assert_eq!(scheduler.next_undo(), None);
    assert_eq!(scheduler.link(0, 4).bandwidth, None);
}

#[test]
fn removal_leaves_nothing_to_undo_and_the_last_node_stays() {
    for removed in [Selection::from(4), Selection::of_nodes(0..4)] {
        let mut scheduler = with_ban();
        scheduler.inject(S, Fault::Add { node: 4, to: 0.into(), bandwidth: None }, None).unwrap();
        scheduler.inject(S, Fault::Remove(1.into()), None).unwrap();

        scheduler.inject(S, Fault::Remove(removed), None).unwrap();
        assert_eq!(scheduler.next_undo(), None);
    }
}

#[test]
fn changes_are_neither_capped_nor_numbered_nor_cleared() {
    let mut scheduler = with_ban();
    for _ in 0..MAX_FAULTS {
        scheduler.inject(S, Fault::Pause(3.into()), None).unwrap();
    }
    add(&mut scheduler).unwrap();
    assert_eq!(scheduler.faults().last().unwrap().number as usize, MAX_FAULTS);

    scheduler.perform(S, &Fault::HEAL.into()).unwrap();
    assert_matches!(scheduler.perform(S, &Fault::HEAL.into()), Err(Refusal::Needless(_)));
    assert_matches!(undo(&mut scheduler, S, UndoTarget::Fault(None)), Err(Refusal::Needless(_)));
    assert!(scheduler.is_running(4));

    undo(&mut scheduler, S, UndoTarget::Latest(None)).unwrap();
    assert!(lifts_ban(&mut scheduler, S));
}
