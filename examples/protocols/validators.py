"""Validators in place of miners, after "Streamlet: Textbook Streamlined Blockchains" (Chan and Shi, 2020).

The time since the genesis block is divided into epochs, and the members lead them in turns.

- Propose: the leader builds a block on the longest notarized chain that it knows.
- Vote: a validator votes once in an epoch, for a valid block of the leader with a notarized parent. Its votes never go down in
  height. That is all that the paper's proof needs of its rule to extend a longest notarized chain, and is easier to store.
  A block with the votes of more than two thirds is notarized.
- Finalize: if three blocks in a row are notarized in consecutive epochs, the second is final.

The paper passes signed votes on. These have no signatures: they go directly to each member, and count by their authenticated
sender. So that nobody is left behind when a liar votes to only some, validators tell each other what is notarized, as in
Bracha's reliable broadcast. Fewer than a third of the members may lie or be offline. With the parameter `lies`, a node lies.

To run four real validators, give each one the ids of all members. If you saved this example as `chain`, start the first with:

    members=$(for port in 8081 8082 8083 8084; do rumormill node $port --print-id; done | paste -sd, -)
    rumormill node 8081 --no-mine --members $members --protocol "python3 chain.py"

Repeat both commands in three more terminals, with the first node as a peer: `node 8082 8081` and so on.

All members must be peers of each other. An epoch lasts `epoch_seconds`, which you can't change on an existing chain. A block must
arrive within its epoch, and the clocks must agree to a small fraction of one. A payment is only safe once its block is final,
which `rumormill status` shows.
"""

from __future__ import annotations

from typing import Any

from rumormill import Block, Protocol, run


class Validator(Protocol):
    def on_start(self) -> None:
        self.store.setdefault("last_vote", {"epoch": 0, "height": 0})
        self.store.setdefault("final_epoch", 0)
        self.store.setdefault("announced", [])  # [epoch, block] for what this node has called notarized since then
        self.senders: dict[tuple[int, str, str], set[str]] = {}  # by epoch, kind and block of a message
        self.proposal = (0, "")  # epoch and block
        self.notarized: dict[int, str] = {}  # by epoch
        self.valid: dict[str, Block] = {}  # the blocks that the node has fetched
        self.genesis = self.known(0)
        self.final, self.final_since = self.genesis, self.now
        self.tips: dict[str, tuple[int, str]] = {}  # for liars: what each peer has announced last
        self.audience: list[str] = []

        self.quorum = 2 * len(self.members) // 3 + 1
        self.epoch_seconds: float = self.params.get("epoch_seconds", 1)
        self.lies = self.params.get("lies", False)
        assert len(self.members) > 1, "alone, this node would make its own chain final. Name the validators with --members"
        assert self.store.setdefault("epoch_seconds", self.epoch_seconds) == self.epoch_seconds, "a chain keeps its epoch_seconds"
        self.set("final_height", 0)
        self.set("setbacks", 0)
        self.wait_for_epoch()

    def known(self, which: int | str) -> Block:
        block = self.block(which)
        assert block is not None
        return block

    def epoch(self) -> int:
        return int((self.clock - self.genesis.time) // self.epoch_seconds)

    def leader(self) -> str:
        return self.members[self.epoch() % len(self.members)]

    def wait_for_epoch(self) -> None:
        self.set("waiting_s", round(self.now - self.final_since))
        # A little longer, so that the epoch has begun on all clocks.
        self.set_timer(self.genesis.time + (self.epoch() + 1.05) * self.epoch_seconds - self.clock, "epoch")

    def tell(self, member: str, kind: str, epoch: int, block_id: str) -> None:
        self.send(member, kind, {"epoch": epoch, "block": block_id})

    def broadcast(self, kind: str, epoch: int, block_id: str) -> None:
        for member in self.members:
            if member == self.id or member in self.peers:
                self.tell(member, kind, epoch, block_id)

    def notarized_blocks(self) -> dict[int, Block]:
        return {epoch: self.valid[block_id] for epoch, block_id in self.notarized.items() if block_id in self.valid}

    # Propose

    def on_timer(self, name: str, data: Any) -> None:
        self.wait_for_epoch()
        for epoch, block_id in self.store["announced"]:
            self.broadcast("notarized", epoch, block_id)  # Some may have restarted, or were cut off.
        if self.leader() == self.id and self.lies:
            self.audience = list(self.peers)
            self.mine_for_audience()
        elif self.leader() == self.id:
            self.mine(max([self.final, *self.notarized_blocks().values()], key=lambda block: block.height).id)

    def on_mined(self, block_id: str, height: int) -> None:
        if not self.lies:
            self.broadcast("propose", self.epoch(), block_id)
        elif self.audience and (peer := self.audience.pop()) in self.peers:
            self.tell(peer, "propose", self.epoch(), block_id)
        self.mine_for_audience()

    # Vote

    def on_message(self, peer: str, kind: str, data: Any) -> None:
        epoch, block_id = data["epoch"], data["block"]
        if peer not in self.members or epoch <= self.store["final_epoch"]:
            return
        if self.lies:
            return self.flatter(peer, kind, epoch, block_id)
        if kind == "propose" and epoch == self.epoch() and peer == self.leader():
            self.proposal = (epoch, block_id)
            return self.fetch(block_id)
        senders = self.senders.setdefault((epoch, kind, block_id), set())
        senders.add(peer)
        has_quorum, includes_honest = len(senders) >= self.quorum, len(senders) > len(self.members) - self.quorum
        # Announce a block that has the votes, or that an honest validator has announced.
        is_convincing = includes_honest if kind == "notarized" else kind == "vote" and has_quorum
        if is_convincing and [epoch, block_id] not in self.store["announced"]:
            self.store["announced"].append([epoch, block_id])
            self.broadcast("notarized", epoch, block_id)
        # With a quorum of announcements, enough are honest to make all others announce it too.
        if kind == "notarized" and has_quorum and epoch not in self.notarized:
            self.notarized[epoch] = block_id
            self.fetch(block_id)

    def on_fetched(self, block_id: str, height: int) -> None:
        self.valid[block_id] = self.known(block_id)
        self.vote()
        self.look_for_setbacks()
        self.look_for_final_block()

    def on_refused(self, block_id: str, reason: str) -> None:
        if reason == "displaced" and block_id in self.notarized.values():
            self.fetch(block_id)  # The node was waiting for too many blocks at once.
        else:
            self.report(f"ignores the block {block_id}: {reason}")

    def vote(self) -> None:
        (epoch, block_id), last = self.proposal, self.store["last_vote"]
        block = self.valid.get(block_id)
        if block is None or block.parent not in (self.final.id, *self.notarized.values()):
            return
        if epoch == self.epoch() and epoch > last["epoch"] and block.height >= last["height"]:
            self.store["last_vote"] = {"epoch": epoch, "height": block.height}
            self.broadcast("vote", epoch, block_id)

    def look_for_setbacks(self) -> None:
        """Two quorums share an honest voter, so no notarized block is lower than one of an earlier epoch. Safety rests on it."""
        heights = [block.height for _, block in sorted(self.notarized_blocks().items())]
        if heights != sorted(heights):
            self.set("setbacks", 1)

    # Finalize

    def look_for_final_block(self) -> None:
        blocks = self.notarized_blocks()
        for epoch, second in sorted(blocks.items()):
            first, third = blocks.get(epoch - 1), blocks.get(epoch + 1)
            if first and third and second.parent == first.id and third.parent == second.id:
                self.finalize(second.id)
                self.store["final_epoch"] = epoch

    def on_final(self, block_id: str, height: int) -> None:
        self.final, self.final_since = self.known(block_id), self.now
        self.set("final_height", height)
        # Forget the past.
        since = self.store["final_epoch"]
        self.store["announced"] = [entry for entry in self.store["announced"] if entry[0] > since]
        self.senders = {key: senders for key, senders in self.senders.items() if key[0] > since}
        self.notarized = {epoch: block for epoch, block in self.notarized.items() if epoch >= since}
        self.valid = {key: block for key, block in self.valid.items() if block.height >= height}

    # Lie: tell each validator what it wants to hear

    def flatter(self, peer: str, kind: str, epoch: int, block_id: str) -> None:
        if kind != "propose":
            self.tell(peer, kind, epoch, block_id)
        if kind == "notarized":
            self.tips[peer] = max(self.tips.get(peer, (0, "")), (epoch, block_id))

    def mine_for_audience(self) -> None:
        """Each peer gets its own block, on the one that it has announced last."""
        if self.audience:
            self.mine(self.tips.get(self.audience[-1], (0, self.final.id))[1])


if __name__ == "__main__":
    run(Validator)
