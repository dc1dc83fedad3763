//! Times, in whatever unit a file has them.

use super::Entry;

/// From this number on, times without a unit are those of a calendar, in nanoseconds, microseconds or milliseconds.
const CALENDAR: [(i64, i64); 3] = [
    (100_000_000_000_000_000, 1),
    (100_000_000_000_000, 1_000),
    (100_000_000_000, 1_000_000),
];

const SECOND: i64 = 1_000_000_000;

/// More seconds than these, which reach to the year 2096, do not fit into a [`Moment`].
const SECONDS_MAX: f64 = 4e9;

/// When an entry was written, in nanoseconds. While a file is read, the lowest bit says whether the number had a
/// fraction: the unit of the others follows from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment(i64);

impl Moment {
    pub const NONE: Moment = Moment(i64::MIN);

    pub fn is_none(self) -> bool {
        self == Moment::NONE
    }

    /// The nanoseconds since the beginning of the run; 0 if they are not known.
    pub fn nanoseconds(self) -> u64 {
        self.0.max(0) as u64
    }

    pub fn of(nanoseconds: u64) -> Moment {
        Moment(i64::try_from(nanoseconds).unwrap_or(i64::MAX))
    }
}

/// What the numbers of a file say about their unit.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Times {
    /// Whether the name of a field or a calendar tells the unit.
    has_unit: bool,
    /// The unit of all numbers, if one has a fraction: seconds, unless they are too large for that.
    of_fractions: Option<i64>,
}

impl Times {
    pub fn whole(&mut self, n: i64, unit: Option<i64>) -> Moment {
        self.has_unit |= unit.is_some();
        Moment(n.saturating_mul(unit.unwrap_or(1)).saturating_mul(2))
    }

    pub fn float(&mut self, x: f64, unit: Option<i64>) -> Moment {
        if unit.is_none() && x.fract() == 0.0 {
            return self.whole(x as i64, None);
        }
        self.has_unit |= unit.is_some();
        let by_size = calendar_unit(x as i64).unwrap_or(1_000);
        let by_size = if x < SECONDS_MAX { SECOND } else { by_size };
        let unit = unit.unwrap_or_else(|| *self.of_fractions.get_or_insert(by_size));
        Moment(((x * unit as f64) as i64).saturating_mul(2) | 1)
    }

    /// Adds what the numbers of the rest of the file say.
    pub fn add(&mut self, rest: Times) {
        self.has_unit |= rest.has_unit;
        self.of_fractions = self.of_fractions.or(rest.of_fractions);
    }

    /// Turns all moments into nanoseconds since the beginning of the run: since the earliest one, if they are those of a
    /// calendar.
    pub fn settle(self, entries: &mut [Entry]) {
        let mut first = i64::MAX;
        for moment in known(entries) {
            let (n, is_float) = (moment.0 >> 1, moment.0 & 1 == 1);
            let unit = self.of_fractions.filter(|_| !is_float && !self.has_unit);
            // Those before the others began are a few nanoseconds early.
            moment.0 = n.saturating_mul(unit.unwrap_or(1)).max(0);
            first = first.min(moment.0);
        }
        let is_known = self.has_unit || self.of_fractions.is_some();
        if let Some(unit) = calendar_unit(first) {
            let unit = if is_known { 1 } else { unit };
            known(entries).for_each(|moment| moment.0 = (moment.0 - first).saturating_mul(unit));
        }
    }
}

fn calendar_unit(time: i64) -> Option<i64> {
    Some(CALENDAR.iter().find(|(from, _)| time >= *from)?.1)
}

fn known(entries: &mut [Entry]) -> impl Iterator<Item = &mut Moment> {
    let moments = entries.iter_mut().map(|entry| &mut entry.moment);
    moments.filter(|moment| !moment.is_none())
}
