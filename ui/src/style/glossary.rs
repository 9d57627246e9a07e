//! The words that one needs to read the dashboard.

/// The dashboard's glossary: terms with their meanings, in the order in which a user meets them.
pub(crate) const WORDS: &[(&str, &str)] = &[
    ("node", "A program that keeps a copy of the chain and talks to others"),
    ("peer", "A node that another one is connected to"),
    ("block", "A list of payments, with the id of the block before it"),
    ("payment", "Coins sent to an account. Messages call it a transaction"),
    ("miner", "A node that searches for the next block, and earns coins for it"),
    ("height", "The number of a block, counted from the first one"),
    ("tip", "A node's latest block, and its height"),
    ("fork", "Nodes have different blocks after a common one: branch A, branch B"),
    ("branch", "The blocks that a node follows during a fork"),
    ("work", "How hard blocks are to find. The branch with the most work stays"),
    ("reorg", "A switch to a branch with more work, which can unconfirm payments"),
    ("behind", "Blocks that a node does not have yet"),
    ("state", "Whether a node is in sync, syncing, behind or down, or its branch"),
    ("peers", "The number of nodes that a node is connected to"),
    ("syncing", "The node is downloading missing blocks"),
    ("split", "Groups of nodes are cut off from each other, and carry on separately"),
    ("mempool", "Pending payments, which are waiting to be mined"),
    ("reputation", "How well a peer behaves, from -100 to 100. Bad ones get banned"),
    ("ban", "A node refuses a peer that broke the rules"),
    ("attacker", "A node that breaks the rules on purpose"),
    ("eclipse", "An attacker controls all of a node's peers, and hides blocks from it"),
    ("punched", "Two nodes behind routers connected by dialing each other at once"),
    ("hops", "How many links a message has crossed"),
    ("attackers", "Peers of the node that break the rules on purpose"),
    ("in/s", "Bytes received per second"),
    ("out/s", "Bytes sent per second"),
];

/// Further glossary terms with their meanings, which are only explained where they are selected.
const DETAILS: &[(&str, &str)] = &[
    ("to start", "The node has not started yet"),
    ("starting", "The node has just started, and has no peer yet"),
    ("connecting", "The node hasn't answered yet"),
    ("sync", "The share of the blocks that a node has"),
    ("stalled", "It knows of a better chain, but the blocks don't arrive"),
    ("stuck", "It refuses the chain of most of its peers; the problems say why"),
    ("down", "The node isn't running"),
    ("stopped", "The node has shut down cleanly"),
    ("flooding", "It sends a peer far more messages than the others do"),
    ("penalized", "It has broken the rules, and lost reputation with its peers"),
    ("no answer", "The node may be frozen or out of reach"),
    ("unreachable", "Its peers reach it, but its RPC port doesn't answer you"),
    ("paused", "The node does not respond, but its connections stay open"),
    ("cut off", "A fault has cut all of the node's links"),
    ("offline", "Its user has closed its connections, and it accepts no new ones"),
    ("alone", "The node has no peers, so it doesn't hear about new blocks"),
    ("sync paused", "It won't download blocks until you call sync_resume over RPC"),
    ("failing", "Part of the node is failing, such as its disk; see the problems"),
    ("bad links", "At least half of its links are silent or keep dropping"),
    ("no news", "It or this machine has been asleep, so its height may be old"),
    ("stale", "A block that no node follows, because another branch had more work"),
    ("invalid", "A block that breaks a rule, so honest nodes refuse it"),
    ("BLOCK", "A new block, its path to the last node that got it, and the time taken"),
    ("TX", "A payment on its way to all nodes, where it waits for a block"),
    ("MSG", "A message of a custom protocol on its way to all nodes"),
    ("PEERS", "A node sent addresses of others, so that more nodes find each other"),
    ("JOIN", "Two nodes connected"),
    ("LEAVE", "A connection ended"),
    ("connected", "For how long, and who dialed: out if the node did, in if the peer"),
    ("height", "The number of the last block"),
    ("target", "The height that the node wants to reach"),
    ("ETA", "The time until the node has caught up, at its current rate"),
    ("ping", "The time from a question to its answer"),
    ("recent lag", "How many blocks the node has been behind in the last two minutes"),
    ("last catch-up", "The last time that the node downloaded more than a few blocks"),
    ("window", "Blocks requested from a peer, and how many may be requested at a time"),
    ("blocks", "Blocks that the peer sent"),
    ("blocks/s", "Blocks received per second"),
    ("name", "What a peer calls itself, or else its address"),
    ("arrival", "The nodes of the run by number, then other peers as they connected"),
    ("direction", "Who dialed: out if the node did, in if the peer did"),
    ("address", "The IP address and port of the peer"),
    ("version", "The program that the peer says it runs"),
    ("syncing first", "Nodes that are missing blocks are listed first"),
    ("kill", "The node dies as if by kill -9, and restarts from its saved data"),
    ("pause", "The node does not respond, but its connections stay open"),
    ("partition", "No messages get through between the two groups"),
    ("cut", "No messages get through on this link"),
    ("latency", "Each packet arrives later"),
    ("loss", "Packets are lost, and are sent again later"),
    ("bandwidth", "The link carries at most this many bytes per second"),
];

/// Returns the glossary's definition of a term, if it has one.
pub(crate) fn meaning(word: &str) -> Option<&'static str> {
    WORDS.iter().chain(DETAILS).find(|(known, _)| *known == word).map(|(_, meaning)| *meaning)
}

/// Returns `name` followed by the glossary's definition of `word`, such as
/// `behind: blocks that a node does not have yet`.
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
