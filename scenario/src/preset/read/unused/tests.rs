use super::links::LinkSources;
use crate::preset::link_rules::LinkRules;
use crate::preset::{BUILT_IN, Preset, preset_change};
use std::fmt::Write;
use std::fs;
use tempfile::TempDir;

const RING: &str = "nodes.count = 4\ntopology.kind = 'ring'\n";
const FROM_FILE: &str = "nodes = {}\ntopology.file = 'pings.csv'\n";
const PINGS: &str = "source,target,latency_ms\na,b,11\nb,c,118\n";
const PINGS_WITH_GAP: &str = "source,target,latency_ms\na,b,11\na,c,\nb,c,118\n";

/// A preset file, and a network file `pings.csv` beside it.
struct Files(TempDir);

impl Files {
    fn new(keys: &str, network: &str) -> Self {
        let files = Self(tempfile::tempdir().unwrap());
        let text = format!("seed = 1\nengine = 'simulation'\nduration = '1m'\n{keys}");
        fs::write(files.preset(), text).unwrap();
        fs::write(files.0.path().join("pings.csv"), network).unwrap();
        files
    }

    fn preset(&self) -> String {
        self.0.path().join("mine.toml").to_string_lossy().into_owned()
    }
}

fn lines(changes: &[&str]) -> Vec<String> {
    changes.iter().map(|change| preset_change(change).unwrap()).collect()
}

fn assert_accepted(name: &str, changes: &[&str]) {
    if let Err(error) = Preset::find_with(name, &lines(changes)) {
        panic!("{changes:?}: {error}");
    }
}

fn assert_refused(name: &str, changes: &[&str], part: &str) {
    let Err(error) = Preset::find_with(name, &lines(changes)) else {
        panic!("{changes:?} is accepted");
    };
    assert!(error.to_string().contains(part), "{changes:?}: {error}");
}

#[test]
fn group_that_does_not_mine_cannot_have_hash_power() {
    let keys = "nodes.mining = { nodes = 'all', block_time = '5s' }\n\
                nodes.group = [{ name = 'pool', count = 1, hash_power = '30%' }]\n";
    let files = Files::new(&format!("{RING}{keys}"), "");

    assert_accepted(&files.preset(), &[]);
    assert_refused(&files.preset(), &["nodes.group.0.mining=false"], "but doesn't mine");
}

#[test]
fn list_to_draw_from_is_refused_if_its_value_is_pinned() {
    let list = "draw.nodes.count=[3, 4]";
    assert_accepted("chaos", &[list]);
    assert_refused("chaos", &[list, "nodes.count=5"], "overridden everywhere by `nodes.count`");
}

#[test]
fn regions_override_the_latency() {
    let error = Preset::find_with("world", &lines(&["links.latency=2s"])).unwrap_err();
    let expected = "\
--set has a mistake:

error: `links.latency` has no effect
 --> --set:1:17
  |
1 | links.latency = \"2s\"
  |                 ^^^^ overridden everywhere by the latencies between regions
  = to change every link anyway, set 'links.between=[{ from = \"all\", to = \"all\", \
latency = ... }]'";
    assert_eq!(error.to_string(), expected);

    assert_refused("world", &["links.profile=home"], "`links.profile` has no effect");
    assert_refused("world", &["nodes.kademlia=true", "links.latency=2s"], "between regions");

    assert_accepted("world", &["links.between=[{ from = 'all', to = 'all', latency = '2s' }]"]);
    assert_accepted("world", &["links.latency=2s", "topology.kind=ring"]);
    for change in ["links.spread=5ms", "links.profile=bad", "links={ latency = '2s', loss = 0 }"] {
        assert_accepted("world", &[change]);
    }
}

#[test]
fn network_file_overrides_what_it_has_for_all() {
    let files = Files::new(FROM_FILE, &format!("id,upload\na,8\nb,8\nc,9\n{PINGS}"));
    for change in
        ["links.latency=1s", "links.spread=5ms", "nodes.bandwidth=5 MB/s", "relay.bandwidth=5 MB/s"]
    {
        assert_refused(&files.preset(), &[change], "everywhere by the network file");
    }
    for change in ["links.loss=1%", "nodes.download=5 MB/s"] {
        assert_accepted(&files.preset(), &[change]);
    }

    for more_links in [
        "nodes.peer_exchange=true",
        "topology.link=[{ from = 'a', to = 'c' }]",
        "timeline=[{ at = '5s', fault = { link = 'a', to = 'c' } }]",
    ] {
        assert_accepted(&files.preset(), &["links.latency=1s", more_links]);
    }

    let files = Files::new(FROM_FILE, &format!("id,lat,lon\na,1,1\nb,2,2\nc,3,3\n{PINGS}"));
    assert_refused(&files.preset(), &["topology.latency_per_km=5us"], "by the network file");
}

#[test]
fn rules_and_lasting_faults_override_the_links_that_they_cover() {
    let rules = "links.between = [{ from = 'n0', to = 'all', loss = '1%' }, \
                 { from = 'n2', to = 'all', profile = 'lab' }]";
    let files = Files::new(&format!("{RING}{rules}"), "");
    let name = files.preset();
    assert_refused(&name, &["links.loss=5%"], "`links.between.0.loss` and `links.between.1.prof");
    assert_refused(&name, &["links.between.1.from=all", "links.between.0.loss=5%"], ".1.profile`");
    assert_accepted(&name, &["links.jitter=5ms"]);
    assert_accepted(&name, &["links.loss=5%", "links.between.0.one_way=true"]);
    // n1 and n3 can find each other.
    assert_accepted(&name, &["links.loss=5%", "nodes.peer_exchange=true"]);

    let fault = "timeline = [{ at = '0s', fault = { latency = '50ms' } }]";
    let files = Files::new(&format!("{RING}{fault}"), "");
    let name = files.preset();
    assert_refused(&name, &["links.latency=1s"], "the timeline's fault at 0s");
    for gap in ["timeline.0.at=1s", "timeline.0.fault.for=10s", "timeline.0.fault.from=n0"] {
        assert_accepted(&name, &["links.latency=1s", gap]);
    }
    assert_accepted(&name, &["links.latency=50ms"]);
}

#[test]
fn groups_override_the_nodes_that_they_cover() {
    let group = "count = 2, mining = true, max_inbound = 5, sync = 'full', params.size.x = 1";
    let keys = format!(
        "topology.kind = 'ring'\n[nodes]\nmining = {{ nodes = 'all', block_time = '5s' }}\n\
         group = [{{ name = 'a', {group} }}, {{ name = 'b', {group} }}]"
    );
    let files = Files::new(&keys, "");
    for (change, winner) in [
        ("nodes.max_inbound=9", "max_inbound"),
        ("sync.mode=snapshot", "sync"),
        ("params.size.x=2", "params.size"),
        ("nodes.mining.nodes=n0", "mining"),
    ] {
        let winners = format!("`nodes.group.0.{winner}` and `nodes.group.1.{winner}`");
        assert_refused(&files.preset(), &[change], &winners);
        assert_accepted(&files.preset(), &[change, "nodes.count=1"]);
    }
    for change in ["nodes.group.max_inbound=9", "nodes.max_inbound=5", "params.other=2"] {
        assert_accepted(&files.preset(), &[change]);
    }

    assert_refused("eclipse", &["nodes.networks=5"], "`nodes.group.2.networks`");
    assert_refused("snapshot-join", &["nodes.group.0.hash_power=30%"], "`nodes.group.0.mining`");
    assert_refused("hello", &["nodes.sync=full", "sync.mode=snapshot"], "by `nodes.sync`");
}

#[test]
fn value_is_used_if_any_draw_uses_it() {
    let draw = "draw.topology = [{ kind = 'tree', arity = 2 }, { kind = 'tree', arity = 3 }]";
    let files = Files::new(&format!("nodes.count = 9\ntopology.kind = 'tree'\n{draw}"), "");
    assert_refused(&files.preset(), &["topology.arity=4"], "everywhere by [draw]");

    let rule = "links.between = [{ from = 'all', to = 'all', loss = '1%' }]\n\
                draw.links.between.0.from = ['all', 'all', 'all', 'n0']";
    let files = Files::new(&format!("{RING}{rule}"), "");
    for seed in 0..4 {
        assert_accepted(&files.preset(), &["links.loss=5%", &format!("seed={seed}")]);
    }
}

#[test]
fn later_argument_replaces_an_earlier_one() {
    assert_accepted("ring-8", &["links.latency=1s", "links.latency=2s"]);
}

#[test]
fn built_in_presets_accept_their_own_links_and_nodes() {
    for (name, text) in BUILT_IN {
        let table: toml::Table = text.parse().unwrap();
        let mut changes = Vec::new();
        for path in ["links", "nodes"] {
            for (key, value) in
                table.get(path).and_then(toml::Value::as_table).into_iter().flatten()
            {
                changes.push(format!("{path}.{key} = {value}"));
            }
        }
        Preset::find_with(name, &changes).unwrap_or_else(|error| panic!("{name}: {error}"));
    }
}

/// The offers repeat the order in which a run applies a preset's values, so this compares the two.
#[test]
fn last_offer_is_the_latency_of_the_link() {
    let network = format!("id,region\na,europe\nb,europe\nc,africa\nd,\n{PINGS}");
    let mut keys = "nodes.peer_exchange = true\ntopology.file = 'pings.csv'\n".to_owned();
    keys += "links.profile = 'home'\nlinks.latency = '3ms'\n";
    for rule in ["from = 'c'\nto = 'b'\nprofile = 'lab'", "from = 'd'\nto = 'a'\nlatency = '1s'"] {
        writeln!(keys, "[[links.between]]\none_way = true\n{rule}").unwrap();
    }
    let preset = Preset::find(&Files::new(&keys, &network).preset()).unwrap();

    let sources = LinkSources::new(&preset);
    let rules = LinkRules::new(&preset);
    assert_eq!(sources.links().count(), 12);
    for (from, to) in sources.links() {
        let offers = sources.offers((from, to));
        let latency = rules.conditions(from, to).latency.as_secs_f64();
        assert_eq!(offers.latency().last().unwrap().value, latency, "{from} to {to}");
    }
}

#[test]
fn link_without_a_latency_needs_a_default() {
    let files = Files::new(FROM_FILE, PINGS_WITH_GAP);
    assert_refused(&files.preset(), &[], "pings.csv:3: the link from a to c has no latency");
    for default in [
        "links.latency=50ms",
        "links.profile=home",
        "links.between=[{ from = 'a', to = 'c', latency = '50ms' }]",
    ] {
        assert_accepted(&files.preset(), &[default]);
    }

    let files = Files::new(FROM_FILE, &format!("{PINGS}c,b,\n"));
    assert_refused(&files.preset(), &[], "pings.csv:4: the link from c to b has no latency");

    let files = Files::new(FROM_FILE, "id,lat,lon\na,1,1\nb,2,2\nc,,\nsource,target\na,b\nb,c\n");
    assert_accepted(&files.preset(), &[]);
    assert_refused(&files.preset(), &["topology.latency_per_km=5us"], "pings.csv:7: the link");
}

#[test]
fn link_beyond_the_file_needs_a_default() {
    let files = Files::new(FROM_FILE, PINGS);
    for change in ["nodes.peer_exchange=true", "topology.link=[{ from = 'a', to = 'c' }]"] {
        assert_refused(&files.preset(), &[change], "the link from a to c has no latency");
    }

    let files = Files::new(FROM_FILE, &format!("{PINGS}a,c,121\n"));
    assert_accepted(&files.preset(), &["nodes.peer_exchange=true"]);
}

#[test]
fn stored_cluster_keeps_the_inputs_that_a_new_one_is_refused() {
    assert!(Preset::find_to_resume("world", &lines(&["links.latency=2s"])).is_ok());

    for network in [PINGS_WITH_GAP, "source,target,lat_ms\na,b,5\n", "9 2\n0 1\n1 2\n"] {
        let files = Files::new(FROM_FILE, network);
        assert_refused(&files.preset(), &[], "pings.csv:");

        let stored = Preset::find_to_resume(&files.preset(), &[]).unwrap().to_toml();
        assert!(Preset::parse_stored("mine", &stored, &[]).is_ok());

        // A saved preset is read like any other, and so is that of a node's own process.
        let saved = Preset::parse("mine", &stored).unwrap();
        assert!(saved.warnings.concat().contains("pings.csv:"), "{:?}", saved.warnings);
    }
}
