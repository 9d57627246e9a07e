#!/usr/bin/env bash
# Two people on two hosts follow their screens at 80x24. They connect, swap rumors, pay, get banned, go offline and lose their rewards.
source "$(dirname "${BASH_SOURCE[0]}")/two_hosts.sh"
export RUMORMILL_MINE=false

# The first attempt fails, and the screens have the commands that work.
open "$ann" "rumormill node 8080"
open "$ben" "rumormill node 8081 10.79.0.1:8080"
sees "$ann" "--listen 0.0.0.0"
sees "$ben" "rumormill node 8080 --listen 0.0.0.0"
close "$ann"
open "$ann" "$(shown "$ben" "rumormill node .*")"
sees "$ann" "rumormill node 8081 10.79.0.1:8080 --listen 0.0.0.0"
sees "$ben" "Try M"

press "$ben" M "can you hear me?" Enter
sees "$ann" 'can you hear me\? +10.79.0.2[^ ]* → you'
press "$ann" M "loud and clear" Enter
sees "$ben" 'loud and clear +10.79.0.1:8080 → you'
for host in "$ann" "$ben"; do press "$host" Escape && sees "$host" "M rumor"; done
name=$(shown "$ann" '[^ ]+ → you' | cut -d ' ' -f 1)

press "$ben" N
sees "$ben" "balance 50.00"
press "$ben" ':pay 10.79.0.1:8080 12.50' Enter Enter
sees "$ann" "pays you 12.50"
press "$ben" N
sees "$ann" "balance 12.50"

press "$ben" ":misbehave forged-payments 5m" Enter
sees "$ann" "banned"
sees "$ben" "10.79.0.1:8080 banned you"
sees "$ben" "You are back with"
sees "$ann" "● $name "

press "$ben" l Enter
sees "$ann" "$name .* ([5-9][0-9][0-9] ms|[0-9.]+ s) "
press "$ben" u

press "$ben" p 300 Enter
sees "$ben" "offline at block 2"
sees "$ann" "0 connected"
press "$ben" ":mine 3" Enter
press "$ann" ":mine 9" Enter
sees "$ben" "offline at block 5"
sees "$ann" "alone at block 11"
press "$ben" u
sees "$ben" "You lost 150.00 in rewards"
sees "$ben" "3 of your blocks"

# The command for friends follows the machine to another network.
ip -n "$ann" addr flush dev eth0
ip -n "$ann" addr add 10.80.0.1/24 dev eth0
sees "$ann" "rumormill node 8081 10.80.0.1:8080"
echo "two hosts connect, swap rumors, pay, ban each other and split, with only their screens"
