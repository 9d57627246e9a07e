//! Measures how well a color stands out from a background, and finds the nearest one that does well
//! enough.

use super::palette::ColorDepth;
use ratatui::style::Color;

/// The number of steps in which a color is blended towards black or white to gain contrast.
const STEPS: u8 = 50;
/// The first index of the 256-color palette with a fixed color. Those before it are configured by
/// the user.
const FIRST_FIXED_INDEX: u8 = 16;
const FIRST_GRAY_INDEX: u8 = 232;

/// A color as its red, green and blue components.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rgb(pub [u8; 3]);

impl Rgb {
    const BLACK: Self = Self([0; 3]);
    const WHITE: Self = Self([255; 3]);

    /// Creates a color from a number of the form `0xrrggbb`.
    pub(super) const fn new(color: u32) -> Self {
        let [_, red, green, blue] = color.to_be_bytes();
        Self([red, green, blue])
    }

    /// Returns the RGB value of a terminal color, or `None` if it depends on the user's
    /// configuration.
    pub(super) fn of(color: Color) -> Option<Self> {
        match color {
            Color::Rgb(red, green, blue) => Some(Self([red, green, blue])),
            Color::Indexed(index @ FIRST_GRAY_INDEX..) => {
                Some(Self([8 + 10 * (index - FIRST_GRAY_INDEX); 3]))
            }
            Color::Indexed(index @ FIRST_FIXED_INDEX..) => {
                // These indices form a cube with six levels each of red, green and blue.
                let level = |step: u8| {
                    [0, 95, 135, 175, 215, 255][usize::from((index - FIRST_FIXED_INDEX) / step % 6)]
                };
                Some(Self([36, 6, 1].map(level)))
            }
            _ => None,
        }
    }

    fn luminance(self) -> f64 {
        let linear = |part: u8| match f64::from(part) / 255.0 {
            low @ ..=0.040_45 => low / 12.92,
            high => ((high + 0.055) / 1.055).powf(2.4),
        };
        let [red, green, blue] = self.0.map(linear);
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }

    /// Returns the contrast ratio of two colors, from 1 to 21, by which the Web Content
    /// Accessibility Guidelines judge whether a text is legible.
    pub(super) fn contrast(self, other: Self) -> f64 {
        let [one, other] = [self, other].map(|color| color.luminance() + 0.05);
        one.max(other) / one.min(other)
    }

    pub(super) fn is_dark(self) -> bool {
        self.contrast(Self::WHITE) >= self.contrast(Self::BLACK)
    }

    /// Returns this color, made lighter on a dark background or darker on a light one until it
    /// reaches the given contrast ratio.
    pub(super) fn with_contrast(self, background: Self, contrast: f64, depth: ColorDepth) -> Color {
        let limit = if background.is_dark() { Self::WHITE } else { Self::BLACK };
        let mut mixtures =
            (0..=STEPS).map(|step| self.mix(limit, f64::from(step) / f64::from(STEPS)));
        let wanted = mixtures.find(|color| color.contrast(background) >= contrast).unwrap_or(limit);
        if depth == ColorDepth::Rgb {
            let [red, green, blue] = wanted.0;
            return Color::Rgb(red, green, blue);
        }

        // Of the indexed colors with enough contrast, the nearest one is taken.
        let indexed = (FIRST_FIXED_INDEX..=u8::MAX)
            .map(Color::Indexed)
            .filter_map(|color| Some((color, Self::of(color)?)));
        let best = indexed.min_by_key(|(_, color)| {
            (color.contrast(background) < contrast, color.distance(wanted))
        });
        best.map_or(Color::Reset, |(color, _)| color)
    }

    fn mix(self, other: Self, share: f64) -> Self {
        Self(std::array::from_fn(|part| {
            (f64::from(self.0[part]) * (1.0 - share) + f64::from(other.0[part]) * share).round()
                as u8
        }))
    }

    fn distance(self, other: Self) -> u32 {
        self.0
            .into_iter()
            .zip(other.0)
            .map(|(one, other)| u32::from(one.abs_diff(other)).pow(2))
            .sum()
    }
}
