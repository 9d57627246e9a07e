//! What the header and the bottom line say while the user's own node misbehaves, and afterwards.

use super::dozen::{screen, showing};
use super::own_node::{SMALL, own_node};
use super::*;
use rumormill_node::proto::{DisconnectReason, Event};
use rumormill_node::wire::GoodbyeReason;
use rumormill_scenario::preset::Misconduct;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::control::{CommandEffect, HostReport, Receipt};
use rumormill_scenario::state::model::{Direction, FaultKind, FaultLine};
use rumormill_scenario::testing::run::{Run, id};

/// A node whose only peer is `:8001`, and its dashboard. Each step takes a second.
struct Spammer {
    run: Run,
    app: App,
    millis: u64,
    connection: u64,
}

impl Spammer {
    fn new() -> Self {
        let mut run = own_node(1);
        let app = showing(run.snapshot(1_000));
        let mut spammer = Self { run, app, millis: 1_000, connection: 1 };
        spammer.start(1);
        spammer
    }

    fn start(&mut self, fault: u32) {
        let line = FaultLine {
            number: fault,
            kind: FaultKind::Other,
            nodes: vec![0],
            text: "spamming".to_owned(),
            preset: String::new(),
            since: Duration::from_millis(self.millis),
            until: None,
        };
        self.run.apply(self.millis, RunEvent::Faults { faults: vec![line] });
        self.run.event(self.millis, 0, Event::Misbehaving { behavior: Some("spam".to_owned()) });

        let effect = CommandEffect::Misconduct { fault, node: 0, how: Misconduct::Spam };
        self.run.run_state.report(HostReport::Answer(Ok(Receipt { text: String::new(), effect })));
    }

    fn stop(&mut self) {
        self.run.apply(self.millis, RunEvent::Faults { faults: Vec::new() });
        self.run.event(self.millis, 0, Event::Misbehaving { behavior: None });
    }

    fn hear_goodbye(&mut self, reason: GoodbyeReason) {
        self.run.close(self.millis, 0, 1, self.connection, DisconnectReason::Goodbye(reason));
    }

    fn reconnect(&mut self) {
        self.connection += 1;
        self.run.connect_end(self.millis, 0, id(1), self.connection, Direction::Outbound);
    }

    #[track_caller]
    fn assert_told(&mut self, in_header: &str, in_line: &str) {
        self.millis += 1_000;
        show(&mut self.app, self.run.snapshot(self.millis));

        let page = screen(&mut self.app, SMALL);
        let header = page.lines().next().unwrap();
        let line = page.lines().nth_back(1).unwrap();
        assert!(header.contains(in_header), "no {in_header:?} in the header of\n{page}");
        assert!(line.contains(in_line), "no {in_line:?} in the bottom line of\n{page}");
    }
}

#[test]
fn drops_are_counted_between_snapshots_until_the_ban() {
    let mut spammer = Spammer::new();
    spammer.assert_told("▲ spamming", "You are spamming");

    for _ in 0..2 {
        spammer.hear_goodbye(GoodbyeReason::Reputation);
        spammer.reconnect();
    }
    spammer.assert_told("spamming, dropped twice", "You are spamming, and :8001 dropped you twice");

    spammer.hear_goodbye(GoodbyeReason::Banned);
    spammer.assert_told("spamming, banned by :8001", "You are spamming, and :8001 banned you");

    spammer.stop();
    spammer.assert_told("banned by :8001", "alice has no peers, because :8001 banned it");

    spammer.reconnect();
    spammer.assert_told("in sync", "You are back in sync with 1 peer");
}

#[test]
fn end_without_a_ban_is_told_and_the_next_attempt_starts_afresh() {
    let mut spammer = Spammer::new();
    spammer.hear_goodbye(GoodbyeReason::Reputation);
    spammer.stop();
    spammer.assert_told("alone", "You stopped spamming without a ban. :8001 dropped you once");

    spammer.reconnect();
    spammer.start(2);
    spammer.hear_goodbye(GoodbyeReason::ShuttingDown);
    spammer.assert_told("spamming, without peers", "You are spamming, but have no peers");
}
