//! Converts one parsed map of a history file into an entry of the transcript.

mod kind;
mod times;

use crate::edn::{Cell, Cells, Value};
use crate::external::reader::field::{FIELDS, Field, Rank, ResolvedField, is_swap};
use crate::external::reader::parse::format::path_to_entries;
use crate::external::reader::{Dialect, Entry, Moment, NO_INDEX, Transcript};
use crate::history::Kind;

/// The fields of an entry under construction. Each field is removed once it has been interpreted.
/// The remaining fields are stored as the entry's additional fields.
#[derive(Debug)]
pub(super) struct Draft {
    pub line: u32,
    /// Whether the dialect has a word for invocations.
    has_invocations: bool,
    /// The fields in file order, after a sentinel that represents an absent field.
    fields: Vec<(ResolvedField, Cell)>,
    /// For each meaning, the position of the field that has it, or 0 for the sentinel.
    positions: [usize; FIELDS],
}

impl Draft {
    pub fn new(dialect: &Dialect) -> Draft {
        let absent = ResolvedField {
            field: Field::Other,
            rank: Rank::Possible,
            number: 0,
            is_argument: false,
            unit: None,
            name: 0,
        };
        Draft {
            line: 0,
            has_invocations: dialect.has_invocations(),
            fields: vec![(absent, Cell::ABSENT)],
            positions: [0; FIELDS],
        }
    }

    pub fn begin(&mut self, line: u32) {
        self.line = line;
        self.fields.truncate(1);
        self.positions = [0; FIELDS];
    }

    /// Returns whether the entry has a process, or a function and at least one value, key or time.
    pub fn is_operation(&self) -> bool {
        use Field::{Answer, End, Key, Start, Time, Value};
        let has = |field| !self.at(field).is_absent();
        has(Field::Process)
            || (has(Field::Function) && [Value, Answer, Key, Start, End, Time].into_iter().any(has))
    }

    /// Adds a field. If two fields have the same meaning, the higher rank wins, and ties go to the
    /// field that the dialect defined first.
    pub fn set(&mut self, resolved: ResolvedField, value: Cell) {
        let position = &mut self.positions[resolved.field as usize];
        let (current, existing) = &self.fields[*position];
        if existing.is_absent() || (resolved.rank, current.number) > (current.rank, resolved.number)
        {
            *position = self.fields.len();
        }
        self.fields.push((resolved, value));
    }

    fn resolved_field(&self, field: Field) -> ResolvedField {
        self.fields[self.positions[field as usize]].0
    }

    /// Changes the meaning of a field.
    fn rename(&mut self, from: Field, field: Field) {
        let (resolved, value) = (self.resolved_field(from), self.take(from));
        self.set(ResolvedField { field, ..resolved }, value);
    }

    pub fn at(&self, field: Field) -> Cell {
        self.fields[self.positions[field as usize]].1
    }

    fn take(&mut self, field: Field) -> Cell {
        let position = self.positions[field as usize];
        std::mem::replace(&mut self.fields[position].1, Cell::ABSENT)
    }

    /// Adds the entry to a transcript. An entry with both a start and an end time is split into an
    /// invocation and a completion.
    ///
    /// # Errors
    ///
    /// Returns an error that names the field if a field cannot be interpreted.
    pub fn finish(&mut self, transcript: &mut Transcript) -> Result<(), String> {
        if self.at(Field::Function).is_absent() {
            self.flatten_request(transcript);
        }
        if transcript.dialect.has_operations()
            || transcript
                .cells
                .as_other(self.at(Field::Function))
                .is_some()
        {
            self.rename_operation(transcript);
        }
        if self.resolved_field(Field::Key).rank == Rank::Given {
            self.join_keys(&mut transcript.cells);
        }
        let kind = self.kind(transcript)?;
        let is_single_entry = self.is_single_entry_operation(kind, self.has_invocations);
        if !is_single_entry && self.has_invocations {
            self.single_time(kind);
        }
        let is_header = kind.is_none() && (!is_single_entry || self.at(Field::Value).is_absent());
        if is_header && !self.is_operation() {
            self.skip_non_operation(transcript);
            return Ok(());
        }
        let (process, function) = (self.take(Field::Process), self.take(Field::Function));
        transcript.has_arguments |= self.resolved_field(Field::Value).is_argument;
        let value = self.value(function, &mut transcript.cells);
        let (began, ended) = match is_single_entry {
            true => self.span(transcript)?,
            false => (self.moment(transcript)?, None),
        };
        let index = transcript.cells.as_integer(self.take(Field::Index));
        let entry = Entry {
            process,
            value,
            moment: began,
            function: transcript.function(function),
            // Some tools write -1 for a missing index.
            index: index.map_or(NO_INDEX, |index| u32::try_from(index).unwrap_or(NO_INDEX)),
            line: self.line,
            extra: transcript.add_extra(self.extra()),
            number: transcript.entries.len() as u32,
            kind,
            has_single_value: is_single_entry,
            found_nothing: false,
        };
        if !is_single_entry {
            transcript.entries.push(entry);
            return Ok(());
        }
        transcript.has_spans = true;
        transcript.has_ends |= ended.is_some();
        transcript.entries.push(Entry {
            kind: Some(Kind::Invoke),
            ..entry
        });
        // An operation without an end is indeterminate, and its client may continue immediately.
        let kind = match (kind, ended) {
            (None | Some(Kind::Ok), None) => Kind::Info,
            (kind, _) => kind.unwrap_or(Kind::Ok),
        };
        transcript.entries.push(Entry {
            moment: ended.unwrap_or(began),
            kind: Some(kind),
            ..entry
        });
        Ok(())
    }

    /// Returns the fields that were not taken. If several fields have the same meaning, only one
    /// keeps that meaning. Status, flag and error fields are exempt from this rule.
    fn extra(&self) -> impl Iterator<Item = (ResolvedField, Cell)> {
        let fields = self.fields.iter().enumerate();
        let fields = fields.filter(|(_, (_, value))| !value.is_absent());
        fields.map(|(position, (resolved, value))| {
            use Field::*;
            let field = match resolved.field {
                Status | Success | Condition | Failure | Open | Error | Ignored => resolved.field,
                field if self.positions[field as usize] == position => field,
                Kind | Process | Function | Time => Ignored,
                _ => Other,
            };
            (ResolvedField { field, ..*resolved }, *value)
        })
    }

    /// Flattens a request that is a nested map, such as `{"input": {"op": "put", "key": "x"}}`.
    fn flatten_request(&mut self, transcript: &mut Transcript) {
        let request = transcript.fields_of(self.at(Field::Value));
        let names_function =
            |resolved: &ResolvedField| matches!(resolved.field, Field::Function | Field::Kind);
        if !request.iter().any(|(resolved, _)| names_function(resolved)) {
            return;
        }
        self.take(Field::Value);
        transcript.has_arguments = true;
        for (resolved, value) in request {
            // The entry's own type is in the outer map, so a nested `type` names the function.
            let field = match resolved.field {
                Field::Kind => Field::Function,
                field => field,
            };
            self.set(ResolvedField { field, ..resolved }, value);
        }
    }

    /// Renames the operation as the dialect specifies. The operation may be an enum variant in
    /// serde's format: `{"Insert": 5}` or `{"Insert": {"key": "x", "value": 5}}`.
    fn rename_operation(&mut self, transcript: &mut Transcript) {
        let is_named = !self.at(Field::Function).is_absent();
        let source_field = if is_named {
            Field::Function
        } else {
            Field::Value
        };
        let (resolved, operation) = (
            self.resolved_field(source_field),
            transcript.cells.value(self.at(source_field)),
        );
        let variant = operation.as_map().filter(|map| map.len() == 1);
        let (name, content) = variant
            .and_then(|map| map.iter().next())
            .map_or((&operation, None), |(name, content)| (name, Some(content)));
        // Go writes enum constants as numbers, and Porcupine's register model uses a bool to
        // distinguish reads from writes.
        let is_constant = name.as_int().is_some() || matches!(name, Value::Bool(_));
        let constant = (is_named && is_constant).then(|| name.to_string());
        let text = name
            .as_name()
            .map(|name| name.trim().trim_start_matches(':'));
        let Some(name) = text.or(constant.as_deref()) else {
            return;
        };
        let meaning = transcript.dialect.operation(name);
        if meaning == name && !is_named {
            return;
        }
        let function = transcript.cells.keyword(meaning);
        self.take(source_field);
        self.set(
            ResolvedField {
                field: Field::Function,
                ..resolved
            },
            function,
        );
        let Some(content) = content.map(|content| transcript.cells.cell(content)) else {
            return;
        };
        let fields = transcript.fields_of(content);
        let is_argument = |resolved: &ResolvedField| {
            matches!(resolved.field, Field::Key | Field::Value | Field::Expected)
        };
        if fields.iter().any(|(resolved, _)| is_argument(resolved)) {
            fields
                .into_iter()
                .for_each(|(resolved, value)| self.set(resolved, value));
        } else {
            self.set(
                ResolvedField {
                    field: Field::Value,
                    rank: Rank::Possible,
                    ..resolved
                },
                content,
            );
        }
        transcript.has_arguments = true;
    }

    /// Combines all fields that the user declared as keys into one composite key.
    fn join_keys(&mut self, cells: &mut Cells) {
        let is_part =
            |resolved: &ResolvedField| (resolved.field, resolved.rank) == (Field::Key, Rank::Given);
        if self
            .fields
            .iter()
            .filter(|(resolved, _)| is_part(resolved))
            .count()
            < 2
        {
            return;
        }
        let mut parts = Vec::new();
        for (resolved, value) in self
            .fields
            .iter_mut()
            .filter(|(resolved, _)| is_part(resolved))
        {
            parts.push((resolved.number, std::mem::replace(value, Cell::ABSENT)));
        }
        parts.sort_by_key(|(number, _)| *number);
        let parts: Vec<Cell> = parts.into_iter().map(|(_, value)| value).collect();
        self.set(
            self.resolved_field(Field::Key),
            cells.sequence(&parts, true),
        );
    }

    /// Removes and returns the argument or the response. A compare-and-set may have a separate
    /// field for its expected value, and another for its new value.
    fn value(&mut self, function: Cell, cells: &mut Cells) -> Cell {
        let (value, from) = (self.take(Field::Value), self.at(Field::Expected));
        let is_swap = || cells.as_name(function).is_some_and(is_swap);
        let to = match self.at(Field::Replacement) {
            _ if from.is_absent() => Cell::ABSENT,
            Cell::ABSENT if cells.as_seq(value).is_none() && is_swap() => value,
            to if value.is_nothing() && is_swap() => to,
            _ => Cell::ABSENT,
        };
        if to.is_absent() {
            return untagged(value, cells);
        }
        self.take(Field::Expected);
        self.take(Field::Replacement);
        cells.sequence(&[from, to], true)
    }

    /// Records a map that is not an operation, and the path to any operations that may be nested in it.
    fn skip_non_operation(&self, transcript: &mut Transcript) {
        transcript.skipped_lines.push(self.line);
        if transcript.entries.is_empty() && transcript.nested.is_none() {
            transcript.nested = self.fields.iter().find_map(|(resolved, cell)| {
                let path = path_to_entries(&transcript.cells.value(*cell))?;
                Some(format!(
                    ".{}{path}",
                    transcript.cells.interned(resolved.name)
                ))
            });
        }
    }
}

impl Transcript {
    /// Returns the fields of a map.
    fn fields_of(&mut self, cell: Cell) -> Vec<(ResolvedField, Cell)> {
        let map = self.cells.as_other(cell).and_then(Value::as_map).cloned();
        let fields = map.iter().flatten().filter_map(|(key, value)| {
            let name = self.cells.text(key.as_name()?);
            let resolved = ResolvedField::of(name, &self.dialect, &self.cells);
            Some((resolved, self.cells.cell(value)))
        });
        fields.collect()
    }

    /// Interns the name of a function. The name can be any value, but is usually a keyword.
    fn function(&mut self, cell: Cell) -> u32 {
        if let Some((_, number)) = self.functions.iter().find(|(cached, _)| *cached == cell) {
            return *number;
        }
        let name = match self.cells.as_name(cell) {
            _ if cell.is_nothing() => String::new(),
            Some(name) => name.trim().trim_start_matches(':').to_owned(),
            None => self.cells.value(cell).to_string(),
        };
        let number = self.cells.text(&name);
        if self.functions.len() < 32 {
            self.functions.push((cell, number));
        }
        number
    }
}

/// Converts a record such as `#jepsen.independent.Tuple[5 1]` to a plain key-value pair, which is
/// the form that other versions of Jepsen write.
fn untagged(cell: Cell, cells: &mut Cells) -> Cell {
    let Some(Value::Tagged(tagged)) = cells.as_other(cell) else {
        return cell;
    };
    let inner = &tagged.1;
    let pair = match (inner.get("key"), inner.get("value"), inner.as_map()) {
        (Some(key), Some(value), Some(map)) if map.len() == 2 => {
            Value::vector([key.clone(), value.clone()])
        }
        _ if inner.as_seq().is_some() => inner.clone(),
        _ => return cell,
    };
    cells.cell(&pair)
}
