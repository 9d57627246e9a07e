#!/usr/bin/env bash
# A node with the default settings connects to a peer over a round trip of 1.2 s, and downloads its chain.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
need jq jq
need python3 python3
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
[ -c /dev/net/tun ] || skip "the line needs TUN devices"
rumormill=$(program)
prefix="rmsat$$"

remove_namespaces() {
    ip netns del "$prefix-near" 2>/dev/null || true
    ip netns del "$prefix-far" 2>/dev/null || true
    cleanup
}
trap remove_namespaces EXIT

call() { ip netns exec "$prefix-$1" "$rumormill" rpc "${@:2}" --node "$work/$1"; }

has_chain() { call near chain_tip | jq -e '.height == 100'; }

# Takes the name of the namespace, the node's IP address, and its peers.
start_node() {
    ip -n "$prefix-$1" link set lo up
    ip -n "$prefix-$1" addr add "$2/24" dev "$1"
    ip -n "$prefix-$1" link set "$1" up
    start "$1.log" ip netns exec "$prefix-$1" "$rumormill" node 8100 "${@:3}" --listen "$2" --data-dir "$work/$1" --no-mine --json
    until_ok call "$1" chain_tip
}

for name in near far; do
    ip netns add "$prefix-$name" 2>/dev/null || skip "network namespaces are not permitted here"
done
start line.log ip netns exec "$prefix-near" python3 "$root/tests/system/delay.py" 0.6 near far
until_ok ip -n "$prefix-near" link set far netns "$prefix-far"

start_node far 192.168.8.1
call far mining_mine blocks=100 >/dev/null
start_node near 192.168.8.2 192.168.8.1:8100
patience=${PATIENCE:-180} until_ok has_chain

penalties=$(jq -Rc 'fromjson? | select(.event == "reputation" and .delta < 0)' "$work/near.log" "$work/far.log")
[ -z "$penalties" ] || fail "a node has blamed its peer: $penalties"
