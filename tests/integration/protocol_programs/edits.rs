//! A sweep's stored runs count only for the code that produced them.

use super::Folder;
use std::fs;

const SWEEP: &str = "sweep test.toml --protocol 'sh test.sh' --seeds 1..2";

/// Sweeps a protocol whose nodes claim the `answer` that the command `load` reads from `rules.sh`.
fn swept(load: &str) -> Folder {
    let claim = r#"echo '{"do":"agree","key":"answer","value":'$answer'}'"#;
    let folder = Folder::new("", &format!("*'\"start\"'*)\n{load}\n{claim} ;;"));
    write(&folder, "rules.sh", "answer=1");

    let (code, _, errors) = folder.run(SWEEP);
    assert_eq!(code, Some(0), "{errors}");
    folder
}

fn write(folder: &Folder, name: &str, text: &str) {
    fs::write(folder.0.path().join(name), text).unwrap();
}

#[test]
fn edited_module_refuses_a_stored_sweep_and_an_unrelated_file_does_not() {
    let folder = swept(". ./rules.sh");

    write(&folder, "notes.sh", "answer=2");
    let (code, _, errors) = folder.run(SWEEP);
    assert_eq!(code, Some(0), "{errors}");

    write(&folder, "rules.sh", "answer=2");
    let (code, _, errors) = folder.run(SWEEP);
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("with another protocol"), "{errors}");
}

#[test]
fn edit_that_no_hash_covers_is_noticed_in_the_first_run() {
    let folder = swept("eval \"$(cat rules.sh)\"");
    let results = folder.read("runs.csv");

    write(&folder, "rules.sh", "answer=$((answer + 1))");
    let (code, _, errors) = folder.run(SWEEP);
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("its first run now gives another result"), "{errors}");
    assert_eq!(folder.read("runs.csv"), results);
}
