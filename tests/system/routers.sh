#!/usr/bin/env bash
# Nodes behind routers with real NAT, each in a network namespace. Two of them connect by hole punching, and go on without the public
# node. So do two that share a router, over their local network. Two others have routers with random ports, and say why they cannot
# connect. One announces a forwarded port with another number.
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

# A host with the address 192.168.NUMBER.HOST behind a router: in_network NAME ROUTER NUMBER HOST
in_network() {
    namespace "$1"
    inside "$2" ip link add "port$4" type veth peer name eth0 netns "$prefix-$1"
    inside "$2" ip link set "port$4" master lan up
    inside "$1" ip addr add "192.168.$3.$4/24" dev eth0
    inside "$1" ip link set eth0 up
    inside "$1" ip route add default via "192.168.$3.1"
}

# A host behind a router of its own, which loops nothing back: at_home NAME NUMBER [FLAG OF MASQUERADE]
at_home() {
    local router=$1-router
    on_internet "$router" "$2"
    inside "$router" ip link add lan type bridge
    inside "$router" ip addr add "192.168.$2.1/24" dev lan
    inside "$router" ip link set lan up
    in_network "$1" "$router" "$2" 2
    inside "$router" tee /proc/sys/net/ipv4/ip_forward <<<1 >/dev/null || skip "forwarding is not permitted here"
    # Without the chain `input`, the router itself would answer a dial that comes too early with a reset.
    inside "$router" nft -f - <<END || skip "NAT is not permitted here"
table ip router {
    chain postrouting { type nat hook postrouting priority srcnat; oifname "wan" masquerade ${3:-}; }
    chain prerouting { type nat hook prerouting priority dstnat; }
    chain forward { type filter hook forward priority filter; ct status dnat accept; iifname "wan" ct state != { established, related } drop; }
    chain input { type filter hook input priority filter; drop; }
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
on_internet public3 3
at_home erin 31
in_network frank erin-router 31 3
at_home grace 41
inside grace-router nft add rule ip router prerouting iifname wan tcp dport 9000 dnat to 192.168.41.2:8080

rumormill=$(program)
start_node public --no-mine
public=${children[-1]}
start_node public2 --no-mine
for name in alice bob; do start_node $name 203.0.113.1:8080; done
for name in carol dave; do start_node $name 203.0.113.2:8080 --no-mine; done
start_node public3 --no-mine
public3=${children[-1]}
for name in erin frank; do start_node $name 203.0.113.3:8080; done
start_node grace 203.0.113.2:8080 --no-mine --announce 203.0.113.41:9000

expect has_status public "reachable at 203.0.113.1:8080"
expect has_metric public 'reachability{.*state="reachable"}' 1
expect has_status alice "behind a router or firewall, seen as 203.0.113.11:8080"
expect has_status bob "behind a router or firewall, seen as 203.0.113.12:8080"
for name in alice bob carol dave; do expect has_metric $name 'reachability{.*state="behind-router"}' 1; done

for name in alice bob; do
    expect has_status $name "1 by hole punching"
    expect has_metric $name 'punched_peers{.*}' 1
done

expect has_status grace "reachable at 203.0.113.41:9000"
expect has_logged erin "new peer .* at 192.168.31.3"
expect has_logged frank "new peer .* at 192.168.31.2"

# Alice's dials share her port, but a second node must not.
code=0
inside alice timeout 60 "$rumormill" node 8080 --listen 0.0.0.0 --data-dir "$work/second" --headless >"$work/second.log" 2>&1 || code=$?
[ $code -eq 1 ] || fail "a second node on a taken port has the exit code $code"
expect has_logged second "cannot listen on 0.0.0.0:8080"

kill -KILL "$public" "$public3"
wait "$public" "$public3" 2>/dev/null || true
for name in alice bob; do expect has_status $name "^ *peers  *1 of .*, 1 by hole punching"; done
tip() { inside "$1" "$rumormill" status "$work/$1" | awk '$1 == "tip" { print $3, $4 }' || true; }
# Whether two nodes have the same tip, of at least a height: agree_from HEIGHT NAME NAME
agree_from() {
    local tip
    tip=$(tip "$2")
    [ "${tip% *}" -ge "$1" ] && [ "$tip" = "$(tip "$3")" ]
}
read -r height _ < <(tip alice)
read -r height_at_home _ < <(tip erin)
expect agree_from $((height + 3)) alice bob
expect agree_from $((height_at_home + 3)) erin frank
! has_logged public3 192.168 || fail "the public node has learned a private address"

for name in carol dave; do
    expect has_logged $name "hole punching to .* failed: this node's router changes the port of each connection"
    expect has_metric $name 'punched_peers{.*}' 0
    ! has_logged $name "hole punching to .* succeeded" || fail "$name has connected through a router with random ports"
done
echo "nodes behind two routers and behind one agree without the public node; two with random ports say why they cannot connect"
