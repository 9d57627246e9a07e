//! Values for the examples of parameters, which have the right form and belong to nobody.
//!
//! A parameter gets an example with the attribute `#[schemars(extend("examples" = [VALUE]))]`. The
//! help of a method shows a call with all parameters that have one, so each required parameter
//! needs it.

pub(super) const ID: &str = "5d41a7c35d41a7c35d41a7c35d41a7c35d41a7c35d41a7c35d41a7c35d41a7c3";
pub(super) const OTHER_ID: &str =
    "e80b92f6e80b92f6e80b92f6e80b92f6e80b92f6e80b92f6e80b92f6e80b92f6";

pub(super) fn signature() -> String {
    "0f".repeat(64)
}
