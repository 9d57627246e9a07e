//! The help pages of `rumormill rpc` and of each method. A method's page comes from this version's
//! OpenRPC document, so it needs no running node.

use crate::cli::Arguments;
use crate::cli::help::group_commands;
use crate::cli::remote::RemoteArguments;
use crate::error::CliError;
use crate::output::check_stdout;
use crate::rpc::{SUBSCRIBE, similar_method, works_on};
use clap::{Arg, Args, Command, CommandFactory};
use rumormill_node::util::sanitize;
use rumormill_scenario::values::shell;
use serde_json::Value;

/// Prints clap's help page for `rumormill rpc` itself.
pub(super) fn print_for_command() {
    // Clap returns a help page as an error.
    if let Err(page) =
        group_commands(Arguments::command()).try_get_matches_from(["rumormill", "help", "rpc"])
    {
        check_stdout(page.print());
    }
}

/// Renders the help page of an RPC method: what it does, an example, and its parameters.
pub(super) fn of_method(methods: &[Value], name: &str) -> Result<String, CliError> {
    let method = methods
        .iter()
        .find(|method| method["name"] == name)
        .ok_or_else(|| CliError::Usage(unknown_method(methods, name)))?;

    let mut command = Command::new(format!("rumormill rpc {name}")).disable_help_flag(true);
    for parameter in items(&method["params"]) {
        command = command.arg(argument(parameter));
    }
    let command = RemoteArguments::augment_args(command).about(description(method));

    // Render the parts around the example separately. Clap wraps them to the width of the terminal,
    // but the example has to stay on one line.
    let about = command.clone().help_template("{about}").render_help();
    let usage = command.help_template("{usage-heading} {usage}\n\n{all-args}").render_help();
    Ok(format!("{about}\nExample:\n  {}\n\n{usage}", example(method)))
}

pub(super) fn unknown_method(methods: &[Value], name: &str) -> String {
    let names: Vec<&str> = methods.iter().map(|method| text(&method["name"])).collect();
    let advice = match similar_method(name, &names) {
        Some(similar) => format!("did you mean `{similar}`?"),
        None => "`rumormill rpc` lists them".to_owned(),
    };
    format!("there is no method `{}`: {advice}", sanitize(name))
}

fn description(method: &Value) -> String {
    format!("{} It works on {}.", text(&method["description"]), works_on(method))
}

/// Converts an RPC parameter to a clap argument for the help page: `<depth=INTEGER>`, or in square
/// brackets if it is optional.
fn argument(parameter: &Value) -> Arg {
    let name = format!("{}={}", text(&parameter["name"]), kinds(&parameter["schema"]).join("|"));
    Arg::new(name)
        .required(parameter["required"] == true)
        .help(text(&parameter["description"]).to_owned())
}

/// Returns the JSON types that a schema allows, in capitals. `null` is left out, because it is the
/// same as omitting the parameter.
pub(super) fn kinds(schema: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for kind in items(&schema["type"]).iter().chain([&schema["type"]]) {
        if kind.is_string() && kind != "null" {
            found.push(text(kind).to_uppercase());
        }
    }
    for variant in items(&schema["anyOf"]).iter().chain(items(&schema["oneOf"])) {
        found.extend(kinds(variant));
    }
    found.dedup();
    found
}

/// Returns an example command line that calls a method with every parameter that has an example
/// value.
pub(super) fn example(method: &Value) -> String {
    let name = text(&method["name"]);
    if name == SUBSCRIBE {
        // A subscription has no single result that `rumormill rpc` could print.
        return "rumormill watch --json".to_owned();
    }

    let mut command = format!("rumormill rpc {name}");
    for parameter in items(&method["params"]) {
        let value = match &parameter["schema"]["examples"][0] {
            Value::Null => continue,
            Value::String(text) => text.clone(),
            json => json.to_string(),
        };
        command.push(' ');
        command.push_str(&shell::quote(&format!("{}={value}", text(&parameter["name"]))));
    }
    command
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
