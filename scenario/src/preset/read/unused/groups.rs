//! Refuses hash power for a group that doesn't mine. It would be taken from the other miners, and
//! given to nobody.

use crate::preset::Preset;
use crate::preset::read::Draft;
use crate::values::toml_errors::Diagnostic;

pub(in crate::preset::read) fn check_groups(draft: &Draft<'_>, preset: &Preset) {
    let Some(mining) = &preset.nodes.mining else { return };
    let nodes = draft.document.get("nodes");
    let tables = nodes.and_then(|nodes| nodes.get_ref().get("group")?.get_ref().as_array());

    for (group, table) in preset.nodes.groups.iter().zip(tables.into_iter().flatten()) {
        let has_power = group.hash_power.is_some_and(|share| share > 0);
        if has_power
            && !mining.nodes.contains(group.first)
            && let Some(switch) = table.get_ref().get("mining")
        {
            let mistake =
                Diagnostic::new(switch.span(), "this group has `hash_power`, but doesn't mine");
            draft.report.add(mistake.label("remove one of the two keys"));
        }
    }
}
