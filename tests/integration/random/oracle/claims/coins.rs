//! Claims about the coins of a single node: the rewards that it has lost, who has paid it, and its
//! own payments.

use super::super::run::reports_transfers;
use super::events::aliases;
use super::{Claim, Examination, SAMPLE, Subject};
use rumormill_node::chain::Transfer;
use rumormill_scenario::limits::MAX_SAMPLE_PAYMENT;
use rumormill_scenario::state::model::RecentEvent;
use rumormill_scenario::values::parse_coins;

/// The lists are bounded, so they must be complete only while there are few reorgs or payments.
const FEW: usize = 50;

pub(super) fn check(exam: &mut Examination<'_>, subject: Subject<'_>) {
    if exam.view.only.is_none() || !reports_transfers(exam.truth.scenario, subject.index) {
        return;
    }

    let events: Vec<&RecentEvent> =
        exam.view.snapshot.past.events.iter().map(|group| &*group.event).collect();
    let payments = own_payments(exam, subject);
    for event in &events {
        loss_is_exact(exam, subject, event);
        income_is_in_the_chain(exam, subject, event, &payments);
    }
    losses_are_listed(exam, subject, &events);
    payments_are_listed(exam, subject, &payments);
}

/// Returns the payments from or to a node on its main chain that are too large to be automatic.
fn own_payments(exam: &Examination<'_>, Subject { index, real, .. }: Subject<'_>) -> Vec<Transfer> {
    let bodies = exam.truth.tape(index).diary.bodies.iter();
    let main =
        bodies.filter(|(id, block)| real.ledger().at_height(block.header.height) == Some(**id));
    let transfers =
        main.flat_map(|(_, block)| &block.transactions).map(|transaction| transaction.transfer);
    transfers
        .filter(|it| {
            it.amount > MAX_SAMPLE_PAYMENT && [it.from, it.to].contains(&real.id().account())
        })
        .collect()
}

/// Checks events such as "You lost 150.00 in rewards: a chain with more work replaced 3 of your
/// blocks".
fn loss_is_exact(exam: &mut Examination<'_>, subject: Subject<'_>, event: &RecentEvent) {
    let words: Vec<&str> = event.text.split(' ').collect();
    let ["You", "lost", amount, "in", "rewards:" | "rewards", .., blocks, "of", "your", "blocks"] =
        words[..]
    else {
        return;
    };

    let lost = exam.truth.tape(subject.index).diary.lost_rewards.iter();
    let real: Vec<u64> = lost
        .filter(|(at, _)| (event.since..=event.time).contains(at))
        .map(|(_, reward)| *reward)
        .collect();
    exam.expect_eq(
        Claim::LostRewards,
        subject.index,
        "as lost coins",
        read_coins(amount),
        real.iter().sum(),
    );
    exam.expect_eq(
        Claim::LostRewards,
        subject.index,
        "as lost blocks",
        blocks.parse().unwrap(),
        real.len(),
    );
}

fn losses_are_listed(exam: &mut Examination<'_>, subject: Subject<'_>, events: &[&RecentEvent]) {
    let truth = exam.truth;
    let tape = truth.tape(subject.index);
    if tape.diary.reorgs.len() > FEW {
        return;
    }

    let this_run = *tape.starts.last().unwrap()..truth.ago(SAMPLE);
    for (at, _) in tape.diary.lost_rewards.iter().filter(|(at, _)| this_run.contains(at)) {
        let is_listed = events.iter().any(|event| {
            event.text.starts_with("You lost ") && (event.since..=event.time).contains(at)
        });
        exam.expect(Claim::LostRewards, is_listed, || {
            format!("nothing says that n{} lost a reward at {at:?}", subject.index)
        });
    }
}

/// Checks events such as ":8080 paid you 12.50 in 2 payments".
fn income_is_in_the_chain(
    exam: &mut Examination<'_>,
    subject: Subject<'_>,
    event: &RecentEvent,
    payments: &[Transfer],
) {
    let words: Vec<&str> = event.text.split(' ').collect();
    let (name, amount, count) = match words[..] {
        [name, "paid", "you", amount] => (name, read_coins(amount), 1),
        [name, "paid", "you", amount, "in", count, "payments"] => {
            (name, read_coins(amount), count.parse().unwrap())
        }
        _ => return,
    };

    let alias = aliases(exam).into_iter().find(|(alias, _)| alias == name).map(|(_, node)| node);
    let payer = alias
        .or_else(|| name.strip_prefix('n')?.parse().ok())
        .map(|node| exam.truth.ids[node].account());
    let from_payer = payments.iter().filter(|it| Some(it.from) == payer || it.from.short() == name);
    let mut amounts: Vec<u64> = from_payer.map(|it| it.amount).collect();
    amounts.sort_unstable();

    // The sentence doesn't say which payments it adds up.
    let possible = amounts.iter().take(count).sum::<u64>()..=amounts.iter().rev().take(count).sum();
    let is_true = if count == 1 {
        amounts.contains(&amount)
    } else {
        count <= amounts.len() && possible.contains(&amount)
    };
    exam.expect(Claim::PaidYou, is_true, || {
        format!("n{} says {:?} of {amounts:?}", subject.index, event.text)
    });
}

fn payments_are_listed(exam: &mut Examination<'_>, subject: Subject<'_>, payments: &[Transfer]) {
    let started = *exam.truth.tape(subject.index).starts.last().unwrap();
    let known = payments.len() + subject.real.mempool().len();
    if known > FEW || started > exam.truth.ago(SAMPLE) || subject.real.ledger().first_block() > 1 {
        return;
    }

    for transfer in payments {
        let is_listed =
            exam.view.snapshot.payments.iter().any(|payment| payment.transfer == *transfer);
        exam.expect(Claim::OwnPayments, is_listed, || {
            format!("n{} doesn't list {transfer:?}", subject.index)
        });
    }
}

fn read_coins(text: &str) -> u64 {
    parse_coins(&text.replace(',', "")).unwrap()
}
