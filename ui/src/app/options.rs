//! Options of the dashboard, with defaults from the environment.

use super::state::UiState;
use crate::input::keys::KeyMap;
use crate::style::glyphs::GlyphSet;
use crate::style::theme::ThemeName;
use crate::views::ViewId;
use std::collections::BTreeMap;

/// The starts of the names of terminals whose fonts have no Braille: the consoles of Linux and the BSDs, and serial ones.
const CONSOLES: [&str; 6] = ["linux", "cons25", "wsvt", "vt1", "vt2", "dumb"];

#[derive(Clone, Debug)]
pub struct Options {
    pub theme: ThemeName,
    pub glyphs: GlyphSet,
    /// Handle clicks and the wheel. Without it, the terminal selects text with the mouse as usual.
    pub mouse: bool,
    pub keys: KeyMap,
    /// The columns shown in a table, by its name; see [`tables`]. Other tables show all that fit.
    pub columns: BTreeMap<String, Vec<String>>,
    /// Most frames in a second.
    pub frame_rate: u32,
    /// Draw the note of the story. A browser page shows it by itself.
    pub notes: bool,
}

/// The names of the tables whose columns can be chosen, with the titles of these columns.
pub fn tables() -> BTreeMap<&'static str, &'static [&'static str]> {
    let table = |view: &ViewId| view.create().table(&UiState::default()).map(|table| (table.name, table.titles));
    ViewId::ALL.iter().filter_map(table).collect()
}

impl Default for Options {
    fn default() -> Self {
        Self {
            theme: ThemeName::Default,
            notes: true,
            glyphs: GlyphSet::Unicode,
            mouse: true,
            keys: KeyMap::default(),
            columns: BTreeMap::new(),
            frame_rate: 15,
        }
    }
}

impl Options {
    /// `NO_COLOR` disables colors, and a locale without UTF-8 or a console without Braille selects ASCII symbols.
    pub fn from_environment() -> Self {
        Self::from_variables(|name| std::env::var(name).ok())
    }

    fn from_variables(variable: impl Fn(&str) -> Option<String>) -> Self {
        let non_empty = |name: &str| variable(name).filter(|value| !value.is_empty());
        // The first variable that is set counts, as in the C library. Windows has UTF-8 consoles, but no such variables.
        let locale = non_empty("LC_ALL").or_else(|| non_empty("LC_CTYPE")).or_else(|| non_empty("LANG"));
        let locale = locale.unwrap_or_default().to_ascii_lowercase();
        let unicode = cfg!(windows) || locale.contains("utf-8") || locale.contains("utf8");
        let term = variable("TERM").unwrap_or_default();
        // Under GNU screen, the name of the terminal follows `screen.`.
        let is_console = CONSOLES.iter().any(|name| term.trim_start_matches("screen.").starts_with(name));
        Self {
            theme: if non_empty("NO_COLOR").is_some() { ThemeName::Mono } else { ThemeName::Default },
            glyphs: if unicode && !is_console { GlyphSet::Unicode } else { GlyphSet::Ascii },
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strum::VariantArray;

    fn with(variables: &[(&str, &str)]) -> Options {
        Options::from_variables(|name| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned()))
    }

    #[test]
    fn no_color_disables_colors_unless_empty() {
        assert_eq!(with(&[("NO_COLOR", "1")]).theme, ThemeName::Mono);
        assert_eq!(with(&[("NO_COLOR", "")]).theme, ThemeName::Default);
        assert_eq!(with(&[]).theme, ThemeName::Default);
    }

    #[test]
    #[cfg(not(windows))]
    fn first_locale_variable_selects_the_glyphs() {
        assert_eq!(with(&[("LANG", "de_DE.UTF-8")]).glyphs, GlyphSet::Unicode);
        assert_eq!(with(&[("LC_ALL", "C"), ("LANG", "de_DE.UTF-8")]).glyphs, GlyphSet::Ascii);
        assert_eq!(with(&[("LC_ALL", ""), ("LC_CTYPE", "C.utf8")]).glyphs, GlyphSet::Unicode);
        assert_eq!(with(&[]).glyphs, GlyphSet::Ascii);
    }

    #[test]
    fn console_without_braille_gets_ascii() {
        let glyphs = |term| with(&[("LANG", "C.UTF-8"), ("TERM", term)]).glyphs;
        assert_eq!(["linux", "screen.linux", "vt220"].map(glyphs), [GlyphSet::Ascii; 3]);
        assert_eq!(["xterm-256color", "vte-256color", "tmux"].map(glyphs), [GlyphSet::Unicode; 3]);
    }

    #[test]
    fn theme_names_are_parsed() {
        for theme in ThemeName::VARIANTS.iter().copied() {
            assert_eq!(theme.to_string().parse(), Ok(theme));
        }
        assert_eq!("color-blind".parse(), Ok(ThemeName::ColorBlind));
        assert!("pink".parse::<ThemeName>().is_err_and(|error| error.contains("mono")));
    }
}
