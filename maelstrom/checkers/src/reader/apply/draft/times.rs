//! Reads the times of an *entry*, which is one record of a history file.
//!
//! Usually an entry is an invocation or a completion, and has one timestamp. A *single-entry
//! operation* instead records a whole operation in one entry, with a start time and an end time. A
//! `Transcript` collects the entries as they are read.

use super::{DraftEntry, Field, ResolvedField, Timestamp, Transcript};
use crate::history::Kind;
use crate::reader::time::RawTime;

impl DraftEntry {
    /// Returns whether the entry is a single-entry operation.
    ///
    /// `has_invocations` is true if the file has separate entries for invocations. In such a file,
    /// an entry counts as a single-entry operation only if it has a `Start` field and lacks a
    /// `Time` field, which holds an ordinary timestamp.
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

    /// Supplies a missing `Time` field. An invocation uses its `Start` field instead, and a
    /// completion uses its `End` field.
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
        // Remember what the file calls its `Time` field. A name is stored as a numeric ID, which is
        // 0 if the entry lacks the field. Taking the `max` keeps that 0 from overwriting a real
        // name.
        transcript.time_field_name = transcript
            .time_field_name
            .max(self.resolved_field(Field::Time).name);
        let raw_time = self.take_raw_time(Field::Time, transcript)?;
        Ok(raw_time.map_or(Timestamp::NONE, |raw_time| {
            transcript.time_normalizer.make_timestamp(raw_time)
        }))
    }

    /// Removes and returns the start time and the end time of a single-entry operation. The end
    /// time is `None` if it is missing.
    pub(super) fn take_interval(
        &mut self,
        transcript: &mut Transcript,
    ) -> Result<(Timestamp, Option<Timestamp>), String> {
        let (start_field, end_field) = self.interval_fields();
        let mut start = self.take_raw_time(start_field, transcript)?;
        let mut end = self.take_raw_time(end_field, transcript)?;
        // Compute a missing start or end time from the duration.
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
                if let Some(start) = start {
                    end = Some(shift(start, 1)?);
                } else if let Some(end) = end {
                    start = Some(shift(end, -1)?);
                }
            }
        }
        let start =
            start.ok_or("an entry for a whole operation needs the time at which it began")?;
        // Some files mark an unfinished operation with a placeholder end time, such as 0 or -1.
        let end = end.filter(|end| !end.is_missing_end_placeholder(start));
        let start_time = transcript.time_normalizer.make_timestamp(start);
        let end_time = end.map(|end| transcript.time_normalizer.make_timestamp(end));
        Ok((start_time, end_time))
    }

    /// Returns the fields that hold the start time and the end time. If the entry has no `Duration`
    /// field, its `Time` field stands in for a missing `Start` or `End` field.
    fn interval_fields(&self) -> (Field, Field) {
        let has = |field| !self.get(field).is_absent();
        if has(Field::Duration) {
            (Field::Start, Field::End)
        } else if !has(Field::Start) {
            (Field::Time, Field::End)
        } else if !has(Field::End) {
            (Field::Start, Field::Time)
        } else {
            (Field::Start, Field::End)
        }
    }

    fn take_raw_time(
        &mut self,
        field: Field,
        transcript: &Transcript,
    ) -> Result<Option<RawTime>, String> {
        let ResolvedField {
            unit_nanos, name, ..
        } = self.resolved_field(field);
        let cell = self.take_field(field);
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
