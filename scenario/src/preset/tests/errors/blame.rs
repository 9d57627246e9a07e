//! Whether an error blames the preset or `--set`, and the keys that it suggests.

use super::*;

fn changes(arguments: &[&str]) -> Vec<String> {
    arguments.iter().map(|argument| preset_change(argument).unwrap()).collect()
}

fn error_of(text: &str, arguments: &[&str]) -> String {
    Preset::parse_with("mine.toml", text, &changes(arguments)).unwrap_err().to_string()
}

#[test]
fn mistake_in_an_argument_is_not_one_of_the_preset() {
    let error = Preset::find_with("ring-8", &changes(&["seed=2", "latency=100ms"])).unwrap_err();
    let expected = "\
--set has a mistake:

error: unknown key `latency`
 --> --set:2:1
  |
2 | latency = \"100ms\"
  | ^^^^^^^ did you mean `links.latency`?";
    assert_eq!(error.to_string(), expected);

    for argument in ["seed=x", "expect.3.by=1s", "draw.nodes.count=[0]", "no key=1"] {
        let error = error_of(GOOD, &["title=Mine", argument]);
        assert!(error.starts_with("--set has ") && error.contains("--> --set:2:"), "{error}");
    }
}

#[test]
fn unknown_key_gets_the_nearest_full_key() {
    for (written, meant) in [
        ("count", "`nodes.count`"),
        ("block_time", "`nodes.mining.block_time`"),
        ("mining.block_time", "`nodes.mining.block_time`"),
        ("nodes.blocktime", "`nodes.mining.block_time`"),
        ("relay.fanout", "`relay.fan_out`"),
        ("links.fan_out", "`relay.fan_out`"),
        ("link.latncy", "`links.latency`"),
        ("timeline.0.fault.kil", "`timeline.0.fault.kill`"),
        (
            "bandwidth",
            "`nodes.bandwidth` or `links.bandwidth` or `relay.bandwidth` or `sync.bandwidth`",
        ),
    ] {
        let error = error_of(&fault("1s", "kill = \"n1\""), &[&format!("{written}=5")]);
        assert!(error.contains(&format!("did you mean {meant}?")), "{written}: {error}");
    }

    let error = error_of(GOOD, &["relay.moonshine=5"]);
    assert!(!error.contains("did you mean") && error.contains("allowed: "), "{error}");
}

#[test]
fn conflict_with_a_valid_preset_names_its_argument() {
    let text = fault("1s", "kill = \"n5\"");
    let error = error_of(&text, &["seed=2", "nodes.count=3", "title=Mine"]);
    let start = "--set has a mistake:\n\n`nodes.count = 3` doesn't fit the preset \
                 \"mine.toml\":\n\nerror: there is no n5\n";
    assert!(error.starts_with(start), "{error}");

    let error = error_of(&text, &["nodes.count=3", "nodes.count=8", "title=Mine", "nodes.count=4"]);
    assert!(error.contains("`nodes.count = 4` doesn't fit"), "{error}");
}

#[test]
fn mistake_of_the_preset_stays_its_own() {
    let error = error_of(&fault("1s", "kill = \"n50\""), &["seed=2", "latency=1s"]);
    assert!(
        error.starts_with("the preset \"mine.toml\" has 2 mistakes:")
            && !error.contains("doesn't fit"),
        "{error}"
    );
}
