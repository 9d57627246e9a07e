//! `rumormill rpc`: calls a JSON-RPC method of a running node, or prints its `help`.

mod help;

use super::remote::{RemoteArguments, with_client};
use crate::error::CliError;
use crate::output::{align, write_stdout};
use crate::rpc::{SUBSCRIBE, document};
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::util::sanitize;
use serde_json::{Map, Value};
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
// Clap's own flag would print the page of the command before the method is known.
#[command(after_help = EXAMPLES, disable_help_flag = true)]
pub(super) struct CallArguments {
    /// The method [default: list the methods]
    #[arg(value_name = "METHOD")]
    method: Option<String>,
    /// Its parameters. Write lists and objects as JSON
    #[arg(value_name = "NAME=VALUE", value_parser = parameter)]
    parameters: Vec<(String, String)>,
    #[command(flatten)]
    remote: RemoteArguments,
    /// Print help, or the parameters of METHOD and an example
    #[arg(short, long)]
    help: bool,
}

const EXAMPLES: &str = "\
Examples:
  List the methods:
    rumormill rpc
  Show the parameters of one:
    rumormill rpc mining_mine --help
  Call one on a single node, or on a node of a cluster:
    rumormill rpc chain_tip --node 8081
    rumormill rpc mining_mine blocks=3 --node n2
  Pass a list:
    rumormill rpc lab_partition 'nodes=[\"n0\",\"n1\"]' seconds=30

The result is printed as JSON. The exit code is 1 if the call fails.";

fn parameter(text: &str) -> Result<(String, String), &'static str> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("write NAME=VALUE, as in blocks=3"),
    }
}

pub(super) fn run(arguments: &CallArguments) -> Result<ExitCode, CliError> {
    let document = document();
    let methods = document["methods"].as_array().map_or(&[][..], Vec::as_slice);
    if arguments.help {
        match &arguments.method {
            Some(name) => write_stdout(&help::of_method(methods, name)?),
            None => help::print_for_command(),
        }
        return Ok(ExitCode::SUCCESS);
    }

    let Some(name) = &arguments.method else {
        write_stdout(&list(methods));
        return Ok(ExitCode::SUCCESS);
    };
    if name == SUBSCRIBE {
        return Err(CliError::Runtime(format!(
            "{SUBSCRIBE} has no single result: follow the events with `rumormill watch --json`"
        )));
    }

    let method = methods.iter().find(|method| method["name"] == **name).unwrap_or(&Value::Null);
    let mut parameters = Map::new();
    for (name, text) in &arguments.parameters {
        if parameters.insert(name.clone(), value(text, schema(method, name))).is_some() {
            return Err(CliError::Usage(format!("the parameter {name} is given twice")));
        }
    }

    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let result = client.call::<Value>(name, parameters.into()).await;
        let result = result.map_err(|error| CliError::Runtime(sanitize(&error.to_string())))?;
        write_stdout(&format!("{result:#}\n"));
        Ok(ExitCode::SUCCESS)
    })
}

/// A line for each method, with the first sentence of its description.
fn list(methods: &[Value]) -> String {
    let row = |method: &Value| {
        let description = method["description"].as_str().unwrap_or_default();
        let sentence = description.split(". ").next().unwrap_or_default().trim_end_matches('.');
        vec![method["name"].as_str().unwrap_or_default().to_owned(), sentence.to_owned()]
    };
    let mut rows: Vec<_> = methods.iter().map(row).collect();
    rows.shared_sort();
    align(&rows, |_| false).lines().map(|line| format!("{}\n", line.trim_end())).collect()
}

/// The schema of a method's parameter; null if either is unknown to this version.
fn schema<'a>(method: &'a Value, name: &str) -> &'a Value {
    let mut parameters = method["params"].as_array().into_iter().flatten();
    parameters.find(|parameter| parameter["name"] == name).map_or(&Value::Null, |parameter| &parameter["schema"])
}

/// What a text means. It stays text if the parameter wants that, or if it is no JSON.
fn value(text: &str, schema: &Value) -> Value {
    let kind = &schema["type"];
    let wants_text = kind == "string" || kind.as_array().is_some_and(|kinds| kinds.iter().any(|kind| kind == "string"));
    // An id can consist of decimal digits, or look like 12e34.
    let is_id = text.len() == 64 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    if wants_text || is_id {
        return text.into();
    }
    serde_json::from_str(text).unwrap_or_else(|_| text.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn values_get_the_type_of_their_parameter() {
        let document = document();
        let typed = |method: &str, name: &str, text: &str| {
            let method = document["methods"].as_array().unwrap().iter().find(|known| known["name"] == method).unwrap();
            value(text, schema(method, name))
        };
        let id = "1".repeat(64);

        assert_eq!(typed("mining_mine", "blocks", "3"), json!(3));
        assert_eq!(typed("mining_mine", "raise_difficulty", "true"), json!(true));
        assert_eq!(typed("net_connect", "address", "8081"), json!("8081"));
        assert_eq!(typed("lab_partition", "nodes", r#"["n0"]"#), json!(["n0"]));
        assert_eq!(typed("node_pay", "to", &id), json!(id));
        assert_eq!(typed("chain_tip", "unknown", "a=b"), json!("a=b"));
    }

    #[test]
    fn example_of_each_method_passes_its_required_parameters_with_their_values() {
        let document = document();
        for method in document["methods"].as_array().unwrap().iter().filter(|method| method["name"] != SUBSCRIBE) {
            let example = help::example(method);
            let words = shell_words::split(&example).unwrap();
            let given: Vec<_> = words[3..].iter().map(|word| parameter(word).unwrap()).collect();

            for (name, text) in &given {
                let schema = schema(method, name);
                assert_eq!(value(text, schema), schema["examples"][0], "{example}");
            }
            for required in method["params"].as_array().unwrap().iter().filter(|parameter| parameter["required"] == true) {
                assert!(given.iter().any(|(name, _)| required["name"] == **name), "{example} lacks {}", required["name"]);
            }
        }
    }
}
