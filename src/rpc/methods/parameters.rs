//! Reads the parameters of a call, and explains what's wrong with them in the terms of the method's
//! description.

use super::RpcError;
use super::positions::NODE;
use rumormill_scenario::values::format::coins;
use rumormill_scenario::values::parse_coins;
use rumormill_scenario::values::toml_errors::nearest;
use serde_json::{Map, Value, json};

/// The names of the RPC parameters whose values are in hundredths of a coin.
const AMOUNTS: [&str; 2] = ["amount", "fee"];
/// The maximum number of characters of an invalid name or value that an error quotes.
const REPEATED: usize = 120;
/// A parameter name that no method has. Appending it to the parameters reveals whether serde
/// accepted the value before it.
const PROBE: &str = "";

/// Splits the parameters into the name of the node and those of the method. An array has them in
/// the order of `names`.
pub(super) fn parse(
    method: &str,
    params: Option<&str>,
    names: &[String],
) -> Result<(Option<String>, Value), RpcError> {
    let params = params.map(serde_json::from_str).transpose();
    let mut object = match params
        .map_err(|error| RpcError::Parameters(format!("invalid parameters: {error}")))?
    {
        None | Some(Value::Null) => Map::new(),
        Some(Value::Object(object)) => object,
        Some(Value::Array(values)) if values.len() <= names.len() => {
            names.iter().cloned().zip(values).collect()
        }
        Some(Value::Array(_)) => {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            return Err(RpcError::Parameters(format!(
                "too many parameters: {method} takes {}",
                listed(&names)
            )));
        }
        Some(_) => {
            return Err(RpcError::Parameters(
                "invalid parameters: write them as an object or a list".to_owned(),
            ));
        }
    };

    let node = match object.shift_remove(NODE) {
        None | Some(Value::Null) => None,
        Some(Value::String(name)) => Some(name),
        Some(_) => {
            return Err(RpcError::Parameters(
                "`node` must be a string: a node's name, id or address".to_owned(),
            ));
        }
    };
    Ok((node, Value::Object(object)))
}

/// Deserializes the `given` parameters with `read`, and explains any error in terms of the OpenRPC
/// description `method`.
pub(super) fn convert<P>(
    method: &Value,
    given: &Value,
    read: fn(&Value) -> Result<P, serde_json::Error>,
) -> Result<P, RpcError> {
    read(given).map_err(|error| {
        let explanation = explain(method, given, &|parameters| {
            read(parameters).err().map(|error| error.to_string())
        });
        RpcError::Parameters(
            explanation.unwrap_or_else(|| {
                format!("invalid parameters: {}", abbreviated(&error.to_string()))
            }),
        )
    })
}

/// Describes the first parameter that's unknown or invalid, or else one that's missing.
fn explain(
    method: &Value,
    given: &Value,
    error_of: &dyn Fn(&Value) -> Option<String>,
) -> Option<String> {
    let described = method["params"].as_array()?;

    // Serde's errors don't name the field, so test each parameter alone, followed by `PROBE`. Serde
    // reads fields in order, so the value is valid if the error is about the probe.
    let at_probe = error_of(&json!({ PROBE: null }));
    for (name, value) in given.as_object()? {
        let Some(parameter) = described.iter().find(|parameter| parameter["name"] == **name) else {
            return Some(unknown(method, name));
        };
        let error = error_of(&json!({ name: value, PROBE: null }));
        if error != at_probe {
            return Some(invalid(parameter, value, &error?));
        }
    }

    let missing = described.iter().find(|parameter| {
        parameter["required"] == true && given.get(name_of(parameter)).is_none()
    })?;
    Some(format!("the parameter `{}` is missing. {}", name_of(missing), description_of(missing)))
}

fn unknown(method: &Value, name: &str) -> String {
    let names = parameter_names(method);
    let advice = match nearest(name, names.iter().copied()) {
        Some(similar) => format!("did you mean `{similar}`?"),
        None => format!("{} takes {}", name_of(method), listed(&names)),
    };
    format!("unknown parameter `{}`: {advice}", abbreviated(name))
}

fn invalid(parameter: &Value, value: &Value, error: &str) -> String {
    let name = name_of(parameter);
    if AMOUNTS.contains(&name) {
        return format!("`{name}` is in hundredths of a coin: {}", hundredths(value));
    }

    let reason = match expected(&parameter["schema"], value) {
        Some(kind) => format!("expected {kind}, but found {}", abbreviated(&value.to_string())),
        None => format!("{}. {}", abbreviated(error), description_of(parameter)),
    };
    format!("the parameter `{name}` is invalid: {reason}")
}

/// Returns advice on what to write in place of an amount that isn't a whole number of hundredths.
fn hundredths(value: &Value) -> String {
    let text = value.as_str().map_or_else(|| value.to_string(), |text| text.replace(',', "."));
    match parse_coins(&text) {
        Ok(amount) if text.contains('.') => format!("use {amount} for {} coins", coins(amount)),
        _ => "use a positive whole number without quotes, such as 1250 for 12.50 coins".to_owned(),
    }
}

/// Names the kind of value that a schema expects, where that is clearer than serde's names for Rust
/// types.
fn expected(schema: &Value, value: &Value) -> Option<&'static str> {
    // An optional parameter has its type first, and then `null`.
    let kind = schema["type"].get(0).unwrap_or(&schema["type"]);
    match kind.as_str()? {
        "integer" if value.is_u64() => Some("a smaller number"),
        "integer" => Some("a whole number"),
        "number" => Some("a number"),
        "boolean" => Some("true or false"),
        "array" => Some(r#"a JSON list of strings, such as ["n0","n1"]"#),
        "string" if !value.is_string() => Some("a string"),
        _ => None,
    }
}

/// Returns the names of the parameters in the description of a method.
pub(crate) fn parameter_names(method: &Value) -> Vec<&str> {
    method["params"].as_array().into_iter().flatten().map(name_of).collect()
}

fn name_of(described: &Value) -> &str {
    described["name"].as_str().unwrap_or_default()
}

fn description_of(described: &Value) -> &str {
    described["description"].as_str().unwrap_or_default()
}

fn listed(names: &[&str]) -> String {
    match names {
        [] => "no parameters".to_owned(),
        [only] => format!("only `{only}`"),
        [others @ .., last] => format!("`{}` and `{last}`", others.join("`, `")),
    }
}

/// Truncates a user's text for quoting in an error.
pub(super) fn abbreviated(text: &str) -> String {
    match text.char_indices().nth(REPEATED) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
