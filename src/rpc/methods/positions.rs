//! The order of parameters in an array. A position keeps its meaning in all later releases.
//!
//! `node` follows the fields of a method's struct. So that it keeps its position, a parameter that
//! is added to a released method becomes the last field, and gets the attribute
//! `#[schemars(extend("x-after-node" = true))]`.

/// The parameter that names the node. All methods have it.
pub(super) const NODE: &str = "node";

/// The JSON schema keyword that marks an RPC parameter whose position is after `node`.
pub(super) const AFTER_NODE: &str = "x-after-node";

#[cfg(test)]
mod tests {
    use super::super::{Access, Registry, parameters};
    use super::*;
    use schemars::{JsonSchema, SchemaGenerator};
    use serde_json::json;

    #[test]
    fn value_is_named_by_its_position_whatever_its_type() {
        let names = ["fee", "replaces", NODE].map(str::to_owned);
        let parse = |values| parameters::parse("node_pay", Some(values), &names).unwrap();

        let (node, values) = parse(r#"[1, 7, "a"]"#);
        assert_eq!(node.as_deref(), Some("a"));
        assert_eq!(values, json!({ "fee": 1, "replaces": 7 }));

        let (node, values) = parse(r#"[1, "a"]"#);
        assert_eq!(node, None);
        assert_eq!(values, json!({ "fee": 1, "replaces": "a" }));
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
