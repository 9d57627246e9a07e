//! Takes the text of a rumor from its pop-up or from the command line.

use super::arguments::{Arguments, find_node};
use super::outcome::Outcome;
use super::popup::PopUp;
use crate::state::UiState;
use rumormill_node::proto::rumor::MAX_LENGTH;
use rumormill_scenario::state::model::{HostCommand, NodeRequest};

/// A program that takes only the commands of earlier releases gets their test message.
pub(crate) fn prompt(ui: &UiState) -> Outcome {
    let command = HostCommand::Node(ui.node, NodeRequest::Rumor { text: String::new() });
    if !ui.host.takes(&command) {
        return Outcome::Send(HostCommand::Node(ui.node, NodeRequest::Publish));
    }
    Outcome::Prompt(PopUp::new(format!("Spread a rumor from {}", ui.snapshot.node_name(ui.node)), command))
}

pub(crate) fn check_length(text: &str) -> Result<(), String> {
    match text.chars().count() {
        ..=MAX_LENGTH => Ok(()),
        length => Err(format!("a rumor can have {MAX_LENGTH} characters, and this one has {length}")),
    }
}

/// `publish [NODE] [TEXT]`
pub(super) fn parse(arguments: &mut Arguments<'_>) -> Result<Outcome, String> {
    let node = take_sender(arguments)?;
    if arguments.words.is_empty() {
        return Ok(Outcome::Send(HostCommand::Node(node, NodeRequest::Publish)));
    }

    let text = std::mem::take(&mut arguments.words).join(" ");
    check_length(&text)?;
    Ok(Outcome::Send(HostCommand::Node(node, NodeRequest::Rumor { text })))
}

/// Only the first word can be the sender, because a rumor may well be about a node.
fn take_sender(arguments: &mut Arguments<'_>) -> Result<u32, String> {
    let ui = arguments.ui;
    let Some(&first) = arguments.words.first() else { return Ok(ui.node) };
    // A single node is called "you".
    if ui.is_single() && arguments.words.len() > 1 {
        return Ok(ui.node);
    }

    if let Some(node) = find_node(first, ui) {
        arguments.words.remove(0);
        return Ok(node);
    }
    let is_meant_as_node = first.strip_prefix('n').is_some_and(|digits| digits.parse::<u32>().is_ok());
    if is_meant_as_node { Err(format!("there is no node {first}")) } else { Ok(ui.node) }
}
