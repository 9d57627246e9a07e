//! Writes the reference of the methods from their OpenRPC document. It says less than the document,
//! which describes every field.

use super::positions::NODE;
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

/// Generates the Markdown reference from an OpenRPC document: where the methods work, what they do,
/// and the types of their results.
pub fn documentation(document: &Value) -> String {
    let methods = items(&document["methods"]);
    let mut blocks = vec![table(methods)];
    for method in methods {
        describe_method(method, &mut blocks);
    }

    blocks.push("## Types".to_owned());
    for (name, schema) in document["components"]["schemas"].as_object().into_iter().flatten() {
        describe_type(name, schema, &mut blocks);
    }

    blocks.retain(|block| !block.is_empty());
    blocks.join("\n\n") + "\n"
}

fn table(methods: &[Value]) -> String {
    let mut rows =
        vec!["| Works on | Without the token | With the token |\n|---|---|---|".to_owned()];
    rows.push(row(methods, ANYWHERE));
    for (_, place) in PLACES {
        rows.push(row(methods, place));
    }
    rows.join("\n")
}

fn row(methods: &[Value], place: &str) -> String {
    let mut open = Vec::new();
    let mut guarded = Vec::new();
    for method in methods {
        if works_on(method) == place {
            let column = if method["x-token"] == true { &mut guarded } else { &mut open };
            column.push(format!("`{}`", text(&method["name"])));
        }
    }
    format!("| {} | {} | {} |", place.replacen('a', "A", 1), open.join(", "), guarded.join(", "))
}

fn describe_method(method: &Value, blocks: &mut Vec<String>) {
    blocks.push(format!("### `{}`", text(&method["name"])));
    blocks.push(wrapped(text(&method["description"])));

    // All methods have `node`, so it is listed only where it is not the last one.
    let parameters = match items(&method["params"]) {
        [others @ .., last] if last["name"] == NODE => others,
        all => all,
    };
    let mut lines = Vec::new();
    for parameter in parameters {
        let kind = type_name(&parameter["schema"]).replace(" or null", "");
        let about = text(&parameter["description"]);
        let optional = if parameter["required"] == true { "" } else { ", optional" };
        lines.push(wrapped(&format!(
            "- `{}` ({kind}{optional}): {about}",
            text(&parameter["name"])
        )));
    }
    let result = &method["result"]["schema"];
    if is_structured(result) {
        lines.push(format!("- Result: {}", type_name(result)));
    }
    blocks.push(lines.join("\n"));
}

/// Appends the reference section for a result type. It names all fields, and describes those that
/// have a fixed set of values.
fn describe_type(name: &str, schema: &Value, blocks: &mut Vec<String>) {
    let mut fields = Vec::new();
    let mut lines = Vec::new();
    for (field, schema) in schema["properties"].as_object().into_iter().flatten() {
        let about = text(&schema["description"]).replace('\n', " ");
        if about.contains("` or `") {
            lines.push(wrapped(&format!("- `{field}`: {about}")));
        }
        let kind = if is_structured(schema) {
            format!(" ({})", type_name(schema).replace(" or null", ""))
        } else {
            String::new()
        };
        fields.push(format!("`{field}`{kind}"));
    }

    blocks.push(format!("### {name}"));
    blocks.push(wrapped(&format!(
        "{} Fields: {}.",
        text(&schema["description"]),
        fields.join(", ")
    )));
    blocks.push(lines.join("\n"));
}

fn wrapped(paragraph: &str) -> String {
    const WIDTH: usize = 160;
    let mut lines: Vec<String> = Vec::new();
    for word in paragraph.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

/// Returns whether a schema refers to one of the named types.
fn is_structured(schema: &Value) -> bool {
    schema["$ref"].is_string()
        || schema.get("items").is_some_and(is_structured)
        || variants(schema).iter().any(is_structured)
}

fn variants(schema: &Value) -> &[Value] {
    items(schema.get("anyOf").or(schema.get("oneOf")).unwrap_or(&schema["allOf"]))
}

/// Returns the type of a schema in words.
fn type_name(schema: &Value) -> String {
    if let Some(reference) = schema["$ref"].as_str() {
        let name = reference.rsplit('/').next().unwrap_or_default();
        return format!("[{name}](#{})", name.to_lowercase());
    }

    let mut names: Vec<String> = variants(schema).iter().map(type_name).collect();
    for kind in items(&schema["type"]).iter().chain([&schema["type"]]) {
        match kind.as_str() {
            Some("array") => names.push(format!("array of {}", type_name(&schema["items"]))),
            Some(name) => names.push(name.to_owned()),
            None => {}
        }
    }
    names.dedup();
    if names.is_empty() { "any".to_owned() } else { names.join(" or ") }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
