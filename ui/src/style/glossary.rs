//! The words that one needs to read the dashboard.

/// Words with their meanings, in the order in which one meets them.
pub(crate) const WORDS: &[(&str, &str)] = &[
    ("node", "A program that keeps a copy of the chain and talks to others"),
    ("peer", "A node that another one is connected to"),
    ("block", "A list of transactions, with the id of the block before it"),
    ("transaction", "A payment from one account to another"),
    ("miner", "A node that searches for the next block, and earns coins for it"),
    ("height", "The number of a block, counted from the first one"),
    ("tip", "The last block that a node has, and its height"),
    ("fork", "Nodes have different blocks after a common one: branch A, branch B"),
    ("branch", "The blocks that a node follows during a fork"),
    ("work", "How hard blocks are to find. The branch with the most work stays"),
    ("reorg", "A branch with more work replaces blocks. Their transactions wait again"),
    ("behind", "Blocks that a node does not have yet"),
    ("state", "Whether a node is in sync, syncing, behind or down, or its branch"),
    ("peers", "The number of nodes that a node is connected to"),
    ("syncing", "A node downloads the blocks that it misses"),
    ("split", "Cut links separate groups of nodes, which then continue alone"),
    ("mempool", "Transactions that wait for a block"),
    ("reputation", "How well a peer behaves, up to 100. -20 disconnects, -50 bans"),
    ("ban", "A node refuses a peer that broke the rules"),
    ("adversary", "A node that breaks the rules on purpose"),
    ("eclipse", "All peers of a node belong to one attacker, who hides blocks from it"),
    ("punched", "Two nodes behind routers connected by dialing each other at once"),
    ("hops", "How many nodes a message has passed"),
    ("hostile", "Peers of the node that break the rules on purpose"),
    ("in/s", "Bytes that a node receives in a second"),
    ("out/s", "Bytes that a node sends in a second"),
];

/// Words that are only explained where they are selected.
const DETAILS: &[(&str, &str)] = &[
    ("to start", "The node has not started yet"),
    ("starting", "The node has just started, and has no peer yet"),
    ("connecting", "The node has not answered yet"),
    ("sync", "The share of the blocks that a node has"),
    ("stalled", "It knows of a better chain, but the blocks don't arrive"),
    ("stuck", "It refuses the chain of most of its peers; the problems say why"),
    ("down", "The node does not run"),
    ("stopped", "The node has shut down in order"),
    ("flooding", "It sends a peer far more messages than the others do"),
    ("penalized", "It has broken the rules, and has a poor reputation at its peers"),
    ("no answer", "The node may be frozen or out of reach"),
    ("paused", "The node does not respond, but its connections stay open"),
    ("cut off", "A fault cuts all links of the node"),
    ("alone", "The node is connected to no other, and learns of no blocks"),
    ("sync paused", "It downloads no blocks until the RPC method sync_resume"),
    ("failing", "A part of the node fails, such as its disk; see the problems"),
    ("bad links", "At least half of its links are silent or keep dropping"),
    ("no news", "It or this machine has been asleep, so its height may be old"),
    ("stale", "A block that no node follows, because another branch had more work"),
    ("BLOCK", "A new block, its path to the last node that got it, and the time taken"),
    ("TX", "A payment on its way to all nodes, where it waits for a block"),
    ("MSG", "A message of a custom protocol on its way to all nodes"),
    ("PEERS", "A node sent addresses of others, so that more nodes find each other"),
    ("JOIN", "Two nodes connected"),
    ("LEAVE", "A connection ended"),
    ("connected", "For how long, and who dialed: out if the node did, in if the peer"),
    ("height", "The number of the last block"),
    ("target", "The height that the node wants to reach"),
    ("ETA", "The time until the node has all blocks, at its present rate"),
    ("ping", "The time from a question to its answer"),
    ("window", "Blocks requested from a peer, and how many may be requested at a time"),
    ("blocks", "Blocks that the peer sent"),
    ("blocks/s", "Blocks that arrive in a second"),
    ("name", "What a peer calls itself, or else its address"),
    ("syncing first", "Nodes that miss blocks are above the others"),
    ("kill", "The node ends like with kill -9, and restarts with its own store"),
    ("pause", "The node does not respond, but its connections stay open"),
    ("partition", "No message passes between the two groups"),
    ("cut", "No message passes this link"),
    ("latency", "Each packet arrives later"),
    ("loss", "Packets are lost, and are sent again later"),
    ("bandwidth", "No more than this many bytes pass in a second"),
];

/// The meaning of a word.
pub(crate) fn meaning(word: &str) -> Option<&'static str> {
    WORDS.iter().chain(DETAILS).find(|(known, _)| *known == word).map(|(_, meaning)| *meaning)
}

/// Explains something by a word: `behind: blocks that a node does not have yet`
pub(crate) fn explain(name: &str, word: &str) -> Option<String> {
    let meaning = meaning(word)?;
    let (first, rest) = meaning.split_at_checked(1)?;
    Some(format!("{name}: {}{rest}", first.to_lowercase()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn explanations_fit_on_narrow_screens() {
        for (word, _) in WORDS.iter().chain(DETAILS) {
            let explanation = explain(word, word).unwrap();
            // With a gap on both sides.
            assert!(crate::canvas::line_writer::width(&explanation) <= 78, "{explanation}");
        }
    }
}
