//! The error of a subcommand, and its exit code.

use rumormill_node::store::StoreError;
use rumormill_scenario::PresetError;
use std::process::ExitCode;

#[doc(hidden)]
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// An invalid argument, configuration or file: exit code 2.
    #[error("{0}")]
    Usage(String),
    /// A failure at run time, caused by the state of the machine rather than the arguments: exit
    /// code 1.
    #[error("{0}")]
    Runtime(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<PresetError> for CliError {
    fn from(error: PresetError) -> Self {
        if error.blames_changes() {
            return Self::Usage(error.to_string());
        }
        Self::Usage(format!("PRESET: {error}"))
    }
}

impl CliError {
    pub(crate) fn exit_code(&self) -> ExitCode {
        match self {
            Self::Usage(_) => ExitCode::from(2),
            Self::Runtime(_) | Self::Store(_) => ExitCode::from(1),
        }
    }

    pub(crate) fn rpc_files(error: std::io::Error) -> Self {
        Self::Runtime(format!("cannot write the address and token of the RPC server: {error}"))
    }

    pub(crate) fn thread(error: std::io::Error) -> Self {
        Self::Runtime(format!("cannot start a thread: {error}"))
    }
}
