//! Parses and formats timestamps in RFC 3339 and similar formats.

use std::fmt;

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, datetime};

const NANOS_PER_SECOND: i128 = 1_000_000_000;
const SECONDS_PER_DAY: i64 = 86_400;
const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);

/// A wall-clock timestamp, such as an EDN `#inst` value, in nanoseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Instant(pub i128);

impl Instant {
    /// Parses a timestamp such as `2026-12-23T10:00:00.5+01:00`. Everything after the year is optional, and a space may
    /// replace the `T`. A timestamp without an offset is in UTC. Returns `None` if the text is not a timestamp.
    pub(crate) fn parse(text: &str) -> Option<Instant> {
        let text = text.trim();
        let (date, rest) = text.split_once(['T', 't', ' ']).unwrap_or((text, ""));
        let mut parts = date.split('-');
        let year = parts.next().filter(|year| year.len() == 4);
        let year: i16 = year?.parse().ok()?;
        let mut next_part = || parts.next().map_or(Some(1), parse_up_to_two_digits);
        let month = next_part()?;
        let day = next_part()?;
        if parts.next().is_some() || !(1..=31).contains(&day) {
            return None;
        }
        let (time_of_day, offset) =
            rest.split_at(rest.find(['Z', 'z', '+', '-']).unwrap_or(rest.len()));
        // A day beyond the end of the month falls in the next month.
        let month_start = Date::new(year, month as i8, 1).ok()?;
        let seconds =
            month_start.duration_since(EPOCH.date()).as_secs() + (day - 1) * SECONDS_PER_DAY;
        let seconds = i128::from(seconds - parse_offset_seconds(offset)?);
        Some(Instant(
            seconds * NANOS_PER_SECOND + parse_nanos_since_midnight(time_of_day)?,
        ))
    }
}

/// Parses a time of day such as `10:00:00.5`, and returns the nanoseconds since midnight. Shorter forms such as `10:00`
/// and `10` are allowed, and empty text means midnight. Returns `None` if the text is not a time of day.
pub(crate) fn parse_nanos_since_midnight(time_of_day: &str) -> Option<i128> {
    let time_of_day = time_of_day.trim();
    if time_of_day.is_empty() {
        return Some(0);
    }
    let (hh_mm_ss, fraction) = time_of_day
        .split_once(['.', ','])
        .unwrap_or((time_of_day, ""));
    let mut parts = hh_mm_ss.split(':');
    let hours = parse_up_to_two_digits(parts.next()?)?;
    let mut next_part = || parts.next().map_or(Some(0), parse_up_to_two_digits);
    let minutes = next_part()?;
    let seconds = next_part()?;
    if parts.next().is_some() || hours > 24 || minutes > 59 || seconds > 60 {
        return None;
    }
    let is_valid_fraction =
        fraction.len() <= 18 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    if !is_valid_fraction {
        return None;
    }
    // Pad or truncate the fraction to exactly nine digits.
    let digits = format!("{fraction:0<9.9}");
    let nanos: i128 = digits.parse().ok()?;
    let seconds = i128::from(hours * 3600 + minutes * 60 + seconds);
    Some(seconds * NANOS_PER_SECOND + nanos)
}

fn parse_up_to_two_digits(text: &str) -> Option<i64> {
    let is_number = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { text.parse().ok() } else { None }
}

/// Parses an offset from UTC, such as `+01:00` or `Z`, and returns it in seconds.
fn parse_offset_seconds(offset: &str) -> Option<i64> {
    let digits = match offset.trim() {
        "" | "Z" | "z" => return Some(0),
        digits => digits,
    };
    let sign = if digits.starts_with('-') { -1 } else { 1 };
    let digits = digits[1..].replace(':', "");
    let hours = digits.get(..2)?;
    let minutes = digits
        .get(2..)
        .filter(|minutes| !minutes.is_empty())
        .map_or(Some(0), parse_up_to_two_digits)?;
    Some(sign * (parse_up_to_two_digits(hours)? * 3600 + minutes * 60))
}

/// Uses Clojure's format, for example `2026-12-23T09:00:00.500-00:00`. The fraction has three digits if the timestamp
/// is a whole number of milliseconds, and nine digits otherwise.
impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.div_euclid(NANOS_PER_SECOND) as i64;
        let nanos = self.0.rem_euclid(NANOS_PER_SECOND);
        // The calendar ends with the year 9999.
        let time = EPOCH.saturating_add(SignedDuration::from_secs(seconds));
        match nanos % 1_000_000 {
            0 => write!(f, "{time}.{:03}-00:00", nanos / 1_000_000),
            _ => write!(f, "{time}.{nanos:09}-00:00"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_parse_and_round_trip() {
        for (seconds, text, formatted) in [
            (0, "1970", "1970-01-01T00:00:00.000-00:00"),
            (
                -62_135_596_800,
                "0001-01-01",
                "0001-01-01T00:00:00.000-00:00",
            ),
            (-60, "1969-12-31 23:59", "1969-12-31T23:59:00.000-00:00"),
            (
                951_825_600,
                "2000-02-29T12Z",
                "2000-02-29T12:00:00.000-00:00",
            ),
        ] {
            let instant = Instant::parse(text).expect(text);
            assert_eq!(instant, Instant(seconds * NANOS_PER_SECOND), "{text}");
            assert_eq!(instant.to_string(), formatted);
            assert_eq!(Instant::parse(formatted), Some(instant));
        }
        let nanosecond_instant = Instant::parse("1970-01-01T01:00:00.000001500+01:00").unwrap();
        assert_eq!(
            nanosecond_instant.to_string(),
            "1970-01-01T00:00:00.000001500-00:00"
        );
        for text in ["", "12", "2026-13-01", "2026-01-01T25", "2026-1-1-1"] {
            assert_eq!(Instant::parse(text), None, "{text}");
        }
    }
}
