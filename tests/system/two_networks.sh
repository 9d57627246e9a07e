#!/usr/bin/env bash
# A node that listens on one address dials from it on that address's network, and still reaches its machine's other networks.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
near="rmtn$$" far="rmtf$$"
ip netns add "$near" 2>/dev/null || skip "network namespaces are not permitted here"
remove_hosts() {
    for host in "$near" "$far"; do ip netns del "$host" 2>/dev/null || true; done
    cleanup
}
trap remove_hosts EXIT
rumormill=$(program)

ip netns add "$far"
ip -n "$near" link add lan type veth peer name lan netns "$far" || skip "virtual links are not permitted here"
ip -n "$near" -batch - <<END
link add vpn type veth peer name vpn-end
address add 10.2.0.1/24 dev lan
address add 10.2.0.5/24 dev lan
address add 10.2.0.6/32 dev lan
address add 10.9.0.9/32 dev lan
address add 10.9.0.8/32 dev lan label lan:1
address add 10.4.0.1/24 dev lan
address add 10.1.0.1/24 dev vpn
address add 10.8.0.8/32 dev vpn
link set lo up
link set lan up
link set vpn up
link set vpn-end up
route add default via 10.2.0.2
END
# It has a route to the floating addresses, but none to the other networks. Its second address is beyond the gateway.
ip -n "$far" -batch - <<END
address add 10.2.0.2/24 dev lan
address add 10.3.0.2/32 dev lo
link set lo up
link set lan up
route add 10.9.0.0/24 via 10.2.0.1
END

port=8080
# check TRANSPORT LISTENING DIALED SOURCE
check() {
    port=$((port + 1))
    local node=("$rumormill" node "$port" --transport "$1" --ephemeral --fixed-peers --no-mine --no-rpc --headless)
    start "far-$port.log" ip netns exec "$far" "${node[@]}" --listen "$3"
    start "near-$port.log" ip netns exec "$near" "${node[@]}" --listen "$2" "$3:$port"
    until_ok grep -q "new peer .* at $4:" "$work/far-$port.log"
    echo "over $1, a node that listens on $2 dials $3 from $4"
}

for transport in noise quic; do
    check "$transport" 10.2.0.5 10.2.0.2 10.2.0.5
    check "$transport" 10.2.0.6 10.3.0.2 10.2.0.6
    check "$transport" 10.9.0.9 10.2.0.2 10.9.0.9
    check "$transport" 10.9.0.8 10.3.0.2 10.9.0.8
    check "$transport" 10.4.0.1 10.2.0.2 10.2.0.1
    check "$transport" 10.8.0.8 10.2.0.2 10.2.0.1
    check "$transport" 10.1.0.1 10.2.0.2 10.2.0.1
    check "$transport" 10.1.0.1 10.3.0.2 10.2.0.1
done
