#!/usr/bin/env bash
# The Windows program under Wine: presets, a node, a cluster of processes, a simulation, and files as Windows has them.
# WINDOWS_EXE is the program; otherwise it is built.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need x86_64-w64-mingw32-gcc gcc-mingw-w64-x86-64
need wine wine64 wine
need curl curl
exe=${WINDOWS_EXE:-}
if [ -z "$exe" ]; then
    rustup target add x86_64-pc-windows-gnu >/dev/null 2>&1 || skip "the standard library for Windows cannot be installed"
    (cd "$root" && cargo build --quiet --locked --target x86_64-pc-windows-gnu)
    exe=$root/target/x86_64-pc-windows-gnu/debug/rumormill.exe
fi
folder="$work/Programme für Schüler"
mkdir "$folder"
cp "$exe" "$folder/rumormill.exe"
export WINEPREFIX=$work/wine WINEDEBUG=-all WINEDLLOVERRIDES="mscoree,mshtml="
# Wine 8 lacks the library from which Rust's standard library gets random numbers.
cat >"$work/random.c" <<'C'
#include <windows.h>
BOOLEAN NTAPI SystemFunction036(PVOID buffer, ULONG length);
__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE buffer, SIZE_T length) { return SystemFunction036(buffer, (ULONG)length); }
C
x86_64-w64-mingw32-gcc -shared -o "$folder/bcryptprimitives.dll" "$work/random.c" -ladvapi32
rumormill() { wine "$folder/rumormill.exe" "$@" 2> >(grep -vE 'wine32|multiarch|dpkg --add-arch|^$' >&2); }
end_wine() {
    wineserver --kill 2>/dev/null || true
    cleanup
}
trap end_wine EXIT
wineboot --init >/dev/null 2>&1 || skip "Wine does not start here"

# As `rumormill preset show hello > "My Preset.toml"` in PowerShell.
rumormill preset show hello | iconv -f utf-8 -t utf-16le | { printf '\xff\xfe'; cat; } >"$folder/Mein Präset.toml"
rumormill preset check "$(winepath -w "$folder/Mein Präset.toml")" || fail "a preset from PowerShell is rejected"
trace() { grep -o 'trace [0-9a-f]*'; }
windows=$(rumormill cluster partition-heal --engine simulation --headless | trace)
linux=$("$(program)" cluster partition-heal --engine simulation --headless | trace)
[ -n "$windows" ] && [ "$windows" = "$linux" ] || fail "the simulation differs: $windows, $linux"
rumormill cluster hello --engine simulation --headless --protocol "cmd /c exit 1" >"$work/protocol" 2>&1 && fail "a run passes without its protocol"
until_ok grep "couldn't start" "$work/protocol"
echo "presets and the simulation work"

run_processes() {
    rumormill cluster "$@" --processes --headless >"$work/cluster.log" 2>&1 || fail "cluster $1 has failed: $(cat "$work/cluster.log")"
    grep -q "^all 3 nodes agree" "$work/cluster.log" || fail "the nodes of $1 disagree: $(cat "$work/cluster.log")"
}
run_processes hello --duration 15s
cat >"$folder/kill.toml" <<'TOML'
title = "A process is killed"
about = "It starts again."
seed = 1
engine = "sockets"
duration = "25s"
nodes = { count = 3, mining = { nodes = "all", block_time = "2s" } }
topology = { kind = "ring" }
timeline = [{ at = "5s", fault = { kill = "n1" } }, { at = "10s", fault = { restart = "n1" } }]
TOML
run_processes "$(winepath -w "$folder/kill.toml")"
echo "clusters of processes work, also after one was killed"

data=$(winepath -w "$folder/Daten")
start node.log wine "$folder/rumormill.exe" node 0 --headless --tries 200000 --data-dir "$data"
until_ok rumormill status --wait
until_ok grep "mined block" "$work/node.log"
rumormill node 0 --headless --data-dir "$data" >"$work/second" 2>&1 && fail "two nodes use one directory"
until_ok grep "another process" "$work/second"
wineserver --kill
rumormill status >"$work/status" 2>&1 && fail "status finds a node that was killed"
grep -qi several "$work/status" && fail "status lists a node that was killed: $(cat "$work/status")"
start again.log wine "$folder/rumormill.exe" node 0 --headless --data-dir "$data"
until_ok rumormill status --wait
rumormill status --wait | grep -q "^tip .*block [1-9]" || fail "the chain is lost after the node was killed: $(rumormill status)"
find "$WINEPREFIX" -ipath '*roaming/rumormill*' | grep -q . && fail "files are in the roaming profile"
echo "nodes work, and continue after they were killed"

if [ "$(id -u)" -eq 0 ] && mkdir "$folder/voll" && mount -t tmpfs -o size=3m tmpfs "$folder/voll" 2>/dev/null; then
    start full.log wine "$folder/rumormill.exe" node 0 --headless --tries 2000000 --data-dir "$(winepath -w "$folder/voll")"
    until_ok grep "listening" "$work/full.log"
    dd if=/dev/zero of="$folder/voll/filler" bs=64k 2>/dev/null || true
    until_ok grep -iE "warning: .*(store|disk|space)" "$work/full.log"
    grep -q panicked "$work/full.log" && fail "$(cat "$work/full.log")"
    wineserver --kill
    umount --lazy "$folder/voll"
    echo "a full disk is reported"
else
    skip_part "a full disk needs the right to mount a file system"
fi
