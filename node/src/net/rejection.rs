//! Why the listener turns a connection away, and how the node says so.

use super::secure::ConnectionRefusal;
use crate::proto::Time;
use crate::util::LogThrottle;
use std::net::IpAddr;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    Banned,
    /// The dialer's IP address has already reached its limit of this many connections.
    PerAddress(usize),
    Full,
}

impl Rejection {
    /// Returns the refusal to send to the rejected dialer, if any. A dialer that may be attacking
    /// the node gets none, so that it learns nothing.
    pub(super) const fn answer(self) -> Option<ConnectionRefusal> {
        match self {
            Self::Full => Some(ConnectionRefusal::Full),
            Self::Banned | Self::PerAddress(_) => None,
        }
    }
}

/// Logs rejected connections, each reason at most once a minute, because anyone can cause any
/// number of them.
#[derive(Default)]
pub(super) struct RejectionLog {
    banned: LogThrottle,
    per_address: LogThrottle,
    full: LogThrottle,
}

impl RejectionLog {
    /// Logs a rejected connection. Only the limit per address gets a warning, because honest nodes
    /// behind one router reach it, and get no answer.
    pub(super) fn report(
        &mut self,
        rejection: Rejection,
        from: IpAddr,
        now: Time,
        warn: &dyn Fn(String),
    ) {
        match rejection {
            Rejection::PerAddress(limit) if let Some(more) = self.per_address.check(now) => {
                warn(format!(
                    "refused {from}, which has reached the limit per IP address of {limit}{more}. \
                     --max-per-ip raises it"
                ));
            }
            Rejection::Banned if let Some(more) = self.banned.check(now) => {
                tracing::info!("refused {from}, which is banned{more}");
            }
            Rejection::Full if let Some(more) = self.full.check(now) => {
                tracing::info!("refused {from}, because all inbound slots are taken{more}");
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;

    #[test]
    fn limit_per_address_is_named_once_a_minute_whatever_else_is_refused() {
        let warnings = RefCell::new(Vec::new());
        let mut log = RejectionLog::default();
        for second in [0, 59, 60] {
            for rejection in [Rejection::Banned, Rejection::Full, Rejection::PerAddress(3)] {
                log.report(
                    rejection,
                    [192, 0, 2, 1].into(),
                    Time::from_millis(second * 1_000),
                    &|text| warnings.borrow_mut().push(text),
                );
            }
        }

        let expected = [
            "refused 192.0.2.1, which has reached the limit per IP address of 3. --max-per-ip \
             raises it",
            "refused 192.0.2.1, which has reached the limit per IP address of 3 (1 similar \
             warnings suppressed). --max-per-ip raises it",
        ];
        assert_eq!(warnings.into_inner(), expected);
    }
}
