"""GHOSTDAG (Sompolinsky, Wyborski and Zohar, eprint 2018/104). The argument is the number of miners (default: 30).

A chain keeps one of the blocks that are found at about the same time. Here a block names several parents, so all of them stay in
a directed acyclic graph. Blocks that were mined in sight of each other are blue. A block that has missed too many blue ones, as
those of a secret branch have, is red and adds nothing to the score. The colors give all nodes the same order of the blocks.

The blocks carry no payments, and have nothing to do with the node's own chain. A timer stands in for proof of work, and other
nodes are trusted to send well-formed blocks. Nothing is pruned, so memory grows with the square of the number of blocks.
"""

from __future__ import annotations

import hashlib
import json
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any

from rumormill import Protocol, run

K = 18
BLOCKS_PER_SECOND = 10  # of all miners together
MAX_PARENTS = 16
WARM_UP = 2  # seconds in which a node connects; blocks that nobody hears of would turn red
SETTLING_TIME = 3  # seconds after which the place of a block is not expected to change
BATCH = 100  # blocks in an answer; with MAX_PARENTS they stay below the 64 KiB of a message
GENESIS = "genesis"


def members(bits: int) -> Iterator[int]:
    """Yields the numbers in a bit set, the highest first."""
    while bits:
        number = bits.bit_length() - 1
        yield number
        bits ^= 1 << number


def size(bits: int) -> int:
    return bin(bits).count("1")  # noqa: FURB161 (`int.bit_count` needs Python 3.10)


@dataclass
class Vertex:
    """A block in the DAG. Sets of blocks are integers, in which bit n stands for the nth block that the DAG has received."""

    id: str
    bit: int
    selected_parent: Vertex | None
    mergeset: list[Vertex]
    """The past of this block without the selected parent and its past, in order."""
    past: int
    blues: int
    """The blocks of the past that are blue as this block sees them."""
    score: int
    anticone: int = 0
    """The blocks that are neither in the past nor in the future of this one. Only this set changes with later blocks."""

    def rank(self) -> tuple[int, str]:
        return self.score, self.id


class Dag:
    """Colours and orders blocks of equal work. The result does not depend on the order in which they are added."""

    def __init__(self, k: int, genesis: str = GENESIS) -> None:
        self.k = k
        self.vertices = [Vertex(genesis, bit=1, selected_parent=None, mergeset=[], past=0, blues=0, score=0)]
        self.by_id = {genesis: self.vertices[0]}
        self._tips = {genesis}

    def add(self, block_id: str, parent_ids: Iterable[str]) -> Vertex:
        """Adds a new block. Its parents must be in the DAG."""
        parents = [self.by_id[parent] for parent in parent_ids]
        selected = max(parents, key=Vertex.rank)
        past = 0
        for parent in parents:
            past |= parent.past | parent.bit
        # A block has a higher score than its ancestors, so this order puts parents before their children.
        mergeset = sorted(self.select(past & ~selected.past & ~selected.bit), key=Vertex.rank)

        blues, score = selected.blues | selected.bit, selected.score + 1
        for candidate in mergeset:
            if self._can_be_blue(candidate, blues):
                blues |= candidate.bit
                score += 1

        vertex = Vertex(block_id, 1 << len(self.vertices), selected, mergeset, past, blues, score)
        # A new block has no future, so all blocks outside its past are its anticone.
        vertex.anticone = (vertex.bit - 1) & ~past
        for other in self.select(vertex.anticone):
            other.anticone |= vertex.bit
        self.vertices.append(vertex)
        self.by_id[block_id] = vertex
        self._tips.difference_update(parent.id for parent in parents)
        self._tips.add(block_id)
        return vertex

    def _can_be_blue(self, candidate: Vertex, blues: int) -> bool:
        """With the candidate, no blue block may have more than k blue blocks in its anticone."""
        rivals = candidate.anticone & blues
        return size(rivals) <= self.k and all(size(rival.anticone & blues) < self.k for rival in self.select(rivals))

    def select(self, bits: int) -> Iterator[Vertex]:
        """Yields the blocks of a set, children before their parents."""
        return (self.vertices[number] for number in members(bits))

    def tips(self) -> list[Vertex]:
        """Returns the blocks without children, the best first."""
        return sorted((self.by_id[tip] for tip in self._tips), key=Vertex.rank, reverse=True)

    @staticmethod
    def chain(vertex: Vertex | None) -> Iterator[Vertex]:
        """Yields a block, its selected parent, and so on down to genesis."""
        while vertex is not None:
            yield vertex
            vertex = vertex.selected_parent

    def order(self, last: Vertex) -> list[Vertex]:
        """Returns a block and its past in order: each block of the selected chain follows the blocks that it merges."""
        return [vertex for link in reversed(list(self.chain(last))) for vertex in (*link.mergeset, link)]


def digest(data: Any) -> str:
    return hashlib.sha256(json.dumps(data, sort_keys=True).encode()).hexdigest()[:16]


class Ghostdag(Protocol):
    def on_start(self) -> None:
        self.rate = BLOCKS_PER_SECOND / (int(sys.argv[1]) if len(sys.argv) > 1 else 30)
        self.dag = Dag(K)
        self.blocks: dict[str, Any] = {GENESIS: {"parents": [], "time_ms": 0}}  # also those that wait for a parent
        self.waiting: dict[str, list[str]] = {}  # a parent that is not in the DAG -> the blocks that wait for it
        self.set_timer(WARM_UP + self.random.expovariate(self.rate), "mine")
        self.set_clock()

    def set_clock(self) -> None:
        # In the middle of each second, so that all nodes are far from the next one and show the same prefix.
        self.set_timer(1.5 - self.now % 1, "clock")

    def on_timer(self, name: str, data: Any) -> None:
        if name == "mine":
            parents = [tip.id for tip in self.dag.tips()[:MAX_PARENTS]]
            block = {"parents": parents, "miner": self.id, "time_ms": int(self.now * 1000)}
            self.flood(block, self.id)
            self.set_timer(self.random.expovariate(self.rate), "mine")
        elif name == "clock":
            self.fetch_missing_parents()
            self.show()
            self.set_clock()

    def flood(self, block: Any, source: str) -> None:
        # `publish` needs fewer messages, but takes longer paths. The later blocks arrive, the more of them turn red.
        if self.receive(block):
            for peer in self.peers:
                if peer != source:
                    self.send(peer, "block", block)

    def on_message(self, peer: str, kind: str, data: Any) -> None:
        if kind == "block":
            self.flood(data, peer)
        elif kind == "want":
            # Who lacks a block after a partition or a restart also lacks its ancestors. One per round trip would never catch up.
            wanted = 0
            for block_id in data:
                if vertex := self.dag.by_id.get(block_id):
                    wanted |= vertex.bit | vertex.past
            blocks = [self.blocks[vertex.id] for vertex in islice(self.dag.select(wanted), BATCH) if vertex.id != GENESIS]
            if blocks:
                self.send(peer, "blocks", blocks)
        elif kind == "blocks":
            for block in reversed(data):
                self.receive(block)

    def fetch_missing_parents(self) -> None:
        missing = [parent for parent in self.waiting if parent not in self.blocks]
        if missing and self.peers:
            self.send(self.random.choice(self.peers), "want", missing[:BATCH])

    def receive(self, block: Any) -> bool:
        """Adds a block to the DAG once its parents are there, and then those that waited for it. Returns whether it is new."""
        new = digest(block)
        if new in self.blocks:
            return False
        self.blocks[new] = block
        for parent in block["parents"]:
            if parent not in self.dag.by_id:
                self.waiting.setdefault(parent, []).append(new)
        candidates = [new]
        while candidates:
            block_id = candidates.pop()
            parents = self.blocks[block_id]["parents"]
            if block_id not in self.dag.by_id and all(parent in self.dag.by_id for parent in parents):
                self.dag.add(block_id, parents)
                candidates += self.waiting.pop(block_id, [])
        return True

    def show(self) -> None:
        """Sets values about the settled blocks. The newest ones are still on their way, so nodes differ on those."""
        tips = self.dag.tips()
        self.set("tips", len(tips))
        cutoff_ms = (int(self.now) - SETTLING_TIME) * 1000
        last = next(vertex for vertex in self.dag.chain(tips[0]) if self.blocks[vertex.id]["time_ms"] <= cutoff_ms)
        settled = self.dag.order(last)[1:]  # Nobody has mined genesis.
        if settled:
            blues = last.blues | last.bit
            colors = [(vertex.id, bool(vertex.bit & blues)) for vertex in settled]
            self.set("order", digest(colors))
            self.set("settled", len(settled))
            self.set("blue_percent", round(100 * sum(is_blue for _, is_blue in colors) / len(settled), 1))


if __name__ == "__main__":
    run(Ghostdag)
