#!/usr/bin/env bash
# Nodes of 0.1.5 and 0.1.6, which are built from the history, pass rumors on between two current ones.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
declare -A commits=([0.1.5]=ada31713 [0.1.6]=df176b09)
git -C "$root" cat-file -e "${commits[0.1.5]}" 2>/dev/null || skip "this checkout lacks the commit of 0.1.5"
rumormill=$(program)
export XDG_CONFIG_HOME=$work/config

# build VERSION PROGRAM
build() {
    mkdir "$work/source-$1"
    git -C "$root" archive "${commits[$1]}" | tar -x -C "$work/source-$1"
    cargo build --quiet --locked --manifest-path "$work/source-$1/Cargo.toml" --target-dir "$root/target/released" \
        --no-default-features --features rpc --config profile.dev.package.rumormill-node.opt-level=0
    cp "$root/target/released/debug/rumormill" "$2"
}

# node PROGRAM NAME PEER...
node() { start "$2.log" "$1" node 0 "${@:3}" --name "$2" --data-dir "$work/$2" --fixed-peers --no-mine --headless --log-level debug; }
logged() { grep -oE "$2" "$work/$1.log"; }
say() { "$rumormill" rpc net_publish protocol=rumor kind=text "data=$2" --node "$work/$1" >/dev/null; }

for version in "${!commits[@]}"; do
    older=$root/target/released/rumormill-$version
    [ -x "$older" ] || build "$version" "$older"
    relay=old$version ann=ann$version ben=ben$version

    node "$older" "$relay"
    until_ok logged "$relay" "listening on"
    address=$(logged "$relay" "listening on [0-9.:]+" | cut -d ' ' -f 3)
    node "$rumormill" "$ann" "$address"
    until_ok logged "$ann" "new peer $relay.*rumormill/$version"

    # Ben's first rumor has to wait for a peer.
    node "$rumormill" "$ben"
    until_ok say "$ben" "is anybody there"
    "$rumormill" rpc net_connect "address=$address" --node "$work/$ben" >/dev/null
    until_ok logged "$ann" "rumor from .*: is anybody there"

    until_ok say "$ann" "can you hear me"
    until_ok say "$ben" "loud and clear"
    until_ok logged "$ben" "rumor from .*: can you hear me"
    until_ok logged "$ann" "rumor from .*: loud and clear"
    for name in "$ann" "$ben"; do until_ok logged "$name" "rumor text received from $relay"; done
    echo "a node of $version passes rumors on in both directions, including one that has waited"
done
