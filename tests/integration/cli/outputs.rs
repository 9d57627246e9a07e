//! No output of a command destroys another file, and none contains the control characters of a
//! text.

use crate::common::released::files_ending_with;
use crate::common::{rumormill, run};
use std::fs;
#[cfg(unix)]
use std::process::Command;
use tempfile::TempDir;

const PRESET: &str = r#"
title = "A\u001b]0;title\u0007"
about = "B\u001b[2J"
seed = 1
engine = "simulation"
duration = "5s"
topology = { file = "network.csv" }
nodes = { mining = { nodes = "all", block_time = "1s" } }
timeline = [{ at = "1s", note = "C\u001b[2J\u009b" }]
"#;

/// A directory with a preset and its network.
struct Directory(TempDir);

impl Directory {
    fn new() -> Self {
        let directory = Self(tempfile::tempdir().unwrap());
        directory.write("p.toml", PRESET);
        directory.write("network.csv", "source,target,latency\na,b,10\nb,c,10\n");
        directory
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.0.path().join(name)).unwrap()
    }

    fn run(&self, line: &str) -> (Option<i32>, String, String) {
        let mut command = rumormill();
        command.current_dir(self.0.path()).args(line.split(' '));
        run(command)
    }

    /// Runs a command that can write at most `blocks` of 512 bytes to each file, as if the disk
    /// were full.
    #[cfg(unix)]
    fn run_with_room(&self, blocks: u32, line: &str) -> (Option<i32>, String, String) {
        let mut command = Command::new("sh");
        let script = format!("trap '' XFSZ; ulimit -f {blocks}; exec \"$0\" {line}");
        command.current_dir(self.0.path()).args(["-c", &script]).arg(rumormill().get_program());
        run(command)
    }

    fn succeeds(&self, line: &str) -> String {
        let (code, out, errors) = self.run(line);
        assert_eq!(code, Some(0), "{line}: {errors}");
        out + &errors
    }

    fn refuses(&self, line: &str, file: &str, reason: &str) {
        let before = self.read(file);
        let (code, _, errors) = self.run(line);
        assert!(
            code == Some(2) && errors.contains(reason) && self.read(file) == before,
            "{line}: {code:?} {errors}"
        );
    }
}

#[test]
fn output_replaces_no_input_and_no_other_output() {
    let directory = Directory::new();
    directory.succeeds("cluster p.toml --report a.json");
    fs::hard_link(directory.0.path().join("network.csv"), directory.0.path().join("link.html"))
        .unwrap();
    for (line, file) in [
        ("cluster p.toml --report network.csv", "network.csv"),
        ("cluster p.toml --junit ./p.toml", "p.toml"),
        ("cluster p.toml --seeds 1,2 --arrivals link.html", "network.csv"),
        ("sweep p.toml --report link.html", "network.csv"),
        ("sweep p.toml --out network.csv", "network.csv"),
        ("compare a.json --html a.json", "a.json"),
    ] {
        directory.refuses(line, file, "is an input of the command");
    }
    directory.refuses(
        "cluster p.toml --record new --report ./new",
        "p.toml",
        "--record writes the same file",
    );
    assert!(!directory.0.path().join("new").exists());
    directory.succeeds("cluster p.toml --report network.csv --force");
    assert!(
        directory.read("network.csv").starts_with(b"preset,")
            || directory.read("network.csv").starts_with(b"version,")
    );
}

#[test]
fn refusal_says_what_the_file_is() {
    let directory = Directory::new();
    directory.write("other.toml", PRESET);
    directory.write("other.gml", "graph [ node [ id 0 ] ]");
    for line in [
        "cluster p.toml --record run.jsonl",
        "sweep p.toml --report study.html",
        "wallet --plain --wallet key",
    ] {
        directory.succeeds(line);
    }
    for (file, what) in [
        ("other.toml", "a preset"),
        ("other.gml", "a network"),
        ("run.jsonl", "a recording"),
        ("runs.csv", "of a sweep"),
        ("key", "a key"),
    ] {
        directory.refuses(&format!("cluster p.toml --report {file}"), file, what);
    }
}

/// Commands that end with a result's file, the name that they get, and the kind of result.
const RESULTS: [(&str, &str, &str); 9] = [
    ("cluster p.toml --report", "out.json", "JSON"),
    ("cluster p.toml --seeds 1,2 --report", "out.json", "JSON"),
    ("cluster p.toml --report", "out.csv", "CSV"),
    ("cluster p.toml --report", "out.dot", "tree"),
    ("cluster p.toml --report", "out.html", "page"),
    ("sweep p.toml --report", "out.html", "page"),
    ("compare a.json --html", "out.html", "page"),
    ("cluster p.toml --junit", "out.xml", "JUnit"),
    ("cluster p.toml --seeds 1,2 --arrivals", "out.csv", "arrivals"),
];

#[test]
fn result_replaces_only_an_empty_file_or_its_own_kind() {
    let directory = Directory::new();
    directory.succeeds("cluster p.toml --report a.json");
    let mut previous_kind = "";
    let mut previous_result = String::new();
    for (line, file, kind) in RESULTS {
        let line = format!("{line} {file}");

        // The first command meets an empty file, and each later one the previous one's result.
        directory.write(file, &previous_result);
        if !previous_result.is_empty() && previous_kind != kind {
            directory.refuses(&line, file, "use --force");
            directory.write(file, "");
        }
        directory.succeeds(&line);
        directory.succeeds(&line);

        previous_kind = kind;
        previous_result = String::from_utf8(directory.read(file)).unwrap();
    }
}

#[test]
fn file_of_the_same_format_from_another_program_needs_force() {
    let directory = Directory::new();
    directory.succeeds("cluster p.toml --report a.json");
    for (line, file, _) in RESULTS {
        let text = match file {
            "out.json" => "{\n  \"preset\": \"p\",\n  \"trace_hash\": \"from my notes\"\n}\n",
            "out.csv" => "preset,title,seed,my remark\np,A,1,fine\n",
            "out.dot" => "digraph \"mine\" {\n  // by hand\n  rankdir=RL;\n}\n",
            "out.html" => "<!doctype html>\n<title>My Rumormill report</title>\n",
            _ => "<?xml version=\"1.0\"?>\n<testsuite><testcase classname=\"a\"/></testsuite>\n",
        };
        directory.write(file, text);
        directory.refuses(&format!("{line} {file}"), file, "that Rumormill wrote");

        directory.succeeds(&format!("{line} {file} --force"));
        assert_ne!(directory.read(file), text.as_bytes(), "{line}");
    }
}

#[test]
fn report_replaces_that_of_an_earlier_release() {
    let directory = Directory::new();
    let ranking = files_ending_with("ranking.csv").remove(0);
    for earlier in files_ending_with("-report.json").into_iter().chain([ranking]) {
        let name = earlier.file_name().unwrap().to_str().unwrap();
        directory.write(name, &fs::read_to_string(&earlier).unwrap());
        directory.succeeds(&format!("cluster p.toml --report {name}"));
    }
}

#[test]
fn manual_pages_replace_only_manual_pages() {
    let directory = Directory::new();
    directory.succeeds("man .");
    directory.succeeds("man .");
    directory.write("rumormill.1", "a second download of the program");
    directory.refuses("man .", "rumormill.1", "use --force");
    directory.succeeds("man . --force");
}

#[test]
fn new_data_directory_loses_none_of_its_files() {
    let names = [
        "lock",
        "running",
        "journal.jsonl",
        "rpc-address",
        "identity.key.new",
        "chain.redb.new",
        "addresses.json.new",
        "journal.jsonl.new",
        "rpc-address.new",
        "rpc-token.new",
    ];
    for name in names {
        let directory = Directory::new();
        directory.write(name, "my notes");
        directory.refuses("plot --size 1MiB --data-dir .", name, "choose another directory");
        directory.refuses("node 0 --no-rpc --data-dir .", name, "choose another directory");
    }

    // Files with other names are no obstacle.
    Directory::new().succeeds("plot --size 1MiB --data-dir .");
}

#[cfg(unix)]
#[test]
fn new_data_directory_may_have_a_token_only_if_the_node_will_keep_it() {
    use std::os::unix::fs::PermissionsExt;

    let directory = Directory::new();
    directory.write("rpc-token", "the token of the whole fleet");
    let set_mode = |mode| {
        let path = directory.0.path().join("rpc-token");
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    };

    set_mode(0o644);
    directory.refuses("plot --size 1MiB --data-dir .", "rpc-token", "other users can read");
    set_mode(0o600);
    directory.succeeds("plot --size 1MiB --data-dir .");
}

#[test]
fn new_cluster_takes_over_only_what_an_interrupted_start_has_left() {
    let start = "cluster p.toml --engine sockets --headless --duration 1s --data-dir lab";
    for name in ["lab/lock", "lab/cluster-network", "lab/cluster.json.new"] {
        let directory = Directory::new();
        fs::create_dir(directory.0.path().join("lab")).unwrap();
        directory.write(name, "my notes");
        directory.refuses(start, name, "Choose a new or empty directory");
    }

    let directory = Directory::new();
    fs::create_dir(directory.0.path().join("lab")).unwrap();
    directory.write("lab/lock", "4711\n");
    directory.write("lab/cluster-network", "source,tar");
    directory.succeeds(start);
}

#[test]
fn secret_is_written_without_touching_its_neighbors() {
    let directory = Directory::new();
    for (line, neighbor) in [
        ("wallet --plain --wallet key", "key.new"),
        ("preset export p.toml --to compose --out .", "token.env.new"),
        ("preset export p.toml --to compose --out . --force", "token.env.new"),
    ] {
        directory.write(neighbor, "another secret");
        directory.succeeds(line);
        assert_eq!(directory.read(neighbor), b"another secret", "{line}");
    }
}

#[test]
#[cfg(unix)]
fn wallet_that_appears_during_the_question_for_a_passphrase_stays() {
    let directory = Directory::new();
    let path = directory.0.path().join("key");
    let mut terminal =
        crate::common::terminal::Terminal::run(&["wallet", "--wallet", path.to_str().unwrap()]);
    terminal.expect("", "passphrase for the new wallet");

    directory.succeeds("wallet --plain --wallet key");
    let first = directory.read("key");
    terminal.expect("horse\r", "repeat the passphrase");
    terminal.send(b"horse\r");

    assert_eq!(terminal.end().exit_code(), 1);
    assert_eq!(directory.read("key"), first);
}

#[test]
#[cfg(unix)]
fn full_disk_leaves_nothing_in_the_way_of_the_next_try() {
    let directory = Directory::new();
    for (blocks, line) in [
        (0, "cluster p.toml --record run.jsonl"),
        (0, "cluster p.toml --record run.jsonl.gz"),
        (0, "replay run.jsonl --shiviz run.log"),
        (0, "wallet --plain --wallet key"),
        (0, "protocol new mine"),
        (0, "sweep p.toml"),
        // There is room for the first manifests, but not for the StatefulSet.
        (4, "preset export p.toml --to kubernetes --out k8s"),
    ] {
        let (code, _, errors) = directory.run_with_room(blocks, line);
        assert_eq!(code, Some(1), "{line}: {errors}");
        directory.succeeds(line);
    }
}

#[test]
fn run_that_cannot_start_leaves_no_recording() {
    let directory = Directory::new();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();

    let (code, _, errors) =
        directory.run(&format!("node {port} --ephemeral --no-rpc --record run.jsonl"));
    assert_eq!(code, Some(1), "{errors}");
    assert!(!directory.0.path().join("run.jsonl").exists());
}

#[test]
fn printed_export_has_only_manifests_and_names_what_else_is_needed() {
    let directory = Directory::new();
    let (_, manifests, advice) = directory.run("preset export p.toml --to kubernetes");
    for document in manifests.split("\n---\n") {
        assert!(document.contains("\nkind: "), "{document}");
    }
    assert!(advice.contains("kubectl get secret rumormill-p "), "{advice}");

    let (_, printed, advice) = directory.run("preset export p.toml --to compose");
    directory.succeeds("preset export p.toml --to compose --out .");
    let file = String::from_utf8(directory.read("compose.yaml")).unwrap();
    assert_eq!(printed, format!("# compose.yaml\n{file}"));
    assert!(advice.contains("--out"), "{advice}");
}

#[test]
fn sweep_notices_a_changed_network_and_knows_other_spellings() {
    let directory = Directory::new();
    let sweep = |duration| {
        format!(
            "sweep p.toml --vary topology.file=network.csv,two.csv --vary links.jitter={duration} \
             --seeds 1,5"
        )
    };
    directory.write("two.csv", "source,target,latency\na,b,20\nb,c,10\n");
    assert!(
        directory.succeeds(&sweep("1ms")).contains(
            "two.csv: `latency` is the latency of links, in ms (assumed): 10 ms to 20 ms"
        )
    );
    assert!(directory.succeeds(&sweep("1000us")).contains("4 are in runs.csv already"));
    directory.write("two.csv", "source,target,latency\na,b,400\nb,c,10\n");
    directory.refuses(&sweep("1ms"), "runs.csv", "two.csv, which has changed since");
}

#[test]
fn sweep_opens_results_in_which_a_parameter_was_taken_for_months() {
    let directory = Directory::new();
    let sweep = "sweep p.toml --vary params.size=1M";
    let (_, table, _) = directory.run(sweep);

    let results = String::from_utf8(directory.read("runs.csv")).unwrap();
    let earlier = results.replacen("params.size,", "params.size,params.size_us,", 1).replacen(
        concat!("1M,", env!("CARGO_PKG_VERSION")),
        "1M,2630016000000,0.1.7",
        1,
    );
    directory.write("runs.csv", &earlier);

    let (code, earlier_table, errors) = directory.run(sweep);
    assert_eq!(code, Some(0), "{errors}");
    assert_eq!(earlier_table, table);
}

#[test]
fn control_characters_reach_no_terminal_and_no_file() {
    let directory = Directory::new();
    let lines = [
        "preset check p.toml",
        "cluster p.toml --record run.jsonl --report r.json --junit j.xml",
        "cluster p.toml --report r.csv",
        "cluster p.toml --report r.dot",
        "cluster p.toml --json --report r.html",
        "replay run.jsonl --headless",
        "replay run.jsonl --shiviz run.log",
        "compare r.json --html c.html",
        "sweep p.toml --report s.html",
        "preset export p.toml --to compose --out .",
    ];
    let printed = lines.map(|line| (line.to_owned(), directory.succeeds(line)));
    let files = fs::read_dir(directory.0.path()).unwrap().map(|entry| entry.unwrap().path());
    let written =
        files.filter_map(|path| Some((path.display().to_string(), fs::read_to_string(path).ok()?)));
    let raw = printed
        .into_iter()
        .chain(written)
        .filter(|(_, text)| text.contains(['\u{1b}', '\u{7}', '\u{9b}']));
    assert_eq!(raw.map(|(origin, _)| origin).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn files_that_a_protocol_names_are_inputs() {
    let directory = Directory::new();
    for file in ["mine.py", "mine.html"] {
        directory.write(file, "print('mine')\n");
    }
    for (subcommand, protocol, option, file) in [
        ("cluster", "python3 mine.py", "--report", "mine.py"),
        ("cluster", "./mine.py", "--junit", "mine.py"),
        ("cluster", "sh -c 'python3 mine.py 2>&1'", "--arrivals", "mine.py"),
        ("cluster", "python3 -m mine", "--report", "mine.py"),
        ("sweep", "python3 mine.py --template=mine.html", "--report", "mine.html"),
    ] {
        let mut command = rumormill();
        command.current_dir(directory.0.path()).args([
            subcommand,
            "p.toml",
            "--protocol",
            protocol,
            option,
            file,
        ]);
        let (code, _, errors) = run(command);
        assert!(
            code == Some(2) && errors.contains("is an input of the command"),
            "{protocol}: {errors}"
        );
    }
}

/// Commands that end with an output, and a text of which it has at least so many copies.
#[cfg(unix)]
const OUTPUTS: [(&str, &str, usize); 9] = [
    ("cluster p.toml --report", "\"preset_hash\"", 1),
    ("cluster p.toml --junit", "</testsuite>", 1),
    ("cluster p.toml --record", "\"control\":\"end\"", 1),
    ("cluster p.toml --seeds 1,77 --report", "\"preset_hash\"", 2),
    ("cluster p.toml --seeds 1,77 --arrivals", "\n77,", 1),
    ("sweep p.toml --seeds 1,77 --out", ",p,", 2),
    ("sweep p.toml --report", "</html>", 1),
    ("compare a.json --html", "</html>", 1),
    ("replay run.jsonl --shiviz", "mined block", 1),
];

#[test]
#[cfg(unix)]
fn outputs_can_be_named_pipes_and_devices() {
    let directory = Directory::new();
    directory.succeeds("cluster p.toml --report a.json --record run.jsonl");
    let pipe = directory.0.path().join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    for (line, text, count) in OUTPUTS {
        // Like `cat`, it ends when the pipe is closed for the first time.
        let reader = std::thread::spawn({
            let pipe = pipe.clone();
            move || fs::read_to_string(pipe).unwrap()
        });
        directory.succeeds(&format!("{line} pipe"));
        let written = reader.join().unwrap();
        assert!(written.matches(text).count() >= count, "{line}: {written}");
        directory.succeeds(&format!("{line} /dev/null"));
    }
}

#[test]
#[cfg(unix)]
fn output_to_a_redirected_descriptor_keeps_what_its_file_has() {
    // Unlike macOS, Linux has this name only through /proc.
    if fs::metadata("/dev/stderr").is_err() {
        println!("skipped part: there is no /dev/stderr");
        return;
    }

    let directory = Directory::new();
    directory.succeeds("cluster p.toml --report a.json --record run.jsonl");
    for (line, text, count) in OUTPUTS {
        directory.write("log", "earlier\n");
        let log = fs::File::options().append(true).open(directory.0.path().join("log")).unwrap();
        let mut command = rumormill();
        let status = command
            .current_dir(directory.0.path())
            .args(line.split(' '))
            .arg("/dev/stderr")
            .stderr(log)
            .output()
            .unwrap()
            .status;
        let written = String::from_utf8(directory.read("log")).unwrap();
        assert!(
            status.success()
                && written.starts_with("earlier\n")
                && written.matches(text).count() >= count,
            "{line}: {written}"
        );
    }
}
