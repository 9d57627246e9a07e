# What the tests of the whole system share. They install what they need, and print why they are skipped.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
work=$(mktemp -d)
export XDG_DATA_HOME=$work/data
children=()

cleanup() {
    for child in "${children[@]}"; do kill "$child" 2>/dev/null || true; done
    wait 2>/dev/null || true
    rm -rf "$work"
}
trap cleanup EXIT

# Automake and Meson also read the exit code 77 as a skipped test.
skip() {
    echo "skipped: $*"
    exit 77
}

# The test goes on without one of its parts. `.ci/run` counts these lines.
skip_part() { echo "skipped part: $*"; }

fail() {
    echo "failed: $*"
    exit 1
}

install_packages() {
    local sudo=()
    [ "$(id -u)" -eq 0 ] || sudo=(sudo -n)
    command -v apt-get >/dev/null || skip "these packages are missing: $*"
    # Several tests may run at the same time.
    exec 9<"${BASH_SOURCE[0]}"
    flock 9
    "${sudo[@]}" apt-get update -qq >/dev/null || skip "the package lists cannot be read"
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null \
        || skip "these packages cannot be installed: $*"
    exec 9<&-
}

need() {
    local command=$1
    shift
    command -v "$command" >/dev/null || install_packages "$@"
}

# The program in RUMORMILL, or a new build.
program() {
    [ -n "${RUMORMILL:-}" ] || (cd "$root" && cargo build --quiet --locked)
    echo "${RUMORMILL:-$root/target/debug/rumormill}"
}

# Waits until a command succeeds, for up to 60 s or the seconds in `patience`.
until_ok() {
    local limit=${patience:-60}
    local end=$((SECONDS + limit))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || fail "no success within $limit s: $*"
        sleep 0.2
    done
}

# Starts a program in the background, with its output in a file.
start() {
    local log=$1
    shift
    "$@" >"$work/$log" 2>&1 &
    children+=($!)
}

python_packages() {
    need python3 python3
    python3 -m venv "$work/venv" 2>/dev/null || { install_packages python3-venv && python3 -m venv "$work/venv"; }
    "$work/venv/bin/pip" install --quiet --disable-pip-version-check "$@" || skip "Python packages cannot be installed: $*"
}

# Installs a browser and its driver, and sets `web` to the directory with the page: WEB, or a new build.
need_page() {
    need chromium chromium
    need chromedriver chromium-driver
    need python3 python3
    web=${WEB:-$work/web}
    [ ! -e "$web/index.html" ] || return 0
    rustup target add wasm32-unknown-unknown >/dev/null 2>&1 || skip "the standard library for WebAssembly cannot be installed"
    "$root/scripts/web" "$web" || fail "the page does not build"
}
