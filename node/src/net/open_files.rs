//! The limit on open files. A shell on macOS allows 256, although the system permits far more.

/// The limit on open files that the program and the tests ask for, because the connections of a
/// server cannot be foreseen. macOS refuses more with its default settings.
pub const USUAL: u64 = 10_240;
/// The file descriptors that a node needs besides its peers' connections: for the database, lock,
/// log, terminal, DNS lookups, query connections and the runtime.
pub const BESIDE_CONNECTIONS: u64 = 64;

/// Raises the limit on open files as far toward `needed` as the system allows. Returns the
/// resulting limit if it is still too low.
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

/// Does nothing, because Windows has no limit on open files that applies to sockets.
#[cfg(not(unix))]
pub const fn raise(_needed: u64) -> Option<u64> {
    None
}
