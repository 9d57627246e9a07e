"""A replicated register that checks its own clients, after "Sharing Memory Robustly in Message-Passing Systems" (Attiya, Bar-Noy
and Dolev, 1995). Each node is both a replica and a client. An operation asks a majority for the newest value, and then stores a
value on a majority: a new one for a write, and the one that it found for a read.

Clients tell all nodes what they have completed, and each node checks that for linearizability. The check compares times of
different nodes, so it's meant for a cluster on one machine.

The parameter `bug` plants a mistake. Try to find it from a failing seed, before you read the line with `self.bug`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from rumormill import Protocol, run

PAUSE = 0.2  # mean seconds between two operations of a client
RETRY = 0.3
# For a run that ends before the deadline, copy the expectation on `completed` from this example's preset.
DEADLINE = 40  # seconds within which some operation must complete
INITIAL = {"stamp": [0, ""], "value": "nothing", "written": 0.0}


class History:
    """Checks for linearizability with the zones of "Testing Shared Memories" (Gibbons and Korach, 1997).

    Every value is written once. Its zone lies between the first end and the last start of its write and its reads. If that end
    comes first, the register must hold the value throughout the zone, and otherwise at some moment in it. So two values conflict
    if each has an operation that ended before one of the other's began. Operations that we never hear of cause no false alarm.
    """

    def __init__(self) -> None:
        self.zones: dict[str, tuple[float, float]] = {"nothing": (0.0, 0.0)}

    def add(self, value: str, written: float, start: float, end: float) -> str | None:
        """Adds an operation on a value whose write began at `written`. Returns what is wrong, if anything."""
        if end < written:
            return f"{value} was read before it was written"

        first_end, last_start = self.zones.get(value, (end, written))
        first_end, last_start = min(first_end, end), max(last_start, start)
        self.zones[value] = first_end, last_start
        for other, (other_end, other_start) in self.zones.items():
            if other != value and first_end < other_start and other_end < last_start:
                return f"clients saw {value} both before and after {other}"
        return None


@dataclass
class Operation:
    is_write: bool
    start: float
    request: dict[str, Any]
    """What the replicas are asked. In the second phase, it has a version to store."""
    answers: dict[str, Any] = field(default_factory=dict)


class Register(Protocol):
    def on_start(self) -> None:
        self.store.setdefault("version", INITIAL)
        for counter in ("requests", "last_stamp", "completed"):
            self.store.setdefault(counter, 0)
        self.bug = self.params.get("bug", 0)
        self.history = History()
        self.operation: Operation | None = None
        self.show()
        if self.id in self.members:
            self.set_timer(self.random.expovariate(1 / PAUSE), "begin")
            self.set_timer(max(0, self.store.setdefault("deadline", self.now + DEADLINE) - self.now), "deadline")

    def on_timer(self, name: str, data: Any) -> None:
        if name == "begin":
            self.operation = Operation(is_write=self.random.random() < 0.3, start=self.now, request={})
            self.begin_phase(self.operation, None)
        elif name == "retry" and self.operation:
            self.ask(self.operation)
        elif name == "deadline" and self.store["completed"] == 0:
            self.fail(f"no operation has completed within {DEADLINE} seconds")

    def on_message(self, peer: str, kind: str, data: Any) -> None:
        if kind == "request":
            if data["version"] and data["version"]["stamp"] > self.store["version"]["stamp"]:
                self.store["version"] = data["version"]
            self.send_datagram(peer, "answer", {"number": data["number"], "version": self.store["version"]})
        elif kind == "answer" and self.operation and data["number"] == self.operation.request["number"]:
            self.operation.answers[peer] = data["version"]
            if len(self.operation.answers) > len(self.members) // 2:
                self.end_phase(self.operation)
        elif kind == "completed":
            self.store["completed"] += 1
            if problem := self.history.add(**data):
                self.fail(f"not linearizable: {problem}")
        self.show()

    def begin_phase(self, operation: Operation, version: Any) -> None:
        self.store["requests"] += 1
        operation.request, operation.answers = {"number": self.store["requests"], "version": version}, {}
        self.ask(operation)

    def ask(self, operation: Operation) -> None:
        for node in [self.id, *self.peers]:
            if node in self.members and node not in operation.answers:
                self.send_datagram(node, "request", operation.request)
        self.set_timer(RETRY, "retry")

    def end_phase(self, operation: Operation) -> None:
        self.cancel_timer("retry")
        newest = max(operation.answers.values(), key=lambda version: version["stamp"])
        if operation.request["version"]:
            self.complete(operation, operation.request["version"])
        elif operation.is_write:
            # A write that a restart has interrupted may be on replicas that didn't answer, so its stamp is never used again.
            stamp = self.store["last_stamp"] = max(newest["stamp"][0], self.store["last_stamp"]) + 1
            value = f"{self.name}-{self.store['requests']}"
            self.begin_phase(operation, {"stamp": [stamp, self.name], "value": value, "written": operation.start})
        elif self.bug:  # The read returns before a majority has stored its value, so a later read can see an older one.
            self.complete(operation, newest)
        else:
            self.begin_phase(operation, newest)

    def complete(self, operation: Operation, version: Any) -> None:
        self.report(f"{'wrote' if operation.is_write else 'read'} {version['value']}")
        self.agree(f"the value with stamp {version['stamp']}", version["value"])
        completed = {"value": version["value"], "written": version["written"], "start": operation.start, "end": self.now}
        for node in [self.id, *self.peers]:
            self.send(node, "completed", completed)
        self.operation = None
        self.set_timer(self.random.expovariate(1 / PAUSE), "begin")

    def show(self) -> None:
        self.set("value", self.store["version"]["value"])
        self.set("completed", self.store["completed"])


if __name__ == "__main__":
    run(Register)
