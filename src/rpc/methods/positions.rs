//! The order of parameters in an array. A position keeps its meaning in all later releases.
//!
//! `node` follows the parameters with which a method was first released. A parameter that is added
//! later becomes the last field of its struct, and gets the attribute
//! `#[schemars(extend("x-after-node" = true))]`.

use serde_json::{Map, Value};

/// The parameter that names the node. All methods have it.
pub(super) const NODE: &str = "node";

/// The JSON schema keyword that marks an RPC parameter whose position is after `node`.
pub(super) const AFTER_NODE: &str = "x-after-node";

/// The parameters, each with its method, that version 0.1.1 put at the position where version 0.1.0
/// has `node`. They are never strings, so the type of a positional value tells which parameter is
/// meant.
const IN_PLACE_OF_NODE: [(&str, &str); 2] =
    [("node_pay", "replaces"), ("mempool_submit", "only_next_nonce")];

/// Gives the values of an array the `names` of a method's parameters.
pub(super) fn name_values(
    method: &str,
    names: &[String],
    values: Vec<Value>,
) -> Map<String, Value> {
    let mut names = names.to_vec();
    let shared = names
        .windows(2)
        .position(|pair| IN_PLACE_OF_NODE.contains(&(method, &pair[0])) && pair[1] == NODE);
    if let Some(position) = shared {
        // A string names the node. So does `null`, unless the node's name follows it.
        let is_node = match values.get(position) {
            Some(Value::String(_)) => true,
            Some(Value::Null) => !values.get(position + 1).is_some_and(Value::is_string),
            _ => false,
        };
        if is_node {
            names.swap(position, position + 1);
        }
    }
    names.into_iter().zip(values).collect()
}

#[cfg(test)]
mod tests {
    use super::super::{Access, Registry};
    use super::*;
    use schemars::{JsonSchema, SchemaGenerator};
    use serde_json::json;

    #[test]
    fn node_is_found_in_both_orders() {
        let names = ["fee", "replaces", NODE].map(str::to_owned);
        let named = |method, values: Value| {
            Value::from(name_values(method, &names, values.as_array().unwrap().clone()))
        };
        for (values, expected) in [
            (json!([1]), json!({ "fee": 1 })),
            (json!([1, "a"]), json!({ "fee": 1, "node": "a" })),
            (json!([1, null]), json!({ "fee": 1, "node": null })),
            (json!([1, 7]), json!({ "fee": 1, "replaces": 7 })),
            (json!([1, 7, "a"]), json!({ "fee": 1, "replaces": 7, "node": "a" })),
            (json!([1, "a", 7]), json!({ "fee": 1, "replaces": 7, "node": "a" })),
            (json!([1, null, "a"]), json!({ "fee": 1, "replaces": null, "node": "a" })),
            (json!([1, null, 7]), json!({ "fee": 1, "replaces": 7, "node": null })),
        ] {
            assert_eq!(named("node_pay", values.clone()), expected, "{values}");
        }
        assert_eq!(named("other", json!([1, "a"])), json!({ "fee": 1, "replaces": "a" }));
    }

    #[test]
    fn later_parameter_follows_the_node() {
        #[derive(JsonSchema)]
        #[expect(dead_code, reason = "only described here")]
        struct Parameters {
            first: u64,
            #[schemars(extend("x-after-node" = true))]
            later: Option<String>,
        }
        let mut registry = Registry::new(SchemaGenerator::default());
        let order = ["first", NODE, "later"];
        assert_eq!(registry.describe::<Parameters, bool>("method", Access::Read, ""), order);
        let document = registry.document();
        let parameters = document["methods"][0]["params"].as_array().unwrap();
        assert_eq!(
            parameters.iter().map(|parameter| &parameter["name"]).collect::<Vec<_>>(),
            order
        );
    }
}
