#!/usr/bin/env bash
# The dashboard copies an address in tmux, which ignores the escape sequence for that by default.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need tmux tmux
rumormill=$(program)
tmux() { command tmux -S "$work/tmux" -f /dev/null "$@"; }
end_tmux() {
    tmux kill-server 2>/dev/null || true
    cleanup
}
trap end_tmux EXIT
tmux new-session -d -x 120 -y 36 "$rumormill" cluster hello
shown() { tmux capture-pane -p | grep "$1"; }
until_ok shown "n2 .* in sync"
tmux send-keys y
is_copied() { tmux show-buffer | grep '^127\.0\.0\.1:[0-9]*$'; }
until_ok is_copied
echo "the dashboard copies in tmux"
