//! The cards of the chain and the columns of pending payments account for what they show.

use super::demo;
use super::presenter::{DESKTOP, PROJECTOR, Presenter};

fn at_note(name: &str, words: &str) -> Presenter {
    let mut presenter = Presenter::of_demo(&demo(name, &[]));
    presenter.go_to(words);
    presenter
}

/// The number in front of the last occurrence of these words.
fn number_before(picture: &str, words: &str) -> u64 {
    let (before, _) =
        picture.rsplit_once(words).unwrap_or_else(|| panic!("no {words:?}:\n{picture}"));
    before.split_whitespace().next_back().unwrap().parse().unwrap()
}

#[test]
fn dropped_payments_are_pending_or_in_both_branches() {
    let picture = at_note("partition-heal", "pending again").picture(PROJECTOR);
    let pending = number_before(&picture, " from dropped blocks");
    assert_eq!(
        number_before(&picture, " payments"),
        pending + number_before(&picture, " in both rows"),
        "{picture}"
    );
    assert!(picture.contains("since the fork"), "{picture}");
}

#[test]
fn pending_payment_of_the_note_has_a_card() {
    let mut presenter = at_note("majority-attack", "starts a secret branch");
    for size in [PROJECTOR, DESKTOP] {
        let picture = presenter.drawing(size);
        assert!(picture.contains(" pending ") && picture.contains("→ shop"), "{picture}");
    }
}

#[test]
fn low_card_has_the_amount_inside_its_outline() {
    let picture = at_note("majority-attack", "looks safe").drawing(PROJECTOR);
    assert_eq!(picture.matches("500.00").count(), 2, "{picture}");
    assert!(!picture.contains("╰ "), "{picture}");
}

#[test]
fn named_block_keeps_its_large_number() {
    let picture = at_note("handshake", "has a chain of").drawing(PROJECTOR);
    assert!(picture.contains("╭ 12 by "), "the miner leaves no room for it:\n{picture}");
}

#[test]
fn high_fee_that_the_miner_has_not_selected_is_marked() {
    let picture = at_note("fee-market", "Who gets into a block first?").drawing(PROJECTOR);
    assert!(picture.contains("░ left out"), "{picture}");
}

#[test]
fn branch_whose_beginning_has_no_card_gets_no_row() {
    let picture = at_note("tristream", "when two branches compete").picture(DESKTOP);
    assert!(picture.contains("1 more branch") && !picture.contains("dropped"), "{picture}");
}
