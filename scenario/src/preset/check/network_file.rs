//! Warnings about the network file of a preset.

use super::document::SpannedValue;
use super::similar_names::{Pair, similar_names};
use super::{Reader, key_span};
use crate::topology::formats::{self, Conditions, FileLink, Network};
use crate::topology::{NetworkFile, Topology, components};
use crate::values::format;
use crate::values::toml_errors::Diagnostic;

/// The most pairs of similar names that get a warning each. More would hide the other warnings.
const SIMILAR_PAIRS: usize = 5;

/// A warning about a network file: the problem, and its consequence or how to fix it.
type Warning = (String, &'static str);

impl Reader<'_, '_> {
    /// Warns about values in a network file that have no effect, and about what the file lacks.
    pub(super) fn check_network_file(
        &self,
        topology: &Topology,
        file: &NetworkFile,
        seek_peers: bool,
        table: &SpannedValue<'_>,
    ) {
        let network = file.network();
        let has_default_latency = self.top_level("links").is_some_and(|links| {
            ["latency", "profile"].iter().any(|key| links.get_ref().get(key).is_some())
        });

        let mut warnings = Vec::new();
        warnings.extend(unused_values(network));
        warnings.extend(file.warnings().iter().cloned());
        warnings.extend(missing_link_values(topology, network));
        warnings.extend(missing_node_values(network));
        if !has_default_latency {
            warnings.extend(no_latency(topology, network));
        }

        let names = network.nodes.iter().map(|node| &*node.name);
        let regions = network.nodes.iter().filter_map(|node| node.region.as_deref());
        warnings.extend(likely_typos(&similar_names(names), "nodes"));
        warnings.extend(likely_typos(&similar_names(regions), "regions"));

        if !seek_peers {
            warnings.extend(disconnected(file));
        }

        for (problem, label) in warnings {
            let warning = Diagnostic::new(key_span(table, "file"), problem).label(label).warning();
            self.report.add(warning);
        }
    }
}

fn unused_values(network: &Network) -> Option<Warning> {
    if network.unused.is_empty() {
        return None;
    }
    Some((
        format!("the file has values that are not used: {}", network.unused.join(", ")),
        "links can have latency, rtt, jitter, loss and bandwidth, and nodes name, region, lat, \
         lon, hash_power, upload and download",
    ))
}

/// Returns a warning for each condition that only some links of a network file have. The rest fall
/// back to a default, which is easy to miss.
fn missing_link_values(topology: &Topology, network: &Network) -> Vec<Warning> {
    let Network { nodes, links, .. } = network;
    let name = |node: u32| &nodes[node as usize].name;
    let check = |value: &str, has: &dyn Fn(&FileLink, Conditions) -> bool| {
        let mut missing =
            links.iter().filter(|link| !has(link, link.there) || !has(link, link.back));
        let (from, to) = missing.next()?.ends;
        let example = format!("{} to {}", name(from), name(to));
        let problem = partly_missing(value, 1 + missing.count(), links.len(), "links", &example)?;
        Some((problem, "they get the value in [links], or else none"))
    };

    let warnings = [
        check("latency", &|link, direction| {
            direction.latency.is_some() || topology.latency(link.ends.0, link.ends.1).is_some()
        }),
        check("jitter", &|_, direction| direction.jitter.is_some()),
        check("loss", &|_, direction| direction.loss.is_some()),
        check("bandwidth", &|_, direction| direction.bandwidth.is_some()),
    ];
    warnings.into_iter().flatten().collect()
}

/// Returns a warning for each value that only some nodes of a network file have. The rest fall back
/// to a default, which is easy to miss.
fn missing_node_values(network: &Network) -> Vec<Warning> {
    let nodes = &network.nodes;
    let check = |value: &str, has: fn(&formats::FileNode) -> bool, default: &'static str| {
        let mut missing = nodes.iter().filter(|node| !has(node));
        let example = &missing.next()?.name;
        let problem = partly_missing(value, 1 + missing.count(), nodes.len(), "nodes", example)?;
        Some((problem, default))
    };

    let warnings = [
        check("hash power", |node| node.hash_power.is_some(), "they do not mine"),
        check(
            "upload",
            |node| node.upload.is_some(),
            "they get `bandwidth` in [nodes], or else no limit",
        ),
        check(
            "download",
            |node| node.download.is_some(),
            "they get `download` in [nodes], or else no limit",
        ),
    ];
    warnings.into_iter().flatten().collect()
}

/// Says that `count` of `all` nodes or links lack a value. Returns `None` if all of them do, since
/// the file then doesn't use that value at all.
fn partly_missing(
    value: &str,
    count: usize,
    all: usize,
    noun: &str,
    example: &str,
) -> Option<String> {
    if count == all {
        return None;
    }

    let have = if count == 1 { "has" } else { "have" };
    let count = format::exact(count as u64);
    let all = format::exact(all as u64);
    Some(format!("{count} of {all} {noun} {have} no {value}, such as {example}"))
}

/// Returns a warning if no link of a network file has a latency, not even from its coordinates.
fn no_latency(topology: &Topology, network: &Network) -> Option<Warning> {
    let has_latency = |link: &FileLink| {
        link.there.latency.or(topology.latency(link.ends.0, link.ends.1)).is_some()
    };
    if network.links.iter().any(has_latency) {
        return None;
    }

    let fix = if network.nodes.iter().any(|node| node.place.is_some()) {
        "for latencies from the coordinates, set latency_per_km = \"5us\" in [topology]"
    } else {
        "add a column latency_ms, or set `latency` in [links]"
    };
    Some(("no link of the file has a latency, so messages arrive at once".to_owned(), fix))
}

/// Returns warnings for the first pairs of similar names. `noun` says what they are names of.
fn likely_typos(pairs: &[Pair<'_>], noun: &str) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (number, ([first, other], difference)) in (1..).zip(pairs).take(SIMILAR_PAIRS) {
        let mut problem = format!("{first} and {other} are two {noun}, whose names {difference}");
        if number == SIMILAR_PAIRS && pairs.len() > SIMILAR_PAIRS {
            problem += &format!(" ({} pairs are similar)", pairs.len());
        }
        warnings.push((problem, "if they are one, write it in one way"));
    }
    warnings
}

/// Returns a warning if the links of a network file don't connect all its nodes.
fn disconnected(file: &NetworkFile) -> Option<Warning> {
    let unreachable = *components(&file.edges(), file.count()).get(1)?;
    let [first, other] = [0, unreachable].map(|node| file.name(node).unwrap_or_default());
    Some((
        format!("no path leads from {first} to {other}"),
        "add links, or set peer_exchange in [nodes]",
    ))
}

#[cfg(test)]
mod tests {
    use crate::preset::{EngineKind, Preset, PresetError};
    use crate::report::preset_hash;
    use rumormill_node::link::LinkConditions;
    use std::time::Duration;

    /// Reads a preset with a network file that has this text, and with more lines.
    fn read(network: &str, more: &str) -> Result<Preset, PresetError> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("network.csv"), network).unwrap();
        let preset = directory.path().join("mine.toml");
        let start = "title = \"T\"\nabout = \"A\"\nseed = 1\nengine = \"simulation\"\ntopology = \
                     { file = \"network.csv\" }\n";
        std::fs::write(&preset, format!("{start}{more}")).unwrap();
        Preset::find(&preset.to_string_lossy())
    }

    #[test]
    fn mistakes_in_the_file_are_reported_once() {
        for (network, more, expected) in [
            (
                "source,target,delay\na,b,x",
                "[nodes]",
                "network.csv:2:5: \"x\" is not a number: write a time such as 20 or 20ms",
            ),
            (
                "source,target\na,b",
                "nodes = { count = 3 }",
                "the file of the topology has 2 nodes: remove `count`",
            ),
            ("source,target\na,b", "nodes = { starts = \"c\" }", "\"c\" names no nodes"),
            ("source,target\na,b", "seed = 2", "invalid TOML"),
        ] {
            let error = read(network, more).unwrap_err().to_string();
            assert!(error.contains("has a mistake:") && error.contains(expected), "{error}");
        }
        let missing = Preset::parse(
            "x",
            "title = \"T\"\nabout = \"A\"\nseed = 1\ntopology = { file = \"none.csv\" }\n[nodes]\n",
        );
        assert!(missing.unwrap_err().to_string().contains("none.csv: cannot read the network"));
    }

    #[test]
    fn nodes_have_what_the_file_says() {
        let network = "id,name,region,hash_power,upload,download,color\n1,ana,europe,30,8,80\n2,\
                       bob,us-east,10,,\n3,eve,us-east,,,\nsource,target,latency,weight,\
                       bandwidth\n1,2,,1,800\n2,3,7,,800";
        let mining = "mining = { nodes = \"all\", block_time = \"1s\", tries_per_second = 100 \
                      }\nbandwidth = \"5 MB/s\"\n";
        let mut preset = read(
            network,
            &format!("[nodes]\n{mining}[links]\nlatency = \"20ms\"\nloss = \"1%\"\n"),
        )
        .unwrap();
        assert_eq!([0, 1, 2].map(|node| preset.hash_rate(node)), [Some(225), Some(75), None]);
        assert_eq!(
            [0, 1].map(|node| preset.settings(node).bandwidth),
            [Some(1_000_000), Some(5_000_000)]
        );
        // The latency of the first link is that between the regions.
        let expected = LinkConditions {
            latency: Duration::from_micros(47_500),
            loss: 10_000,
            bandwidth: Some(100_000_000),
            ..LinkConditions::default()
        };
        assert_eq!((preset.link(0, 1), preset.settings(0).download), (expected, Some(10_000_000)));
        assert_eq!(preset.link(2, 1).latency, Duration::from_millis(7));
        assert_eq!(preset.longest_round_trip(), Duration::from_millis(40));
        let warnings = preset.warnings.join("\n");
        assert!(
            warnings.contains("1 of 3 nodes has no hash power, such as eve")
                && !warnings.contains("links ha"),
            "{warnings}"
        );
        // Only in a simulation, all peers together have the bandwidth of a download.
        let towards_ana = |preset: &Preset| preset.link(1, 0).bandwidth;
        assert_eq!(towards_ana(&preset), Some(100_000_000));
        preset.engine = EngineKind::Sockets;
        assert_eq!(towards_ana(&preset), Some(10_000_000));
    }

    #[test]
    fn names_that_look_like_numbers_are_those_of_the_right_nodes() {
        let names = |network| {
            let preset = read(network, "[nodes]").unwrap();
            (0..preset.nodes.count).map(|node| preset.node_name(node)).collect::<Vec<_>>()
        };
        assert_eq!(names("source,target\n0,1\n1,2"), ["n0", "n1", "n2"]);
        assert_eq!(names("source,target\nn1,n2"), ["n0:n1", "n1:n2"]);
    }

    #[test]
    fn parts_and_unused_values_are_warnings() {
        let preset = read("source,target,lenght\na,b,5\nc,d,5", "[nodes]").unwrap();
        let warnings = preset.warnings.join("\n");
        assert!(
            warnings.contains("not used: lenght") && warnings.contains("no path leads from a to c"),
            "{warnings}"
        );
    }

    #[test]
    fn missing_values_and_names_that_differ_in_case_are_warnings() {
        let warnings = |network| read(network, "[nodes]").unwrap().warnings.join("\n");
        for (network, expected) in [
            (
                "source,target,loss\na,b,1%\na,c,n/a\nb,c,2%",
                "1 of 3 links has no loss, such as a to c",
            ),
            (
                "source,target,latency_ms\nnew-york,b,5\nb,New York,5",
                "new-york and New York are two nodes",
            ),
            ("source,target\na,b", "no link of the file has a latency"),
            ("name,lat,lon\na,1,1\nb,2,2\nsource,target\na,b", "set latency_per_km"),
            (
                "source,target,latency_ms\nBerlin,b,5\nb,berlin,5",
                "Berlin and berlin are two nodes, whose names differ only in case",
            ),
        ] {
            assert!(warnings(network).contains(expected), "{}", warnings(network));
        }
        assert_eq!(warnings("source,target,latency_ms\na,b,11"), "");
    }

    #[test]
    fn links_without_a_latency_get_one_from_their_length() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("network.csv");
        let nodes = "name,latitude,longitude\nlondon,51.5074,-0.1278\nnew-york,40.7128,-74.\
                     006\nparis,48.8566,2.3522\n";
        std::fs::write(
            &path,
            format!("{nodes}source,target,latency_ms\nlondon,new-york,\nlondon,paris,4"),
        )
        .unwrap();
        let start = "title = \"T\"\nabout = \"A\"\nseed = 1\n[nodes]\n[topology]\nlatency_per_km \
                     = \"5us\"\n";
        let preset =
            Preset::parse("mine", &format!("{start}file = {:?}", path.to_string_lossy())).unwrap();
        // 5,570 km.
        assert_eq!(
            [preset.link(0, 1).latency, preset.link(0, 2).latency],
            [27_850, 4_000].map(Duration::from_micros)
        );
        assert_eq!(
            (preset.longest_round_trip(), preset.warnings.len()),
            (Duration::from_micros(55_700), 0)
        );
        assert_eq!(Preset::parse("mine", &preset.to_toml()).unwrap(), preset);
    }

    #[test]
    fn hash_of_a_preset_depends_on_the_network_and_not_on_its_directory() {
        let hash = |network| preset_hash(&read(network, "[nodes]").unwrap());
        assert_eq!(hash("source,target,delay\na,b,5"), hash("source,target,delay\na,b,5"));
        assert_ne!(hash("source,target,delay\na,b,5"), hash("source,target,delay\na,b,6"));
    }

    #[test]
    fn names_in_two_unicode_forms_are_a_warning() {
        let warnings = |other: &str| {
            read(
                &format!("source,target\ncaf\u{e9},b\nb,{other}"),
                "[nodes]\n[links]\nlatency = \"5ms\"",
            )
            .unwrap()
            .warnings
            .join("\n")
        };
        assert!(
            warnings("cafe\u{301}").contains("two Unicode forms"),
            "{}",
            warnings("cafe\u{301}")
        );
        assert!(
            ["cafe", "c\u{301}afe"]
                .into_iter()
                .all(|other| warnings(other).contains("differ only in"))
        );
    }

    #[test]
    fn changed_network_is_a_warning() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("network.csv");
        let warnings = |network: &str, hash: &str| {
            std::fs::write(&path, network).unwrap();
            let start = "title = \"T\"\nabout = \"A\"\nseed = 1\nengine = \
                         \"simulation\"\n[nodes]\n[links]\nprofile = \"lab\"\n[topology]\n";
            let preset = Preset::parse(
                "mine",
                &format!("{start}file = {:?}\n{hash}", path.to_string_lossy()),
            )
            .unwrap();
            let saved =
                preset.to_toml().lines().find(|line| line.contains("sha256")).unwrap().to_owned();
            (preset.warnings.join("\n"), saved)
        };
        let (_, saved) = warnings("source,target\na,b", "");
        let hash = format!(
            "sha256 = {}",
            saved.split("sha256 = ").nth(1).unwrap().trim_end_matches([' ', '}'])
        );
        assert_eq!(warnings("source,target\na,b", &hash).0, "");
        assert!(warnings("source,target\na,b\n", &hash).0.contains("has changed since"));
    }

    /// The hashes are those that 0.1.7 stores for these files.
    #[test]
    fn pinned_file_keeps_the_encoding_with_which_it_was_stored() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("network.csv");
        let parse = |pin: &str| {
            let text = format!(
                "seed = 1\nengine = \"simulation\"\n[nodes]\n[links]\nprofile = \"lab\"\n\
                 [topology]\nfile = {:?}\nsha256 = {pin:?}",
                path.to_string_lossy()
            );
            Preset::parse("mine", &text)
        };

        let text = "source,target\nZürich–1,Bern\n";
        let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
        let of_windows_1252 = "4340717f687e8344053670cbdee85ac648f42498ec1f5c0484d305072cbfd362";
        let of_utf16 = "9387d5d6f566ec872789a8f6c8078fd21c4551c38b5498c74358199081802c56";
        for (bytes, pin) in [
            (b"source,target\nZ\xfcrich\x961,Bern\n".to_vec(), of_windows_1252),
            (b"source,target\rZ\xfcrich\x961,Bern\r".to_vec(), of_windows_1252),
            (utf16(u16::to_le_bytes), of_utf16),
            (utf16(u16::to_be_bytes), of_utf16),
        ] {
            std::fs::write(&path, bytes).unwrap();
            let preset = parse(pin).unwrap();
            assert_eq!(preset.topology.file().unwrap().find("Zürich–1"), Some(0));
            assert!(preset.to_toml().contains(pin), "{}", preset.to_toml());

            let error = parse(&"0".repeat(64)).unwrap_err().to_string();
            assert!(error.contains("save it as CSV UTF-8"), "{error}");
        }
    }

    #[test]
    fn rounded_hash_power_is_a_warning() {
        let warnings = |tries: u32| {
            let mining = format!(
                "[nodes]\nmining = {{ nodes = \"all\", block_time = \"1s\", tries_per_second = \
                 {tries} }}\n"
            );
            read("id,name,hash_power\n1,ana,999\n2,bob,1\nsource,target,latency\n1,2,5", &mining)
                .unwrap()
                .warnings
                .join("\n")
        };
        assert!(
            warnings(50).contains("bob should make 0.10 hashes per second, and makes 1"),
            "{}",
            warnings(50)
        );
        assert!(warnings(50).contains("set tries_per_second = 5000"), "{}", warnings(50));
        assert_eq!(warnings(5_000), "");
    }
}
