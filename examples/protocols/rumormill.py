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
simulation repeats exactly from its seed. What has to survive a restart belongs in `self.store`.

This file needs Python 3.9 or later, and no packages.
"""

from __future__ import annotations

import _thread
import json
import os
import sys
import time
import traceback
from dataclasses import dataclass
from random import Random
from typing import Any, BinaryIO

__all__ = ["Block", "Payment", "Protocol", "Reorg", "Transfer", "run"]

_MAX_ACTIONS = 10_000  # For one event. The node has the same limit, but cannot tell which line exceeds it.
_SLOW_SECONDS = 3  # The node ends the program after 5.
# The node checks the fields of actions too, but its message has no traceback.
_TYPES: dict[str, tuple[type, ...]] = {"to": (str,), "kind": (str,), "name": (str,), "id": (str,), "after": (float, int)}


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

    The `data` of messages and timers travels as JSON, and can have 64 KiB. Numbers and strings arrive exactly. A tuple comes back
    as a list, and the keys of a dictionary as strings.
    """

    id: str
    """This node, as 64 hex digits. It is also the node's account."""
    name: str
    """What the dashboard calls this node, such as "n3"."""
    members: tuple[str, ...]
    """The ids of all nodes of the preset, or of `--members`, in the same order on all nodes. They never change."""
    params: dict[str, Any]
    """The `[params]` of the preset and those of this node's group, or `--param` of a single node."""
    store: dict[str, Any]
    """What survives a restart. Change it like any dictionary, also inside its values; do not assign another one.

    It is saved after each event, before the messages of that event leave. Each value is JSON of at most 128 KiB. All values are
    compared after each event, so a store of many kilobytes makes a run slow.
    """
    now: float
    """The time of the current event in Unix seconds. It is virtual in a simulation."""
    clock: float
    """The same by this node's own clock, which the fault `clock_skew` shifts. `now` and timers are not affected."""
    peers: list[str]
    """The connected peers, sorted by id."""
    random: Random
    """This node's own generator, which follows from the seed of the run."""
    _rumormill: _Pipe

    def on_start(self) -> None:
        """The node has started. After a restart, this is a new instance that has only the `store` of the old one."""

    def on_peer_connected(self, peer: str, /) -> None:
        """A peer has connected. It is in `self.peers` already."""

    def on_peer_disconnected(self, peer: str, /) -> None:
        """A peer is gone. It is no longer in `self.peers`."""

    def on_message(self, peer: str, kind: str, data: Any, /) -> None:
        """A peer, or this node itself, has called `send` or `send_datagram`. The sender is authenticated."""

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

    def on_mined(self, block_id: str, height: int, /) -> None:
        """The block of `mine` is ready. It need not be on the main chain."""

    def on_fetched(self, block_id: str, height: int, /) -> None:
        """The block of `fetch` has arrived, and is valid."""

    def on_final(self, block_id: str, height: int, /) -> None:
        """The block of `finalize` is final. After a restart, this reports the last one again."""

    def on_refused(self, block_id: str, reason: str, /) -> None:
        """`mine`, `fetch` or `finalize` has failed. The reason is "invalid", "rival" (of a final block) or "displaced"."""

    def send(self, peer: str, kind: str, data: Any = None) -> None:
        """Sends a message to a peer or to this node. While the connection lasts, messages arrive once and in order."""
        self._rumormill.add({"do": "send", "to": peer, "kind": kind, "data": data})

    def send_datagram(self, peer: str, kind: str, data: Any = None) -> None:
        """The same, but a bad link loses, duplicates and reorders these messages, and a cut link drops them."""
        self._rumormill.add({"do": "send-datagram", "to": peer, "kind": kind, "data": data})

    def publish(self, kind: str, data: Any = None) -> None:
        """Sends a message to all other nodes that can be reached, over any number of hops. This node does not receive it."""
        self._rumormill.add({"do": "publish", "kind": kind, "data": data})

    def heard(self, rumor: object, peer: str | None = None) -> None:
        """Reports that a copy of a rumor has arrived from a peer, or without one that this node starts it. It sends nothing.

        Call it for every copy, also for repeats. The dashboard then follows the rumor like a published message, and results have
        its coverage, latency, hops and duplicates. `rumor` names it: a string or a number that is the same on all nodes.
        """
        self._rumormill.add({"do": "heard", "rumor": str(rumor), "from": peer})

    def set_timer(self, after: float, name: str, data: Any = None) -> None:
        """Calls `on_timer` once, after this many seconds. A timer does not replace another one of its name."""
        self._rumormill.add({"do": "timer", "after": after, "name": name, "data": data})

    def cancel_timer(self, name: str) -> None:
        """Cancels all timers with this name."""
        self._rumormill.add({"do": "cancel-timer", "name": name})

    def agree(self, key: str, value: Any) -> None:
        """Claims that a key has this value on all nodes, and for ever. A cluster's run fails when the key gets another one.

        The run remembers the last 100,000 keys.
        """
        self._rumormill.add({"do": "agree", "key": str(key), "value": value})

    def fail(self, text: str, details: str = "") -> None:
        """Fails a cluster's run with a reason of one line, and optional further lines. A single node only logs it.

        Unlike an exception, this returns, and the program keeps running.
        """
        self._rumormill.add({"do": "fail", "text": str(text), "details": str(details)})

    def report(self, text: str) -> None:
        """Writes to the log and the dashboard. The ids of nodes appear as their names."""
        self._rumormill.add({"do": "report", "text": str(text)})

    def set(self, name: str, value: float | str | bool) -> None:
        """Sets a value that the dashboard shows, and that expectations and reports can use.

        A node can have 16 values. A name has 1 to 32 lowercase letters, digits and `_`, and a text up to 64 bytes.
        """
        # Many programs set all their values after each event, which would be most of their actions.
        if self._rumormill.values.get(name) != (type(value), value):
            self._rumormill.add({"do": "set", "name": name, "value": value})
            self._rumormill.values[name] = type(value), value

    def pay(self, to: str, amount: int, fee: int = 1) -> None:
        """Pays an account, in hundredths of a coin. If the node rejects the payment, it logs a warning."""
        self._rumormill.add({"do": "pay", "to": to, "amount": amount, "fee": fee})

    def mine(self, parent: str | None = None) -> None:
        """Has this node build one block with waiting payments, on `parent` or on its tip. It replaces an unfinished request."""
        self._rumormill.add({"do": "mine", "parent": parent})

    def fetch(self, block_id: str) -> None:
        """Has this node download and validate a block. By itself, it does so only for the branch with the most work."""
        self._rumormill.add({"do": "fetch", "id": block_id})

    def finalize(self, block_id: str) -> None:
        """Makes a block final on this node: its main chain always contains it, also after a restart."""
        self._rumormill.add({"do": "finalize", "id": block_id})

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
        if name.startswith("on") and (name[2:3] == "_" or name[2:3].isupper()) and name not in handlers:
            print(f"warning: no event calls {protocol.__name__}.{name}. Events call {', '.join(handlers)}.", file=sys.stderr)
    # These came later. A program may have its own in a base class that follows Protocol, and would hide them.
    for base in protocol.__mro__[protocol.__mro__.index(Protocol) + 1 :]:
        for name in vars(base).keys() & {"agree", "cancel_timer", "fail", "fetch", "finalize", "heard", "mine", "send_datagram"}:
            if getattr(protocol, name) is getattr(Protocol, name):
                setattr(protocol, name, vars(base)[name])
    if sys.stdin.isatty():
        sys.exit(f'Rumormill starts this program:\n\n    rumormill cluster partition-heal --protocol "python3 {sys.argv[0]}"')

    # The actions get standard output to themselves. Moving the descriptor also catches libraries, child processes, and what
    # was printed before this call and is still buffered. It stays open to the end, so that the node sees the exit code.
    actions = os.fdopen(os.dup(1), "wb", closefd=False)
    os.dup2(2, 1)
    sys.stdout.flush()
    sys.stdout = sys.stderr

    if hasattr(sys, "set_int_max_str_digits"):
        sys.set_int_max_str_digits(0)

    pipe = _Pipe(sys.stdin.buffer, actions)
    nodes: dict[str, _Node] = {}
    try:
        event = pipe.read()
        members, is_debugged = tuple(event.get("members", ())), event.get("debug", False)
        if "PYTHONBREAKPOINT" not in os.environ:
            sys.breakpointhook = _debug if is_debugged else _refuse_to_debug
        if not is_debugged:
            _thread.start_new_thread(_watch, (pipe, _thread.get_ident()))
        while True:
            if event["event"] == "start":
                if event["node"] in nodes and nodes[event["node"]].has_own_store():
                    pipe.warn("a restart has lost `store`, because the program assigned its own. To keep it, use `store.update`")
                nodes[event["node"]] = _Node(protocol, pipe, event, members)
            nodes[event["node"]].handle(event)
            pipe.finish()
            event = pipe.read()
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


_ENCODER = json.JSONEncoder(separators=(",", ":"), allow_nan=False)


def _encode(value: Any, receiver: str) -> str:
    try:
        return _ENCODER.encode(value)
    except (TypeError, ValueError) as error:
        raise TypeError(f"`{receiver}` takes only what JSON can hold: {error}") from None


class _Pipe:
    """Reads events and writes actions. The actions of an event are collected, because a write costs more than most handlers."""

    def __init__(self, events: BinaryIO, actions: BinaryIO) -> None:
        self._events = events
        self._actions = actions
        self._lines: list[str] = []
        self._warnings: set[str] = set()
        self._count = 0
        self.values: dict[str, tuple[type, object]] = {}
        """What the node of the current event has set. The type tells True from 1."""
        self.finished = 0
        """The number of events that are done."""
        self.waits = False
        """Whether the program waits for the node."""

    def read(self) -> Any:
        self.waits = True
        line = self._events.readline()
        self.waits = False
        if not line.endswith(b"\n"):
            raise _Closed
        return json.loads(line.decode())

    def add(self, action: dict[str, Any]) -> None:
        self._count += 1
        if self._count > _MAX_ACTIONS:
            raise RuntimeError(f"more than {_MAX_ACTIONS} actions for one event. Look for a loop that does not end")
        for field, types in _TYPES.items():
            if field in action and not isinstance(action[field], types):
                raise TypeError(f"`{action['do']}` needs a {types[0].__name__} for `{field}`, but got {action[field]!r}")
        # Encoding now keeps later changes out of the data, and puts the caller into the traceback of an error.
        self._lines.append(_encode(action, action["do"]))

    def warn(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            print(f"warning: {text}", file=sys.stderr)

    def ask(self, question: dict[str, Any]) -> Any:
        self.add(question)
        self._flush()
        return self.read()["answer"]

    def finish(self) -> None:
        # What is printed belongs to the node of the current event, so it must be out before `done`.
        sys.stderr.flush()
        self._lines.append('{"do":"done"}')
        self._flush()
        self._count, self.finished = 0, self.finished + 1

    def _flush(self) -> None:
        text = "\n".join(self._lines) + "\n"
        self._lines.clear()
        try:
            self._actions.write(text.encode())
            self._actions.flush()
        except BrokenPipeError:
            raise _Closed from None


class _Node:
    """An instance of the protocol, and what the node has of its store."""

    def __init__(self, protocol: type[Protocol], pipe: _Pipe, event: dict[str, Any], members: tuple[str, ...]) -> None:
        self._pipe = pipe
        self._values = pipe.values = {}
        self._store: dict[str, Any] = event.get("store", {})
        self._saved = {key: _encode(value, "store") for key, value in self._store.items()}
        self._all_saved = _encode(self._store, "store")
        # The sum is a new object, so a program that has set its own `clock` is recognized, even if that is `now`.
        self._clock = event.get("clock", event["time"]) + 0.0
        # The attributes are set before `__init__`, which can therefore use them and need not call `super().__init__()`.
        node = self._node = protocol.__new__(protocol)
        node.id, node.now, node.peers = event["node"], event["time"], []
        node.random, node._rumormill = Random(event["seed"]), pipe
        # These came later, so a program may have its own attributes or methods with their names.
        given = {"name": event.get("name"), "members": members, "params": event.get("params", {})}
        given.update(store=self._store, clock=self._clock)
        vars(node).update({name: value for name, value in given.items() if not hasattr(protocol, name)})
        protocol.__init__(node)

    def has_own_store(self) -> bool:
        store = vars(self._node).get("store")
        return isinstance(store, dict) and store is not self._store

    def handle(self, event: dict[str, Any]) -> None:
        self._node.now, self._pipe.values = event["time"], self._values
        if vars(self._node).get("clock") is self._clock:
            self._clock = self._node.clock = event.get("clock", event["time"]) + 0.0
        _dispatch(self._node, event)
        if self._store or self._saved:
            self._save()

    def _save(self) -> None:
        """Compares the texts of the values, which also finds a change through another name of a stored list."""
        try:
            everything = _ENCODER.encode(self._store)
        except (TypeError, ValueError):
            everything = ""  # The error below names the key.
        if everything == self._all_saved:
            return
        for key in sorted(self._saved.keys() - self._store.keys()):
            self._pipe.add({"do": "remove", "key": key})
        saved = {key: _encode(value, f"store[{key!r}]") for key, value in self._store.items()}
        for key, text in saved.items():
            if not isinstance(key, str):
                raise TypeError(f"the keys of `store` are strings, but one is {key!r}")
            if text != self._saved.get(key):
                self._pipe.add({"do": "store", "key": key, "value": self._store[key]})
                if json.loads(text) != self._store[key]:
                    self._pipe.warn(f"a restart changes store[{key!r}]: tuples come back as lists, and keys as strings")
        self._saved, self._all_saved = saved, everything


def _dispatch(node: Protocol, event: dict[str, Any]) -> None:
    """Calls the method for an event. Events of later versions are ignored."""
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
    elif name in ("mined", "fetched", "final"):
        getattr(node, f"on_{name}")(event["id"], event["height"])
    elif name == "refused":
        node.on_refused(event["id"], event["reason"])
    elif name == "start":
        node.on_start()


def _transfer(fields: dict[str, Any]) -> tuple[str, str, str, int, int]:
    return fields["id"], fields["from"], fields["to"], fields["amount"], fields["fee"]


def _watch(pipe: _Pipe, thread: int) -> None:
    """Prints where an event is that takes long, before the node ends the program. Unlike a signal, this works on all systems."""
    parent, seconds = os.getppid(), 0.0
    while True:
        finished = pipe.finished
        time.sleep(0.5)
        # A loop that asks the node questions ends by the number of its actions.
        seconds = seconds + 0.5 if pipe.finished == finished and not pipe.waits else 0
        if seconds > 0 and os.getppid() != parent:
            os._exit(1)  # The node was killed, so nothing else would end this event.
        if seconds == _SLOW_SECONDS:
            frames = traceback.extract_stack(sys._current_frames()[thread])
            first = next(index for index, frame in enumerate(frames) if frame.filename == __file__)
            lines = traceback.format_list([frame for frame in frames[first:] if frame.filename != __file__])
            print(f"After {_SLOW_SECONDS} s, the event is still at:\n{''.join(lines)}", end="", file=sys.stderr, flush=True)


def _debug() -> None:
    """`breakpoint()`: standard input and output belong to the node, so the debugger opens the terminal."""
    import pdb  # noqa: T100 (this is the debugger)

    terminal = "CON" if os.name == "nt" else "/dev/tty"
    keys, screen = open(terminal), open(terminal, "w")  # noqa: SIM115 (the debugger uses them after this function)
    pdb.Pdb(stdin=keys, stdout=screen).set_trace(sys._getframe(1))


def _refuse_to_debug() -> None:
    raise RuntimeError("breakpoint() needs the options --protocol-debug and --headless")
