//! Rumormill's dashboard. It draws a [`Snapshot`](rumormill_scenario::state::Snapshot) of a run and
//! turns keys into commands for it.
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
//! Clusters, single nodes and replays all use this dashboard. Without the feature `terminal` it
//! does no I/O, and runs in a browser too.
//!
//! The dashboard only shows what nodes report. Their networking (`node/src/net`), gossip
//! (`node/src/proto/gossip`), sync (`node/src/proto/sync`) and mining (`node/src/proto/miner.rs`)
//! are in the crate `rumormill-node`.
//!
//! | Module | Contents |
//! |---|---|
//! | `style` | colors and symbols |
//! | `view_id` | the names of the views |
//! | `keys` | the key bindings, which drive the dispatch, the footer, the menu and the help |
//! | `canvas` | areas of the screen, and text in them |
//! | `state` | the snapshot, the stack of screens, the selection, and data for the panels |
//! | `widgets` | frames, tables, lists and charts |
//! | `input` | the command line and pop-ups |
//! | `panels`, `views` | the parts of the views, and the views |
//! | `stage` | what a demo or a lesson shows in place of the views, with its state and keys |
//! | `picker` | the list of presets and lessons, from which the user starts another run |
//! | `app` | the dashboard itself: snapshots and inputs in, frames and commands out |
//! | `terminal` | runs the dashboard on a terminal and restores it at the end |
//!
//! Each module uses only those before it.
//!
//! The modules and items that this documentation hides are internal, and may change in any version.

#![forbid(unsafe_code)]
#![cfg_attr(not(feature = "terminal"), allow(dead_code, reason = "for the terminal"))]

mod app;
mod canvas;
mod input;
mod keys;
mod panels;
mod picker;
mod stage;
mod state;
mod style;
#[cfg(feature = "terminal")]
#[doc(hidden)]
pub mod terminal;
mod view_id;
mod views;
mod widgets;

pub use app::App;
#[doc(hidden)]
pub use app::OpenField;
pub use app::options::Options;
pub use keys::{Input, Key, KeyCode, KeyMap};
pub use state::Switching;
pub use state::time_zone::TimeZone;
pub use style::glyphs::GlyphSet;
pub use style::palette::ColorDepth;
pub use style::theme::ThemeName;

#[doc(hidden)]
pub use app::options::{has_column, tables};
#[doc(hidden)]
pub use keys::key_table_markdown;

/// Returns the lowercase names by which a preset's story can open the dashboard's views.
#[doc(hidden)]
pub fn view_names() -> impl Iterator<Item = String> + Clone {
    view_id::ViewId::ALL.iter().map(|view| view.name().to_lowercase())
}
