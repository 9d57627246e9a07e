#!/usr/bin/env bash
# A node moves to another address without a goodbye, on each encrypted transport. Its peer has the long timeouts of the public profile, and takes
# it back all the same.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
seed="rma$$" laptop="rmb$$"
ip netns add "$seed" 2>/dev/null || skip "network namespaces are not permitted here"
remove_hosts() {
    for host in "$seed" "$laptop"; do ip netns del "$host" 2>/dev/null || true; done
    cleanup
}
trap remove_hosts EXIT
rumormill=$(program)

ip netns add "$laptop"
ip -n "$seed" link add eth0 type veth peer name eth0 netns "$laptop" || skip "virtual links are not permitted here"
ip -n "$seed" addr add 10.78.0.1/24 dev eth0
ip -n "$laptop" addr add 10.78.0.2/24 dev eth0
for host in "$seed" "$laptop"; do ip -n "$host" link set eth0 up && ip -n "$host" link set lo up; done

# The public profile does not allow the transport plain.
transports=(noise tls quic)
# node HOST NUMBER LOG PEER...
node() {
    start "$3-$2.log" ip netns exec "$1" "$rumormill" node "808$2" "${@:4}" --transport "${transports[$2]}" --profile public \
        --listen 0.0.0.0 --data-dir "$work/$1-$2" --no-mine --no-rpc --headless
}
logged() { grep -q "$1" "$work/$2"; }

first=()
for number in "${!transports[@]}"; do
    node "$seed" "$number" seed
    until_ok logged "listening on" "seed-$number.log"
    node "$laptop" "$number" before "10.78.0.1:808$number"
    first+=("${children[-1]}")
done
for number in "${!transports[@]}"; do until_ok logged "new peer" "before-$number.log"; done

ip -n "$laptop" addr flush dev eth0
kill -9 "${first[@]}"
wait "${first[@]}" 2>/dev/null || true
ip -n "$laptop" addr add 10.78.0.3/24 dev eth0
for number in "${!transports[@]}"; do node "$laptop" "$number" after "10.78.0.1:808$number"; done
# The dead connection would otherwise stay for 90 s, which is longer than this waits.
for number in "${!transports[@]}"; do
    until_ok logged "new peer .* at 10.78.0.3" "seed-$number.log"
    ! logged "duplicate node key" "after-$number.log" || fail "a false warning over ${transports[$number]}"
done
echo "a node with a new address is taken back over Noise, TLS and QUIC"
