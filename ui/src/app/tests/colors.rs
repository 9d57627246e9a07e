//! Themes and palettes.

use super::*;
use crate::style::palette::ColorDepth;
use std::collections::HashSet;
use strum::VariantArray;

const PAGES: [&str; 14] =
    ["", "2", "3", "4", "4jj\n", "5", "5\n", "6", "7", "8", "?", "t", "vx", "E"];

fn app_with_colors(theme: ThemeName, colors: ColorDepth, snapshot: Snapshot) -> App {
    let mut app = App::new(Options { theme, colors, ..Options::default() });
    show(&mut app, snapshot);
    app
}

/// All pages of a cluster.
fn pages(theme: ThemeName, colors: ColorDepth) -> [Buffer; PAGES.len()] {
    PAGES.map(|keys| {
        let mut app = app_with_colors(theme, colors, snapshots::snapshot(snapshots::TICK));
        press(&mut app, keys);
        drawn(&mut app, 120, 36)
    })
}

/// The colors that a word has on a page.
fn colors_of(word: &str, buf: &Buffer) -> HashSet<Color> {
    let cells = buf.content().windows(word.len());
    cells
        .filter(|cells| cells.iter().map(|cell| cell.symbol()).collect::<String>() == word)
        .map(|cells| cells[0].fg)
        .collect()
}

#[test]
fn mono_theme_has_no_colors() {
    for buf in pages(ThemeName::Mono, ColorDepth::Rgb) {
        assert!(
            buf.content().iter().all(|cell| cell.fg == Color::Reset && cell.bg == Color::Reset),
            "{}",
            text(&buf)
        );
    }
}

#[test]
fn every_theme_has_only_legible_ones_of_sixteen_colors() {
    for theme in ThemeName::VARIANTS.iter().copied() {
        // Panics on other colors.
        pages(theme, ColorDepth::Sixteen).iter().for_each(|buf| drop(styles(buf)));
    }
}

#[test]
fn palettes_keep_to_the_colors_of_the_terminal() {
    for buf in [ThemeName::Dark, ThemeName::Light]
        .into_iter()
        .flat_map(|theme| pages(theme, ColorDepth::Indexed))
    {
        let mut colors = buf.content().iter().flat_map(|cell| [cell.fg, cell.bg]);
        assert!(
            colors.all(|color| matches!(color, Color::Reset | Color::Indexed(16..))),
            "{}",
            text(&buf)
        );
    }
}

#[test]
fn selected_row_has_a_mark_and_a_background() {
    let themes = ThemeName::VARIANTS
        .iter()
        .flat_map(|theme| [ColorDepth::Sixteen, ColorDepth::Rgb].map(|depth| (*theme, depth)));
    for (theme, colors) in themes {
        let mut app = app_with_colors(theme, colors, snapshots::snapshot(snapshots::TICK));
        press(&mut app, "3j");
        let buf = drawn(&mut app, 80, 24);
        let row = (0..24).find(|y| buf[(0, *y)].symbol() == "▎").expect("a mark");
        let has_background = |x| {
            buf[(x, row)].modifier.contains(Modifier::REVERSED) || buf[(x, row)].bg != Color::Reset
        };
        assert!((0..80).all(has_background), "{theme}");
    }
}

#[test]
fn node_has_one_color_in_all_views() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    // Stale blocks are gray, whoever has mined them.
    snapshot.chain.iter_mut().for_each(|block| block.place = Default::default());
    let mut app = app_with_colors(ThemeName::Dark, ColorDepth::Rgb, snapshot);
    let mut colors = |name: &str| {
        let mut all = HashSet::new();
        for keys in ["1", "2", "4", "5", "9"] {
            press(&mut app, keys);
            let colors = colors_of(name, &drawn(&mut app, 130, 40));
            assert!(!colors.is_empty(), "{name} is in view {keys}");
            all.extend(colors);
            assert_eq!(all.len(), 1, "{name} in {}", text(&drawn(&mut app, 130, 40)));
        }
        all
    };
    let one = colors("n1");
    let other = colors("n4");
    assert_ne!(one, other);
}
