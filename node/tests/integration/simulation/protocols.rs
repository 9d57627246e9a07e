//! What custom protocols can rely on: stable storage, datagrams, timers and their situation.

use super::*;
use rumormill_node::chain::NodeId;
use rumormill_node::link::MILLION;
use rumormill_node::proto::limits::{MAX_STORED_VALUE, STORE_RETRY, STORED_BYTES};
use rumormill_node::proto::{
    MessageCause, MessageStep, Protocol, ProtocolContext, ProtocolFactories, Situation,
    StorageError,
};

/// Acts once a second with its first peer, and reports the data of each message.
#[derive(Clone, Copy)]
struct Script {
    at_start: fn(&mut ProtocolContext<'_>),
    each_second: fn(&mut ProtocolContext<'_>, NodeId),
}

const LISTENS: Script = Script { at_start: |_| {}, each_second: |_, _| {} };

impl Protocol for Script {
    fn name(&self) -> &'static str {
        "script"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        cx.set_timer(SECOND, 0);
        (self.at_start)(cx);
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {
        if timer > 0 {
            return cx.report(format!("timer {timer}"));
        }
        cx.set_timer(SECOND, 0);
        if let Some(peer) = cx.peers().first() {
            (self.each_second)(cx, *peer);
        }
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, _: NodeId, _: &str, data: &[u8]) {
        cx.report(String::from_utf8_lossy(data));
    }

    fn on_published(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        from: NodeId,
        kind: &str,
        data: &[u8],
    ) {
        self.on_message(cx, from, kind, data);
    }
}

impl Net {
    /// The first node runs the script, and the second one listens.
    fn scripted(script: Script, first: Config) -> Self {
        Self::scripted_with(script, first, |factories| factories)
    }

    fn scripted_with(
        script: Script,
        first: Config,
        change: fn(ProtocolFactories) -> ProtocolFactories,
    ) -> Self {
        let mut net = Self::new(spec(0), 1);
        for (index, (script, config)) in
            [(script, first), (LISTENS, config(&[0], false))].into_iter().enumerate()
        {
            net.sim.add_stopped(config, keys(index), Box::new(MemoryStore::new()));
            net.sim.set_behavior(
                index,
                change(ProtocolFactories::default().with(move || script)).behavior(None),
            );
            net.sim.restart(index).unwrap();
        }
        net
    }

    /// What a node reports in this time, and has reported since the last call.
    fn reports(&mut self, node: u32, time: Duration) -> Vec<String> {
        self.sim.run_for(time);
        let events = std::mem::take(&mut *self.events.lock().unwrap())
            .into_iter()
            .filter(|event| event.node == node);
        events
            .filter_map(|event| {
                if let Event::Custom { text, .. } = event.event { Some(text) } else { None }
            })
            .collect()
    }
}

#[test]
fn messages_leave_only_with_what_survives_a_kill() {
    let counts = |cx: &mut ProtocolContext<'_>, peer| {
        let count = cx.stored("count").map_or(0, |count| count[0]) + 1;
        cx.send(peer, "", count.to_string());
        cx.send_datagram(peer, "", count.to_string());
        cx.publish("", count.to_string());
        cx.store("count", [count]).unwrap();
    };
    let mut net = Net::scripted(Script { each_second: counts, ..LISTENS }, config(&[], false));
    assert_eq!(net.reports(1, SECOND * 5 / 2), ["1", "1", "1", "2", "2", "2"]);

    net.sim.set_disk_full(0, true);
    assert_eq!(net.reports(1, 3 * STORE_RETRY), [""; 0]);
    net.sim.kill(0);
    net.sim.set_disk_full(0, false);
    net.sim.restart(0).unwrap();
    assert_eq!(net.reports(1, 3 * SECOND)[0], "3");

    net.sim.set_disk_full(0, true);
    net.sim.run_for(SECOND * 3 / 2);
    net.sim.set_disk_full(0, false);
    net.reports(1, STORE_RETRY);
    assert_eq!(net.reports(1, SECOND).len(), 3, "the node sends again");
}

#[test]
fn stored_data_is_limited_and_can_be_removed() {
    let fills = |cx: &mut ProtocolContext<'_>| {
        let kept = cx.all_stored().count();
        assert_eq!(cx.store("", vec![0; MAX_STORED_VALUE + 1]), Err(StorageError::TooLong));
        let added = (kept..)
            .take_while(|key| cx.store(&format!("{key:04}"), vec![0; MAX_STORED_VALUE - 4]).is_ok())
            .count();
        cx.remove_stored(&format!("{:04}", kept + added - 1));
        cx.report(format!("{kept} + {added}"));
    };
    let (mut net, most) = (
        Net::scripted(Script { at_start: fills, ..LISTENS }, config(&[], false)),
        STORED_BYTES / MAX_STORED_VALUE,
    );
    net.sim.kill(0);
    net.sim.restart(0).unwrap();
    assert_eq!(net.reports(0, SECOND), [format!("0 + {most}"), format!("{} + 1", most - 1)]);
}

#[test]
fn conditions_of_a_link_apply_to_single_datagrams() {
    let received = |conditions: LinkConditions| {
        let sends = |cx: &mut ProtocolContext<'_>, peer| {
            (0..1_000).for_each(|n| assert!(cx.send_datagram(peer, "", n.to_string())))
        };
        let mut net = Net::scripted(Script { each_second: sends, ..LISTENS }, config(&[], false));
        net.sim.run_for(SECOND * 9 / 10);
        net.sim.set_link(0, 1, conditions);
        net.sim.run_for(SECOND / 5);
        net.sim.set_link(0, 1, LinkConditions::default());
        net.reports(1, SECOND * 4 / 5)
            .iter()
            .map(|number| number.parse().unwrap())
            .collect::<Vec<u32>>()
    };
    let (clear, fifth) = (LinkConditions::default(), MILLION / 5);
    assert_eq!(received(clear), (0..1_000).collect::<Vec<_>>());
    assert!(received(LinkConditions { cut: true, ..clear }).is_empty());
    for (conditions, count) in [
        (LinkConditions { loss: fifth, ..clear }, 750..850),
        (LinkConditions { duplicate: fifth, ..clear }, 1_150..1_250),
    ] {
        let numbers = received(conditions);
        assert!(
            count.contains(&numbers.len()) && numbers.is_sorted(),
            "{} with {conditions:?}",
            numbers.len()
        );
    }
    let numbers = received(LinkConditions { reorder: fifth, ..clear });
    assert!(numbers.len() == 1_000 && numbers[..750].is_sorted() && !numbers[..850].is_sorted());
}

#[test]
fn traces_account_for_each_message_and_change_nothing() {
    let run = |change| {
        let sends = |cx: &mut ProtocolContext<'_>, peer| {
            (0..200).for_each(|number| assert!(cx.send_datagram(peer, "", number.to_string())));
            assert!(cx.publish("", "all") && !cx.send(NodeId([9; 32]), "", "nobody"));
            cx.store("waits", cx.now().0.to_le_bytes()).unwrap();
        };
        let mut net = Net::scripted_with(
            Script { each_second: sends, ..LISTENS },
            config(&[], false),
            change,
        );
        net.sim.run_for(SECOND / 2);
        net.sim.set_link(
            0,
            1,
            LinkConditions {
                loss: MILLION / 5,
                duplicate: MILLION / 10,
                ..LinkConditions::default()
            },
        );
        net.sim.run_for(SECOND * 7 / 5);
        let events = std::mem::take(&mut *net.events.lock().unwrap()).into_iter();
        let steps: Vec<_> = events
            .filter_map(|it| {
                if let Event::ProtocolMessage(step) = it.event { Some(*step) } else { None }
            })
            .collect();
        (net.sim.trace_hash(), steps)
    };
    let ((plain, none), (traced, steps)) =
        (run(|factories| factories), run(ProtocolFactories::traced));
    assert!(plain == traced && none.is_empty());
    let count =
        |is_wanted: fn(&MessageStep) -> bool| steps.iter().filter(|step| is_wanted(step)).count();
    let sent = count(|step| {
        matches!(
            step,
            MessageStep::Sent { cause: Some(MessageCause::Timer(name)), .. } if name == "0"
        )
    });
    let (lost, copies) = (
        count(|step| matches!(step, MessageStep::Lost { .. })),
        count(|step| matches!(step, MessageStep::Duplicated { .. })),
    );
    assert!(sent == 202 && lost > 10 && copies > 5, "{sent} {lost} {copies}");
    assert_eq!(count(|step| matches!(step, MessageStep::Received { .. })), sent - lost + copies);
}

#[test]
fn datagram_does_not_overtake_the_handshake() {
    struct Greets;
    impl Protocol for Greets {
        fn name(&self) -> &'static str {
            "script"
        }

        fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
            (0..50).for_each(|_| assert!(cx.send_datagram(peer, "", "hello")));
        }
    }
    let mut net = Net::scripted(LISTENS, config(&[], false));
    net.sim.set_link(0, 1, LinkConditions { jitter: SECOND / 5, ..LinkConditions::default() });
    net.sim.kill(0);
    net.sim.set_behavior(0, ProtocolFactories::default().with(|| Greets).behavior(None));
    net.sim.restart(0).unwrap();
    assert_eq!(net.reports(1, 5 * SECOND).len(), 50);
}

#[test]
fn node_sends_to_itself_and_cancels_timers() {
    let starts = |cx: &mut ProtocolContext<'_>| {
        assert!(cx.send(cx.id(), "", "first") && cx.send_datagram(cx.id(), "", "second"));
        [1, 2, 1]
            .into_iter()
            .zip(1..)
            .for_each(|(timer, seconds)| cx.set_timer(SECOND * seconds, timer));
        cx.cancel_timer(1);
        cx.report("started");
    };
    let mut net = Net::scripted(Script { at_start: starts, ..LISTENS }, config(&[], false));
    assert_eq!(net.reports(0, 5 * SECOND), ["started", "first", "second", "timer 2"]);
}

#[test]
fn protocol_knows_its_situation_and_its_clock() {
    let tells = |cx: &mut ProtocolContext<'_>, _| {
        assert!(cx.param::<bool>("batch").is_err() && cx.param::<bool>("lies").unwrap().is_none());
        let (batch, ahead) = (cx.param::<u8>("batch").unwrap(), cx.clock().since(cx.now()));
        cx.report(format!("{} of {}, {batch:?}, {ahead:?}", cx.name(), cx.members().len()));
    };
    let members = (0..3).map(|index| keys(index).node_id()).collect();
    let situation = Situation::new(
        "alice".to_owned(),
        members,
        [("batch".to_owned(), 2.into())].into_iter().collect(),
    );
    let first = Config { situation: Some(Arc::new(situation)), ..config(&[], false) };
    let mut net = Net::scripted(Script { each_second: tells, ..LISTENS }, first);
    net.sim.command(0, Command::SkewClock { millis: 1_500 });
    assert_eq!(net.reports(0, SECOND * 3 / 2), ["alice of 3, Some(2), 1.5s"]);
}
