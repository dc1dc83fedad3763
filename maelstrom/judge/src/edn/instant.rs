//! Parses and formats timestamps in RFC 3339 and similar formats.

use std::fmt;

const NANOS_PER_SECOND: i128 = 1_000_000_000;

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
        let year: i64 = year?.parse().ok()?;
        let mut next_part = || parts.next().map_or(Some(1), parse_up_to_two_digits);
        let (month, day) = (next_part()?, next_part()?);
        if parts.next().is_some() || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
            return None;
        }
        let (time_of_day, offset) =
            rest.split_at(rest.find(['Z', 'z', '+', '-']).unwrap_or(rest.len()));
        let days = i128::from(days_since_1970(year, month, day));
        let seconds = days * 86_400 - i128::from(parse_offset_seconds(offset)?);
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
    let (minutes, seconds) = (next_part()?, next_part()?);
    if parts.next().is_some() || hours > 24 || minutes > 59 || seconds > 60 {
        return None;
    }
    let is_valid_fraction =
        fraction.len() <= 18 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    // Pad or truncate the fraction to exactly nine digits.
    let digits = format!("{fraction:0<9.9}");
    let nanos: i128 = digits.parse().ok().filter(|_| is_valid_fraction)?;
    let seconds = i128::from(hours * 3600 + minutes * 60 + seconds);
    Some(seconds * NANOS_PER_SECOND + nanos)
}

fn parse_up_to_two_digits(text: &str) -> Option<i64> {
    let is_number = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_number)
}

/// Parses an offset from UTC, such as `+01:00` or `Z`, and returns it in seconds.
fn parse_offset_seconds(offset: &str) -> Option<i64> {
    let digits = match offset.trim() {
        "" | "Z" | "z" => return Some(0),
        digits => digits,
    };
    let sign = if digits.starts_with('-') { -1 } else { 1 };
    let digits = digits[1..].replace(':', "");
    let (hours, minutes) = (digits.get(..2)?, digits.get(2..).filter(|m| !m.is_empty()));
    let minutes = minutes.map_or(Some(0), parse_up_to_two_digits)?;
    Some(sign * (parse_up_to_two_digits(hours)? * 3600 + minutes * 60))
}

/// Returns the number of days from January 1, 1970, to the given date in the Gregorian calendar.
fn days_since_1970(year: i64, month: i64, day: i64) -> i64 {
    // Treat March as the first month of the year, so that a leap day is the last day of its year. From March on, the
    // month lengths follow a pattern that repeats every 5 months (153 days).
    let year = if month <= 2 { year - 1 } else { year };
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    // There are 719,468 days from March 1 of year 0 to January 1, 1970.
    year * 365 + leap_days + day_of_year - 719_468
}

/// Converts a number of days since January 1, 1970, to `(year, month, day)`.
fn date_from_days(days: i64) -> (i64, i64, i64) {
    // 400 years have 146,097 days. Start from an overestimate of the year, and correct it downward.
    let mut year = 1970 + (days * 400).div_euclid(146_097) + 1;
    while days_since_1970(year, 1, 1) > days {
        year -= 1;
    }
    let mut month_starts = (1..=12)
        .rev()
        .map(|month| (month, days_since_1970(year, month, 1)));
    let (month, first_day) = month_starts
        .find(|(_, first_day)| *first_day <= days)
        .expect("the date is not before January 1");
    (year, month, days - first_day + 1)
}

/// Uses Clojure's format, for example `2026-12-23T09:00:00.500-00:00`. The fraction has three digits if the timestamp
/// is a whole number of milliseconds, and nine digits otherwise.
impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.div_euclid(NANOS_PER_SECOND);
        let nanos = self.0.rem_euclid(NANOS_PER_SECOND);
        let (year, month, day) = date_from_days(seconds.div_euclid(86_400) as i64);
        let second_of_day = seconds.rem_euclid(86_400);
        let fraction = match nanos % 1_000_000 {
            0 => format!("{:03}", nanos / 1_000_000),
            _ => format!("{nanos:09}"),
        };
        write!(
            f,
            "{year:04}-{month:02}-{day:02}T{:02}:{:02}:{:02}.{fraction}-00:00",
            second_of_day / 3600,
            second_of_day / 60 % 60,
            second_of_day % 60,
        )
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
