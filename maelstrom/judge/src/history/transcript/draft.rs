//! One entry of a file, from its fields to what it says.

use super::field::{FIELDS, Field, Named};
use super::{Entry, Moment, NO_INDEX, Transcript};
use crate::edn::{Cell, Cells, Instant, Value, look_up, nanoseconds_of_day};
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
            is_usual: false,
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

    /// Whether nothing is known of the entry yet.
    pub fn is_blank(&self) -> bool {
        self.fields
            .iter()
            .all(|(named, _)| named.field == Field::Other)
    }

    /// Adds a field. If two say the same, the one with the usual name counts, else the first.
    pub fn set(&mut self, named: Named, value: Cell) {
        let place = &mut self.places[named.field as usize];
        let (before, told) = &self.fields[*place];
        if told.is_absent() || (named.is_usual && !before.is_usual) {
            *place = self.fields.len();
        }
        self.fields.push((named, value));
    }

    pub fn at(&self, field: Field) -> Cell {
        self.fields[self.places[field as usize]].1
    }

    /// Gives a field another value, if there is such a field.
    fn replace(&mut self, field: Field, value: Cell) {
        if let place @ 1.. = self.places[field as usize] {
            self.fields[place].1 = value;
        }
    }

    fn take(&mut self, field: Field) -> Cell {
        let value = self.at(field);
        self.replace(field, Cell::ABSENT);
        value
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
        let (process, function) = (self.take(Field::Process), self.take(Field::Function));
        let (start, end) = match self.is_whole_operation(kind) {
            true => (self.at(Field::Start), self.at(Field::End)),
            false => (Cell::ABSENT, Cell::ABSENT),
        };
        if kind.is_none() && process.is_absent() && function.is_absent() && start.is_absent() {
            to.foreign.push(self.line);
            return Ok(());
        }
        let value = self.value(&mut to.cells);
        let answer = untagged(self.at(Field::Answer), &mut to.cells);
        // Of an answer beside an argument, a completion has both.
        let is_beside = !value.is_nothing() || kind == Some(Kind::Invoke);
        self.replace(Field::Answer, if is_beside { answer } else { Cell::ABSENT });
        let is_span = !start.is_absent() || !end.is_absent();
        let began = self.time(if is_span { Field::Start } else { Field::Time }, to)?;
        let ended = match is_span {
            true => self.time(Field::End, to)?,
            false => Moment::NONE,
        };
        if is_span {
            self.take(Field::Time);
        }
        self.take(Field::Edn);
        let index = to.cells.whole(self.take(Field::Index));
        let fields = self.fields.iter().enumerate();
        let further = fields.filter(|(_, (_, value))| !value.is_absent());
        // Of several fields that say the same, one counts.
        let further = further.map(|(place, (named, value))| {
            let field = match self.places[named.field as usize] == place {
                true => named.field,
                false => Field::Other,
            };
            (Named { field, ..*named }, *value)
        });
        let entry = Entry {
            process,
            value,
            moment: began,
            function: to.function(function),
            // Some count from -1, which stands for none.
            index: index.map_or(NO_INDEX, |index| u32::try_from(index).unwrap_or(NO_INDEX)),
            line: self.line,
            further: to.add_further(further),
            number: to.entries.len() as u32,
            kind,
            is_whole: is_span && answer.is_absent(),
        };
        to.has_spans |= is_span;
        if !is_span {
            let value = if is_beside { value } else { answer.or(value) };
            to.entries.push(Entry { value, ..entry });
            return Ok(());
        }
        to.entries.push(Entry {
            kind: Some(Kind::Invoke),
            ..entry
        });
        if !ended.is_none() {
            to.entries.push(Entry {
                value: answer.or(value),
                moment: ended,
                kind: kind.filter(|kind| *kind != Kind::Invoke).or(Some(Kind::Ok)),
                ..entry
            });
        }
        Ok(())
    }

    /// Whether an entry speaks of a whole operation, with the times at which it began and ended. Those of Jepsen may have
    /// such fields for other purposes.
    fn is_whole_operation(&self, kind: Option<Kind>) -> bool {
        let (named, _) = self.fields[self.places[Field::Kind as usize]];
        let is_completion = kind.is_some() && named.is_usual && !self.at(Field::Time).is_absent();
        kind != Some(Kind::Invoke) && !is_completion
    }

    /// Takes the fields of a request that is a map, such as `{"input": {"op": "put", "key": "x"}}`.
    fn unfold(&mut self, to: &mut Transcript) {
        let request = to.fields_of(self.at(Field::Value));
        let says_what = |named: &Named| matches!(named.field, Field::Function | Field::Kind);
        if !request.iter().any(|(named, _)| says_what(named)) {
            return;
        }
        self.take(Field::Value);
        for (named, value) in request {
            // What it is now stands outside.
            let field = match named.field {
                Field::Kind => Field::Function,
                field => field,
            };
            self.set(Named { field, ..named }, value);
        }
        let answer = to.fields_of(self.at(Field::Answer));
        let part = |fields: &[Field]| {
            let mut parts = answer.iter();
            parts.find(|(named, _)| fields.contains(&named.field))
        };
        if !answer.is_empty() {
            let part = part(&[Field::Value, Field::Answer]).or(part(&[Field::Success]));
            self.replace(Field::Answer, part.map_or(Cell::NIL, |(_, value)| *value));
        }
    }

    /// Whether the operation begins, or how it ended. Some tools call the function `type`, and what it is now
    /// `event` or `status`.
    fn kind(&mut self, to: &mut Transcript) -> Result<Option<Kind>, String> {
        let (named, cell) = self.fields[self.places[Field::Kind as usize]];
        let (function, success) = (self.at(Field::Function), self.at(Field::Success));
        self.take(Field::Kind);
        let mut found = to.kind(cell);
        if found.is_none() && !cell.is_nothing() {
            let mut others = self
                .fields
                .iter_mut()
                .filter(|it| it.0.field == Field::Kind);
            found =
                others.find_map(|(_, other)| to.kind(*other).inspect(|_| *other = Cell::ABSENT));
            if found.is_none() && !function.is_absent() {
                found = to.kind(function);
                self.take(Field::Function);
            }
            let is_span = !self.at(Field::Start).is_absent() || !success.is_absent();
            if found.is_none() && (!function.is_absent() || !is_span) {
                let value = to.cells.value(cell);
                return Err(format!(
                    ":type must be one of :invoke :ok :fail :info, not {value}"
                ));
            }
            if self.at(Field::Function).is_absent() {
                let field = Field::Function;
                self.set(Named { field, ..named }, cell);
            }
        }
        Ok(match (found, success) {
            (None | Some(Kind::Ok), Cell::FALSE) => Some(Kind::Fail),
            (None, Cell::TRUE) => Some(Kind::Ok),
            // A second field may tell how an operation ended that has returned.
            (Some(Kind::Ok), _) => {
                let others = self.fields.iter().filter(|it| it.0.field == Field::Kind);
                let others = others.map(|(_, cell)| to.kind(*cell));
                others.max().flatten().or(found)
            }
            _ => found,
        })
    }

    /// The argument or the answer. The parts of a compare-and-set may be fields of their own.
    fn value(&mut self, cells: &mut Cells) -> Cell {
        let parts = [self.at(Field::Expected), self.at(Field::Replacement)];
        if !self.at(Field::Value).is_absent() || parts.iter().any(|part| part.is_absent()) {
            return untagged(self.take(Field::Value), cells);
        }
        self.take(Field::Expected);
        self.take(Field::Replacement);
        cells.sequence(&parts, true)
    }

    fn time(&mut self, field: Field, to: &mut Transcript) -> Result<Moment, String> {
        let (Named { unit, name, .. }, _) = self.fields[self.places[field as usize]];
        let cell = self.take(field);
        if cell.is_nothing() {
            return Ok(Moment::NONE);
        }
        if let Some(n) = cell.as_int() {
            return Ok(to.times.whole(n, unit));
        }
        let value = to.cells.value(cell);
        let text = match &value {
            Value::Tagged(tagged) => tagged.1.as_str(),
            value => value.as_name(),
        };
        let text = text.unwrap_or_default().trim();
        if let Some(n) = value.as_int().or(text.parse().ok()) {
            return Ok(to.times.whole(n, unit));
        }
        let number = value.as_number().or(text.parse().ok());
        if let Some(x) = number.filter(|x| x.is_finite()) {
            return Ok(to.times.float(x, unit));
        }
        let of_day = || nanoseconds_of_day(text).filter(|_| text.contains(':'));
        let nanos = Instant::parse(text).map(|moment| moment.0).or_else(of_day);
        match nanos.and_then(|nanos| i64::try_from(nanos).ok()) {
            Some(nanos) => Ok(to.times.whole(nanos, Some(1))),
            None => Err(format!(
                ":{} needs an integer, in nanoseconds, not {value}",
                to.cells.named(name)
            )),
        }
    }
}

impl Transcript {
    /// The fields of a map.
    fn fields_of(&mut self, cell: Cell) -> Vec<(Named, Cell)> {
        let map = self.cells.as_other(cell).and_then(Value::as_map).cloned();
        let fields = map.iter().flatten().filter_map(|(key, value)| {
            let key = key.as_name()?;
            Some((Named::of(key, &mut self.cells), self.cells.cell(value)))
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
        let kind = look_up(&KINDS, name).or(match (cell.as_int(), cell) {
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
