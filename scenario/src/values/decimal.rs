//! Decimal numbers that are converted to whole ones without floating point, in which 0.57 × 10,000
//! is less than 5,700.

/// A number that is not negative: `digits` × 10^`exponent`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Decimal {
    digits: u128,
    exponent: i32,
}

/// The number of significant digits that a `Decimal` keeps: as many as the largest `u64` has. This
/// leaves room for the product with any unit.
const PRECISION: u32 = 20;

impl Decimal {
    pub(crate) const fn new(digits: u128, exponent: i32) -> Self {
        Self { digits, exponent }
    }

    /// Parses `12`, `12.5`, `.5` or `1e-3`. Rejects signs, and numbers that are too large for an
    /// `f64`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        if whole.is_empty() && fraction.is_empty() {
            return None;
        }

        let decimals = i32::try_from(fraction.len()).ok()?;
        let mut number = Self::new(0, exponent.parse::<i32>().ok()?.checked_sub(decimals)?);
        for digit in whole.chars().chain(fraction.chars()) {
            let digit = digit.to_digit(10)?;
            if number.digits < 10_u128.pow(PRECISION - 1) {
                number.digits = number.digits * 10 + u128::from(digit);
            } else {
                // A digit beyond the precision is dropped, and only scales the number.
                number.exponent = number.exponent.checked_add(1)?;
            }
        }

        if number.is_zero() {
            return Some(Self::new(0, 0));
        }
        let magnitude = number.exponent.saturating_add_unsigned(number.digits.ilog10());
        (magnitude < f64::MAX_10_EXP).then_some(number)
    }

    pub(crate) fn is_zero(self) -> bool {
        self.digits == 0
    }

    /// Multiplies the number by the factor of a unit, which has at most 18 digits.
    pub(crate) const fn times(self, factor: Self) -> Self {
        Self::new(
            self.digits.saturating_mul(factor.digits),
            self.exponent.saturating_add(factor.exponent),
        )
    }

    /// Rounds to the nearest integer, with halves rounded up, or returns `None` if that doesn't fit
    /// into `T`.
    pub(crate) fn round<T: TryFrom<u128>>(self) -> Option<T> {
        let scale = 10_u128.checked_pow(self.exponent.unsigned_abs());
        let whole = if self.exponent >= 0 {
            self.digits.checked_mul(scale?)?
        } else {
            scale.map_or(0, |scale| self.digits.saturating_add(scale / 2) / scale)
        };
        whole.try_into().ok()
    }

    /// Converts the number to the nearest `f64`.
    pub(crate) fn to_f64(self) -> f64 {
        // The number goes through text, because multiplying by a power of ten would round twice.
        format!("{}e{}", self.digits, self.exponent).parse().unwrap_or(f64::INFINITY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn numbers_are_rounded_to_the_nearest_whole_one() {
        for (text, whole) in [
            ("12", 12),
            ("12.", 12),
            (".5", 1),
            ("0.49999999999999999999999999", 0),
            ("1.25E+01", 13),
            ("1e-300", 0),
            ("0e999", 0),
            ("00000000000000000000000000007", 7),
            ("18446744073709551615", u64::MAX),
        ] {
            assert_eq!(Decimal::parse(text).and_then(Decimal::round), Some(whole), "{text}");
        }
        assert_eq!(Decimal::parse("18446744073709551616").unwrap().round::<u64>(), None);
        assert_eq!(Decimal::parse("1e300").unwrap().round::<u128>(), None);
        for wrong in [
            "",
            ".",
            "e3",
            "1e",
            "1.2.3",
            "-1",
            "+1",
            "1 000",
            "inf",
            "NaN",
            "1e999",
            "0.1e-2147483648",
            "٣",
        ] {
            assert_eq!(Decimal::parse(wrong), None, "{wrong:?}");
        }
    }

    proptest! {
        #[test]
        fn floats_keep_their_value(number in 0.0..1e300_f64) {
            let small = 1.0 / (1.0 + number);
            for text in [format!("{number}"), format!("{number:e}"), format!("{small:e}")] {
                prop_assert_eq!(Decimal::parse(&text).map(Decimal::to_f64), text.parse().ok());
            }
        }
    }
}
