//! Takes the text of a rumor from its line in the Node view, from its pop-up, or from the command
//! line.

use super::arguments::{Arguments, find_node};
use super::followup::Followup;
use super::popup::PopUp;
use crate::state::UiState;
use crate::state::input_line::InputLine;
use rumormill_node::proto::chat::MAX_LENGTH;
use rumormill_scenario::state::control::{Answer, HostCommand, NodeRequest};
use std::collections::VecDeque;

/// The line in which the user of a single node types one rumor after another.
#[derive(Default)]
pub(crate) struct RumorLine {
    pub line: InputLine,
    /// The sent rumors that the node hasn't accepted or refused yet, oldest first.
    unanswered: VecDeque<String>,
}

impl RumorLine {
    /// Sends the text and empties the line. A text that is too long stays, so that it can be
    /// shortened.
    pub(crate) fn send(&mut self, node: u32) -> Followup {
        let text = self.line.text().trim().to_owned();
        if let Err(reason) = check_length(&text) {
            return Followup::Rejected(reason);
        }

        self.line = InputLine::default();
        if text.is_empty() {
            return Followup::Nothing;
        }
        self.unanswered.push_back(text.clone());
        Followup::Send(HostCommand::Node(node, NodeRequest::Rumor { text }))
    }

    /// Handles the node's answer to a sent rumor. A refused rumor is put back into the input line,
    /// unless the user has begun typing another one.
    pub(crate) fn on_answer(&mut self, answer: &Answer) {
        if let Some(text) = self.unanswered.pop_front()
            && answer.is_err()
            && self.line.text().is_empty()
        {
            self.line = InputLine::new(text);
        }
    }
}

/// Opens the input for a rumor: the chat line for a single node, and otherwise a pop-up.
pub(crate) fn prompt(ui: &UiState) -> Followup {
    if ui.viewpoint().is_single() {
        return Followup::Chat;
    }

    let command = HostCommand::Node(ui.node, NodeRequest::Rumor { text: String::new() });
    Followup::Prompt(PopUp::new(
        format!("Spread a rumor from {}", ui.snapshot.node_name(ui.node)),
        command,
    ))
}

pub(crate) fn check_length(text: &str) -> Result<(), String> {
    match text.chars().count() {
        ..=MAX_LENGTH => Ok(()),
        length => {
            Err(format!("a rumor can have {MAX_LENGTH} characters, and this one has {length}"))
        }
    }
}

/// Parses the arguments of `:publish [NODE] [TEXT]`.
pub(super) fn parse(arguments: &mut Arguments<'_>) -> Result<Followup, String> {
    let node = take_sender(arguments)?;
    if arguments.words.is_empty() {
        return Ok(Followup::Send(HostCommand::Node(node, NodeRequest::Publish)));
    }

    let text = arguments.rest().to_owned();
    check_length(&text)?;
    Ok(Followup::Send(HostCommand::Node(node, NodeRequest::Rumor { text })))
}

/// Takes the sending node from a rumor's arguments, defaulting to the selected node. Only the first
/// word can be the sender, because a rumor may well be about a node.
fn take_sender(arguments: &mut Arguments<'_>) -> Result<u32, String> {
    let ui = arguments.ui;
    let Some(&first) = arguments.words.first() else { return Ok(ui.node) };
    // A single node needs no sender, so keep the first word of a longer text even if it names the
    // node, as "you" does.
    if ui.viewpoint().is_single() && arguments.words.len() > 1 {
        return Ok(ui.node);
    }

    if let Some(node) = find_node(first, ui) {
        arguments.words.remove(0);
        return Ok(node);
    }
    let is_meant_as_node =
        first.strip_prefix('n').is_some_and(|digits| digits.parse::<u32>().is_ok());
    if is_meant_as_node { Err(format!("there is no node {first}")) } else { Ok(ui.node) }
}
