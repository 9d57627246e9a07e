//! What the user can press, click or paste, and the names of keys.

use crate::style::glyphs::GlyphSet;
use std::str::FromStr;

/// A key on the keyboard, without modifiers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyCode {
    Char(char),
    Up,
    Down,
    Left,
    Right,
    Enter,
    Esc,
    Tab,
    BackTab,
    Backspace,
    Delete,
    Insert,
    Home,
    End,
    PageUp,
    PageDown,
    /// A function key, F1 to F12.
    F(u8),
}

/// A key, possibly with Ctrl.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    pub code: KeyCode,
    pub control: bool,
}

/// Anything that the user does to the dashboard. Columns and rows begin at 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    Key(Key),
    Click {
        column: u16,
        row: u16,
    },
    Wheel {
        column: u16,
        row: u16,
        up: bool,
    },
    Paste(String),
    /// A right click, which selects what is under the mouse and opens its menu.
    RightClick {
        column: u16,
        row: u16,
    },
    /// One of the [`actions`](crate::App::actions), by name, triggered by a control outside the
    /// dashboard. It works whatever the user is typing.
    Action(String),
    /// A key with Alt. In a text field, some move or delete by words, as in a shell. All others do
    /// nothing.
    Alt(Key),
}

/// The names of keys that are not characters, and their symbols in Unicode.
const KEY_NAMES: [(KeyCode, &str, &str); 16] = [
    (KeyCode::Char(' '), "Space", "Space"),
    (KeyCode::Up, "Up", "↑"),
    (KeyCode::Down, "Down", "↓"),
    (KeyCode::Left, "Left", "←"),
    (KeyCode::Right, "Right", "→"),
    (KeyCode::Enter, "Enter", "Enter"),
    (KeyCode::Esc, "Esc", "Esc"),
    (KeyCode::Tab, "Tab", "Tab"),
    (KeyCode::BackTab, "Shift-Tab", "Shift-Tab"),
    (KeyCode::Backspace, "Backspace", "Backspace"),
    (KeyCode::Delete, "Delete", "Delete"),
    (KeyCode::Insert, "Insert", "Insert"),
    (KeyCode::Home, "Home", "Home"),
    (KeyCode::End, "End", "End"),
    (KeyCode::PageUp, "PgUp", "PgUp"),
    (KeyCode::PageDown, "PgDn", "PgDn"),
];

impl FromStr for Key {
    type Err = String;

    /// Parses the name of a key, such as `x`, `Ctrl-U`, `PgUp` or `F5`.
    fn from_str(text: &str) -> Result<Self, String> {
        let (control, name) = text.strip_prefix("Ctrl-").map_or((false, text), |name| (true, name));
        let mut characters = name.chars();
        let code = match (characters.next(), characters.as_str()) {
            (Some(character), "") if !character.is_control() => {
                // Terminals send lower case with Ctrl.
                Some(KeyCode::Char(if control {
                    character.to_ascii_lowercase()
                } else {
                    character
                }))
            }
            (Some('F'), number) if !control => {
                number.parse().ok().filter(|number| (1..=12).contains(number)).map(KeyCode::F)
            }
            _ => KEY_NAMES.iter().find(|(_, known, _)| *known == name).map(|(code, ..)| *code),
        };
        let code = code.ok_or_else(|| {
            let names = KEY_NAMES.map(|(_, name, _)| name).join(", ");
            format!(
                "{text:?} is not a key: write a character such as \"x\", \"Ctrl-X\", \"F1\" to \
                 \"F12\", or one of {names}"
            )
        })?;
        Ok(Self { code, control })
    }
}

impl Key {
    /// Returns the key's label for the screen, such as `Ctrl-C` or `↑`.
    pub(crate) fn label(self, set: GlyphSet) -> String {
        let name = match (KEY_NAMES.iter().find(|(known, ..)| *known == self.code), self.code) {
            (Some((_, name, symbol)), _) => set.choose(*symbol, *name).to_owned(),
            (None, KeyCode::Char(character)) if self.control => {
                character.to_ascii_uppercase().to_string()
            }
            (None, KeyCode::Char(character)) => character.to_string(),
            (None, KeyCode::F(number)) => format!("F{number}"),
            (None, code) => format!("{code:?}"),
        };
        if self.control { format!("Ctrl-{name}") } else { name }
    }
}
