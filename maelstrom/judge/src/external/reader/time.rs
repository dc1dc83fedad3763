//! Parses timestamps and durations in any unit, and normalizes them to nanoseconds.

use super::Entry;
use super::field::UNITS;
use crate::edn::{Cell, Cells, Instant, Value, look_up, nanoseconds_of_day};

/// Pairs of a threshold and a unit in nanoseconds. A unitless time at or above a threshold is
/// assumed to be a Unix timestamp in that unit.
const UNIX_TIME_UNITS: [(i64, i64); 3] = [
    (100_000_000_000_000_000, 1),
    (100_000_000_000_000, 1_000),
    (100_000_000_000, 1_000_000),
];

const SECOND: i64 = 1_000_000_000;

/// The maximum number of seconds that fits in a [`Moment`]. As a Unix timestamp, this value falls
/// in the year 2096.
const SECONDS_MAX: f64 = 4e9;

/// Times at or above this value mean "never". Unix timestamps in nanoseconds reach this value in
/// the year 2115.
const NEVER: f64 = 4.6e18;

/// The time of an entry, in nanoseconds. While a file is being read, the lowest bit records whether the
/// number had a fractional part. Fractional times determine the unit of the integer times in the same
/// file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment(i64);

impl Moment {
    pub const NONE: Moment = Moment(i64::MIN);

    pub fn is_none(self) -> bool {
        self == Moment::NONE
    }

    /// Returns the nanoseconds since the start of the run, or 0 if the time is unknown or precedes
    /// the start.
    pub fn nanoseconds(self) -> u64 {
        self.0.max(0) as u64
    }

    pub fn of(nanoseconds: u64) -> Moment {
        Moment(i64::try_from(nanoseconds).unwrap_or(i64::MAX))
    }
}

/// A time or a duration as it is written in a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stamp {
    number: Number,
    /// The unit in nanoseconds, if the field name or the value specifies it.
    unit: Option<i64>,
}

#[derive(Clone, Copy, Debug)]
enum Number {
    Whole(i64),
    Fraction(f64),
}

impl Stamp {
    /// Parses a number with an optional unit, a date, a time of day, or Rust's format of seconds
    /// and nanoseconds.
    pub fn of(cell: Cell, unit: Option<i64>, cells: &Cells) -> Option<Stamp> {
        let Some(n) = cell.as_int() else {
            return Stamp::of_value(&cells.value(cell), unit);
        };
        let number = Number::Whole(n);
        Some(Stamp { number, unit })
    }

    fn of_value(value: &Value, unit: Option<i64>) -> Option<Stamp> {
        let text = match value {
            Value::Tagged(tagged) => tagged.1.as_str(),
            value => value.as_name(),
        };
        let text = text.unwrap_or_default().trim();
        let number = |text: &str| {
            let whole = value.as_int().or(text.parse().ok()).map(Number::Whole);
            let fraction = value.as_number().or(text.parse().ok());
            whole.or(fraction.filter(|x| !x.is_nan()).map(Number::Fraction))
        };
        if let Some(number) = number(text) {
            return Some(Stamp { number, unit });
        }
        let (digits, unit) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
        if let (Some(number), unit @ Some(_)) = (number(digits.trim()), look_up(&UNITS, unit)) {
            return Some(Stamp { number, unit });
        }
        let part = |names| Some(i128::from(value.fields(names).next()?.as_int()?));
        let from_seconds_and_nanos = || {
            let seconds = part("secs seconds secs_since_epoch")?;
            Some(seconds * i128::from(SECOND) + part("nanos nanos_since_epoch").unwrap_or(0))
        };
        let time_of_day = || nanoseconds_of_day(text).filter(|_| text.contains(':'));
        // Go's logger writes dates with slashes, and Go's `time.Time` prints the zone name after
        // the offset.
        let date = text.trim_end_matches(" UTC").replace('/', "-");
        let date = Instant::parse(&date).map(|moment| moment.0);
        let nanos = date.or_else(time_of_day).or_else(from_seconds_and_nanos)?;
        Some(Stamp {
            number: Number::Whole(nanos.clamp(i64::MIN.into(), i64::MAX.into()) as i64),
            unit: Some(1),
        })
    }

    pub fn as_float(self) -> f64 {
        match self.number {
            Number::Whole(n) => n as f64,
            Number::Fraction(x) => x,
        }
    }

    /// Returns whether this end time is a placeholder (0, -1 or the maximum integer) for an
    /// operation that never completed. `start` is the operation's start time.
    pub fn means_never(self, start: Stamp) -> bool {
        let end = self.as_float();
        end >= NEVER || (end <= 0.0 && end < start.as_float())
    }

    /// Adds a duration if `sign` is 1, or subtracts it if `sign` is -1. Returns `None` if only one
    /// of the two units is known.
    pub fn shifted(self, duration: Stamp, sign: i64) -> Option<Stamp> {
        let guessed_time_unit = match self.as_float() {
            1e9..SECONDS_MAX => Some(SECOND),
            time => unix_time_unit(time as i64),
        };
        let (unit, other) = match (self.unit, duration.unit) {
            (None, None) => (1, 1),
            (unit, other) => (unit.or(guessed_time_unit)?, other?),
        };
        // Round the duration up, because a longer operation imposes fewer constraints.
        let steps = duration.as_float() * other as f64 / unit as f64;
        let number = match self.number {
            Number::Whole(n) if duration.unit.is_some() || steps.fract() == 0.0 => {
                Number::Whole(n.saturating_add((steps.ceil() as i64).saturating_mul(sign)))
            }
            _ => Number::Fraction(self.as_float() + sign as f64 * steps),
        };
        Some(Stamp { number, ..self })
    }
}

/// Collects evidence about the unit of a file's times, and normalizes the times.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Times {
    /// Whether a field name or a date specifies the unit.
    has_unit: bool,
    /// If any time has a fractional part, the unit of all times, in nanoseconds. The unit is
    /// seconds unless the numbers are too large to be seconds.
    fraction_unit: Option<i64>,
}

impl Times {
    pub fn moment(&mut self, stamp: Stamp) -> Moment {
        match stamp.number {
            Number::Whole(n) => self.whole(n, stamp.unit),
            Number::Fraction(x) => self.float(x, stamp.unit),
        }
    }

    fn whole(&mut self, n: i64, unit: Option<i64>) -> Moment {
        self.has_unit |= unit.is_some();
        Moment(n.saturating_mul(unit.unwrap_or(1)).saturating_mul(2))
    }

    fn float(&mut self, x: f64, unit: Option<i64>) -> Moment {
        if unit.is_none() && x.fract() == 0.0 {
            return self.whole(x as i64, None);
        }
        self.has_unit |= unit.is_some();
        let guessed_unit = unix_time_unit(x as i64).unwrap_or(1_000);
        let guessed_unit = if x < SECONDS_MAX {
            SECOND
        } else {
            guessed_unit
        };
        let unit = unit.unwrap_or_else(|| *self.fraction_unit.get_or_insert(guessed_unit));
        Moment(((x * unit as f64) as i64).saturating_mul(2) | 1)
    }

    /// Converts all times to nanoseconds since the start of the run. If the times are Unix
    /// timestamps, the run starts at the earliest one.
    pub fn finalize(self, entries: &mut [Entry]) {
        let mut first = i64::MAX;
        for moment in known_moments(entries) {
            let (n, is_float) = (moment.0 >> 1, moment.0 & 1 == 1);
            let unit = self.fraction_unit.filter(|_| !is_float && !self.has_unit);
            moment.0 = n.saturating_mul(unit.unwrap_or(1));
            first = first.min(moment.0);
        }
        let is_known = self.has_unit || self.fraction_unit.is_some();
        if let Some(unit) = unix_time_unit(first) {
            let unit = if is_known { 1 } else { unit };
            known_moments(entries)
                .for_each(|moment| moment.0 = (moment.0 - first).saturating_mul(unit));
        }
    }
}

fn unix_time_unit(time: i64) -> Option<i64> {
    Some(UNIX_TIME_UNITS.iter().find(|(from, _)| time >= *from)?.1)
}

fn known_moments(entries: &mut [Entry]) -> impl Iterator<Item = &mut Moment> {
    let moments = entries.iter_mut().map(|entry| &mut entry.moment);
    moments.filter(|moment| !moment.is_none())
}
