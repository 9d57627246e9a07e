//! Checks the explanation of each lesson by varying the cause that it names.

use super::presenter::Presenter;
use rumormill_scenario::Preset;
use rumormill_scenario::catalogue::Figure::{self, *};
use rumormill_scenario::preset::StageFigure;
use rumormill_scenario::preset::lessons::{self, Lesson};
use rumormill_scenario::preset::preset_change;

/// A figure at the end of a lesson's two runs, if both of them also have these settings.
fn measure(number: usize, figure: Figure, settings: &[&str]) -> [f64; 2] {
    let (_, page) = lessons::numbered().nth(number).unwrap();
    let runs = Lesson::parse(page).unwrap().runs(&[]).unwrap();
    let changes: Vec<_> = settings.iter().map(|setting| preset_change(setting).unwrap()).collect();

    let values = [runs.before, runs.after].map(|run| {
        let mut presenter =
            Presenter::of_demo(&Preset::parse_with(&run.name, &run.to_toml(), &changes).unwrap());
        while !presenter.is_at_end() {
            presenter.next();
        }
        presenter.shown().stage.as_ref().unwrap().numbers[&StageFigure::Number(figure)] as f64
    });
    println!(
        "lesson {number} with {settings:?}: {figure:?} goes from {} to {}",
        values[0], values[1]
    );
    values
}

/// By how much the lesson's change raises a figure.
fn rise(number: usize, figure: Figure, settings: &[&str]) -> f64 {
    let [before, after] = measure(number, figure, settings);
    after - before
}

/// The factor by which it does.
fn factor(number: usize, figure: Figure, settings: &[&str]) -> f64 {
    let [before, after] = measure(number, figure, settings);
    after / before
}

macro_rules! causes {
    ($($(#[doc = $cause:literal])+ $name:ident: $check:expr;)*) => {
        $(
            $(#[doc = $cause])+
            #[test]
            #[ignore = "slow: .ci/run all runs it"]
            fn $name() {
                assert!($check);
            }
        )*
    };
}

causes! {
    /// Each extra zero takes 16 times as many tries, at any hash rate.
    lesson_0: [&[][..], &["nodes.mining.tries_per_second=64"]]
        .iter()
        .all(|rate| (15.5..16.5).contains(&factor(0, Difficulty, rate)));
    /// A block has to go from neighbor to neighbor. With enough neighbors, the ring is short
    /// without shortcuts.
    lesson_1: rise(1, BlockP95, &["topology.degree=24"]) < rise(1, BlockP95, &[]) / 4.0;
    /// Blocks go stale because others are found while they spread, which is rare with a long block
    /// time.
    lesson_2: rise(2, Stale, &["nodes.mining.block_time=60s"]) < rise(2, Stale, &[]) / 4.0;
    /// Blocks go stale while they spread, so a short block time does no harm if they spread at
    /// once.
    lesson_3: rise(3, StaleRate, &["links.latency=1ms", "links.jitter=0s"])
        < rise(3, StaleRate, &[]) / 2.0;
    /// Pushing saves a round trip, which is worth little on fast links.
    lesson_4_time: -rise(4, PaymentP95, &["links.latency=1ms", "links.jitter=0s"])
        < -rise(4, PaymentP95, &[]) / 4.0;
    /// It costs bytes because of duplicates, of which a plain ring has hardly any.
    lesson_4_bytes: factor(4, Bytes, &["topology.degree=2", "topology.rewire=0%"]) < 1.0
        && factor(4, Bytes, &[]) > 1.2;
    /// Loss shows up as a delay, so more of it is a longer delay.
    lesson_5: measure(5, BlockP95, &["links.loss=30%"])[1] > measure(5, BlockP95, &[])[1];
    /// The losing side drops what it has mined meanwhile, which is more with faster blocks.
    lesson_6: measure(6, ReorgDepth, &["nodes.mining.block_time=1s"])[0]
        > 2.0 * measure(6, ReorgDepth, &[])[0];
    /// The fan-out limits the gain from more peers.
    lesson_7: factor(7, BlockP95, &["relay.fan_out=20"]) < 0.5 && factor(7, BlockP95, &[]) > 0.7;
    /// Only the seed differs.
    lesson_8: rise(8, Mined, &["seed=4"]) == 0.0 && rise(8, Mined, &[]) != 0.0;
    /// A pool of this size depends on ties, but a larger one profits without winning any.
    lesson_9: measure(9, AdversaryShare, &[])[1] < 300_000.0
        && measure(9, AdversaryShare, &["nodes.group.0.hash_power=40%"])[1] > 400_000.0;
    /// One honest peer is enough, whichever it is.
    lesson_10: measure(10, SelectedHeight, &["adversary.nodes=n0..n1,n3..n8,n28"])[1] > 0.0
        && measure(10, SelectedHeight, &[])[1] == 0.0;
    /// Only a minority needs a lucky streak.
    lesson_11: factor(11, SuccessRate, &["nodes.group.0.hash_power=70%"]) > 0.9
        && factor(11, SuccessRate, &[]) < 0.75;
    /// Without NAT, nobody needs hole punching.
    lesson_12: rise(12, Stale, &["nodes.group.1.nat=none"]) < rise(12, Stale, &[]) / 4.0;
}
