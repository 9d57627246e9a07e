//! What a protocol tells those who observe its node: reports, values, and what decides about the
//! verdict of a run.

use super::ProtocolContext;
use crate::proto::limits::{MAX_AGREED_KEY, MAX_AGREED_VALUE, PROTOCOL_VALUES};
use crate::proto::{Event, ProtocolValue, ValueError};
use sha2::{Digest, Sha256};

impl ProtocolContext<'_> {
    /// Reports what happened, as [`Event::Custom`]. The dashboard and the log show it.
    pub fn report(&mut self, text: impl Into<String>) {
        self.trace_decision();
        self.cx.event(Event::Custom { protocol: self.protocol.to_owned(), text: text.into() });
    }

    /// Reports a probable mistake, as [`Event::Warning`].
    pub fn warn(&mut self, text: &str) {
        self.cx.warn(format!("{}: {text}", self.protocol));
    }

    /// Sets a named value of this node, such as "leader" or "round". The dashboard shows it, and
    /// expectations and reports use it. All protocols of a node share one namespace.
    ///
    /// # Errors
    /// Fails without setting anything if the name, the value or the number of values exceeds a
    /// limit.
    pub fn set_value(
        &mut self,
        name: &str,
        value: impl Into<ProtocolValue>,
    ) -> Result<(), ValueError> {
        let value = value.into();
        value.check(name)?;
        match self.values.get(name) {
            Some(old) if *old == value => return Ok(()),
            None if self.values.len() >= PROTOCOL_VALUES => return Err(ValueError::TooMany),
            _ => self.values.insert(name.to_owned(), value.clone()),
        };
        self.trace_decision();
        self.cx.event(Event::Value { name: name.to_owned(), value });
        Ok(())
    }

    /// Claims that a key, such as "leader of term 3", has this value on all nodes and for ever. The
    /// run of a cluster fails when a key of this protocol gets another value. A single node only
    /// reports it, as [`Event::Agreed`].
    ///
    /// The claim leaves the node like a message: when what the protocol has [stored](Self::store)
    /// is durable.
    pub fn agree(&mut self, key: &str, value: &str) {
        let key = shortened(key, MAX_AGREED_KEY);
        let value = shortened(value, MAX_AGREED_VALUE);
        self.trace_decision();
        self.cx.event(Event::Agreed { protocol: self.protocol.to_owned(), key, value });
    }

    /// Reports that the protocol cannot go on, in one line and with any number of lines of details.
    /// The run of a cluster fails and ends. A single node only reports it, as
    /// [`Event::ProtocolFailed`].
    pub fn fail(&mut self, text: impl Into<String>, details: impl Into<String>) {
        self.trace_decision();
        self.cx.event(Event::ProtocolFailed {
            protocol: self.protocol.to_owned(),
            text: text.into(),
            details: details.into(),
        });
    }
}

/// Truncates `text` to `limit` bytes, replacing its end with a hash so that different texts stay
/// different.
pub(super) fn shortened(text: &str, limit: usize) -> String {
    if text.len() <= limit {
        return text.to_owned();
    }
    let end = format!("… ({} bytes, hash {})", text.len(), hex::encode(&Sha256::digest(text)[..8]));
    [&text[..text.floor_char_boundary(limit - end.len())], &end].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_stay_different() {
        let [first, second] =
            ["a", "b"].map(|last| shortened(&("ä".repeat(500) + last), MAX_AGREED_KEY));
        assert!(
            first != second && first.len() <= MAX_AGREED_KEY && first.starts_with("ää"),
            "{first}"
        );
    }
}
