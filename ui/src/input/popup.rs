//! Pop-ups that ask for details of a command: an amount, a duration or an address.

use crate::keys::Action;
use crate::state::input_line::{InputLine, MAX_TEXT};
use crate::widgets::table::Table;
use rumormill_scenario::limits::{MAX_LATENCY, MAX_MISCONDUCT, MAX_RACE_BLOCKS};
use rumormill_scenario::preset::{DoubleSpend, Fault, TimedFault};
use rumormill_scenario::state::control::{HostCommand, NodeRequest};
use rumormill_scenario::values::{LinkChange, format};
use std::borrow::Cow;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unit {
    Milliseconds,
    Percent,
    Blocks,
    /// A data rate in kilobytes (1,000 bytes) per second.
    Kilobytes,
    /// A duration in seconds of run time, with the label for "unlimited" if that is allowed.
    Seconds(Option<&'static str>),
    /// A text field for a single word.
    Text,
    /// A text field that also accepts spaces.
    Sentence,
    /// A visibility toggle: 1 if the item is shown, and 0 if it is hidden.
    Toggle,
}

/// The durations that the arrow keys step through in a pop-up, in seconds.
const DURATIONS: &[u64] = &[5, 10, 20, 30, 60, 120, 300, 600, 1_800, 3_600];

impl Unit {
    /// Returns the values that the arrow keys step through, and the highest value that can be
    /// typed. All are within the limits of a fault.
    const fn values(self) -> (&'static [u64], u64) {
        match self {
            Self::Milliseconds => (
                &[5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000],
                MAX_LATENCY.as_millis() as u64,
            ),
            Self::Percent => (&[1, 2, 5, 10, 20, 30, 50, 75, 90, 100], 100),
            Self::Blocks => (&[1, 2, 3, 4, 5, 6, 10, 20], MAX_RACE_BLOCKS as u64),
            Self::Kilobytes => (&[1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 10_000], 1_000_000),
            Self::Seconds(Some(_)) => (DURATIONS, 86_400),
            Self::Seconds(None) => (DURATIONS, MAX_MISCONDUCT.as_secs()),
            Self::Toggle => (&[0, 1], 1),
            Self::Text | Self::Sentence => (&[], 0),
        }
    }
}

/// An input field of a pop-up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Field {
    pub name: Cow<'static, str>,
    unit: Unit,
    /// The value of a numeric field. `None` for a text field, and for an unlimited duration.
    value: Option<u64>,
    /// Whether the user has typed the value. The first digit replaces a default, and later ones are
    /// appended.
    typed: bool,
    pub line: InputLine,
    /// Whether the field's text is only a suggestion, which typing replaces.
    pub is_proposal: bool,
    /// The field's validation error, shown until the field is changed.
    pub error: Option<String>,
}

/// A validation error in a pop-up.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ValidationError {
    /// The name of the field with the error, or `None` for the selected field.
    pub field: Option<&'static str>,
    pub text: String,
}

/// The number of parts per million in one percent. Packet loss and hash power are stored in parts
/// per million.
const PARTS_PER_PERCENT: u32 = 10_000;

impl Field {
    fn new(name: impl Into<Cow<'static, str>>, unit: Unit, value: Option<u64>) -> Self {
        Self {
            name: name.into(),
            unit,
            value,
            typed: false,
            line: InputLine::default(),
            is_proposal: false,
            error: None,
        }
    }

    pub(crate) fn is_text(&self) -> bool {
        matches!(self.unit, Unit::Text | Unit::Sentence)
    }

    pub(crate) fn text(&self) -> String {
        match (self.unit, self.value) {
            (Unit::Seconds(Some(unlimited)), None) => unlimited.to_owned(),
            (_, None) => self.line.text().to_owned(),
            (Unit::Toggle, Some(value)) => if value == 0 { "hidden" } else { "shown" }.to_owned(),
            (_, Some(0)) => format!("{}: {} applies", self.format(0), self.format(1)),
            (_, Some(value)) => self.format(value),
        }
    }

    fn format(&self, value: u64) -> String {
        match self.unit {
            Unit::Milliseconds => format!("{value} ms"),
            Unit::Percent => format!("{value}%"),
            Unit::Blocks => format::plural(value, "block", "blocks"),
            Unit::Kilobytes if self.typed => format!("{value} kB/s"),
            Unit::Kilobytes => format::rate(value.saturating_mul(1000)),
            Unit::Seconds(_) if !self.typed && value >= 3_600 => format!("{} h", value / 3_600),
            Unit::Seconds(_) if !self.typed && value >= 120 => format!("{} min", value / 60),
            Unit::Seconds(_) | Unit::Text | Unit::Sentence | Unit::Toggle => format!("{value} s"),
        }
    }

    /// Steps to the next or previous choice. After the longest duration comes an unlimited one.
    fn step(&mut self, up: bool) {
        let choices = self.unit.values().0;
        self.typed = false;
        let Some(now) = self.value else {
            if !up {
                self.value = choices.last().copied();
            }
            return;
        };

        let next = if up {
            choices.iter().find(|choice| **choice > now)
        } else {
            choices.iter().rfind(|choice| **choice < now)
        };
        let can_be_unlimited = matches!(self.unit, Unit::Seconds(Some(_)));
        match next {
            Some(next) => self.value = Some(*next),
            None if up && can_be_unlimited => self.value = None,
            None => {}
        }
    }

    fn type_char(&mut self, character: char) {
        self.error = None;
        if self.is_text() {
            if self.unit == Unit::Sentence || !character.is_whitespace() {
                self.insert(character.encode_utf8(&mut [0; 4]));
            }
        } else if let Some(digit) = character.to_digit(10) {
            let before = if self.typed { self.value.unwrap_or(0) } else { 0 };
            self.value = Some((before * 10 + u64::from(digit)).min(self.unit.values().1));
            self.typed = true;
        }
    }

    fn insert(&mut self, text: &str) {
        if std::mem::take(&mut self.is_proposal) {
            self.line = InputLine::default();
        }
        if !self.line.insert(text) {
            self.error = Some(format!(
                "too long, so nothing was added: a field holds {MAX_TEXT} characters"
            ));
        }
    }

    /// Pastes all of a text into the field, or nothing, because leaving out a space or a decimal
    /// point would change its meaning.
    fn paste(&mut self, text: &str) {
        let text = text.trim();
        let (_, highest) = self.unit.values();
        self.error = None;
        if self.unit == Unit::Text && text.contains(char::is_whitespace) {
            self.error = Some(format!("nothing was pasted: the {} is one word", self.name));
        } else if self.is_text() {
            self.insert(text);
        } else if let Some(value) = text.parse().ok().filter(|value| *value <= highest) {
            self.value = Some(value);
            self.typed = true;
        } else {
            self.error = Some(format!(
                "nothing was pasted: this takes a whole number up to {}",
                format::exact(highest)
            ));
        }
    }

    fn is_empty(&self) -> bool {
        self.is_text() && self.line.text().trim().is_empty()
    }

    fn delete_digit(&mut self) {
        self.value = Some(self.value.unwrap_or(0) / 10);
        self.typed = true;
    }
}

/// Returns a fault's help sentence, and the field for its strength if it has one.
fn details(fault: &Fault) -> (&'static str, Option<Field>) {
    match fault {
        Fault::Kill(_) => ("Killed like kill -9, then restarted from its saved data", None),
        Fault::Pause(_) => ("Its connections stay open, but it does not respond", None),
        Fault::Partition { .. } => ("Cuts all links between the two sides", None),
        Fault::Link { change: LinkChange { latency: Some(delay), .. }, .. } => {
            let delay = Field::new("delay", Unit::Milliseconds, Some(delay.as_millis() as u64));
            ("The delay of each packet in both directions", Some(delay))
        }
        Fault::Link { change: LinkChange { loss: Some(loss), .. }, .. } => {
            let loss = Field::new("loss", Unit::Percent, Some(u64::from(loss / PARTS_PER_PERCENT)));
            ("The share of packets lost in both directions", Some(loss))
        }
        Fault::Link { change: LinkChange { bandwidth: Some(limit), .. }, .. } => (
            "The bandwidth limit in each direction",
            Some(Field::new("limit", Unit::Kilobytes, Some(limit / 1000))),
        ),
        Fault::Link { .. } => ("Drops everything in both directions", None),
        Fault::Misbehave { .. } => ("When it ends, its peers pardon it", None),
        Fault::Heal(_) => ("Restarts killed nodes and restores links", None),
        Fault::Remove(_) => ("It disconnects from its peers, and leaves the run", None),
        Fault::HashPower { share, .. } => (
            "Its share of all hashes; the others keep their speed",
            Some(Field::new("share", Unit::Percent, Some((share / PARTS_PER_PERCENT).into()))),
        ),
        _ => ("", None),
    }
}

/// Returns the help sentence and the fields for a double spend, in which the attacker may borrow a
/// share of the hash power.
fn race_details(attempt: &DoubleSpend, share: Option<u32>) -> (&'static str, Vec<Field>) {
    let confirmations =
        Field::new("victim waits", Unit::Blocks, Some(attempt.confirmations.into()));
    let Some(share) = share else {
        return (
            "It pays, and mines a secret branch that takes the coins back",
            vec![confirmations],
        );
    };

    let share = Field::new("hash power", Unit::Percent, Some((share / PARTS_PER_PERCENT).into()));
    (
        "It borrows the power below, pays, and mines a branch without the payment",
        vec![share, confirmations],
    )
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PopUp {
    /// The pop-up's title, which names the action and its target.
    pub title: String,
    /// One sentence that explains what the pop-up's action does.
    pub help: String,
    /// The reasons why the pop-up's action may be a mistake, one sentence each.
    pub warnings: Vec<String>,
    /// The command that the pop-up's fields fill in. `None` if the pop-up only chooses what is
    /// shown, or is a form that has no command yet.
    command: Option<HostCommand>,
    /// Whether the pop-up is a payment form, whose text fields are validated before anything is
    /// sent.
    pub is_form: bool,
    pub fields: Vec<Field>,
    /// The position of the field that has the keyboard focus.
    pub selected: usize,
}

impl PopUp {
    /// Creates a pop-up that asks for the details of a command. The values of `command` are the
    /// defaults.
    pub(crate) fn new(title: String, command: HostCommand) -> Self {
        let (help, fields) = Self::fields_of(command.clone());
        Self { title, help: help.to_owned(), command: Some(command), fields, ..Self::default() }
    }

    /// Creates a pop-up for a fault that a single node applies to itself, whose duration cannot be
    /// unlimited.
    pub(crate) fn for_own_node(title: &str, help: &'static str, command: HostCommand) -> Self {
        let mut popup = Self { help: help.to_owned(), ..Self::new(title.to_owned(), command) };
        if let Some(lasts) = popup.fields.last_mut() {
            lasts.unit = Unit::Seconds(None);
        }
        popup
    }

    /// Returns a command's help sentence, and the fields for its details.
    fn fields_of(mut command: HostCommand) -> (&'static str, Vec<Field>) {
        let (help, detail) = match &command {
            HostCommand::Fault(TimedFault {
                kind: Fault::DoubleSpend { attempt, borrow, .. },
                ..
            }) => return race_details(attempt, *borrow),
            HostCommand::Fault(fault) => details(&fault.kind),
            HostCommand::Node(_, NodeRequest::Connect { .. }) => {
                let address = Field::new("address", Unit::Text, None);
                (
                    "An address such as 127.0.0.1:8081, a port, or the name of a known node",
                    Some(address),
                )
            }
            HostCommand::Node(_, NodeRequest::Forget { address }) => {
                let address = Field {
                    line: InputLine::new(address),
                    ..Field::new("address", Unit::Text, None)
                };
                ("It is not dialed again; an open connection stays", Some(address))
            }
            HostCommand::Node(_, NodeRequest::Rumor { .. }) => (
                "One short line, which each node shows and passes on to its peers",
                Some(Field::new("text", Unit::Sentence, None)),
            ),
            HostCommand::Node(_, NodeRequest::Pay { .. }) => {
                ("Once it is in a block, you can no longer cancel it", None)
            }
            HostCommand::Node(_, NodeRequest::Replace { .. }) => {
                ("An earlier version can still win, if a miner has it already", None)
            }
            // The other commands have no details.
            _ => ("", None),
        };
        let unlimited = match command {
            HostCommand::Node(_, NodeRequest::Ban { .. }) => Some("automatic"),
            HostCommand::Fault(TimedFault { kind: Fault::Misbehave { .. }, .. }) => None,
            _ => Some("until undone"),
        };
        let lasts = command.duration_mut().map(|duration| {
            Field::new(
                "lasts",
                Unit::Seconds(unlimited),
                duration.map(|duration| duration.as_secs()),
            )
        });
        (help, detail.into_iter().chain(lasts).collect())
    }

    /// Creates a pop-up that asks which of a table's columns to show.
    pub(crate) fn columns(table: &Table) -> Self {
        let columns =
            table.titles.iter().map(|title| ((*title).to_owned(), !table.hidden.contains(title)));
        Self::choices("Columns", "As many of the shown ones as fit are drawn", columns)
    }

    /// Creates a pop-up of shown/hidden toggles. Each choice is a name, and whether it is currently
    /// shown.
    pub(crate) fn choices(
        title: &str,
        help: &'static str,
        choices: impl Iterator<Item = (String, bool)>,
    ) -> Self {
        let fields = choices
            .map(|(name, is_shown)| Field::new(name, Unit::Toggle, Some(is_shown.into())))
            .collect();
        Self { title: title.to_owned(), help: help.to_owned(), fields, ..Self::default() }
    }

    /// Adds a text field with a default value to the pop-up.
    pub(crate) fn with_text(mut self, name: &'static str, text: impl Into<String>) -> Self {
        self.fields
            .push(Field { line: InputLine::new(text), ..Field::new(name, Unit::Text, None) });
        self
    }

    /// Creates a form with text fields, given by their names and defaults.
    pub(crate) fn form(
        title: String,
        help: &'static str,
        command: Option<HostCommand>,
        texts: impl IntoIterator<Item = (&'static str, String)>,
    ) -> Self {
        let form = Self { title, help: help.to_owned(), command, is_form: true, ..Self::default() };
        texts.into_iter().fold(form, |form, (name, text)| form.with_text(name, text))
    }

    /// Returns the contents of the text field with this name, or an empty string if there is none.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.fields
            .iter()
            .find(|field| field.is_text() && field.name == name)
            .map_or("", |field| field.line.text())
    }

    /// Returns the names of the pop-up's [choices](Self::choices) that are set to hidden.
    pub(crate) fn hidden(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().filter(|field| field.value == Some(0)).map(|field| &*field.name)
    }

    /// Handles an action that edits a field or selects another one. Confirming and cancelling are
    /// handled elsewhere.
    pub(crate) fn perform(&mut self, action: Action) {
        let count = self.fields.len();
        let Some(field) = self.fields.get_mut(self.selected) else { return };
        if !matches!(action, Action::PreviousField | Action::NextField) {
            field.error = None;
            field.is_proposal = false;
        }
        match action {
            Action::PreviousField => self.selected = (self.selected + count - 1) % count,
            Action::NextField => self.selected = (self.selected + 1) % count,
            Action::Decrease => field.step(false),
            Action::Increase => field.step(true),
            Action::DeleteCharacter => field.delete_digit(),
            _ => field.line.edit(action),
        }
    }

    /// Returns whether the selected field is a text field.
    pub(crate) fn takes_text(&self) -> bool {
        self.fields.get(self.selected).is_some_and(Field::is_text)
    }

    pub(crate) fn takes_number(&self) -> bool {
        self.fields
            .get(self.selected)
            .is_some_and(|field| !matches!(field.unit, Unit::Text | Unit::Sentence | Unit::Toggle))
    }

    pub(crate) fn type_char(&mut self, character: char) {
        if let Some(field) = self.fields.get_mut(self.selected) {
            field.type_char(character);
        }
    }

    pub(crate) fn paste(&mut self, text: &str) {
        if let Some(field) = self.fields.get_mut(self.selected) {
            field.paste(text);
        }
    }

    /// Selects the next empty text field, or shows an error if the selected one is empty. Returns
    /// false if all are filled in.
    pub(crate) fn go_to_empty_field(&mut self) -> bool {
        let count = self.fields.len();
        let mut positions = (0..count).map(|steps| (self.selected + steps) % count);
        let Some(position) = positions.find(|position| self.fields[*position].is_empty()) else {
            return false;
        };

        if position == self.selected {
            let field = &mut self.fields[position];
            field.error = Some(format!("type the {} first, or cancel with Esc", field.name));
        }
        self.selected = position;
        true
    }

    /// Shows a validation error at its field, and selects that field.
    pub(crate) fn reject(&mut self, mistake: ValidationError) {
        for field in &mut self.fields {
            field.error = None;
        }
        let named = self.fields.iter().position(|field| Some(&*field.name) == mistake.field);
        self.selected = named.unwrap_or(self.selected);
        if let Some(field) = self.fields.get_mut(self.selected) {
            field.error = Some(mistake.text);
        }
    }

    /// Returns the validation error of one of the pop-up's fields, if any.
    pub(crate) fn error(&self) -> Option<&str> {
        self.fields.iter().find_map(|field| field.error.as_deref())
    }

    /// Returns the value of the numeric field with this name, raised to at least 1.
    fn number(&self, name: &str) -> Option<u64> {
        self.fields.iter().find(|field| field.name == name)?.value.map(|value| value.max(1))
    }

    /// Returns the pop-up's command, filled in with the current values of its fields.
    pub(crate) fn command(&self) -> Option<HostCommand> {
        let mut command = self.command.clone()?;
        if let Some(duration) = command.duration_mut() {
            *duration = self.number("lasts").map(Duration::from_secs);
        }
        match &mut command {
            HostCommand::Fault(TimedFault { kind: Fault::Link { change, .. }, .. }) => {
                let number = |name| self.number(name);
                change.latency = number("delay").map(Duration::from_millis).or(change.latency);
                // The cast is safe, because the field allows at most 100%.
                change.loss = number("loss")
                    .map(|percent| percent as u32 * PARTS_PER_PERCENT)
                    .or(change.loss);
                change.bandwidth =
                    number("limit").map(|kilobytes| kilobytes * 1000).or(change.bandwidth);
            }
            // The casts here and below are safe, because the fields' units limit their values.
            HostCommand::Fault(TimedFault { kind: Fault::HashPower { share, .. }, .. }) => {
                *share = self.number("share")? as u32 * PARTS_PER_PERCENT
            }
            HostCommand::Fault(TimedFault { kind: Fault::Misbehave { .. }, duration: None }) => {
                return None;
            }
            HostCommand::Fault(TimedFault {
                kind: Fault::DoubleSpend { attempt, borrow, .. },
                ..
            }) => {
                *borrow =
                    self.number("hash power").map(|percent| percent as u32 * PARTS_PER_PERCENT);
                attempt.confirmations = self.number("victim waits")? as u32;
            }
            HostCommand::Node(_, NodeRequest::Rumor { text }) => {
                self.text("text").trim().clone_into(text)
            }
            HostCommand::Node(
                _,
                NodeRequest::Connect { address } | NodeRequest::Forget { address },
            ) => *address = self.fields.first().map(Field::text).unwrap_or_default(),
            _ => {}
        }
        Some(command)
    }

    /// Returns the whole pop-up as one line, for small screens: `Kill n3: lasts 30 s?`.
    pub(crate) fn line(&self) -> String {
        let fields: Vec<_> =
            self.fields.iter().map(|field| format!("{} {}", field.name, field.text())).collect();
        let separator = if fields.is_empty() { "" } else { ": " };
        let warnings: String = self
            .warnings
            .iter()
            .map(String::as_str)
            .chain(self.error())
            .flat_map(|warning| [" ", warning])
            .collect();
        format!("{}{separator}{}?{warnings}", self.title.trim_end_matches('?'), fields.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATENCY: LinkChange = LinkChange::latency(Duration::from_millis(200));

    fn link_fault(fault: LinkChange) -> PopUp {
        let duration = Some(Duration::from_secs(60));
        PopUp::new(
            "Latency on link n1-n2".into(),
            HostCommand::inject(Fault::link(1, Some(2), fault), duration),
        )
    }

    fn type_text(popup: &mut PopUp, text: &str) {
        text.chars().for_each(|character| popup.type_char(character));
    }

    /// Fault and duration of a link fault.
    #[track_caller]
    fn link_command(popup: &PopUp) -> (LinkChange, Option<Duration>) {
        match popup.command() {
            Some(HostCommand::Fault(TimedFault { kind: Fault::Link { change, .. }, duration })) => {
                (change, duration)
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn defaults_are_used_without_input() {
        let popup = link_fault(LATENCY);
        assert_eq!(link_command(&popup), (LATENCY, Some(Duration::from_secs(60))));
        assert_eq!(popup.line(), "Latency on link n1-n2: delay 200 ms, lasts 60 s?");
        let kill = HostCommand::inject(Fault::Kill(3.into()), Some(Duration::from_secs(30)));
        assert_eq!(PopUp::new("Kill n3".into(), kill.clone()).command(), Some(kill));
        assert_eq!(
            PopUp::new(String::new(), HostCommand::inject(Fault::HEAL, None)).command(),
            Some(HostCommand::inject(Fault::HEAL, None))
        );
    }

    #[test]
    fn typed_digits_replace_the_default() {
        let mut popup = link_fault(LATENCY);
        type_text(&mut popup, "3x50");
        assert_eq!(popup.fields[0].text(), "350 ms");
        popup.perform(Action::DeleteCharacter);
        assert_eq!(popup.fields[0].text(), "35 ms");
        popup.perform(Action::NextField);
        type_text(&mut popup, "90");
        assert_eq!(popup.fields[1].text(), "90 s");
        assert_eq!(
            link_command(&popup),
            (LinkChange::latency(Duration::from_millis(35)), Some(Duration::from_secs(90)))
        );
        popup.perform(Action::NextField);
        assert_eq!(popup.selected, 0, "the first field follows the last");
    }

    #[test]
    fn numbers_are_limited() {
        let mut popup = link_fault(LinkChange::loss(200_000));
        type_text(&mut popup, "99999999999999999999999");
        assert_eq!(popup.fields[0].text(), "100%");
        (0..4).for_each(|_| popup.perform(Action::DeleteCharacter));
        popup.perform(Action::NextField);
        type_text(&mut popup, "0");
        assert_eq!(
            link_command(&popup),
            (LinkChange::loss(10_000), Some(Duration::from_secs(1))),
            "zero becomes the minimum"
        );
    }

    #[test]
    fn unlimited_follows_the_longest_duration() {
        let mut popup = PopUp::new(
            String::new(),
            HostCommand::inject(Fault::Kill(0.into()), Some(Duration::from_secs(30))),
        );
        (0..20).for_each(|_| popup.perform(Action::Increase));
        assert_eq!(popup.fields[0].text(), "until undone");
        assert_eq!(popup.command(), Some(HostCommand::inject(Fault::Kill(0.into()), None)));
        popup.perform(Action::Decrease);
        assert_eq!(popup.fields[0].text(), "1 h");
        (0..20).for_each(|_| popup.perform(Action::Decrease));
        assert_eq!(popup.fields[0].text(), "5 s");
        // Other values have a maximum.
        let mut popup = link_fault(LATENCY);
        (0..20).for_each(|_| popup.perform(Action::Increase));
        assert_eq!(popup.fields[0].text(), "5000 ms");
        type_text(&mut popup, "300");
        popup.perform(Action::Increase);
        assert_eq!(popup.fields[0].text(), "500 ms");
    }
}
