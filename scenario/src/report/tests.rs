use super::*;
use crate::catalogue::Figure;
use crate::measure::{ExpectationChecker, TipStatus};
use crate::preset::{EngineKind, Fault, Plan};
use crate::run::tests::{SMALL, simulate};
use crate::run::{NodeFactory, RunResult, RunSettings, Scenario, SimulationBackend};
use crate::state::control::HostCommand;
use crate::state::model::{ExpectationLine, Verdict};
use crate::values::Speed;
use rumormill_node::chain::{BlockId, Hash256};
use rumormill_node::proto::Time;
use serde_json::{Value, json};
use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;
use std::time::Duration;

fn line(text: &str, verdict: Verdict) -> ExpectationLine {
    ExpectationLine::new(text, verdict, "3 < 4 & \"5\"")
}

fn outcome(lines: Vec<ExpectationLine>) -> Outcome {
    Outcome {
        elapsed: Duration::from_millis(1_500),
        has_verdict: true,
        is_complete: true,
        is_waived: false,
        decided: lines
            .iter()
            .map(|line| (line.verdict == Verdict::Met).then_some(Duration::from_millis(250)))
            .collect(),
        lines,
        pending_entries: None,
        skipped_nodes: None,
        tips: TipStatus { missing: vec![0], ..TipStatus::default() },
        min_height: 0,
        trace_hash: Some(Hash256::default()),
    }
}

fn with_report<T>(outcome: &Outcome, use_report: impl FnOnce(&Report<'_>) -> T) -> T {
    let plan = Plan { count: 1, ..Plan::default() };
    let checker = ExpectationChecker::new(&plan, Time(0));
    let hello = Preset::find("hello").unwrap();
    let preset = Preset {
        name: "a&b".into(),
        title: "A & B".into(),
        seed: 9,
        engine: EngineKind::Simulation,
        ..hello
    };
    use_report(&Report { preset: &preset, plan: &plan, outcome, facts: checker.facts() })
}

const CUT_OFF: &str = r#"
title = "A strong miner is cut off"
about = "Its branch never reaches the others."
engine = "simulation"
seed = 1
duration = "130s"
topology = { kind = "mesh" }

[nodes]
mining = { nodes = "all", block_time = "4s" }
group = [{ name = "strong", count = 1, names = ["alice"], hash_power = "90%" }, { name = "weak", count = 3 }]

[[timeline]]
at = "1s"
fault = { partition = [["n0"]] }
"#;

fn with_simulated<T>(text: &str, use_report: impl FnOnce(&Report<'_>) -> T) -> T {
    let preset = Preset::parse("small", text).unwrap();
    let run = simulate(text, 1, Speed::FULL, Vec::new());
    use_report(&Report {
        preset: &preset,
        plan: &Plan::new(&preset),
        outcome: &run.outcome,
        facts: run.checker.facts(),
    })
}

#[test]
fn miners_figures_and_tree_have_the_same_main_chain() {
    use crate::measure::{BranchKind, TreeRow};

    let kill = "[[timeline]]\nat = '120s'\nfault = { kill = 'n0' }";
    let report = with_simulated(&format!("{CUT_OFF}{kill}"), |report| report.data());
    let main = report
        .tree
        .iter()
        .flatten()
        .filter(|row| matches!(row, TreeRow::Block { place: BranchKind::Main, .. }))
        .count() as u64;

    assert!(report.miners[0].blocks > main, "alice has the longer branch");
    assert_eq!(report.miners.iter().map(|miner| miner.on_main_chain).sum::<u64>(), main);
    assert_eq!(report.whole(Figure::Blocks), Some(main));
    assert_eq!(report.whole(Figure::Stale), report.whole(Figure::Mined).map(|mined| mined - main));
}

#[test]
fn every_sentence_calls_a_node_by_its_name() {
    for expectation in ["", "[[expect]]\nwhat = 'height'\nnodes = 'n0'\nat_most = 1"] {
        let texts = with_simulated(&format!("{CUT_OFF}{expectation}"), |report| {
            let data = report.data();
            let summary = report.summary(report.outcome.elapsed);
            [
                summary,
                report.line(),
                report.junit(),
                data.standing.clone(),
                data.failure.clone().unwrap(),
                to_dot(&[data]),
            ]
        });
        for text in texts {
            assert!(text.contains("alice"), "{text}");
            assert!(!text.contains("n0"), "{text}");
        }
    }
}

#[test]
fn refused_payment_of_the_timeline_is_no_missing_traffic() {
    let fill_disk = "[[timeline]]\nat = '2s'\nfault = { disk_full = 'n0' }";
    let pay = "[[timeline]]\nat = '60s'\nfault = { pay = 1.5, from = 'n0', to = 'n2' }";
    let report = with_simulated(&format!("{CUT_OFF}{fill_disk}\n{pay}"), |report| report.data());

    assert_eq!(report.figures.events["transaction-rejected"], 1);
    assert_eq!(report.load_limits, [""; 0]);
}

#[test]
fn reports_contain_every_expectation() {
    let lines = vec![
        line("one <tip>", Verdict::Met),
        line("no 'bans'\u{0}", Verdict::Missed),
        line("later", Verdict::Pending),
    ];
    let outcome = outcome(lines);
    let (xml, json, text) =
        with_report(&outcome, |report| (report.junit(), json!(report.data()), report.text()));
    for expected in [
        "<testsuite name=\"a&amp;b\" tests=\"3\" failures=\"1\" errors=\"0\" skipped=\"1\" \
         time=\"1.500\">",
        "name=\"one &lt;tip&gt;\" time=\"0.250\"><system-out>3 &lt; 4 &amp; \
         &quot;5&quot;</system-out></testcase>",
        "name=\"no &apos;bans&apos;?\" time=\"1.500\"><failure message=\"3 &lt; 4 &amp; \
         &quot;5&quot;\"/></testcase>",
    ] {
        assert!(xml.contains(expected), "{xml}");
    }
    assert_eq!(xml.matches("<testcase").count(), 3);
    assert_eq!(xml.matches("<property ").count(), 3);
    assert_eq!(
        (json["verdict"].as_str(), json["engine"].as_str(), json["seed"].as_u64()),
        (Some("missed"), Some("simulation"), Some(9))
    );
    assert_eq!(json["expectations"][1]["verdict"], "missed");
    assert_eq!(json["trace_hash"].as_str().unwrap().len(), 64);
    assert!(text.starts_with("met: one <tip> (3 < 4 & \"5\")\nMISSED: "), "{text}");
}

#[test]
fn page_contains_large_seeds_exactly() {
    let figures = serde_json::from_value(json!({ "bytes_sent": 7, "stale_rate": 0.5 })).unwrap();
    let report = RunReport { seed: Some(u64::MAX - 1), figures, ..RunReport::default() };
    let page = to_html(&[("run".to_owned(), &report)]);
    for field in [r#""seed":"18446744073709551614","#, r#""bytes_sent":7,"#, r#""stale_rate":0.5,"#]
    {
        assert!(page.contains(field), "{field}: {page}");
    }
}

#[test]
fn page_has_the_counts_behind_a_rate_and_no_empty_row_of_messages() {
    let figures = json!({
        "blocks": { "count": 9 },
        "published": { "count": 0 },
        "double_spend": { "attempts": 2, "successes": 1, "rate": 0.5, "open": 0 },
    });
    let report = serde_json::from_value(json!({ "figures": figures })).unwrap();
    let page = to_html(&[("run".to_owned(), &report)]);

    let has_row = |figure: Figure| page.contains(&format!("[{:?},", figure.title()));
    assert!(has_row(Figure::DoubleSpendAttempts) && has_row(Figure::Successes));
    assert!(!has_row(Figure::SuccessRate) && !has_row(Figure::PublishedCount));
}

#[test]
fn reports_name_the_build() {
    let (data, text) = with_report(&outcome(Vec::new()), |report| (report.data(), report.text()));
    let version = env!("CARGO_PKG_VERSION");
    assert_eq!((data.version.as_deref(), data.commit.as_deref()), (Some(version), COMMIT));
    assert!(text.lines().any(|line| line == format_build(version, COMMIT)), "{text}");
    let dot = |commit: Option<&str>| {
        to_dot(&[RunReport { commit: commit.map(str::to_owned), ..data.clone() }])
    };
    assert!(
        dot(Some("0123abcd")).contains(&format!("// rumormill {version} (0123abcd), preset_hash "))
    );
    assert!(dot(None).contains(&format!("// rumormill {version}, preset_hash ")));
}

#[test]
fn texts_without_a_run_are_no_reports() {
    for text in ["{}", "[]", "[[]]", "{\"figures\":[]}"] {
        assert_matches!(from_json(text, identity), Err(ReadError::NoRun), "{text}");
    }
    for text in ["{", "{\"figures\":{\"stale\":\"many\"}}"] {
        assert_matches!(from_json(text, identity), Err(ReadError::Invalid(_)), "{text}");
    }
    let runs = from_json(
        "[{\"figures\":{}},{\"figures\":{\"stale\":2},\"of_a_later_version\":1}]",
        identity,
    )
    .unwrap();
    assert_eq!(
        runs.iter().map(|run| run.whole(Figure::Stale)).collect::<Vec<_>>(),
        [None, Some(2)]
    );
}

#[test]
fn report_has_the_faults_the_spread_of_a_block_and_the_block_tree() {
    let pause = HostCommand::inject(Fault::Pause(1.into()), Some(Duration::from_secs(2)));
    let run = simulate(SMALL, 9, Speed::FULL, vec![pause]);
    let preset = Preset::parse("small", SMALL).unwrap();
    let plan = Plan::new(&preset);
    let data =
        Report { preset: &preset, plan: &plan, outcome: &run.outcome, facts: run.checker.facts() }
            .data();
    assert_eq!(from_json(&to_json(&data), identity).unwrap()[0].tree, data.tree);
    let json = json!(data);
    let list = |name: &str| json[name].as_array().unwrap().clone();
    let faults = [
        json!({ "number": 1, "text": "pause n1", "at_ms": 0, "end_ms": 2_000, "manual": true }),
        json!({
            "number": 2,
            "text": "partition n0..n1 | n2..n3",
            "at_ms": 5_000,
            "end_ms": 10_000,
            "manual": false,
        }),
        json!({
            "number": 3,
            "text": "kill n2",
            "at_ms": 12_000,
            "end_ms": 15_000,
            "manual": false,
        }),
    ];
    assert_eq!(list("faults"), faults);

    let spread = &list("spread")[0];
    let arrivals: Vec<(u32, u64, Option<u32>)> =
        serde_json::from_value(spread["arrivals"].clone()).unwrap();
    assert_eq!((arrivals.len(), arrivals[0].1, arrivals[0].2), (4, 0, None), "{spread}");
    // In a ring, the last node is two hops away.
    let took = spread["took_us"].as_u64().unwrap();
    assert!(took == arrivals[3].1 && (40_000..1_000_000).contains(&took), "{spread}");
    for (position, (node, after, from)) in arrivals.iter().enumerate().skip(1) {
        let sender = arrivals[..position].iter().find(|(other, ..)| Some(*other) == *from).unwrap();
        assert!(
            sender.1 + 20_000 <= *after && [1, 3].contains(&node.abs_diff(sender.0)),
            "{spread}"
        );
    }

    let tree = list("tree");
    let is_lost = |row: &&Value| row["place"] == "lost";
    let left_out = tree.iter().filter_map(|row| row["lost"].as_u64()).sum::<u64>();
    let lost = tree.iter().filter(is_lost).count() as u64 + left_out;
    assert!(lost > 0 && json["figures"]["stale"] == lost, "both halves mined for 5 s: {tree:?}");
}

/// Text of presets, peers and users that tries to end the script, or to load something.
const HOSTILE: &str =
    "</script><script>alert(1)</script><!-- <img src=x onerror=alert(1)> \"RUNS\" \u{202e}";

#[test]
fn page_has_one_script_whatever_texts_contain() {
    let text = || HOSTILE.to_owned();
    let report = RunReport {
        title: text(),
        figures: serde_json::from_value(json!({ "events": { text(): 1 } })).unwrap(),
        headings: vec![Heading { at_ms: 3_000, text: text() }],
        faults: Some(vec![FaultPeriod {
            number: Some(1),
            text: text(),
            at_ms: 0,
            end_ms: None,
            manual: true,
        }]),
        names: Some(vec![text()]),
        ..RunReport::default()
    };
    let page = to_html(&[(text(), &report)]);
    assert_eq!(
        (
            page.matches("<script").count(),
            page.matches("</script").count(),
            page.matches("<!-").count()
        ),
        (1, 1, 0)
    );
    assert_eq!(page.matches("onerror").count(), 6, "each text once");
    assert!(!page.contains("\"links\":"), "the page does not show them");
    // The browser loads nothing, even if a text became a part of the page.
    assert!(page.contains("Content-Security-Policy\" content=\"default-src 'none';"));
    for reference in ["src=\"", "href=", "url(", "@import", "import(", "fetch("] {
        assert!(!page.contains(reference), "{reference}");
    }
}

#[test]
fn headings_are_part_of_a_report_once_they_are_reached() {
    let notes = [(0, "All is well"), (3, "The network splits"), (59, "It heals")];
    let story: String = notes
        .iter()
        .map(|(at, note)| format!("[[timeline]]\nat = \"{at}s\"\nnote = \"{note}\"\n"))
        .collect();
    let preset = Preset::parse("busy", &(BUSY.replace("4s", "60s") + &story)).unwrap();
    let plan = Plan { duration: Some(Duration::from_secs(6)), ..Plan::new(&preset) };
    let run = crate::run::tests::run(
        &mut SimulationBackend::new(&NodeFactory::new(&preset, None)),
        &plan,
        Speed::FULL,
        Vec::new(),
    );
    let headings =
        Report { preset: &preset, plan: &plan, outcome: &run.outcome, facts: run.checker.facts() }
            .data()
            .headings;
    assert_eq!(
        json!(headings),
        json!([
            { "at_ms": 0, "text": "All is well" },
            { "at_ms": 3_000, "text": "The network splits" },
        ])
    );
}

/// The names of all fields by the name of their object or list.
fn fields(value: &serde_json::Value, parent: &str, found: &mut BTreeMap<String, BTreeSet<String>>) {
    match value {
        serde_json::Value::Object(object) => {
            found.entry(parent.to_owned()).or_default().extend(object.keys().cloned());
            for (name, value) in object.iter().filter(|(name, _)| *name != "events") {
                let path =
                    if parent == "figures" { format!("{parent}.{name}") } else { name.clone() };
                // Transactions and messages spread like blocks.
                fields(
                    value,
                    &path.replace("transactions", "blocks").replace("published", "blocks"),
                    found,
                );
            }
        }
        serde_json::Value::Array(items) => {
            items.iter().for_each(|item| fields(item, parent, found))
        }
        _ => {}
    }
}

#[test]
fn all_fields_are_documented() {
    // The comment of `data.rs` lists the top-level fields, and the catalogue has the figures.
    let comment: Vec<&str> =
        include_str!("data.rs").lines().map_while(|line| line.strip_prefix("//!")).collect();
    let page = comment.join("\n").replace("\n - `", "\n| `").replace("`: ", "` | ");

    let text =
        SMALL.replace("[[timeline]]\nat = \"5s\"", "[[timeline]]\nat = \"5s\"\nnote = \"Look.\"");
    let text = text.replace("[traffic]", "[traffic]\nmax_fee = 1")
        + "[[timeline]]\nat = \"16s\"\nfault = { double_spend = \"n0\", victim = \"n1\", give_up \
           = 1 }\n";
    let run = simulate(&text, 7, Speed::FULL, Vec::new());
    let preset = Preset {
        skipped_expectations: vec!["one".to_owned()],
        ..Preset::parse("small", &text).unwrap()
    };
    let report = Report {
        preset: &preset,
        plan: &Plan::new(&preset),
        outcome: &run.outcome,
        facts: run.checker.facts(),
    }
    .data();
    let report = RunReport {
        protocol: Some(ProtocolFigures::default()),
        pending_entries: vec!["one".to_owned()],
        ..report
    };
    let mut found = BTreeMap::new();
    fields(&json!(report), "", &mut found);
    let rows = page.lines().filter(|line| line.starts_with("| `"));
    let names =
        rows.flat_map(|line| line.split(" | ").next().unwrap().split('`').skip(1).step_by(2));
    let mut documented: BTreeSet<String> = names.map(str::to_owned).collect();
    // This preset draws nothing.
    documented.remove("drawn");
    assert_eq!(found.remove(""), Some(documented));

    // Small objects are described in the rows of their names.
    let manual = include_str!("../../../docs/reference/reports.md");
    for (object, fields) in found {
        let prefix = object.trim_start_matches("figures").trim_start_matches('.');
        for field in fields {
            let column =
                if prefix.is_empty() { field.clone() } else { format!("{prefix}_{field}") };
            let is_described =
                [&page, manual].iter().any(|text| text.contains(&format!("`{field}`")));
            assert!(
                is_described || Figure::of_column(&column).is_some(),
                "neither docs/reference/reports.md nor data.rs describes `{field}` in {object}"
            );
        }
    }
}

#[test]
fn preset_of_a_report_repeats_the_run_and_has_one_hash_for_all_seeds() {
    let preset = Preset::parse("small", SMALL).unwrap();
    let hash = preset_hash(&preset);
    assert_eq!(Preset::parse("small", &preset.to_toml()).unwrap(), preset);
    assert_eq!(hash, preset_hash(&Preset { seed: 8, ..preset.clone() }));
    assert_ne!(hash, preset_hash(&Preset { title: "Other".to_owned(), ..preset }));
}

#[test]
fn junit_without_expectations_tests_agreement() {
    let xml = with_report(&outcome(Vec::new()), |report| report.junit());
    assert!(xml.contains("tests=\"1\" failures=\"1\""), "{xml}");
    assert!(
        xml.contains("<failure message=\"the nodes disagree; no tip reported by n0\"/>"),
        "{xml}"
    );
}

#[test]
fn verdict_follows_expectations_and_agreement() {
    let verdict = |outcome: &Outcome| with_report(outcome, |report| report.data().verdict);
    let agreed =
        TipStatus { groups: vec![(BlockId::default(), 0, vec![0])], ..TipStatus::default() };
    let split = outcome(Vec::new());
    assert_eq!((verdict(&split), split.has_failed()), (Verdict::Missed, true));
    let good = Outcome { tips: agreed.clone(), ..split.clone() };
    assert_eq!((verdict(&good), good.has_failed()), (Verdict::Met, false));
    assert_eq!(verdict(&Outcome { has_verdict: false, ..good }), Verdict::Pending);
    let short = outcome(vec![line("later", Verdict::Pending)]);
    assert_eq!(
        verdict(&short),
        Verdict::Missed,
        "too short for its expectation, and the nodes disagree"
    );
    let xml = with_report(&short, |report| report.junit());
    assert!(xml.contains("tests=\"2\" failures=\"1\" errors=\"0\" skipped=\"1\""), "{xml}");
    assert_eq!(verdict(&Outcome { tips: agreed.clone(), ..short }), Verdict::Pending);
    // What the run could not decide does not count.
    let partly = outcome(vec![line("now", Verdict::Met), line("later", Verdict::Pending)]);
    assert_eq!(verdict(&Outcome { tips: agreed, ..partly }), Verdict::Met);
    let ended_early = Outcome { has_verdict: false, ..outcome(vec![line("now", Verdict::Missed)]) };
    assert_eq!(verdict(&ended_early), Verdict::Missed);
}

/// Two nodes, of which each pays 40 times per second, and no block for a while.
const BUSY: &str = r#"
title = "Busy"
about = "For tests."
seed = 3
engine = "simulation"
duration = "4s"

[nodes]
count = 2
mining = { nodes = "n0", block_time = "1m" }

[chain]
constant_difficulty = true

[topology]
kind = "line"

[traffic]
transactions_per_second = 80
"#;

/// The numbers of planned and submitted transfers, and what limited them.
fn run(text: &str) -> (u64, u64, Vec<String>) {
    let preset = Preset::parse("busy", text).unwrap_or_else(|error| panic!("{error}"));
    let plan = Plan::new(&preset);
    let settings = RunSettings { duration: plan.duration, ..RunSettings::default() };
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let RunResult { checker, .. } = Scenario::new(&mut backend, &plan).settings(settings).run();
    let facts = checker.facts();
    (facts.planned_transfers.count, facts.transfers().0, load_limits(&preset, facts))
}

#[test]
fn all_transfers_are_submitted_between_two_blocks() {
    let (planned, submitted, limits) = run(BUSY);
    assert!(planned > 250 && submitted == planned, "{submitted} of {planned}: {limits:?}");
    assert_eq!(limits, [""; 0]);
}

#[test]
fn limits_of_the_load_are_named() {
    let (planned, submitted, limits) =
        run(&format!("{BUSY}[[timeline]]\nat = \"1s\"\nfault = {{ kill = \"n1\" }}\n"));
    let missing = planned - submitted;
    assert!(missing > 50, "{submitted} of {planned}");
    assert_eq!(
        limits,
        [format!(
            "{missing} of {planned} automatic payments were not submitted: the paying node was down"
        )]
    );

    let messages = BUSY.replace("transactions_per_second = 80", "messages_per_second = 40");
    let (.., limits) =
        run(&format!("{messages}[[timeline]]\nat = \"1s\"\nfault = {{ kill = \"n1\" }}\n"));
    assert!(
        limits.len() == 1
            && limits[0].ends_with("messages were not published: their node was down"),
        "{limits:?}"
    );

    let (_, submitted, limits) = run(&BUSY.replace("[chain]", "[chain]\nmax_transactions = 60"));
    let expected = format!("of {submitted} submitted payments are on the main chain");
    assert!(limits.len() == 1 && limits[0].contains(&expected), "{limits:?}");
    assert!(limits[0].ends_with("room for 1.0 per second, not for 80"), "{limits:?}");
}

#[test]
fn summary_has_one_count_of_submitted_payments_after_a_warm_up() {
    let full_blocks = BUSY.replace("[chain]", "[chain]\nmax_transactions = 60");
    let (submitted, summary) =
        with_simulated(&format!("measure_from = \"2s\"\n{full_blocks}"), |report| {
            (report.facts.measured_transfers().0, report.summary(report.outcome.elapsed))
        });

    assert!(summary.contains(&format!("{submitted} payments were submitted")), "{summary}");
    assert!(summary.contains(&format!("of {submitted} submitted payments")), "{summary}");
}

#[test]
fn summary_does_not_count_a_stopped_node_among_all() {
    let kill = "[[timeline]]\nat = \"1s\"\nfault = { kill = \"n2\" }\n";
    let preset = format!(
        "title = \"Three\"\nseed = 1\nduration = \"20s\"\ntopology.kind = \"line\"\n\
         nodes = {{ count = 3, mining = {{ nodes = \"n0\", block_time = \"2s\" }} }}\n{kill}"
    );
    let summary = with_simulated(&preset, |report| report.summary(report.outcome.elapsed));
    assert!(summary.contains("Final state: all 2 running nodes agree"), "{summary}");
}

#[test]
fn transfers_that_slow_links_delay_are_reported() {
    let text = BUSY
        .replace("1m", "5s")
        .replace("4s", "2m")
        .replace("transactions_per_second = 80", "transactions_per_second = 20");
    let (_, submitted, limits) = run(&text);
    assert_eq!(limits, [""; 0], "{submitted}");
    let slow = format!("{text}[links]\nbandwidth = \"6 kbit/s\"\n");
    let (_, submitted, limits) = run(&slow);
    let expected = format!(
        "of {submitted} submitted payments are not on the main chain, although blocks had room \
         for them"
    );
    assert!(limits.len() == 1 && limits[0].contains(&expected), "{limits:?}");
    // It ends while the first transfers are on their way.
    assert_eq!(run(&slow.replace("2m", "8s")).2, [""; 0]);
}

#[test]
fn summary_names_no_protocol_if_the_user_ran_none() {
    let preset = SMALL.replace("transactions_per_second", "messages_per_second");
    let summary = with_simulated(&preset, |report| report.account(report.outcome.elapsed));
    assert!(summary.contains("messages were published"), "{summary}");
    assert!(!summary.contains("protocol"), "{summary}");
}

#[test]
fn messages_to_spread_a_block_leave_out_pings_and_payments() {
    use crate::measure::Scope;

    let tree = Preset::find("broadcast-25-tree").unwrap();
    let run = Scenario::simulated(&tree).duration(Duration::from_secs(60)).run();
    let per_link = Scope::new(run.facts()).real(Figure::BlockMessages).unwrap() / 24.0;

    // A block is either pushed, or announced, requested and sent.
    assert!((1.0..=3.0).contains(&per_link), "{per_link}");
}

/// From 20 s on, half of the nodes get no more blocks.
const STARVED: &str = r#"
title = "Half of the nodes starve"
seed = 1
duration = "2m"
topology.kind = "line"
links.latency = "50ms"
nodes = { count = 4, mining = { nodes = "n0", block_time = "4s" } }
stage = [{ panel = "figures", show = ["block-p95"] }]
timeline = [
    { at = "20s", fault = { partition = ["n0..n1", "n2..n3"] } },
    { at = "110s", note = "It takes {block_p95}." },
]
expect = [{ what = "block-propagation-p95", at_most = "1h" }]
"#;

#[test]
fn every_output_says_that_blocks_never_arrived() {
    use crate::catalogue::Figure::{BlockP50, BlockP95};

    let (data, texts) = with_simulated(STARVED, |report| {
        (report.data(), [report.text(), report.summary(report.outcome.elapsed)])
    });
    assert_eq!(data.method, METHOD);
    assert_eq!(data.verdict, Verdict::Missed, "a lower bound proves no upper limit");
    assert_eq!(data.figure(Figure::BlocksP50Share), Some(1.0));
    assert!(data.figure(Figure::BlocksP95Share).unwrap() < 0.5);
    assert!(data.is_lower_bound(BlockP95));
    assert!(!data.is_lower_bound(BlockP50));

    let [text, summary] = &texts;
    assert!(summary.contains("the median is at least "), "{summary}");
    for text in [text, &data.expectations[0].measured, &data.headings[0].text] {
        assert!(text.contains("at least "), "{text}");
        assert!(text.contains(" overdue)"), "{text}");
    }
}
