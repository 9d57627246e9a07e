//! Plays with the default cluster as a user does, with nothing but the screen.

mod claims;
mod invalid_blocks;
pub(super) mod table;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Mining;
use rumormill_ui::{Input, KeyCode};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::{FRAME, Table, play};

impl Table<'_> {
    /// The line after the next snapshot, which has to be true.
    fn next_line(&mut self) -> String {
        self.pass(FRAME);
        let line = self.line();
        claims::check(&line, self.truth.borrow().simulation());
        line
    }

    #[track_caller]
    fn await_line(&mut self, seconds: u32, text: &str) {
        if !(0..4 * seconds).any(|_| self.next_line().contains(text)) {
            panic!("no {text:?} within {seconds} s:\n{}", self.screen());
        }
    }

    #[track_caller]
    fn assert_shows(&mut self, text: &str) {
        let screen = self.screen();
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }

    /// Right-clicks on n3, chooses an entry, and accepts the defaults of any dialog.
    pub(super) fn choose(&mut self, entry: &str) {
        let (column, row) = self.find("n3   ");
        self.respond(&Input::RightClick { column, row });
        let answer = self.click(entry);
        if self.screen().contains("Spread a rumor from") {
            self.type_in("hello all");
        }
        answer.or_else(|| self.click("Enter applies")).unwrap().unwrap();
    }
}

#[test]
fn clicks_get_a_node_banned_and_bring_it_back() {
    play(1, (80, 24), |table| {
        table.choose("Spam its peers");
        table.await_line(1, "n3 spams its peers");
        table.await_line(10, "rates it -");
        table.await_line(20, "n2 and n4 have banned it");
        table.assert_shows("banned ");

        table.choose("Stop spamming");
        table.await_line(20, "n3 behaves again, and is back in sync with 2 peers");
    });
}

#[test]
fn message_and_payment_travel_over_the_map_and_stay_in_the_list() {
    play(2, (130, 40), |table| {
        table.type_in("jjj:publish\n").unwrap().unwrap();
        table.await_line(1, "Your rumor has reached 8 of 8 nodes, the last after 4 hops");
        table.assert_shows("your rumor in slow motion");
        assert!(table.screen().lines().take(18).any(|row| row.contains('★')), "{}", table.screen());

        table.type_in("$n5\n1.50\n").unwrap().unwrap();
        table.await_line(1, "Your payment has reached 8 of 8 nodes");
        table.assert_shows("your payment in slow motion");
        table.await_line(60, "and is in block");

        // By then, the snapshot only has later payments.
        table.pass(Duration::from_secs(100));
        table.type_in("4");
        table.press(KeyCode::Char('G'));
        table.assert_shows("★ your rumor");
        table.assert_shows("★ n3 paid n5 1.50");
    });
}

#[test]
fn every_node_shows_a_rumor_with_the_peer_that_it_came_through() {
    play(2, (200, 55), |table| {
        // Without this link, the ring has only one way to each node.
        table.type_in(":unlink n0 n7\n").unwrap().unwrap();
        table.pass(Duration::from_secs(10));
        table.type_in("Mn5 owes me\n").unwrap().unwrap();
        table.pass(Duration::from_secs(60));

        for node in 1..8 {
            table.type_in(&format!(":n{node}\n"));
            let screen = table.screen();
            let row = screen.lines().find(|row| row.contains("★ n0 \"n5 owes me\""));
            assert!(
                row.is_some_and(|row| row.contains(&format!("n{} → n{node} ", node - 1))),
                "{screen}"
            );
        }
    });
}

#[test]
fn newcomer_can_be_watched_on_a_chain_of_ten_blocks() {
    play(3, (80, 24), |table| {
        table.choose("Bring in a new node");
        table.await_line(1, "n8 is syncing on a link slowed to");

        let mut steps = BTreeSet::new();
        for _ in 0..120 {
            let line = table.next_line();
            if line.contains("n8 has caught up") {
                assert!(steps.len() >= 5, "{steps:#?}");
                return;
            }
            steps.insert(line);
        }
        panic!("{steps:#?}");
    });
}

#[test]
fn newcomer_with_two_peers_has_slowed_links() {
    play(3, (80, 24), |table| {
        table.type_in("vjA");
        table.await_line(2, "n8 is syncing on links slowed to");
    });
}

#[test]
fn double_spend_is_won_with_the_defaults_and_given_up_without_hash_power() {
    play(4, (80, 24), |table| {
        table.choose("Double-spend");
        table.await_line(1, "n3 is ");
        table.await_line(20, "n3 is racing");
        table.await_line(
            40,
            "n3 has won: its branch is the main chain, and n2 has lost 10.00 coins",
        );
        assert!(!claims::is_paid(table.truth.borrow().simulation(), 3, 2));

        table.type_in("!5\n").unwrap().unwrap();
        table.await_line(1, "n3 is preparing");
        table.await_line(170, "n3 has given up");
    });
}

#[test]
fn attacker_that_is_stopped_in_the_race_leaves_its_victim_paid() {
    play(4, (80, 24), |table| {
        table.type_in("jjj!");
        table.press(KeyCode::Down);
        table.type_in("6\n").unwrap().unwrap();
        table.await_line(60, "n2 has 1 of 6 confirmations");

        table.type_in("u").unwrap().unwrap();
        table.await_line(2, "n3 has given up, and n2 keeps its 10.00 coins");
        assert!(claims::is_paid(table.truth.borrow().simulation(), 3, 2));
    });
}

#[test]
fn chain_says_while_the_difficulty_is_adjusting() {
    play(5, (80, 24), |table| {
        table.type_in("H90\n").unwrap().unwrap();
        table.await_line(1, "n0 has 90% of the hash power");
        table.assert_shows("x faster for now");

        for _ in 0..120 {
            table.pass(Duration::from_secs(1));
        }
        assert!(!table.screen().contains("adjusting"), "{}", table.screen());

        table.assert_shows("u undo power of n0");
        table.type_in("u").unwrap().unwrap();
        table.pass(FRAME);
        table.assert_shows("x slower for now");
    });
}

#[test]
fn undo_passes_over_a_message_and_does_what_the_footer_says() {
    play(6, (80, 24), |table| {
        for keys in ["p\n", "T", "jjjMhello\n"] {
            table.type_in(keys).unwrap().unwrap();
        }
        table.pass(FRAME);
        table.assert_shows("u undo payments off");
        assert!(!table.shown.sends_sample_payments);

        undo_offered(table);
        table.assert_shows("u undo partition");
        assert!(table.shown.sends_sample_payments);

        undo_offered(table);
        assert!(!table.screen().contains("u undo"), "{}", table.screen());
    });
}

#[test]
fn undo_lifts_a_ban_and_removes_a_newcomer_as_the_footer_says() {
    play(6, (80, 24), |table| {
        let untouched = setup(table);
        table.type_in("A").unwrap().unwrap();
        table.type_in(":ban n1 1h\n").unwrap().unwrap();
        table.pass(Duration::from_secs(2));
        assert_ne!(setup(table), untouched);

        for offer in ["u undo ban", "u undo add n8"] {
            table.assert_shows(offer);
            undo_offered(table);
        }
        table.pass(Duration::from_secs(60));
        assert_eq!(setup(table), untouched);
        assert!(table.shown.faults.is_empty());
    });
}

/// Chooses any entry for any node, and accepts the defaults.
fn act_at_random(table: &mut Table<'_>, rng: &mut ChaCha8Rng) {
    if rng.random_ratio(2, 3) {
        table.type_in(&format!("g{}", "j".repeat(rng.random_range(0..table.shown.nodes.len()))));
    }
    let before = table.screen();
    table.type_in(&format!("f{}", "j".repeat(rng.random_range(0..24))));
    let menu = table.screen();

    let mut answer = table.press(KeyCode::Enter);
    if table.screen().contains("Pay from") {
        let receiver = table.shown.nodes[0].name.clone();
        answer = table.type_in(&format!("{receiver}\n1.50\n"));
    }
    if table.screen().contains("Spread a rumor from") {
        answer = table.type_in("hello all\n");
    }
    if answer.is_none() && table.screen().contains("Esc cancels") {
        answer = table.press(KeyCode::Enter);
    }

    let Some(answer) = answer else {
        // The dashboard has refused it, or has only changed the selection.
        assert_ne!(table.screen(), before, "nothing has come of\n{menu}");
        if table.screen().contains("Esc cancels") {
            table.press(KeyCode::Esc);
        }
        return;
    };

    let text = answer
        .unwrap_or_else(|refusal| panic!("{refusal}, although it is offered in\n{menu}"))
        .text;
    let is_followed = |line: String| line.contains(&text) || line.starts_with(['★', '◆', '◐', '●']);
    // A consequence can take the line at once, as when the removed node was in the middle of a
    // fault.
    let is_listed = |screen: String| screen.matches(&text).count() > before.matches(&text).count();
    let is_shown = (0..4).any(|_| is_followed(table.next_line()) || is_listed(table.screen()));
    assert!(is_shown, "{text:?} isn't shown after\n{menu}\n{}", table.screen());
}

/// Presses `u`, which has to undo what the menu says it will. Returns whether there was anything.
fn undo_offered(table: &mut Table<'_>) -> bool {
    table.type_in("f");
    let is_offered = table.screen().contains("u Undo ");
    let offered = table.shown.host_status.next_undo.clone();
    let answer = table.type_in("u").unwrap();
    table.pass(FRAME);

    assert_eq!(answer.is_ok(), is_offered, "{answer:?}");
    if let Ok(receipt) = answer {
        assert!(receipt.text.contains(&offered.unwrap().text), "{}", receipt.text);
    }
    is_offered
}

/// Undoes everything, and then reverses what `u` passes over: removed nodes, and an added one that
/// was the last.
fn undo_all(table: &mut Table<'_>) {
    while undo_offered(table) {}

    let present: Vec<u32> = table.shown.nodes.iter().map(|node| node.index).collect();
    for node in (0..8).filter(|node| !present.contains(node)) {
        table.type_in(&format!(":fault add=n{node} to=n{}\n", (node + 1) % 8)).unwrap().unwrap();
    }
    for node in present.into_iter().filter(|node| *node >= 8) {
        table.type_in(&format!(":remove n{node}\n")).unwrap().unwrap();
    }
}

/// The peers and the hash rate of each running node.
fn setup(table: &Table<'_>) -> BTreeMap<NodeId, (Vec<NodeId>, Option<Mining>)> {
    let truth = table.truth.borrow();
    truth
        .simulation()
        .nodes()
        .map(|node| (node.id(), (node.ready_peers(), node.mining())))
        .collect()
}

fn play_at_random(seed: u64) {
    println!("seed {seed}");
    play(seed, (130, 40), |table| {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let untouched = setup(table);
        for _ in 0..20 {
            act_at_random(table, &mut rng);
            if rng.random_ratio(1, 5) {
                undo_offered(table);
            }
            // Most faults expire within a minute.
            if rng.random_ratio(1, 8) {
                table.pass(Duration::from_secs(rng.random_range(10..60)));
            }
            for _ in 0..rng.random_range(1..12) {
                table.next_line();
            }
        }

        undo_all(table);
        for _ in 0..600 {
            table.pass(Duration::from_secs(1));
            let truth = table.truth.borrow();
            let tips: Vec<_> =
                truth.simulation().nodes().map(|node| node.ledger().tip().id).collect();
            if setup(table) == untouched
                && tips.len() == table.shown.nodes.len()
                && tips.iter().all(|tip| *tip == tips[0])
            {
                return;
            }
        }
        assert_eq!(setup(table), untouched);
        panic!("the nodes don't agree:\n{}", table.screen());
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn random_actions_are_shown_and_undoing_them_restores_links_and_hash_rates() {
    for seed in 0..4 {
        play_at_random(seed);
    }
}

#[test]
#[ignore = "takes minutes: run it manually"]
fn by_hand_random_actions_with_many_seeds() {
    for seed in 4..100 {
        play_at_random(seed);
    }
}
