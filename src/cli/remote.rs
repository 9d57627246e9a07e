//! What the commands for a running node share: its address and token, and the runtime for a
//! request.

use crate::error::CliError;
use crate::local::{read_line, token_variable};
use crate::rpc::client::{CallError, Client, ClientError};
use crate::session::start_runtime;
use std::path::PathBuf;

#[derive(Clone, Debug, clap::Args)]
pub(super) struct RemoteArguments {
    /// Node to use: a local port, HOST:PORT, a data directory or a name [default: the only one
    /// that's running]
    #[arg(long, value_name = "NODE")]
    pub node: Option<String>,
    #[command(flatten)]
    pub token: TokenArguments,
}

#[derive(Clone, Debug, clap::Args)]
pub(super) struct TokenArguments {
    /// File containing the token, for a node on another machine or one run by another user
    /// [default: RUMORMILL_RPC_TOKEN]
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
}

impl TokenArguments {
    pub(super) fn read(&self) -> Result<Option<String>, CliError> {
        let Some(path) = &self.token_file else { return Ok(token_variable()) };
        let token = read_line(path);
        token
            .map(Some)
            .map_err(|error| CliError::Usage(format!("--token-file {}: {error}", path.display())))
    }
}

impl From<ClientError> for CliError {
    fn from(error: ClientError) -> Self {
        let text = error.explain();
        match error {
            ClientError::SeveralNodes(_)
            | ClientError::NotANode { .. }
            | ClientError::NotAMember { .. } => Self::Usage(text),
            _ => Self::Runtime(text),
        }
    }
}

impl From<CallError> for CliError {
    fn from(error: CallError) -> Self {
        ClientError::from(error).into()
    }
}

/// Connects to a node and runs `work`.
pub(super) fn with_client<T>(
    node: Option<&str>,
    token: &TokenArguments,
    work: impl AsyncFnOnce(Client) -> Result<T, CliError>,
) -> Result<T, CliError> {
    let token = token.read()?;
    let runtime = start_runtime(1)?;
    runtime.block_on(async { work(Client::connect(node, token).await?).await })
}
