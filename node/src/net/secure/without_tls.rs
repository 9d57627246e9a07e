//! Stands in for `tls` when the crate is compiled without it: no [`Identity`] can be created.

use super::{ByteStream, SecureError, Secured};
use crate::chain::KeyPair;
use crate::proto::Direction;
use bytes::BytesMut;

pub enum Identity {}

impl Identity {
    pub fn new(_keys: &KeyPair) -> Result<Self, SecureError> {
        Err(SecureError::WithoutTls)
    }
}

pub enum Session {}

impl Session {
    pub const HEADER: usize = 0;

    pub(crate) fn record_len(_sealed: &[u8]) -> Result<Option<usize>, SecureError> {
        Err(SecureError::WithoutTls)
    }

    pub fn seal(&mut self, _plain: &[u8], _out: &mut BytesMut) -> Result<(), SecureError> {
        match *self {}
    }

    pub fn open(&mut self, _record: &[u8], _plain: &mut BytesMut) -> Result<(), SecureError> {
        match *self {}
    }
}

pub(super) async fn handshake(
    _: &mut impl ByteStream,
    identity: &Identity,
    _: Direction,
) -> Result<Secured, SecureError> {
    match *identity {}
}
