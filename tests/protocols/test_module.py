"""Runs small programs on the Python module, and checks the lines that they write."""

import json
import os
import subprocess
import sys
import textwrap
import unittest
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[2] / "examples" / "protocols"
A, B, C = "a" * 64, "b" * 64, "c" * 64
DONE = {"do": "done"}
TRANSFER = {"id": "p", "from": A, "to": B, "amount": 250, "fee": 1}


def event(event, node=A, **fields):
    return {"event": event, "node": node, "time": 100.5, **fields}


def start(node=A, seed=1, **fields):
    return event("start", node, seed=seed, **fields)


def serve(body, *lines, before="", bases="Protocol"):
    """Runs a class with this body until its input ends."""
    body = textwrap.indent(textwrap.dedent(body), "    ")
    source = f"from rumormill import Protocol, run\n{before}\nclass Test({bases}):\n{body}\nrun(Test)"
    result = subprocess.run(
        [sys.executable, "-B", "-c", source],
        input="".join(json.dumps(line) + "\n" for line in lines),
        cwd=EXAMPLES,
        env={name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    result.actions = [json.loads(line) for line in result.stdout.splitlines()]
    result.reports = [action["text"] for action in result.actions if action["do"] == "report"]
    return result


class ModuleTest(unittest.TestCase):
    def test_value_is_sent_only_if_it_is_new_for_its_node(self):
        body = """
            def on_start(self):
                for value in (1, 1, True):
                    self.set("a", value)
            def on_timer(self, name, data):
                self.set("a", True)
        """
        result = serve(body, start(), start(B), event("timer", name="t"), start())
        self.assertEqual(json.dumps([action["value"] for action in result.actions if action != DONE]), json.dumps([1, True] * 3))

    def test_each_action_is_a_line_and_done_is_last(self):
        body = """
            def on_start(self):
                data = [1]
                self.send("b", "ping", data)
                data.append(2)
                self.publish("news")
                self.set_timer(0.5, "tick", data)
                self.report("two\\nlines")
                self.set("round", 7)
                self.pay("b", 250)
                self.send_datagram("b", "ping")
                self.cancel_timer("tick")
                self.agree("leader", "b")
                self.mine()
                self.fetch("x")
                self.finalize("x")
                self.fail("two leaders")
        """
        result = serve(body, start())
        expected = [
            {"do": "send", "to": "b", "kind": "ping", "data": [1]},
            {"do": "publish", "kind": "news", "data": None},
            {"do": "timer", "after": 0.5, "name": "tick", "data": [1, 2]},
            {"do": "report", "text": "two\nlines"},
            {"do": "set", "name": "round", "value": 7},
            {"do": "pay", "to": "b", "amount": 250, "fee": 1},
            {"do": "send-datagram", "to": "b", "kind": "ping", "data": None},
            {"do": "cancel-timer", "name": "tick"},
            {"do": "agree", "key": "leader", "value": "b"},
            {"do": "mine", "parent": None},
            {"do": "fetch", "id": "x"},
            {"do": "finalize", "id": "x"},
            {"do": "fail", "text": "two leaders", "details": ""},
            DONE,
        ]
        self.assertEqual((result.returncode, result.stderr, result.actions), (0, "", expected))

    def test_each_event_calls_its_method(self):
        body = """
            def record(self, *arguments):
                self.report([list(vars(a).values()) if hasattr(a, "__dict__") else a for a in arguments])
            on_peer_connected = on_peer_disconnected = on_message = on_published = record
            on_timer = on_tip = on_reorg = on_payment = on_mined = on_fetched = on_final = on_refused = record
        """
        cases = [
            (event("peer-connected", peer=B), [B]),
            (event("peer-disconnected", peer=B), [B]),
            (event("message", kind="ping", data=1, **{"from": B}), [B, "ping", 1]),
            (event("published", origin=C, kind="news", data=None), [C, "news", None]),
            (event("timer", name="tick", data=[2]), ["tick", [2]]),
            (event("tip", id="t", height=3), ["t", 3]),
            (event("reorg", depth=2, fork_height=1, old_tip="o", new_tip="n"), [[2, 1, "o", "n"]]),
            (event("payment", state="confirmed", height=4, **TRANSFER), [["p", A, B, 250, 1, "confirmed", 4]]),
            *((event(name, id=name, height=3), [name, 3]) for name in ("mined", "fetched", "final")),
            (event("refused", id="x", reason="rival"), ["x", "rival"]),
        ]
        result = serve(body, start(), *({**line, "later_field": 0} for line, _ in cases))
        self.assertEqual(result.reports, [str(arguments) for _, arguments in cases])

    def test_an_unknown_event_is_answered(self):
        self.assertEqual(serve("pass", start(), event("later-event")).actions, [DONE, DONE])

    def test_nodes_have_their_own_state_and_lose_it_in_a_restart(self):
        body = """
            def __init__(self):
                self.name, self.count = self.id[0], 0
            def on_peer_connected(self, peer):
                self.count += 1
                self.report(f"{self.name} {self.count} {''.join(peer[0] for peer in self.peers)} {self.now}")
            on_peer_disconnected = on_peer_connected
        """
        lines = [start(), start(B), event("peer-connected", peer=C), event("peer-connected", peer=B, time=101)]
        lines += [
            event("peer-connected", B, peer=A),
            event("peer-disconnected", peer=B),
            start(),
            event("peer-connected", peer=B),
        ]
        self.assertEqual(serve(body, *lines).reports, ["a 1 c 100.5", "a 2 bc 101", "b 1 a 100.5", "a 3 c 100.5", "a 1 b 100.5"])

    def test_randomness_follows_from_the_seed(self):
        result = serve("def on_start(self): self.report(self.random.random())", start(A, 5), start(B, 6), start(C, 5))
        self.assertEqual(result.reports[0], result.reports[2])
        self.assertNotEqual(result.reports[0], result.reports[1])

    def test_questions_are_answered_in_place(self):
        body = """
            def on_start(self):
                block = self.block(3)
                self.report((block.parent, block.payments[0].amount, self.block("x"), self.block(0).payments, self.balance()))
        """
        block = {"id": "i", "parent": "h", "height": 3, "time": 9.0, "miner": B, "on_main_chain": True, "payments": [TRANSFER]}
        answers = [block, None, {**block, "payments": None}, 1250]
        result = serve(body, start(), *({"answer": answer} for answer in answers))
        self.assertEqual(result.actions[:2], [{"do": "block", "height": 3}, {"do": "block", "id": "x"}])
        self.assertEqual(result.reports, ["('h', 250, None, None, 1250)"])

    def test_input_that_closes_during_a_question_ends_the_program_quietly(self):
        result = serve("def on_start(self): self.balance()", start())
        self.assertEqual((result.returncode, result.stderr), (0, ""))

    def test_all_other_output_goes_to_standard_error(self):
        result = serve("def on_start(self): print('late'); os.write(1, b'raw')", start(), before="import os; print('early')")
        self.assertEqual((result.actions, result.stderr), ([DONE], "early\nlate\nraw"))

    def test_an_exception_shows_only_the_frames_of_the_protocol(self):
        result = serve("def on_start(self): 1 / 0", start())
        self.assertEqual((result.returncode, result.actions), (1, []))
        self.assertRegex(result.stderr, "(?s)in on_start.*ZeroDivisionError")
        self.assertNotIn("rumormill.py", result.stderr)

    def test_data_that_is_not_json_is_an_error_of_the_caller(self):
        for data in "{1}", "float('nan')":
            result = serve(f"def on_start(self): self.publish('news', {data})", start())
            self.assertEqual(result.returncode, 1)
            self.assertRegex(result.stderr, "(?s)in on_start.*`publish` takes only what JSON can hold")

    def test_a_misspelled_method_is_a_warning(self):
        result = serve("on_mesage = onStart = once = print", start())
        self.assertEqual(result.actions, [DONE])
        self.assertEqual([line.split()[4] for line in result.stderr.splitlines()], ["Test.onStart.", "Test.on_mesage."])

    def test_an_argument_of_the_wrong_type_is_an_error_of_the_caller(self):
        result = serve("def on_start(self): self.set_timer('tick', 1)", start())
        self.assertRegex(result.stderr, "(?s)in on_start.*`timer` needs a str for `name`, but got 1")

    def test_only_changes_of_the_store_are_saved(self):
        body = """
            def on_start(self):
                self.log = self.store["log"]
            def on_timer(self, name, data):
                exec(name)
        """
        changes = ["self.log[0].append(2)", "self.store['term'] = 1", "del self.store['term']", "self.store.clear()"]
        result = serve(body, start(store={"log": [[1]], "term": 1}), *(event("timer", name=change) for change in changes))
        expected = [DONE, {"do": "store", "key": "log", "value": [[1, 2]]}, DONE, DONE]
        expected += [{"do": "remove", "key": "term"}, DONE, {"do": "remove", "key": "log"}, DONE]
        self.assertEqual((result.stderr, result.actions), ("", expected))

    def test_what_a_restart_would_change_or_lose_is_reported(self):
        for change, code, message in [
            ("self.store['votes'] = {1: 'a'}", 0, "warning: a restart changes store['votes']"),
            ("self.store['log'] = [(1, 'a')]", 0, "warning: a restart changes store['log']"),
            ("self.store['votes'] = {'a'}", 1, "`store['votes']` takes only what JSON can hold"),
            ("self.store = {'term': 1}", 0, "warning: a restart has lost `store`"),
            ("self.store[7] = 1", 1, "the keys of `store` are strings"),
        ]:
            result = serve(f"def on_start(self): {change}", start(), start())
            self.assertEqual(result.returncode, code)
            self.assertIn(message, result.stderr)

    def test_own_names_of_an_earlier_program_win(self):
        body = """
            name = "mine"
            def __init__(self):
                self.store, self.clock = {"a set"}, self.now
            @property
            def members(self):
                return "own"
            def on_timer(self, name, data):
                self.report((self.name, self.store, self.clock, self.members, self.params(), self.mine()))
        """
        mixin = "class Mixin:\n def params(self): return 1\n def mine(self): return 2"
        result = serve(body, start(name="n0"), event("timer", name="", time=200), before=mixin, bases="Protocol, Mixin")
        self.assertEqual(result.reports, ["('mine', {'a set'}, 100.5, 'own', 1, 2)"], result.stderr)
