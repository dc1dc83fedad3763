//! One entry of a file, from its fields to what it says.

use super::answer::Said;
use super::field::{FIELDS, Field, Named, Rank};
use super::format::path_to_entries;
use super::time::Stamp;
use super::{Entry, Moment, NO_INDEX, Transcript};
use crate::edn::{Cell, Cells, Value, look_up};
use crate::history::Kind;

/// The names of what an entry may say of an operation.
const KINDS: [(Kind, &str); 4] = [
    (
        Kind::Invoke,
        "invoke invoked invocation call called request req begin start started submit submitted",
    ),
    (
        Kind::Ok,
        "ok return returned response respond resp reply complete completed completion success \
         succeeded end finish finished ack acked committed",
    ),
    (
        Kind::Fail,
        "fail failed failure abort aborted reject rejected refused",
    ),
    (
        Kind::Info,
        "info unknown indeterminate timeout timedout crash crashed maybe lost error",
    ),
];

/// The fields of an entry, while it is read. Those that are taken say what the entry means; the others are only kept.
#[derive(Debug)]
pub(super) struct Draft {
    pub line: u32,
    /// The fields as they come, after an absent one.
    fields: Vec<(Named, Cell)>,
    /// For each meaning the place of the field that has it, or of the absent one.
    places: [usize; FIELDS],
}

impl Default for Draft {
    fn default() -> Draft {
        let absent = Named {
            field: Field::Other,
            rank: Rank::Possible,
            unit: None,
            name: 0,
        };
        Draft {
            line: 0,
            fields: vec![(absent, Cell::ABSENT)],
            places: [0; FIELDS],
        }
    }
}

impl Draft {
    pub fn begin(&mut self, line: u32) {
        self.line = line;
        self.fields.truncate(1);
        self.places = [0; FIELDS];
    }

    /// Whether the entry says who does something, or what.
    pub fn is_operation(&self) -> bool {
        !self.at(Field::Process).is_absent() || !self.at(Field::Function).is_absent()
    }

    /// Adds a field. If two say the same, the one with the more certain name counts, else the first.
    pub fn set(&mut self, named: Named, value: Cell) {
        let place = &mut self.places[named.field as usize];
        let (before, told) = &self.fields[*place];
        if told.is_absent() || named.rank > before.rank {
            *place = self.fields.len();
        }
        self.fields.push((named, value));
    }

    fn named(&self, field: Field) -> Named {
        self.fields[self.places[field as usize]].0
    }

    /// Gives a field another meaning.
    fn rename(&mut self, from: Field, field: Field) {
        let (named, value) = (self.named(from), self.take(from));
        self.set(Named { field, ..named }, value);
    }

    pub fn at(&self, field: Field) -> Cell {
        self.fields[self.places[field as usize]].1
    }

    fn take(&mut self, field: Field) -> Cell {
        let place = self.places[field as usize];
        std::mem::replace(&mut self.fields[place].1, Cell::ABSENT)
    }

    /// Puts the entry into a transcript. One that speaks of a whole operation becomes two.
    ///
    /// # Errors
    ///
    /// Names the field that cannot be understood.
    pub fn finish(&mut self, to: &mut Transcript) -> Result<(), String> {
        if self.at(Field::Function).is_absent() {
            self.unfold(to);
        }
        let kind = self.kind(to)?;
        let is_whole = self.is_whole_operation(kind, to);
        if !is_whole {
            self.single_time(kind, to);
        }
        let is_header = kind.is_none() && (!is_whole || self.at(Field::Value).is_absent());
        if is_header && !self.is_operation() {
            to.foreign.push(self.line);
            if to.entries.is_empty() && to.nested.is_none() {
                let mut fields = self.fields.iter();
                to.nested = fields.find_map(|(named, cell)| {
                    let path = path_to_entries(&to.cells.value(*cell))?;
                    Some(format!(".{}{path}", to.cells.named(named.name)))
                });
            }
            return Ok(());
        }
        let (process, function) = (self.take(Field::Process), self.take(Field::Function));
        to.has_arguments |= self.named(Field::Value).rank == Rank::Argument;
        let value = self.value(&mut to.cells);
        let (began, ended) = match is_whole {
            true => self.span(to)?,
            false => (self.moment(to)?, None),
        };
        self.take(Field::Edn);
        let index = to.cells.whole(self.take(Field::Index));
        let entry = Entry {
            process,
            value,
            moment: began,
            function: to.function(function),
            // Some count from -1, which stands for none.
            index: index.map_or(NO_INDEX, |index| u32::try_from(index).unwrap_or(NO_INDEX)),
            line: self.line,
            further: to.add_further(self.further()),
            number: to.entries.len() as u32,
            kind,
            is_whole,
            found_nothing: false,
        };
        if !is_whole {
            to.entries.push(entry);
            return Ok(());
        }
        to.has_spans = true;
        to.has_ends |= ended.is_some();
        to.entries.push(Entry {
            kind: Some(Kind::Invoke),
            ..entry
        });
        // The client of an operation without an end may go on at once.
        let kind = match (kind, ended) {
            (None | Some(Kind::Ok), None) => Kind::Info,
            (kind, _) => kind.unwrap_or(Kind::Ok),
        };
        to.entries.push(Entry {
            moment: ended.unwrap_or(began),
            kind: Some(kind),
            ..entry
        });
        Ok(())
    }

    /// The fields that were not taken. Of several that say the same, one counts, unless all of them can.
    fn further(&self) -> impl Iterator<Item = (Named, Cell)> {
        let fields = self.fields.iter().enumerate();
        let fields = fields.filter(|(_, (_, value))| !value.is_absent());
        fields.map(|(place, (named, value))| {
            use Field::*;
            let field = match named.field {
                Status | Success | Condition | Failure | Open | Error | Ignored => named.field,
                field if self.places[field as usize] == place => field,
                Kind | Process | Function | Time => Ignored,
                _ => Other,
            };
            (Named { field, ..*named }, *value)
        })
    }

    /// Whether an entry speaks of a whole operation, with the times at which it began and ended. Those of Jepsen may have
    /// such fields for other purposes.
    fn is_whole_operation(&self, kind: Option<Kind>, to: &Transcript) -> bool {
        let has = |field| !self.at(field).is_absent();
        if !has(Field::Start) && !has(Field::End) || kind == Some(Kind::Invoke) {
            return false;
        }
        match has(Field::Start) {
            true if !has(Field::Time) => true,
            _ if to.has_invocations => false,
            true if has(Field::End) => true,
            _ if kind.is_some() && self.named(Field::Kind).rank == Rank::Usual => false,
            has_start => has_start || has(Field::Time) || has(Field::Duration),
        }
    }

    /// Of two entries for an operation, the first may call its time `start` and the second `end`. Elsewhere, `return` is
    /// what the second one returns.
    fn single_time(&mut self, kind: Option<Kind>, to: &mut Transcript) {
        let is_invocation = kind == Some(Kind::Invoke);
        to.has_invocations |= is_invocation;
        if self.at(Field::Start).is_absent() && self.at(Field::End).is_absent() {
            return;
        }
        let lacks_time = self.at(Field::Time).is_absent();
        if is_invocation && lacks_time {
            to.has_starts_as_times = true;
            self.rename(Field::Start, Field::Time);
        } else if to.has_starts_as_times && lacks_time {
            self.rename(Field::End, Field::Time);
        } else if to.has_invocations
            && to
                .cells
                .named(self.named(Field::End).name)
                .eq_ignore_ascii_case("return")
        {
            self.rename(Field::End, Field::Answer);
        }
    }

    /// Takes the fields of a request that is a map, such as `{"input": {"op": "put", "key": "x"}}`.
    fn unfold(&mut self, to: &mut Transcript) {
        let request = to.fields_of(self.at(Field::Value));
        let says_what = |named: &Named| matches!(named.field, Field::Function | Field::Kind);
        if !request.iter().any(|(named, _)| says_what(named)) {
            return;
        }
        self.take(Field::Value);
        to.has_arguments = true;
        for (named, value) in request {
            // What it is now stands outside.
            let field = match named.field {
                Field::Kind => Field::Function,
                field => field,
            };
            self.set(Named { field, ..named }, value);
        }
    }

    /// Whether the operation begins, or how it ended. Some tools call the function `type`, and what it is now
    /// `event` or `status`. What else a status says, [`outcome`](super::outcome) finds out.
    fn kind(&mut self, to: &mut Transcript) -> Result<Option<Kind>, String> {
        let (named, cell) = (self.named(Field::Kind), self.take(Field::Kind));
        let mut found = to.kind(cell);
        if found != Some(Kind::Invoke) {
            // A second field may tell how an operation ended that has returned.
            let others = self.fields.iter().filter(|it| it.0.field == Field::Kind);
            let others = others.filter(|(_, other)| !other.is_absent());
            let other = others.map(|(_, other)| to.kind(*other)).max().flatten();
            found = found.filter(|kind| *kind != Kind::Ok).or(found.max(other));
        }
        if found.is_some() && to.kind(cell).is_some() {
            return Ok(found);
        }
        let status = self.at(Field::Status);
        let is_span = !self.at(Field::Start).is_absent();
        if found.is_none() && !status.is_nothing() {
            let is_word = to.cells.as_name(status).is_some() || !is_span;
            found = to
                .kind(status)
                .filter(|kind| *kind == Kind::Invoke && is_word);
            found = found.or(Some(Kind::Ok));
        }
        if found.is_none() && !cell.is_nothing() {
            found = to.kind(self.at(Field::Function));
            found.inspect(|_| _ = self.take(Field::Function));
        }
        if found.is_none() && !self.at(Field::Success).is_absent() {
            found = Some(Kind::Ok);
        }
        let lacks_function = self.at(Field::Function).is_absent();
        match cell.is_nothing() {
            true => Ok(found),
            false if lacks_function && (found.is_some() || is_span) => {
                let field = Field::Function;
                self.set(Named { field, ..named }, cell);
                Ok(found)
            }
            false if found.is_some() || !self.is_operation() => Ok(found),
            false => Err(format!(
                ":{} must be one of :invoke :ok :fail :info, not {}",
                to.cells.named(named.name),
                to.cells.value(cell)
            )),
        }
    }

    /// The argument or the answer. The parts of a compare-and-set may be fields of their own.
    fn value(&mut self, cells: &mut Cells) -> Cell {
        let (value, from) = (self.take(Field::Value), self.at(Field::Expected));
        let to = match self.at(Field::Replacement) {
            _ if from.is_nothing() => Cell::ABSENT,
            Cell::ABSENT if !value.is_nothing() && self.is_expectation(cells) => value,
            to if value.is_nothing() => to,
            _ => Cell::ABSENT,
        };
        if to.is_absent() {
            return untagged(value, cells);
        }
        self.take(Field::Expected);
        self.take(Field::Replacement);
        cells.sequence(&[from, to], true)
    }

    /// Whether the field for what a compare-and-set expects can be nothing else, such as a sender or what a write replaced.
    fn is_expectation(&self, cells: &Cells) -> bool {
        let named = self.named(Field::Expected);
        named.rank == Rank::Given || cells.named(named.name).to_lowercase().starts_with("expect")
    }

    fn moment(&mut self, to: &mut Transcript) -> Result<Moment, String> {
        to.time_name = to
            .time_name
            .or(Some(self.named(Field::Time).name).filter(|name| *name > 0));
        let stamp = self.stamp(Field::Time, to)?;
        Ok(stamp.map_or(Moment::NONE, |stamp| to.times.moment(stamp)))
    }

    /// When a whole operation began, and when it ended if it did.
    fn span(&mut self, to: &mut Transcript) -> Result<(Moment, Option<Moment>), String> {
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

impl Transcript {
    /// The fields of a map.
    pub(super) fn fields_of(&mut self, cell: Cell) -> Vec<(Named, Cell)> {
        let map = self.cells.as_other(cell).and_then(Value::as_map).cloned();
        let fields = map.iter().flatten().filter_map(|(key, value)| {
            let key = key.as_name()?;
            let named = Named::of(key, &self.dialect, &mut self.cells);
            Some((named, self.cells.cell(value)))
        });
        fields.collect()
    }

    /// The number of a function's name among the texts. It may be any value, and most are keywords.
    fn function(&mut self, cell: Cell) -> u32 {
        if let Some((_, number)) = self.functions.iter().find(|(known, _)| *known == cell) {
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

    /// What an entry says of an operation, by the name of it.
    fn kind(&mut self, cell: Cell) -> Option<Kind> {
        if let Some((_, kind)) = self.kinds.iter().find(|(known, _)| *known == cell) {
            return *kind;
        }
        let name = self.cells.as_name(cell).unwrap_or_default();
        let name = name.trim_matches(|c: char| !c.is_alphabetic());
        let given = self.dialect.answer(&name.into()).map(Said::outcome);
        let kind = given
            .or(look_up(&KINDS, name))
            .or(match (cell.as_int(), cell) {
                // Porcupine numbers them, or says whether it is a return.
                (Some(0), _) | (_, Cell::FALSE) => Some(Kind::Invoke),
                (Some(1), _) | (_, Cell::TRUE) => Some(Kind::Ok),
                _ => None,
            });
        if self.kinds.len() < 16 {
            self.kinds.push((cell, kind));
        }
        kind
    }
}

/// The key and value of a record such as `#jepsen.independent.Tuple[5 1]`, which other versions of Jepsen write
/// without the tag.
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
