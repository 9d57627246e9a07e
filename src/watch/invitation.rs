//! Tells students how to join a class: with a command, a link and a QR code.

use super::settings::WatchSettings;
use crate::error::CliError;
use crate::page;
use crate::session::Session;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::model::LogLevel;
use std::net::IpAddr;
use std::path::Path;

/// The parts of the instructions for joining a class that don't depend on this machine's address.
pub(super) struct Invitation {
    node_port: u16,
    /// The port of the browser page, or `None` if the program was built without the page.
    page_port: Option<u16>,
    has_qr_code: bool,
}

impl Invitation {
    /// Begins to serve the page, for a class whose node listens on `node_port`.
    pub(super) fn open(watch: &WatchSettings<'_>, node_port: u16) -> Result<Self, CliError> {
        let page_port =
            match page::serve_class(node_port, watch.page.map(Path::to_owned), watch.origins) {
                Ok(port) => Some(port),
                Err(error) if watch.page.is_some() => return Err(error),
                // A program that was built without the page still runs a class.
                Err(_) => None,
            };
        Ok(Self { node_port, page_port, has_qr_code: watch.display.format().is_none() })
    }

    /// Puts the instructions for joining the class at `address` into the session's title,
    /// description and log, and returns their text.
    pub(super) fn publish(&self, address: Option<IpAddr>, session: &mut Session) -> String {
        let host = address.map_or_else(|| "HOST".to_owned(), |address| address.to_string());
        let hint =
            if address.is_some() { "" } else { ", with the address of this machine as HOST" };
        // The title is the rest of the command, so that the header, which begins with the program's
        // name, always shows all of it.
        let title = format!("node --join {host}:{}", self.node_port);
        let mut text = format!("To join, run: rumormill {title}{hint}");

        let mut about = text.clone();
        if let Some(page_port) = self.page_port {
            let link = format!("http://{host}:{page_port}/#join={}", self.node_port);
            text.push_str(&format!("\nOr open {link} in a browser"));
            let code = if self.has_qr_code { page::qr_code(&link) } else { String::new() };
            about = format!("{text}\n{code}");
        }

        session.info.title = title;
        session.info.about = about;
        if let Some(state) = &session.outputs.state {
            state.set_description(&session.info);
        }
        let line = RunEvent::Log {
            level: LogLevel::Info,
            node: None,
            target: "watch".to_owned(),
            text: text.clone(),
        };
        session.outputs.control(line);
        text
    }
}
