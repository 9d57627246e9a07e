//! The text behind a branch: who follows it, and how long it is.

use super::card::{self, IS_HERE, payment_count};
use super::grid::Grid;
use super::viewport::Viewport;
use super::{ancestors, focus, in_common};
use crate::canvas::layout;
use crate::stage::panels::phrase::Phrase;
use crate::state::{Condition, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{MentionTarget, Stage};
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, total_blocks, total_work};
use rumormill_scenario::values::format;

/// The words after the length of the winning branch, which could otherwise be taken for that of the
/// whole main chain.
const SINCE_FORK: &str = "since the fork";

struct Branch<'a> {
    /// The index of the branch's tip in the list of blocks.
    position: usize,
    tip: &'a ChainBlock,
    /// The branch's blocks after the fork, the highest first. There are none if its tip is the last
    /// common block.
    blocks: Vec<&'a ChainBlock>,
}

impl<'a> Branch<'a> {
    fn new(chain: &'a [ChainBlock], position: usize, fork: Option<u64>) -> Self {
        let all = ancestors(chain, position).map(|position| &chain[position]);
        let tip = &chain[position];
        let blocks = all.take_while(|block| match tip.place {
            BlockPlace::Stale => block.place == BlockPlace::Stale,
            _ => fork.is_some_and(|fork| block.height > fork),
        });
        Self { position, tip, blocks: blocks.collect() }
    }

    fn is_stale(&self) -> bool {
        self.tip.place == BlockPlace::Stale
    }

    fn is_followed_by(&self, node: u32) -> bool {
        self.blocks.iter().chain([&self.tip]).any(|block| block.tip_of.contains(&node))
    }

    /// Returns how many nodes are on this branch. If the network's legend has a count for the
    /// branch, that count is used, which leaves out nodes that are about to switch branches.
    fn followers(&self, ctx: &RenderContext<'_>, number: u8) -> u64 {
        let counts = ctx.ui.snapshot.assessment.counts();
        match counts.iter().find(|(condition, _)| *condition == Condition::Branch(number)) {
            Some((_, count)) => *count,
            None => self.blocks.iter().map(|block| block.tip_of.len() as u64).sum(),
        }
    }

    /// Returns the first line of the caption, which says what kind of branch this is, and its
    /// style.
    fn name(&self, ctx: &RenderContext<'_>) -> (String, Style) {
        let theme = ctx.theme;
        let has_secret_rival = ctx
            .snapshot
            .chain
            .iter()
            .any(|block| block.is_secret && block.place != BlockPlace::Stale);

        let (name, style) = match self.tip.place {
            BlockPlace::Stale if self.tip.is_secret => ("given up", theme.label),
            BlockPlace::Stale if self.blocks.len() > 1 => ("dropped", theme.warn),
            BlockPlace::Stale => (ctx.ui.stale_or_invalid(self.tip), theme.warn),
            _ if self.tip.is_secret => ("secret", theme.bad),
            _ if has_secret_rival => ("public", theme.accent),
            BlockPlace::Shared => ("main chain", theme.text),
            BlockPlace::Branch(number) => {
                let (letter, style) = theme.branch(number);
                let nodes = format::plural(self.followers(ctx, number), "node", "nodes");
                return (format!("{letter}: {nodes}"), style);
            }
        };
        (name.to_owned(), style)
    }

    /// Returns the lines of a branch's caption, the most important first, because a low card has no
    /// room for all.
    fn lines(&self, ctx: &RenderContext<'_>, stage: &Stage, area: Rect) -> Vec<Phrase> {
        let (name, style) = self.name(ctx);
        let style = style.not_bold();
        let mut lines = vec![Phrase::new(&name, style.bold())];

        let length = focus::length(total_blocks(self.blocks.iter().copied()));
        if !self.blocks.is_empty() {
            lines.push(Phrase::default().value(&length, style));
        }
        let after_length = lines.len();

        if !stage.streams.is_empty()
            && let Some(work @ 1..) = total_work(self.blocks.iter().copied())
        {
            lines.push(Phrase::new(&format!("work {}", format::count(work)), style));
        }
        if let Some(lead) = self.lead(ctx)
            && lead != length
            && focus::names_value(ctx, &lead)
        {
            lines.push(Phrase::default().value(&lead, style).text(" ahead", style));
        }
        if let Some(confirmations) = self.confirmations(ctx) {
            lines.push(Phrase::default().value(&confirmations, style));
        }
        lines.extend(self.follower_lines(ctx, style, area.width));
        lines.extend(self.payment_lines(ctx, stage, style, area.width));

        let has_won = self.tip.place == BlockPlace::Shared && !self.tip.is_secret;
        let has_room = lines.len() < area.height.into() && SINCE_FORK.len() <= area.width.into();
        if has_won && has_room && !self.blocks.is_empty() {
            lines.insert(after_length, Phrase::new(SINCE_FORK, style));
        }
        lines
    }

    /// Returns a caption line for each node on this branch that the slide's note mentions.
    fn follower_lines(&self, ctx: &RenderContext<'_>, style: Style, columns: u16) -> Vec<Phrase> {
        let mut lines = Vec::new();
        for node in focus::nodes(ctx).into_iter().filter(|node| self.is_followed_by(node.index)) {
            let name =
                Phrase::default().subject(&node.name, Some(MentionTarget::Node(node.index)), style);
            let has_room = usize::from(name.width()) + IS_HERE.len() <= columns.into();
            lines.push(name.text(if has_room { IS_HERE } else { "" }, style));
        }
        lines
    }

    /// Returns the caption lines that count the payments at stake on this branch.
    fn payment_lines(
        &self,
        ctx: &RenderContext<'_>,
        stage: &Stage,
        style: Style,
        columns: u16,
    ) -> Vec<Phrase> {
        // Some branches get no count: a single block has its payments on its card, and those of a
        // main chain go on without end.
        let payments: u64 = self.blocks.iter().map(|block| u64::from(block.transactions)).sum();
        let is_complete = self.blocks.iter().all(|block| block.earlier.is_none());
        let is_at_stake = self.tip.place != BlockPlace::Shared && stage.streams.is_empty();
        if self.blocks.len() < 2 || payments < 2 || !is_complete || !is_at_stake {
            return Vec::new();
        }

        let mut lines = vec![Phrase::new(&payment_count(ctx, payments, columns), style)];
        if let count @ 1.. = self.payments_in_both(&ctx.snapshot.chain) {
            let text = format!("{} in both rows", format::count(count));
            lines.push(Phrase::new(&text, ctx.theme.label));
        }
        lines
    }

    /// Returns how many payments of a dropped branch the winning branch had at the same heights, so
    /// that they needn't be mined again.
    fn payments_in_both(&self, chain: &[ChainBlock]) -> u64 {
        let beside = chain.partition_point(|block| block.height <= self.tip.height);
        in_common(chain, self.position)[..beside].iter().sum()
    }

    /// Returns how many blocks a withheld branch is ahead of the public ones, as text, or `None`
    /// for any other branch.
    fn lead(&self, ctx: &RenderContext<'_>) -> Option<String> {
        if self.is_stale() || !self.tip.is_secret {
            return None;
        }
        let public = ctx
            .snapshot
            .chain
            .iter()
            .rfind(|block| !block.is_secret)
            .map_or(0, |block| block.height);
        Some(focus::length(self.tip.height.checked_sub(public)?))
    }

    /// Returns the number of confirmations of a payment on this branch, as text, if the slide's
    /// note mentions it.
    fn confirmations(&self, ctx: &RenderContext<'_>) -> Option<String> {
        let transfers = self.blocks.iter().flat_map(|block| card::story_payments(ctx, block));
        for transfer in transfers {
            let Some(payment) =
                ctx.snapshot.payments.iter().find(|payment| payment.transfer == *transfer)
            else {
                continue;
            };
            let text = format::plural(
                ctx.snapshot.confirmations(payment),
                "confirmation",
                "confirmations",
            );
            if self.is_followed_by(payment.node) && focus::names_value(ctx, &text) {
                return Some(text);
            }
        }
        None
    }
}

/// Draws the caption of the branch in a lane, to the right of its last card, which may be that of a
/// `pending` payment.
pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    stage: &Stage,
    viewport: &Viewport,
    grid: &Grid<'_>,
    lane: usize,
    pending: Option<Rect>,
) {
    let blocks = &ctx.snapshot.chain;
    let Some(&last_card) =
        viewport.shown.iter().rfind(|position| viewport.lanes[**position] == lane)
    else {
        return;
    };
    let Some(card) = grid.card(blocks[last_card].height, lane) else { return };
    let card = pending.filter(|pending| pending.y == card.y).unwrap_or(card);
    let mut area =
        Rect { x: card.right() + 1, width: grid.area.width, ..card }.intersection(grid.area);

    // The branch's tip may lie beyond its last card, on a narrow screen.
    let mut later = (last_card..blocks.len()).filter(|other| viewport.lanes[*other] == lane);
    let tip = later
        .rfind(|other| ancestors(blocks, *other).any(|block| block == last_card))
        .unwrap_or(last_card);
    if tip != last_card {
        let style = ctx.theme.label;
        let more = grid.spacing.more(blocks[tip].height - blocks[last_card].height);
        ctx.line(layout::row(area, 1)).skip(1).put(&more, style);
        area = layout::left(area, grid.spacing.gap - 1).1;
    }

    let lines = Branch::new(blocks, tip, viewport.fork).lines(ctx, stage, area);
    let has_margin = lines.iter().all(|line| line.width() < area.width);
    let area = layout::left(area, has_margin.into()).1;
    let first_row = usize::from(lines.len() < area.height.into());
    for (row, line) in lines.iter().enumerate() {
        line.draw(ctx, layout::row(area, first_row + row));
    }
}
