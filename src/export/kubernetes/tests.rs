use super::job::{MAX_PRESET, SERVER_SIDE};
use super::stateful_set::stateful_set;
use super::{files, job_manifests};
use crate::export::capacity::Capacity;
use rumormill_scenario::Preset;
use serde_json::json;

#[test]
fn large_manifests_can_be_applied() {
    let mesh = Preset::find_with("mesh-16", &["nodes.count=200".to_owned()]).unwrap();
    let files = files(&mesh, "token").unwrap();
    let configs: Vec<_> =
        files.iter().filter(|(name, _)| name.starts_with("config")).map(|(_, text)| text).collect();
    // As JSON, a line has no indentation, but an escaped line feed and escaped quotes.
    let size =
        |text: &str| text.lines().map(|line| json!(line.trim()).to_string().len()).sum::<usize>();
    assert!(configs.len() > 1 && configs.iter().all(|text| size(text) < 256 << 10));
    assert_eq!(configs.iter().map(|text| text.matches(".toml:").count()).sum::<usize>(), 200);
    assert_eq!(files["stateful-set.yaml"].matches("configMap:").count(), configs.len());
    let job = |bytes: usize| {
        job_manifests(&mesh, &"#\n".repeat(bytes / 2), Vec::new(), 1, None).unwrap().text
    };
    assert!(job(200_000).starts_with(SERVER_SIDE) && !job(100_000).contains("server-side"));
}

#[test]
fn new_token_replaces_the_pods() {
    let capacity = Capacity::of(&rumormill_node::chain::ChainSpec::lab());
    let [first, same, other] = ["first secret", "first secret", "other secret"].map(|token| {
        stateful_set(1, "name", &["name".to_owned()], &capacity, token)["template"].to_string()
    });

    assert_eq!(first, same);
    assert_ne!(first, other);
    assert!(!first.contains("first secret"));
}

#[test]
fn pods_run_all_parts_of_the_study() {
    let preset = Preset { name: "My study".to_owned(), ..Preset::find("mesh-16").unwrap() };
    let options = ["--vary", "title=$(HOME),b"].map(str::to_owned).to_vec();
    let text = job_manifests(&preset, "title = \"a\"\n", options, 16, None).unwrap().text;
    let kinds: Vec<_> = text.lines().filter_map(|line| line.strip_prefix("kind: ")).collect();
    assert_eq!(kinds, ["ConfigMap", "PersistentVolumeClaim", "Job", "Pod"], "{text}");
    for part in [
        "name: rumormill-my-study-sweep-",
        "completions: 16\n",
        "/study/My study.toml\n",
        "title=$$(HOME),b\n",
        "--shard=$(PART)/16\n",
        "runs-$(PART).csv\n",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let directory = tempfile::tempdir().unwrap();
    let network = directory.path().join("network.csv");
    std::fs::write(&network, "source,target\na,b\n").unwrap();
    let start = "title = \"T\"\nabout = \"A\"\nseed = 1\n[nodes]\n[topology]\n";
    let preset =
        Preset::parse("mine", &format!("{start}file = {:?}", network.to_string_lossy())).unwrap();
    let text = job_manifests(&preset, "title = \"a\"\n", Vec::new(), 1, None).unwrap().text;
    for part in [
        "    source,target\n    a,b\n",
        "key: network\n",
        "path: network.csv\n",
        "--set=topology.file=network.csv\n",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(
        job_manifests(&preset, &"#".repeat(MAX_PRESET + 1), Vec::new(), 1, None)
            .err()
            .unwrap()
            .to_string()
            .contains("ConfigMap")
    );
}

#[test]
fn sweeps_share_their_objects_only_if_they_are_the_same() {
    let preset = Preset { name: "x".repeat(100), ..Preset::find("hello").unwrap() };
    let names = |text: &str, seeds: &str, pods: u32| {
        let job =
            job_manifests(&preset, text, vec!["--seeds".to_owned(), seeds.to_owned()], pods, None)
                .unwrap()
                .text;
        let names = job.lines().filter_map(|line| line.strip_prefix("  name: "));
        names.map(str::to_owned).collect::<Vec<_>>()
    };

    let first = names("seed = 1", "1..10", 2);
    assert!(first.len() == 4 && first.iter().all(|name| name.len() <= 63), "{first:?}");
    assert_eq!(names("seed = 1", "1..10", 2), first);
    for other in [
        names("seed = 2", "1..10", 2),
        names("seed = 1", "1..20", 2),
        names("seed = 1", "1..10", 3),
    ] {
        assert!(other.iter().all(|name| !first.contains(name)), "{other:?}");
    }
}

#[test]
fn pod_has_an_hour_to_read_its_chain() {
    let capacity = Capacity::of(&rumormill_node::chain::ChainSpec::lab());
    let set = stateful_set(1, "name", &["name".to_owned()], &capacity, "token");
    let container = &set["template"]["spec"]["containers"][0];
    let probe = &container["startupProbe"];

    assert_eq!(probe["httpGet"], container["livenessProbe"]["httpGet"]);
    assert_eq!(
        probe["periodSeconds"].as_u64().unwrap() * probe["failureThreshold"].as_u64().unwrap(),
        3_600
    );
}
