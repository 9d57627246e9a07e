//! The documentation matches the program.

use rumormill::rpc::limits as rpc;
use rumormill_node::proto::limits as proto;
use rumormill_node::wire::limits as wire;
use rumormill_scenario::limits as scenario;
use rumormill_scenario::preset::BUILT_IN;
use rumormill_scenario::recording::limits as recording;
use rumormill_scenario::values::format::exact;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

fn path(page: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(page)
}

fn read(page: &str) -> String {
    fs::read_to_string(path(page)).unwrap()
}

/// The tables between `<!-- generated: NAME -->` and `<!-- end -->` derive from the code. To update
/// them: `UPDATE_DOCS=1 cargo test --test integration generated_tables`.
#[test]
fn generated_tables_are_up_to_date() {
    let keys = rumormill::cli::configuration_table();
    let (own_keys, tuning_keys) = keys.split_once("\n\n").unwrap();
    for (page, name, table) in [
        ("docs/reference/configuration.md", "configuration", format!("{own_keys}\n")),
        ("docs/reference/configuration.md", "tuning", tuning_keys.to_owned()),
        ("docs/reference/dashboard.md", "keys", rumormill_ui::key_table_markdown()),
    ] {
        let text = read(page);
        let start = format!("<!-- generated: {name} -->\n");
        let (before, rest) =
            text.split_once(&start).unwrap_or_else(|| panic!("{page} has no {start}"));
        let (_, after) = rest.split_once("<!-- end -->").unwrap();
        let updated = format!("{before}{start}{table}<!-- end -->{after}");
        if std::env::var_os("UPDATE_DOCS").is_some() {
            fs::write(path(page), updated).unwrap();
        } else {
            assert!(
                text == updated,
                "{page}: run `UPDATE_DOCS=1 cargo test --test integration generated_tables`"
            );
        }
    }
}

/// The text between backticks in a cell of a table, except for links.
fn code_spans(cell: &str) -> Vec<&str> {
    let parts: Vec<&str> = cell.split('`').collect();
    let mut spans = Vec::new();
    for &[before, span] in parts.as_chunks().0 {
        if !before.ends_with('[') {
            spans.push(span);
        }
    }
    spans
}

#[test]
fn terms_from_other_stacks_name_real_keys_and_their_defaults() {
    let keys = rumormill::cli::configuration_table();
    let page = read("docs/reference/configuration.md");
    let (_, terms) = page.split_once("## Terms from other stacks").unwrap();

    let mut checked = 0;
    for row in terms.lines().filter(|line| line.starts_with("| ")) {
        let cells: Vec<&str> = row.split(" | ").collect();
        let names = code_spans(cells[1]);
        let defaults = code_spans(cells[2]);
        assert_eq!(names.len(), defaults.len(), "each key needs a default: {row}");

        for (name, default) in names.iter().zip(defaults) {
            let generated = format!("| `{name}` | {default} |");
            assert!(keys.contains(&generated), "no key {name} defaults to {default}");
            checked += 1;
        }
    }
    assert!(checked >= 20, "only {checked} keys found");
}

#[test]
fn every_preset_is_described() {
    let page = read("docs/reference/presets.md");
    let table = page.split("## Built-in presets").nth(1).unwrap().split("\n### ").next().unwrap();
    for (name, _) in BUILT_IN {
        assert!(
            table.contains(&format!("`{name}`")),
            "docs/reference/presets.md does not describe the preset {name}"
        );
    }
}

/// Numbers that the code defines and sentences state. `docs/internals/protocol.md` has its own
/// tests, in `node`.
#[test]
fn numbers_are_those_of_the_code() {
    let mib = |bytes: usize| format!("{} MiB", bytes >> 20);
    let kib = |bytes: usize| format!("{} KiB", bytes >> 10);
    let version = env!("CARGO_PKG_VERSION");
    let seconds = |duration: Duration| format!("{} s", duration.as_secs());
    let grace = seconds(scenario::AGREEMENT_GRACE);
    for (page, sentence) in [
        (
            "README.md",
            format!("[Rust](https://rustup.rs) {} or later", env!("CARGO_PKG_RUST_VERSION")),
        ),
        (
            "README.md",
            format!(
                "up to {} nodes over TCP, and up to {} in",
                scenario::MAX_NODES,
                exact(scenario::MAX_SIMULATED_NODES.into())
            ),
        ),
        // Not that of the format.
        ("CITATION.cff", format!(" version: {version} ")),
        ("docs/reference/commands.md", format!("ends within {}", seconds(scenario::STOP))),
        (
            "docs/reference/protocol-programs.md",
            format!("| `data` | {}, nested", kib(wire::MAX_DATA)),
        ),
        (
            "docs/reference/protocol-programs.md",
            format!("pass on {} messages a second", proto::PUBLISH_RATE),
        ),
        ("docs/reference/deploy.md", format!("at least {} characters", rpc::MIN_TOKEN)),
        ("docs/reference/rpc.md", format!("up to {} requests at a time", rpc::REQUESTS)),
        ("docs/reference/rpc.md", format!("up to {} connections", exact(rpc::CONNECTIONS as u64))),
        ("docs/guide/nodes.md", format!("until it's {} blocks deep", proto::KEPT_CONFIRMATIONS)),
        ("docs/reference/deploy.md", format!("--tag rumormill:{version} .")),
        ("docs/reference/deploy.md", format!("--tag rumormill:{version} --platform")),
        (
            "docs/reference/presets.md",
            format!("A file can be up to {}", mib(scenario::MAX_FILE as usize)),
        ),
        ("docs/reference/presets.md", format!("up to {} links", exact(scenario::MAX_LINKS))),
        (
            "docs/reference/presets.md",
            format!("can be up to {}, because", seconds(scenario::MAX_LINK_LATENCY)),
        ),
        (
            "docs/reference/presets.md",
            format!("can raise both to {},", seconds(scenario::MAX_LATENCY)),
        ),
        ("docs/reference/presets.md", format!("gets up to {grace} more")),
        (
            "docs/reference/presets.md",
            format!("is {grace}, or {} times", scenario::SETTLING_BLOCKS),
        ),
        ("docs/reference/reports.md", format!("\"version\":{},", recording::VERSION)),
        (
            "docs/reference/reports.md",
            format!("version of the format, now {}.", recording::VERSION),
        ),
        (
            "docs/reference/reports.md",
            format!("a queue of {} lines", exact(recording::QUEUE_LINES as u64)),
        ),
        (
            "docs/reference/reports.md",
            format!("writes them within {} ms.", recording::FLUSH_INTERVAL.as_millis()),
        ),
        (
            "docs/reference/reports.md",
            format!("Lines of more than {} are rejected", mib(recording::MAX_LINE_BYTES)),
        ),
        ("docs/reference/rpc.md", format!("on its port + {}", rumormill::rpc::PORT_OFFSET)),
        ("docs/reference/rpc.md", format!("batches of up to {}", rumormill::rpc::limits::BATCH)),
        (
            "docs/reference/simulation-model.md",
            format!("| Nodes | {}. ", exact(scenario::MAX_SIMULATED_NODES.into())),
        ),
        (
            "docs/reference/simulation-model.md",
            format!("| {}, or 500,000 from", exact(scenario::MAX_LINKS)),
        ),
    ] {
        // A sentence can continue on the next line.
        let text = read(page).replace('\n', " ");
        assert!(text.contains(&sentence), "{page} should state: {sentence}");
    }
}

/// Until it explains installing, the README needs only the first build. All other commands are for
/// the installed program, except examples.
#[test]
fn commands_start_with_the_name_of_the_program() {
    for (path, text) in pages() {
        let is_readme = path == self::path("README.md");
        let cargo =
            text.lines().filter(|line| line.replace("`cargo run --`", "").contains("cargo run"));
        let wrong: Vec<_> = cargo
            .filter(|line| !line.contains("--example") && !line.contains("--manifest-path"))
            .collect();
        let quick_start = text.split("\n## Installing").next().filter(|_| is_readme);
        let is_allowed = |line: &&str| quick_start.is_some_and(|block| block.contains(line));
        assert!(
            wrong.iter().all(is_allowed),
            "{}: write `rumormill` instead of `cargo run --`: {wrong:#?}",
            path.display()
        );
        assert!(
            quick_start.is_none_or(|block| block.contains("cargo run -- node 8081 127.0.0.1:8080"))
        );
        assert!(
            quick_start.is_none_or(|block| !block.contains("\nrumormill ")),
            "nothing is installed yet"
        );
    }
}

/// Tables, code, pictures and links to tests can't be wrapped, nor can the TOML in a lesson.
#[test]
fn prose_wraps_at_100_columns() {
    for (page, text) in pages() {
        if page.parent() == Some(&path("presets/lessons")) {
            continue;
        }

        for prose in text.split("```").step_by(2) {
            for line in prose.lines() {
                let is_table_or_picture = line.starts_with('|') || line.starts_with("![");
                if !is_table_or_picture && !line.contains("[test](") {
                    assert!(line.chars().count() <= 100, "{}: {line}", page.display());
                }
            }
        }
    }
}

#[test]
fn index_lists_every_page_of_the_manual() {
    let index = read("docs/README.md");
    for (page, _) in pages() {
        let Ok(relative) = page.strip_prefix(path("docs")) else { continue };
        let link = relative.to_string_lossy().replace('\\', "/");
        assert!(
            link == "README.md" || index.contains(&format!("]({link})")),
            "docs/README.md doesn't list {link}"
        );
    }
}

/// All pages of the documentation with their paths.
pub(crate) fn pages() -> Vec<(PathBuf, String)> {
    let directories = [
        "",
        "docs",
        "docs/guide",
        "docs/reference",
        "docs/internals",
        "presets/lessons",
        "presets/lessons/assignment",
    ];
    let files =
        directories.into_iter().flat_map(|directory| fs::read_dir(path(directory)).unwrap());
    let paths = files
        .map(|file| file.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"));
    paths.map(|path| (path.clone(), fs::read_to_string(path).unwrap())).collect()
}

/// The anchors that GitHub gives the headings of a page.
fn anchors(text: &str) -> Vec<String> {
    let headings = text
        .lines()
        .filter_map(|line| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '));
    let is_kept = |c: &char| c.is_alphanumeric() || " -_".contains(*c);
    headings
        .map(|heading| {
            heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-")
        })
        .collect()
}

#[test]
fn links_are_valid() {
    let mut dead = Vec::new();
    for (path, text) in pages() {
        let links = text.split("](").skip(1).filter_map(|link| link.split([')', ' ']).next());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { path.with_file_name(file) };
            let has_anchor = || {
                fs::read_to_string(&target)
                    .is_ok_and(|page| anchors(&page).iter().any(|own| own == anchor))
            };
            if !(target.exists() && (anchor.is_empty() || has_anchor())) {
                dead.push(format!("{}: {link}", path.display()));
            }
        }
    }
    assert!(dead.is_empty(), "dead links: {dead:#?}");
}

/// The file and the name of each test that a text links to, as in
/// `[test](../../src/lib.rs "name")`.
fn linked_tests(text: &str) -> Vec<(&str, &str)> {
    let mut tests = Vec::new();
    for rest in text.split("[test](").skip(1) {
        let link = rest.split(')').next().unwrap();
        let (file, title) = link
            .split_once(' ')
            .unwrap_or_else(|| panic!("the link to {link} needs a test's name as its title"));
        tests.push((file, title.trim_matches('"')));
    }
    tests
}

/// Checks source files such as `src/lib.rs`, tests such as `src/lib.rs::name`, and links to tests.
#[test]
fn named_source_files_and_tests_exist() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for (page, text) in pages() {
        for quoted in text.split('`').skip(1).step_by(2).filter(|quoted| quoted.contains('/')) {
            let (file, test) = match quoted.split_once(".rs::") {
                Some((file, test)) => (file, format!("fn {test}(")),
                None if quoted.ends_with(".rs") => (quoted.trim_end_matches(".rs"), String::new()),
                None => continue,
            };
            let source = fs::read_to_string(root.join(format!("{file}.rs")));
            assert!(
                source.is_ok_and(|source| source.contains(&test)),
                "{}: {quoted} does not exist",
                page.display()
            );
        }

        for (file, test) in linked_tests(&text) {
            let source = fs::read_to_string(page.with_file_name(file)).unwrap_or_default();
            assert!(
                source.contains(&format!("fn {test}(")),
                "{}: {file} has no test {test}",
                page.display()
            );
        }
    }
}

#[test]
fn every_invariant_has_a_test() {
    let text = read("docs/internals/invariants.md");
    let invariants: Vec<&str> = text.split("\n- ").skip(1).collect();
    assert!(!invariants.is_empty(), "the page has no list of invariants");

    for invariant in invariants {
        assert!(!linked_tests(invariant).is_empty(), "no test: {invariant}");
    }
}
