//! The times of an entry: one moment, or the start and the end of a whole operation.

use super::{Draft, Field, Moment, Named, Transcript};
use crate::history::Kind;
use crate::history::transcript::time::Stamp;

impl Draft {
    /// Whether an entry speaks of a whole operation, with the times at which it began and ended. Those of Jepsen may have
    /// such fields for other purposes.
    pub(super) fn is_whole_operation(&self, kind: Option<Kind>, to: &Transcript) -> bool {
        let has = |field| !self.at(field).is_absent();
        if !has(Field::Start) && !has(Field::End) || kind == Some(Kind::Invoke) {
            return false;
        }
        let has_jepsen_type = || {
            to.cells
                .named(self.named(Field::Kind).name)
                .eq_ignore_ascii_case("type")
        };
        match has(Field::Start) {
            true if !has(Field::Time) => true,
            _ if to.has_invocations => false,
            true if has(Field::End) => true,
            _ if kind.is_some() && has_jepsen_type() => false,
            has_start => has_start || has(Field::Time) || has(Field::Duration),
        }
    }

    /// Of two entries for an operation, the first may call its time `start` and the second `end`. Elsewhere, `return` is
    /// what the second one returns.
    pub(super) fn single_time(&mut self, kind: Option<Kind>, to: &mut Transcript) {
        let is_invocation = kind == Some(Kind::Invoke);
        to.has_invocations |= is_invocation;
        if self.at(Field::Start).is_absent() && self.at(Field::End).is_absent() {
            return;
        }
        let lacks_time = self.at(Field::Time).is_absent();
        let end = to.cells.named(self.named(Field::End).name);
        let is_return = end.eq_ignore_ascii_case("return");
        if is_invocation && lacks_time {
            to.has_starts_as_times = true;
            self.rename(Field::Start, Field::Time);
        } else if to.has_starts_as_times && lacks_time {
            self.rename(Field::End, Field::Time);
        } else if to.has_invocations && is_return {
            self.rename(Field::End, Field::Answer);
        }
    }

    /// The time of an entry that begins an operation or ends it.
    pub(super) fn moment(&mut self, to: &mut Transcript) -> Result<Moment, String> {
        to.time_name = to.time_name.max(self.named(Field::Time).name);
        let stamp = self.stamp(Field::Time, to)?;
        Ok(stamp.map_or(Moment::NONE, |stamp| to.times.moment(stamp)))
    }

    /// When a whole operation began, and when it ended if it did.
    pub(super) fn span(&mut self, to: &mut Transcript) -> Result<(Moment, Option<Moment>), String> {
        let has = |field| !self.at(field).is_absent();
        let (start, end) = match (has(Field::Start), has(Field::End), has(Field::Duration)) {
            (false, _, false) => (Field::Time, Field::End),
            (true, false, false) => (Field::Start, Field::Time),
            _ => (Field::Start, Field::End),
        };
        let (mut start, mut end) = (self.stamp(start, to)?, self.stamp(end, to)?);
        if start.is_none() || end.is_none() {
            let name = self.named(Field::Duration).name;
            if let Some(duration) = self.stamp(Field::Duration, to)? {
                let moved = |stamp: Stamp, sign| {
                    stamp.moved(duration, sign).ok_or_else(|| {
                        let name = to.cells.named(name);
                        format!(
                            "the time and :{name} may have different units: name both with theirs, such as start_ms and \
                             duration_ms"
                        )
                    })
                };
                (start, end) = match (start, end) {
                    (Some(start), _) => (Some(start), Some(moved(start, 1)?)),
                    (_, end) => (end.map(|end| moved(end, -1)).transpose()?, end),
                };
            }
        }
        let start =
            start.ok_or("an entry for a whole operation needs the time at which it began")?;
        let end = end.filter(|end| !end.is_never_after(start));
        let (began, ended) = (to.times.moment(start), end.map(|end| to.times.moment(end)));
        Ok((began, ended))
    }

    fn stamp(&mut self, field: Field, to: &Transcript) -> Result<Option<Stamp>, String> {
        let (Named { unit, name, .. }, cell) = (self.named(field), self.take(field));
        if cell.is_nothing() {
            return Ok(None);
        }
        Stamp::of(cell, unit, &to.cells).map(Some).ok_or_else(|| {
            format!(
                ":{} needs a number or a date such as 2026-12-23T10:00:00.5Z, not {}",
                to.cells.named(name),
                to.cells.value(cell)
            )
        })
    }
}
