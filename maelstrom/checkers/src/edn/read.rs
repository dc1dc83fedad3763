//! Parses EDN and JSON. One parser handles both, because JSON is almost a subset of EDN.
//!
//! Jepsen histories are long and consist mostly of numbers, names and short lists. The parser therefore stores each
//! value as a compact eight-byte [`Cell`] in an arena ([`Cells`]), and has fast paths for small integers and for
//! strings without escapes.

use std::fmt;
use std::ops::Range;

use super::atom::{looks_numeric, parse_lenient_constant, parse_number};
use super::{Cell, Cells, Float, Instant, Map, Value};

/// The maximum nesting depth of EDN and JSON values. The parser is recursive, and this limit prevents a stack overflow.
/// Consecutive `#_` markers (EDN's syntax for discarding the next value) are also parsed recursively, so each marker
/// counts as one level.
pub const MAX_DEPTH: usize = 512;

/// 2^53, above which an `f64` cannot represent every integer.
const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// The fast path accepts integers of at most this many bytes, which cannot overflow an `i64`.
const MAX_SMALL_INTEGER_LENGTH: usize = 17;

/// The UTF-16 code units that begin a surrogate pair.
const HIGH_SURROGATES: Range<u32> = 0xd800..0xdc00;
/// Each half of a surrogate pair holds this many bits of the character.
const SURROGATE_BITS: u32 = 10;
/// The first code point that UTF-16 encodes as a surrogate pair.
const FIRST_SUPPLEMENTARY_CODE: u32 = 0x10000;

/// A syntax error in EDN text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// Byte offset into the text.
    pub offset: usize,
    /// A description of what was expected and what was found.
    pub message: String,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at byte {}", self.message, self.offset)
    }
}

impl std::error::Error for ParseError {}

/// Parses text that contains exactly one value.
pub fn parse(text: &str) -> Result<Value, ParseError> {
    let mut reader = Reader::new_strict(text, Notation::Edn);
    let mut cells = Cells::default();
    let cell = reader.read_value(&mut cells)?;
    match reader.skip_to_token()? {
        None => Ok(cells.value(cell)),
        Some(_) => {
            let found = reader.rest().chars().next().unwrap_or_default();
            Err(reader.error(format!("expected the end of the text, found '{found}'")))
        }
    }
}

/// The syntax of the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notation {
    Edn,
    Json,
}

/// A position in the input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TextPosition {
    /// The offset in bytes.
    pub byte_offset: usize,
    /// The line number, starting at 1.
    pub line: u32,
}

/// A parser for a sequence of values.
pub(crate) struct Reader<'t> {
    text: &'t str,
    pub position: TextPosition,
    pub notation: Notation,
    /// Whether to reinterpret some values. A lenient reader treats `NIL`, `None`, `True` and similar spellings as
    /// constants instead of symbols. It also converts a JSON float such as `1.0` to an integer. Some data tools export
    /// integers that way if their column has missing values.
    is_lenient: bool,
    depth: usize,
    /// A stack that holds the elements of all lists and maps whose closing bracket has not been read yet.
    elements: Vec<Cell>,
}

impl<'t> Reader<'t> {
    /// Creates a lenient reader, for files written by people or by other programs.
    pub(crate) fn new(text: &'t str, notation: Notation, position: TextPosition) -> Reader<'t> {
        Reader {
            text,
            position,
            notation,
            is_lenient: true,
            depth: 0,
            elements: Vec::new(),
        }
    }

    /// Creates a strict reader, which does not reinterpret any value.
    pub(super) fn new_strict(text: &'t str, notation: Notation) -> Reader<'t> {
        Reader {
            is_lenient: false,
            ..Reader::new(
                text,
                notation,
                TextPosition {
                    byte_offset: 0,
                    line: 1,
                },
            )
        }
    }

    /// Returns the unread input.
    pub(crate) fn rest(&self) -> &'t str {
        &self.text[self.position.byte_offset..]
    }

    pub(crate) fn error(&self, message: impl Into<String>) -> ParseError {
        ParseError {
            offset: self.position.byte_offset,
            message: message.into(),
        }
    }

    /// Returns an error for a malformed value at the current position. For JSON input, the error uses `serde_json`'s
    /// explanation instead of `message`.
    fn malformed_value_error(&self, message: &str) -> ParseError {
        if self.notation != Notation::Json {
            return self.error(message);
        }
        let mut json =
            serde_json::Deserializer::from_str(self.rest()).into_iter::<serde_json::Value>();
        let Some(Err(error)) = json.next() else {
            return self.error(message);
        };
        let lines = self.rest().split_inclusive('\n').take(error.line() - 1);
        let error_offset = lines.map(str::len).sum::<usize>() + error.column();
        let text = error.to_string();
        let reason = text.split(" at line ").next().unwrap_or_default();
        ParseError {
            offset: self.position.byte_offset + error_offset.saturating_sub(1),
            message: format!("this is not JSON: {reason}"),
        }
    }

    pub(crate) fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position.byte_offset).copied()
    }

    /// If the unread input starts with `text`, consumes that prefix and returns true. `text` must not contain line
    /// breaks.
    pub(crate) fn skip_prefix(&mut self, text: &[u8]) -> bool {
        let is_match = self.text.as_bytes()[self.position.byte_offset..].starts_with(text);
        if is_match {
            self.position.byte_offset += text.len();
        }
        is_match
    }

    fn next_char(&mut self) -> Option<char> {
        let c = self.rest().chars().next()?;
        self.position.byte_offset += c.len_utf8();
        Some(c)
    }

    /// Skips whitespace, commas, comments and discarded values (`#_ …`), and returns the next byte without consuming
    /// it. There is a fast path for the common case of at most one comma and one space.
    #[inline(always)]
    pub(crate) fn skip_to_token(&mut self) -> Result<Option<u8>, ParseError> {
        // Three bytes cover a comma, a space and the start of the token. The byte ranges below leave out `#` and `;`,
        // which may start a discarded value or a comment.
        for _ in 0..3 {
            match self.peek() {
                Some(b',' | b' ') => self.position.byte_offset += 1,
                Some(byte @ (b'$'..=b':' | b'<'..=b'~' | b'"')) => return Ok(Some(byte)),
                _ => break,
            }
        }
        self.skip_to_token_slow()
    }

    fn skip_to_token_slow(&mut self) -> Result<Option<u8>, ParseError> {
        while let Some(byte) = self.peek() {
            let rest = self.rest();
            match byte {
                b'\n' => self.position.line += 1,
                // Some programs end lines with a lone carriage return.
                b'\r' => self.position.line += u32::from(!rest.starts_with("\r\n")),
                b';' if self.notation == Notation::Edn => {
                    self.skip_line();
                    continue;
                }
                b'#' if rest.starts_with("#_") && self.notation == Notation::Edn => {
                    self.position.byte_offset += 2;
                    self.increase_depth()?;
                    self.read_value(&mut Cells::default())?;
                    self.depth -= 1;
                    continue;
                }
                _ => match rest.chars().next() {
                    Some(c) if c.is_whitespace() || matches!(c, ',' | '\u{feff}') => {
                        self.position.byte_offset += c.len_utf8();
                        continue;
                    }
                    _ => return Ok(Some(byte)),
                },
            }
            self.position.byte_offset += 1;
        }
        Ok(None)
    }

    /// Skips to the end of the line.
    pub(crate) fn skip_line(&mut self) {
        let rest = self.rest();
        self.position.byte_offset += rest.find(['\n', '\r']).unwrap_or(rest.len());
    }

    /// Reads a value.
    #[inline(always)]
    pub(crate) fn read_value(&mut self, cells: &mut Cells) -> Result<Cell, ParseError> {
        let Some(byte) = self.skip_to_token()? else {
            return Err(self.error("expected a value, found the end"));
        };
        let Some((cell, length)) =
            parse_small_integer(&self.text.as_bytes()[self.position.byte_offset..])
        else {
            return self.read_value_slow(byte, cells);
        };
        self.position.byte_offset += length;
        Ok(cell)
    }

    fn increase_depth(&mut self) -> Result<(), ParseError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.error(format!("values nested more than {MAX_DEPTH} deep")));
        }
        Ok(())
    }

    /// Reads any value that the fast path for small integers did not accept. `byte` is the value's first byte.
    fn read_value_slow(&mut self, byte: u8, cells: &mut Cells) -> Result<Cell, ParseError> {
        self.increase_depth()?;
        let value = match (byte, self.notation) {
            (b'"', _) => self.read_string(cells),
            (b'[', _) | (b'(', Notation::Edn) => self.read_list(cells, byte == b'['),
            (b'{', _) => self.read_map(cells),
            (b':', Notation::Edn) => {
                self.position.byte_offset += 1;
                Ok(cells.store_keyword(self.read_token()))
            }
            (b'\\', Notation::Edn) => self.read_character(cells),
            (b'#', Notation::Edn) => self.read_hash_form(cells),
            (b')' | b']' | b'}', Notation::Edn) => {
                Err(self.error("expected a value, found a closing bracket"))
            }
            _ => self.read_atom(cells),
        };
        self.depth -= 1;
        value
    }

    /// Reads values up to the closing bracket, and pushes them onto the stack `self.elements`. Returns the stack index
    /// of the first value.
    fn read_elements(&mut self, close: u8, cells: &mut Cells) -> Result<usize, ParseError> {
        self.position.byte_offset += 1;
        let start = self.elements.len();
        loop {
            match self.skip_to_token()? {
                None => {
                    let close = char::from(close);
                    return Err(self.error(format!("expected '{close}', found the end")));
                }
                Some(byte) if byte == close => break,
                Some(_) => {}
            }
            let value = self.read_value(cells)?;
            self.elements.push(value);
            let is_key = close == b'}' && (self.elements.len() - start) % 2 == 1;
            if is_key && self.notation == Notation::Json {
                self.read_key_separator()?;
            }
        }
        self.position.byte_offset += 1;
        Ok(start)
    }

    /// Consumes the separator between a key and its value, which is a colon in JSON. EDN has no separator.
    pub(crate) fn read_key_separator(&mut self) -> Result<(), ParseError> {
        if self.notation == Notation::Json {
            if self.skip_to_token()? != Some(b':') {
                return Err(self.error("this is not JSON: expected `:`"));
            }
            self.position.byte_offset += 1;
        }
        match self.skip_to_token()? {
            Some(b'}') => Err(self.error("a map needs a value for every key")),
            _ => Ok(()),
        }
    }

    fn read_list(&mut self, cells: &mut Cells, is_vector: bool) -> Result<Cell, ParseError> {
        let start = self.read_elements(if is_vector { b']' } else { b')' }, cells)?;
        let list = cells.store_sequence(&self.elements[start..], is_vector);
        self.elements.truncate(start);
        Ok(list)
    }

    /// Reads the contents of a map or set, and returns them as `Value`s instead of cells. Each `Value` holds its own
    /// copy of any nested list, so this function frees the space that those lists took up in `cells`.
    fn read_braced_values(&mut self, cells: &mut Cells) -> Result<Vec<Value>, ParseError> {
        let initial_element_count = cells.element_count();
        let start = self.read_elements(b'}', cells)?;
        let values = self
            .elements
            .drain(start..)
            .map(|cell| cells.value(cell))
            .collect();
        cells.truncate_elements(initial_element_count);
        Ok(values)
    }

    fn read_map(&mut self, cells: &mut Cells) -> Result<Cell, ParseError> {
        let values = self.read_braced_values(cells)?;
        if values.len() % 2 != 0 {
            return Err(self.error("a map needs a value for every key"));
        }
        let mut values = values.into_iter();
        let entries = std::iter::from_fn(|| values.next().zip(values.next()));
        Ok(cells.store_full_value(Value::Map(entries.collect::<Map>())))
    }

    fn read_string(&mut self, cells: &mut Cells) -> Result<Cell, ParseError> {
        let start = self.position;
        self.position.byte_offset += 1;
        let rest = self.rest();
        let is_special = |byte: u8| matches!(byte, b'"' | b'\\' | 0..=0x1f);
        if let Some(end) = rest.bytes().position(is_special)
            && rest.as_bytes()[end] == b'"'
        {
            self.position.byte_offset += end + 1;
            return Ok(cells.store_str(&rest[..end]));
        }
        let mut text = String::new();
        loop {
            match self.next_char() {
                Some('"') => return Ok(cells.store_str(&text)),
                Some('\\') => text.push(self.read_escape()?),
                Some(c) if c >= ' ' || self.notation == Notation::Edn => {
                    self.position.line += u32::from(c == '\n');
                    text.push(c);
                }
                _ => {
                    self.position = start;
                    return Err(self.malformed_value_error("unterminated string"));
                }
            }
        }
    }

    fn read_escape(&mut self) -> Result<char, ParseError> {
        Ok(match self.next_char() {
            Some('n') => '\n',
            Some('t') => '\t',
            Some('r') => '\r',
            Some('b') => '\u{8}',
            Some('f') => '\u{c}',
            Some('u') => self.read_unicode_escape()?,
            Some(c) => c,
            None => return Err(self.error("unterminated string")),
        })
    }

    /// Reads the digits after `\u`. If they begin a UTF-16 surrogate pair, also reads the second
    /// escape.
    fn read_unicode_escape(&mut self) -> Result<char, ParseError> {
        let mut code = self.read_four_hex_digits()?;
        if HIGH_SURROGATES.contains(&code) && self.skip_prefix(b"\\u") {
            let high_bits = code - HIGH_SURROGATES.start;
            let low_bits = self.read_four_hex_digits()? % (1 << SURROGATE_BITS);
            code = FIRST_SUPPLEMENTARY_CODE + (high_bits << SURROGATE_BITS) + low_bits;
        }
        // An unpaired surrogate is not a valid character, so it becomes U+FFFD.
        Ok(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER))
    }

    fn read_four_hex_digits(&mut self) -> Result<u32, ParseError> {
        let digits = self.rest().get(..4);
        let code = digits
            .and_then(|digits| u32::from_str_radix(digits, 16).ok())
            .ok_or_else(|| self.error("\\u needs four hexadecimal digits"))?;
        self.position.byte_offset += 4;
        Ok(code)
    }

    fn read_character(&mut self, cells: &mut Cells) -> Result<Cell, ParseError> {
        self.position.byte_offset += 1;
        let start = self.rest();
        let Some(first) = self.next_char() else {
            return Err(self.error("unterminated character"));
        };
        let name = &start[..first.len_utf8() + self.read_token().len()];
        let code = name
            .strip_prefix('u')
            .filter(|digits| digits.len() == 4)
            .and_then(|digits| u32::from_str_radix(digits, 16).ok());
        if let Some(c) = code.and_then(char::from_u32) {
            return Ok(cells.store_str(c.encode_utf8(&mut [0; 4])));
        }
        Ok(cells.store_str(match name {
            "newline" => "\n",
            "space" => " ",
            "tab" => "\t",
            "return" => "\r",
            "backspace" => "\u{8}",
            "formfeed" => "\u{c}",
            name => name,
        }))
    }

    /// Reads a form that starts with `#`: a set, a tagged value, or a special float such as `##Inf`.
    fn read_hash_form(&mut self, cells: &mut Cells) -> Result<Cell, ParseError> {
        self.position.byte_offset += 1;
        if self.peek() == Some(b'{') {
            let values = self.read_braced_values(cells)?;
            return Ok(cells.store_full_value(Value::set(values)));
        }
        let tag = self.read_token();
        let value = match tag {
            "" => return Err(self.error("expected a tag after '#'")),
            "#Inf" => Value::from(f64::INFINITY),
            "#-Inf" => Value::from(f64::NEG_INFINITY),
            "#NaN" => Value::from(f64::NAN),
            _ => {
                let cell = self.read_value(cells)?;
                let value = cells.value(cell);
                // Normalize timestamps, because one instant can be written in many ways.
                let instant = if tag == "inst" {
                    value.as_str().and_then(Instant::parse)
                } else {
                    None
                };
                let value = instant.map_or(value, |instant| Value::from(instant.to_string()));
                Value::Tagged(Box::new((tag.to_owned(), value)))
            }
        };
        Ok(cells.store_full_value(value))
    }

    /// Consumes and returns the input up to the next delimiter.
    pub(crate) fn read_token(&mut self) -> &'t str {
        let rest = self.rest();
        let is_delimiter = |c: char| match c {
            ',' | '(' | ')' | '[' | ']' | '{' | '}' | '"' | ';' => true,
            ':' => self.notation == Notation::Json,
            c => c.is_whitespace(),
        };
        // As a fast path, skip any leading lowercase letters, which are never delimiters.
        let letter_count = rest.bytes().take_while(u8::is_ascii_lowercase).count();
        let end = letter_count
            + rest[letter_count..]
                .find(is_delimiter)
                .unwrap_or(rest.len() - letter_count);
        self.position.byte_offset += end;
        &rest[..end]
    }

    /// Reads a number, a symbol, or a constant such as `nil` or `true`.
    fn read_atom(&mut self, cells: &mut Cells) -> Result<Cell, ParseError> {
        let start = self.position;
        let token = self.read_token();
        let is_json = self.notation == Notation::Json;
        let value = match token {
            "nil" => Some(Value::Nil),
            "null" if is_json => Some(Value::Nil),
            "true" => Some(Value::Bool(true)),
            "false" => Some(Value::Bool(false)),
            _ if looks_numeric(token) => parse_number(token),
            _ if is_json => None,
            _ if self.is_lenient => Some(parse_lenient_constant(token)),
            _ => Some(Value::Symbol(token.into())),
        };
        match value {
            Some(Value::Float(Float(x)))
                if is_json
                    && self.is_lenient
                    && x.fract() == 0.0
                    && x.abs() < MAX_EXACT_INTEGER =>
            {
                Ok(cells.store_value(&Value::from(x as i64)))
            }
            Some(value) => Ok(cells.store_value(&value)),
            None if matches!(token, "NaN" | "Infinity" | "-Infinity") => {
                self.position = start;
                Err(self.error(format!("this is not JSON: it has no {token}; write null")))
            }
            None => {
                self.position = start;
                Err(self.malformed_value_error(&format!("'{token}' is not a number")))
            }
        }
    }
}

/// The fast path for a small decimal integer at the start of `bytes`. Returns the integer's cell and the number of
/// bytes consumed. Returns `None` for any other input, which `read_value_slow` then handles.
#[inline]
fn parse_small_integer(bytes: &[u8]) -> Option<(Cell, usize)> {
    let sign_length = usize::from(bytes[0] == b'-');
    let mut n = 0_i64;
    let mut length = sign_length;
    while let Some(digit) = bytes.get(length).filter(|byte| byte.is_ascii_digit()) {
        n = n * 10 + i64::from(digit - b'0');
        length += 1;
        if length > MAX_SMALL_INTEGER_LENGTH {
            return None;
        }
    }
    let is_delimiter =
        |byte: &u8| byte.is_ascii_whitespace() || matches!(byte, b',' | b'}' | b']' | b')');
    // An integer with a leading zero (such as 007) or without a delimiter after it (such as the 1 in 1.5) takes the
    // slow path.
    let is_plain =
        length > sign_length && (bytes[sign_length] != b'0' || length == sign_length + 1);
    if !is_plain || !bytes.get(length).is_none_or(is_delimiter) {
        return None;
    }
    let n = if sign_length == 1 { -n } else { n };
    Some((Cell::int(n)?, length))
}
