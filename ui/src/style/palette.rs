//! The colors for terminals that have more than sixteen: one set for dark backgrounds, and one for
//! light ones.

use super::contrast::Rgb;
use ratatui::style::Color;
use std::ops::RangeInclusive;

/// The minimum contrast ratio of text with the background.
pub(super) const TEXT_CONTRAST: f64 = 4.5;
/// The minimum contrast ratio of links and of the focused frame with the background.
pub(super) const LINE_CONTRAST: f64 = 2.5;
/// The minimum contrast ratio of ordinary frames with the background.
pub(super) const BORDER_CONTRAST: f64 = 1.5;
/// The allowed contrast ratios of the selected row's background: enough to be seen, but not so much
/// that the text in it fades.
pub(super) const SELECTION_CONTRAST: RangeInclusive<f64> = 1.18..=1.7;

/// How many colors a terminal has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ColorDepth {
    /// Only the sixteen ANSI colors, which the user has configured in the terminal.
    #[default]
    Sixteen,
    /// The 256 colors of xterm.
    Indexed,
    /// True color, with any mixture of red, green and blue.
    Rgb,
}

/// A palette color, both as an RGB value and as an index into the 256 xterm colors. The index is
/// chosen explicitly, because the nearest one would make some colors equal.
#[derive(Clone, Copy)]
pub(super) struct Shade(u32, u8);

impl Shade {
    pub(super) const fn color(self, depth: ColorDepth) -> Color {
        if matches!(depth, ColorDepth::Rgb) {
            Color::from_u32(self.0)
        } else {
            Color::Indexed(self.1)
        }
    }

    /// Returns the color, adjusted if it has less than the given contrast with a background.
    pub(super) fn on(self, background: Rgb, contrast: f64, depth: ColorDepth) -> Color {
        let color = self.color(depth);
        if Rgb::of(color).is_some_and(|color| color.contrast(background) >= contrast) {
            return color;
        }
        Rgb::new(self.0).with_contrast(background, contrast, depth)
    }

    /// Returns the color for the background of the selected row. If its contrast is out of range, a
    /// shade of the terminal's own background is used instead.
    pub(super) fn as_selection(self, background: Rgb, depth: ColorDepth) -> Color {
        let color = self.color(depth);
        if Rgb::of(color)
            .is_some_and(|color| SELECTION_CONTRAST.contains(&color.contrast(background)))
        {
            return color;
        }
        background.with_contrast(background, SELECTION_CONTRAST.start() + 0.1, depth)
    }
}

/// The number of nodes that have colors of their own.
pub(crate) const NODE_COLORS: usize = 8;

/// The number of colors in the scale for ordered values.
pub(crate) const STEPS: usize = 5;

/// The dashboard's colors for a dark or a light background. No color has two meanings. Ordinary
/// text keeps the color of the terminal, and so does the background.
pub(super) struct Palette {
    /// The background color that is assumed if the terminal doesn't report its own.
    pub background: Rgb,
    pub label: Shade,
    pub border: Shade,
    /// The color of links, and of the frame of the focused panel.
    pub line: Shade,
    /// The background color of the selected row.
    pub selection: Shade,
    /// The green for anything that is healthy or belongs to the user.
    pub ok: Shade,
    /// The amber for warnings.
    pub warn: Shade,
    /// The red for errors and adversaries.
    pub bad: Shade,
    /// The blue that marks the user's position in the interface, and anything in progress.
    pub active: Shade,
    pub inbound: Shade,
    pub outbound: Shade,
    /// The colors that tell nodes apart. Adjacent ones differ most, and the one that is nearest to
    /// green comes late.
    pub nodes: [Shade; NODE_COLORS],
    /// The colors of the chain's branches A and B. Further branches are rare, and have only their
    /// letters.
    pub branches: [Shade; 2],
    /// The color scale for ordered values, from cold to warm.
    pub steps: [Shade; STEPS],
}

pub(super) const DARK: Palette = Palette {
    background: Rgb::new(0x1e1e2e),
    label: Shade(0x8b90a7, 246),
    border: Shade(0x494d64, 239),
    line: Shade(0x6c7399, 61),
    selection: Shade(0x2f3247, 237),
    ok: Shade(0xa6e3a1, 114),
    warn: Shade(0xf5c451, 220),
    bad: Shade(0xff6b7a, 203),
    active: Shade(0x89b4fa, 111),
    inbound: Shade(0x6b93e6, 69),
    outbound: Shade(0x4aa8a8, 73),
    nodes: [
        Shade(0xc6a0f6, 141),
        Shade(0xfab387, 216),
        Shade(0x8fdcff, 117),
        Shade(0xf5b5e5, 218),
        Shade(0xd9cba3, 187),
        Shade(0xb4befe, 147),
        Shade(0x7fe3d2, 123),
        Shade(0xc4947a, 137),
    ],
    branches: [Shade(0x22c7ee, 45), Shade(0xe068f0, 171)],
    steps: [
        Shade(0x7b8cff, 105),
        Shade(0xb57bff, 135),
        Shade(0xf078d2, 212),
        Shade(0xffa58f, 210),
        Shade(0xffeccc, 230),
    ],
};

pub(super) const LIGHT: Palette = Palette {
    background: Rgb::new(0xffffff),
    label: Shade(0x666d7a, 242),
    border: Shade(0xc3c8d1, 251),
    line: Shade(0x8590b0, 103),
    selection: Shade(0xe6ebf7, 254),
    ok: Shade(0x1a7f37, 28),
    warn: Shade(0x9e6a00, 94),
    bad: Shade(0xcf222e, 160),
    active: Shade(0x1f5fd6, 26),
    inbound: Shade(0x4f83e8, 69),
    outbound: Shade(0x2a9d9d, 37),
    nodes: [
        Shade(0x7c3aed, 93),
        Shade(0xbc4c12, 130),
        Shade(0x0b6f9e, 24),
        Shade(0xb8348a, 162),
        Shade(0x6f6442, 58),
        Shade(0x4b46a8, 55),
        Shade(0x0b7a75, 23),
        Shade(0x8a4b3a, 95),
    ],
    branches: [Shade(0x007f9e, 25), Shade(0xa21caf, 127)],
    steps: [
        Shade(0x101c7a, 18),
        Shade(0x5a1fb0, 56),
        Shade(0x9c1f9c, 90),
        Shade(0xc22a62, 125),
        Shade(0xc24a00, 124),
    ],
};

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    fn texts(palette: &Palette) -> Vec<Shade> {
        let meanings = [palette.label, palette.ok, palette.warn, palette.bad, palette.active];
        meanings.into_iter().chain(palette.nodes).chain(palette.branches).collect()
    }

    #[test]
    fn no_color_has_two_meanings() {
        for palette in [DARK, LIGHT] {
            let mut shades = texts(&palette);
            shades.extend([
                palette.border,
                palette.line,
                palette.selection,
                palette.inbound,
                palette.outbound,
            ]);
            shades.extend(palette.steps);
            for depth in [ColorDepth::Indexed, ColorDepth::Rgb] {
                assert_eq!(
                    shades.iter().map(|shade| shade.color(depth)).collect::<HashSet<_>>().len(),
                    shades.len()
                );
            }
        }
    }

    #[test]
    fn texts_are_legible_on_the_usual_backgrounds_without_adjustment() {
        for (palette, background) in [(DARK, 0x000000), (DARK, 0x1e1e2e), (LIGHT, 0xffffff)] {
            for depth in [ColorDepth::Indexed, ColorDepth::Rgb] {
                let seen = |shade: Shade| Rgb::of(shade.color(depth)).unwrap();
                for color in texts(&palette).into_iter().map(seen) {
                    assert!(
                        color.contrast(Rgb::new(background)) >= TEXT_CONTRAST,
                        "{color:?} on {background:06x}"
                    );
                    assert!(
                        color.contrast(seen(palette.selection)) >= 3.4,
                        "{color:?} in the selected row"
                    );
                }
            }
        }
    }

    #[test]
    fn texts_and_the_selection_stand_out_from_any_background() {
        let grays = (0..=255).step_by(15).map(|level| Rgb([level; 3]));
        for background in
            grays.chain([0x2e3440, 0x002b36, 0xfdf6e3, 0x300a24, 0x012456, 0xe6ebf7].map(Rgb::new))
        {
            let palette = if background.is_dark() { DARK } else { LIGHT };
            for depth in [ColorDepth::Indexed, ColorDepth::Rgb] {
                let contrast = |color| Rgb::of(color).unwrap().contrast(background);
                let selection = contrast(palette.selection.as_selection(background, depth));
                assert!(
                    SELECTION_CONTRAST.contains(&selection),
                    "{selection} on {background:?} with {depth:?}"
                );
                for shade in texts(&palette) {
                    assert!(
                        contrast(shade.on(background, TEXT_CONTRAST, depth)) >= TEXT_CONTRAST,
                        "{background:?}"
                    );
                }
            }
        }
    }
}
