//! Reads and writes the table with the data of custom protocols.

use super::DatabaseFailure;
use crate::chain::ProtocolData;
use crate::store::ProtocolChanges;
use crate::store::layout::{PROTOCOLS, decode_protocol_value, with_checksum};
use redb::{ReadTransaction, ReadableTable, TableError, WriteTransaction};

pub(super) fn read(read: &ReadTransaction) -> Result<ProtocolData, DatabaseFailure> {
    let mut data = ProtocolData::new();
    let table = match read.open_table(PROTOCOLS) {
        Err(TableError::TableDoesNotExist(_)) => return Ok(data),
        table => table?,
    };
    for entry in table.iter()? {
        let (key, value) = entry?;
        let (protocol, key) = key.value();
        data.insert(
            (protocol.to_owned(), key.to_owned()),
            decode_protocol_value(protocol, value.value())?,
        );
    }
    Ok(data)
}

pub(super) fn write(
    write: &WriteTransaction,
    changes: &ProtocolChanges,
) -> Result<(), DatabaseFailure> {
    if changes.is_empty() {
        return Ok(());
    }
    let mut table = write.open_table(PROTOCOLS)?;
    for ((protocol, key), value) in changes {
        let key = (protocol.as_str(), key.as_str());
        match value {
            Some(value) => table.insert(key, with_checksum(value).as_slice())?,
            None => table.remove(key)?,
        };
    }
    Ok(())
}
