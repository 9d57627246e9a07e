//! Stories whose runs don't go by the script.

use super::presenter::{PROJECTOR, Presenter};
use super::{demo, small_preset, truth};

/// Plays a demo with another setting. Its story must come to an end that has these words.
fn check_ending(name: &str, change: &str, words: &str) {
    let mut presenter = Presenter::of_demo(&demo(name, &[change]));
    loop {
        let screen = presenter.screen(PROJECTOR);
        println!("{}", presenter.drawing(PROJECTOR));
        assert!(!screen.contains("V Stage"), "a missed expectation has opened a view:\n{screen}");
        truth::check_slide(&presenter);
        assert!(
            presenter.note().split(' ').all(|word| screen.contains(word)),
            "the note is cut off:\n{screen}"
        );
        if presenter.is_at_end() {
            break;
        }
        presenter.next();
    }
    assert!(
        !presenter.is_off_script() && presenter.note().contains(words),
        "{name} with {change}: {}",
        presenter.note()
    );
}

#[test]
fn double_spend_follows_the_hash_power() {
    check_ending("double-spend", "nodes.group.0.hash_power=70%", "that needs no luck");
    check_ending(
        "double-spend",
        "nodes.group.0.hash_power=10%",
        "hasn't taken back a single payment",
    );
}

#[test]
fn majority_attack_fails_without_a_majority() {
    check_ending("majority-attack", "nodes.group.0.hash_power=30%", "This time it does");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn small_pool_earns_less_than_its_share() {
    check_ending("selfish-mining", "nodes.group.0.hash_power=10%", "It doesn't pay");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn honest_peer_prevents_an_eclipse() {
    check_ending("eclipse", "topology.link.0.to=n0..n2,n9", "keeps up with the network");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn honest_peer_from_the_presenter_ends_an_eclipse() {
    for step in ["What if the attacker stops", "would have been enough"] {
        let mut presenter = Presenter::of_demo(&demo("eclipse", &[]));
        presenter.go_to(step);
        presenter.inject("link = 'n30', to = 'n20'");
        presenter.next();
        truth::check_slide(&presenter);
        assert!(
            presenter.note().contains("needs every one of a node's links"),
            "{}",
            presenter.note()
        );
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn rare_blocks_seldom_go_stale() {
    check_ending("world", "nodes.mining.block_time=20s", "Rarely.");
}

#[test]
fn payment_looks_safe_only_once_the_shop_accepts_it() {
    let mut presenter = Presenter::of_demo(&demo("double-spend", &["adversary.confirmations=6"]));
    presenter.go_to("looks safe");
    assert!(presenter.note().contains("sees 6 confirmations"), "{}", presenter.note());
}

#[test]
fn slow_flood_goes_unpunished() {
    check_ending("spam", "adversary.messages_per_second=500", "gets away with it");
}

#[test]
fn network_without_hole_punching_falls_apart() {
    check_ending("behind-routers", "nodes.hole_punching=false", "only one branch has survived");
}

#[test]
fn short_partition_causes_no_fork() {
    check_ending("partition-heal", "timeline.2.fault.for=2s", "hasn't forked");
}

#[test]
fn large_blocks_need_no_fee_market() {
    check_ending("fee-market", "chain.max_transactions=200", "nobody has to outbid");
}

/// A ring of three nodes with these entries.
fn story(entries: &str) -> Presenter {
    let text = format!(
        "duration = '20s'\nstage = [{{ panel = 'network' }}]\nnodes.count = 3\ntimeline = \
         [{entries}]"
    );
    Presenter::of_demo(&small_preset(&text))
}

/// Each note up to the end, with the number of steps that the header has then.
fn told(presenter: &mut Presenter) -> Vec<String> {
    let mut notes = Vec::new();
    loop {
        let (step, steps) = presenter.shown().stage.as_ref().unwrap().steps;
        notes.push(format!("{step}/{steps} {}", presenter.note()));
        if presenter.is_at_end() {
            return notes;
        }
        presenter.next();
    }
}

#[test]
fn alternative_replaces_the_rest_of_the_script_but_not_its_faults() {
    let entries = "
        { at = '1s', pause = true, note = 'One.' },
        { at = '5s', pause = true, if = ['nodes = 9'], note = 'Nine nodes.' },
        { at = '6s', pause = true, fault = { kill = 'n2' }, note = 'A failure.' },
        { at = '7s', pause = true, note = 'The end.' },
        { when = 'time', delay = '2s', what_if = ['nodes = 1'], name = 'alone', \
          pause = true, note = 'Alone.' },
        { when = 'time', after = 'alone', pause = true, note = 'Still alone.' },
        { when = 'time', delay = '5s', what_if = ['nodes < 9'], name = 'few', \
          pause = true, note = 'Only {nodes}.' },
        { when = 'time', delay = '6s', what_if = ['nodes < 9'], \
          pause = true, note = 'The script is over by now.' },
        { when = 'time', after = 'few', delay = '3s', pause = true, note = '{down} is down.' },
    ";
    assert_eq!(told(&mut story(entries)), ["1/4 One.", "2/3 Only 3 nodes.", "3/3 1 node is down."]);
}

#[test]
fn alternative_waits_until_its_claims_hold() {
    let entries = "
        { at = '1s', pause = true, note = 'One.' },
        { at = '9s', fault = { kill = 'n2' } },
        { at = '15s', pause = true, note = 'Two.' },
        { when = 'agreement', what_if = ['down > 0'], pause = true, note = 'A failure.' },
    ";
    assert_eq!(told(&mut story(entries)), ["1/2 One.", "2/2 A failure."]);
}

#[test]
fn stage_says_in_words_what_is_different_and_the_log_names_the_claim() {
    let presenter =
        story("{ at = '1s', pause = true, if = ['nodes = 3', 'down > alone'], note = 'One.' }");
    let facts = "the number of stopped nodes is 0 and the number of nodes without a peer is 0";
    assert!(
        presenter.note().starts_with(&format!("This run has left the script: {facts},")),
        "{}",
        presenter.note()
    );

    let reason = r#"it needs "down > alone", but down is 0 nodes and alone is 0 nodes"#;
    assert!(presenter.shown().logs.iter().any(|line| line.text.ends_with(reason)));
}

#[test]
fn value_without_plain_words_is_not_named() {
    let presenter =
        story("{ at = '1s', pause = true, if = ['duplicates_per_delivery > 9'], note = 'One.' }");
    assert_eq!(
        presenter.note(),
        "This run has left the script: its next step doesn't apply here. The panels stay live."
    );
}

#[test]
fn stage_names_the_event_that_holds_up_a_step() {
    let presenter = story(
        "{ when = 'ban', name = 'ban' }, { when = 'agreement', after = 'ban', note = 'One.' }",
    );
    assert!(presenter.note().contains("it waits for a ban"), "{}", presenter.note());
}
