"""Broadcast by flooding. The argument is the number of messages that each node starts per second (default: 0.2)."""

import sys
from typing import Any

from rumormill import Protocol, run

RATE = float(sys.argv[1]) if len(sys.argv) > 1 else 0.2


class Broadcast(Protocol):
    def on_start(self) -> None:
        self.seen: set[str] = set()
        self.received, self.delivered, self.delay = 0, 0, 0.0
        self.set_timer(self.random.expovariate(RATE), "start")

    def on_timer(self, name: str, data: Any) -> None:
        self.flood({"id": f"{self.random.getrandbits(64):x}", "sent": self.now}, self.id)
        self.set_timer(self.random.expovariate(RATE), "start")

    def on_message(self, peer: str, kind: str, rumor: Any) -> None:
        self.received += 1
        if rumor["id"] not in self.seen:
            self.delivered, self.delay = self.delivered + 1, self.delay + self.now - rumor["sent"]
            self.set("messages_per_delivery", round(self.received / self.delivered, 2))
            self.set("latency_ms", round(1000 * self.delay / self.delivered))
            self.flood(rumor, peer)

    def flood(self, rumor: Any, source: str) -> None:
        self.seen.add(rumor["id"])
        for peer in self.peers:
            if peer != source:
                self.send(peer, "rumor", rumor)


run(Broadcast)
