//! The table of heights, peers, reputation and traffic that a run without a dashboard ends with.

use super::align;
use rumormill_node::util::sanitize;
use rumormill_scenario::measure::NodeRow;
use rumormill_scenario::values::format::{bytes, exact};

const TITLES: [&str; 7] = ["node", "height", "peers", "reputation", "received", "sent", ""];
/// The most lines of a table, including its titles. With more, the summary below it wouldn't fit on
/// the same screen.
const MAX_LINES: usize = 10;
const UNKNOWN: &str = "-";

/// Formats the table of nodes, in their order. For a large network, it lists those that stand out,
/// and sums up the others in the last row.
pub(crate) fn text(nodes: &[NodeRow]) -> String {
    let room = if nodes.len() < MAX_LINES { nodes.len() } else { MAX_LINES - 2 };
    let listed = most_notable(nodes, room);

    let mut rows = vec![TITLES.map(str::to_owned).to_vec()];
    let mut others = Vec::new();
    for (position, node) in nodes.iter().enumerate() {
        if listed.contains(&position) {
            rows.push(cells(sanitize(&node.name), &[node], sanitize(&node.remark)));
        } else {
            others.push(node);
        }
    }
    if !others.is_empty() {
        rows.push(cells(
            format!("{} more", exact(others.len() as u64)),
            &others,
            remark_on_several(&others),
        ));
    }

    align(&rows, |column| !matches!(TITLES[column], "node" | ""))
}

/// Why a node deserves its own row in the summary table, from the most to the least notable.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Interest {
    /// An honest node that is more than a block away from the others. A single block may just be on
    /// its way.
    OutOfStep,
    Remarked,
    Distrusted,
    Adversary,
    Ordinary,
}

/// Returns the indices of the `count` nodes that stand out most.
fn most_notable(nodes: &[NodeRow], count: usize) -> Vec<usize> {
    let mut heights: Vec<u64> = nodes.iter().filter_map(|node| node.height).collect();
    heights.sort();
    let usual_height = heights.get(heights.len() / 2).copied().unwrap_or(0);

    let mut positions: Vec<usize> = (0..nodes.len()).collect();
    positions.sort_by_cached_key(|position| interest(&nodes[*position], usual_height));
    positions.truncate(count);
    positions
}

fn interest(node: &NodeRow, usual_height: u64) -> Interest {
    let is_distrusted = node.reputation.is_some_and(|reputation| reputation < 0.0);
    if node.is_adversary {
        return if is_distrusted { Interest::Distrusted } else { Interest::Adversary };
    }

    if node.height.is_some_and(|height| height.abs_diff(usual_height) > 1) {
        Interest::OutOfStep
    } else if !node.remark.is_empty() {
        Interest::Remarked
    } else if is_distrusted {
        Interest::Distrusted
    } else {
        Interest::Ordinary
    }
}

/// Returns the cells of the row for one node, or for several with the ranges of their figures and
/// their mean traffic.
fn cells(name: String, nodes: &[&NodeRow], remark: String) -> Vec<String> {
    let heights = nodes.iter().filter_map(|node| node.height).collect();
    let peers = nodes.iter().filter_map(|node| node.peers).collect();
    let reputations =
        nodes.iter().filter_map(|node| Some(node.reputation?.round() as i64)).collect();
    let received = nodes.iter().filter_map(|node| node.bytes_received).collect();
    let sent = nodes.iter().filter_map(|node| node.bytes_sent).collect();

    vec![
        name,
        range(heights, exact),
        range(peers, exact),
        range(reputations, |points| format!("{points:+}")),
        mean_bytes(received),
        mean_bytes(sent),
        remark,
    ]
}

/// Formats the range of some values: `6 to 8`, or just `8` if they are all equal.
fn range<T: Copy + Ord>(values: Vec<T>, format: fn(T) -> String) -> String {
    match (values.iter().min(), values.iter().max()) {
        (Some(min), Some(max)) if min < max => format!("{} to {}", format(*min), format(*max)),
        (Some(value), _) => format(*value),
        (None, _) => UNKNOWN.to_owned(),
    }
}

fn mean_bytes(values: Vec<u64>) -> String {
    let sum = values.iter().copied().fold(0, u64::saturating_add);
    sum.checked_div(values.len() as u64).map_or_else(|| UNKNOWN.to_owned(), bytes)
}

/// Returns the remark of a row that sums up several nodes. It says that the traffic is an average,
/// and counts the nodes that share the first remark among them.
fn remark_on_several(nodes: &[&NodeRow]) -> String {
    let remarked = nodes.iter().filter(|node| !node.remark.is_empty());
    let Some(first) = remarked.clone().next() else { return "average traffic".to_owned() };

    let alike = remarked.filter(|node| node.remark == first.remark).count();
    format!("average traffic; {}: {}", sanitize(&first.remark), exact(alike as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(count: u64) -> Vec<NodeRow> {
        let node = |index: u64| NodeRow {
            name: format!("n{index}"),
            height: Some(20),
            peers: Some(2 + index % 2),
            reputation: Some(4.4),
            bytes_received: Some(1_000),
            bytes_sent: Some(2_000),
            ..NodeRow::default()
        };
        (0..count).map(node).collect()
    }

    fn names(table: &str) -> Vec<&str> {
        table.lines().skip(1).map(|line| line.split("  ").next().unwrap()).collect()
    }

    #[test]
    fn nodes_beyond_the_last_row_are_summed_up() {
        assert_eq!(names(&text(&nodes(9))).last(), Some(&"n8"));

        let table = text(&nodes(10));
        assert_eq!(table.lines().count(), MAX_LINES);
        assert_eq!(
            table.lines().last(),
            Some("2 more      20  2 to 3          +4    1.0 kB  2.0 kB  average traffic")
        );
    }

    #[test]
    fn adversaries_do_not_crowd_out_their_victims() {
        let mut nodes = nodes(100);
        for adversary in &mut nodes[..20] {
            adversary.is_adversary = true;
        }
        nodes[19].reputation = Some(-80.0);
        nodes[50].height = Some(18);
        nodes[60].height = Some(19);
        nodes[70].remark = "not running".to_owned();

        assert_eq!(
            names(&text(&nodes)),
            ["n0", "n1", "n2", "n3", "n4", "n19", "n50", "n70", "92 more"]
        );
    }

    #[test]
    fn unknown_figures_are_not_shown_as_zero() {
        let table = text(&[NodeRow { name: "n\x1b[0".to_owned(), ..NodeRow::default() }]);
        assert_eq!(table.matches(" -").count(), 5, "{table}");
        assert!(!table.contains('\x1b'));
    }
}
