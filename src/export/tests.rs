use super::*;

fn exported(name: &str, target: Target) -> BTreeMap<String, String> {
    files(&Preset::find(name).unwrap(), target).unwrap()
}

#[test]
fn every_node_dials_its_neighbors() {
    let files = exported("hello", Target::Compose);
    assert_eq!(
        files.keys().collect::<Vec<_>>(),
        ["compose.yaml", "config/n0.toml", "config/n1.toml", "config/n2.toml", "token.env"]
    );
    assert!(
        files["config/n1.toml"].contains("peers = [\"n0:8080\", \"n2:8080\"]\n"),
        "{}",
        files["config/n1.toml"]
    );
    assert!(
        files["config/n2.toml"].contains("peers = [\"n1:8080\"]\n"),
        "{}",
        files["config/n2.toml"]
    );
    assert!(files["config/n0.toml"].contains("mine = true"));
    assert!(files["config/n1.toml"].contains("mine = false"));
}

#[test]
fn only_presets_with_discovery_dial_more_than_their_neighbors() {
    for (preset, is_fixed) in [("ring-8", true), ("behind-routers", false)] {
        let config = &exported(preset, Target::Compose)["config/n0.toml"];
        assert!(config.contains(&format!("fixed_peers = {is_fixed}")), "{config}");
    }
}

#[test]
fn limits_are_the_defaults_of_a_node_unless_its_links_need_more() {
    let defaults = Config::default();
    for (preset, max_outbound) in [("ring-8", defaults.max_outbound), ("mesh-16", 15)] {
        let config = &exported(preset, Target::Compose)["config/n0.toml"];
        assert!(config.contains(&format!("max_inbound = {}\n", defaults.max_inbound)), "{config}");
        assert!(config.contains(&format!("max_outbound = {max_outbound}\n")), "{config}");
    }
}

#[test]
fn volumes_keep_the_names_that_releases_gave_them() {
    let compose = &exported("ring-8", Target::Compose)["compose.yaml"];
    for line in ["name: rumormill-ring-8\n", "n7:/data"] {
        assert!(compose.contains(line), "{line} in {compose}");
    }

    let set = &exported("ring-8", Target::Kubernetes)["stateful-set.yaml"];
    let (_, claims) = set.split_once("volumeClaimTemplates").unwrap();
    assert!(set.contains("name: rumormill-ring-8\n"), "{set}");
    assert!(claims.contains("name: data\n"), "{set}");
}

#[test]
fn commands_cover_all_nodes_and_quote_the_directory() {
    let steps = next_steps(&Preset::find("ring-8").unwrap(), Target::Compose, Path::new("my ring"))
        .unwrap();
    assert!(steps.contains("docker compose --file 'my ring"), "{steps}");
    assert!(steps.ends_with("token.env') rumormill watch 127.0.0.1:{9080..9087}"), "{steps}");
}

/// `kubectl port-forward` fails for a pod that isn't running yet.
#[test]
fn commands_wait_for_the_pods_before_they_forward_a_port() {
    let preset = Preset::find("ring-8").unwrap();
    let steps = next_steps(&preset, Target::Kubernetes, Path::new("manifests")).unwrap();
    let wait = steps.find("kubectl rollout status statefulset/rumormill-ring-8\n").unwrap();
    let forward = steps.find("kubectl port-forward rumormill-ring-8-0 9080").unwrap();
    assert!(wait < forward, "{steps}");
}

#[test]
fn pods_find_each_other_by_stable_names() {
    let files = exported("hello", Target::Kubernetes);
    assert!(files["config.yaml"].contains("rumormill-hello-2.toml"));
    assert!(files["config.yaml"].contains("rumormill-hello-1.rumormill-hello:8080"));
    assert!(files["stateful-set.yaml"].contains("replicas: 3\n"));
    let token = files["token.env"].trim().strip_prefix("RUMORMILL_RPC_TOKEN=").unwrap();
    assert!(
        token.len() == 64 && files["secret.yaml"].contains(token),
        "all pods have the same token"
    );
}

#[test]
fn limits_of_pods_follow_from_the_growth_of_their_chain() {
    for (name, memory, disk, days) in [("ring-8", 3, 3, 182), ("tristream", 4, 6, 7)] {
        let set = &exported(name, Target::Kubernetes)["stateful-set.yaml"];
        assert!(
            set.contains(&format!("memory: {memory}Gi"))
                && set.contains(&format!("storage: {disk}Gi")),
            "{set}"
        );

        let notice = growth_notice(&Preset::find(name).unwrap(), Target::Kubernetes).unwrap();
        assert!(
            notice.contains(&format!(
                "{memory} GiB of memory and {disk} GiB of disk, which last about {days} days"
            )),
            "{notice}"
        );
    }

    let preset = Preset::find("ring-8").unwrap();
    assert!(
        growth_notice(&preset, Target::Compose)
            .unwrap()
            .contains("12 MB of memory and 16 MB of disk")
    );
    assert_eq!(growth_notice(&preset, Target::Csv), None);
}

#[test]
fn large_presets_are_rejected_and_missing_parts_are_named() {
    let error = files(&Preset::find("thousand").unwrap(), Target::Compose).unwrap_err();
    assert!(error.to_string().contains("1000 nodes"), "{error}");
    let churn = Preset::find("churn").unwrap();
    assert!(omitted(&churn, false).contains(&"the timeline"));
    let text = "title = \"T\"\nabout = \"A\"\nseed = 1\nengine = \"simulation\"\ntopology = { \
                kind = \"line\" }\nnodes = { count = 2, bandwidth = \"1 MB/s\", download = \"1 \
                MB/s\", uploads = \"sequential\" }\nchain = { padding = \"1 MB\", validation_time \
                = \"1s\" }\ntraffic = { transactions_per_second = 1 }\n";
    let preset = Preset::parse("mine", text).unwrap_or_else(|error| panic!("{error}"));
    let expected = [
        "chain.padding",
        "chain.validation_time",
        "nodes.bandwidth",
        "nodes.download",
        "nodes.uploads",
        "traffic",
    ];
    assert_eq!(omitted(&preset, false), expected);
}

#[test]
fn saved_run_loses_only_its_timeline() {
    let text = "seed = 1\njudged = false\nnodes.count = 2\ntopology.kind = 'line'\n\
                timeline = [{ at = '1s', manual = true, fault = { kill = 'n1' } }]";
    assert_eq!(omitted(&Preset::parse("talk", text).unwrap(), false), ["the timeline"]);
}

#[test]
fn chain_profile_and_sync_mode_are_kept() {
    for (preset, line) in [
        ("tristream", "chain = \"tristream\""),
        ("space-time", "chain = \"space\""),
        ("eclipse", "profile = \"public\""),
        ("snapshot-join", "mode = \"snapshot\""),
    ] {
        assert!(
            exported(preset, Target::Compose).values().any(|file| file.contains(line)),
            "{preset}"
        );
    }
}

#[test]
fn every_changed_setting_is_exported_or_named() {
    let result = |changes: &[String]| {
        let preset = Preset::find_with("tristream", changes).unwrap();
        (compose_files(&preset).unwrap(), omitted(&preset, false))
    };
    let (files, names) = result(&[]);
    for (change, name) in [
        ("nodes.mining.block_time = '9s'", Some("nodes.mining.block_time")),
        ("chain.stream.0.reward = 1", Some("chain.stream")),
        ("chain.reward = 1", Some("chain.reward")),
        ("chain.constant_difficulty = true", Some("chain.constant_difficulty")),
        ("nodes.starts = 'n0'", Some("nodes.starts")),
        ("nodes.hole_punching = false", Some("nodes.hole_punching")),
        ("params.batch = 2", Some("params")),
        ("nodes.sync = 'snapshot'", None),
        ("nodes.max_inbound = 5", None),
        ("relay.fan_out = 2", None),
    ] {
        let (changed_files, mut new_names) = result(&[change.to_owned()]);
        new_names.retain(|name| !names.contains(name));
        assert_eq!(
            (new_names, changed_files == files),
            (Vec::from_iter(name), name.is_some()),
            "{change}"
        );
    }
}

#[test]
fn slow_miners_keep_their_shares() {
    let preset = Preset::find("tristream").unwrap();
    assert_eq!([150, 300, 600].map(|rate| real_hash_rate(&preset, rate)), [1_000, 2_000, 4_000]);
}

#[test]
fn names_are_valid_whatever_the_file_is_called() {
    let long = "x".repeat(100);
    for (name, expected) in [
        ("My Preset", "rumormill-my-preset"),
        ("a.b", "rumormill-a-b"),
        ("_été_", "rumormill-t"),
        ("...", "rumormill"),
        (&long, &format!("rumormill-{}", "x".repeat(35))),
    ] {
        let preset = Preset { name: name.to_owned(), ..Preset::find("hello").unwrap() };
        assert_eq!(project_name(&preset), expected);
    }
}

/// With the umask 027, the user in the container could not read its configuration.
#[cfg(unix)]
#[test]
fn containers_can_read_their_configuration() {
    use std::os::unix::fs::MetadataExt;
    let directory = tempfile::tempdir().unwrap();
    let output = directory.path().join("out");
    std::fs::create_dir_all(output.join("config")).unwrap();
    make_readable(&output.join("config"), 0o750).unwrap();
    write(&exported("hello", Target::Compose), &output, false).unwrap();
    let mode = |name: &str| std::fs::metadata(output.join(name)).unwrap().mode() & 0o777;
    assert_eq!((mode("config"), mode("config/n0.toml"), mode("token.env")), (0o755, 0o644, 0o600));
}
