#!/usr/bin/env bash
# Nodes behind routers with real NAT, each in a network namespace. Two of them connect by hole punching, and go on without the public
# node. Two others have routers with random ports, and say why they cannot connect.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
need nft nftables
need curl curl
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
prefix="rmnat$$"
namespaces=()
remove_namespaces() {
    for name in "${namespaces[@]}"; do ip netns del "$prefix-$name" 2>/dev/null || true; done
    cleanup
}
trap remove_namespaces EXIT

inside() { ip netns exec "$prefix-$1" "${@:2}"; }

namespace() {
    ip netns add "$prefix-$1" 2>/dev/null || skip "network namespaces are not permitted here"
    namespaces+=("$1")
    inside "$1" ip link set lo up
}

# A namespace whose interface `wan` has the address 203.0.113.NUMBER on the bridge: on_internet NAME NUMBER
on_internet() {
    namespace "$1"
    inside internet ip link add "port$2" type veth peer name wan netns "$prefix-$1" || skip "veth pairs are not permitted here"
    inside internet ip link set "port$2" master bridge up
    inside "$1" ip addr add "203.0.113.$2/24" dev wan
    inside "$1" ip link set wan up
}

# A host behind a router of its own: at_home NAME NUMBER [FLAG OF MASQUERADE]
at_home() {
    local router=$1-router
    on_internet "$router" "$2"
    namespace "$1"
    inside "$router" ip link add lan type veth peer name eth0 netns "$prefix-$1"
    inside "$router" ip addr add "192.168.$2.1/24" dev lan
    inside "$router" ip link set lan up
    inside "$1" ip addr add "192.168.$2.2/24" dev eth0
    inside "$1" ip link set eth0 up
    inside "$1" ip route add default via "192.168.$2.1"
    inside "$router" tee /proc/sys/net/ipv4/ip_forward <<<1 >/dev/null || skip "forwarding is not permitted here"
    # Without the chain `input`, the router itself would answer a dial that comes too early with a reset.
    inside "$router" nft -f - <<END || skip "NAT is not permitted here"
table ip router {
    chain postrouting { type nat hook postrouting priority srcnat; oifname "wan" masquerade ${3:-}; }
    chain forward { type filter hook forward priority filter; iifname "wan" ct state != { established, related } drop; }
    chain input { type filter hook input priority filter; iifname "wan" drop; }
}
END
}

# start_node NAME [ARGUMENT...]
start_node() {
    start "$1.log" ip netns exec "$prefix-$1" "$rumormill" node 8080 "${@:2}" --name "$1" --listen 0.0.0.0 --data-dir "$work/$1" --headless
}

# Waits for a condition, and shows the logs if it does not come.
expect() { (until_ok "$@") || { tail -n 30 "$work"/*.log && exit 1; }; }

# `status` also fails for a node that is not healthy, so only its text counts.
has_status() { grep -q "$2" <(inside "$1" "$rumormill" status "$work/$1"); }
has_metric() { grep -q "^rumormill_$2 $3$" <(inside "$1" curl --silent --noproxy '*' --max-time 10 http://127.0.0.1:9080/metrics); }
has_logged() { grep -q "$2" "$work/$1.log"; }

namespace internet
inside internet ip link add bridge type bridge || skip "bridges are not permitted here"
inside internet ip link set bridge up
on_internet public 1
at_home alice 11
at_home bob 12
# These are a network of their own, so that the attempts of each node have only one possible partner.
on_internet public2 2
at_home carol 21 fully-random
at_home dave 22 fully-random

rumormill=$(program)
start_node public --no-mine
public=${children[-1]}
start_node public2 --no-mine
for name in alice bob; do start_node $name 203.0.113.1:8080; done
for name in carol dave; do start_node $name 203.0.113.2:8080 --no-mine; done

expect has_status public "reachable at 203.0.113.1:8080"
expect has_metric public 'reachability{.*state="reachable"}' 1
expect has_status alice "behind a router or firewall, seen as 203.0.113.11:8080"
expect has_status bob "behind a router or firewall, seen as 203.0.113.12:8080"
for name in alice bob carol dave; do expect has_metric $name 'reachability{.*state="behind-router"}' 1; done

for name in alice bob; do
    expect has_status $name "1 by hole punching"
    expect has_metric $name 'punched_peers{.*}' 1
done

# Alice's dials share her port, but a second node must not.
code=0
inside alice timeout 60 "$rumormill" node 8080 --listen 0.0.0.0 --data-dir "$work/second" --headless >"$work/second.log" 2>&1 || code=$?
[ $code -eq 1 ] || fail "a second node on a taken port has the exit code $code"
expect has_logged second "cannot listen on 0.0.0.0:8080"

kill -KILL "$public"
wait "$public" 2>/dev/null || true
for name in alice bob; do expect has_status $name "^ *peers  *1 of .*, 1 by hole punching"; done
tip() { inside "$1" "$rumormill" status "$work/$1" | awk '$1 == "tip" { print $3, $4 }' || true; }
# Whether both nodes have the same tip, of at least this height.
agree_from() {
    local tip
    tip=$(tip alice)
    [ "${tip% *}" -ge "$1" ] && [ "$tip" = "$(tip bob)" ]
}
read -r height _ < <(tip alice)
expect agree_from $((height + 3))

for name in carol dave; do
    expect has_logged $name "hole punching to .* failed: this node's router changes the port of each connection"
    expect has_metric $name 'punched_peers{.*}' 0
    ! has_logged $name "hole punching to .* succeeded" || fail "$name has connected through a router with random ports"
done
echo "two nodes behind routers agree without the public node; two with random ports say why they cannot connect"
