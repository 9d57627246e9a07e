//! The limit on open files. A shell on macOS allows 256, although the system permits far more.

/// The limit on open files that the program and the tests ask for, because a server can't know in
/// advance how many connections it will have. macOS refuses more with its default settings.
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
    // `None` stands for no limit.
    let mut allowed = current?;

    // Fall back to `USUAL`, because macOS may refuse `needed` even if it is below the maximum.
    for wanted in [needed, USUAL] {
        let wanted = wanted.min(needed).min(maximum.unwrap_or(u64::MAX));
        let limit = Rlimit { current: Some(wanted), maximum };
        if wanted > allowed && setrlimit(Resource::Nofile, limit).is_ok() {
            allowed = wanted;
            break;
        }
    }
    (allowed < needed).then_some(allowed)
}

/// Does nothing, because Windows has no limit on open files that applies to sockets.
#[cfg(not(unix))]
pub const fn raise(_needed: u64) -> Option<u64> {
    None
}
