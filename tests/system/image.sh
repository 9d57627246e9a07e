#!/usr/bin/env bash
# Builds the image without a daemon and without a network, and uses it as an unprivileged user. It needs root.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# The containers share the network of this script, so that gets its own.
if [ -z "${IS_ISOLATED:-}" ]; then
    need buildah buildah
    need ip iproute2
    need curl curl
    [ -x "$root/dist/image/rumormill-native" ] || (cd "$root" && scripts/dist "$(uname -m)" >/dev/null)
    unshare --net true || skip "network namespaces cannot be made here"
    IS_ISOLATED=1 unshare --net "${BASH_SOURCE[0]}"
    exit
fi
outside=192.0.2.1
ip link set lo up
ip address add $outside/32 dev lo

export BUILDAH_ISOLATION=chroot
storage=(--storage-driver vfs --root "$work/storage" --runroot "$work/run")

build() { buildah "${storage[@]}" build --quiet --network none "$@" "$root/dist" >/dev/null || fail "the image does not build with $*"; }

# Checks an image's label, and that it has the binary for it.
check_architecture() {
    local architecture=$1 processor=$2
    shift 2
    build --tag other "$@"
    label=$(buildah "${storage[@]}" inspect --type image --format '{{.OCIv1.Architecture}}' other)
    [ "$label" = "$architecture" ] || fail "the image for $* is labeled $label"
    files=$(buildah "${storage[@]}" mount "$(buildah "${storage[@]}" from --pull=never --arch "$architecture" other)")
    cmp "$files/rumormill" "$root/dist/rumormill-linux-$processor" || fail "the image for $* has another binary"
}

for pair in amd64:x86_64 arm64:aarch64; do
    if [ -x "$root/dist/rumormill-linux-${pair#*:}" ]; then
        check_architecture "${pair%:*}" "${pair#*:}" --platform "linux/${pair%:*}"
        check_architecture "${pair%:*}" "${pair#*:}" --build-arg "PROCESSOR=${pair#*:}"
    else
        skip_part "there is no binary for ${pair#*:}"
    fi
done

build --tag rumormill
container=$(buildah "${storage[@]}" from rumormill)
inside=(buildah "${storage[@]}" run "$container" /rumormill)
program=$root/dist/rumormill-linux-$(uname -m)
buildah "${storage[@]}" run "$container" rumormill --version >/dev/null || fail "the program is not on the image's PATH"
version=$("${inside[@]}" --version) || fail "the program in the image does not start"

files=$(buildah "${storage[@]}" mount "$container")
grep -q '^  tokio ' "$files/licenses/NOTICES-crates.txt" || fail "the image has no license notices"
python3 -m zipfile --list "$root"/dist/rumormill-*"$(uname -m)".whl | grep -q NOTICES-crates.txt || fail "the wheel has no license notices"

start node.log "${inside[@]}" node --name inside
"${inside[@]}" status --wait | grep -q inside || fail "status does not find the node: $(cat "$work/node.log")"
start peer.log "$program" node 8081 $outside:8080 --ephemeral --no-mine
until_ok bash -c '"$0" status 8081 --json | grep -q "\"inside\""' "$program"
! curl --silent --noproxy '*' --max-time 5 $outside:9080/health || fail "RPC is open to other machines"

"${inside[@]}" wallet --plain >/dev/null || fail "no wallet can be created"
"${inside[@]}" faucet 5 --wait >/dev/null || fail "the faucet does not pay"
[ "$("${inside[@]}" balance)" = 5.00 ] || fail "the wallet is not kept"

start web.log "${inside[@]}" web --listen 0.0.0.0:8000
until_ok curl --silent --noproxy '*' --fail $outside:8000/rumormill_bg.wasm

"${inside[@]}" cluster hello --processes --duration 20s >"$work/cluster.log" 2>&1 || fail "--processes fails: $(cat "$work/cluster.log")"
echo "the image runs $version"
