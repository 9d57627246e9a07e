# shellcheck shell=bash
# For tests in which people follow their screens: the hosts `ann` at 10.79.0.1 and `ben` at 10.79.0.2, each with a terminal of 80x24.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need ip iproute2
need tmux tmux
[ "$(id -u)" -eq 0 ] || skip "network namespaces need root"
ann="rmann$$" ben="rmben$$"
ip netns add "$ann" 2>/dev/null || skip "network namespaces are not permitted here"
export LANG=C.UTF-8 XDG_CONFIG_HOME=$work/config

tmux() { command tmux -u -S "$work/tmux" -f /dev/null "$@"; }
screen() { tmux capture-pane -p -t "$1:"; }
remove_hosts() {
    [ $? -ne 1 ] || { screen "$ann" && screen "$ben"; } || true
    tmux kill-server 2>/dev/null || true
    for host in "$ann" "$ben"; do
        until_ok has_ended "$host"
        ip netns del "$host" 2>/dev/null || true
    done
    cleanup
}
has_ended() { [ -z "$(ip netns pids "$1")" ]; }
trap remove_hosts EXIT
PATH=$(dirname "$(program)"):$PATH

ip netns add "$ben"
ip -n "$ann" link add eth0 type veth peer name eth0 netns "$ben" || skip "virtual links are not permitted here"
ip -n "$ann" addr add 10.79.0.1/24 dev eth0
ip -n "$ben" addr add 10.79.0.2/24 dev eth0
for host in "$ann" "$ben"; do ip -n "$host" link set eth0 up && ip -n "$host" link set lo up; done

open() { tmux new-session -d -s "$1" -x 80 -y 24 "ip netns exec $1 $2"; }
is_closed() { ! tmux has-session -t "$1"; }
close() { press "$1" q && until_ok is_closed "$1"; }
press() { tmux send-keys -t "$1:" "${@:2}"; }
shown() { screen "$1" | grep -oE -e "$2"; }
sees() { until_ok shown "$@"; }
