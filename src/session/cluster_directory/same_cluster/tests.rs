use super::*;
use rumormill_scenario::preset::{BUILT_IN, EngineKind, TransportKind};

const FIRST_RELEASE_WITH_DIRECTORIES: &str = "f7991058";

/// A command with a built-in preset.
fn command(set: &[&str]) -> PresetArguments {
    PresetArguments {
        is_built_in: true,
        set: set.iter().map(|&line| line.to_owned()).collect(),
        ..PresetArguments::default()
    }
}

/// What a command with `--data-dir` makes of a built-in preset or a file. `None` if that can't be
/// stored.
fn preset_of(source: &str, arguments: &PresetArguments) -> Option<Preset> {
    let mut preset = Preset::find_with(source, &arguments.set).ok()?;
    preset.seed = arguments.seed.unwrap_or(preset.seed);
    preset.transport = arguments.transport.unwrap_or(preset.transport);
    preset.engine = EngineKind::Sockets;
    preset.rejected_by(EngineKind::Sockets).is_none().then_some(preset)
}

fn describe(preset: &Preset, first_command: Option<PresetArguments>) -> Description {
    let mut description = Description::new(
        Path::new("lab"),
        preset.name.clone(),
        portable_text(preset),
        command(&[]),
        0,
    );
    description.command = first_command;
    description
}

fn resume(
    description: &Description,
    name: &str,
    arguments: &PresetArguments,
) -> Result<(), String> {
    let path = Path::new("lab");
    let stored = description.preset(path, &[]).unwrap();
    let given = preset_of(name, arguments).unwrap();
    check_same_cluster(path, description, &stored, &given, arguments)
        .map_err(|error| error.to_string())
}

#[test]
fn command_resumes_the_cluster_of_any_release() {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released");
    let releases = std::fs::read_to_string(fixtures.join("releases.txt")).unwrap();
    let commands = [command(&[]), command(&["links.latency = '7ms'", "topology.kind = 'line'"])];

    let mut resumed = [0; 2];
    let releases: Vec<_> = releases.lines().collect();
    let first = releases.iter().position(|release| *release == FIRST_RELEASE_WITH_DIRECTORIES);
    for (index, release) in releases.iter().enumerate().skip(first.unwrap()) {
        for (name, _) in BUILT_IN {
            // A release's folder has only the presets that the release has changed.
            let files = releases[..=index]
                .iter()
                .map(|earlier| fixtures.join(format!("{earlier}/presets/{name}.toml")));
            let Some(file) = files.rev().find(|file| file.exists()) else { continue };

            for (arguments, count) in commands.iter().zip(&mut resumed) {
                let Some(released) = preset_of(file.to_str().unwrap(), arguments) else { continue };
                assert_eq!(
                    resume(&describe(&released, None), name, arguments),
                    Ok(()),
                    "{name} of {release}"
                );
                *count += 1;
            }
        }
    }
    assert!(resumed.iter().all(|count| *count >= 40), "{resumed:?}");
}

#[test]
fn command_resumes_its_cluster_after_the_built_in_preset_has_been_tuned() {
    let arguments = command(&["nodes.count = 4", "links.latency = '7ms'"]);
    let mut earlier = arguments.clone();
    earlier.set.extend(
        ["relay.fan_out = 1", "nodes.mining.block_time = '9s'", "expect = []"].map(str::to_owned),
    );
    let stored = preset_of("ring-8", &earlier).unwrap();

    for first_command in [Some(arguments.clone()), None] {
        assert_eq!(resume(&describe(&stored, first_command), "ring-8", &arguments), Ok(()));
    }

    let with_former_seed = Preset { seed: 1, ..stored };
    assert_eq!(
        resume(&describe(&with_former_seed, Some(arguments.clone())), "ring-8", &arguments),
        Ok(())
    );
}

#[test]
fn fan_out_of_three_resumes_a_cluster_whose_release_has_left_it_out() {
    let stored = preset_of("ring-8", &command(&[])).unwrap();
    let description = describe(&stored, None);
    assert_eq!(resume(&description, "ring-8", &command(&["relay.fan_out = 3"])), Ok(()));
    assert!(resume(&description, "ring-8", &command(&["relay.fan_out = 4"])).is_err());
}

#[test]
fn different_preset_or_argument_is_refused() {
    let first = command(&["nodes.count = 4", "relay.fan_out = 1"]);
    let stored = preset_of("ring-8", &first).unwrap();
    let different = [
        command(&["relay.fan_out = 1"]),
        command(&["nodes.count = 5", "relay.fan_out = 1"]),
        command(&["nodes.count = 4", "relay.fan_out = 2"]),
        command(&["nodes.count = 4", "relay.fan_out = 1", "links.latency = '7ms'"]),
        command(&["nodes.count = 4", "relay.fan_out = 1", "expect = []"]),
        PresetArguments { seed: Some(1), ..first.clone() },
        PresetArguments { transport: Some(TransportKind::Plain), ..first.clone() },
    ];

    for description in [describe(&stored, Some(first.clone())), describe(&stored, None)] {
        assert!(resume(&description, "hello", &first).unwrap_err().contains("another preset"));
        for arguments in &different {
            assert!(resume(&description, "ring-8", arguments).is_err(), "{:?}", arguments.set);
        }
    }
}

#[test]
fn recorded_command_tells_an_omitted_value_and_a_file_from_tuning() {
    let first = command(&["relay.fan_out = 1"]);
    let stored = preset_of("ring-8", &first).unwrap();
    let from_file = PresetArguments { is_built_in: false, ..command(&[]) };

    for first_command in [first, from_file] {
        let error =
            resume(&describe(&stored, Some(first_command)), "ring-8", &command(&[])).unwrap_err();
        assert!(error.contains("created with relay.fan_out = 1"), "{error}");
    }
}

fn saved_run(note: &str) -> Preset {
    let text = format!(
        "seed = 1\njudged = false\nnodes.count = 2\ntopology.kind = 'line'\ntimeline = [\n\
         {{ at = '1s', manual = true, fault = {{ kill = 'n1' }} }},\n\
         {{ at = '2s', manual = true, note = '{note}' }}]"
    );
    Preset::parse("talk", &text).unwrap()
}

#[test]
fn manual_notes_can_change_between_runs() {
    assert_eq!(difference(&saved_run("Before"), &saved_run("After")), None);
}

#[test]
fn later_run_has_no_manual_entries() {
    let later = crate::session::cluster_directory::for_later_runs(&saved_run("Note"));
    assert_eq!(later.manual, []);
    assert!(later.is_judged);
}
