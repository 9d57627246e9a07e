//! `rumormill rpc`: calls a JSON-RPC method of a running node, or prints its `help`.

mod help;

use super::remote::{RemoteArguments, with_client};
use crate::error::CliError;
use crate::output::{align, write_stdout};
use crate::rpc::client::CallError;
use crate::rpc::{RpcError, SUBSCRIBE, document, parameter_names, summary};
use rumormill_node::util::sanitize;
use rumormill_scenario::values::shell;
use serde_json::{Map, Value};
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
// Clap's own help flag is disabled, because it would print the command's page before the method is
// known.
#[command(after_help = EXAMPLES, disable_help_flag = true)]
pub(super) struct CallArguments {
    /// The method [default: list the methods]
    #[arg(value_name = "METHOD")]
    method: Option<String>,
    /// Its parameters. Write lists and objects as JSON
    #[arg(value_name = "NAME=VALUE")]
    parameters: Vec<String>,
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

fn parameter(word: &str) -> Option<(&str, &str)> {
    word.split_once('=').filter(|(name, _)| !name.is_empty())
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
    let words = &arguments.parameters;
    let parameters = read_parameters(method, words)?;

    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        // A newer node may know methods and parameters that this version doesn't, so let the node
        // validate the call.
        let error = match client.call::<Value>(name, parameters.into()).await {
            Ok(result) => {
                write_stdout(&format!("{result:#}\n"));
                return Ok(ExitCode::SUCCESS);
            }
            Err(error) => error,
        };
        Err(CliError::Runtime(match error {
            CallError::Rejected { code: Some(RpcError::UNKNOWN_METHOD), .. }
            | CallError::TooOld(_)
                if method.is_null() =>
            {
                help::unknown_method(methods, name)
            }
            CallError::Rejected { code: Some(RpcError::INVALID_PARAMETERS), .. } => {
                format!("{error}{}", tip(method, words))
            }
            _ => error.to_string(),
        }))
    })
}

fn read_parameters(method: &Value, words: &[String]) -> Result<Map<String, Value>, CliError> {
    let mut parameters = Map::new();
    for word in words {
        let Some((name, text)) = parameter(word) else {
            let names = parameter_names(method);
            let names = if names.is_empty() {
                String::new()
            } else {
                format!(". The names are: {}", names.join(", "))
            };
            let word = sanitize(word);
            return Err(CliError::Usage(format!(
                "write each parameter as NAME=VALUE, not as `{word}`{names}{}",
                example(method)
            )));
        };
        if parameters.insert(name.to_owned(), value(text, schema(method, name))).is_some() {
            return Err(CliError::Usage(format!(
                "the parameter {} is given twice",
                sanitize(name)
            )));
        }
    }
    Ok(parameters)
}

/// Returns a working example command to append to the error if the user has omitted a required
/// parameter or made one up, and otherwise an empty string.
fn tip(method: &Value, words: &[String]) -> String {
    let known = parameter_names(method);
    let given: Vec<&str> = words.iter().filter_map(|word| Some(parameter(word)?.0)).collect();
    let is_made_up = given.iter().any(|name| !known.contains(name));

    // The user has probably written the keys of the fault as separate parameters, which they look
    // like.
    if is_made_up && method["name"] == "lab_fault" {
        let keys: Vec<&str> = words.iter().map(|word| word.trim_prefix("fault=")).collect();
        let fault = shell::quote(&format!("fault={}", sanitize(&keys.join(" ")))).to_string();
        return format!(
            "\n\n  tip: the whole fault is one parameter: {} rpc lab_fault {fault}",
            shell::program()
        );
    }

    let mut described = method["params"].as_array().into_iter().flatten();
    let is_incomplete = described
        .any(|one| one["required"] == true && !given.iter().any(|name| one["name"] == *name));
    if is_made_up || is_incomplete { example(method) } else { String::new() }
}

fn example(method: &Value) -> String {
    if method.is_null() {
        String::new()
    } else {
        format!("\n\n  example: {}", help::example(method))
    }
}

/// Lists the RPC methods, one per line, each with the first sentence of its description.
fn list(methods: &[Value]) -> String {
    let row = |method: &Value| {
        vec![method["name"].as_str().unwrap_or_default().to_owned(), summary(method).to_owned()]
    };
    let mut rows: Vec<_> = methods.iter().map(row).collect();
    rows.sort();
    align(&rows, |_| false).lines().map(|line| format!("{}\n", line.trim_end())).collect()
}

/// Returns the JSON schema of a method's parameter, or null if this version doesn't know the method
/// or the parameter.
fn schema<'a>(method: &'a Value, name: &str) -> &'a Value {
    let mut parameters = method["params"].as_array().into_iter().flatten();
    parameters
        .find(|parameter| parameter["name"] == name)
        .map_or(&Value::Null, |parameter| &parameter["schema"])
}

/// Converts a parameter from the command line to a JSON value. It stays a string if the schema
/// expects one, or if it isn't valid JSON.
fn value(text: &str, schema: &Value) -> Value {
    let kinds = help::kinds(schema);
    let accepts = |wanted: &str| kinds.iter().any(|kind| kind == wanted);

    // Keep ids as strings, even those that parse as numbers, such as 1234 or 12e34.
    let is_hexadecimal = text.bytes().all(|digit| digit.is_ascii_hexdigit());
    let is_id = is_hexadecimal && text.len() == 64;
    let is_height = accepts("INTEGER") && text.parse::<u64>().is_ok();
    let is_short_id = accepts("STRING") && is_hexadecimal && !is_height;
    if kinds == ["STRING"] || is_id || is_short_id {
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
            let method = document["methods"]
                .as_array()
                .unwrap()
                .iter()
                .find(|known| known["name"] == method)
                .unwrap();
            value(text, schema(method, name))
        };
        let id = "1".repeat(64);

        assert_eq!(typed("mining_mine", "blocks", "3"), json!(3));
        assert_eq!(typed("mining_mine", "raise_difficulty", "true"), json!(true));
        assert_eq!(typed("net_connect", "address", "8081"), json!("8081"));
        assert_eq!(typed("lab_partition", "nodes", r#"["n0"]"#), json!(["n0"]));
        assert_eq!(typed("node_pay", "to", &id), json!(id));
        assert_eq!(typed("chain_block", "block", "12"), json!(12));
        assert_eq!(typed("chain_block", "block", "12345e12"), json!("12345e12"));
        assert_eq!(typed("chain_tip", "unknown", "a=b"), json!("a=b"));
    }

    #[test]
    fn example_of_each_method_passes_its_required_parameters_with_their_values() {
        let document = document();
        for method in document["methods"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|method| method["name"] != SUBSCRIBE)
        {
            let example = help::example(method);
            let words = shell_words::split(&example).unwrap();
            let given: Vec<_> = words[3..].iter().map(|word| parameter(word).unwrap()).collect();

            for (name, text) in &given {
                let schema = schema(method, name);
                assert_eq!(value(text, schema), schema["examples"][0], "{example}");
            }
            for required in method["params"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|parameter| parameter["required"] == true)
            {
                assert!(
                    given.iter().any(|(name, _)| required["name"] == **name),
                    "{example} lacks {}",
                    required["name"]
                );
            }
        }
    }
}
