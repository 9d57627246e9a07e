//! The figures. To add one, add its entry here, and update the manual's table with `UPDATE_DOCS=1
//! cargo test -p rumormill-scenario`.
//!
//! An entry is `Name: Unit { options } = formula;`, in the block of its [`Topic`](super::Topic).
//! The first paragraph of its comment is its meaning in the manual. The unit is a variant of
//! [`Unit`](super::Unit), and the options are the fields of [`Entry`](super::Entry), of which only
//! the title is required.
//!
//! The formula gets a `Scope` from `measure/formulas.rs`, and returns `None` for as long as there
//! is nothing to measure. Its result has the type of its unit's [`Value`](super::Value), or is an
//! `Estimate` or a `Rate` if some of its cases can stay open.

/// Passes the table of all figures to the macro `$reader`, which generates code from it.
macro_rules! entries {
    ($reader:ident) => { $reader! {
        BlockPropagation {
            /// All blocks that were mined.
            Mined: Count {
                title: "Blocks found", noun: "block", field: "blocks.count",
                label: "blocks found", phrase: "the number of blocks found", row: "blocks",
            } = |run| Some(run.facts.blocks.created);

            /// The blocks that reached 95% of the nodes.
            BlocksArrived: Count {
                title: "Blocks that reached 95% of the nodes", noun: "block",
                field: "blocks.arrived",
            } = |run| Some(run.facts.blocks.reached_95_percent());

            /// The blocks behind the time to 95%, including overdue ones.
            BlocksTimed: Count {
                title: "Blocks with a measured time", noun: "block", field: "blocks.timed",
            } = |run| Some(run.facts.blocks.waits(95).cases().total());

            /// A block's median time to reach 50% of the nodes.
            BlockP50: Time {
                title: "Block propagation, p50", cases: Completed(BlocksP50Share),
                field: "blocks.p50_us", expected_as: "block-propagation-p50",
                sentence: "a block reaches 50% of the nodes within {bounds}",
                row: "reached 50% of nodes", under: Some(Mined),
            } = |run| run.facts.blocks.median(50);

            /// A block's median time to reach 95% of the nodes.
            BlockP95: Time {
                title: "Block propagation, p95", cases: Completed(BlocksP95Share),
                field: "blocks.p95_us", label: "a block reaches 95% in",
                phrase: "a block's time to 95% of the nodes",
                expected_as: "block-propagation-p95",
                sentence: "a block reaches 95% of the nodes within {bounds}",
                row: "reached 95% of nodes", under: Some(Mined),
            } = |run| run.facts.blocks.median(95);

            /// A block's median time to reach all nodes.
            Propagation: Time {
                title: "Block propagation, all nodes", cases: Completed(BlocksAllShare),
                field: "blocks.all_us", label: "a block reaches all nodes in",
                phrase: "the time that a block takes to spread", row: "reached all nodes",
                under: Some(Mined),
            } = |run| run.facts.blocks.median(100);

            /// The longest time that a block took to reach 95% of the nodes.
            BlocksWorst: Time {
                title: "Block propagation, worst p95", cases: Completed(BlocksP95Share),
                field: "blocks.worst_us",
            } = |run| run.facts.blocks.waits(95).max();

            /// A block's median number of hops to its farthest node.
            Hops: Count {
                title: "Block propagation, hops", noun: "hop", cases: Completed(BlocksAllShare),
                field: "blocks.hops", phrase: "the number of hops",
            } = |run| run.facts.blocks.median_hops();

            /// The blocks that are overdue at 95% of the nodes.
            BlocksOverdue: Count {
                title: "Blocks that are overdue", noun: "block", field: "blocks.overdue",
            } = |run| Some(run.facts.blocks.waits(95).cases().open);

            /// The share of the timed blocks that reached 50% of the nodes.
            BlocksP50Share: Share {
                title: "Blocks that reached 50% of the nodes, as a share",
                field: "blocks.p50_share",
            } = |run| run.facts.blocks.waits(50).cases().share();

            /// The share of the timed blocks that reached 95% of the nodes.
            BlocksP95Share: Share {
                title: "Blocks that reached 95% of the nodes, as a share",
                field: "blocks.p95_share",
                phrase: "the share of blocks that reached 95% of the nodes",
            } = |run| run.facts.blocks.waits(95).cases().share();

            /// The share of the timed blocks that reached all nodes.
            BlocksAllShare: Share {
                title: "Blocks that reached all nodes, as a share", field: "blocks.all_share",
            } = |run| run.facts.blocks.waits(100).cases().share();
        }

        BlockArrivals {
            /// The mean time from a block's miner to another node.
            ArrivalMean: Time { title: "Block arrival, mean" } =
                |run| run.facts.blocks.arrivals().first()?.mean();

            /// The time within which 10% of all arrivals of blocks took place.
            ArrivalP10: Time { title: "Block arrival, p10" } =
                |run| run.facts.blocks.arrivals().first()?.percentile(10);

            /// The time within which 50% of all arrivals of blocks took place.
            ArrivalP50: Time { title: "Block arrival, p50" } =
                |run| run.facts.blocks.arrivals().first()?.percentile(50);

            /// The time within which 90% of all arrivals of blocks took place.
            ArrivalP90: Time { title: "Block arrival, p90" } =
                |run| run.facts.blocks.arrivals().first()?.percentile(90);

            /// The time within which 99% of all arrivals of blocks took place.
            ArrivalP99: Time { title: "Block arrival, p99" } =
                |run| run.facts.blocks.arrivals().first()?.percentile(99);

            /// The longest time from a block's miner to another node.
            ArrivalMax: Time { title: "Block arrival, longest" } =
                |run| run.facts.blocks.arrivals().first()?.max();
        }

        PaymentPropagation {
            /// The payments that were submitted to honest nodes.
            Payments: Count {
                title: "Transactions", noun: "payment", field: "transactions.count",
                row: "transactions",
            } = |run| Some(run.facts.transactions.created);

            /// The payments that reached 95% of the nodes.
            TransactionsArrived: Count {
                title: "Transactions relayed to 95% of the nodes", noun: "payment",
                field: "transactions.arrived",
            } = |run| Some(run.facts.transactions.reached_95_percent());

            /// The payments behind the time to 95%, including overdue ones.
            TransactionsTimed: Count {
                title: "Transactions with a measured time", noun: "payment",
                field: "transactions.timed",
            } = |run| Some(run.facts.transactions.waits(95).cases().total());

            /// A payment's median time to reach 50% of the nodes.
            PaymentP50: Time {
                title: "Transaction propagation, p50", cases: Completed(TransactionsP50Share),
                field: "transactions.p50_us", expected_as: "transaction-propagation-p50",
                sentence: "a transaction reaches 50% of the nodes within {bounds}",
                row: "reached 50% of nodes", under: Some(Payments),
            } = |run| run.facts.transactions.median(50);

            /// A payment's median time to reach 95% of the nodes.
            PaymentP95: Time {
                title: "Transaction propagation, p95", cases: Completed(TransactionsP95Share),
                field: "transactions.p95_us", label: "a payment reaches 95% in",
                phrase: "a payment's time to 95% of the nodes",
                expected_as: "transaction-propagation-p95",
                sentence: "a transaction reaches 95% of the nodes within {bounds}",
                row: "reached 95% of nodes", under: Some(Payments),
            } = |run| run.facts.transactions.median(95);

            /// A payment's median time to reach all nodes.
            PaymentPropagation: Time {
                title: "Transaction propagation, all nodes",
                cases: Completed(TransactionsAllShare), field: "transactions.all_us",
                phrase: "the time that a payment takes to spread", row: "reached all nodes",
                under: Some(Payments),
            } = |run| run.facts.transactions.median(100);

            /// The longest time that a payment took to reach 95% of the nodes.
            TransactionsWorst: Time {
                title: "Transaction propagation, worst p95",
                cases: Completed(TransactionsP95Share), field: "transactions.worst_us",
            } = |run| run.facts.transactions.waits(95).max();

            /// A payment's median number of hops to its farthest node.
            TransactionsHops: Count {
                title: "Transaction propagation, hops", noun: "hop",
                cases: Completed(TransactionsAllShare), field: "transactions.hops",
            } = |run| run.facts.transactions.median_hops();

            /// The payments that are overdue at 95% of the nodes.
            TransactionsOverdue: Count {
                title: "Transactions that are overdue", noun: "payment",
                field: "transactions.overdue",
            } = |run| Some(run.facts.transactions.waits(95).cases().open);

            /// The share of the timed payments that reached 50% of the nodes.
            TransactionsP50Share: Share {
                title: "Transactions that reached 50% of the nodes, as a share",
                field: "transactions.p50_share",
            } = |run| run.facts.transactions.waits(50).cases().share();

            /// The share of the timed payments that reached 95% of the nodes.
            TransactionsP95Share: Share {
                title: "Transactions that reached 95% of the nodes, as a share",
                field: "transactions.p95_share",
            } = |run| run.facts.transactions.waits(95).cases().share();

            /// The share of the timed payments that reached all nodes.
            TransactionsAllShare: Share {
                title: "Transactions that reached all nodes, as a share",
                field: "transactions.all_share",
            } = |run| run.facts.transactions.waits(100).cases().share();
        }

        MessagePropagation {
            /// The messages and rumors that honest nodes have published.
            PublishedCount: Count {
                title: "Published messages", noun: "message", field: "published.count",
                row: "published messages",
            } = |run| Some(run.facts.published.created);

            /// The messages that reached 95% of the nodes.
            PublishedArrived: Count {
                title: "Published messages that reached 95% of the nodes", noun: "message",
                field: "published.arrived",
            } = |run| Some(run.facts.published.reached_95_percent());

            /// The messages behind the time to 95%, including overdue ones.
            PublishedTimed: Count {
                title: "Published messages with a measured time", noun: "message",
                field: "published.timed",
            } = |run| Some(run.facts.published.waits(95).cases().total());

            /// A message's median time to reach 50% of the nodes.
            PublishedP50: Time {
                title: "Published message propagation, p50",
                cases: Completed(PublishedP50Share), field: "published.p50_us",
                row: "reached 50% of nodes", under: Some(PublishedCount),
            } = |run| run.facts.published.median(50);

            /// A message's median time to reach 95% of the nodes.
            PublishedP95: Time {
                title: "Published message propagation, p95",
                cases: Completed(PublishedP95Share), field: "published.p95_us",
                phrase: "a message's time to 95% of the nodes", row: "reached 95% of nodes",
                under: Some(PublishedCount),
            } = |run| run.facts.published.median(95);

            /// A message's median time to reach all nodes.
            PublishedAll: Time {
                title: "Published message propagation, all nodes",
                cases: Completed(PublishedAllShare), field: "published.all_us",
                row: "reached all nodes", under: Some(PublishedCount),
            } = |run| run.facts.published.median(100);

            /// The longest time that a message took to reach 95% of the nodes.
            PublishedWorst: Time {
                title: "Published message propagation, worst p95",
                cases: Completed(PublishedP95Share), field: "published.worst_us",
            } = |run| run.facts.published.waits(95).max();

            /// A message's median number of hops to its farthest node.
            PublishedHops: Count {
                title: "Published message propagation, hops", noun: "hop",
                cases: Completed(PublishedAllShare), field: "published.hops", row: "hops",
                under: Some(PublishedCount),
            } = |run| run.facts.published.median_hops();

            /// The messages that are overdue at 95% of the nodes.
            PublishedOverdue: Count {
                title: "Published messages that are overdue", noun: "message",
                field: "published.overdue",
            } = |run| Some(run.facts.published.waits(95).cases().open);

            /// The share of the timed messages that reached 50% of the nodes.
            PublishedP50Share: Share {
                title: "Published messages that reached 50% of the nodes, as a share",
                field: "published.p50_share",
            } = |run| run.facts.published.waits(50).cases().share();

            /// The share of the timed messages that reached 95% of the nodes.
            PublishedP95Share: Share {
                title: "Published messages that reached 95% of the nodes, as a share",
                field: "published.p95_share",
            } = |run| run.facts.published.waits(95).cases().share();

            /// The share of the timed messages that reached all nodes.
            PublishedAllShare: Share {
                title: "Published messages that reached all nodes, as a share",
                field: "published.all_share",
            } = |run| run.facts.published.waits(100).cases().share();
        }

        Chain {
            /// The blocks that were added to the main chain.
            Blocks: Count {
                title: "Chain growth", noun: "block", field: "chain_growth",
                label: "blocks on the main chain",
                sentence: "blocks added to the main chain: {bounds}", row: "on the main chain",
                under: Some(Mined),
            } = |run| Some(run.facts.chain_growth());

            /// The mined blocks that aren't on the main chain.
            Stale: Count {
                title: "Stale blocks", noun: "block", field: "stale", label: "stale blocks",
                phrase: "the number of stale blocks", row: "stale", under: Some(Mined),
            } = |run| Some(run.facts.miners.stale_blocks());

            /// The share of the mined blocks that aren't on the main chain.
            StaleRate: Share {
                title: "Stale rate", field: "stale_rate", label: "share of stale blocks",
                phrase: "the stale rate",
                sentence: "{bounds} of all blocks are not on the main chain", row: "stale rate",
                under: Some(Mined),
            } = |run| run.facts.miners.stale_rate();

            /// The most blocks that an honest node has dropped at once.
            ReorgDepth: Count {
                title: "Deepest reorg", noun: "block", field: "reorg_depth", covers: Selection,
                label: "blocks in the deepest reorg", phrase: "the depth of the deepest reorg",
                sentence: "the deepest reorg on {nodes} is {bounds}", row: "deepest, in blocks",
                under: Some(Reorgs),
            } = |run| Some(run.facts.reorg_depth);

            /// The reorgs of all nodes together.
            Reorgs: Count {
                title: "Reorgs", noun: "reorg", covers: NetworkOrSelection,
                row: "reorgs (all nodes)",
            } = |run| Some(run.facts.events.of_kind("reorg"));

            /// The greatest height of a running honest node.
            Height: Count {
                title: "Greatest height", period: Now, label: "height of the network",
                phrase: "the height of the chain", expected_as: "greatest-height",
            } = |run| Some(run.facts.public_tip()?.1);

            /// The lowest height of a running honest node.
            LowestHeight: Count {
                title: "Lowest height", field: "lowest_height", period: Now,
                label: "lowest height of a node", row: "lowest height of a node",
            } = |run| run.facts.lowest_height();

            /// The branches that honest nodes follow.
            Chains: Count { title: "Branches", period: Now, phrase: "the number of branches" } =
                |run| Some(run.facts.network.branch_count(&run.facts.block_history) as u64);

            /// The expected hashes for the last block of the first stream.
            Difficulty: Count {
                title: "Difficulty", period: Now, label: "expected tries per block",
                phrase: "the difficulty",
            } = |run| run.facts.chains.difficulty;

            /// The share of the main chain that honest nodes mined.
            MainChainShare: Share {
                title: "Share of the main chain", covers: Selection,
                sentence: "the share of the main chain mined by {nodes} is {bounds}",
            } = |run| run.main_chain_share();

            /// The rewards and fees that honest nodes earned on the main chain.
            Revenue: Coins { title: "Revenue", covers: Selection } = |run| Some(run.revenue());

            /// The share of the main chain that adversaries mined.
            ///
            /// It rises when they publish a secret branch.
            AdversaryShare: Share {
                title: "Adversaries' share of the main chain", label: "share of the main chain",
                phrase: "the adversary's share of the chain",
            } = |run| run.facts.adversary_share_of(run.facts.chains.main(), run.adversaries);

            /// The adversaries' share of the longest mined chain, even if it's still secret.
            ///
            /// A run may end before they have published it.
            AdversaryShareWithSecret: Share {
                title: "Share of adversaries", field: "adversary_share",
                phrase: "the adversaries' share of the chain", row: "mined by adversaries",
                under: Some(Blocks),
            } = |run| {
                run.facts.adversary_share_of(run.facts.chains.longest_mined(), run.adversaries)
            };
        }

        Payments {
            /// The payments that the preset's traffic was due to make.
            TransfersPlanned: Count {
                title: "Transfers planned", noun: "payment", field: "transfers_planned",
            } = |run| Some(run.facts.planned_transfers.count);

            /// The payments that nodes accepted, including those of adversaries.
            TransfersSubmitted: Count {
                title: "Transfers submitted", noun: "payment", field: "transfers_submitted",
            } = |run| Some(run.facts.measured_transfers().0);

            /// The payments that reached the main chain.
            ///
            /// It's capped at those submitted, since blocks may also confirm payments from the
            /// warm-up or from guests.
            TransfersOnChain: Count {
                title: "Transfers on chain", noun: "payment", field: "transfers_on_chain",
                row: "payments on the main chain",
            } = |run| Some(run.facts.measured_transfers().1);

            /// The payments that wait for a block.
            ///
            /// During a partition, that includes payments that only the side with fewer
            /// confirmed payments has mined.
            Waiting: Count {
                title: "Pending payments", noun: "payment", period: Now, needs_readings: true,
                label: "pending payments", phrase: "the number of pending payments",
            } = |run| Some(run.facts.waiting_payments());
        }

        Traffic {
            /// The messages that the nodes have sent.
            Messages: Count {
                title: "Messages sent", noun: "message", field: "messages_sent",
                covers: NetworkOrSelection, needs_readings: true,
                label: "messages sent in total", row: "messages sent",
            } = |run| Some(run.traffic.messages);

            /// The bytes that the nodes have sent.
            Bytes: Bytes {
                title: "Bytes sent", field: "bytes_sent", covers: NetworkOrSelection,
                needs_readings: true, label: "bytes sent in total", phrase: "the traffic",
                row: "bytes sent",
            } = |run| Some(run.traffic.bytes as f64);

            /// The received copies and announced payments that their receiver already knew.
            Duplicates: Count {
                title: "Duplicates", field: "duplicates", covers: NetworkOrSelection,
                needs_readings: true, label: "duplicates received", row: "duplicates",
            } = |run| Some(run.traffic.duplicates);

            /// The received blocks and payments that were new to their receiver.
            Deliveries: Count {
                title: "Deliveries", field: "deliveries", covers: NetworkOrSelection,
                label: "first copies received", row: "deliveries",
            } = |run| Some(run.traffic.deliveries);

            /// The duplicates for each delivery.
            DuplicatesPerDelivery: Ratio {
                title: "Duplicates per delivery", covers: Selection, needs_readings: true,
                sentence: "duplicates per delivery to {nodes}: {bounds}",
            } = |run| ratio(run.traffic.duplicates, run.traffic.deliveries);

            /// The messages of any kind that were sent for each block of the main chain.
            MessagesPerBlock: Ratio {
                title: "Messages per block", covers: Selection, needs_readings: true,
                label: "all messages, per block",
                sentence: "messages sent by {nodes} per block: {bounds}",
            } = |run| ratio(run.traffic.messages, run.facts.chain_growth());

            /// The bytes that were sent for each block of the main chain.
            BytesPerBlock: Bytes {
                title: "Bytes per block", covers: Selection, needs_readings: true,
                sentence: "bytes sent by {nodes} per block: {bounds}",
            } = |run| ratio(run.traffic.bytes, run.facts.chain_growth());

            /// The messages per mined block that announce, request, carry or confirm it.
            BlockMessages: Ratio {
                title: "Messages to spread a block", needs_readings: true,
                label: "messages to spread a block",
            } = |run| ratio(run.facts.block_messages(), run.facts.blocks.created);

            /// The bytes that all nodes sent per second, between their last two readings.
            ByteRate: ByteRate {
                title: "Traffic per second", period: Now, needs_readings: true,
                label: "traffic of all nodes", phrase: "the traffic",
            } = |run| run.facts.byte_rate.latest;
        }

        Run {
            /// The peak resident memory of the run's processes.
            Memory: Bytes {
                title: "Peak memory", field: "memory_bytes", period: Now,
                sentence: "the process uses {bounds} of memory",
            } = |run| (run.facts.memory > 0).then_some(run.facts.memory as f64);

            /// The elapsed time.
            Time: Time { title: "Elapsed time", period: SinceStart, is_spoken: true } =
                |run| Some(run.elapsed());

            /// The elapsed time divided by the block time.
            ExpectedBlocks: Count {
                title: "Expected blocks", noun: "block", period: SinceStart,
                label: "blocks expected",
            } = |run| {
                let block_time = run.facts.settings.block_time.as_micros();
                u64::try_from(run.elapsed().as_micros().checked_div(block_time)?).ok()
            };

            /// The faults so far, including your own faults and commands to nodes.
            Faults: Count {
                title: "Faults", period: SinceStart, label: "faults so far",
                phrase: "the number of faults and commands",
            } = |run| Some(run.facts.fault_count);

            /// The nodes that run, including paused ones and adversaries.
            Nodes: Count {
                title: "Nodes", noun: "node", period: Now,
                phrase: "the number of running nodes",
            } = |run| Some(run.facts.running_tips().count() as u64);

            /// The honest nodes that run and answer, so not paused ones.
            Running: Count {
                title: "Running nodes", noun: "node", period: Now, covers: Selection,
            } = |run| Some(run.answering_nodes());

            /// The nodes that have run but are down now.
            Down: Count {
                title: "Stopped nodes", noun: "node", period: Now,
                phrase: "the number of stopped nodes",
            } = |run| Some(run.facts.network.down_count() as u64);

            /// The partitions into which faults have split the network.
            Sides: Count {
                title: "Partitions", period: Now, phrase: "the number of separate parts",
            } = |run| Some(run.facts.network.partition_count() as u64);
        }

        DoubleSpends {
            /// The double spends whose attacker has published its branch or given up.
            Attempts: Count {
                title: "Finished double spends", phrase: "the number of attempts",
            } = |run| Some(run.facts.double_spends.attempts);

            /// The double spends that are decided, so not those on their way to the victim.
            DoubleSpendAttempts: Count {
                title: "Double-spend attempts", field: "double_spend.attempts",
                row: "double-spend attempts",
            } = |run| Some(run.facts.double_spends.cases(run.facts.now).completed);

            /// The double spends that reversed a confirmed payment.
            Successes: Count {
                title: "Double-spend successes", field: "double_spend.successes",
                phrase: "the number of successful attempts", expected_as: "double-spends",
                sentence: "successful double spends: {bounds}", row: "successful",
                under: Some(DoubleSpendAttempts),
            } = |run| Some(run.facts.double_spends.successes);

            /// The share of the double spends that succeeded.
            ///
            /// It's unknown while open races could change it much.
            SuccessRate: Share {
                title: "Successful double spends", field: "double_spend.rate",
                cases: Rate {
                    successes: Successes, decided: DoubleSpendAttempts, open: DoubleSpendOpen
                },
                label: "success rate", phrase: "the success rate of double spends",
                row: "success rate", under: Some(DoubleSpendAttempts),
            } = |run| Some(run.facts.double_spends.success_rate(run.facts.now));

            /// The double spends that are still undecided.
            DoubleSpendOpen: Count { title: "Open double spends", field: "double_spend.open" } =
                |run| Some(run.facts.double_spends.cases(run.facts.now).open);
        }

        FeeWaits {
            /// The median wait for a block, in the top quarter of the fee range.
            ///
            /// It needs a `min_fee` or `max_fee` that isn't the default.
            HighFeeWait: Time {
                title: "Wait with a high fee", field: "wait.high_fee_us",
                cases: Completed(WaitHighFeeShare), phrase: "the wait with a high fee",
                sentence: "payments with high fees wait {bounds}",
                row: "waited with a high fee", under: Some(Payments),
            } = |run| run.facts.fee_waits.of_high_fees();

            /// The median wait for a block, in the bottom quarter of the fee range.
            ///
            /// It needs a `min_fee` or `max_fee` that isn't the default.
            LowFeeWait: Time {
                title: "Wait with a low fee", field: "wait.low_fee_us",
                cases: Completed(WaitLowFeeShare), phrase: "the wait with a low fee",
                sentence: "payments with low fees wait {bounds}", row: "waited with a low fee",
                under: Some(Payments),
            } = |run| run.facts.fee_waits.of_low_fees();

            /// The share of the payments behind `high_fee_wait` that were confirmed.
            WaitHighFeeShare: Share {
                title: "Confirmed payments with a high fee", field: "wait.high_fee_share",
                phrase: "the share of payments with a high fee that were confirmed",
            } = |run| run.facts.fee_waits.of_high_fees()?.cases.share();

            /// The share of the payments behind `low_fee_wait` that were confirmed.
            WaitLowFeeShare: Share {
                title: "Confirmed payments with a low fee", field: "wait.low_fee_share",
                phrase: "the share of payments with a low fee that were confirmed",
            } = |run| run.facts.fee_waits.of_low_fees()?.cases.share();
        }

        Routers {
            /// The share of the nodes that can be dialed, in a run with routers.
            Reachable: Share {
                title: "Reachable nodes", field: "nat.reachable_share", period: Now,
                label: "reachable nodes", phrase: "the share of reachable nodes",
                row: "reachable nodes",
            } = |run| run.facts.traversal.as_ref()?.reachable_share();

            /// The attempts at hole punching that have ended.
            PunchAttempts: Count {
                title: "Attempts at hole punching", field: "nat.punch_attempts",
                row: "attempts at hole punching",
            } = |run| Some(run.facts.traversal.as_ref()?.attempts);

            /// The attempts at hole punching that succeeded.
            NatPunchSuccesses: Count {
                title: "Hole-punching successes", field: "nat.punch_successes",
            } = |run| Some(run.facts.traversal.as_ref()?.successes);

            /// The share of the attempts at hole punching that succeeded.
            PunchRate: Share {
                title: "Successful hole punching", field: "nat.punch_rate",
                cases: Rate {
                    successes: NatPunchSuccesses, decided: PunchAttempts, open: NatPunchOpen
                },
                phrase: "the success rate of hole punching", row: "success rate",
                under: Some(PunchAttempts),
            } = |run| Some(run.facts.traversal.as_ref()?.success_rate(run.facts.now));

            /// An estimate of the attempts at hole punching that are still under way.
            NatPunchOpen: Count {
                title: "Open attempts at hole punching", field: "nat.punch_open",
            } = |run| Some(run.facts.traversal.as_ref()?.punches(run.facts.now).open);

            /// The open links that hole punching has made.
            Punched: Count {
                title: "Links from hole punching", noun: "link", period: Now,
                label: "links from hole punching",
                phrase: "the number of links from hole punching",
            } = |run| Some(run.facts.traversal.as_ref()?.links());
        }

        Adversaries {
            /// The running adversaries.
            Adversaries: Count {
                title: "Adversaries", noun: "node", period: Now,
                phrase: "the number of adversaries",
            } =
                |run| Some(run.facts.network.running_adversaries(run.adversaries).count() as u64);

            /// The name of the first running adversary.
            Attacker: Node { title: "Attacker", period: Now } =
                |run| run.facts.network.running_adversaries(run.adversaries).next();

            /// The adversaries' share of the hash power.
            AdversaryPower: Share {
                title: "Adversaries' share of the hash power", period: Now,
                label: "share of the hash power",
                phrase: "the adversary's share of the hash power",
            } = |run| run.facts.network.adversary_power(run.adversaries);

            /// The time until an honest node first banned an adversary.
            FirstBan: Time {
                title: "Time to the first ban", field: "bans.first_us", period: SinceStart,
                cases: Completed(BansFirstShare),
                phrase: "the time to the first ban of an adversary",
                row: "first ban of an adversary",
            } = |run| run.first_ban();

            /// 100% once an adversary was banned, and 0% before.
            ///
            /// Its mean over several runs is the share of them that `first_ban` covers.
            BansFirstShare: Share {
                title: "Runs with a ban", field: "bans.first_share", period: SinceStart,
                phrase: "the share of runs in which an adversary was banned",
            } = |run| {
                let has_adversaries = run.facts.network.conduct.has_adversaries();
                has_adversaries.then(|| f64::from(run.first_ban().is_some()))
            };
        }

        Peers {
            /// The share of honest nodes' peers that are adversaries.
            AdversaryLinks: Share {
                title: "Adversaries' share of the peers", period: Now,
                label: "honest nodes' peers",
            } = |run| {
                let all = run.facts.network.adversary_peers(run.adversaries);
                let peers: Vec<bool> = all.flatten().collect();
                let theirs = peers.iter().filter(|is_adversary| **is_adversary).count();
                ratio(theirs as u64, peers.len() as u64)
            };

            /// The honest nodes whose peers are all adversaries.
            Eclipsed: Count { title: "Eclipsed nodes", period: Now } = |run| {
                let all = run.facts.network.adversary_peers(run.adversaries);
                let eclipsed = all.filter(|peers| !peers.is_empty() && !peers.contains(&false));
                Some(eclipsed.count() as u64)
            };

            /// The honest nodes that have no peer.
            Alone: Count {
                title: "Nodes without a peer", noun: "node", period: Now,
                phrase: "the number of nodes without a peer",
            } = |run| {
                let all = run.facts.network.adversary_peers(run.adversaries);
                Some(all.filter(Vec::is_empty).count() as u64)
            };
        }

        Protocols {
            /// The messages that protocols have sent, including receipts and announcements.
            ProtocolMessages: Count {
                title: "Protocol messages", noun: "message", field: "protocol.messages",
                needs_readings: true, row: "protocol messages",
            } = |run| Some(run.facts.protocol_traffic().sent);

            /// The size of the protocols' messages that arrived, including published ones.
            ProtocolBytes: Bytes {
                title: "Protocol bytes", field: "protocol.bytes", needs_readings: true,
                phrase: "the protocol's traffic", row: "protocol bytes",
            } = |run| Some(run.facts.protocol_traffic().bytes as f64);

            /// The average share of the nodes that a published message or rumor reached.
            ///
            /// Only the nodes that were running when it began count. A message that is still
            /// spreading at the normal pace counts only if there are no others.
            ProtocolCoverage: Share {
                title: "Coverage", field: "protocol.coverage", phrase: "the coverage",
                row: "coverage", under: Some(PublishedCount),
            } = |run| run.facts.published.coverage();

            /// The copies of published messages and rumors that their receiver already had.
            ProtocolDuplicates: Count {
                title: "Protocol duplicates", field: "protocol.duplicates",
                needs_readings: true, row: "duplicates", under: Some(PublishedCount),
            } =
                |run| (run.facts.published.created > 0).then_some(run.facts.protocol_duplicates);
        }

        Settings {
            /// The preset's regions.
            Regions: Count {
                title: "Regions", noun: "region", period: Now, phrase: "the number of regions",
            } = |run| Some(run.facts.settings.regions);

            /// The preset's kinds of blocks.
            Streams: Count { title: "Streams", period: Now, phrase: "the number of streams" } =
                |run| Some(run.facts.settings.streams);

            /// The payments that fit in a block.
            BlockSize: Count { title: "Block size", noun: "payment", period: Now } =
                |run| Some(run.facts.settings.block_size);

            /// The target block time.
            BlockTime: Time {
                title: "Block time", period: Now, is_spoken: true, phrase: "the block time",
            } = |run| Some(run.facts.settings.block_time).filter(|time| !time.is_zero());

            /// The highest latency of any link.
            Latency: Time {
                title: "Latency", period: Now, is_spoken: true, phrase: "the latency",
            } = |run| Some(run.facts.settings.latency);
        }

        SelectedNode {
            /// The name of the node that `select` last named, or n0.
            Selected: Node { title: "Selected node", period: Now } = |run| Some(run.selected);

            /// The coins in a node's account, according to its own chain.
            Balance: Coins {
                title: "Balance", period: Now, covers: EachNode, label: "balance of {selected}",
                phrase: "{selected}'s balance",
            } = |run| Some(run.selected_node()?.balance);

            /// A node's height.
            SelectedHeight: Count {
                title: "Height", period: Now, covers: EachNode, label: "height of {selected}",
                phrase: "{selected}'s height", expected_as: "height",
            } = |run| Some(run.selected_node()?.height);

            /// The height of a node's best header.
            SelectedHeaders: Count {
                title: "Best header", period: Now, covers: EachNode,
                label: "best header of {selected}",
                phrase: "the number of headers that {selected} has",
            } = |run| run.selected_node().map(|node| node.headers.max(node.height));

            /// The blocks that a node has received since it started.
            SelectedDownloads: Count {
                title: "Download count", noun: "block", period: SinceStart, covers: EachNode,
                phrase: "the number of blocks that {selected} has downloaded",
                sentence: "blocks received by {nodes}: {bounds} each",
            } = |run| Some(run.selected_node()?.received_blocks);

            /// The blocks by which a node is behind the highest honest node.
            SelectedLag: Count {
                title: "Lag", noun: "block", period: Now, covers: EachNode,
                phrase: "the number of blocks that {selected} lacks",
            } =
                |run| Some(run.facts.public_tip()?.1.saturating_sub(run.selected_node()?.height));

            /// A node's peers.
            SelectedPeers: Count {
                title: "Peers", noun: "peer", period: Now, covers: EachNode,
                phrase: "{selected}'s number of peers", expected_as: "connected",
                sentence: "{nodes} have {bounds} peers each",
            } = |run| Some(run.selected_node()?.peer_count());

            /// A node's honest peers.
            SelectedHonestPeers: Count {
                title: "Honest peers", noun: "peer", period: Now, covers: EachNode,
                phrase: "{selected}'s number of honest peers",
                sentence: "{nodes} have {bounds} honest peers each",
            } = |run| Some(run.facts.network.honest_peers(run.selected_node()?));

            /// The honest peers that a node has dialed.
            SelectedHonestOutbound: Count {
                title: "Honest outbound peers", noun: "peer", period: Now, covers: EachNode,
                expected_as: "honest-outbound",
                sentence: "{nodes} have {bounds} outbound connections to honest peers each",
            } = |run| Some(run.facts.network.honest_outbound(run.selected_node()?));
        }
    } };
}

pub(crate) use entries;
