//! Refuses a network file that is probably misread, or that leaves some links without a latency.
//! Such links would be the fastest of all, and carry every block.

use super::links::{Link, LinkSources};
use crate::preset::Preset;
use crate::preset::read::Draft;
use crate::topology::NetworkFile;
use crate::values::toml_errors::{Diagnostic, Span};

/// Reports the first reason not to run the preset's network file, if it has one.
pub(in crate::preset::read) fn check_network_file(draft: &Draft<'_>, preset: &Preset) {
    let Some(file) = preset.topology.file() else { return };
    let Some(table) = draft.document.get("topology") else { return };
    let Some(span) = table.get_ref().get("file").map(|path| path.span()) else { return };

    let mistake = match file.misreading() {
        Some(error) => Some(Diagnostic::new(span, error.to_string())),
        None => link_without_latency(preset).map(|link| missing_latency(preset, file, link, span)),
    };
    let Some(mistake) = mistake else { return };

    // A saved preset pins its file, and must still open if a release has saved it with this one.
    let pin = table.get_ref().get("sha256").and_then(|hash| hash.get_ref().as_str());
    let is_pinned = pin.is_some_and(|pin| pin.eq_ignore_ascii_case(&file.hash().to_string()));
    draft.report.add(if is_pinned { mistake.warning() } else { mistake });
}

/// Returns a link that nothing gives a latency, if the topology gives one to other links.
fn link_without_latency(preset: &Preset) -> Option<Link> {
    let Preset { links, topology, nodes, .. } = preset;
    if links.profile.is_some() || links.change.latency.is_some() {
        return None;
    }

    let has_latencies = topology.file()?.network().links.iter().any(|link| {
        let (from, to) = link.ends;
        link.there.latency.or(link.back.latency).or_else(|| topology.latency(from, to)).is_some()
    });
    if !has_latencies {
        return None;
    }

    // The links of an added node get the lowest latency of the others.
    let sources = LinkSources::new(preset);
    let mut links = sources.links().filter(|(from, to)| *from.max(to) < nodes.count);
    links.find(|link| sources.offers(*link).latency().is_empty())
}

fn missing_latency(preset: &Preset, file: &NetworkFile, link: Link, span: Span) -> Diagnostic {
    let (from, to) = link;
    let what = format!(
        "the link from {} to {} has no latency, but other links do",
        preset.node_name(from),
        preset.node_name(to)
    );

    if let Some(place) = file.place_of_link(from, to) {
        let fix = "give it a latency, remove it, or set a default `latency` in [links]";
        return Diagnostic::new(span, format!("{place}: {what}")).label(fix);
    }

    let cause = if preset.nodes.seek_peers() {
        "the file doesn't list this link, but nodes that look for peers can make it"
    } else {
        "the preset adds this link to those of the file"
    };
    Diagnostic::new(span, what).label("set a default `latency` in [links]").note(cause)
}
