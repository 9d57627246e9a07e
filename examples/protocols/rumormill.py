"""Write a protocol for Rumormill as a class.

    from rumormill import Protocol, run

    class Hello(Protocol):
        def on_peer_connected(self, peer):
            self.send(peer, "greeting", "hello")

        def on_message(self, peer, kind, data):
            self.report(f"{peer} says {data}")

    run(Hello)

Save that as hello.py beside this file, and start it on a cluster:

    rumormill cluster partition-heal --protocol "python3 hello.py"

One process serves all nodes of a run, with one instance for each. Keep all state in `self`: a global variable or a list in the
body of the class is shared by all nodes. Use `self.now` and `self.random` in place of the modules `time` and `random`, and a
simulation repeats exactly from its seed.

This file needs Python 3.9 or later, and no packages.
"""

from __future__ import annotations

import json
import os
import sys
import traceback
from dataclasses import dataclass
from random import Random
from typing import Any, BinaryIO

__all__ = ["Block", "Payment", "Protocol", "Reorg", "Transfer", "run"]


@dataclass(frozen=True)
class Transfer:
    """A payment in a block. Amounts are in hundredths of a coin."""

    id: str
    sender: str
    recipient: str
    amount: int
    fee: int


@dataclass(frozen=True)
class Payment(Transfer):
    """A payment from or to this node, and what has become of it."""

    state: str
    """One of pending, queued, confirmed, returned, unaffordable, replaced, conflict, reversed, dropped and unknown."""
    height: int | None
    """The height of its block, if it is confirmed."""


@dataclass(frozen=True)
class Block:
    """A block that the node knows."""

    id: str
    parent: str
    height: int
    time: float
    """In Unix seconds."""
    miner: str
    on_main_chain: bool
    payments: list[Transfer] | None
    """None if the body of the block is no longer in memory."""


@dataclass(frozen=True)
class Reorg:
    """A switch to another branch, which has dropped the `depth` blocks above `fork_height`."""

    depth: int
    fork_height: int
    old_tip: str
    new_tip: str


class Protocol:
    """One node's part in a protocol. Override the `on_` methods that you need; the others do nothing.

    A method must return promptly, because the node waits for it. To do something later, set a timer. `print` writes to the log of
    the node.

    The `data` of messages and timers travels as JSON, and can have 64 KiB. A tuple comes back as a list, and the keys of a
    dictionary as strings.
    """

    id: str
    """This node, as 64 hex digits. It is also the node's account."""
    now: float
    """The time of the current event in Unix seconds. It is virtual in a simulation."""
    peers: list[str]
    """The connected peers, sorted by id."""
    random: Random
    """This node's own generator, which follows from the seed of the run."""
    _rumormill: _Pipe

    def on_start(self) -> None:
        """The node has started. After a restart, this is a new instance that knows nothing of the old one."""

    def on_peer_connected(self, peer: str, /) -> None:
        """A peer has connected. It is in `self.peers` already."""

    def on_peer_disconnected(self, peer: str, /) -> None:
        """A peer is gone. It is no longer in `self.peers`."""

    def on_message(self, peer: str, kind: str, data: Any, /) -> None:
        """A peer has called `send` for this node."""

    def on_published(self, origin: str, kind: str, data: Any, /) -> None:
        """Another node has called `publish`. The origin is not authenticated."""

    def on_timer(self, name: str, data: Any, /) -> None:
        """A timer of `set_timer` is due."""

    def on_tip(self, block_id: str, height: int, /) -> None:
        """The main chain of this node has a new last block."""

    def on_reorg(self, reorg: Reorg, /) -> None:
        """The node has switched to another branch. `on_tip` follows."""

    def on_payment(self, payment: Payment, /) -> None:
        """A payment from or to this node has a new state."""

    def send(self, peer: str, kind: str, data: Any = None) -> None:
        """Sends a message to a peer. It is dropped if the peer is not connected."""
        self._rumormill.add({"do": "send", "to": peer, "kind": kind, "data": data})

    def publish(self, kind: str, data: Any = None) -> None:
        """Sends a message to all other nodes that can be reached, over any number of hops. This node does not receive it."""
        self._rumormill.add({"do": "publish", "kind": kind, "data": data})

    def set_timer(self, after: float, name: str, data: Any = None) -> None:
        """Calls `on_timer` once, after this many seconds. A timer cannot be cancelled, and does not replace one of its name."""
        self._rumormill.add({"do": "timer", "after": after, "name": name, "data": data})

    def report(self, text: str) -> None:
        """Writes to the log and the dashboard. The ids of nodes appear as their names."""
        self._rumormill.add({"do": "report", "text": str(text)})

    def set(self, name: str, value: float | str | bool) -> None:
        """Sets a value that the dashboard shows, and that expectations and reports can use.

        A node can have 16 values. A name has 1 to 32 lowercase letters, digits and `_`, and a text up to 64 bytes.
        """
        self._rumormill.add({"do": "set", "name": name, "value": value})

    def pay(self, to: str, amount: int, fee: int = 1) -> None:
        """Pays an account, in hundredths of a coin. If the node rejects the payment, it logs a warning."""
        self._rumormill.add({"do": "pay", "to": to, "amount": amount, "fee": fee})

    def block(self, which: int | str) -> Block | None:
        """Returns the block at a height of the main chain, or the one with an id. Returns None if the node does not know it."""
        found = self._rumormill.ask({"do": "block", "id" if isinstance(which, str) else "height": which})
        if found is None:
            return None
        payments = None if found["payments"] is None else [Transfer(*_transfer(payment)) for payment in found["payments"]]
        header = {name: found[name] for name in ("id", "parent", "height", "time", "miner", "on_main_chain")}
        return Block(**header, payments=payments)

    def balance(self, account: str | None = None) -> int:
        """Returns the balance of an account, or of this node, in hundredths of a coin."""
        return int(self._rumormill.ask({"do": "balance", "account": self.id if account is None else account}))


def run(protocol: type[Protocol]) -> None:
    """Serves the nodes, each with its own instance of `protocol`, until standard input closes.

    An exception in the protocol prints its traceback, and ends the program with exit code 1.
    """
    if not (isinstance(protocol, type) and issubclass(protocol, Protocol)):
        raise TypeError(f"run() takes a subclass of Protocol, as in run(Hello), but got {protocol!r}")
    # A method with a misspelled name would never be called, and nothing would tell why.
    handlers = [name for name in vars(Protocol) if name.startswith("on_")]
    for name in dir(protocol):
        if name.startswith("on_") and name not in handlers:
            print(f"warning: no event calls {protocol.__name__}.{name}. Events call {', '.join(handlers)}.", file=sys.stderr)
    if sys.stdin.isatty():
        sys.exit(f'Rumormill starts this program:\n\n    rumormill cluster partition-heal --protocol "python3 {sys.argv[0]}"')

    # The actions get standard output to themselves. Moving the descriptor also catches libraries, child processes, and what
    # was printed before this call and is still buffered. It stays open to the end, so that the node sees the exit code.
    actions = os.fdopen(os.dup(1), "wb", closefd=False)
    os.dup2(2, 1)
    sys.stdout.flush()
    sys.stdout = sys.stderr

    pipe = _Pipe(sys.stdin.buffer, actions)
    nodes: dict[str, Protocol] = {}
    try:
        while True:
            event = pipe.read()
            if event["event"] == "start":
                nodes[event["node"]] = _create(protocol, pipe, event)
            _dispatch(nodes[event["node"]], event)
            pipe.finish()
    except (_Closed, KeyboardInterrupt):
        pass
    except Exception as error:  # noqa: BLE001 (it is printed, and ends the program)
        # Leaves out the frames that lead to the protocol, so that the first one is the author's own.
        frames = error.__traceback__
        while frames is not None and frames.tb_frame.f_globals is globals():
            frames = frames.tb_next
        traceback.print_exception(type(error), error, frames)
        sys.exit(1)


class _Closed(BaseException):
    """The run is over. This is no `Exception`, so that a protocol does not catch it by accident."""


class _Pipe:
    """Reads events and writes actions. The actions of an event are collected, because a write costs more than most handlers."""

    def __init__(self, events: BinaryIO, actions: BinaryIO) -> None:
        self._events = events
        self._actions = actions
        self._lines: list[str] = []
        self._encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode

    def read(self) -> Any:
        line = self._events.readline()
        if not line.endswith(b"\n"):
            raise _Closed
        return json.loads(line.decode())

    def add(self, action: dict[str, Any]) -> None:
        # Encoding now keeps later changes out of the data, and puts the caller into the traceback of an error.
        try:
            self._lines.append(self._encode(action))
        except (TypeError, ValueError) as error:
            raise TypeError(f"`{action['do']}` takes only what JSON can hold: {error}") from None

    def ask(self, question: dict[str, Any]) -> Any:
        self.add(question)
        self._flush()
        return self.read()["answer"]

    def finish(self) -> None:
        # What is printed belongs to the node of the current event, so it must be out before `done`.
        sys.stderr.flush()
        self._lines.append('{"do":"done"}')
        self._flush()

    def _flush(self) -> None:
        text = "\n".join(self._lines) + "\n"
        self._lines.clear()
        try:
            self._actions.write(text.encode())
            self._actions.flush()
        except BrokenPipeError:
            raise _Closed from None


def _create(protocol: type[Protocol], pipe: _Pipe, event: dict[str, Any]) -> Protocol:
    # The attributes are set before `__init__`, which can therefore use them and need not call `super().__init__()`.
    node = protocol.__new__(protocol)
    node.id, node.now, node.peers, node.random, node._rumormill = event["node"], event["time"], [], Random(event["seed"]), pipe
    protocol.__init__(node)
    return node


def _dispatch(node: Protocol, event: dict[str, Any]) -> None:
    """Calls the method for an event. Events of later versions are ignored."""
    node.now = event["time"]
    name = event["event"]
    if name == "message":
        node.on_message(event["from"], event["kind"], event.get("data"))
    elif name == "published":
        node.on_published(event["origin"], event["kind"], event.get("data"))
    elif name == "timer":
        node.on_timer(event["name"], event.get("data"))
    elif name == "tip":
        node.on_tip(event["id"], event["height"])
    elif name == "reorg":
        node.on_reorg(Reorg(event["depth"], event["fork_height"], event["old_tip"], event["new_tip"]))
    elif name == "payment":
        node.on_payment(Payment(*_transfer(event), event["state"], event.get("height")))
    elif name == "peer-connected":
        node.peers = sorted({*node.peers, event["peer"]})
        node.on_peer_connected(event["peer"])
    elif name == "peer-disconnected":
        node.peers = [peer for peer in node.peers if peer != event["peer"]]
        node.on_peer_disconnected(event["peer"])
    elif name == "start":
        node.on_start()


def _transfer(fields: dict[str, Any]) -> tuple[str, str, str, int, int]:
    return fields["id"], fields["from"], fields["to"], fields["amount"], fields["fee"]
