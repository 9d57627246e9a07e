//! Transactions for which the mempool has no place at the moment. They count as seen, and so aren't
//! fetched again, until the reason may have changed.

use super::Relayer;
use crate::chain::{Account, AccountId, Hash256, Mempool, PoolError, TxId};
use crate::proto::context::Context;
use crate::proto::limits::REJECTIONS;
use crate::proto::peers::Peers;
use crate::proto::{ConnectionId, SubmitError};

pub(super) struct Rejection {
    id: Hash256,
    from: Option<ConnectionId>,
    needs: Need,
}

enum Need {
    /// The transaction needs room in the mempool, which any block may make.
    Room,
    /// The transaction needs its payer's balance or nonce to change from the given state.
    OtherAccount(AccountId, Account),
}

impl Relayer {
    pub(super) fn note_rejection(
        &mut self,
        mempool: &Mempool,
        id: TxId,
        payer: AccountId,
        error: &SubmitError,
        from: Option<ConnectionId>,
    ) {
        let needs = match error {
            SubmitError::Mempool(PoolError::Full) => Need::Room,
            SubmitError::Mempool(PoolError::Unaffordable | PoolError::TooFarAhead { .. }) => {
                Need::OtherAccount(payer, mempool.account(&payer))
            }
            _ => return,
        };

        self.rejections.push_back(Rejection { id: Hash256(id.0), from, needs });
        if self.rejections.len() > REJECTIONS
            && let Some(oldest) = self.rejections.pop_front()
        {
            self.gossip.inventory.forget(&oldest.id);
        }
    }

    /// Lets rejected transactions be fetched again if a change of the main chain may have made them
    /// acceptable, and schedules polls of their senders.
    pub(crate) fn reconsider(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &mut Mempool,
    ) {
        // The inventory rotates here too, because without new transactions nothing else would
        // remove old entries.
        self.gossip.inventory.rotate(cx.now);
        for id in mempool.take_evicted() {
            self.gossip.inventory.forget(&Hash256(id.0));
        }

        for rejection in std::mem::take(&mut self.rejections) {
            let still_holds = match &rejection.needs {
                Need::Room => false,
                Need::OtherAccount(payer, account) => mempool.account(payer) == *account,
            };
            if !still_holds {
                self.gossip.inventory.forget(&rejection.id);
                if let Some(peer) = rejection.from.and_then(|connection| peers.get_mut(&connection))
                {
                    peer.relay.note_missed();
                }
            } else if self.gossip.inventory.holders(&rejection.id).is_some() {
                self.rejections.push_back(rejection);
            }
        }
        self.poll_after_block(cx, peers);
    }
}
