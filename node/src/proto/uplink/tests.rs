use super::estimate::Estimate;
use super::findings::{Findings, Transfer};
use super::recent::Sent;
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// Evaluates messages that were sent at once to different peers, each given by its bytes and its
/// delay in milliseconds.
fn findings(messages: &[(usize, u64)]) -> Findings {
    findings_behind(0, messages)
}

/// Evaluates such messages when they have directly followed `earlier_bytes`.
fn findings_behind(earlier_bytes: usize, messages: &[(usize, u64)]) -> Findings {
    let mut transfers = Vec::new();
    for (peer, &(bytes, delay)) in (0..).zip(messages) {
        let transfer = Transfer {
            to: ConnectionId(peer),
            number: 0,
            bytes,
            is_block: false,
            sent: Time(0),
            due: Time(0),
            is_calibrated: true,
            is_near: false,
        };
        transfers.push((transfer, Some(Duration::from_millis(delay))));
    }
    Findings::new(&transfers, Sent { since: Time(0), bytes: earlier_bytes }, false)
}

/// Evaluates a round of four empty probes and two messages. Delays are in milliseconds.
fn began_in_queue(probe_delays: [u64; 4], first_delay: u64) -> bool {
    let mut messages = Vec::from(probe_delays.map(|delay| (0, delay)));
    messages.push((10_000, first_delay));
    messages.push((10_000, first_delay + 80));
    findings(&messages).began_in_queue
}

#[test]
fn estimate_is_not_given_up_while_gossip_waits_for_it() {
    let mut estimate = Estimate::default();
    estimate.update(&findings(&[(4_000, 1_000), (4_000, 1_000)]), true, Time(0));
    assert!(estimate.rate().is_some());

    let much_faster = findings(&[(4_000, 100)]);
    for _ in 0..10 {
        estimate.update(&much_faster, true, Time(0));
        assert!(estimate.rate().is_some());
    }

    estimate.update(&much_faster, false, Time(0));
    assert_eq!(estimate.rate(), None);
}

#[test]
fn message_that_overtakes_its_probes_is_not_an_earlier_queue() {
    assert!(!began_in_queue([0, 81, 81, 82], 80));
    assert!(began_in_queue([0, 200, 200, 201], 280), "a queue that one local peer passes");
    assert!(began_in_queue([81, 81, 81, 82], 80), "no probe shows an idle uplink");
}

#[test]
fn round_behind_a_burst_does_not_understate_the_rate() {
    let findings = findings_behind(1_000_000, &[(4_000, 8_000), (4_000, 8_000)]);
    let mut estimate = Estimate::default();
    estimate.update(&findings, true, Time(0));

    let rate = estimate.rate().unwrap();
    assert!((120_000..=126_000).contains(&rate), "{rate}");
}
