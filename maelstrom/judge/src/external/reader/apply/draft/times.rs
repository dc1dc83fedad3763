//! Reads the times of an entry. An invocation or a completion has one timestamp. A *single-entry
//! operation* records a whole operation in one entry, and has both a start time and an end time.

use super::{DraftEntry, Field, ResolvedField, Timestamp, Transcript};
use crate::external::reader::time::RawTime;
use crate::history::Kind;

impl DraftEntry {
    /// Returns whether the entry is a single-entry operation. `has_invocations` is true if the file
    /// also has separate invocation entries. In such a file, an entry with a `time` field is never
    /// a single-entry operation, even if it has a start or an end field.
    pub(super) fn is_single_entry_operation(
        &self,
        kind: Option<Kind>,
        has_invocations: bool,
    ) -> bool {
        let has = |field| !self.get(field).is_absent();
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
    pub(super) fn use_start_or_end_as_time(&mut self, kind: Option<Kind>) {
        let field = if kind == Some(Kind::Invoke) {
            Field::Start
        } else {
            Field::End
        };
        if self.get(Field::Time).is_absent() && !self.get(field).is_absent() {
            self.change_meaning(field, Field::Time);
        }
    }

    /// Removes and returns the time of an invocation or a completion.
    pub(super) fn take_timestamp(
        &mut self,
        transcript: &mut Transcript,
    ) -> Result<Timestamp, String> {
        transcript.time_field_name = transcript
            .time_field_name
            .max(self.resolved_field(Field::Time).name);
        let raw_time = self.take_raw_time(Field::Time, transcript)?;
        Ok(raw_time.map_or(Timestamp::NONE, |raw_time| {
            transcript.time_normalizer.make_timestamp(raw_time)
        }))
    }

    /// Removes and returns the start time and, if present, the end time of a single-entry
    /// operation.
    pub(super) fn take_interval(
        &mut self,
        transcript: &mut Transcript,
    ) -> Result<(Timestamp, Option<Timestamp>), String> {
        let has = |field| !self.get(field).is_absent();
        let (start, end) = match (has(Field::Start), has(Field::End), has(Field::Duration)) {
            (false, _, false) => (Field::Time, Field::End),
            (true, false, false) => (Field::Start, Field::Time),
            _ => (Field::Start, Field::End),
        };
        let (mut start, mut end) = (
            self.take_raw_time(start, transcript)?,
            self.take_raw_time(end, transcript)?,
        );
        if start.is_none() || end.is_none() {
            let name = self.resolved_field(Field::Duration).name;
            if let Some(duration) = self.take_raw_time(Field::Duration, transcript)? {
                let shift = |raw_time: RawTime, sign| {
                    raw_time.shifted(duration, sign).ok_or_else(|| {
                        let name = transcript.cells.interned_text(name);
                        format!(
                            "the time and :{name} may have different units: put the unit in both names, such as \
                             start_ms and duration_ms"
                        )
                    })
                };
                (start, end) = match (start, end) {
                    (Some(start), _) => (Some(start), Some(shift(start, 1)?)),
                    (_, end) => (end.map(|end| shift(end, -1)).transpose()?, end),
                };
            }
        }
        let start =
            start.ok_or("an entry for a whole operation needs the time at which it began")?;
        let end = end.filter(|end| !end.is_missing_end_placeholder(start));
        let (start_time, end_time) = (
            transcript.time_normalizer.make_timestamp(start),
            end.map(|end| transcript.time_normalizer.make_timestamp(end)),
        );
        Ok((start_time, end_time))
    }

    fn take_raw_time(
        &mut self,
        field: Field,
        transcript: &Transcript,
    ) -> Result<Option<RawTime>, String> {
        let (
            ResolvedField {
                unit_nanos, name, ..
            },
            cell,
        ) = (self.resolved_field(field), self.take_field(field));
        if cell.is_nil_or_absent() {
            return Ok(None);
        }
        RawTime::parse(cell, unit_nanos, &transcript.cells)
            .map(Some)
            .ok_or_else(|| {
                format!(
                    ":{} needs a number or a date such as 2026-12-23T10:00:00.5Z, not {}",
                    transcript.cells.interned_text(name),
                    transcript.cells.value(cell)
                )
            })
    }
}
