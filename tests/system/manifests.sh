#!/usr/bin/env bash
# The exported files match the official schemas of Docker Compose and Kubernetes.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need curl curl
rumormill=$(program)
python_packages check-jsonschema kubernetes-validate
for preset in hello ring-8 slow-reader; do
    "$rumormill" preset export "$preset" --to compose --out "$work/$preset/compose"
    "$rumormill" preset export "$preset" --to kubernetes --out "$work/$preset/kubernetes"
    "$work/venv/bin/check-jsonschema" --builtin-schema vendor.compose-spec "$work/$preset/compose/compose.yaml"
    "$work/venv/bin/kubernetes-validate" --strict "$work/$preset"/kubernetes/*.yaml
    for config in "$work/$preset"/compose/config/*.toml; do "$rumormill" node --config "$config" --print-config >/dev/null; done
done

# A node starts with these files as the platform prepares them: for another user, with a private umask, without a home directory, and
# again after Kubernetes has given the volume to the group.
[ "$(id -u)" -eq 0 ] && command -v setpriv >/dev/null || { echo "the exported files are valid"; skip_part "only root can start a node as another user"; exit; }
(umask 027 && "$rumormill" preset export hello --to compose --out "$work/private")
mkdir "$work/volume"
chown 65532:65532 "$work/volume"
chmod 711 "$work" "$work/private"
for mount in first second; do
    start "$mount.log" env -i RUMORMILL_DATA_DIR="$work/volume" RUMORMILL_PORT=0 RUMORMILL_RPC_PORT=0 setpriv --reuid 65532 --regid 65532 --clear-groups \
        "$rumormill" node --headless --config "$work/private/config/n0.toml"
    until_ok test -s "$work/volume/rpc-address"
    until_ok curl -sf "http://$(cat "$work/volume/rpc-address")/health"
    kill "${children[-1]}"
    wait "${children[-1]}" || fail "$(cat "$work/$mount.log")"
    chmod --recursive g+rwX "$work/volume"
    find "$work/volume" -type d -exec chmod g+s {} +
done
echo "the exported files are valid, and a node starts with them"
