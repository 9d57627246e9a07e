"""Finality by votes, on top of the chain. The argument is the number of voters (default: 12).

Every node votes for the block two below its tip, at most once for each height. A block with the votes of more than two thirds is
final, and so are its ancestors. Any two such majorities share a voter, so two blocks of one height cannot both be final. If no
side of a partition has such a majority, the chain grows on and finality waits.

What this does not defend against:

- Liars. Votes are not signed and there is no list of voters, so one node can vote under many names.
- Restarts. A node forgets its votes, and may vote for a height again.
- A deep reorg. The chain follows the most work and knows nothing of votes, so it can drop a final block. A node then sets
  `conflict`, and does not vote for the new branch. Nodes that have missed the deciding votes do, and may make it final too.
  Casper FFG and Tendermint prevent that with a second round of votes, which locks the voters.
"""

import sys
from typing import Any

from rumormill import Protocol, Reorg, run

VOTERS = int(sys.argv[1]) if len(sys.argv) > 1 else 12
DEPTH = 2  # Votes for the tip itself would be split by every ordinary fork.


class Finality(Protocol):
    def on_start(self) -> None:
        self.votes: dict[int, dict[str, str]] = {}  # height -> voter -> block
        self.voted_height = 0
        self.elected: set[str] = set()  # all blocks that have had a majority
        self.final_height, self.final_id, self.final_since = 0, "", self.now
        self.set("final_height", 0)
        self.set("conflict", 0)
        self.set_timer(1, "clock")

    def on_tip(self, block_id: str, height: int) -> None:
        height -= DEPTH
        if height > self.voted_height and self.follows_final_block() and (block := self.block(height)):
            self.voted_height = height
            self.publish("vote", {"height": height, "block": block.id})
            self.count(self.id, height, block.id)

    def on_published(self, origin: str, kind: str, vote: Any) -> None:
        self.count(origin, vote["height"], vote["block"])

    def on_reorg(self, reorg: Reorg) -> None:
        # The heights alone do not tell: votes can arrive before their block, while the node is still on a losing branch.
        dropped = self.block(reorg.old_tip)
        while dropped is not None and dropped.height > reorg.fork_height:
            if dropped.id in self.elected:
                self.report(f"the chain has dropped the final block {dropped.height}")
                self.set("conflict", 1)
                return
            dropped = self.block(dropped.parent)

    def on_timer(self, name: str, data: Any) -> None:
        self.set("waiting_s", round(self.now - self.final_since))
        self.set_timer(1, "clock")

    def follows_final_block(self) -> bool:
        if self.final_height == 0:
            return True
        block = self.block(self.final_height)
        return block is not None and block.id == self.final_id

    def count(self, voter: str, height: int, block_id: str) -> None:
        if height <= self.final_height:
            return
        votes = self.votes.setdefault(height, {})
        votes.setdefault(voter, block_id)
        if 3 * list(votes.values()).count(block_id) <= 2 * VOTERS:
            return
        if height > self.final_height + 1:
            self.report(f"blocks {self.final_height + 1} to {height} are final, after {self.now - self.final_since:.0f} s")
        self.final_height, self.final_id, self.final_since = height, block_id, self.now
        self.elected.add(block_id)
        self.votes = {later: votes for later, votes in self.votes.items() if later > height}
        self.set("final_height", height)
        self.set("final_block", block_id[-12:])


if __name__ == "__main__":
    run(Finality)
