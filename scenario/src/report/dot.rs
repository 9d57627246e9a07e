//! The block tree in the DOT language of Graphviz.

use super::{RunReport, format_build};
use crate::measure::{BranchKind, TreeRow};
use crate::values::NameTable;
use std::fmt::Write;

/// Returns the block tree of each run as a Graphviz graph, in which every block points to its
/// parent. Reports have the whole tree with [`Plan::keeps_tree`](crate::preset::Plan).
pub fn to_dot(runs: &[RunReport]) -> String {
    let mut graphs = String::new();
    for run in runs {
        let title = run
            .seed
            .map_or_else(|| run.title.clone(), |seed| format!("{}, seed {seed}", run.title));
        let build =
            run.version.as_ref().map(|version| format_build(version, run.commit.as_deref()));
        let hash = run.preset_hash.as_ref().map(|hash| format!("preset_hash {hash}"));
        let origin = build.into_iter().chain(hash).collect::<Vec<_>>().join(", ");
        // Writing to a string cannot fail.
        let _ = writeln!(
            graphs,
            "digraph {} {{\n  // {origin}\n  rankdir=RL;\n  node [shape=box];",
            quote(&title)
        );

        let names = NameTable::new(run.names.as_deref().unwrap_or_default());
        for row in run.tree.iter().flatten() {
            let TreeRow::Block { height, id, parent, miner, at_ms, place } = row else { continue };
            let style = match place {
                BranchKind::Main => "",
                BranchKind::Open => ", color=orange",
                BranchKind::Lost => ", style=dashed",
            };
            let block = format!("{height} {id}");
            let parent = format!("{} {parent}", height.saturating_sub(1));
            let label = format!("{block}\n{}, {} s", names.of(*miner), *at_ms as f64 / 1e3);
            let _ = writeln!(graphs, "  {} [label={}{style}];", quote(&block), quote(&label));
            let _ = writeln!(graphs, "  {} -> {};", quote(&block), quote(&parent));
        }
        graphs.push_str("}\n");
    }
    graphs
}

/// Returns `text` as a quoted and escaped DOT string.
fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}
