//! Gossip, block relay and downloads under many simulated conditions:
//! `cargo bench --profile dev --bench scorecard`
//!
//! Times are virtual, so the table is the same on every machine. `docs/reference/performance.md`
//! has the approved table, and explains its columns. Without arguments, the benchmark fails if its
//! result differs from that table, and `UPDATE_DOCS=1` approves the result instead.
//!
//! After `--`, `--seed NUMBER` draws other graphs and traffic, and a word selects the rows with
//! that word in their name. With either argument, nothing is compared or written. The `dev` profile
//! lets the benchmark reuse the build of `cargo test`.
//!
//! # Method
//!
//! Payments and messages come from random senders at random times, as in a preset. Most rows warm
//! up for 20 s and then measure for 70 s, or longer if their items are rare. The traffic then
//! stops, and so do the miners in the rows that time blocks. The network may drain for up to 5
//! minutes, and a download may take 20. An item that misses any node, or that its own node refuses
//! to send, is infinitely late. Penalties count from the start of the run to its end.
//!
//! A payment has reached a node once it's in the node's mempool or main chain. A block has reached
//! a node once its body has arrived, and stale blocks don't count. A download is a single item,
//! which has arrived when the last newcomer has the whole chain.
//!
//! Delays are one way, and the bandwidth in a row's name is each node's uplink unless the name says
//! otherwise. Nodes aren't told that rate, except in the rows that say so: it's the limit of a
//! router's queue without priorities. A peer that never delivers is left out of the floor and of
//! the nodes to reach, but penalties against it count.
//!
//! # Files
//!
//! | File | Topic |
//! |---|---|
//! | `conditions` | what each row simulates |
//! | `graph`, `traffic` | the links and the items that a seed draws |
//! | `network` | builds the nodes |
//! | `withholder` | a peer that never delivers |
//! | `run`, `tally` | runs one row; follows its items through the events |
//! | `floor` | the time that a row is compared with |
//! | `table`, `approved` | formats the results; compares them with the manual |

mod approved;
mod conditions;
mod floor;
mod graph;
mod network;
mod run;
mod table;
mod tally;
mod traffic;
mod withholder;

use conditions::Condition;
use run::Score;
use std::process::ExitCode;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, thread};

const USAGE: &str = "usage: cargo bench --profile dev --bench scorecard -- [--seed NUMBER] [WORD]";

/// The random seed with which the approved scorecard in the manual was generated.
const APPROVED_SEED: u64 = 1;

/// The name of the one quick scorecard row that `--test` runs.
const TEST_ROW: &str = "messages beside a download";

#[derive(Default, PartialEq)]
struct Options {
    seed: Option<u64>,
    /// A filter that selects the scorecard rows whose names contain this text.
    word: Option<String>,
}

impl Options {
    fn parse(mut arguments: impl Iterator<Item = String>) -> Result<Self, String> {
        let mut options = Self::default();
        while let Some(argument) = arguments.next() {
            match argument.as_str() {
                // Cargo passes this to every benchmark.
                "--bench" => {}
                "--test" => return Ok(Self { seed: None, word: Some(TEST_ROW.to_owned()) }),
                "--seed" => {
                    let seed = arguments.next().and_then(|number| number.parse().ok());
                    options.seed =
                        Some(seed.ok_or_else(|| format!("--seed needs a whole number\n{USAGE}"))?);
                }
                word if !word.starts_with('-') && options.word.is_none() => {
                    options.word = Some(argument)
                }
                _ => return Err(format!("unexpected argument \"{argument}\"\n{USAGE}")),
            }
        }
        Ok(options)
    }
}

/// Runs the scorecard rows on all cores, and returns their scores in the same order as the rows.
fn score_all(conditions: &[Condition], seed: u64) -> Vec<Score> {
    let scores: Vec<_> = conditions.iter().map(|_| OnceLock::new()).collect();
    let next = AtomicUsize::new(0);
    let cores = thread::available_parallelism().map_or(1, usize::from);

    thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                loop {
                    let row = next.fetch_add(1, Ordering::Relaxed);
                    let Some(condition) = conditions.get(row) else { break };
                    scores[row].get_or_init(|| run::score(condition, seed));
                }
            });
        }
    });

    scores.into_iter().filter_map(OnceLock::into_inner).collect()
}

fn benchmark() -> Result<(), String> {
    let options = Options::parse(env::args().skip(1))?;
    let seed = options.seed.unwrap_or(APPROVED_SEED);

    let mut conditions = conditions::all(seed);
    if let Some(word) = &options.word {
        conditions.retain(|condition| condition.name.contains(word));
        // Not an error, because `cargo bench WORD` passes the word to every benchmark.
        if conditions.is_empty() {
            eprintln!("no row of the scorecard has \"{word}\" in its name");
            return Ok(());
        }
    }

    let table = table::format(&score_all(&conditions, seed));
    print!("{table}");

    if options != Options::default() {
        Ok(())
    } else if env::var_os("UPDATE_DOCS").is_some() {
        approved::replace(&table)
    } else {
        approved::compare(&table)
    }
}

fn main() -> ExitCode {
    match benchmark() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("\n{error}");
            ExitCode::FAILURE
        }
    }
}
