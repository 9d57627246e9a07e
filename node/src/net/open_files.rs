//! The limit on open files. A shell on macOS allows 256, although the system permits far more.

/// What the program and the tests ask for, because the connections of a server cannot be foreseen.
/// macOS refuses more with its default settings.
pub const USUAL: u64 = 10_240;
/// Database, lock, log, terminal, DNS lookups, query connections and the runtime.
pub const BESIDE_CONNECTIONS: u64 = 64;

/// Raises the limit as far toward `needed` as the system allows. Returns the limit if that is not
/// enough.
#[cfg(unix)]
pub fn raise(needed: u64) -> Option<u64> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.filter(|current| *current < needed)?;
    let wanted = [needed, USUAL].map(|wanted| wanted.min(needed).min(maximum.unwrap_or(u64::MAX)));
    let is_set = |wanted: &u64| {
        *wanted > current
            && setrlimit(Resource::Nofile, Rlimit { current: Some(*wanted), maximum }).is_ok()
    };
    Some(wanted.into_iter().find(is_set).unwrap_or(current)).filter(|allowed| *allowed < needed)
}

/// Sockets have no such limit on Windows.
#[cfg(not(unix))]
pub const fn raise(_needed: u64) -> Option<u64> {
    None
}
