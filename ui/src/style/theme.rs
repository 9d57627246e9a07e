//! Styles, named by their meaning.
//!
//! Themes use the sixteen colors of the terminal on its own background. White, black, yellow and bright black are not used for
//! text, because they are illegible on some common backgrounds.

use ratatui::style::{Color, Modifier, Style};
use rumormill_scenario::state::model::branch_letter;
use std::str::FromStr;
use strum::VariantArray;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum ThemeName {
    /// Legible on dark and light backgrounds.
    #[default]
    Default,
    /// For light backgrounds.
    Light,
    HighContrast,
    /// Uses blue and red instead of green and red.
    ColorBlind,
    /// No colors, only bold, underlined and reversed text.
    Mono,
}

impl FromStr for ThemeName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wanted = text.trim().to_ascii_lowercase().replace("colour", "color");
        Self::VARIANTS.iter().copied().find(|theme| theme.to_string() == wanted).ok_or_else(|| {
            let names: Vec<_> = Self::VARIANTS.iter().map(Self::to_string).collect();
            format!("unknown theme '{text}'; choose one of {}", names.join(", "))
        })
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Theme {
    pub text: Style,
    /// Headers, units and other secondary text.
    pub label: Style,
    pub border: Style,
    /// Titles and important values.
    pub title: Style,
    /// Ids, keys and the focus.
    pub accent: Style,
    pub ok: Style,
    /// In progress.
    pub busy: Style,
    pub warn: Style,
    pub bad: Style,
    pub inbound: Style,
    pub outbound: Style,
    pub link: Style,
    /// A busy link.
    pub hot: Style,
    /// The styles of branches of the chain.
    branches: [Style; 5],
    /// Applied over a selected row. It removes the colors, so that the row looks the same in every terminal.
    pub selection: Style,
}

impl Theme {
    pub fn new(name: ThemeName) -> Self {
        let plain = Style::new();
        let bold = plain.add_modifier(Modifier::BOLD);
        let dim = plain.add_modifier(Modifier::DIM);
        let selection = Style::new()
            .fg(Color::Reset)
            .bg(Color::Reset)
            .remove_modifier(Modifier::DIM | Modifier::UNDERLINED)
            .add_modifier(Modifier::REVERSED);
        let base = Self {
            text: plain,
            label: dim,
            // Frames may be illegible.
            border: plain.fg(Color::DarkGray),
            title: bold,
            accent: plain.fg(Color::Cyan),
            ok: plain.fg(Color::Green),
            busy: plain.fg(Color::Cyan),
            warn: bold.fg(Color::Magenta),
            bad: bold.fg(Color::Red),
            inbound: plain.fg(Color::Blue),
            outbound: plain.fg(Color::Green),
            link: plain.fg(Color::Blue),
            hot: bold.fg(Color::Cyan),
            // Not the colors of warnings. The first two, which most forks have, differ most.
            branches: [
                bold.fg(Color::Blue),
                bold.fg(Color::Green),
                bold.fg(Color::Cyan),
                bold.fg(Color::Blue).add_modifier(Modifier::UNDERLINED),
                bold.fg(Color::Green).add_modifier(Modifier::UNDERLINED),
            ],
            selection,
        };
        match name {
            ThemeName::Default => base,
            ThemeName::Light => Self {
                // Green and cyan are pale on white.
                label: plain,
                accent: plain.fg(Color::Blue),
                ok: bold.fg(Color::Green),
                busy: bold.fg(Color::Blue),
                hot: bold.fg(Color::Blue),
                branches: [
                    bold.fg(Color::Blue),
                    bold.fg(Color::Green),
                    bold,
                    bold.fg(Color::Blue).add_modifier(Modifier::UNDERLINED),
                    bold.fg(Color::Green).add_modifier(Modifier::UNDERLINED),
                ],
                ..base
            },
            ThemeName::HighContrast => Self {
                label: plain,
                border: plain,
                accent: bold,
                ok: bold.fg(Color::Green),
                busy: bold.fg(Color::Cyan),
                inbound: bold.fg(Color::Cyan),
                outbound: bold.fg(Color::Green),
                link: plain,
                selection: selection.add_modifier(Modifier::BOLD),
                ..base
            },
            ThemeName::ColorBlind => Self {
                ok: plain.fg(Color::Blue),
                bad: bold.fg(Color::Red).add_modifier(Modifier::UNDERLINED),
                outbound: plain.fg(Color::Cyan),
                link: plain,
                ..base
            },
            ThemeName::Mono => Self {
                border: dim,
                accent: bold,
                ok: plain,
                busy: plain,
                warn: bold,
                bad: bold.add_modifier(Modifier::UNDERLINED),
                inbound: plain,
                outbound: bold,
                link: dim,
                hot: bold,
                branches: [plain, bold, plain.add_modifier(Modifier::UNDERLINED), dim, bold.add_modifier(Modifier::UNDERLINED)],
                ..base
            },
        }
    }

    /// The letter and the style of a branch of the chain.
    pub fn branch(&self, branch: u8) -> (&'static str, Style) {
        (branch_letter(branch), self.branches[usize::from(branch) % self.branches.len()])
    }
}
