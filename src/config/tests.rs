use super::keys::Key;
use super::values::MaxPerIp;
use super::*;
use clap::{Command, FromArgMatches};
use proptest::prelude::*;
use proptest::sample::select;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::{ChainSpec, KeyPair};
use rumormill_node::net::Transport;
use rumormill_node::proto::{AddressScope, Config, Mining, RelayConfig, RelayMode, Timing};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_scenario::preset::{SHARED_TABLES, schema};
use rumormill_scenario::testing::random_settings::random_table;
use std::assert_matches;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::time::Duration;

fn parse_arguments(words: &[&str]) -> (ConfigArguments, ArgMatches) {
    let command = ConfigArguments::augment_args(Command::new("node")).no_binary_name(true);
    let matches =
        command.try_get_matches_from(words).unwrap_or_else(|error| panic!("{words:?}: {error}"));
    (ConfigArguments::from_arg_matches(&matches).unwrap(), matches)
}

/// Loads a configuration. The default data directories are in `home`.
fn load_in(
    home: &Path,
    words: &[&str],
    variables: &[(&str, &str)],
) -> Result<Configuration, String> {
    let variables =
        variables.iter().map(|(name, value)| (OsString::from(name), OsString::from(value)));
    let data_dir = |_: Option<&NetworkName>, port: u16| Some(home.join(port.to_string()));
    let (arguments, matches) = parse_arguments(words);
    Configuration::load(arguments, &matches, variables, data_dir).map_err(|error| {
        assert_matches!(error, CliError::Usage(_));
        error.to_string()
    })
}

fn load(words: &[&str], variables: &[(&str, &str)]) -> Result<Configuration, String> {
    load_in(Path::new("/no/such/directory"), words, variables)
}

/// Loads a configuration with `--config mine.toml`.
fn load_file(
    text: &str,
    words: &[&str],
    variables: &[(&str, &str)],
) -> Result<Configuration, String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("mine.toml");
    std::fs::write(&path, text).unwrap();
    let path = path.to_str().unwrap();
    load(&[&["--config", path], words].concat(), variables)
        .map_err(|error| error.replace(path, "mine.toml"))
}

fn name(settings: &NodeSettings) -> Option<&str> {
    settings.name.as_ref().map(|name| name.0.as_str())
}

/// The line of a key in the printed configuration.
fn printed_line(configuration: &Configuration, key: &str) -> String {
    let text = configuration.print();
    let line =
        text.lines().find(|line| line.trim_start_matches("# ").starts_with(&format!("{key} =")));
    line.unwrap_or_else(|| panic!("no {key} in {text}")).to_owned()
}

#[test]
fn earlier_names_of_keys_are_accepted() {
    let configuration = load_file("[timing]\nshortest_request = \"300ms\"\n", &[], &[]).unwrap();
    assert_eq!(configuration.protocol().timing.request.0, Duration::from_millis(300));
    assert!(configuration.print().contains("shortest_timeout = \"300ms\""));
}

#[test]
fn defaults_are_those_of_the_protocol() {
    let mining = Some(Mining { tries_per_second: Mining::DEFAULT_TRIES });
    let traversal = rumormill_node::proto::NatTraversal::Punching;
    let expected = Config { mining, traversal, ..Config::default() };
    assert_eq!(format!("{:?}", NodeSettings::default().protocol()), format!("{expected:?}"));
    assert_eq!(NodeSettings::default().transport, Transport::default());
}

/// The help states the defaults of both profiles in words.
#[test]
fn described_defaults_are_those_of_the_profiles() {
    let keys = Key::all();
    let default = |name: &str| keys.iter().find(|key| key.name() == name).unwrap().help().1;
    let profile = |name| load(&["--profile", name], &[]).unwrap().protocol();
    let (lab, public) = (profile("lab"), profile("public"));
    let limit = |value: Option<u64>, unit| {
        value.map_or("unlimited".to_owned(), |value| format!("{}{unit}", value >> 20))
    };
    let per_ip = |config: &Config| {
        config.max_per_ip.map_or("unlimited".to_owned(), |limit| limit.to_string())
    };
    let delay = |config: &Config| humantime::format_duration(config.batch_delay()).to_string();
    for (key, lab, public) in [
        ("max_per_ip", per_ip(&lab), per_ip(&public)),
        ("relay_delay", delay(&lab), delay(&public)),
        (
            "relay_bandwidth",
            limit(lab.bandwidth.total, " MiB/s"),
            limit(public.bandwidth.total, " MiB/s"),
        ),
        (
            "relay_peer_bandwidth",
            limit(lab.bandwidth.peer, " MiB/s"),
            limit(public.bandwidth.peer, " MiB/s"),
        ),
    ] {
        let expected = match key {
            "max_per_ip" | "relay_delay" => format!("{lab}, or {public} with the public profile"),
            _ => format!("{lab}, or {public} for a single node with the public profile"),
        };
        assert_eq!(default(key), expected, "{key}");
    }
    assert!(default("rpc_port").starts_with(&format!("PORT + {}", crate::rpc::PORT_OFFSET)));
}

/// The help states the highest value of each number: `up to 1000` or `1 to 64`.
#[test]
fn described_limits_are_those_of_the_values() {
    let mut checked = 0;
    // The limits of these are numbers of items and letters.
    for key in
        Key::all().into_iter().filter(|key| !["peers", "dns_seeds", "name"].contains(&key.name()))
    {
        let description = key.help().0;
        let number = |text: &str| {
            text.split(|letter: char| !letter.is_ascii_digit()).next()?.parse::<u64>().ok()
        };
        let Some(highest) = description.split(" to ").skip(1).find_map(number) else { continue };
        let result = |value: u64| {
            let room = [("RUMORMILL_MAX_INBOUND", "10000"), ("RUMORMILL_MAX_OUTBOUND", "10000")];
            let (variable, value) = (key.variable(), value.to_string());
            let others = room.into_iter().filter(|(name, _)| *name != variable);
            load(&[], &others.chain([(variable.as_str(), value.as_str())]).collect::<Vec<_>>())
                .map(|_| ())
        };
        assert_eq!(result(highest), Ok(()), "{description}");
        assert!(
            result(highest + 1).is_err(),
            "{} can be {}, but: {description}",
            key.name(),
            highest + 1
        );
        checked += 1;
    }
    assert!(checked >= 7, "{checked}");
}

#[test]
fn fan_out_stays_chosen_or_automatic_in_the_printed_file() {
    for (arguments, fan_out) in [(&[][..], None), (&["--relay-fan-out", "3"], Some(3))] {
        let printed = load(arguments, &[]).unwrap().print();
        let config = load_file(&printed, &[], &[]).unwrap().protocol();
        assert_eq!(config.relay.fan_out, fan_out, "{printed}");
    }
}

#[test]
fn printed_defaults_still_follow_the_settings_that_they_depend_on() {
    let printed = load(&[], &[]).unwrap().print();
    for words in [
        &["--profile", "public"][..],
        &["--max-inbound", "1", "--max-outbound", "1"],
        &["--join", "10.0.0.1:8080"],
    ] {
        let with_file = load_file(&printed, words, &[]).unwrap();
        let without_file = load(words, &[]).unwrap();
        assert_eq!(
            format!("{:?} {:?}", with_file.settings, with_file.protocol()),
            format!("{:?} {:?}", without_file.settings, without_file.protocol()),
        );
    }
}

#[test]
fn relay_has_a_table_in_the_file() {
    let file = "port = 1\n[relay]\nfan_out = 5\ntransactions = \"push\"\ndelay = \"50ms\"\n";
    let config = load_file(file, &["--relay-mesh", "4"], &[]).unwrap().protocol();
    assert_eq!(
        config.relay,
        RelayConfig {
            fan_out: Some(5),
            transactions: RelayMode::Push,
            delay: Some(Duration::from_millis(50)),
            mesh: 4,
            ..RelayConfig::default()
        }
    );
    assert_eq!(load(&["--profile", "public"], &[]).unwrap().protocol().relay.delay, None);
    let error = load_file("[relay]\nfanout = 5", &[], &[]).err().unwrap().to_string();
    assert!(
        error.contains("mine.toml:2:1") && error.contains("did you mean `fan_out`?"),
        "{error}"
    );
}

#[test]
fn argument_overrides_variable_and_variable_overrides_file() {
    let file = "max_inbound = 10\n\nmax_outbound = 11\nmin_peers = 4\n";
    let variables = [
        ("RUMORMILL_MAX_INBOUND", "20"),
        ("RUMORMILL_MAX_OUTBOUND", "21"),
        ("RUMORMILL_PASSPHRASE", "secret"),
    ];
    let merged = load_file(file, &["--max-inbound", "30"], &variables).unwrap();
    let settings = &merged.settings;
    assert_eq!(
        (settings.max_inbound.0, settings.max_outbound.0, settings.min_peers.0),
        (30, 21, 4)
    );
    for (key, source) in [
        ("max_inbound", "# --max-inbound"),
        ("max_outbound", "# RUMORMILL_MAX_OUTBOUND"),
        ("min_peers", "mine.toml:4"),
        ("listen", "# default"),
        ("max_per_ip", "# profile lab"),
    ] {
        let line = printed_line(&merged, key);
        assert!(line.ends_with(source), "{line}");
    }
}

#[test]
fn profile_changes_defaults() {
    let public = load(&["--profile", "public"], &[]).unwrap().settings;
    let config = public.protocol();
    assert_eq!(
        (config.timing, config.address_scope, config.max_per_ip),
        (Timing::PUBLIC, AddressScope::Routable, Some(4))
    );
    assert!(public.warning().unwrap().contains("--listen 0.0.0.0"));
    let lab = load(&[], &[]).unwrap().settings;
    let config = lab.protocol();
    assert_eq!(
        (config.timing, config.address_scope, config.max_per_ip),
        (Timing::LAB, AddressScope::Any, None)
    );
    assert_eq!(lab.warning(), None);
    let file = "profile = \"public\"\nmax_per_ip = \"unlimited\"\nlisten = \"0.0.0.0\"";
    let changed = load_file(file, &[], &[]).unwrap().settings;
    assert_eq!((changed.max_per_ip, changed.warning()), (Some(MaxPerIp(None)), None));
}

#[test]
fn printed_configuration_has_the_mode_in_the_table_of_the_synchronization() {
    let file = "[sync]\nbandwidth = \"1 MB/s\"\n";
    let printed = load_file(file, &["--sync", "full"], &[]).unwrap().print();
    let again = load_file(&printed, &[], &[]).unwrap();
    assert_eq!(
        format!("{:?}", again.protocol().sync),
        format!("{:?}", load_file(file, &["--sync", "full"], &[]).unwrap().protocol().sync)
    );
}

#[test]
fn node_that_joins_a_class_accepts_connections_unless_told_otherwise() {
    let listen =
        |words: &[&str]| load(words, &[]).unwrap().settings.listen_address().ip().to_string();
    assert_eq!(listen(&["--join", "10.0.0.1:8080"]), "0.0.0.0");
    assert_eq!(listen(&["--join", "10.0.0.1:8080", "--listen", "127.0.0.1"]), "127.0.0.1");
    assert_eq!(listen(&[]), "127.0.0.1");

    for class in ["8080", "127.0.0.2:8080", "[::1]:8080", "LocalHost:8080", "a.localhost:8080"] {
        assert_eq!(listen(&["--join", class]), "127.0.0.1", "{class}");
    }
    assert_eq!(listen(&["--join", "localhost.example.org:8080"]), "0.0.0.0");
}

#[test]
fn every_argument_reaches_the_node() {
    let words = "--mine --tries 7 --data-dir /d --name alice --dns-seed a.example --dns-seed \
                 b.example:1,c.example --no-peer-exchange --no-kademlia --listen 0.0.0.0 --upnp \
                 --max-inbound 5 --max-outbound 6 --min-peers 2 --max-per-ip 3 --transport plain \
                 9000 127.0.0.1:1 127.0.0.1:2,[::1]:3";
    let words: Vec<&str> = words.split_whitespace().collect();
    let settings = load(&words, &[]).unwrap().settings;
    assert_eq!(settings.listen_address(), "0.0.0.0:9000".parse().unwrap());
    assert_eq!(
        settings.peers.iter().map(ToString::to_string).collect::<Vec<_>>(),
        ["127.0.0.1:1", "127.0.0.1:2", "[::1]:3"]
    );
    assert_eq!((settings.data_dir.as_deref(), name(&settings)), (Some("/d"), Some("alice")));
    assert_eq!((settings.upnp, settings.transport), (true, Transport::Plain));
    let config = settings.protocol();
    assert_eq!(config.mining.map(|mining| mining.tries_per_second), Some(7));
    assert_eq!(config.discovery.dns_seeds, ["a.example", "b.example:1", "c.example"]);
    assert!(!config.discovery.exchange && !config.discovery.kademlia);
    assert_eq!(
        (config.max_inbound, config.max_outbound, config.min_peers, config.max_per_ip),
        (5, 6, 2, Some(3))
    );
    assert_eq!(load(&["--no-mine"], &[]).unwrap().settings.protocol().mining, None);
}

#[test]
fn discovery_methods_can_be_disabled_in_every_source() {
    let discovery = |file: &str, words: &[&str], variables: &[(&str, &str)]| {
        let settings = load_file(file, words, variables).unwrap().settings;
        (settings.bootstrap, settings.peer_exchange, settings.kademlia)
    };
    assert_eq!(discovery("", &[], &[]), (true, true, true));
    assert_eq!(discovery("", &["--no-bootstrap"], &[]), (false, true, true));
    assert_eq!(
        discovery("bootstrap = false", &["--no-peer-exchange"], &[("RUMORMILL_KADEMLIA", "off")]),
        (false, false, false)
    );
    assert_eq!(
        discovery("kademlia = false", &["--bootstrap"], &[("RUMORMILL_BOOTSTRAP", "off")]),
        (true, true, false)
    );
    // The peers of an overridden source have no effect.
    let disabled = load_file("peers = [\"127.0.0.1:1\"]", &["--no-bootstrap"], &[]).unwrap();
    let line = printed_line(&disabled, "peers");
    assert!(line.starts_with("# peers") && line.ends_with("they are not dialed"), "{line}");
}

#[test]
fn last_switch_counts() {
    let settings =
        load_file("mine = false\nephemeral = true\n", &["--mine", "--no-ephemeral"], &[])
            .unwrap()
            .settings;
    assert!(settings.mine && !settings.ephemeral);
    assert!(load(&["--no-mine", "--mine"], &[]).unwrap().settings.mine);
    assert!(!load(&["--mine", "--no-mine"], &[]).unwrap().settings.mine);
}

#[test]
fn all_mistakes_are_reported_at_once() {
    let file = "max_inbond = 3\nport = 70000\nlisten = 5\npeers = [\"127.0.0.1:1\", \
                \"here\"]\ntransport = \"nois\"\nmine = 1\n";
    let variables = [
        ("RUMORMILL_MAX_OUTBOUND", "-1"),
        ("RUMORMILL_DNS_SEED", "x"),
        ("RUMORMILL_UPNP", "perhaps"),
    ];
    let error = load_file(file, &[], &variables).unwrap_err();
    let expected = [
        "the configuration has 9 mistakes:",
        "error: unknown key `max_inbond`\n --> mine.toml:1:1",
        "did you mean `max_inbound`?",
        "--> mine.toml:2:8",
        "Port to listen on",
        "--> mine.toml:3:10",
        "--> mine.toml:4:",
        "\"here\": the port is missing",
        "--> mine.toml:5:13",
        "use noise, tls, quic or plain",
        "--> mine.toml:6:8",
        "error: RUMORMILL_MAX_OUTBOUND: write an integer from 0 to 10000",
        "outbound connections, up to 1000",
        "error: unknown variable RUMORMILL_DNS_SEED: did you mean RUMORMILL_DNS_SEEDS?",
        "error: RUMORMILL_UPNP: write true or false",
    ];
    for words in expected {
        assert!(error.contains(words), "{words:?} is not in:\n{error}");
    }
    assert_eq!(error.matches("error: ").count(), 9, "{error}");
}

#[test]
fn invalid_files_are_rejected() {
    let error = load_file("port = = 3\nmine = false\ntries = 4\n", &[], &[]).unwrap_err();
    assert!(error.contains("mine.toml:1") && !error.contains("tries"), "{error}");
    let files = [
        "\u{feff}port = 70000",
        "port = 99999999999999999999999",
        "[port]\nx = 1",
        "port = -5",
        "port = \"8080\"",
        "name = 5",
        "peers = [[1]]",
        "\u{1b}[2J = 1",
    ];
    for text in files {
        let error = load_file(text, &[], &[]).unwrap_err();
        assert!(!error.contains('\u{1b}'), "{error:?}");
    }
    assert_eq!(load_file("\u{feff}port = 7000", &[], &[]).unwrap().settings.port, 7_000);
    let peers: Vec<String> = (1..=101).map(|port| format!("127.0.0.1:{port}")).collect();
    let error = load_file(&format!("peers = {peers:?}"), &[], &[]).unwrap_err();
    assert!(
        error.contains("`peers` has 101 entries") && error.contains("100 are allowed"),
        "{error}"
    );
    let error = load_file(&format!("# {}", "x".repeat(300_000)), &[], &[]).unwrap_err();
    assert!(error.starts_with("--config: cannot read mine.toml: it is longer"), "{error}");
}

#[test]
fn conflicting_values_are_rejected() {
    let assert_rejected =
        |file: &str, words: &[&str], variables: &[(&str, &str)], expected: &[&str]| {
            let error = load_file(file, words, variables)
                .map(|configuration| configuration.print())
                .unwrap_err();
            for words in expected {
                assert!(error.contains(words), "{words:?} is not in:\n{error}");
            }
        };
    assert_rejected(
        "",
        &["--no-mine", "--tries", "5"],
        &[],
        &["--tries cannot be used with --no-mine"],
    );
    assert_rejected(
        "",
        &["--network", "a", "--join", "host:1"],
        &[],
        &["--network cannot be used with --join"],
    );
    assert_rejected(
        "",
        &["--plot", "x"],
        &[],
        &["--plot cannot be used with chain = \"lab\" (default)", "use --chain space"],
    );
    assert_rejected("mine = false\ntries = 5", &[], &[], &["mine.toml:2:1", "use --mine"]);
    assert_rejected(
        "mine = false",
        &["--tries", "5"],
        &[],
        &["--tries cannot be used with mine = false (mine.toml:1)"],
    );
    assert_rejected(
        "peers = [\"127.0.0.1:1\"]\nbootstrap = false",
        &[],
        &[],
        &["mine.toml:1:1", "use --bootstrap"],
    );
    assert_rejected(
        "",
        &["--no-bootstrap", "1", "127.0.0.1:1"],
        &[],
        &["PEER cannot be used with --no-bootstrap"],
    );
    let ephemeral = [("RUMORMILL_EPHEMERAL", "1")];
    assert_rejected(
        "",
        &["--data-dir", "x"],
        &ephemeral,
        &["--data-dir cannot be used with RUMORMILL_EPHEMERAL=true"],
    );
    let public = "profile = \"public\"";
    assert_rejected(
        public,
        &["--transport", "plain"],
        &[],
        &["--transport cannot be used", "noise, tls or quic", "--profile lab"],
    );
    assert_rejected(
        "upnp = true",
        &[],
        &[],
        &["mine.toml:1:1", "listen = \"127.0.0.1\"", "--listen 0.0.0.0"],
    );
    let outbound = [("RUMORMILL_MAX_OUTBOUND", "5")];
    assert_rejected(
        "min_peers = 9\nmax_inbound = 3",
        &[],
        &outbound,
        &["mine.toml:1:1", "RUMORMILL_MAX_OUTBOUND=5 allow 8"],
    );
    // A source may disable what a source with lower precedence sets.
    assert!(load_file("tries = 5", &["--no-mine"], &[]).is_ok());
    assert!(load_file("data_dir = \"x\"", &["--ephemeral"], &[]).is_ok());
    // The default is reduced.
    assert_eq!(
        load(&["--max-inbound", "1", "--max-outbound", "1"], &[]).unwrap().settings.min_peers.0,
        2
    );
}

#[test]
fn file_in_data_directory_is_read() {
    let home = tempfile::tempdir().unwrap();
    let data_dir = home.path().join("9000");
    std::fs::create_dir(&data_dir).unwrap();
    std::fs::write(data_dir.join("node.toml"), "name = \"found\"\nport = 9001\n").unwrap();
    let settings = load_in(home.path(), &["9000"], &[]).unwrap().settings;
    assert_eq!((name(&settings), settings.port), (Some("found"), 9_000));
    assert_eq!(settings.data_dir.as_deref(), data_dir.to_str());
    let by_variable = load_in(home.path(), &[], &[("RUMORMILL_PORT", "9000")]).unwrap().settings;
    assert_eq!(name(&by_variable), Some("found"));
    let by_directory = load(&["--data-dir", data_dir.to_str().unwrap()], &[]).unwrap().settings;
    assert_eq!((by_directory.port, name(&by_directory)), (9_001, Some("found")));
    assert!(load_in(home.path(), &["9000", "--ephemeral"], &[]).unwrap().settings.name.is_none());

    // Nodes on any free port share the file, but not the directory.
    std::fs::create_dir(home.path().join("0")).unwrap();
    std::fs::copy(data_dir.join("node.toml"), home.path().join("0/node.toml")).unwrap();
    let any_port = load_in(home.path(), &["0"], &[]).unwrap().settings;
    assert_eq!((name(&any_port), any_port.data_dir.as_deref()), (Some("found"), None));

    std::fs::write(data_dir.join("node.toml"), "data_dir = \"../elsewhere\"\n").unwrap();
    let error = load_in(home.path(), &["9000"], &[]).unwrap_err();
    assert!(error.contains("node.toml:1:1") && error.contains("`data_dir` is not"), "{error}");
}

#[test]
fn named_file_replaces_the_one_in_the_data_directory() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir(home.path().join("9000")).unwrap();
    std::fs::write(home.path().join("9000/node.toml"), "name = \"found\"\n").unwrap();
    let named = home.path().join("named.toml");
    std::fs::write(&named, "name = \"named\"\ndata_dir = \"data\"\n").unwrap();
    let variables = [("RUMORMILL_CONFIG", named.to_str().unwrap())];
    let settings = load_in(home.path(), &["9000"], &variables).unwrap().settings;
    assert_eq!(name(&settings), Some("named"));
    assert_eq!(
        settings.data_dir.as_deref(),
        home.path().join("data").to_str(),
        "relative to the file"
    );
    for (words, variables, expected) in [
        (
            &["--config", "/no/such.toml"][..],
            &variables[..],
            "--config: there is no file \"/no/such.toml\"",
        ),
        (&[], &[("RUMORMILL_CONFIG", "/no/such.toml")], "RUMORMILL_CONFIG: there is no file"),
        (&[], &[("RUMORMILL_CONFIG", "")], "RUMORMILL_CONFIG: there is no file \"\""),
    ] {
        let error = load(words, variables).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[derive(Clone, Copy, Debug)]
enum SetBy {
    Default,
    File,
    Variable,
    Argument,
}

/// A value for each key, as a variable has it, and where it is set.
fn any_settings() -> impl Strategy<Value = Vec<(&'static str, &'static str, SetBy)>> {
    let flag = &["true", "false"];
    let count = &["0", "3", "1000"];
    let values: [(&str, &'static [&'static str]); 29] = [
        ("profile", &["lab", "public"]),
        ("port", &["0", "8081", "65535"]),
        (
            "peers",
            &["", "127.0.0.1:1", "[::1]:80,host-1.example:9", "10.0.0.1:65535,10.0.0.2:1,a:1"],
        ),
        ("listen", &["127.0.0.1", "0.0.0.0", "::", "::1", "192.168.1.2"]),
        ("transport", &["noise", "tls", "plain"]),
        ("mine", flag),
        ("tries", &["1", "10000000"]),
        (
            "data_dir",
            &["/tmp/a place", "/tmp/\"quoted\"", "/tmp/ümlaut\\x", "/tmp/line\nend # x\u{7f}", "/"],
        ),
        ("ephemeral", flag),
        ("name", &["alice", "a-b_c.d", "0"]),
        ("bootstrap", flag),
        ("dns_seeds", &["", "seed.example.org", "a.example:1,b.example"]),
        ("peer_exchange", flag),
        ("kademlia", flag),
        ("upnp", flag),
        ("max_inbound", count),
        ("max_outbound", count),
        ("min_peers", count),
        ("max_per_ip", &["unlimited", "1", "1000"]),
        ("relay_fan_out", count),
        ("relay_transactions", &["announce", "push"]),
        ("relay_delay", &["1ms", "10s"]),
        ("relay_mesh", count),
        ("relay_bandwidth", &["unlimited", "10 MB/s"]),
        ("relay_peer_bandwidth", &["unlimited", "256 kbit/s"]),
        ("sync", &["full", "snapshot"]),
        ("sync_keep_blocks", &["100", "5000"]),
        ("reputation_ban_after", &["60"]),
        ("timing_ping", &["1500ms", "1m 2s"]),
    ];
    let set_by = || {
        select(vec![SetBy::Default, SetBy::Default, SetBy::File, SetBy::Variable, SetBy::Argument])
    };
    Vec::from(values.map(|(key, values)| (Just(key), select(values), set_by())))
}

/// Everything that a node does with the settings. `Config` has no `PartialEq`.
fn effect(configuration: &Configuration) -> String {
    let settings = &configuration.settings;
    let peers = settings.bootstrap.then_some(&settings.peers);
    let data_dir = (!settings.ephemeral).then_some(&settings.data_dir);
    let config = configuration.protocol();
    format!(
        "{:?}",
        (
            config,
            settings.listen_address(),
            peers,
            data_dir,
            settings.transport,
            &settings.name,
            settings.upnp
        )
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn printed_configuration_has_the_same_effect(settings in any_settings()) {
        let keys = Key::all();
        let mut file = String::new();
        let mut variables = Vec::new();
        let mut words = Vec::new();
        let mut positional = Vec::new();
        for (name, text, set_by) in settings {
            let key = keys.iter().find(|key| key.name() == name).unwrap();
            let value = layers::parse_variable(key, text).unwrap();
            match set_by {
                SetBy::File => file.push_str(&format!("{name} = {}\n", key.to_toml(&value))),
                SetBy::Variable => variables.push((key.variable(), text)),
                SetBy::Argument if text.is_empty() => {}
                SetBy::Argument if key.argument(&value).starts_with("--") => {
                    words.push(key.argument(&value));
                    words.extend((!value.is_boolean()).then(|| text.to_owned()));
                }
                SetBy::Argument => positional.push(text.to_owned()),
                SetBy::Default => {}
            }
        }
        if positional.first().is_some_and(|first| first.contains(':')) {
            positional.insert(0, "8080".to_owned());
        }
        words.extend(positional);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let variables: Vec<_> =
            variables.iter().map(|(name, value)| (name.as_str(), *value)).collect();
        let first = match load_file(&file, &words, &variables) {
            Ok(first) => first,
            Err(error) => {
                let is_conflict = error.contains("cannot be used with")
                    || error.contains("maximum number of connections");
                prop_assert!(is_conflict, "{}", error);
                return Ok(());
            }
        };
        let second = load_file(&first.print(), &[], &[]).map_err(TestCaseError::fail)?;
        prop_assert_eq!(effect(&first), effect(&second));
    }

    #[test]
    fn arbitrary_input_does_not_panic(text: String, name in "[A-Z_]{0,20}", value: String) {
        let _ = load_file(&text, &[], &[]);
        let _ = load(&[], &[(&format!("RUMORMILL_{name}"), &value.replace('\0', ""))]);
    }
}

#[test]
fn accepted_settings_never_panic() {
    const CHOICES: [(&str, &[&str]); 9] = [
        ("profile", &["\"lab\"", "\"public\""]),
        ("max_inbound", &["0", "1", "10000"]),
        ("max_outbound", &["0", "1", "10000"]),
        ("min_peers", &["0", "1", "10000"]),
        ("max_per_ip", &["1", "1000", "\"unlimited\""]),
        ("bootstrap", &["true", "false"]),
        ("peer_exchange", &["true", "false"]),
        ("kademlia", &["true", "false"]),
        ("mine", &["true", "false"]),
    ];
    let seeds = std::env::var("SETTINGS").ok().and_then(|count| count.parse().ok()).unwrap_or(40);
    let mut runs = 0;
    for seed in 0..seeds {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut text = "tries = 20\n".to_owned();
        for (key, values) in CHOICES {
            if rng.random_range(0..3) == 0 {
                text.push_str(&format!("{key} = {}\n", values.choose(&mut rng).unwrap()));
            }
        }
        for table in SHARED_TABLES {
            text.push_str(&format!(
                "[{table}]\n{}",
                random_table(&schema()["properties"][table], &mut rng)
            ));
        }
        let Ok(configuration) = load_file(&text, &[], &[]) else { continue };
        let result = std::panic::catch_unwind(AssertUnwindSafe(|| {
            let spec = ChainSpec { initial_difficulty: 60, ..ChainSpec::lab() };
            let mut simulation = Simulation::new(spec.into(), seed);
            for node in 0..4_u8 {
                let mut config = configuration.protocol();
                config.bootstrap = if node > 0 { vec![Simulation::address(0)] } else { Vec::new() };
                let place = simulation.add_stopped(
                    config,
                    KeyPair::from_seed([node + 1; 32]),
                    Box::new(MemoryStore::new()),
                );
                simulation.set_network(place, node.into());
                // The last node has to request the blocks of the others.
                simulation.run_for(Duration::from_secs(if node == 3 { 20 } else { 0 }));
                simulation.restart(place).unwrap();
            }
            simulation.run_for(Duration::from_secs(40));
        }));
        assert!(result.is_ok(), "a node panics with this node.toml:\n{text}");
        runs += 1;
    }
    assert!(runs > seeds / 4, "only {runs} of {seeds} configurations are accepted");
}

#[test]
fn every_key_can_be_set_by_a_variable() {
    let values = [
        ("RPC_PORT", "9081"),
        ("MAX_PER_IP", "5"),
        ("NAME", "7"),
        ("RELAY_DELAY", "1s"),
        ("JOIN", "127.0.0.1:1"),
    ];
    for (name, value) in values {
        load(&[], &[(&format!("RUMORMILL_{name}"), value)])
            .unwrap_or_else(|error| panic!("{name}: {error}"));
    }
    assert_eq!(load(&[], &[("RUMORMILL_RPC_PORT", "9081")]).unwrap().settings.rpc_port, Some(9081));
}

#[test]
fn errors_do_not_name_the_types_of_rust() {
    for key in Key::all().iter().filter(|key| key.shared.is_none()) {
        for value in ["-1", "70000", "1.5", "true", "'x y'", "[true]", "{ a = 1 }", "2026-01-01"] {
            let in_file = load_file(&format!("{} = {value}", key.name()), &[], &[]).err();
            for error in in_file.into_iter().chain(load(&[], &[(&key.variable(), value)]).err()) {
                let jargon =
                    ["u64", "u16", "variant", "invalid type", "sequence", "struct", "enum"];
                assert!(!jargon.iter().any(|word| error.contains(word)), "{error}");
            }
        }
    }
    for (text, advice) in [
        ("tries = '5'", "without quotation marks"),
        ("chain = 'spcae'", "one of lab, space"),
        ("port = -1", "to 65535"),
    ] {
        assert!(load_file(text, &[], &[]).unwrap_err().contains(advice), "{text}");
    }
}

#[test]
fn given_peers_that_do_not_fit_are_a_warning() {
    let warning = |slots| {
        load(&["8080", "8081", "8082", "8082", "--max-outbound", slots], &[])
            .unwrap()
            .settings
            .warning()
    };
    assert_eq!(warning("2"), None);
    assert!(warning("1").is_some_and(|text| text.contains("Raise it to 2")));
}

#[test]
fn limits_reach_the_node_and_tight_ones_are_a_warning() {
    let arguments = [
        "--relay-message-rate",
        "200",
        "--relay-seen-time",
        "20s",
        "--discovery-max-addresses",
        "50",
    ];
    let configuration = load(&arguments, &[("RUMORMILL_DISCOVERY_MAX_PER_SUBNET", "3")]).unwrap();
    let limits = configuration.protocol().limits;
    assert_eq!(
        (
            limits.message_rate,
            limits.seen_time.as_secs(),
            limits.addresses,
            limits.addresses_per_subnet
        ),
        (200, 20, 50, 3)
    );
    assert_eq!(configuration.warning(), None);

    let warning = load(&["--relay-message-rate", "5"], &[]).unwrap().warning().unwrap();
    assert!(
        warning.starts_with("--relay-message-rate")
            && warning.contains("honest peers may be banned"),
        "{warning}"
    );
}

#[test]
fn value_after_the_rpc_switch_gets_a_warning() {
    let warning = |arguments: &[&str]| load(arguments, &[]).unwrap().warning();
    for arguments in [&["8080", "--rpc", "9000"][..], &["--rpc", "9000"]] {
        assert!(
            warning(arguments).is_some_and(|text| text.contains("use --rpc-port")),
            "{arguments:?}"
        );
    }
    for arguments in [&["8080", "9000", "--rpc"][..], &["--rpc"], &["8080", "--no-rpc", "9000"]] {
        assert_eq!(warning(arguments), None, "{arguments:?}");
    }
}
