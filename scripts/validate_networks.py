"""The chapters of scripts/validate that simulate a network from elsewhere. Each function returns the rows of a table."""

import csv
import heapq
import json
import math
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from pathlib import Path
from statistics import mean, stdev

TOPOLOGY = (
    "https://raw.githubusercontent.com/input-output-hk/ouroboros-leios/0200037f9a097831930778e54ef2b2cebb4c558e"
    "/data/simulation/pseudo-mainnet/topology-v2.yaml"
)


def arrivals(program, nodes, links, settings):
    """Simulates a network file with these tables. Returns a dictionary for each arrival of a block at a node."""
    with tempfile.TemporaryDirectory() as directory:
        preset, network, times = [Path(directory) / name for name in ("network.toml", "network.csv", "arrivals.csv")]
        with network.open("w", newline="") as file:
            csv.writer(file).writerows([*nodes, [], *links])
        preset.write_text(f"""
title = "Network file"
about = "When blocks arrive at the nodes of a network file."
seed = 1
engine = "simulation"
measure_from = "1m"
topology.file = "network.csv"
chain.constant_difficulty = true
nodes.profile = "public"
timing.ping = "1h"    # With fewer pings, the simulation takes less time.
{settings}""")
        command = [program, "cluster", preset, "--headless", "--speed", "max", "--arrivals", times]
        result = subprocess.run(command, capture_output=True, text=True)
        # Exit code 1: the last block has not reached all nodes.
        if result.returncode > 1:
            sys.exit(result.stderr)
        with times.open() as lines:
            return list(csv.DictReader(lines))


def paths_from(start, peers):
    """The lowest latency from a node to each node, and the number of links on that path (Dijkstra)."""
    paths, queue = {}, [(0, 0, start)]
    while queue:
        latency, links, node = heapq.heappop(queue)
        if node not in paths:
            paths[node] = latency, links
            for peer, more in peers[node].items():
                heapq.heappush(queue, (latency + more, links + 1, peer))
    return paths


def shortest_paths(program, topology):
    # The file is YAML, but also valid JSON.
    topology = json.loads(topology.read_text())["nodes"]
    index = {name: place for place, name in enumerate(topology)}
    peers = defaultdict(dict)
    for name, node in topology.items():
        for peer, link in node["producers"].items():
            one, other = index[name], index[peer]
            peers[one][other] = peers[other][one] = link["latency-ms"]
    nodes = [("id", "stake"), *((index[name], node["stake"]) for name, node in topology.items())]
    links = [("source", "target", "latency")]
    links += [(one, other, latency) for one in peers for other, latency in peers[one].items() if one < other]
    settings = """
duration = "1h"
nodes.mining = { nodes = "all", seal = "clock", block_time = "1m" }
relay.fan_out = 1000
"""
    paths = {}
    groups = defaultdict(list)
    for arrival in arrivals(program, nodes, links, settings):
        miner, node = int(arrival["miner"]), int(arrival["node"])
        if miner != node:
            if miner not in paths:
                paths[miner] = paths_from(miner, peers)
            latency, count = paths[miner][node]
            groups[(count - 1) // 5].append((latency, int(arrival["delay_us"]) / 1e3))
    yield "Links on the path", "Arrivals", "Shortest path, mean", "Measured, mean", "Smallest difference", "Largest difference"
    for group, times in sorted(groups.items()):
        differences = [measured - shortest for shortest, measured in times]
        results = [*map(mean, zip(*times)), min(differences), max(differences)]
        yield f"{5 * group + 1} to {5 * group + 5}", f"{len(times):,}", *[f"{result:.2f} ms" for result in results]


# SimBlock's mean latencies between its regions in ms, and the bandwidths of the nodes there in Mbit/s.
LATENCIES = [
    (32, 124, 184, 198, 151, 189),
    (124, 11, 227, 237, 252, 294),
    (184, 227, 88, 325, 301, 322),
    (198, 237, 325, 85, 58, 198),
    (151, 252, 301, 58, 12, 126),
    (189, 294, 322, 198, 126, 16),
]
UPLOADS = (19.2, 20.7, 5.8, 15.7, 10.2, 11.3)
DOWNLOADS = (52, 40, 18, 22.8, 22.8, 29.9)
BLOCK_SIZE = 535  # kB


def times_by_miner(blocks, needed):
    """The times in which the blocks of each miner reached a number of nodes. A block is a list of times and nodes."""
    times = defaultdict(list)
    for block in map(sorted, blocks.values()):
        if len(block) >= needed:
            mined, miner = block[0]
            times[miner].append(block[needed - 1][0] - mined)
    return times


def simblock(program, output):
    regions, ends, blocks = {}, set(), defaultdict(list)
    for event in json.loads((output / "output.json").read_text()):
        match event["kind"], event["content"]:
            case "add-node", node:
                regions[node["node-id"]] = node["region-id"]
            case "add-link", link:
                ends.add((link["begin-node-id"], link["end-node-id"]))
            case "add-block", arrival:
                blocks[arrival["block-id"]].append((arrival["timestamp"], arrival["node-id"]))
    # The same nodes mine.
    mined = Counter(min(block)[1] for block in blocks.values())
    nodes = [(node, mined[node], UPLOADS[region], DOWNLOADS[region]) for node, region in regions.items()]
    links, busy_links = [], []
    for one, other in sorted(ends):
        latency = LATENCIES[regions[one]][regions[other]]
        links.append((one, other, latency))
        # SimBlock adds 10 ms to the latency of an announcement and of a request, and 2 ms to that of a block. Here, the three messages
        # have the same latency, and the bandwidth is so low that the node is busy for as long as in SimBlock.
        busy = 8 * BLOCK_SIZE / min(UPLOADS[regions[one]], DOWNLOADS[regions[other]]) + latency + 2
        busy_links.append((one, other, 2 * (latency + 10) / 3, 8 * BLOCK_SIZE / busy))
    settings = f"""
duration = "17h"
nodes.mining = {{ nodes = "all", seal = "clock", block_time = "10m" }}
nodes.uploads = "sequential"
chain.padding = "{BLOCK_SIZE} kB"
relay.fan_out = 0
timing.shortest_timeout = "1m"
timing.longest_timeout = "1m"
"""
    yield "Next upload in Rumormill", "Nodes reached", "SimBlock", "Rumormill", "Difference", "Standard error"
    miners = [node[:2] for node in nodes]
    for name, node_table, link_table in (
        ("When the last one is sent", [("id", "hash_power", "upload", "download"), *nodes], [("source", "target", "latency"), *links]),
        ("When the last one has arrived", [("id", "hash_power"), *miners], [("source", "target", "latency", "bandwidth"), *busy_links]),
    ):
        found = defaultdict(list)
        for arrival in arrivals(program, node_table, link_table, settings):
            # SimBlock's first node is 1.
            found[arrival["block"]].append((int(arrival["delay_us"]) / 1e3, int(arrival["node"]) + 1))
        for share in (0.5, 0.9):
            needed = math.ceil(share * len(regions))
            expected = {miner: mean(times) for miner, times in times_by_miner(blocks, needed).items()}
            measured = times_by_miner(found, needed)
            # Each block is compared with SimBlock's blocks of the same miner.
            times = [(expected[miner], time) for miner in measured if miner in expected for time in measured[miner]]
            theirs, ours = map(mean, zip(*times))
            error = stdev(time - other for other, time in times) / math.sqrt(len(times))
            yield name, f"{share:.0%}", f"{theirs:,.0f} ms", f"{ours:,.0f} ms", f"{ours / theirs - 1:+.1%}", f"{error / theirs:.1%}"
