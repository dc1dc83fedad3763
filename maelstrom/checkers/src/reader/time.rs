//! Parses the timestamps and durations in a history file, and converts them to nanoseconds.
//!
//! Throughout this module, a *unit* is represented by its length in nanoseconds. For example, 1,000 stands for
//! microseconds.

use super::Entry;
use super::field::TIME_UNITS;
use crate::edn::{Cell, Cells, Instant, Value, look_up, parse_nanos_since_midnight};

/// A table of `(threshold, unit)` pairs for guessing the unit of a Unix timestamp. The thresholds decrease, and the
/// first one that the timestamp reaches determines the unit.
const UNIX_TIME_UNITS: [(i64, i64); 3] = [
    (100_000_000_000_000_000, 1),
    (100_000_000_000_000, 1_000),
    (100_000_000_000, 1_000_000),
];

const NANOS_PER_MICROSECOND: i64 = 1_000;
const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// The smallest number that is taken for a Unix timestamp in seconds. It falls in the year 2001.
const MIN_UNIX_SECONDS: f64 = 1e9;

/// The largest time that a [`Timestamp`] can safely hold, in seconds. As a Unix timestamp, this value falls in the year
/// 2096.
const MAX_SECONDS: f64 = 4e9;

/// If an operation's end time is at least this value, the operation never ended. Unix timestamps in nanoseconds reach
/// this value in the year 2115.
const NEVER_THRESHOLD: f64 = 4.6e18;

/// The time of an entry, in nanoseconds.
///
/// Until `TimeNormalizer::finalize` runs, the value has a temporary encoding: the time is shifted left by one bit, and
/// the lowest bit is a flag. The flag is set for a *fractional time*, which the file wrote as a number such as `1.5`.
///
/// A fractional time is converted to nanoseconds immediately, and its unit is guessed if necessary. An integer time
/// without a unit is converted later, by `finalize`. If the file specifies no units at all, such a time gets the unit
/// that was guessed for the fractional times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Timestamp(i64);

impl Timestamp {
    /// An unknown time.
    pub(super) const NONE: Timestamp = Timestamp(i64::MIN);

    /// Returns whether the time is unknown.
    pub(super) fn is_none(self) -> bool {
        self == Timestamp::NONE
    }

    /// Returns the nanoseconds since the start of the run, or 0 if the time is unknown or precedes
    /// the start.
    pub(super) fn nanoseconds(self) -> u64 {
        self.0.max(0) as u64
    }

    /// Creates a timestamp from the nanoseconds since the start of the run.
    pub(super) fn from_nanos(nanoseconds: u64) -> Timestamp {
        Timestamp(i64::try_from(nanoseconds).unwrap_or(i64::MAX))
    }
}

/// A time or a duration as it is written in a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct RawTime {
    number: Number,
    /// The unit, if the field's name or the value specifies it.
    unit: Option<i64>,
}

#[derive(Clone, Copy, Debug)]
enum Number {
    Integer(i64),
    Float(f64),
}

impl RawTime {
    /// Parses a time in one of four forms: a number with an optional unit, a date, a time of day, or a map of seconds
    /// and nanoseconds (serde's format for a `Duration`). `unit` is the unit that the field's name specifies, if any.
    pub(super) fn parse(cell: Cell, unit: Option<i64>, cells: &Cells) -> Option<RawTime> {
        let Some(n) = cell.as_int() else {
            return RawTime::from_value(&cells.value(cell), unit);
        };
        let number = Number::Integer(n);
        Some(RawTime { number, unit })
    }

    fn from_value(value: &Value, unit: Option<i64>) -> Option<RawTime> {
        let text = match value {
            Value::Tagged(tagged) => tagged.1.as_str(),
            value => value.as_name(),
        };
        let text = text.unwrap_or_default().trim();
        let parse_number = |text: &str| {
            let integer = value.as_int().or(text.parse().ok()).map(Number::Integer);
            let float = value.as_number().or(text.parse().ok());
            integer.or(float.filter(|x| !x.is_nan()).map(Number::Float))
        };
        if let Some(number) = parse_number(text) {
            return Some(RawTime { number, unit });
        }
        let (digits, unit_name) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
        if let Some(number) = parse_number(digits.trim())
            && let Some(unit) = look_up(&TIME_UNITS, unit_name)
        {
            return Some(RawTime {
                number,
                unit: Some(unit),
            });
        }
        let nanos = parse_date_or_time_of_day(text).or_else(|| parse_seconds_and_nanos(value))?;
        Some(RawTime {
            number: Number::Integer(nanos.clamp(i64::MIN.into(), i64::MAX.into()) as i64),
            unit: Some(1),
        })
    }

    pub(super) fn as_float(self) -> f64 {
        match self.number {
            Number::Integer(n) => n as f64,
            Number::Float(x) => x,
        }
    }

    /// Returns whether this end time is only a placeholder. Some files write 0, -1 or the maximum integer as the end
    /// time of an operation that never completed. `start` is the operation's start time.
    pub(super) fn is_missing_end_placeholder(self, start: RawTime) -> bool {
        let end = self.as_float();
        end >= NEVER_THRESHOLD || (end <= 0.0 && end < start.as_float())
    }

    /// Adds `duration` to this time if `sign` is 1, or subtracts it if `sign` is -1.
    ///
    /// If neither operand has a unit, the two are assumed to have the same unit. If only the duration has a unit, the
    /// time is assumed to be a Unix timestamp, and its unit is guessed. Returns `None` if that guess fails, or if only
    /// the time has a unit.
    pub(super) fn shifted(self, duration: RawTime, sign: i64) -> Option<RawTime> {
        let guessed_time_unit = match self.as_float() {
            MIN_UNIX_SECONDS..MAX_SECONDS => Some(NANOS_PER_SECOND),
            time => unix_time_unit(time as i64),
        };
        let (unit, duration_unit) = match (self.unit, duration.unit) {
            (None, None) => (1, 1),
            (unit, duration_unit) => (unit.or(guessed_time_unit)?, duration_unit?),
        };
        // Round the duration up, because a longer operation never makes a valid history look invalid.
        let duration_in_time_units = duration.as_float() * duration_unit as f64 / unit as f64;
        let number = match self.number {
            Number::Integer(n)
                if duration.unit.is_some() || duration_in_time_units.fract() == 0.0 =>
            {
                Number::Integer(
                    n.saturating_add((duration_in_time_units.ceil() as i64).saturating_mul(sign)),
                )
            }
            _ => Number::Float(self.as_float() + sign as f64 * duration_in_time_units),
        };
        Some(RawTime { number, ..self })
    }
}

/// Parses a date as nanoseconds since the Unix epoch, or a time of day as nanoseconds since
/// midnight.
fn parse_date_or_time_of_day(text: &str) -> Option<i128> {
    // Also accept dates from Go programs. Go's logger writes dates with slashes, and Go's
    // `time.Time` appends the name of the time zone.
    let date = text.trim_end_matches(" UTC").replace('/', "-");
    if let Some(Instant(nanos)) = Instant::parse(&date) {
        Some(nanos)
    } else if text.contains(':') {
        parse_nanos_since_midnight(text)
    } else {
        None
    }
}

/// Converts a map such as `{"secs": 1, "nanos": 5}` to nanoseconds.
fn parse_seconds_and_nanos(map: &Value) -> Option<i128> {
    let integer_field = |names| map.field_values(names).next()?.as_int().map(i128::from);
    let seconds = integer_field("secs seconds secs_since_epoch")?;
    let nanos = integer_field("nanos nanos_since_epoch").unwrap_or(0);
    Some(seconds * i128::from(NANOS_PER_SECOND) + nanos)
}

/// Infers the unit of the times in a file, and converts the times to nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct TimeNormalizer {
    /// Whether the unit of at least one time is known. For example, a field's name may specify the unit, or the time
    /// may be a date.
    has_unit: bool,
    /// The unit to assume if a fractional time has none. It is guessed from the first such time. The guess is seconds,
    /// or a smaller unit if the number is too large to be seconds.
    unit_of_fractional_times: Option<i64>,
}

impl TimeNormalizer {
    pub(super) fn make_timestamp(&mut self, raw_time: RawTime) -> Timestamp {
        match raw_time.number {
            Number::Integer(n) => self.integer_timestamp(n, raw_time.unit),
            Number::Float(x) => self.float_timestamp(x, raw_time.unit),
        }
    }

    fn integer_timestamp(&mut self, n: i64, unit: Option<i64>) -> Timestamp {
        self.has_unit |= unit.is_some();
        Timestamp(n.saturating_mul(unit.unwrap_or(1)).saturating_mul(2))
    }

    fn float_timestamp(&mut self, x: f64, unit: Option<i64>) -> Timestamp {
        if unit.is_none() && x.fract() == 0.0 {
            return self.integer_timestamp(x as i64, None);
        }
        self.has_unit |= unit.is_some();
        let guessed_unit = if x < MAX_SECONDS {
            NANOS_PER_SECOND
        } else {
            unix_time_unit(x as i64).unwrap_or(NANOS_PER_MICROSECOND)
        };
        let unit =
            unit.unwrap_or_else(|| *self.unit_of_fractional_times.get_or_insert(guessed_unit));
        Timestamp(((x * unit as f64) as i64).saturating_mul(2) | 1)
    }

    /// Converts all times to nanoseconds since the start of the run. If the times are Unix timestamps, the run starts
    /// at the earliest timestamp. Otherwise it starts at time 0.
    pub(super) fn finalize(self, entries: &mut [Entry]) {
        let mut earliest = i64::MAX;
        for timestamp in known_timestamps(entries) {
            let n = timestamp.0 >> 1;
            let is_float = timestamp.0 & 1 == 1;
            let unit = if is_float || self.has_unit {
                1
            } else {
                self.unit_of_fractional_times.unwrap_or(1)
            };
            timestamp.0 = n.saturating_mul(unit);
            earliest = earliest.min(timestamp.0);
        }
        let is_unit_known = self.has_unit || self.unit_of_fractional_times.is_some();
        if let Some(unit) = unix_time_unit(earliest) {
            let unit = if is_unit_known { 1 } else { unit };
            for timestamp in known_timestamps(entries) {
                timestamp.0 = (timestamp.0 - earliest).saturating_mul(unit);
            }
        }
    }
}

/// Guesses the unit of a Unix timestamp from its magnitude. The unit is nanoseconds, microseconds or milliseconds.
/// Returns `None` if the number is too small for any of these units.
fn unix_time_unit(time: i64) -> Option<i64> {
    UNIX_TIME_UNITS
        .iter()
        .find(|(threshold, _)| time >= *threshold)
        .map(|(_, unit)| *unit)
}

fn known_timestamps(entries: &mut [Entry]) -> impl Iterator<Item = &mut Timestamp> {
    let timestamps = entries.iter_mut().map(|entry| &mut entry.timestamp);
    timestamps.filter(|timestamp| !timestamp.is_none())
}
