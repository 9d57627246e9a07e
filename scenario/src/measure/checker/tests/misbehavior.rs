//! A node isn't honest while it misbehaves.

use super::*;
use crate::catalogue::Figure;
use crate::limits::MISCONDUCT_AFTERMATH;
use crate::measure::{AdversaryScope, Scope};
use rumormill_node::chain::{ChainId, PaymentStatus, Transfer};

const SPAMMER: u32 = 2;
const THROUGHOUT: When = (None, Some(Duration::ZERO));

impl Run {
    fn misbehave(&mut self, at: Duration, node: u32) -> &mut Self {
        self.event(at, node, Event::Misbehaving { behavior: Some("spam".to_owned()) })
    }

    fn behave(&mut self, at: Duration, node: u32) -> &mut Self {
        self.event(at, node, Event::Misbehaving { behavior: None })
    }

    /// Has all nodes adopt the block with this height, as [`mined`] names it.
    fn agree(&mut self, at: Duration, height: u8) -> &mut Self {
        for node in 0..3 {
            self.tip(at, node, height, height.into());
        }
        self
    }

    fn scope(&self) -> Scope<'_> {
        Scope::new(self.checker.facts())
    }
}

fn banned_for_spam(peer: u32) -> Event {
    Event::Banned { peer: id(peer), reason: BanReason::Misbehavior(Misbehavior::Spam), time: S }
}

fn penalized(peer: u32) -> Event {
    Event::Reputation {
        connection: ConnectionId(peer.into()),
        peer: id(peer),
        delta: -5_000,
        value: -5_000,
        reason: ReputationReason::Misbehavior(Misbehavior::Spam),
    }
}

fn no_bans_of(nodes: Selection) -> Run {
    Run::new(Expectation { nodes, ..at_most(What::BansOf, 0.0, THROUGHOUT) })
}

#[test]
fn ban_of_a_misbehaving_node_counts_only_where_it_is_named() {
    // The name `honest` selects every node of a preset without adversaries.
    let cases = [
        (Selection::All, Verdict::Met),
        (Selection::of_nodes(0..3), Verdict::Met),
        (Selection::from(SPAMMER), Verdict::Missed),
    ];
    for (nodes, verdict) in cases {
        let mut run = no_bans_of(nodes.clone());
        run.misbehave(S, SPAMMER).event(2 * S, 1, banned_for_spam(SPAMMER));
        assert_eq!(run.end(9 * S).0, verdict, "{nodes}");
    }
}

#[test]
fn ban_for_messages_in_transit_is_no_ban_of_an_honest_node() {
    let mut run = no_bans_of(Selection::All);
    run.misbehave(S, SPAMMER).behave(2 * S, SPAMMER);

    run.event(3 * S, 1, banned_for_spam(SPAMMER));
    assert_eq!(run.verdict(), Verdict::Pending);
    assert_eq!(run.scope().whole(Figure::FirstBan), Some(3_000_000));

    run.event(2 * S + MISCONDUCT_AFTERMATH, 1, banned_for_spam(SPAMMER));
    assert_eq!(run.verdict(), Verdict::Missed);
}

#[test]
fn ban_for_the_spam_of_a_killed_node_is_no_ban_of_an_honest_node() {
    let mut run = no_bans_of(Selection::All);
    run.misbehave(S, SPAMMER).checker.on_node_down(2 * S, SPAMMER);
    assert_eq!(run.event(3 * S, 1, banned_for_spam(SPAMMER)).verdict(), Verdict::Pending);
}

#[test]
fn requested_ban_after_misbehavior_is_a_ban_of_an_honest_node() {
    let mut run = no_bans_of(Selection::All);
    run.misbehave(S, SPAMMER).behave(2 * S, SPAMMER);
    assert_eq!(run.event(3 * S, 1, banned(SPAMMER)).verdict(), Verdict::Missed);
}

#[test]
fn bans_made_by_a_misbehaving_node_do_not_count() {
    for what in [What::Bans, What::BansOf] {
        let mut run = Run::new(at_most(what.clone(), 0.0, THROUGHOUT));
        run.misbehave(S, SPAMMER).event(2 * S, SPAMMER, banned_for_spam(1));
        assert_eq!(run.end(9 * S).0, Verdict::Met, "{what:?}");
    }
}

#[test]
fn reputation_of_all_nodes_leaves_out_a_misbehaving_one() {
    let mut run = Run::new(at_least(What::Reputation, -10.0, AT_END));
    run.event(S, 1, penalized(SPAMMER)).misbehave(2 * S, SPAMMER);
    run.event(3 * S, 1, penalized(SPAMMER));
    assert_eq!(run.end(9 * S), (Verdict::Met, "0".into()));
}

#[test]
fn pardon_resets_the_reputation_of_a_named_node() {
    let nodes = Selection::from(SPAMMER);
    let mut run = Run::new(Expectation { nodes, ..at_least(What::Reputation, -10.0, AT_END) });
    run.misbehave(S, SPAMMER).event(2 * S, 1, penalized(SPAMMER));
    assert_eq!(run.line().1, "-50");

    run.behave(3 * S, SPAMMER).event(3 * S, 1, Event::Pardoned { peer: id(SPAMMER) });
    assert_eq!(run.end(9 * S), (Verdict::Met, "0".into()));
}

#[test]
fn tip_and_height_count_again_once_a_node_behaves() {
    for expectation in
        [expectation(What::SameTip, AT_END), at_least(Figure::SelectedHeight.into(), 1.0, AT_END)]
    {
        for (behaves, verdict) in [(false, Verdict::Met), (true, Verdict::Missed)] {
            let mut run = Run::new(expectation.clone());
            run.misbehave(S, SPAMMER).tip(2 * S, 0, 1, 1).tip(2 * S, 1, 1, 1);
            if behaves {
                run.behave(3 * S, SPAMMER);
            }
            assert_eq!(run.end(9 * S).0, verdict, "{expectation}");
        }
    }
}

#[test]
fn same_tip_needs_two_honest_nodes() {
    let mut run = Run::new(expectation(What::SameTip, AT_END));
    run.agree(S, 1).misbehave(2 * S, 1).misbehave(2 * S, 2);

    let (verdict, measured) = run.end(9 * S);
    assert_eq!(verdict, Verdict::Missed);
    assert!(measured.ends_with("only one of its running nodes was honest"), "{measured}");
}

#[test]
fn peer_that_misbehaves_is_no_honest_outbound_peer() {
    let nodes = Selection::from(0);
    let mut run = Run::new(Expectation {
        nodes,
        ..at_least(Figure::SelectedHonestOutbound.into(), 1.0, AT_END)
    });
    let connection = ConnectionId(9);
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
    let peer = id(SPAMMER);
    run.event(S, 0, Event::Connected { connection, address, direction: Direction::Outbound, peer });
    let agent = String::new();
    run.event(S, 0, Event::NewPeer { connection, peer, address, agent, version: 1, height: 0 });

    assert_eq!(run.line().1, "1");
    assert_eq!(run.misbehave(2 * S, SPAMMER).line().1, "0");
    assert_eq!(run.behave(3 * S, SPAMMER).line().1, "1");
}

#[test]
fn restarted_node_is_honest_unless_its_order_stands() {
    for (has_order, verdict) in [(true, Verdict::Pending), (false, Verdict::Missed)] {
        let mut run = Run::new(at_least(Figure::SelectedHeight.into(), 1.0, since(2 * S)));
        run.agree(S, 1).misbehave(3 * S, SPAMMER);

        run.checker.on_node_down(4 * S, SPAMMER);
        if has_order {
            run.checker.expect_misbehavior(SPAMMER);
        }
        assert_eq!(run.event(5 * S, SPAMMER, started(SPAMMER)).verdict(), verdict);
    }
}

#[test]
fn open_block_stops_waiting_at_a_node_that_misbehaves() {
    let mut run = Run::new(at_most(Figure::BlockP95.into(), 1.0, AT_END));
    run.event(S, 0, mined(1, 0, 1)).event(S + 10 * MS, 1, received(1, 1, 0));
    run.misbehave(S + 15 * MS, SPAMMER).behave(30 * S, SPAMMER);
    run.event(31 * S, SPAMMER, received(1, 1, 1));

    assert_eq!(run.end(60 * S).0, Verdict::Met);
    assert_eq!(run.scope().whole(Figure::Propagation), Some(10_000));
}

#[test]
fn payment_confirmed_while_its_payer_misbehaves_is_not_overdue() {
    let payment = |status| Event::Payment {
        id: TxId([1; 32]),
        transfer: Transfer {
            chain: ChainId(1),
            from: id(SPAMMER).account(),
            to: id(0).account(),
            amount: 5,
            fee: 1,
            nonce: 0,
        },
        status,
        is_kept: false,
        is_received: false,
        age: Duration::ZERO,
    };
    let traffic = TrafficRate { min_fee: 1, max_fee: 8, ..TrafficRate::default() };
    let mut run = Run::of(&Plan { traffic, ..plan(expectation(What::SameTip, AT_END)) });

    let confirmed = PaymentStatus::Confirmed { block: BlockId([1; 32]), height: 1 };
    run.event(S, SPAMMER, payment(PaymentStatus::Pending)).misbehave(2 * S, SPAMMER);
    run.event(3 * S, SPAMMER, payment(confirmed)).end(60 * S);
    assert_eq!(run.scope().whole(Figure::LowFeeWait), None);
}

#[test]
fn block_belongs_to_the_side_that_its_miner_was_on() {
    let mut run = Run::new(at_least(Figure::MainChainShare.into(), 0.0, AT_END));
    for height in 1..=3 {
        run.event(S, SPAMMER, mined(height, height - 1, height.into()));
    }
    run.misbehave(2 * S, SPAMMER).event(2 * S, SPAMMER, mined(4, 3, 4)).agree(2 * S, 4);
    assert_eq!(run.checker.facts().adversary_share(), Some(0.25));

    run.behave(3 * S, SPAMMER);
    assert_eq!(run.checker.facts().adversary_share(), Some(0.25));
    assert_eq!(run.end(9 * S).1, "75%");
}

#[test]
fn first_ban_of_a_listed_adversary_is_kept_apart() {
    let plan = Plan { adversaries: [0].into(), ..plan(expectation(What::SameTip, AT_END)) };
    let mut run = Run::of(&plan);
    run.misbehave(S, SPAMMER).event(2 * S, 1, banned_for_spam(SPAMMER));
    run.event(3 * S, 1, banned_for_spam(0));

    let listed = run.scope().with_adversaries(AdversaryScope::Listed);
    assert_eq!(listed.whole(Figure::FirstBan), Some(3_000_000));
    assert_eq!(run.scope().whole(Figure::FirstBan), Some(2_000_000));
}
