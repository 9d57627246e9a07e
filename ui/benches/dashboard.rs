//! How the cost of a snapshot and of a frame grows with what they show:
//! `cargo bench -p rumormill-ui`.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Transfer;
use rumormill_scenario::testing::diagnosis::completed;
use rumormill_scenario::testing::run::Run;
use rumormill_scenario::testing::snapshots;
use rumormill_ui::{App, ColorDepth, Input, Key, KeyCode, Options, ThemeName};
use std::hint::black_box;
use std::time::{Duration, Instant};

const ROUNDS: u32 = 100;

fn mean_time(mut round: impl FnMut(u32)) -> Duration {
    let start = Instant::now();
    for number in 0..ROUNDS {
        round(number);
    }
    start.elapsed() / ROUNDS
}

/// Returns the mean time to take a snapshot of nodes with six peers each, which either share one
/// chain or each have their own branch.
fn snapshot(nodes: u32, has_branches: bool) -> Duration {
    let mut run = Run::new(nodes);
    for node in 0..nodes {
        for step in 1..=3 {
            run.connect(10, node, (node + step) % nodes, u64::from(node * 4 + step));
        }
    }
    for height in 1..=10 {
        run.mined(height * 1_000, 0, height, height);
        for node in 1..nodes {
            run.received(height * 1_000 + 100, node, height, height, (node - 1, u64::from(node)));
        }
    }
    if has_branches {
        for node in 0..nodes {
            run.mined(11_000, node, 100 + u64::from(node), 11);
        }
    }
    mean_time(|round| drop(black_box(run.snapshot(12_000 + u64::from(round)))))
}

/// Returns the mean time to draw a frame while the user scrolls through a block with that many
/// transactions.
fn frame(transactions: u32) -> Duration {
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    let block = snapshot.chain.last_mut().expect("the sample has blocks");
    let transfer = block.transfers.as_deref().expect("the last one has transfers")[0];
    block.transfers =
        Some((0..u64::from(transactions)).map(|nonce| Transfer { nonce, ..transfer }).collect());
    block.transactions = transactions;
    let mut app = App::new(Options::from_environment());
    app.set_run_snapshot(completed(snapshot));
    let mut screen = Buffer::empty(Rect::new(0, 0, 120, 36));
    let mut press = |code| {
        app.command_for(&Input::Key(Key { code, control: false }));
        app.draw(screen.area, &mut screen);
    };
    press(KeyCode::Char('6'));
    press(KeyCode::Enter);
    mean_time(|_| press(KeyCode::PageDown))
}

/// Returns the mean time from a key press to its frame in the slowest view, on a large screen.
fn key_press(nodes: u32) -> Duration {
    let mut app =
        App::new(Options { theme: ThemeName::Dark, colors: ColorDepth::Rgb, ..Options::default() });
    app.set_run_snapshot(completed(snapshots::cluster(nodes, snapshots::TICK)));
    let mut screen = Buffer::empty(Rect::new(0, 0, 200, 55));
    let mut press = |code| {
        app.command_for(&Input::Key(Key { code, control: false }));
        screen.reset();
        app.draw(screen.area, &mut screen);
    };
    let in_view = |digit| {
        press(KeyCode::Char(digit));
        mean_time(|_| press(KeyCode::Down))
    };
    ('1'..='9').map(in_view).max().unwrap_or_default()
}

fn main() {
    let print = |what: &str, time: Duration, reference: Duration| {
        println!(
            "{what}: {time:.1?} and {reference:.1?}, a ratio of {:.1}",
            time.div_duration_f64(reference)
        );
    };
    let thousand = snapshot(1_000, false);
    print("a snapshot of 1,000 nodes and of 8", thousand, snapshot(8, false));
    print("a snapshot of 1,000 branches and of one", snapshot(1_000, true), thousand);
    print("a frame with 5,000 transactions and with 50", frame(5_000), frame(50));
    print("a key press with 1,000 nodes and with 8", key_press(1_000), key_press(8));
}
