//! The date and time in the local time zone, for log lines and for the names of stored runs.
//!
//! The C library knows the time zone. A date-time crate would add a tenth of the node's compile time to the first run.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

const SECONDS_PER_DAY: i64 = 24 * 60 * 60;

/// A point in time as the local calendar and clock show it.
#[derive(Clone, Copy, Debug)]
pub struct LocalTime {
    year: i64,
    month: i64,
    day: i64,
    hour: i64,
    minute: i64,
    second: i64,
    millisecond: u32,
    /// The time zone's offset in seconds east of UTC.
    offset: i64,
}

impl LocalTime {
    /// Returns the current time.
    #[expect(clippy::disallowed_methods, reason = "no simulation depends on it")]
    pub fn now() -> LocalTime {
        let since_epoch = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        LocalTime::new(since_epoch, local_offset(since_epoch))
    }

    /// Returns the time `since_epoch` after the Unix epoch, in a time zone that is `offset` seconds east of UTC.
    pub fn new(since_epoch: Duration, offset: i64) -> LocalTime {
        let seconds = (since_epoch.as_secs() as i64 + offset).max(0);
        let (year, month, day) = date(seconds / SECONDS_PER_DAY);
        LocalTime {
            year,
            month,
            day,
            hour: seconds / 3600 % 24,
            minute: seconds / 60 % 60,
            second: seconds % 60,
            millisecond: since_epoch.subsec_millis(),
            offset,
        }
    }

    /// Formats the time as `20261125T183000.250+0530`, as in the names of Maelstrom's stored runs.
    pub fn to_file_name(&self) -> String {
        let (date, time, zone) = (self.date(""), self.time(""), self.zone(""));
        format!("{date}T{time}.{:03}{zone}", self.millisecond)
    }

    /// Formats the time as `2026-11-25 18:30:00,250`, as in Maelstrom's log.
    pub fn to_log_prefix(&self) -> String {
        let (date, time) = (self.date("-"), self.time(":"));
        format!("{date} {time},{:03}", self.millisecond)
    }

    /// Formats the time as `2026-11-25T18:30:00`.
    pub fn to_iso_8601(&self) -> String {
        format!("{}T{}", self.date("-"), self.time(":"))
    }

    /// Formats the time as `2026-11-25T18:30:00+05:30`.
    pub fn to_rfc_3339(&self) -> String {
        self.to_iso_8601() + &self.zone(":")
    }

    fn date(&self, separator: &str) -> String {
        let (year, month, day) = (self.year, self.month, self.day);
        format!("{year:04}{separator}{month:02}{separator}{day:02}")
    }

    fn time(&self, separator: &str) -> String {
        let (hour, minute, second) = (self.hour, self.minute, self.second);
        format!("{hour:02}{separator}{minute:02}{separator}{second:02}")
    }

    fn zone(&self, separator: &str) -> String {
        let sign = if self.offset < 0 { '-' } else { '+' };
        let minutes = self.offset.abs() / 60;
        format!("{sign}{:02}{separator}{:02}", minutes / 60, minutes % 60)
    }
}

/// Returns the year, month and day that is `days` after 1 January 1970.
fn date(mut days: i64) -> (i64, i64, i64) {
    let (mut year, mut month) = (1970, 1);
    while days >= days_in_month(year, month) {
        days -= days_in_month(year, month);
        year += month / 12;
        month = month % 12 + 1;
    }
    (year, month, days + 1)
}

fn days_in_month(year: i64, month: i64) -> i64 {
    let is_leap_year = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    match month {
        2 if is_leap_year => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Returns the local time zone's offset at a point in time, in seconds east of UTC, or 0 if it is unknown.
#[cfg(unix)]
#[expect(unsafe_code, reason = "the standard library has no time zones")]
fn local_offset(since_epoch: Duration) -> i64 {
    let time = since_epoch.as_secs() as _;
    let mut fields = std::mem::MaybeUninit::<libc::tm>::uninit();
    // SAFETY: Both pointers are valid for the call. `localtime_r` returns null, or the second pointer after it has
    // initialized the fields. It reads the environment, which Eddy never changes.
    let fields = unsafe { libc::localtime_r(&raw const time, fields.as_mut_ptr()).as_ref() };
    fields.map_or(0, |fields| fields.tm_gmtoff as _)
}

/// Returns 0, because WebAssembly has no time zones.
#[cfg(not(unix))]
fn local_offset(_: Duration) -> i64 {
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_has_the_local_time() {
        let time = LocalTime::new(Duration::from_millis(1_795_611_605_007), 19_800);
        assert_eq!(time.to_file_name(), "20261125T183005.007+0530");
        assert_eq!(time.to_log_prefix(), "2026-11-25 18:30:05,007");
        assert_eq!(time.to_iso_8601(), "2026-11-25T18:30:05");
        assert_eq!(time.to_rfc_3339(), "2026-11-25T18:30:05+05:30");
    }

    #[test]
    fn dates_follow_the_gregorian_calendar() {
        for (seconds, offset, expected) in [
            (0, 0, "1970-01-01T00:00:00+00:00"),
            (951_868_799, 0, "2000-02-29T23:59:59+00:00"),
            (1_709_251_200, -1800, "2024-02-29T23:30:00-00:30"),
            (1_798_761_599, 3600, "2027-01-01T00:59:59+01:00"),
            (4_107_542_400, 0, "2100-03-01T00:00:00+00:00"),
        ] {
            let time = LocalTime::new(Duration::from_secs(seconds), offset);
            assert_eq!(time.to_rfc_3339(), expected);
        }
    }
}
