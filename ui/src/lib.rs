//! Rumormill's dashboard. It draws a [`Snapshot`](rumormill_scenario::state::model::Snapshot) of a run and turns keys into
//! [`UserCommand`](rumormill_scenario::state::model::UserCommand)s.
//!
//! Clusters, single nodes and replays share it. Without the feature `terminal` it does no I/O, and runs in a browser too.
//!
//! | Module | Contents |
//! |---|---|
//! | [`terminal`] | runs the dashboard on a terminal and restores it at the end |
//! | `app` | the dashboard itself: snapshots and inputs in, frames and commands out |
//! | `input` | key bindings, the command line and pop-ups |
//! | `views`, `panels`, `widgets` | the views, their parts, and the elements of these |
//! | `style` | colors and symbols |

#![forbid(unsafe_code)]

mod app;
mod compat;
mod input;
mod panels;
mod style;
#[cfg(feature = "terminal")]
pub mod terminal;
mod views;
mod widgets;

pub use app::options::{Options, has_column, tables};
pub use app::time_zone::TimeZone;
pub use app::{App, plain_text};
pub use compat::*;
pub use input::keys::{Input, Key, KeyCode, KeyMap, key_table_markdown};
pub use style::glyphs::GlyphSet;
pub use style::palette::ColorDepth;
pub use style::theme::ThemeName;
#[cfg(feature = "terminal")]
pub use terminal::{restore_terminal, resume, run, terminal_columns};

/// The names of the views, which stories can open.
pub fn view_names() -> impl Iterator<Item = String> + Clone {
    views::ViewId::ALL.iter().map(|view| view.name().to_lowercase())
}
