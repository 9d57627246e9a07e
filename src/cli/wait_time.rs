//! Reads the time of `status --wait` even if a space has taken the place of the `=`.
//!
//! The time is optional, so the word after `--wait` is a NODE to the parser, as in
//! `status --wait 8081`. If that word is meant as a time, the command would wait a minute for a
//! node called `30s`.

use crate::config::values;
use crate::error::CliError;
use crate::local::{self, Query};
use std::time::{Duration, Instant};

const DEFAULT: Duration = Duration::from_secs(60);
/// The lowest port that nodes usually have. A smaller number after `--wait` is more likely a time
/// without its unit.
const FIRST_USUAL_PORT: u16 = 1_024;
/// How long to wait for a node to appear on a port below 1024, before taking the number for a time
/// without its unit.
const LOW_PORT_TIMEOUT: Duration = Duration::from_secs(3);

/// Removes the timeout from the positional arguments and returns it, for a `--wait` without a
/// value. Returns the default if none of them is a time.
pub(super) fn take(words: &mut Vec<&str>) -> Result<Duration, CliError> {
    for (position, word) in words.iter().enumerate().rev() {
        if let Ok(time) = values::duration(word)
            && !is_known(word)
        {
            words.remove(position);
            return Ok(time);
        }
    }

    if let [word] = words.as_slice()
        && word.parse::<u16>().is_ok_and(|port| port < FIRST_USUAL_PORT)
        && !appears(word)
    {
        return Err(CliError::Usage(format!(
            "--wait: none of your nodes has port {word}. For a time, write --wait={word}s; to wait \
             for that port, add --wait=1m"
        )));
    }
    Ok(DEFAULT)
}

fn is_known(node: &str) -> bool {
    !local::find(&Query::node(node)).all().is_empty()
}

/// Waits briefly for one of the user's nodes to match `node`, and returns whether one does.
fn appears(node: &str) -> bool {
    let deadline = Instant::now() + LOW_PORT_TIMEOUT;
    while !is_known(node) {
        if Instant::now() >= deadline {
            return false;
        }
        std::thread::sleep(LOW_PORT_TIMEOUT / 30);
    }
    true
}
