pub(crate) mod commands;
pub(crate) mod hosts;
mod undeclared_host;
