//! Reads the times of an entry. An entry has either one timestamp, or both the start time and the
//! end time of an operation.

use super::{Draft, Field, Moment, ResolvedField, Transcript};
use crate::external::reader::time::Stamp;
use crate::history::Kind;

impl Draft {
    /// Returns whether the entry holds both an invocation and its completion, with their times. In a
    /// file with invocations, a start or an end is ignored if the entry also has a `time`.
    pub(super) fn is_single_entry_operation(
        &self,
        kind: Option<Kind>,
        has_invocations: bool,
    ) -> bool {
        let has = |field| !self.at(field).is_absent();
        if kind == Some(Kind::Invoke) {
            false
        } else if has_invocations {
            has(Field::Start) && !has(Field::Time)
        } else {
            has(Field::Start) || (has(Field::End) && (has(Field::Time) || has(Field::Duration)))
        }
    }

    /// If the entry has no time field, uses the start as the time of an invocation, and the end as
    /// the time of a completion.
    pub(super) fn single_time(&mut self, kind: Option<Kind>) {
        let field = if kind == Some(Kind::Invoke) {
            Field::Start
        } else {
            Field::End
        };
        if self.at(Field::Time).is_absent() && !self.at(field).is_absent() {
            self.rename(field, Field::Time);
        }
    }

    /// Removes and returns the time of an invocation or a completion.
    pub(super) fn moment(&mut self, transcript: &mut Transcript) -> Result<Moment, String> {
        transcript.time_name = transcript
            .time_name
            .max(self.resolved_field(Field::Time).name);
        let stamp = self.stamp(Field::Time, transcript)?;
        Ok(stamp.map_or(Moment::NONE, |stamp| transcript.times.moment(stamp)))
    }

    /// Removes and returns the start time and, if present, the end time of a single-entry
    /// operation.
    pub(super) fn span(
        &mut self,
        transcript: &mut Transcript,
    ) -> Result<(Moment, Option<Moment>), String> {
        let has = |field| !self.at(field).is_absent();
        let (start, end) = match (has(Field::Start), has(Field::End), has(Field::Duration)) {
            (false, _, false) => (Field::Time, Field::End),
            (true, false, false) => (Field::Start, Field::Time),
            _ => (Field::Start, Field::End),
        };
        let (mut start, mut end) = (self.stamp(start, transcript)?, self.stamp(end, transcript)?);
        if start.is_none() || end.is_none() {
            let name = self.resolved_field(Field::Duration).name;
            if let Some(duration) = self.stamp(Field::Duration, transcript)? {
                let shifted = |stamp: Stamp, sign| {
                    stamp.shifted(duration, sign).ok_or_else(|| {
                        let name = transcript.cells.interned(name);
                        format!(
                            "the time and :{name} may have different units: put the unit in both names, such as \
                             start_ms and duration_ms"
                        )
                    })
                };
                (start, end) = match (start, end) {
                    (Some(start), _) => (Some(start), Some(shifted(start, 1)?)),
                    (_, end) => (end.map(|end| shifted(end, -1)).transpose()?, end),
                };
            }
        }
        let start =
            start.ok_or("an entry for a whole operation needs the time at which it began")?;
        let end = end.filter(|end| !end.means_never(start));
        let (began, ended) = (
            transcript.times.moment(start),
            end.map(|end| transcript.times.moment(end)),
        );
        Ok((began, ended))
    }

    fn stamp(&mut self, field: Field, transcript: &Transcript) -> Result<Option<Stamp>, String> {
        let (ResolvedField { unit, name, .. }, cell) =
            (self.resolved_field(field), self.take(field));
        if cell.is_nothing() {
            return Ok(None);
        }
        Stamp::of(cell, unit, &transcript.cells)
            .map(Some)
            .ok_or_else(|| {
                format!(
                    ":{} needs a number or a date such as 2026-12-23T10:00:00.5Z, not {}",
                    transcript.cells.interned(name),
                    transcript.cells.value(cell)
                )
            })
    }
}
