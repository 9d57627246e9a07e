"""A leader election: every node says that it is alive, and follows the lowest id that it has heard lately.

Each side of a partition elects its own leader. Can you change it so that there are never two?
"""

from typing import Any

from rumormill import Protocol, run

HEARTBEAT = 1.0  # seconds
TIMEOUT = 3.5  # Several heartbeats, so that a late one does not unseat the leader.


class Election(Protocol):
    def on_start(self) -> None:
        # One process serves all nodes, so the state of a node belongs in `self`.
        self.last_heard: dict[str, float] = {}
        self.leader = ""
        # A random delay keeps the nodes from sending all at once.
        self.set_timer(self.random.uniform(0, HEARTBEAT), "heartbeat")

    def on_timer(self, name: str, data: Any) -> None:
        self.publish("alive")
        self.elect()
        self.set_timer(HEARTBEAT, "heartbeat")

    def on_published(self, origin: str, kind: str, data: Any) -> None:
        self.last_heard[origin] = self.now

    def elect(self) -> None:
        alive = [self.id] + [node for node, time in self.last_heard.items() if self.now - time < TIMEOUT]
        leader = min(alive)
        if leader != self.leader:
            self.leader = leader
            self.report(f"follows {leader}")
        self.set("leader", leader)
        self.set("alive", len(alive))


if __name__ == "__main__":
    run(Election)
