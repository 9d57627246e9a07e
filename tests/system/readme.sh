#!/usr/bin/env bash
# Pastes each command of the README into zsh, with the settings that it has on a new Mac. The command must get the same arguments as in
# bash, and succeed. `cargo run` starts the built program. Cargo's other commands don't run, because they have their own steps.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# The commands name their ports, so they get their own network.
if [ -z "${IS_ISOLATED:-}" ]; then
    need zsh zsh
    need tmux tmux
    need ip iproute2
    unshare --map-root-user --net true || skip "network namespaces cannot be made here"
    IS_ISOLATED=1 RUMORMILL=$(program) unshare --map-root-user --net "${BASH_SOURCE[0]}"
    exit
fi
ip link set lo up

tmux() { command tmux -S "$work/tmux" -f /dev/null "$@"; }
end_tmux() {
    tmux kill-server 2>/dev/null || true
    cleanup
}
trap end_tmux EXIT

mkdir "$work/bin" "$work/home"
cat >"$work/bin/rumormill" <<'END'
#!/bin/sh
printf '<%s>' "$@" >"$ARGUMENTS"
[ -z "${DRY_RUN:-}" ] || exit 0
if [ "$(basename "$0")" = cargo ]; then
    [ "$1" = run ] || exit 0
    shift
    [ "${1:-}" != -- ] || shift
fi
exec "$PROGRAM" "$@"
END
chmod +x "$work/bin/rumormill"
ln -s rumormill "$work/bin/cargo"
# The hook only reports the exit code of each command.
cat >"$work/home/.zshrc" <<'END'
precmd() { echo $? >$EXIT_CODE }
PS1='ready%% '
END
export PATH=$work/bin:$PATH HOME=$work/home ZDOTDIR=$work/home PROGRAM=$RUMORMILL LANG=C.UTF-8
cd "$HOME"

shows() { tmux capture-pane -p -t "$session" | grep -q "$1"; }
has_dashboard() { [ "$(tmux display-message -p -t "$session" '#{alternate_on}')" = 1 ]; }

# Whether the command has ended, or is a node that has started. Nodes keep running for the commands that look at them. It answers the
# question of a lesson, and leaves any other dashboard.
is_done() {
    [ ! -s "$work/$session.code" ] || return 0
    if has_dashboard; then
        [[ $line != *" node "* ]] || return 0
        # Lesson 0 would hash the letter.
        if shows 'stop typing'; then tmux send-keys -t "$session" Escape; else tmux send-keys -t "$session" q; fi
    elif shows '^> *$'; then
        tmux send-keys -t "$session" "no idea" Enter
    fi
    return 1
}

paste_into_zsh() {
    tmux new-session -d -s "$session" -x 120 -y 36 -e "ARGUMENTS=$work/$session.zsh" -e "EXIT_CODE=$work/$session.code" zsh
    until_ok shows '^ready%'
    rm "$work/$session.code"
    tmux set-buffer -- "$line"
    tmux paste-buffer -p -t "$session"
    tmux send-keys -t "$session" Enter
    patience=400 until_ok is_done
}

count=0
nodes=()
mapfile -t lines < <(awk '/^```/ { is_shell = $0 == "```sh"; next } is_shell && NF' "$root/README.md")
for line in "${lines[@]}"; do
    count=$((count + 1))
    session=command-$count
    DRY_RUN=1 ARGUMENTS=$work/$session.bash bash -c "$line"
    paste_into_zsh

    screen=$(tmux capture-pane -p -t "$session")
    cmp -s "$work/$session.bash" "$work/$session.zsh" || fail "zsh reads this differently from bash: $line"$'\n'"$screen"
    code=$(cat "$work/$session.code" 2>/dev/null || echo running)
    [ "$code" != running ] || nodes+=("$session")
    # On a busy machine, `status` may have a problem to report.
    [[ $code == 0 || $code == running || $line == *" status "* && $screen == *tip* ]] || fail "exit code $code: $line"$'\n'"$screen"
done

has_peer() { "$PROGRAM" rpc net_peers --node 8081 | grep -q '127.0.0.1:8080'; }
until_ok has_peer
for session in "${nodes[@]}"; do
    tmux send-keys -t "$session" q
    until_ok grep -qx 0 "$work/$session.code"
done
echo "the $count commands of the README work in zsh"
