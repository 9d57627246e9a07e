//! Options of the dashboard, with defaults from the environment.

use crate::keys::KeyMap;
use crate::state::UiState;
use crate::state::time_zone::TimeZone;
use crate::style::glyphs::GlyphSet;
use crate::style::palette::ColorDepth;
use crate::style::theme::ThemeName;
use crate::view_id::ViewId;
use crate::widgets::table::current_title;
use std::collections::BTreeMap;

/// The prefixes of `TERM` for terminals whose fonts have no Braille: the consoles of Linux and the
/// BSDs, and serial terminals.
const CONSOLES: [&str; 6] = ["linux", "cons25", "wsvt", "vt1", "vt2", "dumb"];

/// Substrings of `TERM` that identify terminals with 24-bit color. SSH passes on `TERM`, but not
/// `COLORTERM`.
const RGB_TERMINALS: [&str; 6] = ["-direct", "alacritty", "foot", "ghostty", "kitty", "wezterm"];

#[derive(Clone, Debug)]
pub struct Options {
    pub theme: ThemeName,
    pub glyphs: GlyphSet,
    /// Whether the dashboard handles clicks and the wheel. If not, the terminal selects text with
    /// the mouse as usual.
    pub mouse: bool,
    pub keys: KeyMap,
    /// The columns to show in each table, by the table's name; see [`tables`]. Other tables show
    /// all columns that fit.
    pub columns: BTreeMap<String, Vec<String>>,
    /// The maximum number of frames drawn per second.
    pub frame_rate: u32,
    /// Whether the dashboard draws the story's notes. A web page turns this off and shows them
    /// itself.
    pub notes: bool,
    /// The number of colors that the terminal supports. The themes `dark` and `light` need more
    /// than sixteen for their palettes.
    pub colors: ColorDepth,
    /// The time zone in which the times of day of real nodes are shown.
    pub time_zone: TimeZone,
    /// Whether a story continues from its pauses without a key press. Without this, a run with such
    /// pauses cannot end unattended.
    pub autoplay: bool,
}

/// Returns the names of the tables whose columns can be chosen, with the titles of these columns.
pub fn tables() -> BTreeMap<&'static str, &'static [&'static str]> {
    let table = |view: &ViewId| {
        view.create().table(&UiState::default()).map(|table| (table.name, table.titles))
    };
    ViewId::ALL.iter().filter_map(table).collect()
}

/// Returns whether one of the [`tables`] has a column with this title, or had one in an earlier
/// release.
pub fn has_column(table: &str, title: &str) -> bool {
    tables().get(table).is_some_and(|titles| current_title(titles, title).is_some())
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
            colors: ColorDepth::Sixteen,
            time_zone: TimeZone::default(),
            autoplay: false,
        }
    }
}

impl Options {
    /// Returns the default options, adapted to the environment. `NO_COLOR` disables colors, and a
    /// locale without UTF-8 or a console without Braille selects ASCII symbols. `COLORTERM` and
    /// `TERM` determine the color depth.
    pub fn from_environment() -> Self {
        Self::from_variables(|name| std::env::var(name).ok())
    }

    fn from_variables(variable: impl Fn(&str) -> Option<String>) -> Self {
        let non_empty = |name: &str| variable(name).filter(|value| !value.is_empty());
        let theme =
            if non_empty("NO_COLOR").is_some() { ThemeName::Mono } else { ThemeName::Default };

        // Under GNU screen, the name of the terminal follows `screen.`.
        let term = variable("TERM").unwrap_or_default();
        let is_console =
            CONSOLES.iter().any(|name| term.trim_start_matches("screen.").starts_with(name));

        // The first variable that is set counts, as in the C library. Windows has UTF-8 consoles,
        // but no such variables.
        let locale = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().find_map(non_empty);
        let locale = locale.unwrap_or_default().to_ascii_lowercase();
        let has_utf8 = cfg!(windows) || locale.contains("utf-8") || locale.contains("utf8");
        let glyphs = if has_utf8 && !is_console { GlyphSet::Unicode } else { GlyphSet::Ascii };

        // Windows Terminal sets neither `COLORTERM` nor `TERM`.
        let is_windows_terminal = term.is_empty() && variable("WT_SESSION").is_some();
        let has_rgb = matches!(variable("COLORTERM").as_deref(), Some("truecolor" | "24bit"))
            || is_windows_terminal
            || RGB_TERMINALS.iter().any(|name| term.contains(name));
        // GNU screen inherits `COLORTERM`, but cannot pass such colors on.
        let is_gnu_screen = term.starts_with("screen");
        let colors = if is_console {
            ColorDepth::Sixteen
        } else if has_rgb && !is_gnu_screen {
            ColorDepth::Rgb
        } else if term.contains("256color") {
            ColorDepth::Indexed
        } else {
            ColorDepth::Sixteen
        };

        Self { theme, glyphs, colors, ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strum::VariantArray;

    fn with(variables: &[(&str, &str)]) -> Options {
        Options::from_variables(|name| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        })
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
    fn number_of_colors_follows_the_terminal() {
        let colors = |term, colorterm| with(&[("TERM", term), ("COLORTERM", colorterm)]).colors;
        assert_eq!([colors("xterm", ""), colors("linux", "truecolor")], [ColorDepth::Sixteen; 2]);
        assert_eq!(
            [colors("xterm-256color", ""), colors("screen-256color", "truecolor")],
            [ColorDepth::Indexed; 2]
        );
        assert_eq!(
            [colors("xterm-256color", "truecolor"), colors("xterm-kitty", "")],
            [ColorDepth::Rgb; 2]
        );
    }

    #[test]
    fn columns_of_earlier_releases_can_be_chosen() {
        let former = [
            ("nodes", "state,tip,block,lag,peers,adv,rep,in/s,out/s,sync,group,power,balance"),
            ("peers", "id,dir,state,height,RTT,in/s,out/s,rep,last change,up,address,version"),
        ];
        for (table, titles) in former {
            titles
                .split(',')
                .for_each(|title| assert!(has_column(table, title), "{table}: {title}"));
        }
        assert!(!has_column("nodes", "RTT") && !has_column("no table", "state"));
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
