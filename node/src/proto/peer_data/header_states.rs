//! The states that a peer's headers put it in. They are independent of each other.

/// Where a peer's answers to requests for headers stand. An answer is *full* if it has as many
/// headers as fit into a message, so that more follow.
///
/// | Event | Next state |
/// |---|---|
/// | a full answer with a new header | `Advancing` |
/// | a full answer without one, which ends with the peer's best known block | `Repeating` |
/// | another full answer without one | `Repeating` stays, otherwise `Idle` |
/// | any other answer that reaches the ledger | `Idle` |
/// | no answer in time, or a header of a rival branch | `Repeating` stays, otherwise `Idle` |
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum HeaderFlow {
    #[default]
    Idle,
    /// The peer is in the middle of sending a long chain.
    Advancing,
    /// The peer keeps sending the same headers, because a locator that starts at the tip is too
    /// sparse to come near the peer's fork point. The next locator starts at the peer's best known
    /// block.
    Repeating,
}

impl HeaderFlow {
    /// Records that no new headers are on their way from the peer.
    pub(crate) fn stall(&mut self) {
        if *self == Self::Advancing {
            *self = Self::Idle;
        }
    }
}

/// How well a peer's claims about its chain have held up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Credibility {
    #[default]
    Untested,
    /// The peer claimed more work than it then proved.
    Overclaimed,
    /// The peer has sent a header that was new to this node. Producing one takes work, so the peer
    /// stays credible whatever it has claimed before or since.
    Proved,
}

impl Credibility {
    pub(crate) fn note_overclaim(&mut self) {
        if *self == Self::Untested {
            *self = Self::Overclaimed;
        }
    }
}

/// Whether a peer's chain has this node's final block.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Side {
    /// The peer's chain contains this node's final block, as far as is known.
    #[default]
    Same,
    Rival,
    /// The peer was on a branch without this node's final block, and a pending request for headers
    /// checks whether it still is.
    Probed,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repetition_is_remembered_across_a_stall() {
        let mut flows = [HeaderFlow::Idle, HeaderFlow::Advancing, HeaderFlow::Repeating];
        for flow in &mut flows {
            flow.stall();
        }
        assert_eq!(flows, [HeaderFlow::Idle, HeaderFlow::Idle, HeaderFlow::Repeating]);
    }

    #[test]
    fn boast_does_not_undo_a_proof() {
        let mut peers = [Credibility::Untested, Credibility::Overclaimed, Credibility::Proved];
        for peer in &mut peers {
            peer.note_overclaim();
        }
        assert_eq!(
            peers,
            [Credibility::Overclaimed, Credibility::Overclaimed, Credibility::Proved]
        );
    }
}
