//! The measures. To add one, add its entry here, and describe it in `docs/reference/stage.md`.
//!
//! An entry is `Name: Unit { options } = formula;`. Notes and claims know it by its name in snake
//! case. The unit is a variant of [`Unit`](super::Unit), and decides the type of the formula's
//! result. The options are the fields of [`Entry`](super::Entry). The formula gets a `Scope` from
//! `measure/formulas.rs`, and returns `None` for as long as there is nothing to measure.

/// Passes the entries to another macro.
macro_rules! entries {
    ($reader:ident) => {
        $reader! {
            // Blocks

            /// The blocks that were found.
            Mined: Count { noun: "block", label: "blocks found" } = |run| Some(run.facts.blocks.created);

            /// The blocks that were added to the main chain.
            Blocks: Count { noun: "block", label: "blocks on the main chain" } = |run| Some(run.facts.chain_growth());

            /// The time of the run, divided by the block time.
            ExpectedBlocks: Count { noun: "block", label: "blocks expected" } = |run| {
                let story = run.story?;
                u64::try_from(story.elapsed.as_micros().checked_div(story.settings.block_time.as_micros())?).ok()
            };

            /// The blocks that aren't on the main chain.
            Stale: Count { noun: "block", label: "stale blocks" } = |run| Some(run.facts.miners.stale_blocks());

            /// Their share of the mined blocks.
            StaleRate: Share { label: "share of stale blocks" } = |run| run.facts.miners.stale_rate();

            /// The greatest height of an honest node that runs.
            Height: Count { label: "height of the network" } = |run| Some(run.facts.public_tip()?.1);

            /// The lowest one.
            LowestHeight: Count { label: "lowest height of a node" } = |run| run.facts.lowest_height();

            /// The branches that honest nodes follow.
            Chains: Count = |run| Some(run.facts.network.branch_count(&run.facts.block_history) as u64);

            /// The reorgs of all nodes.
            Reorgs: Count { noun: "reorg" } = |run| Some(run.facts.event_counts().get("reorg").copied().unwrap_or(0));

            /// The most blocks that an honest node has dropped at once.
            ReorgDepth: Count { noun: "block", label: "blocks in the deepest reorg" } = |run| Some(run.facts.reorg_depth);

            /// The share of the main chain that the measured nodes have mined.
            MainChainShare: Share = |run| run.facts.miners.share(|node| run.includes(node));

            /// That of the last block in the first stream.
            Difficulty: Count { label: "expected tries per block" } = |run| run.facts.chains.difficulty;

            // Propagation

            /// The median time in which a block has reached half of the nodes.
            BlockP50: Time = |run| run.facts.blocks.median(50);

            /// The same for 95% of them.
            BlockP95: Time { label: "a block reaches 95% in" } = |run| run.facts.blocks.median(95);

            /// The same for all of them.
            Propagation: Time { label: "a block reaches all nodes in" } = |run| run.facts.blocks.time_to_all();

            /// The median number of hops in which a block has reached all nodes.
            Hops: Count { noun: "hop" } = |run| run.facts.blocks.median_hops().map(u64::from);

            /// The median time in which a payment has reached half of the nodes.
            PaymentP50: Time = |run| run.facts.transactions.median(50);

            /// The same for 95% of them.
            PaymentP95: Time { label: "a payment reaches 95% in" } = |run| run.facts.transactions.median(95);

            /// The same for all of them.
            PaymentPropagation: Time = |run| run.facts.transactions.time_to_all();

            // Payments

            /// The payments that were submitted to honest nodes.
            Payments: Count { noun: "payment" } = |run| Some(run.facts.transactions.created);

            /// The payments that wait for a block.
            Waiting: Count { noun: "payment", label: "pending payments", needs_readings: true } =
                |run| Some(run.facts.waiting_payments());

            /// The median wait of the payments in the highest quarter of the fees.
            HighFeeWait: Time = |run| run.facts.fee_waits.of_high_fees();

            /// The same for the lowest quarter.
            LowFeeWait: Time = |run| run.facts.fee_waits.of_low_fees();

            // Traffic of the measured nodes

            /// The messages that they have sent.
            Messages: Count { noun: "message", label: "messages sent in total", needs_readings: true } =
                |run| Some(run.traffic.messages);

            /// The size of these messages.
            Bytes: Bytes { label: "bytes sent in total", needs_readings: true } = |run| Some(run.traffic.bytes as f64);

            /// What they have sent between the last two readings.
            ByteRate: ByteRate { label: "traffic of all nodes", needs_readings: true } = |run| run.story?.byte_rate;

            /// The blocks and payments that were new to their receiver.
            Deliveries: Count { label: "first copies received" } = |run| Some(run.traffic.deliveries);

            /// The copies and the announced payments that their receiver knew already.
            Duplicates: Count { needs_readings: true, label: "duplicates received" } = |run| Some(run.traffic.duplicates);

            DuplicatesPerDelivery: Ratio { needs_readings: true } = |run| ratio(run.traffic.duplicates, run.traffic.deliveries);

            MessagesPerBlock: Ratio { needs_readings: true, label: "all messages, per block" } =
                |run| ratio(run.traffic.messages, run.facts.chain_growth());

            BytesPerBlock: Bytes { needs_readings: true } = |run| ratio(run.traffic.bytes, run.facts.chain_growth());

            /// The messages of all nodes that announce, request, carry or confirm a block, for each
            /// one that was found.
            BlockMessages: Ratio { needs_readings: true, label: "messages to spread a block" } =
                |run| ratio(run.facts.block_messages(), run.facts.blocks.created);

            // Adversaries

            /// Those that run.
            Adversaries: Count { noun: "node" } = |run| Some(run.facts.network.running_adversaries().count() as u64);

            /// The first of them.
            Attacker: Node = |run| run.facts.network.running_adversaries().next();

            /// Their share of the hash power of the running nodes.
            AdversaryPower: Share { label: "share of the hash power" } = |run| run.facts.network.adversary_power();

            /// Their share of the main chain. An audience sees it rise when they publish a branch.
            AdversaryShare: Share { label: "share of the main chain" } =
                |run| run.facts.adversary_share_of(run.facts.chains.main());

            /// Their share of the longest mined chain, even while that is secret. A run may end
            /// before they have published it.
            AdversaryShareWithSecret: Share = |run| run.facts.adversary_share();

            /// Their share of the peers of honest nodes.
            AdversaryLinks: Share { label: "honest nodes' peers" } = |run| {
                let peers: Vec<bool> = run.facts.network.adversary_peers().flatten().collect();
                let theirs = peers.iter().filter(|is_adversary| **is_adversary).count();
                ratio(theirs as u64, peers.len() as u64)
            };

            /// The honest nodes whose peers are all adversaries.
            Eclipsed: Count = |run| {
                let eclipsed = run.facts.network.adversary_peers().filter(|peers| !peers.is_empty() && !peers.contains(&false));
                Some(eclipsed.count() as u64)
            };

            /// How long after the start an honest node first banned one of them.
            FirstBan: Time = |run| run.facts.network.first_ban;

            /// The double spends that have ended.
            Attempts: Count = |run| Some(run.facts.double_spends.attempts);

            /// Those that took a payment back.
            Successes: Count = |run| Some(run.facts.double_spends.successes);

            /// Their share of the attempts.
            SuccessRate: Share { label: "success rate" } = |run| run.facts.double_spends.rate();

            // Routers

            /// The share of the nodes that can be dialed.
            Reachable: Share { label: "reachable nodes" } = |run| run.facts.traversal.as_ref()?.reachable_share();

            /// The open links that hole punching has made.
            Punched: Count { noun: "link", label: "links from hole punching" } =
                |run| Some(run.facts.traversal.as_ref()?.links());

            PunchAttempts: Count = |run| Some(run.facts.traversal.as_ref()?.attempts);

            /// The share of them that succeeded.
            PunchRate: Share = |run| run.facts.traversal.as_ref()?.success_rate();

            // The run and its nodes

            /// Since the start of the run.
            Time: Time { is_spoken: true } = |run| Some(run.story?.elapsed);

            /// Those that run.
            Nodes: Count { noun: "node" } = |run| Some(run.facts.running_tips().count() as u64);

            /// Those that have run, and no longer do.
            Down: Count { noun: "node" } = |run| Some(run.facts.network.down_count() as u64);

            /// The honest ones that have no peer.
            Alone: Count { noun: "node" } = |run| Some(run.facts.network.adversary_peers().filter(Vec::is_empty).count() as u64);

            /// The parts into which faults have split the network.
            Sides: Count = |run| Some(run.facts.network.side_count() as u64);

            /// The faults of the preset and of the user so far, and the user's commands to single
            /// nodes.
            Faults: Count { label: "faults so far" } = |run| Some(run.story?.faults as u64);

            /// The most that the processes of the run have had resident.
            Memory: Bytes = |run| (run.facts.memory > 0).then_some(run.facts.memory as f64);

            // Settings of the preset

            Regions: Count { noun: "region" } = |run| Some(run.story?.settings.regions as u64);

            Streams: Count = |run| Some(run.story?.settings.streams as u64);

            BlockSize: Count { noun: "payment" } = |run| Some(run.story?.settings.block_size.into());

            BlockTime: Time { is_spoken: true } = |run| Some(run.story?.settings.block_time).filter(|time| !time.is_zero());

            /// The highest of any link.
            Latency: Time { is_spoken: true } = |run| Some(run.story?.settings.latency);

            // The selected node. Its numbers are unknown while it is down.

            Selected: Node = |run| Some(run.selected);

            SelectedHeight: Count { label: "height of {selected}" } = |run| Some(run.selected_node()?.height);

            /// The height of its best header.
            SelectedHeaders: Count { label: "best header of {selected}" } =
                |run| run.selected_node().map(|node| node.headers.max(node.height));

            /// The blocks that it has received since it started.
            SelectedDownloads: Count { noun: "block" } = |run| Some(run.selected_node()?.received_blocks);

            /// How far it is behind the highest honest node.
            SelectedLag: Count { noun: "block" } =
                |run| Some(run.facts.public_tip()?.1.saturating_sub(run.selected_node()?.height));

            SelectedPeers: Count { noun: "peer" } = |run| Some(run.selected_node()?.peer_count());

            SelectedHonestPeers: Count { noun: "peer" } = |run| Some(run.facts.network.honest_peers(run.selected_node()?));

            /// The honest peers that it has dialed.
            SelectedHonestOutbound: Count { noun: "peer" } =
                |run| Some(run.facts.network.honest_outbound(run.selected_node()?));
        }
    };
}

pub(crate) use entries;
