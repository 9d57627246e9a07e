//! Rules for source files and manifests that neither the compiler nor clippy checks.

use std::fs;
use std::path::{Path, PathBuf};

/// The folders with the sources of the crates.
const SOURCES: [&str; 5] = ["src", "node/src", "scenario/src", "ui/src", "web/src"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn rust_files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| match path.extension() {
            _ if path.is_dir() => rust_files(&path),
            Some(extension) if extension == "rs" => vec![path],
            _ => Vec::new(),
        })
        .collect()
}

/// The code of a file without its tests and its comments.
fn production_code(path: &Path) -> String {
    let is_test =
        path.strip_prefix(root()).unwrap().iter().any(|name| name == "tests" || name == "tests.rs");
    let text = if is_test { String::new() } else { fs::read_to_string(path).unwrap() };
    let lines = text
        .lines()
        .take_while(|line| *line != "mod tests {")
        .filter(|line| !line.trim_start().starts_with("//"));
    lines.collect::<Vec<_>>().join("\n")
}

#[test]
fn modules_have_one_style_and_folders_say_what_they_do() {
    for path in SOURCES.iter().flat_map(|source| rust_files(&root().join(source))) {
        let (name, text) = (path.display(), fs::read_to_string(&path).unwrap());
        assert!(!text.contains("#[path"), "{name} has a path attribute");
        assert!(
            !path.with_extension("").is_dir(),
            "{name} has children: make it the mod.rs of its folder"
        );
        assert!(
            !name.to_string().ends_with("_tests.rs"),
            "{name}: tests are inline or in a tests.rs"
        );
        if path.ends_with("mod.rs") && !production_code(&path).is_empty() {
            assert!(text.starts_with("//! "), "{name} does not say what its folder does");
        }
    }
}

/// The modules of `rumormill-scenario`. Each uses only those before it.
const SCENARIO: [&str; 13] = [
    "limits",
    "values",
    "catalogue",
    "topology",
    "preset",
    "state",
    "measure",
    "run",
    "recording",
    "report",
    "protocol_test",
    "class",
    "testing",
];

/// The same for `rumormill-ui`.
const UI: [&str; 13] = [
    "style", "view_id", "keys", "canvas", "state", "widgets", "input", "panels", "views", "stage",
    "picker", "app", "terminal",
];

/// The same for the program.
const PROGRAM: [&str; 17] = [
    "error",
    "own_path",
    "timer",
    "output",
    "shutdown",
    "live_run",
    "local",
    "rpc",
    "config",
    "protocol_program",
    "export",
    "page",
    "wallet",
    "session",
    "study",
    "watch",
    "cli",
];

#[test]
fn folders_use_only_those_below_them() {
    for (source, order) in [("scenario/src", &SCENARIO[..]), ("ui/src", &UI), ("src", &PROGRAM)] {
        let source = root().join(source);
        let layer = |name: &str| order.iter().position(|known| *known == name);
        let mut uses = 0;
        for path in rust_files(&source) {
            let inside = path.strip_prefix(&source).unwrap();
            let folder = inside.iter().next().unwrap().to_str().unwrap().trim_end_matches(".rs");
            if matches!(folder, "lib" | "main" | "allocator") {
                continue;
            }
            let own = layer(folder)
                .unwrap_or_else(|| panic!("add {folder} to the order of {}", source.display()));
            let depth = inside.iter().count() - usize::from(path.ends_with("mod.rs"));
            let code = production_code(&path).replace(&"super::".repeat(depth), "crate::");
            for rest in code.split("crate::").skip(1) {
                let used = rest
                    .split(|c: char| !c.is_alphanumeric() && c != '_')
                    .next()
                    .unwrap_or_default();
                let used = layer(used).unwrap_or_else(|| {
                    panic!("{}: import `{used}` from its folder", path.display())
                });
                assert!(used <= own, "{}: {folder} uses {}", path.display(), order[used]);
                uses += 1;
            }
        }
        assert!(uses > 100, "{uses}");
    }
}

#[test]
fn only_a_recordings_header_deduces_the_host() {
    const GUESSES: [&str; 4] =
        ["seed.is_some()", "seed.is_none()", "ranking.is_some()", "ranking.is_none()"];

    for source in ["scenario/src/state", "ui/src"] {
        for path in rust_files(&root().join(source)) {
            if path.ends_with("records/mod.rs") {
                continue;
            }
            let code = production_code(&path);
            assert!(
                !GUESSES.iter().any(|guess| code.contains(guess)),
                "{} should ask the `Host`",
                path.display()
            );
        }
    }
}

/// The layers of the state of a run.
const STATE: [&str; 9] = [
    "limits",
    "control",
    "model",
    "records",
    "topics",
    "fold",
    "diagnosis",
    "wording",
    "run_state",
];

/// Its topics, after the modules that they share.
const TOPICS: [&str; 15] = [
    "time",
    "bounded",
    "output",
    "names",
    "context",
    "log",
    "journal",
    "lifecycle",
    "condition",
    "peers",
    "sync",
    "chain",
    "payments",
    "messages",
    "absent_peers",
];

#[test]
fn state_of_a_run_has_layers_without_cycles() {
    for (folder, order) in [("state", &STATE[..]), ("state/topics", &TOPICS)] {
        let source = root().join("scenario/src").join(folder);
        let prefix = format!("crate::{}::", folder.replace('/', "::"));
        let mut uses = 0;

        for path in rust_files(&source) {
            let inside = path.strip_prefix(&source).unwrap();
            let module = inside.iter().next().unwrap().to_str().unwrap().trim_end_matches(".rs");
            if matches!(module, "mod" | "tests") {
                continue;
            }
            let own = order
                .iter()
                .position(|known| *known == module)
                .unwrap_or_else(|| panic!("add {module} to the order of {folder}"));
            let depth = inside.iter().count() - usize::from(path.ends_with("mod.rs"));

            // A re-export would hide where an item comes from, so only the name of a module may
            // follow the prefix.
            for rest in production_code(&path)
                .replace(&"super::".repeat(depth), &prefix)
                .split(&prefix)
                .skip(1)
            {
                let used = rest
                    .split(|c: char| !c.is_alphanumeric() && c != '_')
                    .next()
                    .unwrap_or_default();
                assert!(order[..=own].contains(&used), "{} uses {prefix}{used}", path.display());
                uses += 1;
            }
        }
        assert!(uses > 50, "{uses}");
    }
}

/// The modules of the state machine. Each uses the internals of those before it only.
const PROTO: [&str; 36] = [
    "limits",
    "block_details",
    "time",
    "outbox",
    "reason",
    "readings",
    "value",
    "connection",
    "event",
    "feed",
    "timers",
    "counters",
    "io",
    "chat",
    "block_requests",
    "barrier",
    "config",
    "dials",
    "uplink",
    "context",
    "realm",
    "scope",
    "peer_data",
    "peers",
    "discovery",
    "traversal",
    "storage",
    "read_retries",
    "report",
    "miner",
    "payments",
    "gossip",
    "relay",
    "sync",
    "protocols",
    "state",
];

#[test]
fn modules_of_the_state_machine_have_an_order() {
    let proto = root().join("node/src/proto");
    let mut uses = 0;
    for path in
        rust_files(&proto).into_iter().filter(|path| !path.to_string_lossy().contains("test"))
    {
        let inside = path.strip_prefix(&proto).unwrap();
        let module = inside.iter().next().unwrap().to_str().unwrap().trim_end_matches(".rs");
        let Some(position) = PROTO.iter().position(|known| *known == module) else {
            assert_eq!(module, "mod", "add the module to PROTO");
            continue;
        };
        // In a file at the top `super` is the state machine itself.
        let prefixes = if inside.iter().count() == 1 {
            &["super::", "crate::proto::"][..]
        } else {
            &["crate::proto::"][..]
        };
        let text = fs::read_to_string(&path).unwrap();
        for name in prefixes
            .iter()
            .flat_map(|prefix| text.match_indices(prefix).map(|(at, _)| &text[at + prefix.len()..]))
        {
            let used = name
                .split(|c: char| !c.is_ascii_lowercase() && c != '_')
                .next()
                .unwrap_or_default();
            let place = PROTO
                .iter()
                .position(|known| *known == used && name[used.len()..].starts_with("::"));
            assert!(
                place.is_none_or(|place| place <= position),
                "{}: {module} uses {used}",
                path.display()
            );
            uses += usize::from(place.is_some());
        }
    }
    assert!(uses > 100, "{uses}");
}

#[test]
fn every_dependency_has_a_reason() {
    for file in [
        "Cargo.toml",
        "node/Cargo.toml",
        "node/tests/integration/Cargo.toml",
        "scenario/Cargo.toml",
        "tests/features/Cargo.toml",
        "ui/Cargo.toml",
    ] {
        assert_eq!(
            dependencies_without_reason(&fs::read_to_string(root().join(file)).unwrap()),
            [""; 0],
            "{file}"
        );
    }
    let manifest = "[dependencies]\n# Why.\na = \"1\"\nb = \
                    \"1\"\n[target.'cfg(unix)'.dependencies]\nc = \"1\"\n[profile.dev]\nd = 1\n";
    assert_eq!(dependencies_without_reason(manifest), ["b", "c"]);
}

/// Names of dependencies without a comment line above them.
fn dependencies_without_reason(manifest: &str) -> Vec<&str> {
    let (mut found, mut in_dependencies, mut previous) = (Vec::new(), false, "");
    for line in manifest.lines() {
        if line.starts_with('[') {
            in_dependencies = line.trim_end_matches(']').ends_with("dependencies");
        } else if in_dependencies
            && let Some((name, _)) = line.split_once(" = ")
            && !line.starts_with([' ', '#'])
            && !previous.starts_with('#')
        {
            found.push(name);
        }
        previous = line;
    }
    found
}

#[test]
fn signposts_name_each_topic_and_point_at_existing_paths() {
    const FOLDERS: [&str; 6] = ["src/", "node/", "scenario/", "ui/", "web/", "docs/"];

    let libraries = SOURCES.map(|source| format!("{source}/lib.rs"));
    for file in libraries.iter().map(String::as_str).chain(["src/main.rs"]) {
        let text = fs::read_to_string(root().join(file)).unwrap();
        let header: String = text.lines().filter_map(|line| line.strip_prefix("//!")).collect();

        for topic in ["networking", "gossip", "sync", "mining", "dashboard"] {
            assert!(header.to_lowercase().contains(topic), "{file} doesn't mention {topic}");
        }

        let is_path = |text: &&str| FOLDERS.iter().any(|folder| text.starts_with(folder));
        let paths: Vec<&str> = header.split('`').filter(is_path).collect();
        assert!(!paths.is_empty(), "{file} points nowhere");
        for path in paths {
            assert!(root().join(path).exists(), "{file} points at {path}, which doesn't exist");
        }
    }
}

/// rustfmt doesn't wrap comments, strings or macros, and silently skips an expression that contains
/// a string which is too long.
#[test]
fn lines_fit_in_100_columns() {
    let tests = ["tests/integration", "node/tests/integration"];
    let mut too_long = Vec::new();

    for path in SOURCES.iter().chain(&tests).flat_map(|source| rust_files(&root().join(source))) {
        let text = fs::read_to_string(&path).unwrap();
        for number in long_lines(&text) {
            too_long.push(format!("{}:{number}", path.display()));
        }
    }
    assert!(too_long.is_empty(), "wrap these lines: {too_long:#?}");

    let widest = "é".repeat(100);
    let sample = format!("{widest}\n{widest}.\nr#\"\n{widest}.\n\"#\n{widest}.");
    assert_eq!(long_lines(&sample), [2, 6]);
}

/// Returns the numbers of the lines that are wider than 100 columns. The lines of a raw string are
/// exempt, because wrapping would change the string.
fn long_lines(text: &str) -> Vec<usize> {
    let mut numbers = Vec::new();
    let mut is_in_raw_string = false;

    for (index, line) in text.lines().enumerate() {
        if line.chars().count() > 100 && !is_in_raw_string {
            numbers.push(index + 1);
        }
        if let Some((_, rest)) = line.rsplit_once("r#\"") {
            is_in_raw_string = !rest.contains("\"#");
        } else if line.contains("\"#") {
            is_in_raw_string = false;
        }
    }
    numbers
}
