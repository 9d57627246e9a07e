//! Rumormill's dashboard. It draws a [`Snapshot`](rumormill_scenario::state::model::Snapshot) of a
//! run and turns keys into [`RunCommand`](rumormill_scenario::state::model::RunCommand)s.
//!
//! ```
//! use ratatui::{buffer::Buffer, layout::Rect};
//! use rumormill_scenario::state::{RunInfo, RunState};
//! use rumormill_ui::{App, Options};
//!
//! let run = RunInfo { nodes: vec!["alice".into(), "bob".into()], ..RunInfo::default() };
//! let mut app = App::new(Options::default());
//! app.set_run_snapshot(RunState::new(&run).run_snapshot(run.start));
//!
//! let mut screen = Buffer::empty(Rect::new(0, 0, 80, 24));
//! app.draw(screen.area, &mut screen);
//!
//! let text: String = screen.content.iter().map(|cell| cell.symbol()).collect();
//! assert!(text.contains("alice"));
//! ```
//!
//! Clusters, single nodes and replays share it. Without the feature `terminal` it does no I/O, and
//! runs in a browser too.
//!
//! | Module | Contents |
//! |---|---|
//! | `style` | colors and symbols |
//! | `view_id`, `keys` | the names of the views; the table of key bindings, which drives the dispatch, the footer, the menu and the help |
//! | `canvas` | areas of the screen, and text in them |
//! | `state` | the snapshot, the stack of screens and the selection, and what panels need to draw |
//! | `widgets` | frames, tables, lists and charts |
//! | `input` | the command line and pop-ups |
//! | `panels`, `views` | the parts of the views, and the views |
//! | `stage` | what a demo or a lesson shows in place of the views, with its state and its keys |
//! | `picker` | the list of presets and lessons, from which the user starts another run |
//! | `app` | the dashboard itself: snapshots and inputs in, frames and commands out |
//! | [`terminal`] | runs the dashboard on a terminal and restores it at the end |
//!
//! Each module uses only those before it.
//!
//! Items that this documentation hides are for Rumormill's own crates, and may change in any
//! version.

#![forbid(unsafe_code)]

mod app;
mod canvas;
mod compat;
mod input;
mod keys;
mod panels;
mod picker;
mod stage;
mod state;
mod style;
#[cfg(feature = "terminal")]
pub mod terminal;
mod view_id;
mod views;
mod widgets;

pub use app::options::{Options, has_column, tables};
pub use app::{App, plain_text};
pub use compat::*;
pub use keys::{Gesture, Input, Key, KeyCode, KeyMap, key_table_markdown};
pub use state::Switching;
pub use state::time_zone::TimeZone;
pub use style::glyphs::GlyphSet;
pub use style::palette::ColorDepth;
pub use style::theme::ThemeName;
#[cfg(feature = "terminal")]
pub use terminal::{restore_terminal, resume, run, show, terminal_columns};

/// The names of the views, which stories can open.
pub fn view_names() -> impl Iterator<Item = String> + Clone {
    view_id::ViewId::ALL.iter().map(|view| view.name().to_lowercase())
}
