"""Compares the GHOSTDAG example with the rule as the paper states it, and tests how its nodes fetch blocks."""

import json
import sys
import unittest
from pathlib import Path
from random import Random
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "examples" / "protocols"))

from ghostdag import BATCH, GENESIS, MAX_PARENTS, Dag, Ghostdag, digest


def reference(k, blocks):
    """Returns the blue past and the order for each block, with plain sets and a check of the whole blue set at each step."""
    past, blues, order = {GENESIS: set()}, {GENESIS: set()}, {GENESIS: [GENESIS]}

    def rank(block):
        return len(blues[block]), block

    def is_cluster(cluster):
        return all(sum(a != b and a not in past[b] and b not in past[a] for b in cluster) <= k for a in cluster)

    for block, parents in blocks.items():
        past[block] = set(parents).union(*(past[parent] for parent in parents))
        selected = max(parents, key=rank)
        mergeset = sorted(past[block] - past[selected] - {selected}, key=rank)
        blues[block] = blues[selected] | {selected}
        for candidate in mergeset:
            if is_cluster(blues[block] | {candidate}):
                blues[block].add(candidate)
        order[block] = [*order[selected], *mergeset, block]
    return blues, order


def random_blocks(random, count, delay):
    """Returns blocks whose miners have each missed up to `delay` of the latest ones."""
    blocks = {}
    for _ in range(count):
        seen = list(blocks)[: max(0, len(blocks) - random.randint(0, delay))]
        tips = {GENESIS, *seen} - {parent for block in seen for parent in blocks[block]}
        blocks[f"{random.getrandbits(64):016x}"] = sorted(tips)
    return blocks


def build(k, blocks):
    dag = Dag(k)
    for block, parents in blocks.items():
        dag.add(block, parents)
    return dag


def view(dag, block):
    vertex = dag.by_id[block]
    return {blue.id for blue in dag.select(vertex.blues)}, [earlier.id for earlier in dag.order(vertex)]


class DagTest(unittest.TestCase):
    def test_parallel_blocks_beyond_k_are_red(self):
        dag = build(1, {"a": [GENESIS], "b": [GENESIS], "c": [GENESIS], "d": ["a", "b", "c"]})
        self.assertEqual(view(dag, "d"), ({GENESIS, "c", "a"}, [GENESIS, "c", "a", "b", "d"]))

    def test_a_longer_secret_chain_is_red(self):
        public = {"a": [GENESIS], "b": [GENESIS], "c": ["a", "b"], "d": ["a", "b"], "e": ["c", "d"]}
        secret = {"w": [GENESIS], "x": ["w"], "y": ["x"], "z": ["y"]}
        dag = build(2, {**public, **secret, "merge": ["e", "z"]})
        self.assertEqual(view(dag, "merge"), ({GENESIS, *public}, [GENESIS, *"badcewxyz", "merge"]))

    def test_random_dags_match_the_reference(self):
        reds = 0
        for seed, (k, delay) in enumerate([(0, 3), (1, 4), (2, 8), (3, 8), (5, 15), (18, 40)] * 4):
            blocks = random_blocks(Random(seed), 50, delay)
            dag, (blues, order) = build(k, blocks), reference(k, blocks)
            for block in blocks:
                self.assertEqual(view(dag, block), (blues[block], order[block]), f"seed {seed}")
                self.assertEqual(dag.by_id[block].score, len(blues[block]))
                reds += len(order[block]) - 1 - len(blues[block])
        self.assertGreater(reds, 0)

    def test_the_order_of_arrival_does_not_matter(self):
        random = Random(1)
        blocks = random_blocks(random, 100, 10)
        first, second = build(3, blocks), Dag(3)
        while ready := [b for b in blocks if b not in second.by_id and all(parent in second.by_id for parent in blocks[b])]:
            block = random.choice(ready)
            second.add(block, blocks[block])
        self.assertEqual([tip.id for tip in first.tips()], [tip.id for tip in second.tips()])
        for block in blocks:
            self.assertEqual(view(first, block), view(second, block))


class Node(Ghostdag):
    """Keeps its messages and values for the test to read."""

    def __init__(self, name, peer):
        self.id, self.now, self.peers, self.random = name * 64, 1_800_000_000.0, [peer], Random(1)
        self.sent, self.values = [], {}
        with patch.object(sys, "argv", ["ghostdag.py"]):
            self.on_start()

    def send(self, peer, kind, data=None):
        self.sent.append((kind, data))

    def set_timer(self, after, name, data=None):
        pass

    def set(self, name, value):
        self.values[name] = value

    def mine(self, count):
        for _ in range(count):
            self.now += 0.125
            self.on_timer("mine", None)
            _, self.mined = self.sent.pop()


class ProtocolTest(unittest.TestCase):
    def test_a_node_fetches_what_it_has_missed_in_batches(self):
        miner, late = Node("a", "b"), Node("b", "a")
        miner.mine(2 * BATCH + 50)
        late.now = miner.now
        late.on_message("a", "block", miner.mined)
        for _ in range(3):
            self.assertEqual(len(late.dag.vertices), 1)
            late.on_timer("clock", None)
            miner.on_message("b", *late.sent.pop())
            late.on_message("a", *miner.sent.pop())
        for node in miner, late:
            node.on_timer("clock", None)
        self.assertEqual((late.sent, late.waiting), ([], {}))
        self.assertEqual(late.values, miner.values)
        self.assertGreater(late.values["settled"], 2 * BATCH)

    def test_a_request_for_unknown_blocks_gets_no_answer(self):
        node = Node("a", "b")
        node.on_message("b", "want", ["unknown", GENESIS])
        self.assertEqual(node.sent, [])

    def test_the_largest_batch_fits_into_a_message(self):
        node = Node("a", "b")
        for time in range(2 * MAX_PARENTS):
            node.receive({"parents": [GENESIS], "time_ms": time})
        node.mine(1)
        self.assertEqual(len(node.mined["parents"]), MAX_PARENTS)
        self.assertIn(digest(node.mined), node.dag.by_id)
        self.assertLess(len(json.dumps([node.mined] * BATCH)), 64 * 1024)
