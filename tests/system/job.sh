#!/usr/bin/env bash
# The Job of a protocol search matches the schema of Kubernetes. With only the files of its ConfigMap, the commands of its pods give the
# rows of a local sweep.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
rumormill=$(program)
python_packages kubernetes-validate pyyaml
export PATH=$work/venv/bin:$PATH

mkdir "$work/local" "$work/study" "$work/results"
cd "$work/local"
"$rumormill" protocol new raft --from raft >/dev/null
sweep=(sweep chaos --protocol "python3 raft.py" --set duration=5s --seeds 1..4)
"$rumormill" "${sweep[@]}" --to kubernetes --pods 2 >job.yaml
kubernetes-validate --strict job.yaml

python3 - "$rumormill" "$work" <<'END'
import subprocess, sys, yaml
from pathlib import Path

program, root = sys.argv[1:]
objects = {each["kind"]: each for each in yaml.safe_load_all(Path("job.yaml").read_text())}
pod = objects["Job"]["spec"]["template"]["spec"]
container = pod["containers"][0]
assert container["image"].endswith("-python") and any(mount["mountPath"] == "/tmp" for mount in container["volumeMounts"])
for item in pod["volumes"][0]["configMap"]["items"]:
    Path(root, "study", item["path"]).write_text(objects["ConfigMap"]["data"][item["key"]])
for part in "01":
    words = [word.replace("$(PART)", part) for word in container["args"]]
    words = [word.replace("/study/", f"{root}/study/").replace("/results/", f"{root}/results/") for word in words]
    subprocess.run([program, *words], cwd=root + container["workingDir"], check=True, stdout=subprocess.DEVNULL)
END

cat "$work"/results/runs-*.csv >merged.csv
"$rumormill" "${sweep[@]}" --out merged.csv >merge.log 2>&1
grep -q '4 are in merged.csv already' merge.log || fail "the parts are not complete: $(cat merge.log)"
"$rumormill" "${sweep[@]}" --out local.csv >/dev/null 2>&1
diff <(sort merged.csv) <(sort local.csv) || fail "the rows differ from those of a local sweep"
echo "the Job is valid, and its pods have what they need"
