//! The text of each kind of mistake.

use super::*;

mod advice;
mod blame;
mod faults;
mod limits;
mod story;
mod variation;

const GOOD: &str = "title = \"T\"\nabout = \"A\"\nseed = 1\nduration = \"2m\"\n\n[nodes]\ncount = \
                    12\n\n[topology]\nkind = \"ring\"\n";

/// The number of mistakes in a text, and the report.
fn rejected(text: &str) -> (usize, String) {
    match Preset::parse("mine.toml", text) {
        Err(PresetError::Wrong { report, mistakes, name }) => {
            assert_eq!(name, "mine.toml");
            assert_eq!(report.matches("error: ").count(), mistakes, "{report}");
            (mistakes, report)
        }
        other => panic!("expected mistakes: {other:?}"),
    }
}

/// The valid preset with one change.
fn change(from: &str, to: &str) -> String {
    assert!(GOOD.contains(from), "{from}");
    GOOD.replacen(from, to, 1)
}

/// The valid preset with more at its end.
fn add(more: &str) -> String {
    format!("{GOOD}\n{more}")
}

fn fault(at: &str, fault: &str) -> String {
    add(&format!("[[timeline]]\nat = \"{at}\"\nfault = {{ {fault} }}"))
}

/// Each text has exactly one mistake, which is reported as `message | marked text | label | note`.
fn check(cases: &[(String, &str)]) {
    let mut differences = String::new();
    for (text, expected) in cases {
        let (_, report) = rejected(text);
        let found = report.split("\n\n").map(short).collect::<Vec<_>>().join("\n  and: ");
        if found != *expected {
            differences.push_str(&format!("expected: {expected}\n   found: {found}\n"));
        }
    }
    assert!(differences.is_empty(), "{differences}");
}

fn short(report: &str) -> String {
    let lines: Vec<&str> = report.lines().collect();
    let message = lines[0].split_once(": ").unwrap().1;
    let source = lines[3].split_once(" | ").unwrap().1;
    let below = lines[4].split_once(" | ").unwrap().1;
    let start = below.find('^').unwrap();
    let carets = below[start..].chars().take_while(|c| *c == '^').count();
    let marked: String = source.chars().skip(below[..start].chars().count()).take(carets).collect();
    let label = below[start + carets..].trim();
    let note = lines.get(5).map_or("", |line| line.split_once(" = ").unwrap().1);
    [message, &marked, label, note].join(" | ").trim_end_matches([' ', '|']).to_owned()
}

#[test]
fn mistake_is_shown_with_file_line_column_caret_and_nearest_name() {
    let (mistakes, report) = rejected(&GOOD.replace("count = 12", "\tcuont = 12 # twelve"));
    assert_eq!(mistakes, 1);
    let expected = "\
error: unknown key `cuont` in [nodes]
 --> mine.toml:7:2
  |
7 | \tcuont = 12 # twelve
  | \t^^^^^ did you mean `count`?
  = allowed: count, mining, starts, max_inbound, max_outbound, peer_exchange, kademlia, \
             profile, networks, sync, bandwidth, download, uploads, nat, hole_punching, group";
    assert_eq!(report, expected);
    let error = Preset::parse("mine.toml", &GOOD.replace("12", "0")).unwrap_err().to_string();
    assert!(
        error.starts_with(
            "the preset \"mine.toml\" has a mistake:\n\nerror: there are no nodes\n --> \
             mine.toml:7:9\n"
        ),
        "{error}"
    );
}

#[test]
fn keys() {
    const ALLOWED: &str = "allowed: title, about, headline, speed, seed, engine, transport, \
                           duration, measure_from, judged, nodes, chain, topology, links, relay, \
                           sync, reputation, discovery, timing, traffic, timeline, adversary, \
                           expect, params, stage, needs_protocol, main_panel, draw";
    check(&[
        (
            change("seed = 1", "seed = 1\nsead = 3"),
            &format!("unknown key `sead` in the preset | sead | did you mean `seed`? | {ALLOWED}"),
        ),
        (
            change("seed = 1", "seed = 1\nmoonshine = 3"),
            &format!("unknown key `moonshine` in the preset | moonshine |  | {ALLOWED}"),
        ),
        (
            change("seed = 1\n", ""),
            "`seed` is missing in the preset | t |  | seed: an integer, at least 0",
        ),
        (
            change("seed", "sede"),
            &format!("unknown key `sede` in the preset | sede | did you mean `seed`? | {ALLOWED}"),
        ),
        (
            change("[topology]", "[topolgy]"),
            &format!(
                "unknown key `topolgy` in the preset | topolgy | did you mean `topology`? | \
                 {ALLOWED}"
            ),
        ),
    ]);
}

#[test]
fn values() {
    let mining = |text: &str| {
        change("count = 12", &format!("count = 12\nmining = {{ nodes = \"n0\", {text} }}"))
    };
    check(&[
        (change("seed = 1", "seed = -1"), "`seed` is -1 | -1 | wanted: an integer, at least 0"),
        (
            change("seed = 1", "seed = \"x\""),
            r#"`seed` is "x" | "x" | wanted: an integer, at least 0"#,
        ),
        (change("title = \"T\"", "title = [1]"), "`title` is an array | [1] | wanted: a string"),
        (
            change("2m", "2 moons"),
            concat!(
                r#"`duration` is "2 moons" | "2 moons" | "#,
                r#"wanted: a duration such as "250ms" or "3m", 1s to 7days"#,
            ),
        ),
        (
            change("2m", "1,5m"),
            concat!(
                r#"`duration` is "1,5m" | "1,5m" | "#,
                r#"wanted: a duration such as "250ms" or "3m", 1s to 7days | "#,
                "write decimals with a point, not with a comma",
            ),
        ),
        (
            change("\"2m\"", "2"),
            r#"`duration` is 2 | 2 | wanted: a duration such as "250ms" or "3m", 1s to 7days"#,
        ),
        (
            change("seed = 1", "seed = 1\nengine = \"socket\""),
            concat!(
                r#"unknown `engine` "socket" | "socket" | did you mean `sockets`? | "#,
                "allowed: simulation, sockets",
            ),
        ),
        (change("seed = 1", "seed = 1\nnodes = 3"), "invalid TOML | nodes | duplicate key"),
        (
            mining("block_time = \"1ms\""),
            concat!(
                r#"`block_time` is "1ms" | "1ms" | "#,
                r#"wanted: a duration such as "250ms" or "3m", 100ms to 1h"#,
            ),
        ),
        (
            mining("block_time = \"5s\", seal = \"spice\""),
            concat!(
                r#"unknown `seal` "spice" | "spice" | did you mean `space`? | "#,
                "allowed: work, space, clock",
            ),
        ),
        (
            mining("block_time = \"5s\", tries_per_second = 0"),
            "`tries_per_second` is 0 | 0 | wanted: an integer, 1 to 10000000",
        ),
        (
            add("[traffic]\ntransactions_per_second = nan"),
            "`transactions_per_second` is nan | nan | wanted: a number, 0 to 100000",
        ),
        (
            add("[links]\nloss = \"200%\""),
            r#"`loss` is "200%" | "200%" | wanted: a share such as "2%" or 0.02, 0% to 100%"#,
        ),
        (
            add("[links]\nbandwidth = \"10 MB\""),
            concat!(
                r#"`bandwidth` is "10 MB" | "10 MB" | "#,
                r#"wanted: a bandwidth such as "10 MB/s" or "1 Mbit/s", 125 B/s to 12500 MB/s"#,
            ),
        ),
        (
            add("[links]\nprofile = \"lagy\""),
            concat!(
                r#"unknown `profile` "lagy" | "lagy" | did you mean `laggy`? | "#,
                "allowed: lab, home, laggy, constrained, bad",
            ),
        ),
        (
            add("[links]\nlatency = \"6s\""),
            concat!(
                r#"with a `latency` above 5s nodes cannot connect | "6s" | "#,
                "wanted: at most 5s; a fault can set up to 1m",
            ),
        ),
        (
            add("[links]\ncut = true"),
            "`cut` applies to some links, not to all | cut | use it in [[links.between]] or in a \
             fault",
        ),
        (
            add("timeline = 3"),
            "unknown key `timeline` in [topology] | timeline |  | allowed: kind, link, degree, \
             arity, width, rewire, region, bridges, latency, degrees, edges, file, sha256, \
             latency_per_km",
        ),
        (
            add("[[links.between]]\nfrom = \"n0\"\nto = \"n1\""),
            "this entry changes nothing | [[links.between]] | add a `profile`, or a condition \
             such as `latency`",
        ),
        (
            add("[chain]\nnodes = \"n0\""),
            "`nodes` selects who has the blocks, but there are none | nodes | `blocks` is missing",
        ),
    ]);
}

#[test]
fn nodes() {
    let group = |text: &str| add(&format!("[[nodes.group]]\nname = \"late\"\ncount = 1\n{text}"));
    check(&[
        (
            change("count = 12", "count = 12\nstarts = \"n0..n12\""),
            r#"there is no n12 | "n0..n12" | the last node is n11"#,
        ),
        (
            change("count = 12", "count = 12\nstarts = \"hones\""),
            concat!(
                r#""hones" names no nodes | "hones" | did you mean `honest`? | "#,
                "allowed: all, none, n0 to n11, ranges such as n0..n11, adversaries, ",
                "honest; several are separated by commas",
            ),
        ),
        (
            change("count = 12", "count = 201"),
            concat!(
                r#"201 nodes, but engine = "sockets" runs 200 at most | 201 | "#,
                r#"each node has its own sockets and tasks; engine = "simulation" runs more"#,
            ),
        ),
        (
            change("count = 12", "count = 20001"),
            "`count` is 20001 | 20001 | wanted: an integer, 0 to 20000",
        ),
        (change("count = 12\n", ""), "there are no nodes | [nodes] | `count` must be at least 1"),
        (
            add("[[nodes.group]]\nname = \"n3\"\ncount = 1"),
            concat!(
                r#"a group cannot be named "n3" | "n3" | "#,
                "wanted: letters, digits, - and _; not the name of a node or another group, ",
                "nor `honest` or `adversaries`",
            ),
        ),
        (
            group("joins = \"3m\""),
            r#"`joins` is after the end of the run | "3m" | the run ends at 2m"#,
        ),
        (
            group("mining = true"),
            concat!(
                "a group mines, but `mining` is missing in [nodes] | mining | ",
                r#"add mining = { nodes = "none", block_time = "5s" } to [nodes]"#,
            ),
        ),
    ]);
}

#[test]
fn mining_needs_a_miner() {
    let mining = "count = 12\nmining = { nodes = \"none\", block_time = \"5s\" }";
    let group = |mines| {
        change(
            "count = 12",
            &format!("{mining}\n[[nodes.group]]\nname = \"more\"\ncount = 1\nmining = {mines}"),
        )
    };
    check(&[
        (
            change("count = 12", mining),
            "no node mines | mining | select nodes, add a group with mining = true, or remove it",
        ),
        (
            group(false),
            "no node mines | mining | select nodes, add a group with mining = true, or remove it",
        ),
    ]);
    let preset = Preset::parse("mine.toml", &group(true)).unwrap();
    assert!(crate::preset::Plan::new(&preset).mines);
}

#[test]
fn topologies() {
    let kind = |text: &str| change("kind = \"ring\"", text);
    let region =
        "[[topology.region]]\nname = \"europe\"\nnodes = \"n0..n5\"\n[[topology.region]]\nname = ";
    // The misspelled name is taken for the nearest one, so that its nodes have a region and the
    // timeline can use it.
    let misspelled = format!(
        "kind = \"regions\"\n{}\"us-east\"\nnodes = \"n6..n11\"\n[[timeline]]\nat = \"1s\"\nfault \
         = {{ kill = \"europe\" }}",
        region.replace("europe", "europ")
    );
    check(&[
        (
            kind("kind = \"smal-world\"\ndegree = 4"),
            concat!(
                r#"unknown `kind` "smal-world" | "smal-world" | did you mean `small-world`? | "#,
                "allowed: line, ring, star, mesh, tree, grid, random, small-world, scale-free, ",
                "regions, degrees, edges, file",
            ),
        ),
        (
            kind("kind = \"ring\"\ndegree = 4"),
            r#"`degree` cannot be used with kind = "ring" | degree |  | allowed: link"#,
        ),
        (
            kind("kind = \"random\""),
            r#"kind = "random" needs `degree` | "random" |  | degree: an integer, 1 to 1000"#,
        ),
        (
            kind("kind = \"random\"\ndegree = 12"),
            "a `degree` of 12 is impossible with 12 nodes | 12 | at most 11: a node has that many \
             others",
        ),
        (
            kind("kind = \"random\"\ndegree = 1"),
            "a `degree` of 1 is impossible with 12 nodes | 1 | at least 2, or the nodes are not \
             connected",
        ),
        (
            kind("kind = \"small-world\"\ndegree = 3"),
            "a `degree` of 3 is impossible with 12 nodes | 3 | wanted: an even number, half of it \
             to either side",
        ),
        (
            kind(
                "kind = \"degrees\"\ndegrees = [{ degree = 2, share = \"70%\" }, { degree = 4, \
                 share = \"20%\" }]",
            ),
            concat!(
                r#"the shares add up to 90% | [{ degree = 2, share = "70%" }, "#,
                r#"{ degree = 4, share = "20%" }] | wanted: 100%"#,
            ),
        ),
        (
            kind("edges = [[\"n0\"]]"),
            r#"`edges` has 1 entry | ["n0"] | wanted: a pair of nodes such as ["n0", "n1"]"#,
        ),
        (
            kind("edges = [[\"n0\", \"n0\"]]"),
            concat!(
                r#"a node cannot be linked to itself | ["n0", "n0"] | "#,
                r#"wanted: two different nodes such as ["n0", "n1"]"#,
            ),
        ),
        (
            kind("edges = [[\"n0\", \"n1..n2\"]]"),
            r#"n1..n2 is not one node | "n1..n2" | wanted: a node such as "n0""#,
        ),
        (
            kind(""),
            "`kind` is missing in [topology] | [topology] |  | kind: one of line, ring, star, \
             mesh, tree, grid, random, small-world, scale-free, regions, degrees, edges, file",
        ),
        (
            kind(&format!("kind = \"regions\"\n{region}\"us-east\"\nnodes = \"n5..n11\"")),
            r#"n5 is in two regions | "n5..n11" | it is in europe already"#,
        ),
        (
            kind(&format!("kind = \"regions\"\n{region}\"us-east\"\nnodes = \"n6..n10\"")),
            "n11 is in no region | [topology] | add a [[topology.region]], or select more nodes \
             in one",
        ),
        (
            kind(&format!("kind = \"regions\"\n{region}\"europe\"\nnodes = \"n6..n11\"")),
            r#"the name "europe" is taken | "europe" | by another region or a group"#,
        ),
        (
            kind(&misspelled),
            concat!(
                r#"there is no region "europ" | "europ" | did you mean `europe`? | "#,
                "allowed: us-east, us-west, south-america, europe, africa, south-asia, ",
                "south-east-asia, east-asia, australia",
            ),
        ),
    ]);
    let (_, report) = rejected(
        &GOOD
            .replace("ring", "mesh")
            .replace("seed", "engine = \"simulation\"\nseed")
            .replace("12", "1000"),
    );
    assert!(
        report.contains("1000 nodes has up to 500000 links") && report.contains("at most 250000"),
        "{report}"
    );
}

#[test]
fn timelines() {
    check(&[
        (
            fault("3m", "kill = \"n3\""),
            r#"`at` is after the end of the run | "3m" | the run ends at 2m"#,
        ),
        (
            fault("90s", "kill = \"n3\", for = \"60s\""),
            concat!(
                r#"this fault is undone after the end of the run | "60s" | "#,
                "the run ends 30s after it begins",
            ),
        ),
        (
            fault("1s", "partition = [[\"n0..n5\"], [\"n5..n11\"]]"),
            r#"n5 is in two groups of the partition | ["n5..n11"] | a node can be in one group"#,
        ),
        (
            fault("1s", "partition = [[\"all\"]]"),
            concat!(
                r#"this partition separates no nodes | [["all"]] | "#,
                "wanted: two groups, or one without all nodes",
            ),
        ),
        (
            fault("1s", "partition = \"n0\""),
            concat!(
                r#"`partition` is "n0" | "n0" | "#,
                r#"wanted: an array of groups such as [["n0..n5"], ["n6", "n8"]]"#,
            ),
        ),
        (
            fault("1s", "kill = \"n3\", pause = \"n3\""),
            "`pause` cannot be used with `kill` | pause | use a separate entry; several can have \
             the same time | allowed: kill, for, undo, number",
        ),
        (
            fault("1s", "by = \"n0\""),
            concat!(
                r#"the fault itself is missing | { by = "n0" } | "#,
                "add one of ban, unban, disconnect, connect, forget",
            ),
        ),
        (
            fault("1s", "ban = \"n1\", from = \"n0\""),
            "`from` cannot be used with `ban` | from | did you mean `by`? | allowed: ban, by, for, \
             undo, number",
        ),
        (
            fault("1s", "kil = \"n3\""),
            "unknown key `kil` in [timeline.fault] | kil | did you mean `kill`? | allowed: kill, \
             for, undo, number",
        ),
        (
            fault("1s", "join = \"n3\""),
            concat!(
                r#"n3 runs from the start and cannot join | "n3" | "#,
                "leave it out of `starts` in [nodes], or use `restart`",
            ),
        ),
        (
            fault("1s", "restart = \"n3\", for = \"3s\""),
            "this fault cannot be undone | for | remove `for`, and add a `kill` or a `leave`",
        ),
        (
            fault("1s", "clock_skew = \"5m\""),
            concat!(
                r#"`clock_skew` needs `nodes` | { clock_skew = "5m" } | "#,
                "add `nodes`: nodes whose clocks are wrong | ",
                r#"nodes: nodes such as "all", "n2", "n0..n3" or "n0, n4""#,
            ),
        ),
        (
            fault("1s", "clock_skew = \"0s\", nodes = \"n1\""),
            concat!(
                r#"`clock_skew` is "0s" | "0s" | "#,
                r#"wanted: a duration such as "5m" or "-5m", 1ms to 1day"#,
            ),
        ),
        (
            fault("1s", "cut = true, nodes = \"n1\""),
            "`nodes` cannot be used with `cut` | nodes | remove `nodes` | allowed: latency, \
             jitter, loss, bandwidth, reorder, duplicate, corrupt, cut, from, to, one_way, for, \
             undo, number",
        ),
        (
            fault("1s", "kill = \"none\""),
            r#"none of the 12 nodes is selected | "none" | select at least one"#,
        ),
        (
            fault("1s", "kill = 3"),
            r#"`kill` is 3 | 3 | wanted: nodes such as "all", "n2", "n0..n3" or "n0, n4""#,
        ),
        (
            fault("1s", "latency = \"2m\""),
            r#"`latency` is "2m" | "2m" | wanted: a duration such as "250ms" or "3m", 0s to 1m"#,
        ),
        // The nodes are a ring of twelve.
        (
            fault("1s", "cut = true, from = \"n0\", to = \"n5..n6\""),
            r#"no link goes from n0 to n5..n6 | "n5..n6" | wanted: nodes that the topology links"#,
        ),
        (
            fault("1s", "latency = \"1s\", from = \"n3\", to = \"n3\""),
            r#"no link goes from n3 to n3 | "n3" | wanted: nodes that the topology links"#,
        ),
    ]);
    for valid in ["from = \"n0\", to = \"n11\"", "from = \"n5\"", "to = \"n5\", one_way = true"] {
        let text = fault("1s", &format!("latency = \"1s\", {valid}"));
        assert!(Preset::parse("mine.toml", &text).is_ok(), "{valid}");
    }
    let seeking = fault("1s", "cut = true, from = \"n0\", to = \"n6\"")
        .replace("count = 12", "count = 12\npeer_exchange = true");
    assert!(
        Preset::parse("mine.toml", &seeking).is_ok(),
        "nodes that look for peers may create this link"
    );
}

#[test]
fn adversaries() {
    let adversary = |text: &str| add(&format!("[[adversary]]\nnodes = \"n1\"\n{text}"));
    check(&[
        (
            adversary("behavior = \"eclypse\""),
            concat!(
                r#"unknown `behavior` "eclypse" | "eclypse" | did you mean `eclipse`? | "#,
                "allowed: silent, slow, spam, invalid-blocks, invalid-transactions, ",
                "header-flood, withheld-bodies, selfish-mining, double-spend, equivocation, ",
                "stale-announcer, slow-loris, ban-baiting, eclipse, sybil, liar",
            ),
        ),
        (
            adversary("behavior = \"spam\""),
            concat!(
                r#"behavior = "spam" needs `messages_per_second` | "spam" |  | "#,
                "messages_per_second: an integer, 1 to 100000",
            ),
        ),
        (
            adversary("behavior = \"silent\"\ndelay = \"1s\""),
            concat!(
                r#"`delay` cannot be used with behavior = "silent" | delay | "#,
                r#"remove it, or set behavior = "slow" too | allowed: nodes"#,
            ),
        ),
        (
            adversary(
                "behavior = \"silent\"\n[[adversary]]\nnodes = \"n0..n2\"\nbehavior = \"silent\"",
            ),
            r#"n1 is an adversary twice | "n0..n2" | a node has one behavior"#,
        ),
        (
            add("[[adversary]]\nnodes = \"honest\"\nbehavior = \"silent\""),
            concat!(
                r#""honest" names no nodes | "honest" |  | "#,
                "allowed: all, none, n0 to n11, ",
                "ranges such as n0..n11; several are separated by commas",
            ),
        ),
        (
            adversary("behavior = \"silent\"\n[[expect]]\nwhat = \"same-tip\"\nnodes = \"n0..n2\""),
            concat!(
                r#"n1 is an adversary, so it need not agree with the others | "n0..n2" | "#,
                r#"leave it out, or select "honest""#,
            ),
        ),
    ]);
}

#[test]
fn sizes_name_their_limits() {
    check(&[(
        add("[chain]\npadding = \"20 MB\""),
        concat!(
            r#"`padding` is "20 MB" | "20 MB" | "#,
            r#"wanted: a size such as "10 kB" or "1.5 MiB", 0 B to 16 MiB"#,
        ),
    )]);
}

#[test]
fn expectations() {
    let expect = |text: &str| add(&format!("[[expect]]\n{text}"));
    check(&[
        (
            expect("what = \"same-tip\"\nby = \"121s\""),
            r#"`by` is after the end of the run | "121s" | the run ends at 2m"#,
        ),
        (
            expect("what = \"same-tip\"\nat_most = 3"),
            concat!(
                r#"`at_most` cannot be used with what = "same-tip" | at_most |  | "#,
                "allowed: nodes, by, from, after, within",
            ),
        ),
        (
            expect("what = \"memory\"\nat_most = \"3s\""),
            r#"`at_most` is "3s" | "3s" | wanted: a size such as "10 kB" or "1.5 MiB""#,
        ),
        (
            expect("what = \"block-propagation-p50\"\nat_most = 300"),
            r#"`at_most` is 300 | 300 | wanted: a duration such as "250ms" or "3m", 0s to 7days"#,
        ),
        (
            expect("what = \"bans\"\nat_most = 0.5"),
            "`at_most` is 0.5 | 0.5 | wanted: an integer, at least 0",
        ),
        (
            expect("what = \"bans\""),
            concat!(
                r#"this expectation has no bound | "bans" | "#,
                "wanted: at_least or at_most, an integer such as 3",
            ),
        ),
        (
            expect("what = \"bans\"\nat_least = 3\nat_most = 2"),
            "`at_least` is more than `at_most` | 3 | wanted: at most the value of `at_most`",
        ),
        (
            expect("what = \"sametip\""),
            r#"unknown `what` "sametip" | "sametip" | did you mean `same-tip`?"#,
        ),
        (
            expect("what = \"same-tip\"\nby = \"1m\"\nfrom = \"1m\""),
            "`by` and `from` cannot be used together | from | `by`: evaluated once, at that time; \
             `from`: at every moment from that time",
        ),
        (
            expect("what = \"memory\"\nat_most = \"1 MB\"\nnodes = \"n0\""),
            "`nodes` has no effect on this measurement | nodes | it covers the whole network: \
             remove `nodes`",
        ),
        (
            expect("what = \"synced\"").replace("duration = \"2m\"\n", ""),
            "this is evaluated at the end of the run, but the run has no end | [[expect]] | add a \
             `duration` to the preset, or a `by` to this expectation",
        ),
    ]);
    let kind = |text: &str| {
        short(&rejected(&expect(&format!("what = \"events\"\nat_most = 0\n{text}"))).1)
    };
    assert!(kind("").starts_with(
        "what = \"events\" needs `kind` | \"events\" |  | kind: one of started, stored-blocks"
    ));
    assert!(
        kind("kind = \"baned\"").starts_with(
            "unknown `kind` \"baned\" | \"baned\" | did you mean `banned`? | allowed: "
        )
    );
    for global in [
        "\"memory\"\nat_most = \"1 MB\"",
        "\"block-propagation-p95\"\nat_most = \"1s\"",
        "\"transactions-mined\"",
    ] {
        let with = |nodes: &str| {
            Preset::parse("mine.toml", &expect(&format!("what = {global}\nnodes = \"{nodes}\"")))
        };
        assert!(with("all").is_ok() && with("n0").is_err(), "{global}");
    }
}

#[test]
fn warnings_do_not_reject_a_preset() {
    let warnings = |text: &str| {
        let preset = Preset::parse("mine.toml", text).unwrap_or_else(|error| panic!("{error}"));
        assert!(
            preset.warnings.iter().all(|warning| warning.starts_with("warning: ")),
            "{:?}",
            preset.warnings
        );
        preset.warnings.iter().map(|warning| short(warning)).collect::<Vec<_>>()
    };
    let islands = change("kind = \"ring\"", "edges = [[\"n0\", \"n1\"]]");
    assert_eq!(
        warnings(&islands),
        ["no path leads from n0 to n2 | edges | the parts of the network stay separate: add \
          links, or set peer_exchange in [nodes]"]
    );
    let seeking = islands.replace("[topology]", "peer_exchange = true\n[topology]");
    assert_eq!(
        warnings(&seeking),
        ["no path leads from n0 to n2 | edges | n2 gets the address of n0, so that the parts of \
          the network can find each other"]
    );
    let rule = |from: &str, to: &str| {
        add(&format!("[[links.between]]\nfrom = \"{from}\"\nto = \"{to}\"\nlatency = \"9ms\""))
    };
    for (from, to) in [("n0", "n5"), ("n5", "n0"), ("n0..n2", "n5..n7")] {
        let no_effect = format!(
            "this entry has no effect: no link goes from {from} to {to} | \"{to}\" | select nodes \
             that the topology links"
        );
        assert_eq!(warnings(&rule(from, to)), [no_effect]);
    }
    for (from, to) in [("n0", "n11"), ("n1", "n0"), ("n0..n2", "n2..n7"), ("all", "all")] {
        assert_eq!(warnings(&rule(from, to)), Vec::<String>::new());
    }
    // Nodes that look for peers may connect.
    assert_eq!(
        warnings(&rule("n0", "n5").replace("[topology]", "kademlia = true\n[topology]")),
        Vec::<String>::new()
    );
}

#[test]
fn all_mistakes_are_reported_in_the_order_of_the_file() {
    let text = GOOD
        .replace("seed = 1", "seed = 1.5")
        .replace("2m", "2x")
        .replace("12", "0")
        .replace("ring", "rnig");
    let (mistakes, report) = rejected(&format!(
        "{text}\n[links]\nloss = 2\njitter = \"x\"\n[[timeline]]\nat = \"1s\"\nfault = \
         3\n[[expect]]\nwho = 3\n"
    ));
    let places: Vec<&str> =
        report.lines().filter_map(|line| line.trim().strip_prefix("--> mine.toml:")).collect();
    assert_eq!(places, ["3:8", "4:12", "7:9", "10:8", "13:8", "14:10", "17:9", "18:1", "19:1"]);
    assert_eq!(mistakes, 9);
}

#[test]
fn syntax_errors_are_reported_without_their_consequences() {
    let text = GOOD
        .replace("seed = 1", "seed = = 1")
        .replace("kind = \"ring\"", "kind = \"ring\"\nspeed = 3\n[links");
    let (_, report) = rejected(&text);
    assert!(report.contains("mine.toml:3:8") && report.contains("invalid TOML"), "{report}");
    assert!(
        report.contains("unknown key `speed`") && report.matches("invalid TOML").count() >= 2,
        "{report}"
    );
    assert!(!report.contains("missing"), "{report}");
}

#[test]
fn untrusted_text_is_sanitized() {
    let (_, report) = rejected(&format!("{GOOD}\n\"\\u001b[2J\" = \"{}\"", "x".repeat(10_000)));
    assert!(
        !report.contains('\u{1b}') && report.lines().all(|line| line.chars().count() < 300),
        "{report}"
    );
    let (_, report) = rejected(&GOOD.replace("\"T\"", "\"日本\", x = 1"));
    assert!(report.contains("mine.toml:1:"), "{report}");
    for text in [
        "",
        "\u{feff}",
        "=",
        "[",
        "nodes = 3",
        "[[nodes]]",
        "[nodes]\ncount = 99999999999999999999999",
        "a.b.c = 1",
        "\r\n",
    ] {
        rejected(text);
    }
}

proptest::proptest! {
    #[test]
    fn broken_files_do_not_panic(
        which in 0..BUILT_IN.len(),
        at: proptest::sample::Index,
        cut in 0_usize..30,
        put in "[\\[\\]{}=\"a-z0-9,. \n-]{0,8}",
    ) {
        let text: Vec<char> = BUILT_IN[which].1.chars().collect();
        let at = at.index(text.len());
        let before = text[..at].iter().copied();
        let after = text[(at + cut).min(text.len())..].iter().copied();
        let broken: String = before.chain(put.chars()).chain(after).collect();

        let parsed = Preset::parse("mine.toml", &broken);
        if let Err(PresetError::Wrong { mistakes, report, .. }) = parsed {
            proptest::prop_assert!(mistakes > 0 && report.contains("--> mine.toml:"));
        }
    }
}

#[test]
fn unknown_preset_lists_names_and_suggests_one() {
    let error = Preset::find("ring-9").unwrap_err().to_string();
    assert!(
        error.contains("ring-9")
            && error.contains("did you mean \"ring-8\"?")
            && error.contains("preset list"),
        "{error}"
    );
    let error = Preset::find("partition").unwrap_err().to_string();
    assert!(
        error.contains("did you mean \"partition-heal\"?") && !error.contains("hello"),
        "{error}"
    );
    assert!(
        Preset::find("mining")
            .unwrap_err()
            .to_string()
            .contains("\"selfish-mining\" or \"optimal-mining\"?")
    );
    let error = Preset::find("./nowhere/ring-9.toml").unwrap_err().to_string();
    assert!(error.contains("cannot read") && error.contains("nowhere"), "{error}");
}

#[test]
fn file_has_its_path_in_errors_and_its_stem_as_name() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("my-own.toml");
    std::fs::write(&path, GOOD).unwrap();
    let path = path.to_str().unwrap();
    assert_eq!(Preset::find(path).unwrap().name, "my-own");
    std::fs::write(path, GOOD.replace("ring", "rin")).unwrap();
    let error = Preset::find(path).unwrap_err().to_string();
    assert!(error.contains(&format!("--> {path}:10:8")), "{error}");
    std::fs::File::create(path).unwrap().set_len(MAX_FILE + 1).unwrap();
    assert!(Preset::find(path).unwrap_err().to_string().contains("longer than 67108864 bytes"));
}

#[test]
fn only_the_first_of_many_mistakes_are_shown() {
    let text = add(&"[[timeline]]\nat = \"1s\"\nfault = { kill = \"n99\" }\n".repeat(500));
    let Err(PresetError::Wrong { report, mistakes, .. }) = Preset::parse("mine.toml", &text) else {
        panic!("it is accepted")
    };
    assert_eq!((mistakes, report.matches("error: ").count()), (500, 20));
    assert!(report.ends_with("\n\nand 480 more in mine.toml"), "{report}");
}
