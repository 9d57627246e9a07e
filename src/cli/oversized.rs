//! Deals with arguments that are far too long, as when a script passes a file's content instead of
//! its name.

use clap::{ArgMatches, Command};
use rumormill_scenario::values::format::exact;

/// The maximum length of an argument that names something, in bytes. No path on Linux or macOS is
/// longer.
const MAX_LENGTH: usize = 4_096;
/// The clap value names of the arguments whose length is limited, because they name something.
/// Others may be long for a reason, such as a list of seeds or the data of a call.
const NAMES: [&str; 9] =
    ["NODE", "PEER", "HOST", "HOST:PORT", "PRESET", "FILE", "DIR", "DIRECTORY", "DIR|PID"];
/// The number of bytes kept at each end of an error line that is abbreviated.
const KEPT: usize = 160;

/// Refuses a name that is too long to name anything, before a command looks or waits for it.
pub(super) fn check(command: &Command, matches: &ArgMatches) -> Result<(), String> {
    for argument in command.get_arguments() {
        let Some([name]) = argument.get_value_names() else { continue };
        let Ok(Some(values)) = matches.try_get_raw(argument.get_id().as_str()) else { continue };
        let length = values.map(std::ffi::OsStr::len).max().unwrap_or_default();
        if length > MAX_LENGTH && NAMES.contains(&name.as_str()) {
            return Err(format!(
                "the value for '{argument}' is {} bytes long, and the limit is {}",
                exact(length as u64),
                exact(MAX_LENGTH as u64)
            ));
        }
    }

    let Some((name, matches)) = matches.subcommand() else { return Ok(()) };
    command.find_subcommand(name).map_or(Ok(()), |inner| check(inner, matches))
}

/// Cuts the middle out of each line of an error message that repeats an oversized argument. Returns
/// `None` if no line is too long.
pub(super) fn abbreviated(error: &str) -> Option<String> {
    if error.lines().all(|line| line.len() <= MAX_LENGTH) {
        return None;
    }
    Some(error.lines().map(abbreviated_line).collect::<Vec<_>>().join("\n"))
}

fn abbreviated_line(line: &str) -> String {
    if line.len() <= MAX_LENGTH {
        return line.to_owned();
    }

    let start = line.floor_char_boundary(KEPT);
    let end = line.floor_char_boundary(line.len() - KEPT);
    format!("{}[{} more bytes]{}", &line[..start], exact((end - start) as u64), &line[end..])
}
