//! The measures. To add one, add its entry here, and describe it in `docs/reference/stage.md`.
//!
//! An entry is `Name: Unit { options } = formula;`. Notes and claims know it by its name in snake
//! case. The unit is a variant of [`Unit`](super::Unit), and decides the type of the formula's
//! result. The options are the fields of [`Entry`](super::Entry). The formula gets a `Scope` from
//! `measure/formulas.rs`, and returns `None` for as long as there is nothing to measure. A time
//! or a rate whose cases can stay open also needs an arm in `Scope::caveat`.

/// Passes the table of all measures to the macro `$reader`, which generates code from it.
macro_rules! entries {
    ($reader:ident) => {
        $reader! {
            // Blocks

            /// The number of blocks that were mined.
            Mined: Count { noun: "block", label: "blocks found" } =
                |run| Some(run.facts.blocks.created);

            /// The number of blocks that were added to the main chain.
            Blocks: Count { noun: "block", label: "blocks on the main chain" } =
                |run| Some(run.facts.chain_growth());

            /// The expected number of blocks: the elapsed time divided by the block time.
            ExpectedBlocks: Count { noun: "block", label: "blocks expected" } = |run| {
                let story = run.story?;
                let block_time = story.settings.block_time.as_micros();
                u64::try_from(story.elapsed.as_micros().checked_div(block_time)?).ok()
            };

            /// The number of mined blocks that aren't on the main chain.
            Stale: Count { noun: "block", label: "stale blocks" } =
                |run| Some(run.facts.miners.stale_blocks());

            /// The share of the mined blocks that aren't on the main chain.
            StaleRate: Share { label: "share of stale blocks" } =
                |run| run.facts.miners.stale_rate();

            /// The greatest chain height of any running honest node.
            Height: Count { label: "height of the network" } =
                |run| Some(run.facts.public_tip()?.1);

            /// The lowest chain height of any running honest node.
            LowestHeight: Count { label: "lowest height of a node" } =
                |run| run.facts.lowest_height();

            /// The number of different branches that honest nodes follow.
            Chains: Count =
                |run| Some(run.facts.network.branch_count(&run.facts.block_history) as u64);

            /// The number of chain reorganizations, summed over all nodes.
            Reorgs: Count { noun: "reorg" } =
                |run| Some(run.facts.event_counts().get("reorg").copied().unwrap_or(0));

            /// The most blocks that an honest node has dropped at once.
            ReorgDepth: Count { noun: "block", label: "blocks in the deepest reorg" } =
                |run| Some(run.facts.reorg_depth);

            /// The share of the main chain that the measured nodes have mined.
            MainChainShare: Share = |run| run.main_chain_share();

            /// The difficulty of the last block in the first stream, in expected tries.
            Difficulty: Count { label: "expected tries per block" } =
                |run| run.facts.chains.difficulty;

            // Propagation

            /// The median time that a block takes to reach half of the nodes.
            BlockP50: Time = |run| Some(run.facts.blocks.median(50)?.value);

            /// The median time that a block takes to reach 95% of the nodes.
            BlockP95: Time { label: "a block reaches 95% in" } =
                |run| Some(run.facts.blocks.median(95)?.value);

            /// The median time that a block takes to reach all nodes.
            Propagation: Time { label: "a block reaches all nodes in" } =
                |run| Some(run.facts.blocks.median(100)?.value);

            /// The median number of hops that a block takes to reach all nodes.
            Hops: Count { noun: "hop" } = |run| Some(run.facts.blocks.median_hops()?.value.into());

            /// The median time that a payment takes to reach half of the nodes.
            PaymentP50: Time = |run| Some(run.facts.transactions.median(50)?.value);

            /// The median time that a payment takes to reach 95% of the nodes.
            PaymentP95: Time { label: "a payment reaches 95% in" } =
                |run| Some(run.facts.transactions.median(95)?.value);

            /// The median time that a payment takes to reach all nodes.
            PaymentPropagation: Time = |run| Some(run.facts.transactions.median(100)?.value);

            // Payments

            /// The number of payments that were submitted to honest nodes.
            Payments: Count { noun: "payment" } = |run| Some(run.facts.transactions.created);

            /// The number of pending payments, which wait for a block. During a partition, that
            /// includes payments that only the side with fewer confirmed payments has mined.
            Waiting: Count { noun: "payment", label: "pending payments", needs_readings: true } =
                |run| Some(run.facts.waiting_payments());

            /// The median wait for a block, for fees in the top quarter of the preset's fee range.
            HighFeeWait: Time = |run| Some(run.facts.fee_waits.of_high_fees()?.value);

            /// The median wait for a block, for fees in the lowest quarter of the fee range.
            LowFeeWait: Time = |run| Some(run.facts.fee_waits.of_low_fees()?.value);

            // Traffic of the measured nodes

            /// The number of messages that the measured nodes have sent.
            Messages: Count {
                noun: "message",
                label: "messages sent in total",
                needs_readings: true
            } = |run| Some(run.traffic.messages);

            /// The total size of the messages that the measured nodes have sent.
            Bytes: Bytes { label: "bytes sent in total", needs_readings: true } =
                |run| Some(run.traffic.bytes as f64);

            /// The rate at which the nodes have sent bytes between the last two readings of their
            /// counters.
            ByteRate: ByteRate { label: "traffic of all nodes", needs_readings: true } =
                |run| run.story?.byte_rate;

            /// The number of received blocks and payments that were new to their receiver.
            Deliveries: Count { label: "first copies received" } =
                |run| Some(run.traffic.deliveries);

            /// The number of received copies and announced payments that their receiver already
            /// knew.
            Duplicates: Count { needs_readings: true, label: "duplicates received" } =
                |run| Some(run.traffic.duplicates);

            /// The number of duplicates for each block or payment that was new to its receiver.
            DuplicatesPerDelivery: Ratio { needs_readings: true } =
                |run| ratio(run.traffic.duplicates, run.traffic.deliveries);

            /// The number of messages of any kind that were sent for each block of the main chain.
            MessagesPerBlock: Ratio { needs_readings: true, label: "all messages, per block" } =
                |run| ratio(run.traffic.messages, run.facts.chain_growth());

            /// The number of bytes that were sent for each block of the main chain.
            BytesPerBlock: Bytes { needs_readings: true } =
                |run| ratio(run.traffic.bytes, run.facts.chain_growth());

            /// The number of messages per mined block that announce, request, carry or confirm a
            /// block, summed over all nodes.
            BlockMessages: Ratio { needs_readings: true, label: "messages to spread a block" } =
                |run| ratio(run.facts.block_messages(), run.facts.blocks.created);

            // Adversaries

            /// The number of running adversaries.
            Adversaries: Count { noun: "node" } =
                |run| Some(run.facts.network.running_adversaries(run.adversaries).count() as u64);

            /// The first of the running adversaries.
            Attacker: Node = |run| run.facts.network.running_adversaries(run.adversaries).next();

            /// The adversaries' share of the hash power of the running nodes.
            AdversaryPower: Share { label: "share of the hash power" } =
                |run| run.facts.network.adversary_power(run.adversaries);

            /// The share of the main chain that adversaries mined. It rises when they publish a
            /// secret branch.
            AdversaryShare: Share { label: "share of the main chain" } =
                |run| run.facts.adversary_share_of(run.facts.chains.main(), run.adversaries);

            /// The adversaries' share of the longest mined chain, even while that chain is secret.
            /// A run may end before they have published it.
            AdversaryShareWithSecret: Share = |run| {
                run.facts.adversary_share_of(run.facts.chains.longest_mined(), run.adversaries)
            };

            /// The share of honest nodes' peers that are adversaries.
            AdversaryLinks: Share { label: "honest nodes' peers" } = |run| {
                let all = run.facts.network.adversary_peers(run.adversaries);
                let peers: Vec<bool> = all.flatten().collect();
                let theirs = peers.iter().filter(|is_adversary| **is_adversary).count();
                ratio(theirs as u64, peers.len() as u64)
            };

            /// The number of honest nodes whose peers are all adversaries.
            Eclipsed: Count = |run| {
                let all = run.facts.network.adversary_peers(run.adversaries);
                let eclipsed = all.filter(|peers| !peers.is_empty() && !peers.contains(&false));
                Some(eclipsed.count() as u64)
            };

            /// The time from the start of the run until an honest node first banned an adversary.
            FirstBan: Time = |run| run.facts.network.first_ban(run.adversaries);

            /// The number of double-spend attempts that have ended.
            Attempts: Count = |run| Some(run.facts.double_spends.attempts);

            /// The number of double-spend attempts that reversed a payment.
            Successes: Count = |run| Some(run.facts.double_spends.successes);

            /// The share of the double-spend attempts that succeeded. It's unknown while open races
            /// could change it much.
            SuccessRate: Share { label: "success rate" } =
                |run| run.facts.double_spends.rate(run.facts.now);

            // Routers

            /// The share of the nodes that can be dialed.
            Reachable: Share { label: "reachable nodes" } =
                |run| run.facts.traversal.as_ref()?.reachable_share();

            /// The number of open links that hole punching has made.
            Punched: Count { noun: "link", label: "links from hole punching" } =
                |run| Some(run.facts.traversal.as_ref()?.links());

            /// The number of attempts at hole punching.
            PunchAttempts: Count = |run| Some(run.facts.traversal.as_ref()?.attempts);

            /// The share of the hole-punching attempts that succeeded.
            PunchRate: Share = |run| run.facts.traversal.as_ref()?.success_rate(run.facts.now);

            // The run and its nodes

            /// The time since the start of the run.
            Time: Time { is_spoken: true } = |run| Some(run.story?.elapsed);

            /// The number of running nodes.
            Nodes: Count { noun: "node" } = |run| Some(run.facts.running_tips().count() as u64);

            /// The number of nodes that have run but are down now.
            Down: Count { noun: "node" } = |run| Some(run.facts.network.down_count() as u64);

            /// The number of honest nodes that have no peer.
            Alone: Count { noun: "node" } = |run| {
                let all = run.facts.network.adversary_peers(run.adversaries);
                Some(all.filter(Vec::is_empty).count() as u64)
            };

            /// The number of partitions into which faults have split the network.
            Sides: Count = |run| Some(run.facts.network.partition_count() as u64);

            /// The number of faults so far, from the preset and from the user, including the user's
            /// commands to single nodes.
            Faults: Count { label: "faults so far" } = |run| Some(run.story?.faults as u64);

            /// The peak resident memory of the run's processes.
            Memory: Bytes = |run| (run.facts.memory > 0).then_some(run.facts.memory as f64);

            // Settings of the preset

            Regions: Count { noun: "region" } = |run| Some(run.story?.settings.regions as u64);

            Streams: Count = |run| Some(run.story?.settings.streams as u64);

            BlockSize: Count { noun: "payment" } =
                |run| Some(run.story?.settings.block_size.into());

            BlockTime: Time { is_spoken: true } =
                |run| Some(run.story?.settings.block_time).filter(|time| !time.is_zero());

            /// The highest latency of any link.
            Latency: Time { is_spoken: true } = |run| Some(run.story?.settings.latency);

            // The selected node. Its numbers are unknown while it is down.

            Selected: Node = |run| Some(run.selected);

            SelectedHeight: Count { label: "height of {selected}" } =
                |run| Some(run.selected_node()?.height);

            /// The height of the selected node's best header.
            SelectedHeaders: Count { label: "best header of {selected}" } =
                |run| run.selected_node().map(|node| node.headers.max(node.height));

            /// The number of blocks that the selected node has received since it started.
            SelectedDownloads: Count { noun: "block" } =
                |run| Some(run.selected_node()?.received_blocks);

            /// The number of blocks by which the selected node is behind the highest honest node.
            SelectedLag: Count { noun: "block" } =
                |run| Some(run.facts.public_tip()?.1.saturating_sub(run.selected_node()?.height));

            SelectedPeers: Count { noun: "peer" } = |run| Some(run.selected_node()?.peer_count());

            SelectedHonestPeers: Count { noun: "peer" } =
                |run| Some(run.facts.network.honest_peers(run.selected_node()?));

            /// The number of honest peers that the selected node has dialed.
            SelectedHonestOutbound: Count { noun: "peer" } =
                |run| Some(run.facts.network.honest_outbound(run.selected_node()?));
        }
    };
}

pub(crate) use entries;
