//! Symbols for states, links, bars and borders, in Unicode and in ASCII.

use ratatui::symbols::border;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GlyphSet {
    #[default]
    Unicode,
    Ascii,
}

impl GlyphSet {
    /// Returns the Unicode or the ASCII variant, according to this glyph set. It's for symbols that
    /// are used in a single place.
    pub(crate) fn choose<T>(self, unicode: T, ascii: T) -> T {
        if self == Self::Unicode { unicode } else { ascii }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Glyphs {
    pub set: GlyphSet,
    pub ok: &'static str,
    pub syncing: &'static str,
    pub lagging: &'static str,
    pub down: &'static str,
    pub starting: &'static str,
    pub paused: &'static str,
    pub adversary: &'static str,
    pub external_peer: &'static str,
    /// The symbol of a node behind a router.
    pub router: &'static str,
    pub notice: &'static str,
    pub ellipsis: &'static str,
    pub arrow: &'static str,
    /// The symbol of a replay that is playing.
    pub play: &'static str,
    pub separator: &'static str,
    /// The symbol of a block that is on its way between nodes.
    pub message: &'static str,
    pub payment: &'static str,
    /// The symbol of a payment or message that the user has sent.
    pub yours: &'static str,
    /// The symbol of a payment on the card of a block.
    pub in_block: &'static str,
    /// The symbol that marks the selected row.
    pub pointer: &'static str,
    pub border: border::Set<'static>,
}

const ASCII_BORDER: border::Set<'static> = border::Set {
    top_left: "+",
    top_right: "+",
    bottom_left: "+",
    bottom_right: "+",
    vertical_left: "|",
    vertical_right: "|",
    horizontal_top: "-",
    horizontal_bottom: "-",
};

impl Glyphs {
    pub(crate) fn new(set: GlyphSet) -> Self {
        Self {
            set,
            ok: set.choose("●", "o"),
            syncing: set.choose("◐", "~"),
            lagging: set.choose("▲", "^"),
            down: set.choose("✗", "x"),
            starting: set.choose("◌", "."),
            paused: set.choose("‖", "="),
            adversary: set.choose("◆", "!"),
            external_peer: set.choose("○", "@"),
            router: set.choose("⌂", "h"),
            notice: set.choose("◦", "-"),
            ellipsis: set.choose("…", "~"),
            arrow: set.choose("→", ">"),
            play: set.choose("▶", ">"),
            separator: set.choose("·", "-"),
            message: set.choose("■", "*"),
            payment: set.choose("◇", "$"),
            yours: set.choose("★", "#"),
            in_block: set.choose("▪", "$"),
            pointer: set.choose("▎", ">"),
            border: set.choose(border::ROUNDED, ASCII_BORDER),
        }
    }
}
