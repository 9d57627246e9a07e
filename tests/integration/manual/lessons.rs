//! The lessons give the documented numbers.

use crate::common::{rumormill, run};
use std::path::Path;

/// Plays a lesson. With `UPDATE_DOCS=1`, it writes the numbers into the page.
fn check(name: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("presets/lessons").join(name);
    let page = std::fs::read_to_string(&path).unwrap();
    let (number, _) = name.split_once('-').unwrap();
    // On a busy machine, the many runs of a lesson take minutes.
    let output = rumormill().args(["lesson", number, "--headless"]).output().unwrap();
    let (text, errors) =
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && !errors.contains("failed seeds"), "{errors}");
    let (_, shown) = text
        .split_once("$ rumormill compare before.json after.json\n\n")
        .unwrap_or_else(|| panic!("{text}"));
    let (numbers, answer) = shown.split_once("\n\n").unwrap();
    let (before, rest) = page.split_once("```text\n").unwrap();
    let (documented, after) = rest.split_once("\n```").unwrap();
    assert_eq!(numbers.lines().count(), documented.lines().count(), "a row is missing: {numbers}");
    assert!(answer.len() > 100, "{answer}");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, format!("{before}```text\n{numbers}\n```{after}")).unwrap();
    } else {
        assert_eq!(
            numbers, documented,
            "run `UPDATE_DOCS=1 cargo test --test integration -- --include-ignored lessons`"
        );
    }
}

#[test]
fn lessons_are_listed() {
    let lesson = |arguments: &[&str]| {
        let mut command = rumormill();
        command.arg("lesson").args(arguments);
        run(command)
    };
    let (code, list, _) = lesson(&[]);
    assert!(
        code == Some(0) && list.contains(" 0  What is a block?") && list.contains("10  Eclipse"),
        "{list}"
    );
    for (arguments, message) in
        [(&["13"][..], "choose 0 to 12"), (&["2", "--set", "links.latenc=1s"], "latency")]
    {
        let (code, _, errors) = lesson(arguments);
        assert!(code == Some(2) && errors.contains(message), "{errors}");
    }
}

#[test]
fn setting_to_try_changes_the_second_run_and_has_no_fixed_answer() {
    let mut command = rumormill();
    command.args(["lesson", "8", "--headless", "--set", "nodes.mining.block_time=30s"]);
    let (code, text, errors) = run(command);
    assert!(code == Some(0) && !text.contains("purely by chance"), "{text}{errors}");
    let blocks: Vec<_> =
        text.lines().find(|line| line.starts_with("blocks ")).unwrap().split_whitespace().collect();
    assert!(blocks[1] == "24" && blocks[2].parse::<u32>().unwrap() < 10, "{text}");
}

macro_rules! lessons {
    ($($(#[$attribute:meta])? $test:ident: $file:literal,)*) => {
        $(#[test] $(#[$attribute])? fn $test() { check($file); })*

        #[test]
        fn every_lesson_is_checked() {
            let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/presets/lessons");
            let files = std::fs::read_dir(folder).unwrap();
            // The other two are the introduction and the assignment.
            assert_eq!(files.count() - 2, [$($file),*].len());
        }
    };
}

lessons! {
    #[ignore = "slow: .ci/run runs it"]
    block: "0-block.md",
    #[ignore = "slow: .ci/run runs it"]
    shortcuts: "1-shortcuts.md",
    #[ignore = "slow: .ci/run runs it"]
    latency: "2-latency.md",
    #[ignore = "slow: .ci/run runs it"]
    block_time: "3-block-time.md",
    #[ignore = "slow: .ci/run runs it"]
    announce_or_push: "4-announce-or-push.md",
    #[ignore = "slow: .ci/run runs it"]
    packet_loss: "5-packet-loss.md",
    #[ignore = "slow: .ci/run runs it"]
    partition: "6-partition.md",
    #[ignore = "slow: .ci/run runs it"]
    number_of_peers: "7-number-of-peers.md",
    random_variation: "8-random-variation.md",
    #[ignore = "slow: .ci/run runs it"]
    selfish_mining: "9-selfish-mining.md",
    #[ignore = "slow: .ci/run runs it"]
    eclipse: "10-eclipse.md",
    #[ignore = "slow: .ci/run runs it"]
    double_spend: "11-double-spend.md",
    #[ignore = "slow: .ci/run runs it"]
    routers: "12-routers.md",
}
