#!/usr/bin/env bash
# Somebody types only the README's first command, with no other node around, and does what the screen suggests. All its panels come alive.
source "$(dirname "${BASH_SOURCE[0]}")/two_hosts.sh"

open "$ann" "rumormill node 8081 127.0.0.1:8080"
sees "$ann" "Add a practice peer: +press A"
press "$ann" A
started=$SECONDS

sees "$ann" "p1 practice"
sees "$ann" "▼ in +[1-9]"
sees "$ann" "▲ out +[1-9]"
sees "$ann" "block.* you → p1"
sees "$ann" "p1 pays you .* p1 → you"
sees "$ann" "p1 practice .* \+[1-9]"
took=$((SECONDS - started))

# The peer has to come back after each drop, or the ban never comes.
press "$ann" ":misbehave spam 1m" Enter
sees "$ann" "banned by p1"
sees "$ann" "● p1 practice"

press "$ann" u
sees "$ann" "0 connected"
sees "$ann" "Add a practice peer"
press "$ann" A
sees "$ann" "p2 practice"
close "$ann"
until_ok has_ended "$ann"

addresses=$(grep -oE '"address":"[^"]+"' "$XDG_DATA_HOME/rumormill/lab/8081/addresses.json")
[ "$addresses" = '"address":"127.0.0.1:8080"' ] || fail "the address book has $addresses"
echo "with a practice peer, peers, reputation, bandwidth and messages all moved within $took s"
