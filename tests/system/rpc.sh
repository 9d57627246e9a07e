#!/usr/bin/env bash
# Calls every method of the OpenRPC document with an independent client, over HTTP and WebSocket.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
rumormill=$(program)
python_packages jsonrpcclient jsonschema websockets
start cluster.log "$rumormill" cluster hello --headless --rpc --duration 10m
until_ok "$rumormill" status --wait
directory=$(dirname "$(find "$XDG_DATA_HOME" -name rpc-address)")
"$work/venv/bin/python" "$root/tests/system/rpc.py" "$(cat "$directory/rpc-address")" "$(cat "$directory/rpc-token")"
