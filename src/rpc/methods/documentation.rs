//! Writes the manual's list of methods from their OpenRPC document. Parameters and types are left
//! to that document, and to `rumormill rpc METHOD --help`.

use serde_json::Value;

/// Marks a method that needs nodes on sockets in this process.
pub(super) const SOCKETS: &str = "x-sockets";
/// Marks a method that needs the nodes in this process.
pub(super) const IN_PROCESS: &str = "x-in-process";
/// Marks a method that needs a cluster.
pub(super) const CLUSTER: &str = "x-cluster";
/// Marks a method that needs a cluster with its chains in the memory of this process.
pub(super) const IN_MEMORY: &str = "x-in-memory";

const ANYWHERE: &str = "any node or cluster";
const PLACES: [(&str, &str); 4] = [
    (IN_PROCESS, "a node, or a cluster without `--processes`"),
    (SOCKETS, "a node, or a cluster on sockets without `--processes`"),
    (CLUSTER, "any cluster"),
    (IN_MEMORY, "a cluster without `--processes` or `--data-dir`"),
];

/// Returns the kinds of node or cluster that a method supports, as a phrase that follows "It works
/// on".
pub(crate) fn works_on(method: &Value) -> &'static str {
    PLACES.iter().find(|(mark, _)| method[*mark] == true).map_or(ANYWHERE, |(_, place)| place)
}

/// Returns the first sentence of a method's description, without its period.
pub(crate) fn summary(method: &Value) -> &str {
    text(&method["description"]).split(". ").next().unwrap_or_default().trim_end_matches('.')
}

/// Generates the Markdown reference from an OpenRPC document: a row for each method, in tables that
/// group the methods by where they work.
#[cfg(test)]
pub(crate) fn documentation(document: &Value) -> String {
    let methods = document["methods"].as_array().map_or(&[][..], Vec::as_slice);
    let mut tables = vec![table(methods, ANYWHERE)];
    for (_, place) in PLACES {
        tables.push(table(methods, place));
    }
    tables.join("\n")
}

#[cfg(test)]
fn table(methods: &[Value], place: &str) -> String {
    let mut lines = vec![format!("### On {place}\n\n| Method | Description |\n|---|---|\n")];
    for method in methods.iter().filter(|method| works_on(method) == place) {
        let token = if method["x-token"] == true { " (token)" } else { "" };
        lines.push(format!("| `{}`{token} | {} |\n", text(&method["name"]), summary(method)));
    }
    lines.concat()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
