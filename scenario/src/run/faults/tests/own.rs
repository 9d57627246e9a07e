//! The faults of a single node.

use crate::limits::{MAX_FAULTS, MAX_MISCONDUCT};
use crate::preset::{Fault, Misconduct};
use crate::run::OwnFaults;
use crate::state::RunKind;
use crate::state::control::{
    Answer, CommandEffect, Host, HostCommand, NodeRequest, Receipt, Refusal, UndoTarget,
};
use crate::state::model::Direction;
use crate::testing::run::{Run, id};
use crate::values::LinkChange;
use rumormill_node::chain::SealKind;
use rumormill_node::proto::DisconnectReason;
use rumormill_node::wire::GoodbyeReason;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

struct Game {
    run: Run,
    faults: OwnFaults,
}

impl Game {
    fn with_two_peers(seal: SealKind) -> Self {
        let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
        run.started(0, 0, 0);
        run.connect_end(100, 0, id(1), 1, Direction::Outbound);
        run.connect_end(100, 0, id(2), 2, Direction::Outbound);
        Self {
            run,
            faults: OwnFaults::new(
                Host { has_proof_of_work: seal == SealKind::Work, ..Host::single_node() },
                "ann",
            ),
        }
    }

    fn send(&mut self, millis: u64, command: &HostCommand) -> Answer {
        match command {
            HostCommand::Fault(fault) => {
                self.faults.perform(self.run.snapshot(millis).clock.elapsed, fault)
            }
            HostCommand::Undo(target) => self.faults.undo(*target),
            _ => panic!("{command:?} is no fault"),
        }
    }

    fn has_fault_at(&mut self, millis: u64) -> bool {
        self.faults.advance(&self.run.snapshot(millis));
        self.faults.next_undo().is_some()
    }
}

fn slow(latency: Duration) -> HostCommand {
    HostCommand::inject(Fault::link(0, None, LinkChange::latency(latency)), None)
}

fn misbehave(how: Misconduct) -> HostCommand {
    HostCommand::inject(Fault::Misbehave { node: 0, behavior: how }, Some(60 * SECOND))
}

#[test]
fn undoing_a_fault_leaves_the_others_in_force() {
    let mut game = Game::with_two_peers(SealKind::Work);
    for command in [slow(SECOND), HostCommand::inject(Fault::separate([0]), None), slow(2 * SECOND)]
    {
        game.send(1_000, &command).unwrap();
    }
    assert_eq!(game.faults.conditions().latency, 2 * SECOND);

    let undo = HostCommand::Undo(UndoTarget::Latest(game.faults.next_undo().unwrap().id));
    game.send(2_000, &undo).unwrap();
    game.send(2_000, &undo).unwrap_err();
    assert_eq!(game.faults.conditions().latency, SECOND);

    game.send(3_000, &HostCommand::Undo(UndoTarget::Fault(Some(1)))).unwrap();
    assert!(game.faults.conditions().is_clear());
    assert!(game.faults.is_offline());
}

#[test]
fn faults_are_limited_in_number_and_time() {
    let mut game = Game::with_two_peers(SealKind::Work);
    for _ in 0..MAX_FAULTS {
        game.send(1_000, &slow(SECOND)).unwrap();
    }
    game.send(1_000, &slow(SECOND)).unwrap_err();

    let end = 1_000 + MAX_MISCONDUCT.as_millis() as u64;
    assert!(game.has_fault_at(end - 1));
    assert!(!game.has_fault_at(end));
}

#[test]
fn misbehavior_ends_soon_after_a_ban_that_it_has_caused() {
    let mut game = Game::with_two_peers(SealKind::Work);
    game.run.close(500, 0, 1, 1, DisconnectReason::Goodbye(GoodbyeReason::Banned));
    game.send(1_000, &misbehave(Misconduct::Spam)).unwrap();
    assert!(game.has_fault_at(2_000));

    game.run.close(10_000, 0, 2, 2, DisconnectReason::Goodbye(GoodbyeReason::Banned));
    assert!(game.has_fault_at(10_000));
    assert!(game.has_fault_at(12_999));
    assert!(!game.has_fault_at(13_000));
}

#[test]
fn node_refuses_what_it_cannot_do() {
    let mut game = Game::with_two_peers(SealKind::Space);
    assert_eq!(
        game.send(1_000, &misbehave(Misconduct::InvalidBlocks)),
        Err(Refusal::NEEDS_PROOF_OF_WORK)
    );
    assert_eq!(
        game.send(1_000, &HostCommand::inject(Fault::Kill(0.into()), None)),
        Err(Refusal::Unsupported("only in a cluster"))
    );
}

#[test]
fn changes_outlast_the_limits_of_faults() {
    let mut game = Game::with_two_peers(SealKind::Work);
    for _ in 0..MAX_FAULTS {
        game.send(1_000, &slow(SECOND)).unwrap();
    }
    game.faults.note_request(
        SECOND,
        &Receipt {
            text: "ann stops mining".to_owned(),
            effect: CommandEffect::Mining(vec![(0, 0)]),
        },
    );

    game.send(2_000, &HostCommand::inject(Fault::HEAL, None)).unwrap();
    assert!(game.has_fault_at(2 * MAX_MISCONDUCT.as_millis() as u64));
    assert_eq!(game.faults.next_undo().unwrap().fault, None);

    game.send(3_000, &HostCommand::Undo(UndoTarget::Latest(None))).unwrap();
    assert_eq!(game.faults.requests, [NodeRequest::Mining { is_on: true }]);
}
