//! The colors for terminals that have more than sixteen: one set for dark backgrounds, and one for light ones.

use ratatui::style::Color;

/// How many colors a terminal has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ColorDepth {
    /// Those that the user has configured in the terminal.
    #[default]
    Sixteen,
    /// The 256 colors of xterm.
    Indexed,
    /// Any mixture of red, green and blue.
    Rgb,
}

/// A color as red, green and blue, and its number among the 256 colors. The nearest number would make some colors equal.
#[derive(Clone, Copy)]
pub(super) struct Shade(u32, u8);

impl Shade {
    pub(super) const fn color(self, depth: ColorDepth) -> Color {
        if matches!(depth, ColorDepth::Rgb) { Color::from_u32(self.0) } else { Color::Indexed(self.1) }
    }
}

/// The number of nodes that have colors of their own.
pub(crate) const NODE_COLORS: usize = 8;

/// No color has two meanings. Ordinary text keeps the color of the terminal, and so does the background.
pub(super) struct Palette {
    pub label: Shade,
    pub border: Shade,
    /// The frame of the panel with the focus, and links.
    pub line: Shade,
    /// The background of the selected row.
    pub selection: Shade,
    /// Green: good, or the user's own.
    pub ok: Shade,
    /// Amber.
    pub warn: Shade,
    /// Red.
    pub bad: Shade,
    /// Blue: where the user is, and what is in progress.
    pub active: Shade,
    pub inbound: Shade,
    pub outbound: Shade,
    /// The first ones differ most.
    pub nodes: [Shade; NODE_COLORS],
    /// Branches A and B. Further ones are rare, and have only their letters.
    pub branches: [Shade; 2],
}

pub(super) const DARK: Palette = Palette {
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
        Shade(0x7fe3d2, 122),
        Shade(0xc6a0f6, 141),
        Shade(0xfab387, 216),
        Shade(0xf5b5e5, 218),
        Shade(0x8fdcff, 117),
        Shade(0xd9cba3, 187),
        Shade(0xb4befe, 147),
        Shade(0xc4947a, 137),
    ],
    branches: [Shade(0x22c7ee, 45), Shade(0xe068f0, 171)],
};

pub(super) const LIGHT: Palette = Palette {
    label: Shade(0x666d7a, 242),
    border: Shade(0xc3c8d1, 251),
    line: Shade(0x8590b0, 103),
    selection: Shade(0xe6ebf7, 254),
    ok: Shade(0x1a7f37, 28),
    warn: Shade(0x9e6a00, 136),
    bad: Shade(0xcf222e, 160),
    active: Shade(0x1f5fd6, 26),
    inbound: Shade(0x4f83e8, 69),
    outbound: Shade(0x2a9d9d, 37),
    nodes: [
        Shade(0x0b7a75, 30),
        Shade(0x7c3aed, 93),
        Shade(0xbc4c12, 166),
        Shade(0xb8348a, 162),
        Shade(0x0b6f9e, 24),
        Shade(0x6f6442, 58),
        Shade(0x4b46a8, 55),
        Shade(0x8a4b3a, 95),
    ],
    branches: [Shade(0x007f9e, 31), Shade(0xa21caf, 127)],
};

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    fn texts(palette: &Palette) -> Vec<Shade> {
        let meanings = [palette.label, palette.ok, palette.warn, palette.bad, palette.active];
        meanings.into_iter().chain(palette.nodes).chain(palette.branches).collect()
    }

    /// The ratio by which the Web Content Accessibility Guidelines judge whether a text is legible.
    fn contrast(colors: [u32; 2]) -> f64 {
        let linear = |part: u8| ((f64::from(part) / 255.0 + 0.055) / 1.055).powf(2.4);
        let [one, other] = colors.map(|color| {
            let [_, red, green, blue] = color.to_be_bytes().map(linear);
            0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05
        });
        one.max(other) / one.min(other)
    }

    #[test]
    fn no_color_has_two_meanings() {
        for palette in [DARK, LIGHT] {
            let mut shades = texts(&palette);
            shades.extend([palette.border, palette.line, palette.selection, palette.inbound, palette.outbound]);
            for depth in [ColorDepth::Indexed, ColorDepth::Rgb] {
                assert_eq!(shades.iter().map(|shade| shade.color(depth)).collect::<HashSet<_>>().len(), shades.len());
            }
        }
    }

    #[test]
    fn texts_are_legible() {
        for (palette, background) in [(DARK, 0x000000), (DARK, 0x1e1e2e), (LIGHT, 0xffffff)] {
            for Shade(color, _) in texts(&palette) {
                assert!(contrast([color, background]) >= 4.5, "{color:06x} on {background:06x}");
                assert!(contrast([color, palette.selection.0]) >= 3.5, "{color:06x} in the selected row");
            }
        }
    }
}
