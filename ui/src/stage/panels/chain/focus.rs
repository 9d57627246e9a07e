//! What the note is about, in terms of the chain.

use super::card;
use crate::state::RenderContext;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{MentionTarget, StageFigure};
use rumormill_scenario::state::model::{
    AccountId, BlockPlace, ChainBlock, NodeSnapshot, ObservedReorg, Transfer,
};
use rumormill_scenario::values::format;

#[derive(Default)]
pub(super) struct Focus {
    /// The height of the last block before the fork that the slide's note is about, if any.
    pub fork: Option<u64>,
    /// The heights of the blocks that the slide's note is about, which get a card before all
    /// others.
    pub heights: Vec<u64>,
}

impl Focus {
    pub(super) fn of_note(ctx: &RenderContext<'_>) -> Self {
        let blocks = &ctx.snapshot.chain;
        let mut heights = Vec::new();
        for subject in ctx.spotlight.subjects() {
            if let MentionTarget::Block(height) = subject {
                heights.push(*height);
            }
        }

        if let Some(block) = blocks.iter().rfind(|block| has_named_payer(ctx, block)) {
            heights.push(block.height);
        }
        Self { fork: fork(ctx), heights }
    }
}

/// Returns the height of the fork that the slide's note is about. If the note mentions a reorg's
/// node and depth, this is that reorg's fork. If it counts stale blocks, this is the fork of the
/// last stale block.
fn fork(ctx: &RenderContext<'_>) -> Option<u64> {
    let blocks = &ctx.snapshot.chain;
    if let Some(reorg) = ctx.snapshot.reorgs.iter().find(|reorg| names_reorg(ctx, reorg)) {
        return Some(reorg.fork);
    }

    let counts_stale = [StageFigure::Number(Figure::Stale), StageFigure::Number(Figure::StaleRate)]
        .map(MentionTarget::Figure)
        .iter()
        .any(|it| ctx.spotlight.names(it));
    if !counts_stale {
        return None;
    }
    let last = blocks.iter().rposition(|block| block.place == BlockPlace::Stale)?;
    Some(blocks[last].height.saturating_sub(super::viewport::dropped_length(blocks, last)))
}

fn names_reorg(ctx: &RenderContext<'_>, reorg: &ObservedReorg) -> bool {
    let lowest = ctx.snapshot.chain.first().map_or(0, |block| block.height);
    reorg.fork + 1 >= lowest
        && names_value(ctx, &length(reorg.deepest))
        && reorg.nodes.iter().any(|node| ctx.spotlight.names(&MentionTarget::Node(*node)))
}

fn has_named_payer(ctx: &RenderContext<'_>, block: &ChainBlock) -> bool {
    card::story_payments(ctx, block).iter().any(|transfer| owner(ctx, &transfer.from).is_some())
}

/// Returns the latest payment that waits for a block, if the slide's note mentions its payer and
/// its receiver.
pub(super) fn pending<'a>(ctx: &RenderContext<'a>) -> Option<&'a Transfer> {
    let waiting = ctx.snapshot.payments.iter().filter(|payment| payment.status.is_waiting());
    waiting
        .filter(|payment| is_mentioned(ctx, &payment.transfer))
        .filter(|payment| !is_on_a_card(ctx, &payment.transfer))
        .max_by_key(|payment| payment.at)
        .map(|payment| &payment.transfer)
}

fn is_mentioned(ctx: &RenderContext<'_>, transfer: &Transfer) -> bool {
    owner(ctx, &transfer.from).is_some() && owner(ctx, &transfer.to).is_some()
}

fn is_on_a_card(ctx: &RenderContext<'_>, transfer: &Transfer) -> bool {
    ctx.snapshot.chain.iter().any(|block| card::story_payments(ctx, block).contains(&transfer))
}

/// Returns the node that owns an account, as a subject to highlight, if the slide's note mentions
/// it.
pub(super) fn owner(ctx: &RenderContext<'_>, account: &AccountId) -> Option<MentionTarget> {
    let node = nodes(ctx).into_iter().find(|node| node.id == account.to_string())?;
    Some(MentionTarget::Node(node.index))
}

/// Returns the nodes that the slide's note mentions.
pub(super) fn nodes<'a>(ctx: &RenderContext<'a>) -> Vec<&'a NodeSnapshot> {
    let mut nodes = Vec::new();
    for subject in ctx.spotlight.subjects() {
        if let MentionTarget::Node(index) = subject {
            nodes.extend(ctx.snapshot.node(*index));
        }
    }
    nodes
}

pub(super) fn names_value(ctx: &RenderContext<'_>, text: &str) -> bool {
    ctx.spotlight.names(&MentionTarget::Value(text.to_owned()))
}

/// Formats a number of blocks as a slide's note writes it, such as "3 blocks".
pub(super) fn length(blocks: u64) -> String {
    format::plural(blocks, "block", "blocks")
}
