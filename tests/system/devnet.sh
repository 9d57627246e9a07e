#!/usr/bin/env bash
# A cluster in a network namespace of its own, as in a container, takes a payment from outside with its token, and none without.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
need curl curl
need jq jq
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
rumormill=$(program)
prefix="rmdev$$"
token=0123456789abcdef0123456789abcdef
server=10.81.0.1:9080

remove_namespaces() {
    ip netns del "$prefix-1" 2>/dev/null || true
    ip netns del "$prefix-2" 2>/dev/null || true
    cleanup
}
trap remove_namespaces EXIT

for host in 1 2; do
    ip netns add "$prefix-$host" 2>/dev/null || skip "network namespaces are not permitted here"
    ip -n "$prefix-$host" link set lo up
done
ip -n "$prefix-1" link add name line type veth peer name line netns "$prefix-2" || skip "veth pairs are not permitted here"
for host in 1 2; do
    ip -n "$prefix-$host" addr add "10.81.0.$host/24" dev line
    ip -n "$prefix-$host" link set line up
done

# It shares no files with the cluster, so it can't read the token.
outside() { ip netns exec "$prefix-2" env XDG_DATA_HOME="$work/outside" "$@"; }
with_token() { outside RUMORMILL_RPC_TOKEN=$token "$rumormill" "$@"; }

start cluster.log ip netns exec "$prefix-1" env RUMORMILL_RPC_TOKEN=$token "$rumormill" \
    cluster hello --headless --duration 365days --set 'expect=[]' --rpc-listen 0.0.0.0
until_ok with_token rpc chain_tip --node $server

with_token wallet --plain >/dev/null || fail "no wallet can be created"
until_ok with_token faucet 5 --wait --node $server
[ "$(with_token balance --node $server)" != 0.00 ] || fail "the faucet has paid nothing"
recipient=$(with_token rpc node_status node=n1 --node $server | jq --raw-output .id)
with_token pay "$recipient" 1 --wait --node $server >"$work/pay.log" 2>&1 || fail "a payment with the token fails: $(cat "$work/pay.log")"
echo "a payment with the token succeeds"

if outside "$rumormill" pay "$recipient" 1 --node $server >"$work/refused.log" 2>&1; then fail "a payment without the token succeeds"; fi
grep -q 'needs a token' "$work/refused.log" || fail "the refusal doesn't mention the token: $(cat "$work/refused.log")"
status=$(outside curl --silent --noproxy '*' --output /dev/null --write-out '%{http_code}' --json '{}' "http://$server")
[ "$status" = 401 ] || fail "a request without the token gets the status $status"
echo "a payment without the token is refused"
