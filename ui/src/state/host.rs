//! What the program behind the dashboard can do, whatever it runs.

use rumormill_scenario::state::model::HostCommand;

/// The program declares it before the first key. What one of its runs supports is in the snapshot.
#[derive(Clone, Copy)]
pub(crate) struct Host {
    /// Whether it can receive a command. The user isn't offered the others.
    pub takes: fn(&HostCommand) -> bool,
    /// Whether it tells the dashboard as time passes.
    pub keeps_time: bool,
}

impl Default for Host {
    fn default() -> Self {
        Self { takes: |_| true, keeps_time: true }
    }
}

impl Host {
    pub(crate) fn takes(&self, command: &HostCommand) -> bool {
        (self.takes)(command)
    }
}
