//! The presets in `presets/`, which are a part of the program.
//!
//! Scripts address a preset's entries by number, as in `--set timeline.3.at=55s`, so the entries of
//! a released preset must keep their positions.
//!
//! The presets aren't a separate crate, because scripts that check `presets/*.toml` would mistake
//! its `Cargo.toml` for a preset.

macro_rules! built_in {
    ($($name:literal: $summary:literal,)*) => {
        /// Names and text of the built-in presets. The demos, which tell a story, come first.
        pub const BUILT_IN: &[(&str, &str)] = &[$((
            $name,
            include_str!(concat!(env!("CARGO_MANIFEST_DIR"), env!("PRESETS"), "/", $name, ".toml")),
        )),*];

        /// A one-sentence summary of each built-in preset, in the order of [`BUILT_IN`].
        pub const SUMMARIES: &[&str] = &[$($summary),*];
    };
}

built_in! {
    "partition-heal": "The network splits, two chains grow, and one of them is dropped.",
    "double-spend": "A shop is paid, and a secret branch takes the payment back.",
    "majority-attack": "With most of the hash power, no number of confirmations is safe.",
    "selfish-mining": "A pool hides its blocks, and earns more than its share.",
    "fee-market": "Blocks are full, so payments with low fees wait longer.",
    "world": "Blocks cross six regions, and distant miners compete.",
    "thousand": "Each block propagates through a thousand nodes like a wave.",
    "late-joiner": "A new node downloads 20,000 blocks from all of its peers.",
    "spam": "A node floods its peers, loses its reputation, and is banned.",
    "eclipse": "An attacker surrounds a node, and hides the chain from it.",
    "behind-routers": "The public nodes fail, and hole punching holds the network together.",
    "tristream": "Slow, medium and fast blocks share one chain.",
    "handshake": "Two nodes meet, and every message between them is explained.",
    "hello": "One node mines, and its blocks pass along a line of three.",
    "ring-8": "Eight real nodes mine and pay each other in a ring.",
    "mesh-16": "Sixteen nodes in a mesh get most messages more than once.",
    "small-world-50": "A few shortcuts make the paths of a large ring short.",
    "churn": "Nodes leave and return, and the others stay connected.",
    "snapshot-join": "A new node starts from a recent state, not from the first block.",
    "slow-reader": "One slow peer does not delay the others.",
    "invalid-blocks": "A node that sends invalid blocks is banned at once.",
    "withheld-bodies": "Headers without their blocks do not stop the chain.",
    "optimal-mining": "The best strategy of a selfish pool, given as a table.",
    "stale-blocks": "Latency turns a predictable share of all blocks stale.",
    "space-time": "Plots of different sizes find blocks in place of hashes.",
    "broadcast-25-grid": "The messages and the time of a broadcast in a grid.",
    "broadcast-25-tree": "The messages and the time of a broadcast in a tree.",
    "broadcast-25-mesh": "The messages and the time of a broadcast in a mesh.",
    "sybil": "Many identities of one operator take slots and relay nothing.",
    "proof-of-work": "Miners search for a hash with three leading zeros.",
    "chaos": "Picks nodes and faults at random, to find bugs in your protocol.",
}

/// The demos: the first presets of [`BUILT_IN`], which tell a story on a stage.
pub const DEMOS: &[(&str, &str)] = BUILT_IN.split_at(13).0;
