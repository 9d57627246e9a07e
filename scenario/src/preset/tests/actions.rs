//! The faults that stand for a user's actions, and the manual entries of a saved run.

use super::*;

const NODES: &str = "seed = 1\nduration = '1m'\ntopology.kind = 'ring'\n\
                     nodes.count = 4\nnodes.mining = { nodes = 'all', block_time = '5s' }\n";

const SAVED_RUN: &str = "judged = false\ntimeline = [
    { at = '10s', manual = true, fault = { add = 'n4', to = 'n0' } },
    { at = '20s', manual = true, fault = { ban = 'n4', by = 'n3' } },
    { at = '30s', manual = true, note = 'Banned', pause = true },
]";

fn changed(text: &str, changes: &[&str]) -> Result<Preset, String> {
    let changes: Vec<_> = changes.iter().map(|change| preset_change(change).unwrap()).collect();
    let text = format!("{NODES}{text}");
    Preset::parse_with("mine", &text, &changes).map_err(|error| error.to_string())
}

#[test]
fn forged_payments_are_invalid_transactions() {
    let with_behavior = |behavior: &str| {
        let text = format!(
            "adversary = [{{ nodes = 'n0', behavior = '{behavior}' }}]\n\
             timeline = [{{ at = '1s', fault = {{ misbehave = 'n1', behavior = '{behavior}' }} }}]"
        );
        changed(&text, &[]).unwrap().to_toml()
    };

    let text = with_behavior("forged-payments");
    assert_eq!(text, with_behavior("invalid-transactions"));
    assert!(text.contains("\nbehavior = \"invalid-transactions\"\n"), "{text}");
}

#[test]
fn change_to_a_synonym_drops_the_keys_of_the_old_behavior() {
    let spammer = "adversary = [{ nodes = 'n0', behavior = 'spam', messages_per_second = 5 }]";
    let preset = changed(spammer, &["adversary.behavior=forged-payments"]).unwrap();
    assert_eq!(preset.adversaries[0].attack, AttackKind::InvalidTransactions);
}

#[test]
fn group_names_its_nodes_in_any_key() {
    for (fault, expected) in [
        ("ban = 'eve', by = 'n0'", "n0 bans n4"),
        ("forget = 'n0', by = 'eve'", "n4 forgets n0"),
        ("rumor = 'eve', from = 'eve'", "n4 spreads \"eve\""),
        ("misbehave = 'eve', behavior = 'spam'", "n4 spams its peers"),
        ("mining = false, nodes = 'n0, eve'", "n0, n4 stop mining"),
        ("pause_sync = 'eve', undo = true", "undo: n4 pauses its sync"),
    ] {
        let text = format!(
            "nodes.group = [{{ name = 'eve', count = 1 }}]\n\
             timeline = [{{ at = '1s', fault = {{ {fault} }} }}]"
        );
        assert_eq!(changed(&text, &[]).unwrap().timeline[0].fault.kind.to_string(), expected);
    }
}

#[test]
fn saved_run_can_be_changed() {
    let changes = ["seed=2", "duration=30s", "judged=true", "timeline.1.fault.by=n1"];
    let preset = changed(SAVED_RUN, &changes).unwrap();

    assert!(preset.is_judged);
    assert_eq!(preset.warnings, [""; 0]);
    assert_eq!(preset.manual[1].fault().unwrap().fault.kind.to_string(), "n1 bans n4");
}

#[test]
fn change_that_a_manual_entry_does_not_fit_is_explained() {
    for (change, cause) in
        [("duration=25s", "`at` is after the end of the run"), ("nodes.count=3", "there is no n4")]
    {
        let error = changed(SAVED_RUN, &[change]).unwrap_err();
        assert!(error.contains("doesn't fit the preset"), "{error}");
        assert!(error.contains(cause), "{error}");
    }

    let warnings = changed(SAVED_RUN, &["nodes.count=6"]).unwrap().warnings.concat();
    assert!(warnings.contains("n4 exists already"), "{warnings}");
}

#[test]
fn fault_that_is_undone_does_not_override_a_change_for_good() {
    let slow = "{ at = '0s', fault = { latency = '1s' } }";
    assert!(changed(&format!("timeline = [{slow}]"), &["links.latency=5ms"]).is_err());

    for end in ["heal = true", "latency = '1s', undo = true"] {
        let text = format!("timeline = [{slow}, {{ at = '9s', fault = {{ {end} }} }}]");
        changed(&text, &["links.latency=5ms"]).unwrap();
    }
}

#[test]
fn rumor_has_a_limit() {
    let rumor = "é".repeat(crate::limits::MAX_RUMOR);
    assert!(read_fault(&format!("rumor={rumor} from=n0"), 1).is_ok());

    let error = read_fault(&format!("rumor={rumor}! from=n0"), 1).unwrap_err();
    assert!(error.contains("wanted: a string of at most"), "{error}");
}
