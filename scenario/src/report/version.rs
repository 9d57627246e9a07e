//! The commit of the build, which tells builds of the same version apart.

/// The first eight digits of the commit that this crate was built from, if the build knew it.
///
/// The build takes it from the variable `RUMORMILL_COMMIT`, from the package, or from the checkout.
/// Changes that were not committed do not show.
pub const COMMIT: Option<&str> =
    if env!("COMMIT").is_empty() { None } else { Some(env!("COMMIT")) };
