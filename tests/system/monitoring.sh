#!/usr/bin/env bash
# A Prometheus server collects the metrics of a cluster with an attacker, and promtool checks them.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need promtool prometheus
rumormill=$(program)
start cluster.log "$rumormill" cluster spam --engine sockets --headless --rpc --duration 10m
until_ok "$rumormill" status --wait
address=$(cat "$(find "$XDG_DATA_HOME" -name rpc-address)")
curl -sf "http://$address/metrics" | promtool check metrics || fail "promtool rejects the metrics"

cat >"$work/prometheus.yml" <<YAML
global: { scrape_interval: 1s }
scrape_configs:
  - job_name: rumormill
    static_configs: [{ targets: ["$address"] }]
YAML
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
start prometheus.log prometheus --config.file="$work/prometheus.yml" --storage.tsdb.path="$work/tsdb" --web.listen-address="127.0.0.1:$port"
has_blocks() { curl -sf "http://127.0.0.1:$port/api/v1/query?query=rumormill_block_height%3E0" | grep -q '"node":"n2"'; }
until_ok has_blocks
# Every query of the Grafana dashboard has a result.
python3 - "$root/docs/grafana/rumormill.json" "http://127.0.0.1:$port" <<'PYTHON'
import json, sys, time, urllib.parse, urllib.request
dashboard, server = json.load(open(sys.argv[1])), sys.argv[2]
queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
end = time.monotonic() + 60
for query in queries:
    url = f"{server}/api/v1/query?" + urllib.parse.urlencode({"query": query.replace("$__rate_interval", "10s")})
    # Rates need several samples.
    while not json.load(urllib.request.urlopen(url))["data"]["result"]:
        assert time.monotonic() < end, f"no result: {query}"
        time.sleep(0.5)
print(f"Prometheus collects the metrics; {len(queries)} queries of the Grafana dashboard have results")
PYTHON
