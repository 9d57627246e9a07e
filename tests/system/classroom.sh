#!/usr/bin/env bash
# Forty students, each in a network namespace that can reach only the teacher, appear on one dashboard. Then as many nodes join through
# one that has 32 slots. For the time that a larger class takes: RUMORMILL=target/release/rumormill tests/system/classroom.sh 120
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
students=${1:-40}
# The students run at a low priority, so on a busy machine they wait for all other tests.
patience=300
prefix="rc$$"
ip netns add "$prefix" 2>/dev/null || skip "network namespaces are not permitted here"
remove_students() {
    for student in "" $(seq -f "-%g" "$students"); do ip netns del "$prefix$student" 2>/dev/null || true; done
    cleanup
}
trap remove_students EXIT
rumormill=$(program)

ip netns exec "$prefix" ip link set lo up
start teacher.log ip netns exec "$prefix" "$rumormill" watch --listen=8080 --headless
shown() { grep -q "$1" "$work/teacher.log"; }
until_ok shown "rumormill node --join"
for student in $(seq "$students"); do
    host="$prefix-$student"
    ip netns add "$host"
    # A veth pair for each: students cannot reach each other.
    ip netns exec "$prefix" ip link add "s$student" type veth peer name eth0 netns "$host" || skip "veth pairs are not permitted here"
    ip netns exec "$prefix" ip addr add "10.78.$student.1/24" dev "s$student"
    ip netns exec "$prefix" ip link set "s$student" up
    ip netns exec "$host" ip addr add "10.78.$student.2/24" dev eth0
    ip netns exec "$host" ip link set eth0 up
    ip netns exec "$host" ip link set lo up
    # The computers of students do not slow down that of the teacher.
    start "$student.log" nice ip netns exec "$host" "$rumormill" node --join "10.78.$student.1:8080" --name "student$student" \
        --ephemeral --tries 50 --headless
done
for student in $(seq "$students"); do until_ok shown "student$student "; done
# The teacher had no address at the start.
until_ok shown "rumormill node --join 10.78."
echo "$students students on one dashboard, none of which can reach another"

for child in "${children[@]}"; do kill "$child" 2>/dev/null || true; done
wait 2>/dev/null || true
children=()
logged() { grep -m 1 "\"event\":\"$2\"" "$work/$1.json"; }
# When a node has logged the first event of a kind, in milliseconds.
at() { date --date "$(logged "$1" "$2" | grep -o '"at":"[^"]*"' | cut -d '"' -f 4)" +%s%3N; }
node() {
    start "$1.json" nice -n "$2" ip netns exec "$prefix" "$rumormill" node "$1" "${@:3}" --tries 50 --ephemeral --headless --json
}
node 8080 0
until_ok logged 8080 listening
last=$((10000 + students))
for port in $(seq 10001 "$last"); do node "$port" 10 127.0.0.1:8080; done
for port in $(seq 10001 "$last"); do until_ok logged "$port" new-peer; done
slowest=$(for port in $(seq 10001 "$last"); do echo $(($(at "$port" new-peer) - $(at "$port" started))); done | sort -n | tail -n 1)
[ "$slowest" -le 10000 ] || fail "a node had no peer for $slowest ms"
echo "$students nodes joined through one; the slowest had a peer $slowest ms after its start"
