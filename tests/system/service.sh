#!/usr/bin/env bash
# A node under a supervisor survives a full disk, a clock that is set back, a new address and `kill -9`. Its systemd unit is valid.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
need curl curl
need faketime faketime
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
prefix="rs$$"
ip netns add "$prefix-1" 2>/dev/null || skip "network namespaces are not permitted here"
end_service() {
    touch "$work/end"
    [ ! -e "$work/pid" ] || kill "$(cat "$work/pid")" 2>/dev/null || true
    for host in 1 2; do ip netns del "$prefix-$host" 2>/dev/null || true; done
    umount "$work/disk" 2>/dev/null || true
    cleanup
}
trap end_service EXIT
rumormill=$(program)

ip netns add "$prefix-2"
ip link add "$prefix-a" type veth peer name "$prefix-b" || skip "network interfaces cannot be created here"
for host in 1 2; do
    link=$([ $host = 1 ] && echo "$prefix-a" || echo "$prefix-b")
    ip link set "$link" netns "$prefix-$host" name eth0
    ip netns exec "$prefix-$host" ip addr add "10.79.0.$host/24" dev eth0
    ip netns exec "$prefix-$host" ip link set eth0 up
    ip netns exec "$prefix-$host" ip link set lo up
done
mkdir "$work/disk"
mount -t tmpfs -o size=16m tmpfs "$work/disk" || skip "file systems cannot be mounted here"

start other.log ip netns exec "$prefix-1" "$rumormill" node 8080 --listen :: --no-mine --data-dir "$work/other" --headless
# As systemd does with `Restart=on-failure`.
supervise() {
    until [ -e "$work/end" ]; do
        ip netns exec "$prefix-2" env LD_PRELOAD="$(faketime now printenv LD_PRELOAD)" FAKETIME_TIMESTAMP_FILE="$work/clock" \
            FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 RUMORMILL_DATA_DIR="$work/disk/node" \
            "$rumormill" node 8080 10.79.0.1:8080 --listen :: --no-mine --headless >>"$work/node.log" 2>&1 &
        echo $! >"$work/pid"
        wait $! || true
        echo x >>"$work/starts"
        sleep 0.5
    done
}
echo "+0" >"$work/clock"
supervise &
children+=($!)

call() {
    local host=$1 directory=$2 method=$3 parameters=${4:-"{}"}
    ip netns exec "$prefix-$host" curl -sf -H 'Content-Type: application/json' -H "Authorization: Bearer $(cat "$directory/rpc-token")" \
        -d "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"$method\",\"params\":$parameters}" http://127.0.0.1:9080
}
node() { call 2 "$work/disk/node" "$@"; }
height() { call "$1" "$2" chain_tip | grep -o '"height":[0-9]*' | cut -d: -f2; }
ready() { ip netns exec "$prefix-2" curl -sf http://127.0.0.1:9080/ready; }
# A new block of the node reaches the other one.
mines() {
    local before
    before=$(height 1 "$work/other")
    node mining_mine >/dev/null
    is_higher() { [ "$(height 1 "$work/other")" -gt "$before" ]; }
    until_ok is_higher
}
until_ok ready
mines
echo "started"

dd if=/dev/zero of="$work/disk/filler" bs=64k 2>/dev/null || true
node mining_mine >/dev/null
reports_store() { node node_status | grep -q '"healthy":false'; }
until_ok reports_store
if ready >/dev/null; then fail "a node that cannot store its blocks is ready"; fi
rm "$work/disk/filler"
until_ok ready
mines
echo "a full disk is reported, and the node continues when there is room"

# The clock is wrong, and then corrected.
echo "+1h" >"$work/clock"
sleep 3
echo "+0" >"$work/clock"
sleep 2
mines
echo "blocks are accepted after the clock was set back"

# To a time before the start of the node.
echo "-1h" >"$work/clock"
ip netns exec "$prefix-1" ip link set eth0 down
misses_peer() { node node_status | grep -q "has no peers"; }
until_ok misses_peer
ip netns exec "$prefix-1" ip link set eth0 up
echo "+0" >"$work/clock"
until_ok ready
echo "a missing peer is reported after the clock was set back"

ip netns exec "$prefix-2" ip addr flush dev eth0
ip netns exec "$prefix-2" ip addr add 10.79.0.77/24 dev eth0
mines
echo "the node connects again with another address"

before=$(height 2 "$work/disk/node")
kill -KILL "$(cat "$work/pid")"
restarted() { [ -s "$work/starts" ] && ready; }
until_ok restarted
[ "$(height 2 "$work/disk/node")" -ge "$before" ] || fail "blocks are lost after kill -9"
mines
echo "the node continues after kill -9"

# The unit in the documentation.
(need systemd-analyze systemd) || { skip_part "the unit cannot be verified without systemd"; exit; }
sed -n '/^```ini$/,/^```$/p' "$root/docs/reference/deploy.md" | grep -v '^```' | sed "s#/usr/local/bin/rumormill#$rumormill#" >"$work/rumormill.service"
errors=$(systemd-analyze verify "$work/rumormill.service" 2>&1 | grep rumormill.service || true)
[ -z "$errors" ] || fail "$errors"
echo "the systemd unit is valid"
