//! Values in eight bytes each.
//!
//! A history of a million operations has millions of values, nearly all of them numbers, names, and short lists of
//! these. A [`Cell`] holds a number in itself, a text by its number among all texts, and a list by its place in one
//! long list of cells. So a value costs no allocation, and two names are compared as numbers.

use std::sync::Arc;

use foldhash::HashMap;

use super::{Float, Value};

/// A value, which the [`Cells`] that made it can show. Equal cells are equal values, but
/// equal lists may be in different cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Cell(u64);

const TAG_BITS: u32 = 3;
const CONSTANT: u64 = 0;
const INT: u64 = 1;
const STR: u64 = 2;
const KEYWORD: u64 = 3;
const SYMBOL: u64 = 4;
const VECTOR: u64 = 5;
const LIST: u64 = 6;
const OTHER: u64 = 7;

/// The bits of a list's length. Longer lists are kept as values.
const LENGTH_BITS: u32 = 21;

impl Cell {
    /// `nil`.
    pub const NIL: Cell = Cell::new(CONSTANT, 0);
    pub const FALSE: Cell = Cell::new(CONSTANT, 1);
    pub const TRUE: Cell = Cell::new(CONSTANT, 2);
    /// Nothing was said, not even `nil`.
    pub const ABSENT: Cell = Cell::new(CONSTANT, 3);

    const fn new(tag: u64, content: u64) -> Cell {
        Cell(content << TAG_BITS | tag)
    }

    /// An integer of up to 61 bits.
    pub fn int(n: i64) -> Option<Cell> {
        let cell = Cell((n << TAG_BITS) as u64 | INT);
        (cell.as_int() == Some(n)).then_some(cell)
    }

    pub fn as_int(self) -> Option<i64> {
        (self.tag() == INT).then_some(self.0 as i64 >> TAG_BITS)
    }

    /// A number that only equal cells have.
    pub fn bits(self) -> u64 {
        self.0
    }

    fn tag(self) -> u64 {
        self.0 & ((1 << TAG_BITS) - 1)
    }

    fn content(self) -> usize {
        (self.0 >> TAG_BITS) as usize
    }

    pub fn is_absent(self) -> bool {
        self == Cell::ABSENT
    }

    /// Whether it is `nil`, or was not given at all.
    pub fn is_nothing(self) -> bool {
        self == Cell::NIL || self.is_absent()
    }

    /// This value, or another one if it was not given.
    pub fn or(self, other: Cell) -> Cell {
        if self.is_absent() { other } else { self }
    }
}

/// The texts, lists and other large parts of the values in cells.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cells {
    /// The elements of all lists.
    elements: Vec<Cell>,
    texts: Vec<Arc<str>>,
    text_numbers: HashMap<Arc<str>, u32>,
    others: Vec<Value>,
    other_numbers: HashMap<Value, u32>,
}

impl Cells {
    /// The number of a text, which equal texts share. That of the empty text is 0.
    pub fn text(&mut self, text: &str) -> u32 {
        if self.texts.is_empty() {
            self.texts.push("".into());
            self.text_numbers.insert("".into(), 0);
        }
        if let Some(number) = self.text_numbers.get(text) {
            return *number;
        }
        let (number, text) = (self.texts.len() as u32, Arc::<str>::from(text));
        self.texts.push(text.clone());
        self.text_numbers.insert(text, number);
        number
    }

    /// Whether any value is not a number, a text or a list.
    pub fn has_others(&self) -> bool {
        !self.others.is_empty()
    }

    /// Whether a text has a number, or is a key of a map.
    pub fn has_name(&self, text: &str) -> bool {
        fn has_key(value: &Value, text: &str) -> bool {
            let mut fields = value.as_map().into_iter().flatten();
            fields.any(|(name, value)| name.as_name() == Some(text) || has_key(value, text))
        }
        self.text_numbers.contains_key(text) || self.others.iter().any(|it| has_key(it, text))
    }

    pub fn str(&mut self, text: &str) -> Cell {
        Cell::new(STR, self.text(text).into())
    }

    pub fn keyword(&mut self, name: &str) -> Cell {
        Cell::new(KEYWORD, self.text(name).into())
    }

    /// A list or vector.
    pub fn sequence(&mut self, items: &[Cell], is_vector: bool) -> Cell {
        if items.len() >> LENGTH_BITS > 0 {
            let items = items.iter().map(|item| self.value(*item)).collect();
            return self.other(Value::Vector(items));
        }
        let start = self.elements.len();
        self.elements.extend_from_slice(items);
        let content = (start << LENGTH_BITS | items.len()) as u64;
        Cell::new(if is_vector { VECTOR } else { LIST }, content)
    }

    /// Any value, as it is.
    pub fn other(&mut self, value: Value) -> Cell {
        let next = self.others.len() as u32;
        let number = *self.other_numbers.entry(value).or_insert_with_key(|value| {
            self.others.push(value.clone());
            next
        });
        Cell::new(OTHER, number.into())
    }

    /// The cell of a value.
    pub fn cell(&mut self, value: &Value) -> Cell {
        match value {
            Value::Nil => Cell::NIL,
            Value::Bool(true) => Cell::TRUE,
            Value::Bool(false) => Cell::FALSE,
            Value::Str(text) => self.str(text),
            Value::Keyword(text) => self.keyword(text),
            Value::Symbol(text) => Cell::new(SYMBOL, self.text(text).into()),
            Value::List(items) | Value::Vector(items) => {
                let items: Vec<Cell> = items.iter().map(|item| self.cell(item)).collect();
                self.sequence(&items, matches!(value, Value::Vector(_)))
            }
            _ => match value.as_int().and_then(Cell::int) {
                Some(cell) => cell,
                None => self.other(value.clone()),
            },
        }
    }

    /// The cell of a value that is no list, if there is one already.
    pub fn find(&self, value: &Value) -> Option<Cell> {
        let text = |tag, text: &str| Some(Cell::new(tag, (*self.text_numbers.get(text)?).into()));
        match value {
            Value::Bool(flag) => Some(if *flag { Cell::TRUE } else { Cell::FALSE }),
            Value::Str(name) => text(STR, name),
            Value::Keyword(name) => text(KEYWORD, name),
            _ => value
                .as_int()
                .and_then(Cell::int)
                .or_else(|| Some(Cell::new(OTHER, (*self.other_numbers.get(value)?).into()))),
        }
    }

    /// The value of a cell; `nil` if there is none.
    pub fn value(&self, cell: Cell) -> Value {
        let text = || self.texts[cell.content()].clone();
        let items = || self.items(cell).iter().map(|item| self.value(*item));
        match cell.tag() {
            INT => Value::from(cell.0 as i64 >> TAG_BITS),
            STR => Value::Str(text()),
            KEYWORD => Value::Keyword(text()),
            SYMBOL => Value::Symbol(text()),
            VECTOR => Value::Vector(items().collect()),
            LIST => Value::List(items().collect()),
            OTHER => self.others[cell.content()].clone(),
            _ if cell.is_nothing() => Value::Nil,
            _ => Value::Bool(cell == Cell::TRUE),
        }
    }

    fn items(&self, cell: Cell) -> &[Cell] {
        let start = cell.content() >> LENGTH_BITS;
        &self.elements[start..][..cell.content() - (start << LENGTH_BITS)]
    }

    /// The elements of a list or vector.
    pub fn as_seq(&self, cell: Cell) -> Option<&[Cell]> {
        matches!(cell.tag(), VECTOR | LIST).then(|| self.items(cell))
    }

    /// A list or vector without its first element, as a vector.
    pub fn rest(&self, cell: Cell) -> Cell {
        let without_first = (cell.content() + (1 << LENGTH_BITS)) as u64 - 1;
        Cell::new(VECTOR, without_first)
    }

    /// The text of a string, keyword or symbol.
    pub fn as_name(&self, cell: Cell) -> Option<&str> {
        matches!(cell.tag(), STR | KEYWORD | SYMBOL).then(|| &*self.texts[cell.content()])
    }

    /// The whole number that a value is or that a text shows.
    pub fn whole(&self, cell: Cell) -> Option<i64> {
        let text = self.as_name(cell).map(str::trim);
        let text = || text?.trim_start_matches(':').parse().ok();
        match self.as_other(cell) {
            Some(Value::Float(Float(x))) if x.fract() == 0.0 => Some(*x as i64),
            _ => cell.as_int().or_else(text),
        }
    }

    /// A value that is no number, text or list.
    pub fn as_other(&self, cell: Cell) -> Option<&Value> {
        (cell.tag() == OTHER).then(|| &self.others[cell.content()])
    }

    /// The text of this number.
    pub fn named(&self, text: u32) -> &Arc<str> {
        &self.texts[text as usize]
    }

    /// The number of elements of all lists.
    pub fn elements(&self) -> usize {
        self.elements.len()
    }

    /// Forgets the lists that came after so many elements.
    pub fn forget_elements(&mut self, from: usize) {
        self.elements.truncate(from);
    }

    /// Takes over the values of others, whose cells then have other names here.
    pub fn append(&mut self, others: &Cells) -> Renamed {
        let renamed = Renamed {
            elements: self.elements.len(),
            texts: others.texts.iter().map(|text| self.text(text)).collect(),
            others: others
                .others
                .iter()
                .map(|value| self.other(value.clone()).content() as u32)
                .collect(),
        };
        self.elements.reserve_exact(others.elements.len());
        let elements = others.elements.iter();
        self.elements
            .extend(elements.map(|cell| renamed.cell(*cell)));
        renamed
    }

    /// Whether two cells hold equal values.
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

/// The names of values that were taken over.
#[derive(Debug)]
pub(crate) struct Renamed {
    /// The place of the first element.
    elements: usize,
    texts: Vec<u32>,
    others: Vec<u32>,
}

impl Renamed {
    /// The number of a text.
    pub fn text(&self, text: u32) -> u32 {
        self.texts.get(text as usize).copied().unwrap_or(0)
    }

    /// The cell of a value.
    pub fn cell(&self, cell: Cell) -> Cell {
        let content = match cell.tag() {
            STR | KEYWORD | SYMBOL => self.texts[cell.content()].into(),
            VECTOR | LIST => (cell.content() + (self.elements << LENGTH_BITS)) as u64,
            OTHER => self.others[cell.content()].into(),
            _ => return cell,
        };
        Cell::new(cell.tag(), content)
    }
}
