//! The manifests that run a sweep: an indexed Job, a ConfigMap with its input, a volume for its
//! results, and a pod from which to read them.

use super::{MAX_APPLIED, container_security, object, pod_security, short_hash, volume_claim};
use crate::export::{ExportError, IMAGE, PYTHON_IMAGE, ProgramFiles, project_name, yaml};
use rumormill_scenario::Preset;
use rumormill_scenario::topology::NetworkFile;
use serde_json::{Value, json};
use std::path::Path;

/// A container image with a shell, for reading the results of a sweep.
const SHELL_IMAGE: &str = "busybox:1.37";

/// The file mode of a protocol program's files. They are executable, because a command can name a
/// script without its interpreter.
const EXECUTABLE: u32 = 0o755;

/// The most bytes that a sweep's preset and its other files may have, since a `ConfigMap` can hold
/// 1 MiB.
pub(super) const MAX_PRESET: usize = 1_000_000;

/// The maximum length of the part of a sweep's name that comes from its preset. With its suffixes,
/// the name then fits into a label's 63 characters.
const MAX_SWEEP_PREFIX: usize = 40;

/// The first line of manifests that are too large for `kubectl apply`.
pub(super) const SERVER_SIDE: &str =
    "# Too large for a plain `kubectl apply`: use `kubectl apply --server-side --filename FILE`.\n";

pub(crate) struct JobManifests {
    pub(crate) text: String,
    /// Whether the manifests are too large for a plain `kubectl apply`.
    pub(crate) is_large: bool,
    /// The name of the pod that reads the results.
    pub(crate) results_pod: String,
}

/// Generates the manifests of a Kubernetes Job that runs a sweep on `pods` pods. `text` is the file
/// of the preset, `options` are those of `rumormill sweep`, and `programs` are the files of its
/// protocol programs, if it has any.
pub(crate) fn job_manifests(
    preset: &Preset,
    text: &str,
    options: Vec<String>,
    pods: u32,
    programs: Option<&ProgramFiles>,
) -> Result<JobManifests, ExportError> {
    let input = JobInput::collect(preset, text, programs)?;
    let arguments = input.sweep_arguments(options, pods);
    let JobInput { data, items, .. } = input;
    let name = sweep_name(preset, &json!([IMAGE, data, items, arguments]));
    let results_pod = format!("{name}-results");
    let is_large = data.to_string().len() > MAX_APPLIED;

    let mut job = job_spec(&name, pods, &arguments, &items);
    if programs.is_some() {
        prepare_for_programs(&mut job["template"]["spec"]);
    }
    let claim = volume_claim("ReadWriteMany", "1Gi");
    let manifests = [
        object("v1", "ConfigMap", &name, &name, ("data", data)),
        object("v1", "PersistentVolumeClaim", &name, &name, ("spec", claim)),
        object("batch/v1", "Job", &name, &name, ("spec", job)),
        object("v1", "Pod", &results_pod, &results_pod, ("spec", results_pod_spec(&name))),
    ];

    let texts = manifests.iter().map(yaml).collect::<Result<Vec<_>, _>>()?;
    let advice = if is_large { SERVER_SIDE } else { "" };
    Ok(JobManifests { text: advice.to_owned() + &texts.join("---\n"), is_large, results_pod })
}

/// The files that a sweep's pods get through a ConfigMap: the preset, its network file, and the
/// protocol programs.
struct JobInput {
    /// The data of the ConfigMap: the content of each file, by its key.
    data: Value,
    /// The items of the ConfigMap's volume, which map each key to a path.
    items: Vec<Value>,
    /// The name of the preset's file in the pods.
    preset_file: String,
    /// The name of the network file in the pods, if the preset has one.
    network_file: Option<String>,
}

impl JobInput {
    /// Collects a sweep's input files, and checks that they fit into a ConfigMap. `text` is the
    /// file of the preset.
    fn collect(
        preset: &Preset,
        text: &str,
        programs: Option<&ProgramFiles>,
    ) -> Result<Self, ExportError> {
        let bytes = text.len() + programs.map_or(0, ProgramFiles::bytes);
        if bytes > MAX_PRESET {
            let subject = if programs.is_some() {
                "the preset and the programs have"
            } else {
                "the preset has"
            };
            return Err(ExportError::Format(format!(
                "{subject} {bytes} bytes, and a ConfigMap can have {MAX_PRESET}"
            )));
        }

        let preset_file = format!("{}.toml", preset.name);
        let mut data = json!({ "preset": text });
        let mut items = vec![json!({ "key": "preset", "path": preset_file })];

        let mut network_file = None;
        if let Some(path) = preset.topology.file().map(NetworkFile::path) {
            data["network"] = read_network(path, MAX_PRESET - bytes)?.into();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            items.push(json!({ "key": "network", "path": name }));
            network_file = Some(name.into_owned());
        }

        let program_files = programs.iter().flat_map(|programs| &programs.0);
        for (number, (path, content)) in program_files.enumerate() {
            // A program can take the preset or the network as its argument, and those files are in
            // the list already.
            if items.iter().any(|item| item["path"] == *path) {
                continue;
            }
            let key = format!("program-{number}");
            data[&key] = content.as_str().into();
            items.push(json!({ "key": key, "path": path, "mode": EXECUTABLE }));
        }
        Ok(Self { data, items, preset_file, network_file })
    }

    /// Returns the arguments with which each of the `pods` runs its shard of the sweep.
    fn sweep_arguments(&self, mut options: Vec<String>, pods: u32) -> Vec<String> {
        if let Some(name) = &self.network_file {
            options.push(format!("--set=topology.file={name}"));
        }

        let mut arguments = vec!["sweep".to_owned(), format!("/study/{}", self.preset_file)];
        // Kubernetes replaces `$(PART)` with the number of the pod. The user's options are escaped,
        // so that they stay as they are.
        arguments.extend(options.iter().map(|option| option.replace("$(", "$$(")));
        arguments.push(format!("--shard=$(PART)/{pods}"));
        arguments.push("--out=/results/runs-$(PART).csv".to_owned());
        arguments
    }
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

/// Builds the spec of the indexed Job for the sweep `name`. `items` say where its pods find the
/// files of the ConfigMap.
fn job_spec(name: &str, pods: u32, arguments: &[String], items: &[Value]) -> Value {
    let container = json!({
        "name": "study",
        "image": IMAGE,
        "args": arguments,
        "env": [{ "name": "PART", "valueFrom": { "fieldRef": {
            "fieldPath": "metadata.annotations['batch.kubernetes.io/job-completion-index']",
        } } }],
        // A sweep runs one simulation at a time for each processor.
        "resources": { "requests": { "cpu": "1", "memory": "512Mi" }, "limits": { "cpu": "1" } },
        "securityContext": container_security(),
        "volumeMounts": [
            { "name": "study", "mountPath": "/study" },
            { "name": "results", "mountPath": "/results" },
        ],
    });

    json!({
        "completionMode": "Indexed",
        "completions": pods,
        "parallelism": pods,
        "backoffLimitPerIndex": 3,
        "podFailurePolicy": { "rules": [
            // A disruption, such as a drained machine, isn't counted as a failure, and the next pod
            // continues.
            {
                "action": "Ignore",
                "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }],
            },
            // These exit codes mean a missed expectation or a wrong argument, so a retry would end
            // in the same way.
            { "action": "FailIndex", "onExitCodes": { "operator": "In", "values": [1, 2] } },
        ] },
        "template": { "spec": {
            "restartPolicy": "Never",
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "securityContext": pod_security(),
            "containers": [container],
            "volumes": [
                { "name": "study", "configMap": { "name": name, "items": items } },
                results_volume(name),
            ],
        } },
    })
}

/// Builds the spec of an idle pod with a shell, from which the results of the sweep `name` can be
/// copied.
fn results_pod_spec(name: &str) -> Value {
    json!({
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
        "volumes": [results_volume(name)],
    })
}

fn results_volume(claim: &str) -> Value {
    json!({ "name": "results", "persistentVolumeClaim": { "claimName": claim } })
}

/// Returns the name for a sweep's Kubernetes objects, which ends with a hash of what it runs. So
/// another sweep of the preset gets its own objects, while the same one finds its results again.
fn sweep_name(preset: &Preset, content: &Value) -> String {
    let mut prefix = project_name(preset);
    prefix.truncate(MAX_SWEEP_PREFIX);
    format!("{}-sweep-{}", prefix.trim_end_matches('-'), short_hash(&content.to_string()))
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
