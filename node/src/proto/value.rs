//! Named values, by which custom protocols show their state.

use super::limits::{MAX_VALUE_NAME, MAX_VALUE_TEXT, PROTOCOL_VALUES};
use crate::chain::NodeId;
use std::cmp::Ordering;
use std::fmt;

/// A value that a protocol has set; see
/// [`ProtocolContext::set_value`](super::ProtocolContext::set_value). Numbers sort before texts.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
#[serde(untagged)]
pub enum ProtocolValue {
    /// A finite number.
    Number(f64),
    /// A text. The dashboard shows a node id as the name of that node.
    Text(String),
}

/// Why a value was not set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// The value's name is empty, too long, or has characters that don't suit a table column.
    #[error("the name of a value has 1 to {MAX_VALUE_NAME} lowercase letters, digits and _")]
    Name,
    /// The text is too long, or the number is not finite.
    #[error("a value is a finite number, or a string of at most {MAX_VALUE_TEXT} bytes")]
    Content,
    /// The node already has the maximum number of named values.
    #[error("a node has at most {PROTOCOL_VALUES} values")]
    TooMany,
}

impl ProtocolValue {
    /// Returns the value as a number, or `None` if it is text.
    pub fn number(&self) -> Option<f64> {
        if let Self::Number(number) = self { Some(*number) } else { None }
    }

    /// Checks that this value can be set under `name`.
    ///
    /// # Errors
    /// Fails if the name or the content is invalid. The error says which.
    pub fn check(&self, name: &str) -> Result<(), ValueError> {
        let is_allowed =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
        if !(1..=MAX_VALUE_NAME).contains(&name.len()) || !name.bytes().all(is_allowed) {
            return Err(ValueError::Name);
        }

        match self {
            Self::Number(number) if !number.is_finite() => Err(ValueError::Content),
            Self::Text(text) if text.len() > MAX_VALUE_TEXT => Err(ValueError::Content),
            _ => Ok(()),
        }
    }
}

impl Ord for ProtocolValue {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            // Adding zero removes the sign of a negative zero.
            (Self::Number(first), Self::Number(second)) => (first + 0.0).total_cmp(&(second + 0.0)),
            (Self::Text(first), Self::Text(second)) => first.cmp(second),
            (Self::Number(_), Self::Text(_)) => Ordering::Less,
            (Self::Text(_), Self::Number(_)) => Ordering::Greater,
        }
    }
}

impl PartialOrd for ProtocolValue {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ProtocolValue {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ProtocolValue {}

/// Formats a number with three significant digits, or all those before the decimal point, and a
/// text as it is.
impl fmt::Display for ProtocolValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Text(ref text) => f.write_str(text),
            Self::Number(number) if number != 0.0 && !(1e-4..1e15).contains(&number.abs()) => {
                write!(f, "{number:.2e}")
            }
            Self::Number(number) if number.fract() == 0.0 => write!(f, "{}", number + 0.0),
            Self::Number(number) => {
                let decimals = (2.0 - number.abs().log10().floor()) as usize;
                write!(f, "{number:.decimals$}")
            }
        }
    }
}

impl From<f64> for ProtocolValue {
    fn from(number: f64) -> Self {
        Self::Number(number)
    }
}

impl From<u64> for ProtocolValue {
    fn from(number: u64) -> Self {
        Self::Number(number as f64)
    }
}

impl From<&str> for ProtocolValue {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<NodeId> for ProtocolValue {
    fn from(node: NodeId) -> Self {
        Self::Text(node.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short() {
        let texts = [7.0, -0.0, 0.012_345, 3.141_9, 1_234.56, 1e300]
            .map(|number| ProtocolValue::from(number).to_string());
        assert_eq!(texts, ["7", "0", "0.0123", "3.14", "1235", "1.00e300"]);
    }

    #[test]
    fn names_and_contents_are_limited() {
        assert_eq!(ProtocolValue::from(NodeId::default()).check("leader_2"), Ok(()));
        for name in ["", "Leader", "a b", "=1", &"a".repeat(33)] {
            assert_eq!(ProtocolValue::from(1).check(name), Err(ValueError::Name), "{name}");
        }
        for value in [f64::NAN.into(), ProtocolValue::Text("a".repeat(65))] {
            assert_eq!(value.check("a"), Err(ValueError::Content));
        }
    }
}
