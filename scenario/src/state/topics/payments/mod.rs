//! Payments: how many there are, and the status history of each recent one.

mod counts;
mod recent;

pub(crate) use counts::{NodePayments, PaymentCount};
pub(crate) use recent::{RecentPayments, is_income};
