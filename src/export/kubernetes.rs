//! Kubernetes manifests: a StatefulSet with stable names and what belongs to it, and a Job for a
//! study.

use super::capacity::Capacity;
use super::{
    ExportError, IMAGE, PORT, PYTHON_IMAGE, ProgramFiles, RPC_PORT, USER, chain_of, node_files,
    project_name, yaml,
};
use crate::rpc::TOKEN_VARIABLE;
use rumormill_scenario::{NetworkFile, Preset};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::path::Path;

/// A container image with a shell, for reading the results of a study.
const SHELL_IMAGE: &str = "busybox:1.37";

/// The file mode of a protocol program's files. They are executable, because a command can name a
/// script without its interpreter.
const EXECUTABLE: u32 = 0o755;

/// The most bytes that a study's preset and its other files may have, since a `ConfigMap` can hold
/// 1 MiB.
const MAX_PRESET: usize = 1_000_000;

/// The most bytes in a `ConfigMap` that works with a plain `kubectl apply`, which copies each
/// object as JSON into an annotation of at most 256 KiB.
const MAX_APPLIED: usize = 250_000;

/// The number of startup probes that a node may fail, which add up to an hour. It answers none
/// until it has read its chain. The longest chain that fits into its memory takes ten minutes with
/// only the CPU that the pod requests, and a volume can be slower than that.
const STARTUP_PROBES: u32 = 360;

/// The maximum length of the part of a sweep's name that comes from its preset. With its suffixes,
/// the name then fits into a label's 63 characters.
const MAX_SWEEP_PREFIX: usize = 40;

/// The first line of manifests that are too large for `kubectl apply`.
pub const SERVER_SIDE: &str =
    "# Too large for a plain `kubectl apply`: use `kubectl apply --server-side --filename FILE`.\n";

fn labels(instance: &str) -> Value {
    json!({ "app.kubernetes.io/instance": instance, "app.kubernetes.io/name": "rumormill" })
}

/// Builds the manifest of a Kubernetes object, with `content` under the key `field`, such as `spec`
/// or `data`.
fn object(
    version: &str,
    kind: &str,
    name: &str,
    instance: &str,
    (field, content): (&str, Value),
) -> Value {
    json!({ "apiVersion": version, "kind": kind, "metadata": { "name": name, "labels": labels(instance) }, field: content })
}

fn pod_security() -> Value {
    json!({
        "runAsNonRoot": true,
        "runAsUser": USER,
        "runAsGroup": USER,
        "fsGroup": USER,
        // Otherwise each mount lets the group read the node's key.
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": { "type": "RuntimeDefault" },
    })
}

fn container_security() -> Value {
    json!({ "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": { "drop": ["ALL"] } })
}

pub(super) fn files(preset: &Preset, token: &str) -> Result<BTreeMap<String, String>, ExportError> {
    let name = &project_name(preset);
    // Each pod reads the file that is named after it.
    let configs = (0..).zip(node_files(preset, |node| format!("{name}-{node}.{name}"))?);
    let configs =
        split(configs.map(|(node, text): (u32, _)| (format!("{name}-{node}.toml"), text)));
    let suffix = |part: usize| if part == 0 { String::new() } else { format!("-{}", part + 1) };
    let maps: Vec<_> = (0..configs.len()).map(|part| format!("{name}{}", suffix(part))).collect();
    let service = json!({
        "clusterIP": "None",
        // Nodes find each other before they are ready.
        "publishNotReadyAddresses": true,
        "selector": labels(name),
        "ports": [{ "name": "p2p", "port": PORT }, { "name": "rpc", "port": RPC_PORT }],
    });
    let budget = json!({ "maxUnavailable": 1, "selector": { "matchLabels": labels(name) } });
    let capacity = Capacity::of(&chain_of(preset).spec());
    let manifests = [
        ("secret.yaml", "v1", "Secret", ("stringData", json!({ TOKEN_VARIABLE: token }))),
        ("service.yaml", "v1", "Service", ("spec", service)),
        ("disruption-budget.yaml", "policy/v1", "PodDisruptionBudget", ("spec", budget)),
        (
            "stateful-set.yaml",
            "apps/v1",
            "StatefulSet",
            ("spec", stateful_set(preset.nodes.count, name, &maps, &capacity, token)),
        ),
    ];
    let file = |(file, version, kind, content): (&str, _, _, _)| {
        Ok((file.to_owned(), yaml(&object(version, kind, name, name, content))?))
    };
    let config = |(part, files): (usize, _)| {
        Ok((
            format!("config{}.yaml", suffix(part)),
            yaml(&object("v1", "ConfigMap", &maps[part], name, ("data", json!(files))))?,
        ))
    };
    manifests.into_iter().map(file).chain(configs.iter().enumerate().map(config)).collect()
}

/// Distributes files over as many ConfigMaps as `kubectl apply` needs.
fn split(files: impl Iterator<Item = (String, String)>) -> Vec<BTreeMap<String, String>> {
    let (mut parts, mut part, mut size) = (Vec::new(), BTreeMap::new(), 0);
    for (name, text) in files {
        let more = json!([name, text]).to_string().len();
        if size + more > MAX_APPLIED {
            parts.push(std::mem::take(&mut part));
            size = 0;
        }
        size += more;
        part.insert(name, text);
    }
    parts.push(part);
    parts
}

/// Builds the spec of the StatefulSet that runs the nodes. `maps` are the names of the ConfigMaps
/// with their configuration files.
fn stateful_set(
    replicas: u32,
    name: &str,
    maps: &[String],
    capacity: &Capacity,
    token: &str,
) -> Value {
    let sources: Vec<_> =
        maps.iter().map(|name| json!({ "configMap": { "name": name } })).collect();
    let volume = match maps {
        [only] => json!({ "name": "config", "configMap": { "name": only } }),
        _ => json!({ "name": "config", "projected": { "sources": sources } }),
    };
    let probe = |path| json!({ "httpGet": { "path": path, "port": "rpc" }, "periodSeconds": 10, "timeoutSeconds": 3 });
    let mut startup_probe = probe("/health");
    startup_probe["failureThreshold"] = STARTUP_PROBES.into();
    let container = json!({
        "name": "node",
        "image": IMAGE,
        "args": ["node", "--headless", "--config", "/config/$(POD_NAME).toml"],
        "env": [
            { "name": "POD_NAME", "valueFrom": { "fieldRef": { "fieldPath": "metadata.name" } } },
            { "name": TOKEN_VARIABLE, "valueFrom": { "secretKeyRef": { "key": TOKEN_VARIABLE, "name": name } } },
        ],
        "ports": [{ "name": "p2p", "containerPort": PORT }, { "name": "rpc", "containerPort": RPC_PORT }],
        "startupProbe": startup_probe,
        "livenessProbe": probe("/health"),
        "readinessProbe": probe("/ready"),
        "resources": {
            "requests": { "cpu": "50m", "memory": "64Mi" },
            "limits": { "memory": format!("{}Gi", capacity.memory_gib) },
        },
        "securityContext": container_security(),
        "volumeMounts": [{ "name": "config", "mountPath": "/config" }, { "name": "data", "mountPath": "/data" }],
    });
    let annotations = json!({
        "prometheus.io/path": "/metrics",
        "prometheus.io/port": RPC_PORT.to_string(),
        "prometheus.io/scrape": "true",
        // Pods read their token once, and are replaced only if their template changes.
        "rumormill/token-hash": format!("sha256-{}", short_hash(token)),
    });
    let storage = format!("{}Gi", capacity.disk_gib);
    let claim = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": storage } } });
    json!({
        "serviceName": name,
        "replicas": replicas,
        // All at once: nodes retry until their peers answer.
        "podManagementPolicy": "Parallel",
        "selector": { "matchLabels": labels(name) },
        "template": {
            "metadata": { "labels": labels(name), "annotations": annotations },
            "spec": {
                "terminationGracePeriodSeconds": 15,
                "automountServiceAccountToken": false,
                // Service links set variables such as RUMORMILL_PORT, which the node would read as
                // settings.
                "enableServiceLinks": false,
                "securityContext": pod_security(),
                "containers": [container],
                "volumes": [volume],
            },
        },
        "volumeClaimTemplates": [object("v1", "PersistentVolumeClaim", "data", name, ("spec", claim))],
    })
}

/// Reads a preset's network file, and checks that it fits into the `most` bytes that the ConfigMap
/// has left.
fn read_network(path: &Path, most: usize) -> Result<String, ExportError> {
    let problem = |reason: String| ExportError::Format(format!("{}: {reason}", path.display()));
    let content = std::fs::read(path)
        .map_err(|error| problem(format!("cannot read the network: {error}")))?;
    if content.len() > most {
        let size = content.len();
        return Err(problem(format!(
            "the network has {size} bytes, and {most} fit into a ConfigMap. Leave out unused \
             columns, or use --shard on each machine"
        )));
    }
    String::from_utf8(content)
        .map_err(|_| problem("save the network as UTF-8, which a ConfigMap needs".to_owned()))
}

/// Generates the manifests of a Kubernetes Job that runs a sweep on `pods` pods. `text` is the file
/// of the preset, and `options` are those of `rumormill sweep`.
pub fn sweep_job(
    preset: &Preset,
    text: &str,
    options: Vec<String>,
    pods: u32,
) -> Result<String, ExportError> {
    job_manifests(preset, text, options, pods, None).map(|job| job.text)
}

pub(crate) struct JobManifests {
    pub(crate) text: String,
    /// Whether the manifests are too large for a plain `kubectl apply`.
    pub(crate) is_large: bool,
    /// The name of the pod that reads the results.
    pub(crate) results_pod: String,
}

/// Generates the manifests of a Kubernetes Job that runs a sweep on `pods` pods. `programs` are the
/// files of its protocol programs, if it has any.
pub(crate) fn job_manifests(
    preset: &Preset,
    text: &str,
    options: Vec<String>,
    pods: u32,
    programs: Option<&ProgramFiles>,
) -> Result<JobManifests, ExportError> {
    let bytes = text.len() + programs.map_or(0, ProgramFiles::bytes);
    if bytes > MAX_PRESET {
        let subject =
            if programs.is_some() { "the preset and the programs have" } else { "the preset has" };
        return Err(ExportError::Format(format!(
            "{subject} {bytes} bytes, and a ConfigMap can have {MAX_PRESET}"
        )));
    }
    let file = format!("{}.toml", preset.name);
    let (mut data, mut files, mut network) =
        (json!({ "preset": text }), vec![json!({ "key": "preset", "path": file })], None);
    if let Some(path) = preset.topology.file().map(NetworkFile::path) {
        let content = read_network(path, MAX_PRESET - bytes)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        data["network"] = content.into();
        files.push(json!({ "key": "network", "path": name }));
        network = Some(format!("--set=topology.file={name}"));
    }
    for (number, (path, content)) in programs.iter().flat_map(|programs| &programs.0).enumerate() {
        // A program can take the preset or the network as its argument.
        if files.iter().any(|file| file["path"] == *path) {
            continue;
        }
        let key = format!("program-{number}");
        data[&key] = content.as_str().into();
        files.push(json!({ "key": key, "path": path, "mode": EXECUTABLE }));
    }
    // `$(PART)` is the number of the pod. Other text with parentheses stays as it is.
    let options = options.into_iter().chain(network).map(|option| option.replace("$(", "$$("));
    let arguments: Vec<_> = ["sweep".to_owned(), format!("/study/{file}")]
        .into_iter()
        .chain(options)
        .chain([format!("--shard=$(PART)/{pods}"), "--out=/results/runs-$(PART).csv".to_owned()])
        .collect();
    let name = sweep_name(preset, &json!([IMAGE, data, files, arguments]));
    let results = json!({ "name": "results", "persistentVolumeClaim": { "claimName": name } });
    let claim = json!({ "accessModes": ["ReadWriteMany"], "resources": { "requests": { "storage": "1Gi" } } });
    let mut job = json!({
        "completionMode": "Indexed",
        "completions": pods,
        "parallelism": pods,
        "backoffLimitPerIndex": 3,
        "podFailurePolicy": { "rules": [
            // Such as a node that is drained: the next pod continues.
            { "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }] },
            // A missed expectation or a wrong argument. Another try would end in the same way.
            { "action": "FailIndex", "onExitCodes": { "operator": "In", "values": [1, 2] } },
        ] },
        "template": { "spec": {
            "restartPolicy": "Never",
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "securityContext": pod_security(),
            "containers": [{
                "name": "study",
                "image": IMAGE,
                "args": arguments,
                "env": [{ "name": "PART", "valueFrom": { "fieldRef": {
                    "fieldPath": "metadata.annotations['batch.kubernetes.io/job-completion-index']",
                } } }],
                // A sweep runs one simulation at a time for each processor.
                "resources": { "requests": { "cpu": "1", "memory": "512Mi" }, "limits": { "cpu": "1" } },
                "securityContext": container_security(),
                "volumeMounts": [{ "name": "study", "mountPath": "/study" }, { "name": "results", "mountPath": "/results" }],
            }],
            "volumes": [
                { "name": "study", "configMap": { "name": name, "items": files } },
                results,
            ],
        } },
    });
    if programs.is_some() {
        prepare_for_programs(&mut job["template"]["spec"]);
    }
    let reader = json!({
        "terminationGracePeriodSeconds": 0,
        "automountServiceAccountToken": false,
        "securityContext": pod_security(),
        "containers": [{
            "name": "shell",
            "image": SHELL_IMAGE,
            "command": ["sleep", "infinity"],
            "workingDir": "/results",
            "securityContext": container_security(),
            "volumeMounts": [{ "name": "results", "mountPath": "/results" }],
        }],
        "volumes": [results],
    });
    let pod = format!("{name}-results");
    let is_large = data.to_string().len() > MAX_APPLIED;
    let advice = if is_large { SERVER_SIDE } else { "" };
    let manifests = [
        object("v1", "ConfigMap", &name, &name, ("data", data)),
        object("v1", "PersistentVolumeClaim", &name, &name, ("spec", claim)),
        object("batch/v1", "Job", &name, &name, ("spec", job)),
        object("v1", "Pod", &pod, &pod, ("spec", reader)),
    ];
    let texts = manifests.iter().map(yaml).collect::<Result<Vec<_>, _>>()?;
    Ok(JobManifests { text: advice.to_owned() + &texts.join("---\n"), is_large, results_pod: pod })
}

/// Returns the name for a sweep's Kubernetes objects, which ends with a hash of what it runs. So
/// another sweep of the preset gets its own objects, while the same one finds its results again.
fn sweep_name(preset: &Preset, content: &Value) -> String {
    let mut prefix = project_name(preset);
    prefix.truncate(MAX_SWEEP_PREFIX);
    format!("{}-sweep-{}", prefix.trim_end_matches('-'), short_hash(&content.to_string()))
}

fn short_hash(text: &str) -> String {
    let hash = Sha256::digest(text);
    format!("{:08x}", u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]))
}

/// Modifies a pod's spec to run protocol programs: it gets Python, the directory with the programs,
/// and room for what they write to standard error.
fn prepare_for_programs(pod: &mut Value) {
    let container = &mut pod["containers"][0];
    container["image"] = PYTHON_IMAGE.into();
    container["workingDir"] = "/study".into();
    if let Some(mounts) = container["volumeMounts"].as_array_mut() {
        mounts.push(json!({ "name": "tmp", "mountPath": "/tmp" }));
    }
    if let Some(volumes) = pod["volumes"].as_array_mut() {
        volumes.push(json!({ "name": "tmp", "emptyDir": {} }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_manifests_can_be_applied() {
        let mesh = Preset::find_with("mesh-16", &["nodes.count=200".to_owned()]).unwrap();
        let files = files(&mesh, "token").unwrap();
        let configs: Vec<_> = files
            .iter()
            .filter(|(name, _)| name.starts_with("config"))
            .map(|(_, text)| text)
            .collect();
        // As JSON, a line has no indentation, but an escaped line feed and escaped quotes.
        let size = |text: &str| {
            text.lines().map(|line| json!(line.trim()).to_string().len()).sum::<usize>()
        };
        assert!(configs.len() > 1 && configs.iter().all(|text| size(text) < 256 << 10));
        assert_eq!(configs.iter().map(|text| text.matches(".toml:").count()).sum::<usize>(), 200);
        assert_eq!(files["stateful-set.yaml"].matches("configMap:").count(), configs.len());
        let job = |bytes: usize| sweep_job(&mesh, &"#\n".repeat(bytes / 2), Vec::new(), 1).unwrap();
        assert!(job(200_000).starts_with(SERVER_SIDE) && !job(100_000).contains("server-side"));
    }

    #[test]
    fn new_token_replaces_the_pods() {
        let capacity = Capacity::of(&rumormill_node::chain::ChainSpec::lab());
        let [first, same, other] = ["first secret", "first secret", "other secret"].map(|token| {
            stateful_set(1, "name", &["name".to_owned()], &capacity, token)["template"].to_string()
        });

        assert_eq!(first, same);
        assert_ne!(first, other);
        assert!(!first.contains("first secret"));
    }

    #[test]
    fn pods_run_all_parts_of_the_study() {
        let preset = Preset { name: "My study".to_owned(), ..Preset::find("mesh-16").unwrap() };
        let options = ["--vary", "title=$(HOME),b"].map(str::to_owned).to_vec();
        let text = sweep_job(&preset, "title = \"a\"\n", options, 16).unwrap();
        let kinds: Vec<_> = text.lines().filter_map(|line| line.strip_prefix("kind: ")).collect();
        assert_eq!(kinds, ["ConfigMap", "PersistentVolumeClaim", "Job", "Pod"], "{text}");
        for part in [
            "name: rumormill-my-study-sweep-",
            "completions: 16\n",
            "/study/My study.toml\n",
            "title=$$(HOME),b\n",
            "--shard=$(PART)/16\n",
            "runs-$(PART).csv\n",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        let directory = tempfile::tempdir().unwrap();
        let network = directory.path().join("network.csv");
        std::fs::write(&network, "source,target\na,b\n").unwrap();
        let start = "title = \"T\"\nabout = \"A\"\nseed = 1\n[nodes]\n[topology]\n";
        let preset =
            Preset::parse("mine", &format!("{start}file = {:?}", network.to_string_lossy()))
                .unwrap();
        let text = sweep_job(&preset, "title = \"a\"\n", Vec::new(), 1).unwrap();
        for part in [
            "    source,target\n    a,b\n",
            "key: network\n",
            "path: network.csv\n",
            "--set=topology.file=network.csv\n",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(
            sweep_job(&preset, &"#".repeat(MAX_PRESET + 1), Vec::new(), 1)
                .unwrap_err()
                .to_string()
                .contains("ConfigMap")
        );
    }

    #[test]
    fn sweeps_share_their_objects_only_if_they_are_the_same() {
        let preset = Preset { name: "x".repeat(100), ..Preset::find("hello").unwrap() };
        let names = |text: &str, seeds: &str, pods: u32| {
            let job = sweep_job(&preset, text, vec!["--seeds".to_owned(), seeds.to_owned()], pods)
                .unwrap();
            let names = job.lines().filter_map(|line| line.strip_prefix("  name: "));
            names.map(str::to_owned).collect::<Vec<_>>()
        };

        let first = names("seed = 1", "1..10", 2);
        assert!(first.len() == 4 && first.iter().all(|name| name.len() <= 63), "{first:?}");
        assert_eq!(names("seed = 1", "1..10", 2), first);
        for other in [
            names("seed = 2", "1..10", 2),
            names("seed = 1", "1..20", 2),
            names("seed = 1", "1..10", 3),
        ] {
            assert!(other.iter().all(|name| !first.contains(name)), "{other:?}");
        }
    }

    #[test]
    fn pod_has_an_hour_to_read_its_chain() {
        let capacity = Capacity::of(&rumormill_node::chain::ChainSpec::lab());
        let set = stateful_set(1, "name", &["name".to_owned()], &capacity, "token");
        let container = &set["template"]["spec"]["containers"][0];
        let probe = &container["startupProbe"];

        assert_eq!(probe["httpGet"], container["livenessProbe"]["httpGet"]);
        assert_eq!(
            probe["periodSeconds"].as_u64().unwrap() * probe["failureThreshold"].as_u64().unwrap(),
            3_600
        );
    }
}
