//! Finds what a note names: the nodes by their names, and the blocks and numbers by the values in
//! its braces.

use super::values::{NoteValue, Values, blocks};
use crate::catalogue::{Figure, Unit};
use crate::measure::Scope;
use crate::preset::variable::{EventValue, Variable, named_in};
use crate::preset::{Mention, MentionTarget, StageFigure};
use crate::values::NameTable;

/// Returns the nodes, blocks and numbers that a note mentions, without duplicates. `template` is
/// the note before its values are filled in.
pub(super) fn of_note(
    template: &str,
    values: &Values,
    scope: &Scope<'_>,
    names: &NameTable,
) -> Vec<Mention> {
    let mut found = nodes(&values.fill(template, scope, names), names);
    for variable in named_in(template) {
        match variable {
            Variable::Figure(figure) => found.extend(of_figure(figure, scope, names)),
            Variable::Event(name) => found.extend(of_event(name, values)),
        }
    }

    let mut mentions: Vec<Mention> = Vec::new();
    for mention in found {
        if mentions
            .iter()
            .all(|other| other.subject != mention.subject || other.figure != mention.figure)
        {
            mentions.push(mention);
        }
    }
    mentions
}

fn nodes(note: &str, names: &NameTable) -> Vec<Mention> {
    let mut mentions = Vec::new();
    for word in
        note.split(|character: char| !character.is_alphanumeric() && !"-_".contains(character))
    {
        if let Some(node) = names.node(word) {
            mentions.push(Mention {
                subject: MentionTarget::Node(node),
                text: word.to_owned(),
                label: String::new(),
                figure: None,
            });
        }
    }
    mentions
}

fn of_figure(figure: Figure, scope: &Scope<'_>, names: &NameTable) -> Option<Mention> {
    if figure.unit() == Unit::Node {
        return None;
    }

    let value = scope.value(figure)?;
    let text = figure.describe(value);
    let on_stage = StageFigure::of(figure);
    let subject = match on_stage {
        Some(figure) => MentionTarget::of_figure(figure, value.whole()),
        None => MentionTarget::Value(text.clone()),
    };
    let label = StageFigure::Number(figure).label(&names.of(scope.selected));

    // A stage has no single number for the hops of a block, but a bar chart.
    let shown_by = if figure == Figure::Hops { Some(StageFigure::Hops) } else { on_stage };
    Some(Mention { subject, text, label, figure: shown_by })
}

fn of_event(name: EventValue, values: &Values) -> Vec<Mention> {
    let label = match name {
        // Nodes are found by their names, and a reason is no number.
        EventValue::Node
        | EventValue::Peer
        | EventValue::Via
        | EventValue::Winner
        | EventValue::Reason => return Vec::new(),
        EventValue::Fork => "last common block",
        EventValue::Branches => "branch",
        EventValue::Depth => "dropped",
        _ => name.into(),
    };

    match values.get(name) {
        Some(NoteValue::Text(text)) => vec![number(text.clone(), label)],
        Some(NoteValue::Height(height)) => {
            vec![Mention {
                subject: MentionTarget::Block(*height),
                ..number(height.to_string(), label)
            }]
        }
        Some(NoteValue::Branches(first, second)) => {
            vec![number(blocks(*first), label), number(blocks(*second), label)]
        }
        None => Vec::new(),
    }
}

fn number(text: String, label: &str) -> Mention {
    Mention {
        subject: MentionTarget::Value(text.clone()),
        text,
        label: label.to_owned(),
        figure: None,
    }
}
