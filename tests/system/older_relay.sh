#!/usr/bin/env bash
# A node of 0.1.5, which is built from the history, passes rumors on between two current ones.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
release=ada31713
git -C "$root" cat-file -e "$release" 2>/dev/null || skip "this checkout lacks the commit of 0.1.5"
rumormill=$(program)
export XDG_CONFIG_HOME=$work/config

older=$root/target/released/debug/rumormill
if [ ! -x "$older" ]; then
    mkdir "$work/source"
    git -C "$root" archive "$release" | tar -x -C "$work/source"
    cargo build --quiet --locked --manifest-path "$work/source/Cargo.toml" --target-dir "$root/target/released" \
        --no-default-features --features rpc --config profile.dev.package.rumormill-node.opt-level=0
fi

# node PROGRAM NAME PEER...
node() { start "$2.log" "$1" node 0 "${@:3}" --name "$2" --data-dir "$work/$2" --fixed-peers --no-mine --headless --log-level debug; }
logged() { grep -oE "$2" "$work/$1.log"; }
say() { "$rumormill" rpc net_publish protocol=rumor kind=text "data=$2" --node "$work/$1" >/dev/null; }

node "$older" older
until_ok logged older "listening on"
address=$(logged older "listening on [0-9.:]+" | cut -d ' ' -f 3)
for name in ann ben; do
    node "$rumormill" $name "$address"
    until_ok logged $name "new peer older.*0\.1\.5"
done

until_ok say ann "can you hear me"
until_ok say ben "loud and clear"
until_ok logged ben "rumor from .*: can you hear me"
until_ok logged ann "rumor from .*: loud and clear"
for name in ann ben; do until_ok logged $name "rumor text received from older"; done
echo "a node of 0.1.5 passes rumors on in both directions"
