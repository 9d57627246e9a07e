"""Flooding compared with Plumtree, after "Epidemic Broadcast Trees" (Leitão, Pereira and Rodrigues, 2007).

With the parameter `relay` set to "flood", a node passes each new rumor to all its other peers. With "plumtree" it starts the same
way, but prunes every link that delivers a duplicate. The remaining links form a tree. Pruned links carry only announcements, and
a node grafts one back onto the tree if an announced rumor doesn't arrive in time. So Plumtree sends far fewer bytes, but is
slower when nodes die. If you saved this example as `tree`, compare the two with:

    rumormill sweep tree.toml --protocol "python3 tree.py" --vary params.relay=flood,plumtree --seeds 1..3 --report tree.html
"""

from typing import Any

from rumormill import Protocol, run

INTERVAL = 0.5  # seconds between two rumors
PATIENCE = 0.5  # seconds that an announced rumor may take
TEXT = "x" * 1000


class Plumtree(Protocol):
    def on_start(self) -> None:
        self.prunes = self.params.get("relay", "plumtree") == "plumtree"
        self.texts: dict[int, str] = {}
        self.pruned: set[str] = set()
        self.announcers: dict[int, list[str]] = {}
        if self.id == self.members[0]:
            self.set_timer(1, "start", 1)

    def on_peer_disconnected(self, peer: str) -> None:
        self.pruned.discard(peer)

    def on_timer(self, name: str, number: int) -> None:
        if name == "start":
            self.heard(number)
            self.spread(number, TEXT, self.id)
            if number < self.params.get("rumors", 50):
                self.set_timer(INTERVAL, "start", number + 1)
        elif number in self.announcers:
            self.graft(number)

    def on_message(self, peer: str, kind: str, data: Any) -> None:
        if kind == "rumor":
            self.receive_rumor(peer, data["number"], data["text"])
        elif kind == "announce" and data not in self.texts:
            if data not in self.announcers:
                self.set_timer(PATIENCE, "missing", data)
            self.announcers.setdefault(data, []).append(peer)
        elif kind == "prune":
            self.pruned.add(peer)
        elif kind == "graft" and data in self.texts:
            self.pruned.discard(peer)
            self.send(peer, "rumor", {"number": data, "text": self.texts[data]})

    def receive_rumor(self, peer: str, number: int, text: str) -> None:
        self.heard(number, peer)
        if number not in self.texts:
            self.pruned.discard(peer)
            self.spread(number, text, peer)
        elif self.prunes:
            self.pruned.add(peer)
            self.send(peer, "prune")

    def spread(self, number: int, text: str, source: str) -> None:
        self.texts[number] = text
        self.announcers.pop(number, None)
        self.set("rumors", len(self.texts))
        for peer in self.peers:
            if peer == source:
                continue
            if peer in self.pruned:
                self.send(peer, "announce", number)
            else:
                self.send(peer, "rumor", {"number": number, "text": text})

    def graft(self, number: int) -> None:
        """Asks the next peer that has announced a rumor."""
        waiting = [peer for peer in self.announcers.pop(number) if peer in self.peers]
        if waiting:
            self.announcers[number] = waiting[1:]
            self.pruned.discard(waiting[0])
            self.send(waiting[0], "graft", number)
            self.set_timer(PATIENCE, "missing", number)


run(Plumtree)
