//! A compact representation of EDN values, in which each value is an eight-byte *cell*.
//!
//! A history with a million operations contains millions of values, nearly all of which are numbers, names (strings,
//! keywords and symbols) or short lists. A [`Cell`] stores an integer inline, a name as an interned ID, and a list as a
//! range in one shared vector of cells. A value therefore needs no allocation of its own, and names can be compared as
//! integers. Any other value, such as a map or a float, is kept as a *full value*, which is an ordinary [`Value`].

use std::sync::Arc;

use foldhash::HashMap;

use super::{Float, Value};

/// A handle to a value. A cell is valid only with the [`Cells`] arena that created it. Equal cells always represent
/// equal values. The converse is not true: two equal lists can have different cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct Cell(u64);

// The lowest bits of a cell hold one of the tags below. The remaining bits are the cell's payload. The tag `CONSTANT`
// is for `nil`, booleans and absent values.
const TAG_BITS: u32 = 3;
const CONSTANT: u64 = 0;
const INT: u64 = 1;
const STR: u64 = 2;
const KEYWORD: u64 = 3;
const SYMBOL: u64 = 4;
const VECTOR: u64 = 5;
const LIST: u64 = 6;
const FULL_VALUE: u64 = 7;

/// The number of payload bits that hold a list's length. The remaining payload bits hold the list's start index. A list
/// whose length does not fit is stored as a full value.
const LENGTH_BITS: u32 = 21;

impl Cell {
    /// An explicit `nil`.
    pub const NIL: Cell = Cell::new(CONSTANT, 0);
    /// The value `false`.
    pub const FALSE: Cell = Cell::new(CONSTANT, 1);
    /// The value `true`.
    pub const TRUE: Cell = Cell::new(CONSTANT, 2);
    /// A missing value, as opposed to an explicit `nil`.
    pub const ABSENT: Cell = Cell::new(CONSTANT, 3);

    const fn new(tag: u64, payload: u64) -> Cell {
        Cell(payload << TAG_BITS | tag)
    }

    /// Returns the cell of an integer, or `None` if the integer needs more than 61 bits.
    pub fn int(n: i64) -> Option<Cell> {
        let cell = Cell((n << TAG_BITS) as u64 | INT);
        (cell.as_int() == Some(n)).then_some(cell)
    }

    /// Returns the integer, if the cell itself holds one.
    pub fn as_int(self) -> Option<i64> {
        (self.tag() == INT).then_some(self.0 as i64 >> TAG_BITS)
    }

    /// Returns the cell's raw bits. Different cells always have different bits.
    pub fn bits(self) -> u64 {
        self.0
    }

    fn tag(self) -> u64 {
        self.0 & ((1 << TAG_BITS) - 1)
    }

    fn payload(self) -> usize {
        (self.0 >> TAG_BITS) as usize
    }

    /// Returns whether this is [`Cell::ABSENT`].
    pub fn is_absent(self) -> bool {
        self == Cell::ABSENT
    }

    /// Returns whether the value is `nil` or absent.
    pub fn is_nil_or_absent(self) -> bool {
        self == Cell::NIL || self.is_absent()
    }

    /// Returns this cell, or `other` if this cell is absent.
    pub fn or(self, other: Cell) -> Cell {
        if self.is_absent() { other } else { self }
    }
}

/// The arena that stores the strings, lists and other large values that cells refer to.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Cells {
    /// The elements of all lists.
    elements: Vec<Cell>,
    texts: Vec<Arc<str>>,
    text_ids: HashMap<Arc<str>, u32>,
    /// The values that have no compact form, such as maps and floats.
    full_values: Vec<Value>,
    full_value_ids: HashMap<Value, u32>,
}

impl Cells {
    /// Interns a string and returns its ID. The ID of the empty string is 0.
    pub(crate) fn intern_text(&mut self, text: &str) -> u32 {
        if self.texts.is_empty() {
            self.texts.push("".into());
            self.text_ids.insert("".into(), 0);
        }
        if let Some(id) = self.text_ids.get(text) {
            return *id;
        }
        let id = self.texts.len() as u32;
        let text = Arc::<str>::from(text);
        self.texts.push(text.clone());
        self.text_ids.insert(text, id);
        id
    }

    /// Returns whether any value is stored as a full `Value` instead of in compact form.
    pub(crate) fn has_full_values(&self) -> bool {
        !self.full_values.is_empty()
    }

    /// Returns whether `text` occurs in the arena, either as an interned string or as a key in a stored map.
    pub(crate) fn has_name(&self, text: &str) -> bool {
        fn has_key(value: &Value, text: &str) -> bool {
            let mut fields = value.as_map().into_iter().flatten();
            fields.any(|(name, value)| name.as_name() == Some(text) || has_key(value, text))
        }
        self.text_ids.contains_key(text)
            || self.full_values.iter().any(|value| has_key(value, text))
    }

    /// Stores a string and returns its cell.
    pub(super) fn store_str(&mut self, text: &str) -> Cell {
        Cell::new(STR, self.intern_text(text).into())
    }

    /// Stores a keyword and returns its cell.
    pub(crate) fn store_keyword(&mut self, name: &str) -> Cell {
        Cell::new(KEYWORD, self.intern_text(name).into())
    }

    /// Stores a list or vector.
    pub(crate) fn store_sequence(&mut self, items: &[Cell], is_vector: bool) -> Cell {
        if items.len() >> LENGTH_BITS > 0 {
            let items = items.iter().map(|item| self.value(*item)).collect();
            return self.store_full_value(Value::Vector(items));
        }
        let start = self.elements.len();
        self.elements.extend_from_slice(items);
        let payload = (start << LENGTH_BITS | items.len()) as u64;
        Cell::new(if is_vector { VECTOR } else { LIST }, payload)
    }

    /// Stores a value as a full `Value`, without compacting it.
    pub(super) fn store_full_value(&mut self, value: Value) -> Cell {
        let next_id = self.full_values.len() as u32;
        let id = *self
            .full_value_ids
            .entry(value)
            .or_insert_with_key(|value| {
                self.full_values.push(value.clone());
                next_id
            });
        Cell::new(FULL_VALUE, id.into())
    }

    /// Stores a value in its most compact form, and returns its cell.
    pub fn store_value(&mut self, value: &Value) -> Cell {
        match value {
            Value::Nil => Cell::NIL,
            Value::Bool(true) => Cell::TRUE,
            Value::Bool(false) => Cell::FALSE,
            Value::Str(text) => self.store_str(text),
            Value::Keyword(text) => self.store_keyword(text),
            Value::Symbol(text) => Cell::new(SYMBOL, self.intern_text(text).into()),
            Value::List(items) | Value::Vector(items) => {
                let items: Vec<Cell> = items.iter().map(|item| self.store_value(item)).collect();
                self.store_sequence(&items, matches!(value, Value::Vector(_)))
            }
            _ => match value.as_int().and_then(Cell::int) {
                Some(cell) => cell,
                None => self.store_full_value(value.clone()),
            },
        }
    }

    /// Returns the cell for `value` without storing anything, or `None` if the arena has no such cell. This method
    /// cannot look up lists, symbols or `nil`.
    pub fn find(&self, value: &Value) -> Option<Cell> {
        let find_text = |tag, text: &str| Some(Cell::new(tag, (*self.text_ids.get(text)?).into()));
        match value {
            Value::Bool(flag) => Some(if *flag { Cell::TRUE } else { Cell::FALSE }),
            Value::Str(name) => find_text(STR, name),
            Value::Keyword(name) => find_text(KEYWORD, name),
            _ => value.as_int().and_then(Cell::int).or_else(|| {
                Some(Cell::new(
                    FULL_VALUE,
                    (*self.full_value_ids.get(value)?).into(),
                ))
            }),
        }
    }

    /// Converts a cell to a value. An absent cell becomes `nil`.
    pub fn value(&self, cell: Cell) -> Value {
        let text = || self.texts[cell.payload()].clone();
        let items = || self.items(cell).iter().map(|item| self.value(*item));
        match cell.tag() {
            INT => Value::from(cell.0 as i64 >> TAG_BITS),
            STR => Value::Str(text()),
            KEYWORD => Value::Keyword(text()),
            SYMBOL => Value::Symbol(text()),
            VECTOR => Value::Vector(items().collect()),
            LIST => Value::List(items().collect()),
            FULL_VALUE => self.full_values[cell.payload()].clone(),
            _ if cell.is_nil_or_absent() => Value::Nil,
            _ => Value::Bool(cell == Cell::TRUE),
        }
    }

    fn items(&self, cell: Cell) -> &[Cell] {
        let start = cell.payload() >> LENGTH_BITS;
        &self.elements[start..][..cell.payload() - (start << LENGTH_BITS)]
    }

    /// Returns the elements of a list or vector.
    pub fn as_seq(&self, cell: Cell) -> Option<&[Cell]> {
        matches!(cell.tag(), VECTOR | LIST).then(|| self.items(cell))
    }

    /// Returns the cell of a vector that has all elements of `cell` except the first. `cell` must be a non-empty list
    /// or vector.
    pub fn without_first_element(&self, cell: Cell) -> Cell {
        // Add one to the start index, and subtract one from the length.
        let without_first = (cell.payload() + (1 << LENGTH_BITS)) as u64 - 1;
        Cell::new(VECTOR, without_first)
    }

    /// Returns the text of a string, keyword or symbol.
    pub fn as_name(&self, cell: Cell) -> Option<&str> {
        matches!(cell.tag(), STR | KEYWORD | SYMBOL).then(|| &*self.texts[cell.payload()])
    }

    /// Converts the cell's value to an integer. Unlike `Cell::as_int`, this also accepts whole-number floats and
    /// numeric strings.
    pub fn coerce_to_int(&self, cell: Cell) -> Option<i64> {
        let text = self.as_name(cell).map(str::trim);
        let parse_text = || text?.trim_start_matches(':').parse().ok();
        match self.as_full_value(cell) {
            Some(Value::Float(Float(x))) if x.fract() == 0.0 => Some(*x as i64),
            _ => cell.as_int().or_else(parse_text),
        }
    }

    /// Returns the cell's value if it is stored as a full `Value`, or `None` if it is stored in compact form.
    pub fn as_full_value(&self, cell: Cell) -> Option<&Value> {
        (cell.tag() == FULL_VALUE).then(|| &self.full_values[cell.payload()])
    }

    /// Returns the interned string with the given ID.
    pub fn interned_text(&self, id: u32) -> &Arc<str> {
        &self.texts[id as usize]
    }

    /// Returns the total number of list elements stored.
    pub(super) fn element_count(&self) -> usize {
        self.elements.len()
    }

    /// Truncates the stored list elements to `length`. Any list cell that refers to a discarded element becomes
    /// invalid.
    pub(super) fn truncate_elements(&mut self, length: usize) {
        self.elements.truncate(length);
    }

    /// Copies all values from the arena `source` into this arena. Returns a mapping that translates the cells of
    /// `source` into cells of this arena.
    pub(crate) fn append(&mut self, source: &Cells) -> CellMapping {
        let mapping = CellMapping {
            element_offset: self.elements.len(),
            texts: source
                .texts
                .iter()
                .map(|text| self.intern_text(text))
                .collect(),
            full_values: source
                .full_values
                .iter()
                .map(|value| self.store_full_value(value.clone()).payload() as u32)
                .collect(),
        };
        self.elements.reserve_exact(source.elements.len());
        let elements = source.elements.iter();
        self.elements
            .extend(elements.map(|cell| mapping.remap_cell(*cell)));
        mapping
    }

    /// Returns whether two cells hold equal values.
    pub fn are_equal(&self, a: Cell, b: Cell) -> bool {
        a == b
            || match (self.as_seq(a), self.as_seq(b)) {
                (Some(a), Some(b)) => {
                    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| self.are_equal(*a, *b))
                }
                _ => false,
            }
    }
}

/// Translates the cells of a source arena after `Cells::append` has copied that arena into a destination arena.
#[derive(Debug)]
pub(crate) struct CellMapping {
    /// The index at which the copied list elements start in the destination arena.
    element_offset: usize,
    /// The new ID of each interned string, indexed by its old ID.
    texts: Vec<u32>,
    /// The new ID of each full value, indexed by its old ID.
    full_values: Vec<u32>,
}

impl CellMapping {
    /// Translates the ID of an interned string.
    pub(crate) fn remap_text_id(&self, old_id: u32) -> u32 {
        self.texts.get(old_id as usize).copied().unwrap_or(0)
    }

    /// Translates a cell.
    pub(crate) fn remap_cell(&self, cell: Cell) -> Cell {
        let payload = match cell.tag() {
            STR | KEYWORD | SYMBOL => self.texts[cell.payload()].into(),
            VECTOR | LIST => (cell.payload() + (self.element_offset << LENGTH_BITS)) as u64,
            FULL_VALUE => self.full_values[cell.payload()].into(),
            _ => return cell,
        };
        Cell::new(cell.tag(), payload)
    }
}
