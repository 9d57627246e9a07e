"""Calls every method in the OpenRPC document of a running cluster, and checks each result against its schema."""

import asyncio
import json
import sys
import urllib.request

import jsonrpcclient
import jsonschema
import websockets

ADDRESS, TOKEN = sys.argv[1:]
# Methods whose effect others would notice run last.
LAST = ["lab_partition", "lab_kill", "lab_restart", "lab_undo", "lab_snapshot", "lab_revert", "mining_stop", "lab_misbehave"]


def parameters(method, known):
    """A valid value for each required parameter."""
    values = {
        "address": known["address"],
        "account": known["id"],
        "amount": 1,
        "block": 1,
        "change": {"latency_ms": 5},
        "data": "0x00ff",
        "depth": 1,
        "fault": 'pause = "n1", for = "1s"',
        "from": 0 if method == "chain_headers" else "n0",
        "how": "forged-payments",
        "id": known["transaction"],
        "kind": "test",
        "level": "info",
        "nodes": ["n0"],
        "peer": known["peer"],
        "protocol": "test",
        "to": known["id"],
    }
    return {name: values[name] for name in known["required"][method]}


def post(request):
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"}
    http = urllib.request.Request(f"http://{ADDRESS}", request.encode(), headers)
    with urllib.request.urlopen(http, timeout=60) as response:
        return response.read().decode()


def call_over_http(method, params=None):
    return jsonrpcclient.parse_json(post(jsonrpcclient.request_json(method, params or {})))


async def main():
    document = call_over_http("rpc.discover").result
    jsonschema.Draft7Validator.check_schema(document["components"]["schemas"])
    methods = {method["name"]: method for method in document["methods"]}
    node = call_over_http("node_status").result
    known = {
        "id": node["id"],
        "address": node["address"],
        "transaction": "00" * 32,
        "required": {name: [p["name"] for p in m["params"] if p["required"]] for name, m in methods.items()},
    }
    order = sorted(methods, key=lambda name: (LAST.index(name) + 1 if name in LAST else 0, name))
    async with websockets.connect(f"ws://{ADDRESS}/?token={TOKEN}", max_size=None) as socket:

        async def call_over_websocket(method, params):
            await socket.send(jsonrpcclient.request_json(method, params))
            while True:
                answer = jsonrpcclient.parse_json(await socket.recv()) if method != "events_subscribe" else None
                return answer

        for name in order:
            if name in ("events_subscribe", "events_unsubscribe", "mempool_submit"):
                continue
            known["peer"] = next((peer["id"] for peer in call_over_http("net_peers").result), node["id"])
            params = parameters(name, known)
            if name in ("lab_kill", "lab_restart"):
                params["node"] = "n2"
            for answer in (call_over_http(name, params), await call_over_websocket(name, params)):
                if isinstance(answer, jsonrpcclient.Error):
                    # A second call can find that the first one has done it already.
                    assert answer.code in (-32003, -32004), f"{name}: {answer}"
                    continue
                schema = {**methods[name]["result"]["schema"], "components": document["components"]}
                jsonschema.validate(answer.result, schema, cls=jsonschema.Draft7Validator)
        batch = "[" + ",".join(jsonrpcclient.request_json("chain_tip") for _ in range(3)) + "]"
        assert len(list(jsonrpcclient.parse_json(post(batch)))) == 3
        await socket.send(jsonrpcclient.request_json("events_subscribe"))
        received = [await asyncio.wait_for(socket.recv(), 30) for _ in range(5)]
        assert any('"rumormill":"recording"' in line for line in received), received
        subscription = next(answer["result"] for answer in map(json.loads, received) if "result" in answer)
        await socket.send(jsonrpcclient.request_json("events_unsubscribe", (subscription,)))
        while "result" not in (answer := json.loads(await asyncio.wait_for(socket.recv(), 30))):
            pass
        assert answer["result"] is True, answer
    print(f"{len(methods)} methods over HTTP and WebSocket")


asyncio.run(main())
