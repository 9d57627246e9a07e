//! The manifests that run the nodes of a preset: a StatefulSet, with its Service, Secret,
//! ConfigMaps and disruption budget.

use super::{
    MAX_APPLIED, container_security, labels, object, pod_security, short_hash, volume_claim,
};
use crate::export::capacity::Capacity;
use crate::export::{ExportError, IMAGE, PORT, RPC_PORT, chain_of, node_files, project_name, yaml};
use crate::rpc::TOKEN_VARIABLE;
use rumormill_scenario::Preset;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The number of startup probes that a node may fail, which add up to an hour. It answers none
/// until it has read its chain. The longest chain that fits into its memory takes ten minutes with
/// only the CPU that the pod requests, and a volume can be slower than that.
const STARTUP_PROBES: u32 = 360;

/// Generates the manifests that run the nodes of a preset, keyed by their file names. `token` is
/// the RPC token of all nodes.
pub(in crate::export) fn files(
    preset: &Preset,
    token: &str,
) -> Result<BTreeMap<String, String>, ExportError> {
    let name = &project_name(preset);
    let mut files = BTreeMap::new();

    // Each pod reads the file that is named after it.
    let texts = node_files(preset, |node| format!("{name}-{node}.{name}"))?;
    let configs =
        texts.into_iter().enumerate().map(|(node, text)| (format!("{name}-{node}.toml"), text));
    let mut maps = Vec::new();
    for (part, data) in split(configs).into_iter().enumerate() {
        let suffix = if part == 0 { String::new() } else { format!("-{}", part + 1) };
        let map = format!("{name}{suffix}");
        let manifest = object("v1", "ConfigMap", &map, name, ("data", json!(data)));
        files.insert(format!("config{suffix}.yaml"), yaml(&manifest)?);
        maps.push(map);
    }

    let service = json!({
        "clusterIP": "None",
        // Nodes find each other before they are ready.
        "publishNotReadyAddresses": true,
        "selector": labels(name),
        "ports": [{ "name": "p2p", "port": PORT }, { "name": "rpc", "port": RPC_PORT }],
    });
    let budget = json!({ "maxUnavailable": 1, "selector": { "matchLabels": labels(name) } });
    let capacity = Capacity::of(&chain_of(preset).spec());
    let set = stateful_set(preset.nodes.count, name, &maps, &capacity, token);
    let manifests = [
        ("secret.yaml", "v1", "Secret", ("stringData", json!({ TOKEN_VARIABLE: token }))),
        ("service.yaml", "v1", "Service", ("spec", service)),
        ("disruption-budget.yaml", "policy/v1", "PodDisruptionBudget", ("spec", budget)),
        ("stateful-set.yaml", "apps/v1", "StatefulSet", ("spec", set)),
    ];
    for (file, version, kind, content) in manifests {
        files.insert(file.to_owned(), yaml(&object(version, kind, name, name, content))?);
    }
    Ok(files)
}

/// Distributes files over as many ConfigMaps as `kubectl apply` needs.
fn split(files: impl Iterator<Item = (String, String)>) -> Vec<BTreeMap<String, String>> {
    let mut parts = Vec::new();
    let mut part = BTreeMap::new();
    let mut size = 0;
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
pub(super) fn stateful_set(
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
    let annotations = json!({
        "prometheus.io/path": "/metrics",
        "prometheus.io/port": RPC_PORT.to_string(),
        "prometheus.io/scrape": "true",
        // The token's hash makes a new token replace the pods: they read it only once, and are
        // replaced only if their template changes.
        "rumormill/token-hash": format!("sha256-{}", short_hash(token)),
    });
    // Kubernetes refuses changes to an existing StatefulSet's volume template. To apply an export
    // with another size, users must delete the set with `--cascade=orphan`, and expand each claim.
    let claim = volume_claim("ReadWriteOnce", &format!("{}Gi", capacity.disk_gib));
    let claim = object("v1", "PersistentVolumeClaim", "data", name, ("spec", claim));

    json!({
        "serviceName": name,
        "replicas": replicas,
        // All pods start at once, because after a full outage a node needs a peer to become ready.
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
                "containers": [node_container(name, capacity)],
                "volumes": [volume],
            },
        },
        "volumeClaimTemplates": [claim],
    })
}

/// Builds the container that runs a node. `secret` names the Secret with the RPC token.
fn node_container(secret: &str, capacity: &Capacity) -> Value {
    let mut startup_probe = probe("/health");
    startup_probe["failureThreshold"] = STARTUP_PROBES.into();

    json!({
        "name": "node",
        "image": IMAGE,
        "args": ["node", "--headless", "--config", "/config/$(POD_NAME).toml"],
        "env": [
            { "name": "POD_NAME", "valueFrom": { "fieldRef": { "fieldPath": "metadata.name" } } },
            {
                "name": TOKEN_VARIABLE,
                "valueFrom": { "secretKeyRef": { "key": TOKEN_VARIABLE, "name": secret } },
            },
        ],
        "ports": [
            { "name": "p2p", "containerPort": PORT },
            { "name": "rpc", "containerPort": RPC_PORT },
        ],
        "startupProbe": startup_probe,
        "livenessProbe": probe("/health"),
        "readinessProbe": probe("/ready"),
        "resources": {
            "requests": { "cpu": "50m", "memory": "64Mi" },
            "limits": { "memory": format!("{}Gi", capacity.memory_gib) },
        },
        "securityContext": container_security(),
        "volumeMounts": [
            { "name": "config", "mountPath": "/config" },
            { "name": "data", "mountPath": "/data" },
        ],
    })
}

/// Builds a health probe that requests `path` from the node's RPC server.
fn probe(path: &str) -> Value {
    json!({ "httpGet": { "path": path, "port": "rpc" }, "periodSeconds": 10, "timeoutSeconds": 3 })
}
