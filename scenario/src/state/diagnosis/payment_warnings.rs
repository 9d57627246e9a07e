//! Finds the mistakes that the wallet and the dashboard warn of before they pay.

use crate::limits::DEFAULT_FEE;
use crate::state::limits::{EXCESSIVE_FEE_FACTOR, FAR_BEHIND};
use crate::values::format::coins;

/// Returns a warning for a payer if the node's `height` is far behind the `target` of its sync.
pub fn lag_warning(height: u64, target: u64) -> Option<String> {
    (target.saturating_sub(height) >= FAR_BEHIND).then(|| {
        format!("the node is at block {height} of {target}, so its balances and nonces are old")
    })
}

/// Returns a warning if a fee is above the amount and far above the usual fee, as when the user has
/// swapped the two. The usual fee is the median of `waiting`, the fees of other pending payments.
pub fn fee_warning(amount: u64, fee: u64, mut waiting: Vec<u64>) -> Option<String> {
    waiting.sort_unstable();
    let usual = waiting
        .get(waiting.len().saturating_sub(1) / 2)
        .map_or(DEFAULT_FEE, |median| DEFAULT_FEE.max(*median));
    (fee > amount && fee > usual.saturating_mul(EXCESSIVE_FEE_FACTOR)).then(|| {
        format!(
            "the fee of {} is above the amount, and far above the usual {}",
            coins(fee),
            coins(usual)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fee_is_a_mistake_only_above_both_the_amount_and_the_market() {
        assert_eq!(
            fee_warning(1, 9_000, vec![]).unwrap(),
            "the fee of 90.00 is above the amount, and far above the usual 0.01"
        );
        assert_eq!(fee_warning(9_000, 9_000, vec![]), None);
        assert_eq!(fee_warning(1, 10, vec![0]), None);
        assert_eq!(fee_warning(1, 500, vec![60, 1, 50]), None);
        assert!(fee_warning(1, 500, vec![9_000, 1]).is_some(), "one other mistake is no market");
    }

    #[test]
    fn node_that_follows_the_chain_is_not_far_behind() {
        assert_eq!([lag_warning(800, 802), lag_warning(802, 0)], [None, None]);
        assert!(lag_warning(120, 802).is_some());
    }
}
