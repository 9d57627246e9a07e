//! Collects the pieces of published messages until none is missing.
//!
//! Any peer can start messages and never finish them, and honest peers pass such pieces on, so
//! nobody is blamed for them. When their memory runs out, the message that has waited longest for
//! another piece is given up, which spares those that are making progress.

use crate::chain::Hash256;
use crate::proto::context::Context;
use crate::proto::gossip::Inventory;
use crate::proto::limits::{UNFINISHED_BYTES, UNFINISHED_TIME};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::{Piece, piece_id, piece_index};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An upper bound on the memory that a piece takes besides its data, in bytes.
const OVERHEAD: usize = 1_024;

/// A message of which some pieces have arrived.
pub(super) struct Assembly {
    /// Each piece in its place, with the connection on which it came.
    pieces: Vec<Option<(Arc<Piece>, ConnectionId)>>,
    pub(super) started: Time,
    last_piece: Time,
    /// The peers that the first piece was relayed to. They are reported once the message has an id.
    pub(super) receivers: BTreeSet<ConnectionId>,
    /// The peers that have sent the first piece again, which are reported likewise.
    pub(super) duplicates: BTreeSet<ConnectionId>,
}

impl Assembly {
    /// Returns the pieces that have arrived, and the connection of each.
    pub(super) fn pieces(&self) -> impl Iterator<Item = &(Arc<Piece>, ConnectionId)> {
        self.pieces.iter().flatten()
    }
}

#[derive(Default)]
pub(super) struct Unfinished {
    /// The unfinished messages, by the id of their first piece.
    assemblies: BTreeMap<Hash256, Assembly>,
    /// The keys of `assemblies`, in the order in which they last got a piece.
    by_progress: BTreeSet<(Time, Hash256)>,
    bytes: usize,
    /// Whether [`Timer::ExpirePieces`] is set.
    has_timer: bool,
}

impl Unfinished {
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn piece(&self, id: &Hash256) -> Option<&Arc<Piece>> {
        let assembly = self.assemblies.get(&piece_id(*id, 0))?;
        let (piece, _) = assembly.pieces.get(piece_index(id))?.as_ref()?;
        Some(piece)
    }

    pub(super) fn get_mut(&mut self, first_piece: &Hash256) -> Option<&mut Assembly> {
        self.assemblies.get_mut(first_piece)
    }

    /// Adds a proven piece, and returns whether its message is now complete.
    pub(super) fn add(
        &mut self,
        cx: &mut Context,
        inventory: &mut Inventory,
        piece: &Arc<Piece>,
        from: ConnectionId,
    ) -> bool {
        while self.bytes + memory(piece) > UNFINISHED_BYTES {
            self.give_up_stalest(inventory);
        }

        let key = piece_id(piece.root, 0);
        let assembly = self.assemblies.entry(key).or_insert_with(|| Assembly {
            pieces: vec![None; piece.count()],
            started: cx.now,
            last_piece: cx.now,
            receivers: BTreeSet::new(),
            duplicates: BTreeSet::new(),
        });
        if let Some(place @ None) = assembly.pieces.get_mut(usize::from(piece.index)) {
            *place = Some((Arc::clone(piece), from));
            self.bytes += memory(piece);
        }

        self.by_progress.remove(&(assembly.last_piece, key));
        self.by_progress.insert((cx.now, key));
        assembly.last_piece = cx.now;

        let is_complete = assembly.pieces.iter().all(Option::is_some);
        self.set_timer(cx);
        is_complete
    }

    pub(super) fn remove(&mut self, first_piece: &Hash256) -> Option<Assembly> {
        let assembly = self.assemblies.remove(first_piece)?;
        self.by_progress.remove(&(assembly.last_piece, *first_piece));
        self.bytes -= assembly.pieces().map(|(piece, _)| memory(piece)).sum::<usize>();
        Some(assembly)
    }

    pub(super) fn on_timer(&mut self, cx: &mut Context, inventory: &mut Inventory) {
        while self.next_expiry().is_some_and(|expiry| expiry <= cx.now) {
            self.give_up_stalest(inventory);
        }
        self.has_timer = false;
        self.set_timer(cx);
    }

    fn next_expiry(&self) -> Option<Time> {
        let (last_piece, _) = self.by_progress.first()?;
        Some(*last_piece + UNFINISHED_TIME)
    }

    fn set_timer(&mut self, cx: &mut Context) {
        if !self.has_timer
            && let Some(expiry) = self.next_expiry()
        {
            self.has_timer = true;
            cx.timers.set(expiry, Timer::ExpirePieces);
        }
    }

    /// Drops the message that has waited longest. Its pieces count as new if they come again.
    fn give_up_stalest(&mut self, inventory: &mut Inventory) {
        let Some(&(_, key)) = self.by_progress.first() else { return };
        let Some(assembly) = self.remove(&key) else { return };
        for (piece, _) in assembly.pieces() {
            inventory.forget(&piece.id());
        }
    }
}

fn memory(piece: &Piece) -> usize {
    piece.data.len() + OVERHEAD
}
