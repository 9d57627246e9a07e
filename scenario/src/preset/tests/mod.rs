mod actions;
mod errors;

use super::check::document;
use super::format::schema::{Variant, names, schema};
use super::*;
use super::{AttackKind, Profile};
use crate::catalogue::{self, Figure};
use crate::topology::Topology;
use crate::values::{LinkChange, Selection};
use rumormill_node::link::LinkConditions;
use serde_json::Value;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn parse(text: &str) -> Preset {
    Preset::parse("mine", text).unwrap_or_else(|error| panic!("{error}"))
}

/// A small preset with more tables after it.
fn with(more: &str) -> Preset {
    parse(&format!(
        "title = \"T\"\nabout = \"A\"\nseed = 1\nduration = \"3m\"\n[nodes]\ncount = \
         12\n[topology]\nkind = \"ring\"\n{more}"
    ))
}

fn nodes(text: &str) -> Selection {
    text.parse().unwrap()
}

#[test]
fn built_in_presets_are_valid_and_have_expectations() {
    for (name, _) in BUILT_IN {
        let preset = Preset::find(name).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(&preset.name, name);
        assert!(
            preset.about.len() > 40 && preset.about.ends_with('.'),
            "{name} needs a longer description"
        );
        assert_eq!(crate::topology::components(&preset.edges(), preset.nodes.count), [0]);
        // What it checks comes from the user's protocol.
        if *name == "chaos" {
            continue;
        }
        assert!(
            preset.duration.is_some() && preset.expectations.len() >= 3,
            "{name} needs more expectations"
        );
        assert!(
            preset.expectations.iter().any(|expected| expected.what == What::SameTip),
            "{name} does not expect a common tip"
        );
        let mines_on_cue =
            preset.timeline.iter().any(|entry| matches!(entry.fault.kind, Fault::Mine { .. }));
        assert!(preset.nodes.mining.is_some() || mines_on_cue, "{name} has no blocks");
    }
}

#[test]
fn default_preset_is_a_ring_of_eight_nodes_on_sockets() {
    let preset = Preset::find(DEFAULT).unwrap();
    assert_eq!((preset.nodes.count, &preset.topology, preset.seed), (8, &Topology::Ring, 42));
    assert_eq!(preset.engine, EngineKind::Sockets);
    let mining = preset.nodes.mining.unwrap();
    assert_eq!((mining.nodes.size(8), mining.tries_per_second), (8, 2_000));
}

#[test]
fn omitted_keys_have_defaults() {
    let preset = with("");
    assert_eq!(
        (preset.engine, preset.nodes.starts.clone(), preset.nodes.mining.clone()),
        (EngineKind::Sockets, Selection::All, None)
    );
    assert_eq!((preset.chain.blocks, preset.chain.max_transactions), (0, 10_000));
    assert!(preset.link(0, 1).is_clear() && preset.timeline.is_empty());
    let simulated = with("[nodes.mining]\nnodes = \"n0\"\nblock_time = \"5s\"\n");
    assert_eq!(simulated.nodes.mining.unwrap().tries_per_second, 2_000);
    let preset = Preset::find("partition-heal").unwrap();
    assert_eq!(
        (preset.engine, preset.nodes.mining.unwrap().tries_per_second),
        (EngineKind::Simulation, 50)
    );
}

#[test]
fn groups_follow_the_other_nodes_and_have_their_own_settings() {
    let preset = parse(
        "title = \"T\"\nabout = \"A\"\nseed = 1\nduration = \"3m\"\n[topology]\nkind = \
         \"mesh\"\n[nodes]\ncount = 2\nmax_inbound = 9\nmining = { nodes = \"all\", block_time = \
         \"5s\" }\n[[nodes.group]]\nname = \"late\"\ncount = 1\nmining = false\njoins = \
         \"30s\"\n[[nodes.group]]\nname = \"hubs\"\ncount = 2\nmax_inbound = 60\npeer_exchange = \
         true\n[[timeline]]\nat = \"90s\"\nfault = { kill = \"late, n0\" }\n",
    );
    assert_eq!(preset.nodes.count, 5);
    assert_eq!(preset.nodes.mining.as_ref().unwrap().nodes, nodes("n0..n1, n3..n4"));
    assert_eq!(preset.nodes.starts, nodes("n0..n1, n3..n4"));
    assert_eq!(
        preset.timeline[0],
        TimelineEntry {
            at: 30 * SECOND,
            fault: TimedFault { kind: Fault::Join(nodes("n2")), duration: None }
        }
    );
    assert_eq!(preset.timeline[1].fault.kind, Fault::Kill(nodes("n0, n2")));
    assert_eq!(preset.group(4).unwrap().name, "hubs");
    assert_eq!((preset.settings(0).max_inbound, preset.settings(0).peer_exchange), (Some(9), None));
    assert_eq!(
        (preset.settings(3).max_inbound, preset.settings(3).peer_exchange),
        (Some(60), Some(true))
    );
}

#[test]
fn links_combine_profile_changes_and_rules() {
    let preset = with(
        "[links]\nprofile = \"home\"\nloss = 0.02\nbandwidth = \"1 \
         Mbit/s\"\n[[links.between]]\nfrom = \"n0..n5\"\nto = \"n6..n11\"\nlatency = \
         \"80ms\"\n[[links.between]]\nfrom = \"n0\"\nto = \"n6\"\none_way = true\nprofile = \
         \"bad\"\ncut = true\n",
    );
    let home =
        LinkConditions { loss: 20_000, bandwidth: Some(125_000), ..Profile::Home.conditions() };
    let far = LinkConditions { latency: Duration::from_millis(80), ..home };
    assert_eq!(preset.link(0, 1), home);
    assert_eq!((preset.link(1, 7), preset.link(7, 1)), (far, far));
    assert_eq!(preset.link(0, 6), LinkConditions { cut: true, ..Profile::Bad.conditions() });
    assert_eq!(preset.link(6, 0), far);
}

#[test]
fn regions_have_latencies() {
    let preset = Preset::find("world").unwrap();
    let ms = |from, to| preset.link(from, to).latency.as_millis();
    assert_eq!((ms(0, 1), ms(0, 6), ms(0, 12), ms(18, 30), ms(30, 18)), (5, 35, 47, 177, 177));
    assert_eq!(preset.link(0, 12).loss, 1_000);
}

#[test]
fn faults_are_parsed() {
    let all = [
        (
            "partition = [[\"n0..n5\"], [\"n6\", \"n8\"]], for = \"60s\"",
            Fault::Partition { groups: vec![nodes("n0..n5"), nodes("n6, n8")] },
        ),
        ("partition = [\"n0\"], for = \"60s\"", Fault::Partition { groups: vec![nodes("n0")] }),
        ("pause = \"n1\", for = \"60s\"", Fault::Pause(nodes("n1"))),
        ("kill = \"n3\", for = \"60s\"", Fault::Kill(nodes("n3"))),
        ("leave = \"all\", for = \"60s\"", Fault::Leave(Selection::All)),
        ("disk_full = \"n3\", for = \"60s\"", Fault::DiskFull(nodes("n3"))),
        (
            "clock_skew = \"5m\", nodes = \"n2\", for = \"60s\"",
            Fault::ClockSkew { nodes: nodes("n2"), millis: 300_000 },
        ),
        (
            "clock_skew = \"-5m\", nodes = \"n2\", for = \"60s\"",
            Fault::ClockSkew { nodes: nodes("n2"), millis: -300_000 },
        ),
        (
            "latency = \"200ms\", loss = \"2%\", from = \"n0\", to = \"n1\", one_way = true, for \
             = \"60s\"",
            Fault::Link {
                from: nodes("n0"),
                to: nodes("n1"),
                one_way: true,
                change: LinkChange {
                    latency: Some(SECOND / 5),
                    loss: Some(20_000),
                    ..LinkChange::default()
                },
            },
        ),
        (
            "cut = true, for = \"60s\"",
            Fault::Link {
                from: Selection::All,
                to: Selection::All,
                one_way: false,
                change: LinkChange { cut: Some(true), ..LinkChange::default() },
            },
        ),
    ];
    for (text, fault) in all {
        let preset = with(&format!("[[timeline]]\nat = \"30s\"\nfault = {{ {text} }}\n"));
        assert_eq!(
            preset.timeline,
            [TimelineEntry {
                at: 30 * SECOND,
                fault: TimedFault { kind: fault, duration: Some(60 * SECOND) }
            }],
            "{text}"
        );
    }
    let preset = with(
        "[[timeline]]\nat = \"9s\"\nfault = { restart = \"n1\" }\n[[timeline]]\nat = \
         \"5s\"\nfault = { kill = \"n1\" }\n",
    );
    assert_eq!(preset.timeline.iter().map(|entry| entry.at.as_secs()).collect::<Vec<_>>(), [5, 9]);
}

/// The names of the variants of a table in a list.
fn variant_names(key: &str) -> Vec<&'static str> {
    Variant::all(&schema()["properties"][key]["items"])
        .iter()
        .flat_map(|variant| variant.tag().unwrap().1)
        .collect()
}

#[test]
fn attacks_and_expectations_are_parsed() {
    let name = |value: serde_json::Value, tag: &str| value[tag].as_str().unwrap().to_owned();
    for behavior in variant_names("adversary") {
        let more = match behavior {
            "slow" => "delay = \"2s\"\n",
            "spam" => "messages_per_second = 7\n",
            "double-spend" => "victim = \"n5\"\n",
            _ => "",
        };
        let preset =
            with(&format!("[[adversary]]\nnodes = \"n4\"\nbehavior = \"{behavior}\"\n{more}"));
        assert_eq!(
            name(serde_json::to_value(&preset.adversaries[0].attack).unwrap(), "behavior"),
            behavior
        );
        assert!(preset.attack(4).is_some() && preset.attack(5).is_none());
    }
    for what in variant_names("expect") {
        let figure = Figure::expected(what);
        let more = match (what, figure.map(Figure::unit)) {
            ("same-tip" | "synced" | "transactions-mined", _) => "",
            ("same-value", _) => "name = \"leader\"\n",
            ("events", _) => "kind = \"reorg\"\nat_most = 4\n",
            _ if what.starts_with("value") => "name = \"round\"\nat_least = 1\n",
            (_, Some(catalogue::Unit::Share)) => "at_most = \"40%\"\n",
            (_, Some(catalogue::Unit::Bytes)) => "at_most = \"1.5 MiB\"\n",
            (_, Some(catalogue::Unit::ByteRate)) => "at_most = \"1 kB/s\"\n",
            (_, Some(catalogue::Unit::Time)) => "at_most = \"300ms\"\n",
            _ => "at_least = 0\nat_most = 2\n",
        };
        let preset = with(&format!("[[expect]]\nwhat = \"{what}\"\n{more}by = \"1m\"\n"));
        let written = figure.and_then(Figure::expected_as).unwrap_or_else(|| what.to_owned());
        assert_eq!(
            name(serde_json::to_value(&preset.expectations[0].what).unwrap(), "what"),
            written
        );
        assert_eq!(parse(&preset.to_toml()).expectations, preset.expectations);
        assert_eq!(preset.expectations[0].by, Some(60 * SECOND));
    }
    let bounds = |text: &str| with(&format!("[[expect]]\n{text}\n")).expectations.remove(0);
    assert_eq!(bounds("what = \"memory\"\nat_most = \"1.5 MiB\"").at_most, Some(1_572_864.0));
    assert_eq!(bounds("what = \"block-propagation-p95\"\nat_most = \"300ms\"").at_most, Some(0.3));
    assert_eq!(bounds("what = \"reputation\"\nat_least = -2.5").at_least, Some(-2.5));
    let when = |text: &str| {
        with(&format!("[[expect]]\nwhat = \"same-tip\"\n{text}\n")).expectations[0].time()
    };
    assert_eq!((when("from = \"2m\""), when("")), (Some(120 * SECOND), None));
}

#[test]
fn names_of_earlier_releases_are_accepted() {
    let text = "title = \"T\"\nabout = \"A\"\nseed = 1\nduration = \"3m\"\nnodes = { count = 12 \
                }\ntopology = { kind = \"ring\" }\n[[adversary]]\nnodes = \"n4\"\nbehaviour = \
                \"withholding\"\n[[expect]]\nwhat = \"events\"\nkind = \"asked\"\nat_most = 9\n";
    let preset = parse(text);
    assert_eq!(
        preset.adversaries[0].attack,
        AttackKind::SelfishMining { followers: None, operator: None, strategy: Vec::new() }
    );
    assert_eq!(preset.expectations[0].what, What::Events { kind: "request-sent".to_owned() });
    // They also change a value that is written with its current name, and the other way round.
    for key in ["behavior", "behaviour"] {
        let silent = |entry: &str| {
            vec![
                format!("adversary.{entry}{key} = \"silent\""),
                "expect.0.kind = \"pulse\"".to_owned(),
            ]
        };
        for (text, changes) in
            [(text, silent("")), (&text.replace("behaviour", "behavior"), silent("0."))]
        {
            let changed = Preset::parse_with("mine", text, &changes)
                .unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(changed.adversaries[0].attack, AttackKind::Silent);
            assert_eq!(
                changed.expectations[0].what,
                What::Events { kind: "traffic-stats".to_owned() }
            );
        }
    }
    let group = text.replace(
        "nodes = { count = 12 }",
        "nodes = { count = 12, group = [{ name = \"far\", count = 2 }] }",
    );
    let changed =
        Preset::parse_with("mine", &group, &["nodes.group.0.timing = \"public\"".to_owned()]);
    assert!(
        changed.unwrap_or_else(|error| panic!("{error}")).nodes.groups[0]
            .settings
            .profile
            .is_some()
    );
    let twice = text.replace("behaviour", "behavior = \"silent\"\nbehaviour");
    assert!(
        Preset::parse("mine", &twice).unwrap_err().to_string().contains("unknown key `behaviour`")
    );
}

#[test]
fn rounded_shares_of_hash_power_are_scaled() {
    let pools = |shares: &[&str], count: u32| {
        let groups = (0..).zip(shares).map(|(pool, share)| {
            format!("[[nodes.group]]\nname = \"pool{pool}\"\ncount = 2\nhash_power = \"{share}\"\n")
        });
        Preset::parse(
            "mine",
            &format!(
                "title = \"T\"\nabout = \"A\"\nseed = 1\ntopology = {{ kind = \"mesh\" \
                 }}\n[nodes]\ncount = {count}\nmining = {{ nodes = \"all\", block_time = \"5s\", \
                 tries_per_second = 900 }}\n{}",
                groups.collect::<String>()
            ),
        )
    };
    let rates = |preset: &Preset| {
        (0..preset.nodes.count).map(|node| preset.hash_rate(node).unwrap()).collect::<Vec<_>>()
    };
    for shares in [["33.3%"; 3], ["33%"; 3], ["33.4%"; 3]] {
        assert_eq!(rates(&pools(&shares, 0).unwrap()), [900; 6]);
    }
    // The rest is for the other miners.
    assert_eq!(rates(&pools(&["49.9%", "49.9%"], 1).unwrap()), [9, 1_123, 1_123, 1_123, 1_123]);
    for (shares, count, problem) in [
        (["30%"; 3], 0, "less than 100%, but there are no other miners"),
        (["36%"; 3], 0, "more than 100%"),
        (["33.4%"; 3], 1, "more than 100%"),
    ] {
        let error = pools(&shares, count).unwrap_err().to_string();
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
fn honest_and_adversaries_select_nodes() {
    let preset = with(
        "[[adversary]]\nnodes = \"n3, n7\"\nbehavior = \"silent\"\n[[expect]]\nwhat = \
         \"same-tip\"\nnodes = \"honest\"\n[[expect]]\nwhat = \"bans-of\"\nnodes = \
         \"adversaries\"\nat_least = 1\n",
    );
    assert_eq!(preset.expectations[0].nodes, nodes("n0..n2, n4..n6, n8..n11"));
    assert_eq!(preset.expectations[1].nodes, nodes("n3, n7"));
}

#[test]
fn links_depend_on_the_seed() {
    let edges = |seed| Preset { seed, ..Preset::find("small-world-50").unwrap() }.edges();
    assert_eq!(edges(7), edges(7));
    assert_ne!(edges(7), edges(8));
}

#[test]
fn engine_rejects_too_many_nodes() {
    let thousand = Preset::find("thousand").unwrap();
    assert_eq!(thousand.rejected_by(EngineKind::Simulation), None);
    let reason = thousand.rejected_by(EngineKind::Sockets).unwrap();
    assert!(
        reason.contains("thousand has 1000 nodes")
            && reason.contains("200 at most")
            && reason.contains("simulation"),
        "{reason}"
    );
}

/// A value with more names than this gets "name" in the reference. The page explains them, or else
/// an error lists them.
const LISTED_NAMES: usize = 6;

/// The reference of a table: its keys if it has only one form, and otherwise its variants.
fn reference(table: &Value) -> String {
    let variants = Variant::all(table);
    match variants[0].tag() {
        _ if variants.len() == 1 => key_table(variants[0], std::ptr::eq(table, schema())),
        Some((tag, _)) => variant_table(&variants, tag),
        None => fault_table(&variants),
    }
}

/// The tables at the top level have sections of their own, so they get no rows.
fn key_table(table: Variant<'_>, is_top_level: bool) -> String {
    let mut text = "| Key | Value | Meaning |\n|---|---|---|\n".to_owned();
    for (key, property) in table.properties() {
        let kind = kind_of(property);
        if is_top_level && kind.contains("table") {
            continue;
        }

        let default = match property.get("default") {
            _ if table.required().any(|name| name == key) => " Required.".to_owned(),
            Some(default) => format!(" Default: `{default}`."),
            None => String::new(),
        };
        text.push_str(&format!("| `{key}` | {kind} | {}{default} |\n", summary(property)));
    }
    text
}

/// The variants that the key `tag` selects by name.
fn variant_table(variants: &[Variant<'_>], tag: &str) -> String {
    let mut text = format!("| `{tag}` | Meaning |\n|---|---|\n");
    for variant in variants {
        let keys = own_keys(*variant, variants, tag);
        let choices = variant.property(tag).unwrap()["oneOf"].as_array().into_iter().flatten();
        let mut meanings: Vec<_> = choices.map(summary).collect();
        meanings.push(summary(variant.0));

        for (name, meaning) in variant.tag().unwrap().1.into_iter().zip(meanings) {
            // The figures have a table of their own.
            if tag != "what" || Figure::expected(name).is_none() {
                text.push_str(&format!("| `{name}` | {meaning}{keys} |\n"));
            }
        }
    }
    text
}

/// Faults have no tag, so each one is listed under its first required key. The fault that changes
/// link conditions requires no key, and the page explains it in prose.
fn fault_table(variants: &[Variant<'_>]) -> String {
    let mut text = "| Fault | Value | Meaning |\n|---|---|---|\n".to_owned();
    for variant in variants {
        let Some(name) = variant.required().next() else { continue };
        let property = variant.property(name).unwrap();
        let (kind, meaning) = (kind_of(property), summary(property));
        let keys = own_keys(*variant, variants, name);
        text.push_str(&format!("| `{name}` | {kind} | {meaning}{keys} |\n"));
    }
    text
}

/// A sentence that names the keys which set a variant apart from most others, apart from the key
/// that selects the variant. Empty if there are no such keys.
fn own_keys(variant: Variant<'_>, variants: &[Variant<'_>], selector: &str) -> String {
    let mut own = Vec::new();
    for (key, _) in variant.properties() {
        let owners = variants.iter().filter(|other| other.property(key).is_some()).count();
        if key != selector && owners * 2 <= variants.len() {
            own.push(key);
        }
    }
    if own.is_empty() { String::new() } else { format!(" Takes `{}`.", own.join("`, `")) }
}

/// What a value is, in a word. Its range and an example are left to the schema and to the error for
/// a wrong one.
fn kind_of(property: &Value) -> String {
    match names(property) {
        Some(names) if names.len() > LISTED_NAMES => return "name".to_owned(),
        Some(names) => return format!("`{}`", names.join("`, `")),
        None => {}
    }
    let wanted = document::wanted(property);
    let kind = match property["type"].as_str() {
        Some("boolean") => "boolean",
        Some("array") if wanted.ends_with("tables") => "tables",
        Some("array") => "array",
        _ => wanted
            .trim_start_matches("an ")
            .trim_start_matches("a ")
            .split([' ', ','])
            .next()
            .unwrap(),
    };
    kind.to_owned()
}

/// The first paragraph of a schema's description. Further paragraphs appear only in the schema.
fn summary(schema: &Value) -> &str {
    let description =
        schema["description"].as_str().unwrap_or_else(|| panic!("{schema} has no description"));
    description.split("\n\n").next().unwrap()
}

/// The names that a value can have, and their meaning.
fn choices(schema: &Value) -> String {
    let rows = schema["oneOf"].as_array().unwrap().iter();
    let rows = rows.map(|name| {
        format!(
            "| `{}` | {} |\n",
            name["const"].as_str().unwrap(),
            name["description"].as_str().unwrap()
        )
    });
    format!("| Name | Meaning |\n|---|---|\n{}", rows.collect::<String>())
}

/// Each `<!-- reference: PATH -->` in the documentation is followed by tables that derive from the
/// types. To update them: `UPDATE_DOCS=1 cargo test -p rumormill-scenario
/// reference_in_documentation`.
#[test]
fn reference_in_documentation_is_up_to_date() {
    let page = check_reference("stage.md", 1);
    let figures = check_reference("figures.md", 1);
    let presets = check_reference("presets.md", 10);
    for (name, _) in BUILT_IN {
        assert!(
            presets.contains(&format!("`{name}`")),
            "docs/reference/presets.md does not have the preset `{name}`"
        );
    }
    for event in schema()
        .pointer("/properties/timeline/items/oneOf/3/properties/when")
        .and_then(names)
        .unwrap()
    {
        assert!(
            page.contains(&format!("| `{event}` |")),
            "docs/reference/stage.md does not have the event `{event}`"
        );
    }
    for figure in schema()
        .pointer("/properties/stage/items/oneOf/3/properties/figure")
        .and_then(names)
        .unwrap()
    {
        let is_described = page.contains(&format!("`{figure}`"))
            || figures.contains(&format!("\n| `{}` |", figure.replace('-', "_")));
        assert!(is_described, "docs/reference/stage.md does not have the figure `{figure}`");
    }
}

/// Checks or updates a page with at least so many generated parts, and returns it.
fn check_reference(name: &str, parts: usize) -> String {
    const MARKER: &str = "<!-- reference: ";
    let path = format!("{}/../docs/reference/{name}", env!("CARGO_MANIFEST_DIR"));
    let page = std::fs::read_to_string(&path).unwrap();
    let mut sections = page.split(MARKER);
    let mut updated = sections.next().unwrap().to_owned();
    let mut count = 0;
    for section in sections {
        let (pointer, rest) = section.split_once(" -->\n").unwrap();
        let (_, rest) = rest.split_once("<!-- end -->").unwrap();
        let tables = match schema().pointer(pointer) {
            Some(part) if names(part).is_some() => choices(part),
            Some(part) => reference(part),
            None if pointer == "figures" => catalogue::manual::table(),
            None => panic!("{pointer}"),
        };
        updated.push_str(&format!("{MARKER}{pointer} -->\n{tables}<!-- end -->{rest}"));
        count += 1;
    }
    assert!(count >= parts, "{count}");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(path, &updated).unwrap();
    } else {
        assert!(
            page == updated,
            "docs/reference/{name} is out of date: run this test with UPDATE_DOCS=1"
        );
    }
    page
}

#[test]
fn examples_in_documentation_are_valid() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/presets.md");
    let page = std::fs::read_to_string(path).unwrap();
    // An example's network file is found relative to the page.
    let parse = |text: &str| Preset::parse(path, text).unwrap_or_else(|error| panic!("{error}"));
    let mut blocks = 0;
    for block in page.split("```toml\n").skip(1) {
        let text = block.split("```").next().unwrap();
        if text.contains("title =") {
            parse(text);
        } else {
            // Fragments are for twelve nodes, of which the last one joins later.
            let nodes = if text.contains("[nodes]") {
                ""
            } else {
                "[nodes]\ncount = 12\nstarts = \"n0..n10\"\n"
            };
            let topology =
                if text.contains("[topology]") { "" } else { "[topology]\nkind = \"ring\"\n" };
            parse(&format!(
                "title = \"T\"\nabout = \"A\"\nseed = 1\nduration = \
                 \"10m\"\n{nodes}{topology}{text}"
            ));
        }
        blocks += 1;
    }
    assert!(blocks >= 8, "only {blocks} examples");
}

#[test]
fn fan_out_stays_chosen_or_automatic_when_a_preset_is_saved() {
    for (changes, fan_out) in [(vec![], None), (vec!["relay.fan_out = 3".to_owned()], Some(3))] {
        let text = Preset::find_with("mesh-16", &changes).unwrap().to_toml();
        let mut config = rumormill_node::proto::Config::default();
        Preset::parse("saved", &text).unwrap().tuning().apply(&mut config);
        assert_eq!(config.relay.fan_out, fan_out, "{text}");
    }
}

#[test]
fn values_can_be_changed_for_one_run() {
    let changes =
        ["relay.fan_out = 5", "links.latency = \"70ms\"", "duration = \"9m\""].map(str::to_owned);
    let (before, changed) =
        (Preset::find("mesh-16").unwrap(), Preset::find_with("mesh-16", &changes).unwrap());
    assert_eq!((changed.relay.fan_out, changed.duration), (Some(5), Some(540 * SECOND)));
    assert_eq!(changed.links.change.latency, Some(Duration::from_millis(70)));
    assert_eq!(changed.nodes, before.nodes, "other values stay");
    let ring =
        Preset::find_with("small-world-50", &["topology.kind = \"ring\"".to_owned()]).unwrap();
    assert_eq!(ring.topology, Topology::Ring, "the keys of the old topology do not");
    let spam = Preset::find_with(
        "selfish-mining",
        &["adversary = { behavior = \"spam\", messages_per_second = 50 }".to_owned()],
    )
    .unwrap();
    assert!(spam.adversaries.iter().all(|some| matches!(some.attack, AttackKind::Spam { .. })));
    let error =
        Preset::find_with("mesh-16", &["relay.fanout = 5".to_owned(), "seed = \"x\"".to_owned()])
            .unwrap_err()
            .to_string();
    assert!(
        error.contains("2 mistakes") && error.contains("did you mean `relay.fan_out`?"),
        "{error}"
    );
    assert!(error.contains("--> --set:1:7") && error.contains("--> --set:2:8"), "{error}");
}

#[test]
fn fault_is_read_as_in_a_preset_and_in_words() {
    let expected = TimedFault { kind: Fault::DiskFull(nodes("n3")), duration: Some(20 * SECOND) };
    for text in
        ["disk_full = \"n3\", for = \"20s\"", "disk_full=n3 for=20s", "for=20s disk_full=n3"]
    {
        assert_eq!(crate::preset::read_fault(text, 4), Ok(expected.clone()), "{text}");
    }
    let partition = crate::preset::read_fault("partition = [[\"n0..n1\"], [\"n2\"]]", 4).unwrap();
    assert_eq!(partition.kind, Fault::Partition { groups: vec![nodes("n0..n1"), nodes("n2")] });
    for (text, part) in [
        ("kill=n4", "there is no n4; the last node is n3"),
        ("kil=n3", "did you mean `kill`?"),
        ("kill n3", "write KEY=VALUE"),
        ("kill=n3 for=x", "wanted: a duration"),
        ("for=3s", "the fault itself is missing; add one of pause, kill"),
        ("", "the fault itself is missing"),
        ("} , x = {", "KEY=VALUE"),
    ] {
        let error = crate::preset::read_fault(text, 4).unwrap_err();
        assert!(error.contains(part), "{text}: {error}");
    }
}

#[test]
fn parameters_have_any_names_and_what_json_can_hold() {
    let with = |change: &str| {
        Preset::find_with("hello", &[preset_change(change).unwrap()]).map(|preset| preset.params)
    };
    for change in ["batch=-2", "rate=0.1", "mode=fast", "lies=true", "weights.n1=[1, 'a']"] {
        assert_eq!(
            with(&format!("params.{change}")).unwrap(),
            read_param(change).unwrap(),
            "{change}"
        );
    }
    assert_eq!(
        serde_json::json!(read_param("a.b=[-2, 0.1, 'c']").unwrap()),
        serde_json::json!({ "a": { "b": [-2, 0.1, "c"] } })
    );
    for change in ["rate=nan", "day=2026-01-01"] {
        assert!(
            with(&format!("params.{change}"))
                .unwrap_err()
                .to_string()
                .contains("wanted: a string, a number"),
            "{change}"
        );
        assert!(read_param(change).is_err(), "{change}");
    }
    assert_eq!(read_param("lies=False"), read_param("lies=false"));
    assert!(with("params=1").is_err() && read_param("batch").is_err());
}
