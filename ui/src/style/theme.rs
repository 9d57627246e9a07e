//! Styles, named by their meaning.
//!
//! The themes `dark` and `light` use a [palette](super::palette) where the terminal has the colors
//! for it. Otherwise themes use its sixteen colors. Of these, white, black, yellow and bright black
//! are not used for text, because they are illegible on some common backgrounds.

use super::contrast::Rgb;
use super::palette::{
    self, BORDER_CONTRAST, ColorDepth, LINE_CONTRAST, NODE_COLORS, Palette, STEPS, TEXT_CONTRAST,
};
use ratatui::style::{Color, Modifier, Style};
use rumormill_scenario::state::model::branch_letter;
use std::str::FromStr;
use strum::VariantArray;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum ThemeName {
    /// The adaptive theme: [`Dark`](Self::Dark) or [`Light`](Self::Light) on a terminal that
    /// reports its background, and otherwise sixteen colors that are legible on both.
    #[default]
    Default,
    /// The theme for terminals with a light background.
    Light,
    HighContrast,
    /// A theme for color-blind users, with blue and red instead of green and red.
    ColorBlind,
    /// A theme without colors, with only bold, underlined and reversed text.
    Mono,
    /// The theme for terminals with a dark background.
    Dark,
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

/// The role of a node, which decides the color of its name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Tint {
    #[default]
    Plain,
    /// The color of the user's own node, whose dashboard this is.
    Own,
    Adversary,
    /// The node color with this index. The colors repeat.
    Numbered(usize),
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Theme {
    pub has_palette: bool,
    pub text: Style,
    /// The style of headers, units and other secondary text.
    pub label: Style,
    pub border: Style,
    /// The style of titles and important values.
    pub title: Style,
    /// The style of key names, and of the marks that show where the user is.
    pub accent: Style,
    /// The style of the focused panel's frame.
    pub focus: Style,
    /// The style of the current tab.
    pub tab: Style,
    pub ok: Style,
    /// The style of something that is in progress.
    pub busy: Style,
    pub warn: Style,
    pub bad: Style,
    pub inbound: Style,
    pub outbound: Style,
    pub link: Style,
    /// The style of a link with much traffic.
    pub hot: Style,
    /// The styles of branches of the chain.
    branches: [Style; 5],
    steps: [Style; STEPS],
    nodes: [Style; NODE_COLORS],
    /// The style that is applied over a selected row. In a sixteen-color theme it removes the row's
    /// colors, so that the row looks the same in every terminal.
    pub selection: Style,
    /// The style that is applied over something small that is selected, such as a node in the
    /// topology.
    pub cursor: Style,
}

impl Theme {
    pub(crate) fn new(name: ThemeName, depth: ColorDepth) -> Self {
        match name {
            _ if depth == ColorDepth::Sixteen => Self::with_sixteen_colors(name),
            ThemeName::Dark => Self::with_palette(&palette::DARK, palette::DARK.background, depth),
            ThemeName::Light => {
                Self::with_palette(&palette::LIGHT, palette::LIGHT.background, depth)
            }
            _ => Self::with_sixteen_colors(name),
        }
    }

    /// Returns the dark or light theme that suits the background which a terminal with more than
    /// sixteen colors has reported.
    #[cfg(any(feature = "terminal", test))]
    pub(crate) fn on_background(background: Rgb, depth: ColorDepth) -> Self {
        Self::with_palette(
            if background.is_dark() { &palette::DARK } else { &palette::LIGHT },
            background,
            depth,
        )
    }

    fn with_palette(palette: &Palette, background: Rgb, depth: ColorDepth) -> Self {
        let adjusted = |shade: palette::Shade, contrast| {
            Style::new().fg(shade.on(background, contrast, depth))
        };
        let style = |shade| adjusted(shade, TEXT_CONTRAST);
        let bold = Style::new().bold();
        let [first, second] = palette.branches.map(|shade| style(shade).bold());

        Self {
            has_palette: true,
            text: Style::new(),
            label: style(palette.label),
            border: adjusted(palette.border, BORDER_CONTRAST),
            title: bold,
            accent: style(palette.active),
            focus: adjusted(palette.line, LINE_CONTRAST),
            tab: style(palette.active).bold().reversed(),
            ok: style(palette.ok),
            busy: style(palette.active),
            warn: style(palette.warn),
            bad: style(palette.bad),
            inbound: style(palette.inbound),
            outbound: style(palette.outbound),
            // Links get the contrast of text, because a projector washes out thin lines.
            link: style(palette.line),
            hot: style(palette.inbound),
            branches: [first, second, bold, first.underlined(), second.underlined()],
            steps: palette.steps.map(style),
            nodes: palette.nodes.map(style),
            selection: Style::new().bg(palette.selection.as_selection(background, depth)),
            cursor: Style::new().reversed(),
        }
    }

    fn with_sixteen_colors(name: ThemeName) -> Self {
        let plain = Style::new();
        let bold = plain.add_modifier(Modifier::BOLD);
        let dim = plain.add_modifier(Modifier::DIM);
        let selection = Style::new()
            .fg(Color::Reset)
            .bg(Color::Reset)
            .remove_modifier(Modifier::DIM | Modifier::UNDERLINED)
            .add_modifier(Modifier::REVERSED);
        let base = Self {
            has_palette: false,
            text: plain,
            label: dim,
            // Frames are the one use of bright black, since they needn't be legible.
            border: plain.fg(Color::DarkGray),
            title: bold,
            accent: plain.fg(Color::Cyan),
            focus: plain.fg(Color::Cyan),
            tab: bold.reversed(),
            ok: plain.fg(Color::Green),
            busy: plain.fg(Color::Cyan),
            warn: bold.fg(Color::Magenta),
            bad: bold.fg(Color::Red),
            inbound: plain.fg(Color::Blue),
            outbound: plain.fg(Color::Green),
            link: plain.fg(Color::Blue),
            hot: bold.fg(Color::Cyan),
            // Branches avoid the colors of warnings. The first two, which most forks have, differ
            // most.
            branches: [
                bold.fg(Color::Blue),
                bold.fg(Color::Green),
                bold.fg(Color::Cyan),
                bold.fg(Color::Blue).add_modifier(Modifier::UNDERLINED),
                bold.fg(Color::Green).add_modifier(Modifier::UNDERLINED),
            ],
            steps: [
                plain.fg(Color::Blue),
                plain.fg(Color::Cyan),
                plain.fg(Color::Green),
                plain,
                bold,
            ],
            // Nodes get no colors, because all legible ones already have a meaning.
            nodes: [plain; NODE_COLORS],
            selection,
            cursor: selection,
        };
        match name {
            ThemeName::Default | ThemeName::Dark => base,
            ThemeName::Light => Self {
                // Green and cyan are pale on white, so they are made bold or replaced with blue.
                label: plain,
                accent: plain.fg(Color::Blue),
                focus: plain.fg(Color::Blue),
                ok: bold.fg(Color::Green),
                busy: bold.fg(Color::Blue),
                hot: bold.fg(Color::Blue),
                steps: [
                    plain.fg(Color::Blue),
                    bold.fg(Color::Blue),
                    bold.fg(Color::Green),
                    plain,
                    bold,
                ],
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
                focus: bold,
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
                focus: bold,
                ok: plain,
                busy: plain,
                warn: bold,
                bad: bold.add_modifier(Modifier::UNDERLINED),
                inbound: plain,
                outbound: bold,
                link: plain,
                hot: bold,
                steps: [dim, dim.underlined(), plain, bold, bold.underlined()],
                branches: [
                    plain,
                    bold,
                    plain.add_modifier(Modifier::UNDERLINED),
                    dim,
                    bold.add_modifier(Modifier::UNDERLINED),
                ],
                ..base
            },
        }
    }

    pub(crate) fn tint(&self, tint: Tint) -> Style {
        match tint {
            Tint::Plain => self.text,
            Tint::Own => self.ok,
            Tint::Adversary => self.bad,
            Tint::Numbered(number) => self.nodes[number % NODE_COLORS],
        }
    }

    /// Returns the style on the color scale for a rank among `count` ordered values. The first and
    /// the last are as far apart as the colors allow.
    pub(crate) fn step(&self, rank: usize, count: usize) -> Style {
        let step = if count > STEPS {
            rank * STEPS / count
        } else {
            rank * (STEPS - 1) / count.saturating_sub(1).max(1)
        };
        self.steps[step.min(STEPS - 1)]
    }

    /// Returns the letter and the style of a branch of the chain.
    pub(crate) fn branch(&self, branch: u8) -> (&'static str, Style) {
        (branch_letter(branch), self.branches[usize::from(branch) % self.branches.len()])
    }
}
