//! Kubernetes manifests. `stateful_set` runs the nodes of a preset under stable names, and `job`
//! runs a sweep. This file has the parts that both use.

mod job;
mod stateful_set;
#[cfg(test)]
mod tests;

pub(crate) use job::job_manifests;
pub(super) use stateful_set::files;

use super::USER;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// The most bytes in a `ConfigMap` that works with a plain `kubectl apply`, which copies each
/// object as JSON into an annotation of at most 256 KiB.
const MAX_APPLIED: usize = 250_000;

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
    json!({
        "apiVersion": version,
        "kind": kind,
        "metadata": { "name": name, "labels": labels(instance) },
        field: content,
    })
}

fn pod_security() -> Value {
    json!({
        "runAsNonRoot": true,
        "runAsUser": USER,
        "runAsGroup": USER,
        "fsGroup": USER,
        // With the default policy, each mount would make the node's key readable for the group.
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": { "type": "RuntimeDefault" },
    })
}

fn container_security() -> Value {
    json!({
        "allowPrivilegeEscalation": false,
        "readOnlyRootFilesystem": true,
        "capabilities": { "drop": ["ALL"] },
    })
}

/// Builds the spec of a PersistentVolumeClaim for a `storage` size such as `1Gi`.
fn volume_claim(access_mode: &str, storage: &str) -> Value {
    json!({ "accessModes": [access_mode], "resources": { "requests": { "storage": storage } } })
}

fn short_hash(text: &str) -> String {
    let hash = Sha256::digest(text);
    format!("{:08x}", u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]))
}
