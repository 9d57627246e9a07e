#!/usr/bin/env bash
# Installs the program from a git URL with the command in deploy.md, and runs two nodes. To save time, the build isn't optimized, and
# reuses the dependencies in target/debug. It replaces the program there, so it can't run beside the other tests.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# Cargo keeps a copy of each repository, under its name. It also takes sources from git for immutable, so the next run would reuse this
# build, whatever has changed by then.
name=rumormill-test-$$
touch "$work/began"
remove_copies() {
    rm -rf "${CARGO_HOME:-$HOME/.cargo}"/git/{db,checkouts}/"$name"-*
    find "$root"/target/debug/build/rumormill* -mindepth 1 -maxdepth 1 -newer "$work/began" -exec rm -rf {} + || true
    cleanup
}
trap remove_copies EXIT

# A repository with what a commit of this checkout would contain.
repository=$work/$name
git init --quiet "$repository"
git -C "$root" ls-files -z --cached --others --exclude-standard \
    | tar --create --directory "$root" --null --files-from - --ignore-failed-read \
    | tar --extract --directory "$repository"
git -C "$repository" add --all
git -C "$repository" -c user.name=Test -c user.email=test@example.org -c commit.gpgsign=false commit --quiet --message Test

read -r -a install < <(grep '^cargo install .* URL ' "$root/docs/reference/deploy.md") || fail "deploy.md doesn't install from a URL"
# With the same settings, Cargo would also mistake this checkout's build for the repository's. The other crates depend on these two.
separate_build=(--config=profile.dev.package.rumormill-{node,scenario}.codegen-units=99)
(cd "$work" && "${install[@]/#URL/file://$repository}" --quiet --root "$work/installed" --target-dir "$root/target" \
    --debug --config profile.dev.package.rumormill-node.opt-level=0 "${separate_build[@]}") || fail "it can't be installed"

rumormill=$work/installed/bin/rumormill
[ "$(ls "$work/installed/bin")" = rumormill ] || fail "it installs other programs too: $(ls "$work/installed/bin")"
commit=$(git -C "$repository" rev-parse --short=7 HEAD)
[[ $("$rumormill" --version) == *"(${RUMORMILL_COMMIT:-$commit}"* ]] || fail "the version lacks its commit: $("$rumormill" --version)"

# The program needs nothing from its sources.
rm -rf "$repository" "${CARGO_HOME:-$HOME/.cargo}/git/checkouts/$name"-*
cd "$work"
"$rumormill" preset check partition-heal >/dev/null

start first.log "$rumormill" node 0 --data-dir first --no-mine --headless
until_ok grep -q 'listening on' first.log
address=$(grep -o -m 1 'listening on [0-9.:]*' first.log | cut -d ' ' -f 3)
start second.log "$rumormill" node 0 "$address" --data-dir second --no-mine --headless
until_ok grep -q 'new peer' second.log

until_ok "$rumormill" rpc mining_mine --node first
has_same_tip() { [ "$("$rumormill" rpc chain_tip --node first)" = "$("$rumormill" rpc chain_tip --node second)" ]; }
until_ok has_same_tip
echo "the program installs from a git URL, and two of its nodes share a block"
