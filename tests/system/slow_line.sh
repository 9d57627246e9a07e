#!/usr/bin/env bash
# A new node joins eleven busy peers over a line of 256 kbit/s, with real TCP congestion. It isn't ready before it has the chain, doesn't
# request it again and again, and keeps its peers. For a longer trial, set BLOCKS, and WARM_UP to the seconds in which payments fill further blocks.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
need curl curl
need jq jq
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
rumormill=$(program)
blocks=${BLOCKS:-2500}
prefix="rmline$$"

remove_namespaces() {
    ip netns del "$prefix-cluster" 2>/dev/null || true
    ip netns del "$prefix-home" 2>/dev/null || true
    cleanup
}
trap remove_namespaces EXIT

inside() { ip netns exec "$prefix-$1" "${@:2}"; }

call() { inside home "$rumormill" rpc "$1" --node "$work/new"; }

# A cluster listens on 127.0.0.1, so the new node's namespace routes that address over the line, and uses 127.0.0.2 for RPC.
connect_namespaces() {
    local name
    for name in cluster home; do
        ip netns add "$prefix-$name" 2>/dev/null || skip "network namespaces are not permitted here"
        inside $name ip link set lo up
    done
    inside cluster ip link add name line type veth peer name line netns "$prefix-home" || skip "veth pairs are not permitted here"
    inside cluster ip addr add 192.168.7.1/24 dev line
    inside home ip addr add 192.168.7.2/24 dev line
    for name in cluster home; do
        inside $name ip link set line up
        inside $name tee /proc/sys/net/ipv4/conf/line/route_localnet <<<1 >/dev/null || skip "routes cannot be set here"
    done

    inside home ip addr del 127.0.0.1/8 dev lo
    inside home ip addr add 127.0.0.2/32 dev lo
    inside home ip route add 127.0.0.1 via 192.168.7.1 src 192.168.7.2
    inside cluster tc qdisc replace dev line root tbf rate 256kbit burst 4k latency 300ms || skip "links cannot be shaped here"
}

cat >"$work/busy.toml" <<END
title = "Eleven busy nodes"
about = "They have a long chain, and keep paying each other."
seed = 1
duration = "1h"

[nodes]
count = 11
mining = { nodes = "all", block_time = "4s", tries_per_second = 2 }

[chain]
blocks = $blocks

[topology]
kind = "mesh"

[traffic]
transactions_per_second = 13
END

connect_namespaces
start cluster.log ip netns exec "$prefix-cluster" "$rumormill" cluster "$work/busy.toml" --data-dir "$work/cluster" --headless
patience=180 until_ok grep -q "n10 .*listening on" "$work/cluster.log"
sleep "${WARM_UP:-0}"

mapfile -t peers < <(grep -o 'listening on 127.0.0.1:[0-9]*' "$work/cluster.log" | cut -d' ' -f3)
began=$SECONDS
start new.log ip netns exec "$prefix-home" "$rumormill" node 8100 "${peers[@]}" --cluster "$work/cluster" \
    --data-dir "$work/new" --listen 192.168.7.2 --rpc-listen 127.0.0.2 --max-outbound 11 --tries 2 --json
patience=${PATIENCE:-300} until_ok inside home curl --fail --silent http://127.0.0.2:9100/ready

on_the_line=$(ip -n "$prefix-home" -json -statistics link show line | jq '.[0].stats64.rx.bytes')
height=$(call node_status | jq .height)
echo "ready at block $height after $((SECONDS - began)) s, with $on_the_line bytes on the line"
[ "$height" -ge "$blocks" ] || fail "the node is ready too early"

# A header takes about 170 bytes. A peer that loses packets for seconds is replaced, so one answer may still arrive twice.
headers=$(call net_peers | jq '[.[].traffic[] | select(.kind == "headers").bytes_in] | add // 0')
[ "$headers" -lt $(((height + 2000) * 170 * 11 / 10)) ] || fail "the headers of $height blocks took $headers bytes"

penalties=$(jq -Rc 'fromjson? | select(.event == "reputation" and .delta < 0)' "$work/new.log")
[ -z "$penalties" ] || fail "the node has blamed its peers: $penalties"

# A busy machine may miss the deadline of a handshake, and now and then another one. A congested line loses dozens of connections.
# Two nodes that dial each other at once close one of the two connections, and stay peers.
lost=$(jq -Rc 'fromjson? | select(.event == "disconnected" and .traffic.messages_in > 2)
    | select(.reason | contains("another connection") | not)' "$work/new.log")
[ "$(wc -l <<<"$lost")" -le 3 ] || fail "the node has lost peers: $lost"
