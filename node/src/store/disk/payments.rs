//! Reads and writes the table of payments.

use super::DatabaseFailure;
use crate::chain::{Payment, PaymentChanges, StoredPayments};
use crate::store::layout::{MEMPOOL, PAYMENTS, decode_record, encode_record};
use redb::{ReadTransaction, ReadableTable, TableError, WriteTransaction};

pub(super) fn read(read: &ReadTransaction) -> Result<StoredPayments, DatabaseFailure> {
    let mut stored = StoredPayments::default();
    let table = match read.open_table(PAYMENTS) {
        Err(TableError::TableDoesNotExist(_)) => return Ok(stored),
        table => table?,
    };
    for entry in table.iter()? {
        let (key, value) = entry?;
        if key.value() == MEMPOOL {
            stored.mempool = decode_record(value.value())?;
        } else {
            let payment: Payment = decode_record(value.value())?;
            stored.payments.insert(payment.transaction.id(), payment);
        }
    }
    Ok(stored)
}

pub(super) fn write(
    write: &WriteTransaction,
    changes: &PaymentChanges,
) -> Result<(), DatabaseFailure> {
    if changes.is_empty() {
        return Ok(());
    }
    let mut table = write.open_table(PAYMENTS)?;
    for (id, payment) in &changes.payments {
        match payment {
            Some(payment) => table.insert(id.0.as_slice(), encode_record(payment)?.as_slice())?,
            None => table.remove(id.0.as_slice())?,
        };
    }
    if let Some(mempool) = &changes.mempool {
        table.insert(MEMPOOL, encode_record(mempool)?.as_slice())?;
    }
    Ok(())
}
