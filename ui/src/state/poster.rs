//! The second way to draw the network: large and about its shape, for an audience rather than an
//! operator.

/// The settings for drawing the network for an audience, large and with little detail. The caller
/// puts them into the [`RenderContext`](super::RenderContext).
#[derive(Clone, Copy)]
pub(crate) struct Poster<'a> {
    /// The node that keeps its name when the others have no room for theirs.
    pub subject: Option<u32>,
    /// The sets of nodes that are drawn apart from each other, even while they are connected.
    pub sides: &'a [Vec<u32>],
}
