#!/usr/bin/env bash
# The manual's recipe runs a protocol search on a real Slurm. It is cancelled halfway and submitted again, and has the rows of a local
# sweep in the end.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# This Slurm has no authentication, so it gets a network of its own.
if [ "${1:-}" != isolated ]; then
    [ "$(id -u)" -eq 0 ] || skip "Slurm and network namespaces need root"
    need ip iproute2
    need python3 python3
    need slurmctld slurmctld
    need slurmd slurmd
    need sbatch slurm-client
    unshare --net true 2>/dev/null || skip "network namespaces are not permitted here"
    RUMORMILL=$(program) unshare --net bash "${BASH_SOURCE[0]}" isolated
    exit
fi
ip link set lo up
# Without a second address, the resolver thinks that the machine has no IPv4.
ip address add 127.0.0.2/8 dev lo

host=$(hostname -s)
export SLURM_CONF=$work/slurm.conf
mkdir "$work"/{state,spool,bin,study}
echo CgroupPlugin=cgroup/v1 >"$work/cgroup.conf"
# There is room for two parts at a time.
cat >"$SLURM_CONF" <<END
ClusterName=lab
SlurmctldHost=$host(127.0.0.1)
AuthType=auth/none
CredType=cred/none
SlurmUser=root
ProctrackType=proctrack/pgid
TaskPlugin=task/none
MpiDefault=none
StateSaveLocation=$work/state
SlurmdSpoolDir=$work/spool
SlurmctldPidFile=$work/slurmctld.pid
SlurmdPidFile=$work/slurmd.pid
SelectType=select/cons_tres
SlurmdParameters=config_overrides
MessageTimeout=60
NodeName=n1 NodeAddr=127.0.0.1 NodeHostname=$host CPUs=16
PartitionName=p Nodes=n1 Default=YES State=UP
END
start slurmctld.log slurmctld -D
start slurmd.log slurmd -D -N n1
is_idle() { [ "$(sinfo --noheader --format %T)" = idle ] && [ -z "$(squeue --noheader)" ]; }
until_ok is_idle

# While the file `hold` exists, the tenth program and all later ones wait, so that the cancellation comes in time on any machine.
python=$(python3 -c 'import sys; print(sys.executable)')
cat >"$work/bin/python3" <<END
#!/bin/sh
echo >>"$work/starts"
while [ "\$(wc -l <"$work/starts")" -ge 10 ] && [ -e "$work/hold" ]; do touch "$work/held"; sleep 0.1; done
exec "$python" "\$@"
END
chmod +x "$work/bin/python3"
ln -s "$RUMORMILL" "$work/bin/rumormill"
export PATH=$work/bin:$PATH

# Prints the nth block of commands in the manual's section, with 12 short runs in place of 2,000.
recipe() {
    awk -v wanted="$1" '/^#+ [A-Z]/ { is_in = $0 == "### Slurm" } is_in && /^```/ { fences++; next } is_in && fences == 2 * wanted - 1' \
        "$root/docs/guide/experiments.md" | sed 's/--seeds 1\.\.1000 /--seeds 1..6 --set duration=10s /'
}
rows() { cat "$@" | grep -c ',chaos,' || true; }
cd "$work/study"
rumormill protocol new raft --from raft >/dev/null
recipe 1 >sweep.sh
recipe 2 >merge.sh
[ "$(cat sweep.sh merge.sh | grep -c -e '--seeds 1..6 ')" -eq 2 ] || fail "the manual's recipe has changed"

touch "$work/hold"
job=$(sbatch --parsable sweep.sh)
# Other tests share the cores.
for _ in $(seq 1200); do [ ! -e "$work/held" ] || break; sleep 0.1; done
scancel "$job"
rm "$work/hold"
until_ok is_idle
before=$(rows part-*.csv)
[[ $before -gt 0 && $before -lt 12 ]] || fail "$before of 12 runs were done at the cancellation: $(cat slurm-*.out)"

# It fails if a run has found the bug.
sbatch --wait sweep.sh >/dev/null || true
until_ok is_idle
sh merge.sh >merge.log 2>&1 || true
grep -q '12 are in sweep.csv already' merge.log || fail "the parts are not complete: $(cat merge.log slurm-*.out)"

grep ^rumormill merge.sh | sed 's/sweep\.csv/local.csv/' | sh >local.log 2>&1 || true
[ "$(rows local.csv)" -eq 12 ] || fail "the local sweep is not complete: $(cat local.log)"
diff <(sort sweep.csv) <(sort local.csv) || fail "the rows differ from those of a local sweep"
echo "Slurm made $before runs before the cancellation, and the other $((12 - before)) after it, with the rows of a local sweep"
