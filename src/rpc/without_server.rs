//! Stands in for `server` when the program is compiled without it.

use super::{Endpoint, RpcContext, RpcDirectory};
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use tokio::net::TcpListener;

pub enum RpcServer {}

impl RpcServer {
    pub fn start(
        _: TcpListener,
        _: Option<SocketAddr>,
        _: RpcDirectory,
        _: RpcContext,
    ) -> io::Result<Self> {
        Err(io::Error::other("this program was built without it: enable the cargo feature `rpc`"))
    }

    pub fn describe(&self) -> String {
        match *self {}
    }

    pub(crate) fn set_wanted_port(&self, _: u16, _: bool) {
        match *self {}
    }

    pub(crate) fn listing(&self) -> Box<dyn Fn() -> Option<PathBuf> + Send> {
        match *self {}
    }

    pub(crate) fn withdraw(&self) {
        match *self {}
    }

    pub(crate) fn close(&self) {
        match *self {}
    }

    pub fn stop(self) {
        match self {}
    }
}

pub(crate) async fn request_move(_: &Endpoint) -> bool {
    false
}

pub(crate) async fn is_server(_: SocketAddr) -> bool {
    false
}
