//! Compares the line that follows the user's latest action with the nodes of the simulation.

use rumormill_node::chain::limits::COIN;
use rumormill_node::proto::State;
use rumormill_node::sim::Simulation;

/// The node that a word such as `n3` or `n3,` names, if it runs.
fn node<'a>(simulation: &'a Simulation, word: &str) -> Option<&'a State> {
    simulation.node(word.trim_end_matches([',', '.', ':']).strip_prefix('n')?.parse().ok()?)
}

fn number(word: &str) -> f64 {
    word.trim_end_matches([',', '.', ':', '%'])
        .parse()
        .unwrap_or_else(|_| panic!("{word} is no number"))
}

fn speed(node: &State) -> f64 {
    node.mining().map_or(0.0, |mining| mining.tries_per_second as f64)
}

/// Panics if the line says something false.
pub(super) fn check(line: &str, simulation: &Simulation) {
    let words: Vec<&str> = line.split(' ').collect();
    let Some(subject) = words.get(1).and_then(|word| node(simulation, word)) else { return };
    let rating = |judge: &str| {
        f64::from(node(simulation, judge).unwrap().reputation(&subject.id(), simulation.now()))
            / 100.0
    };

    for start in 1..words.len() {
        let holds = match words[start..] {
            [judge, "rates", "it", value, ..] => (rating(judge) - number(value)).abs() <= 1.0,
            [judge, "has" | "have", "banned", "it" | "it:" | "it,", ..] if judge != "nodes" => {
                rating(judge) <= -40.0
            }
            ["back", "in", "sync", "with", peers, ..] => {
                subject.ready_peers().len() as f64 == number(peers)
            }
            ["is", "at", "block", height, ..] => {
                subject.ledger().tip().height as f64 == number(height)
            }
            ["block", height, "of", ..] if line.contains("is syncing") => {
                subject.ledger().tip().height as f64 == number(height)
            }
            ["has", share, "of", "the", "hash", "power", ..] if words[0] == "●" => {
                (100.0 * speed(subject) / simulation.nodes().map(speed).sum::<f64>()
                    - number(share))
                .abs()
                    <= 0.5
            }
            ["isn't", "mining", ..] => subject.mining().is_none(),
            _ => true,
        };
        assert!(holds, "{line:?} is false from {:?} on", words[start]);
    }
}

/// Whether the victim's main chain has the payment of a double spend.
pub(super) fn is_paid(simulation: &Simulation, attacker: usize, victim: usize) -> bool {
    let payer = simulation.node(attacker).unwrap().id().account();
    let victim = simulation.node(victim).unwrap();
    let ledger = victim.ledger();

    let ids = std::iter::successors(Some(ledger.tip().id), |id| Some(ledger.header(id)?.parent));
    let mut transfers = ids
        .filter_map(|id| ledger.body(&id))
        .flat_map(|block| block.transactions.clone())
        .map(|signed| signed.transfer);
    transfers.any(|transfer| {
        transfer.from == payer
            && transfer.to == victim.id().account()
            && transfer.amount == 10 * COIN
    })
}
