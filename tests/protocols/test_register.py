"""Compares the register example's check with a search through all orders of the operations."""

import sys
import unittest
from itertools import permutations
from pathlib import Path
from random import Random

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "examples" / "protocols"))

from register import History


def is_linearizable(operations):
    def is_legal(order):
        current = "nothing"
        for position, (is_write, value, start, _) in enumerate(order):
            if any(end < start for *_, end in order[position + 1 :]) or (not is_write and value != current):
                return False
            current = value
        return True

    return any(is_legal(order) for order in permutations(operations))


def passes(operations, known):
    """Whether the check accepts the `known` part of a history."""
    written = {"nothing": 0.0} | {value: start for is_write, value, start, _ in operations if is_write}
    history = History()
    return not any(history.add(value, written[value], start, end) for _, value, start, end in known)


def random_history(random):
    values = ["a", "b", "c"][: random.randint(1, 3)]
    kinds = [(True, value) for value in values] + [(False, random.choice(["nothing", *values])) for _ in range(3)]
    operations = [(*kind, start := random.randint(1, 8), start + random.randint(0, 5)) for kind in kinds]
    random.shuffle(operations)
    return operations


class ZonesTest(unittest.TestCase):
    def test_zones_agree_with_the_definition(self):
        random, legal = Random(1), 0
        for _ in range(1000):
            operations = random_history(random)
            expected = is_linearizable(operations)
            self.assertEqual(passes(operations, operations), expected, operations)
            if expected:
                legal += 1
                self.assertTrue(passes(operations, random.sample(operations, 3)), operations)
        self.assertTrue(100 < legal < 900, legal)
