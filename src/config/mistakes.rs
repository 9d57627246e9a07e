//! Says what is wrong with a value in `node.toml` or in a variable. Serde would name Rust's types,
//! so the words are those of the corresponding argument.

use clap::{Arg, ArgAction, Command};
use std::error::Error;

/// Returns advice on how to correct a setting's value that was rejected. `texts` are its items, as
/// they would be written on the command line.
pub(super) fn advice(argument: &Arg, texts: &[String]) -> String {
    if matches!(argument.get_action(), ArgAction::SetTrue) {
        return "write true or false".to_owned();
    }
    let choices = argument.get_possible_values();
    if !choices.is_empty() {
        let names: Vec<_> = choices.iter().map(|choice| choice.get_name()).collect();
        return format!("write one of {}", names.join(", "));
    }
    if let Some(objection) = texts.iter().find_map(|text| objection(argument, text)) {
        return objection;
    }

    // The argument's parser would accept the text, so only the value's TOML type is wrong.
    let advice = match argument.get_action() {
        ArgAction::Append => "write an array of strings, in brackets and quotation marks",
        _ if argument.is_allow_negative_numbers_set() => {
            "write an integer, without quotation marks"
        }
        _ => "write a string, in quotation marks",
    };
    advice.to_owned()
}

/// Returns the reason why the argument's value parser rejects `text`, if it does.
fn objection(argument: &Arg, text: &str) -> Option<String> {
    let command = Command::new("")
        .no_binary_name(true)
        .arg(Arg::new("value").value_parser(argument.get_value_parser().clone()));
    let error = command.try_get_matches_from(["--", text]).err()?;
    let reason = error.source()?;
    // The item of a list is quoted, since it isn't obvious which one is meant.
    Some(if matches!(argument.get_action(), ArgAction::Append) {
        format!("{text:?}: {reason}")
    } else {
        reason.to_string()
    })
}
