#!/usr/bin/env bash
# Two people on two hosts keep chatting through an outage of 30 s, and each gets all of the other's lines.
source "$(dirname "${BASH_SOURCE[0]}")/two_hosts.sh"

say() { press "$1" -l "$2" && press "$1" Enter && sees "$1" "$2"; }

open "$ann" "rumormill node 8080 --listen 0.0.0.0 --name ann"
sees "$ann" "rumormill node 8081 10.79.0.1:8080"
open "$ben" "$(shown "$ann" "rumormill node 8081 10.79.*") --name ben"
sees "$ann" "1 connected"
sees "$ben" "1 connected"

for host in "$ann" "$ben"; do press "$host" M && sees "$host" "Enter send"; done
say "$ann" "a quick question"
sees "$ben" "a quick question +ann → you"

# Neither node notices at once, so these two lines go into a dead connection.
ip -n "$ann" link set eth0 down
outage_ends=$((SECONDS + 30))
say "$ben" "quite welcome"
say "$ann" "are you there"
sees "$ben" "quite welcome +waiting"
sees "$ann" "are you there +waiting"

say "$ann" "one more question"
say "$ben" "quit the tunnel"
sees "$ann" "one more question +waiting"
sees "$ben" "quit the tunnel +waiting"

[ $SECONDS -ge $outage_ends ] || sleep $((outage_ends - SECONDS))
ip -n "$ann" link set eth0 up
sees "$ann" "quit the tunnel +ben → you"
sees "$ben" "one more question +ann → you"

# The Messages view has room for the whole conversation.
for host in "$ann" "$ben"; do
    press "$host" Escape && sees "$host" "M rumor"
    press "$host" 4 / MSG Enter
    for line in "a quick question" "quite welcome" "are you there" "one more question" "quit the tunnel"; do
        sees "$host" "$line"
        [ "$(shown "$host" "$line" | wc -l)" -eq 1 ] || fail "$host has \"$line\" twice"
    done
    ! shown "$host" waiting || fail "a rumor of $host is still marked as waiting"
done
echo "two hosts lose no line of a conversation in an outage of 30 s"
