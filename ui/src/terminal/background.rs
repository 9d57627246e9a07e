//! Asks the terminal whether its background is dark or light.

use crate::app::options::Options;
use crate::style::palette::ColorDepth;
use crate::style::theme::ThemeName;
use std::time::Duration;
use terminal_colorsaurus::{QueryOptions, ThemeMode};

/// How long the answer may take. Most terminals that cannot tell their colors say so at once, so few users ever wait this long.
const TIMEOUT: Duration = Duration::from_millis(150);
/// The same over a network.
const REMOTE_TIMEOUT: Duration = Duration::from_millis(500);

/// The theme that suits the terminal, unless the user has chosen one. Call it in raw mode, so that a late answer is not echoed.
pub(super) fn theme(options: &Options) -> ThemeName {
    if options.theme != ThemeName::Default || options.colors == ColorDepth::Sixteen {
        return options.theme;
    }
    let mut query = QueryOptions::default();
    query.timeout = if std::env::var_os("SSH_CONNECTION").is_some() { REMOTE_TIMEOUT } else { TIMEOUT };
    match terminal_colorsaurus::theme_mode(query) {
        Ok(ThemeMode::Dark) => ThemeName::Dark,
        Ok(ThemeMode::Light) => ThemeName::Light,
        Err(_) => ThemeName::Default,
    }
}
