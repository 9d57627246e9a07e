//! The Payments view, and the form to pay.

use super::dozen::showing;
use super::own_node::{assert_lacks, assert_shows, own_node};
use super::*;
use rumormill_scenario::state::model::{
    AccountId, ChainId, ObservedPayment, PaymentStatus, PaymentStep, Rival, Transfer, TxId,
};
use rumormill_scenario::testing::run::id;

/// A single node with a peer that calls itself alice.
fn node_with_alice() -> Snapshot {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    snapshot.host.abilities.peers = true;
    let alice = &mut snapshot.nodes[0].peers[0];
    (alice.name, alice.id) = ("alice".to_owned(), "ab".repeat(32));
    snapshot
}

/// Opens the form, replaces the proposed receiver, and goes back to the amount.
fn open_form_for(app: &mut App, receiver: &str) {
    press(app, "$");
    press_code(app, KeyCode::Up);
    press(app, receiver);
    press_code(app, KeyCode::Tab);
}

pub(super) fn payment(number: u8, fee: u64, status: PaymentStatus) -> ObservedPayment {
    let from = AccountId([0xab; 32]);
    let to = AccountId([0xcd; 32]);
    let at = Duration::from_secs(number.into());
    ObservedPayment {
        id: TxId([number; 32]),
        transfer: Transfer {
            chain: ChainId(1),
            from,
            to,
            amount: 1_250,
            fee,
            nonce: number.into(),
        },
        at,
        sent_by: None,
        is_kept: false,
        is_received: false,
        reached: (1, Duration::ZERO),
        status,
        node: 0,
        steps: vec![PaymentStep { at, status: PaymentStatus::Pending }, PaymentStep { at, status }],
        warns_until: None,
    }
}

#[test]
fn own_payments_come_first_and_waiting_ones_by_fee() {
    let mut snapshot = node_with_alice();
    let own = ObservedPayment { is_kept: true, ..payment(0x11, 1, PaymentStatus::Returned) };
    let payments = [
        payment(0x44, 9, PaymentStatus::Dropped),
        payment(0x33, 1, PaymentStatus::Pending),
        payment(0x22, 5, PaymentStatus::Pending),
        own,
    ];
    snapshot.payments = payments.map(Arc::new).into();
    assert_pages("payments", &snapshot, "9");
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "9");
    let page = text(&drawn(&mut app, 80, 24));
    let rows = ["11111111", "22222222", "33333333", "44444444"].map(|id| page.find(id).unwrap());
    assert!(rows.is_sorted() && page.contains("lost its block in a reorg"), "{page}");
}

#[test]
fn own_coins_stay_on_top_once_they_are_confirmed() {
    let own = AccountId([0xee; 32]);
    let confirmed = PaymentStatus::Confirmed { block: Default::default(), height: 1 };
    let mut automatic = payment(0x33, 1, confirmed);
    automatic.transfer.from = own;
    automatic.transfer.amount = 1;
    let mut received = payment(0x11, 1, confirmed);
    received.transfer.to = own;
    let mut sent = payment(0x22, 1, confirmed);
    sent.transfer.from = own;

    let mut snapshot = node_with_alice();
    snapshot.nodes[0].id = own.to_string();
    snapshot.payments =
        [payment(0x44, 9, PaymentStatus::Pending), automatic, received, sent].map(Arc::new).into();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "9");

    let page = text(&drawn(&mut app, 80, 24));
    let rows = ["11111111", "22222222", "33333333", "44444444"].map(|id| page.find(id).unwrap());
    assert!(rows.is_sorted(), "{page}");
}

#[test]
fn name_of_a_peer_is_paid_after_its_account_is_confirmed() {
    let paid = HostCommand::Node(
        0,
        NodeRequest::Pay { to: "ab".repeat(32), name: "alice".to_owned(), amount: 1_250, fee: 5 },
    );
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, node_with_alice());
    press(&mut app, ":pay al");
    press_code(&mut app, KeyCode::Tab);
    assert_eq!(press(&mut app, " 12.50 0.05\n"), None);
    assert!(text(&drawn(&mut app, 80, 24)).contains("Pay 12.50 to alice, id abababababababab?"));
    assert_eq!(press(&mut app, "\n"), Some(paid));
    assert!(press(&mut app, ":pay abababab 1\n").is_some(), "an id is no claim");
}

#[test]
fn peer_without_a_name_is_paid_by_its_port() {
    let mut snapshot = node_with_alice();
    let peer = &mut snapshot.nodes[0].peers[0];
    (peer.name, peer.id) = (":8080".to_owned(), format!("00{}", "12".repeat(31)));
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    open_form_for(&mut app, "8088");
    press(&mut app, "5\n");
    let page = text(&drawn(&mut app, 80, 24));
    assert!(page.contains("8088 is unknown: name a node"), "{page}");
    press_code(&mut app, KeyCode::Backspace);
    press(&mut app, "0\n");
    let page = text(&drawn(&mut app, 80, 24));
    assert!(
        page.contains("to 8080, id 0012121212121212?")
            && page.contains("Enter confirms")
            && !page.contains("field"),
        "{page}"
    );
}

#[test]
fn peer_whose_id_begins_like_a_port_does_not_get_its_payments() {
    let mut snapshot = node_with_alice();
    let peers = &mut snapshot.nodes[0].peers;
    peers[0].id = "8080".repeat(16);
    (peers[1].name, peers[1].id) = (":8080".to_owned(), "12".repeat(32));
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    open_form_for(&mut app, "8080");
    assert_eq!(press(&mut app, "5\n"), None);
    assert!(matches!(
        press(&mut app, "\n"),
        Some(HostCommand::Node(_, NodeRequest::Pay { to, .. })) if to == "12".repeat(32)
    ));
}

/// A node with coins and some peers, the last of which has left.
fn after_departure(peers: u32) -> App {
    let mut run = own_node(peers);
    run.disconnect(1_000, 0, peers, peers.into());

    let mut snapshot = run.snapshot(2_000);
    edit(&mut snapshot).nodes[0].balance = 10_000;
    showing(snapshot)
}

/// Confirms the payment that the dashboard asks about, and returns its account.
fn confirmed_account(app: &mut App) -> Option<String> {
    let HostCommand::Node(_, NodeRequest::Pay { to, .. }) = press(app, "\n")? else { return None };
    Some(to)
}

#[test]
fn peer_that_has_left_can_be_paid_by_name_port_or_address() {
    for receiver in [":8002", "8002", "127.0.0.1:8002"] {
        let mut app = after_departure(2);
        assert_eq!(press(&mut app, &format!(":pay {receiver} 7\n")), None);
        assert_eq!(confirmed_account(&mut app), Some(id(2).to_string()), "{receiver}");
    }
}

#[test]
fn form_proposes_the_selected_peer_after_it_has_left() {
    for (peers, selection) in [(1, ""), (2, "3j")] {
        let mut app = after_departure(peers);
        press(&mut app, selection);
        press(&mut app, "$7\n");
        assert_eq!(confirmed_account(&mut app), Some(id(peers).to_string()), "{peers} peers");
    }
}

#[test]
fn only_pay_completes_the_name_of_a_peer_that_has_left() {
    let mut app = after_departure(2);
    press(&mut app, ":pay :80");
    assert_shows(&mut app, &["pay :8001", "pay :8002"]);

    let mut app = after_departure(2);
    press(&mut app, ":ban :80");
    assert_shows(&mut app, &["ban :8001"]);
    assert_lacks(&mut app, "ban :8002");
}

#[test]
fn port_of_a_peer_on_the_command_line_is_no_amount() {
    let mut snapshot = node_with_alice();
    let peer = &mut snapshot.nodes[0].peers[1];
    (peer.name, peer.id) = (":8080".to_owned(), "12".repeat(32));
    snapshot.nodes[0].balance = 1_000_000;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    assert_eq!(press(&mut app, ":pay 8080 5 0.05\n"), None);
    let paid = HostCommand::Node(
        0,
        NodeRequest::Pay { to: "12".repeat(32), name: "8080".to_owned(), amount: 500, fee: 5 },
    );
    assert_eq!(press(&mut app, "\n"), Some(paid));
    for receiver in ["abababab", "12121212"] {
        let paid = press(&mut app, &format!(":pay {receiver} 8080\n"));
        assert!(
            matches!(paid, Some(HostCommand::Node(_, NodeRequest::Pay { amount: 808_000, .. }))),
            "{receiver}"
        );
    }
}

#[test]
fn digits_that_can_be_a_port_are_confirmed_as_the_start_of_an_id() {
    let mut snapshot = node_with_alice();
    snapshot.nodes[0].peers[0].id = "8080".repeat(16);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    open_form_for(&mut app, "8080");
    assert_eq!(press(&mut app, "5\n"), None);
    assert!(text(&drawn(&mut app, 80, 24)).contains("Pay 5.00 to 8080, id 8080808080808080?"));
}

#[test]
fn node_whose_id_begins_like_a_port_does_not_get_its_payments() {
    let mut snapshot = node_with_alice();
    snapshot.nodes[0].id = "8080".repeat(16);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone());
    open_form_for(&mut app, "8080");
    assert_eq!(
        press(&mut app, "5\n"),
        None,
        "no peer has the port, so the id needs a confirmation"
    );

    snapshot.nodes[0].peers[0].name = ":8080".to_owned();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    assert_eq!(press(&mut app, ":pay 8080 5\n"), None);
    assert!(matches!(
        press(&mut app, "\n"),
        Some(HostCommand::Node(_, NodeRequest::Pay { to, .. })) if to == "ab".repeat(32)
    ));
}

#[test]
fn form_stays_open_until_it_is_right() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, node_with_alice());
    open_form_for(&mut app, "abababab");
    assert_eq!(press(&mut app, "2x\n"), None);
    assert!(text(&drawn(&mut app, 80, 24)).contains("the amount is a number of coins"));
    press_code(&mut app, KeyCode::Backspace);
    assert!(matches!(
        press(&mut app, "\n"),
        Some(HostCommand::Node(_, NodeRequest::Pay { amount: 200, fee: 1, .. }))
    ));
}

#[test]
fn reorg_names_a_reversed_payment_and_its_rival() {
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    let to = AccountId([0xef; 32]);
    let reversed =
        payment(0x11, 1, PaymentStatus::Reversed { by: Some(Rival { id: TxId([0x22; 32]), to }) });
    let reorg = Arc::make_mut(&mut snapshot.reorgs[0]);
    reorg.old.blocks.truncate(1);
    (reorg.old.blocks[0].transactions, reorg.old.blocks[0].transfers) =
        (1, Some([reversed.transfer].into()));
    reorg.new.blocks[0].transfers = Some([Transfer { to, ..reversed.transfer }].into());
    snapshot.payments = vec![Arc::new(reversed)];
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, &format!("{REORG_LIST}\n"));
    let page = text(&drawn(&mut app, 200, 40));
    for part in
        ["1 dropped: 1 reversed", "payment 11111111 of 12.50", "22222222 pays efefefef instead"]
    {
        assert!(page.contains(part), "{part}:\n{page}");
    }
}

#[test]
fn old_reorg_does_not_claim_that_its_payments_still_wait() {
    for (missing_blocks, expected) in
        [(0, "1 dropped: 1 pending again"), (1, "1 dropped: 1 no longer tracked")]
    {
        let mut snapshot = snapshots::cluster(8, snapshots::TICK);
        let reorg = Arc::make_mut(&mut snapshot.reorgs[0]);
        reorg.fork = snapshot.chain[0].height - 1 - reorg.new.blocks.len() as u64 - missing_blocks;
        reorg.old.blocks.truncate(1);
        reorg.old.blocks[0].transactions = 1;
        reorg.old.blocks[0].transfers =
            Some([payment(0x11, 1, PaymentStatus::Pending).transfer].into());

        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
        press(&mut app, &format!("{REORG_LIST}\n"));
        let page = text(&drawn(&mut app, 200, 40));
        assert!(page.contains(expected), "{page}");
    }
}

/// A payment of the node that was bumped and then cancelled, between two payments of others.
pub(super) fn node_with_versions() -> Snapshot {
    let mut snapshot = node_with_alice();
    let from = snapshot.nodes[0].id.parse().unwrap();
    let replaced = PaymentStatus::Replaced { by: Rival { id: TxId([0x33; 32]), to: from } };
    let version = |number, fee, status| {
        let version = payment(number, fee, status);
        ObservedPayment {
            transfer: Transfer { from, nonce: 0, ..version.transfer },
            is_kept: true,
            sent_by: Some(0),
            ..version
        }
    };
    let mut cancellation = version(0x33, 22, PaymentStatus::Pending);
    cancellation.transfer = cancellation.transfer.cancellation();
    cancellation.steps.pop();
    let other = |number| payment(number, 1, PaymentStatus::Pending);
    snapshot.payments = [
        other(0x44),
        cancellation,
        other(0x2a),
        version(0x22, 20, replaced),
        version(0x11, 1, replaced),
    ]
    .map(Arc::new)
    .into();
    snapshot
}

#[test]
fn versions_of_a_payment_are_shown_together() {
    assert_pages("payment_versions", &node_with_versions(), "9");
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, node_with_versions());
    press(&mut app, "9/1111\n");
    let page = text(&drawn(&mut app, 80, 24));
    assert!(page.contains("22222222 ├─") && !page.contains("44444444"), "{page}");
}

#[test]
fn any_version_is_bumped_and_cancelled_with_a_fee_above_all() {
    let snapshot = node_with_versions();
    let first = snapshot.payments[4].transfer;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    let replace = |transfer| Some(HostCommand::Node(0, NodeRequest::Replace { transfer }));
    press(&mut app, "9jjb");
    assert!(text(&drawn(&mut app, 80, 24)).contains("A bump withdraws the cancellation"));
    assert_eq!(press(&mut app, "\n"), replace(Transfer { fee: 25, ..first }));
    assert_eq!(press(&mut app, "c\n"), replace(Transfer { fee: 25, ..first.cancellation() }));
    press(&mut app, "b");
    press_code(&mut app, KeyCode::Backspace);
    assert_eq!(press(&mut app, "\n"), None);
    assert!(
        text(&drawn(&mut app, 80, 24)).contains("the lowest fee that replaces the payment is 0.25")
    );
    assert_eq!(press(&mut app, "9\n"), replace(Transfer { fee: 29, ..first }));
    press(&mut app, "jb");
    assert!(text(&drawn(&mut app, 80, 24)).contains("run `rumormill bump 44444444`"));
}

#[test]
fn payment_with_a_version_in_a_block_cannot_be_replaced() {
    let mut snapshot = node_with_versions();
    Arc::make_mut(&mut snapshot.payments[4]).status =
        PaymentStatus::Confirmed { block: Default::default(), height: 8 };
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "9jc");
    assert!(text(&drawn(&mut app, 80, 24)).contains("it is too late: 11111111 is in a block"));
}

#[test]
fn high_fee_and_old_balance_are_confirmed() {
    let mut snapshot = node_with_alice();
    snapshot.nodes[0].sync.target = snapshot.nodes[0].height + 500;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone());
    assert!(press(&mut app, ":pay abababab 1\n").is_some(), "a peer only claims that height");
    snapshot.nodes[0].sync.phase = rumormill_scenario::state::model::SyncPhase::Blocks;
    show(&mut app, snapshot);
    assert_eq!(press(&mut app, ":pay abababab 0.01 90\n"), None);
    let page = text(&drawn(&mut app, 80, 24));
    assert!(
        page.contains("The fee of 90.00 is above the amount")
            && page.contains("its balances and nonces are old"),
        "{page}"
    );
    assert!(matches!(
        press(&mut app, "\n"),
        Some(HostCommand::Node(_, NodeRequest::Pay { amount: 1, fee: 9_000, .. }))
    ));
}

#[test]
fn different_payment_with_the_same_nonce_is_not_replaced_by_accident() {
    let mut snapshot = node_with_versions();
    Arc::make_mut(&mut snapshot.payments[1]).transfer.amount = 700;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "9jc");
    assert!(
        text(&drawn(&mut app, 80, 24))
            .contains("a different payment has taken its place: 33333333 of 7.00")
    );
}

#[test]
fn current_version_stays_in_sight_with_the_selected_one() {
    let mut snapshot = node_with_versions();
    snapshot
        .payments
        .extend((0x50..0x70).map(|number| Arc::new(payment(number, 1, PaymentStatus::Pending))));
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "9G");
    drawn(&mut app, 80, 24);
    press(&mut app, "gjj");
    assert!(text(&drawn(&mut app, 80, 24)).contains("33333333 you"));
}
