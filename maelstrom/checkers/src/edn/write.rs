//! The EDN writer. The format string `"{}"` prints a value on one line, and `"{:#}"` pretty-prints it.

use std::borrow::Borrow;
use std::fmt::{self, Display, Formatter, NumBuffer, Write};

use super::{Float, Map, Value};

/// A function that returns a map's entries in the order in which the writer should print them.
type KeyOrder = fn(&Map) -> Vec<(&Value, &Value)>;

/// The writer's formatting options: the line width and the order of map keys.
#[doc(hidden)]
pub struct Layout {
    /// The maximum line width, in columns. A collection is split across lines only if it does not fit on the current
    /// line.
    pub width: usize,
    /// The order of map entries, or `None` to sort them by key.
    pub key_order: Option<KeyOrder>,
}

const DEFAULT_LAYOUT: &Layout = &Layout {
    width: 80,
    key_order: None,
};

impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write_value(self, f.alternate().then_some(0), DEFAULT_LAYOUT, f)
    }
}

/// A map that prints its entries in the given order instead of sorting them. The keys are printed as keywords. The
/// format string `"{:#}"` prints each entry on its own line.
#[doc(hidden)]
pub struct InOrder<'a>(pub Vec<(&'a str, Value)>);

impl InOrder<'_> {
    /// Writes the map like [`Display`], but with the given layout.
    #[doc(hidden)]
    pub fn write(&self, layout: &Layout, f: &mut Formatter<'_>) -> fmt::Result {
        let entries = self
            .0
            .iter()
            .map(|(key, value)| (Value::keyword(key), value));
        write_entries(entries, f.alternate().then_some(0), layout, f)
    }
}

impl Display for InOrder<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.write(DEFAULT_LAYOUT, f)
    }
}

/// Writes a value. If `column` is `None`, the value is written on one line. Otherwise, the value starts at that column,
/// and is split across lines if it does not fit.
fn write_value(
    value: &Value,
    column: Option<usize>,
    layout: &Layout,
    out: &mut dyn Write,
) -> fmt::Result {
    // Measure the value with a trial write. If the value fits on the current line, set `column` to `None` so that the
    // value is not split.
    let column = column.filter(|column| {
        let remaining = layout.width.saturating_sub(*column);
        write_value(
            value,
            None,
            DEFAULT_LAYOUT,
            &mut LengthLimiter { remaining },
        )
        .is_err()
    });
    match value {
        Value::Nil => out.write_str("nil"),
        Value::Bool(b) => write!(out, "{b}"),
        // Fast path: most integers fit into an `i64`, which formats twice as fast as an `i128`.
        Value::Int(n) => match i64::try_from(n.get()) {
            Ok(n) => out.write_str(n.format_into(&mut NumBuffer::new())),
            Err(_) => write!(out, "{n}N"),
        },
        Value::BigInt(n) => write!(out, "{n}N"),
        Value::Float(x) => write_float(*x, out),
        Value::Str(s) => write_string(s, out),
        Value::Keyword(s) => {
            out.write_char(':')?;
            out.write_str(s)
        }
        Value::Symbol(s) => out.write_str(s),
        Value::Tagged(tagged) => {
            let (tag, inner) = &**tagged;
            write!(out, "#{tag}")?;
            if inner.as_map().is_none() {
                out.write_char(' ')?;
            }
            write_value(
                inner,
                column.map(|start| start + tag.len() + 1),
                layout,
                out,
            )
        }
        Value::Map(map) => match layout.key_order {
            Some(order) => write_entries(order(map).into_iter(), column, layout, out),
            None => write_entries(map.iter(), column, layout, out),
        },
        Value::List(items) => write_items("(", items.iter(), ')', column, layout, out),
        Value::Vector(items) => write_items("[", items.iter(), ']', column, layout, out),
        Value::Set(items) => write_items("#{", items.iter(), '}', column, layout, out),
    }
}

fn write_entries<'a>(
    entries: impl Iterator<Item = (impl Borrow<Value>, &'a Value)>,
    column: Option<usize>,
    layout: &Layout,
    out: &mut dyn Write,
) -> fmt::Result {
    out.write_char('{')?;
    let column = column.map(|start| start + 1);
    for (i, (key, value)) in entries.enumerate() {
        if i > 0 {
            out.write_char(',')?;
            write_separator(column, out)?;
        }
        let key: &Value = key.borrow();
        write_value(key, None, DEFAULT_LAYOUT, out)?;
        out.write_char(' ')?;
        let column = column.map(|start| start + key.to_string().chars().count() + 1);
        write_value(value, column, layout, out)?;
    }
    out.write_char('}')
}

fn write_items<'a>(
    open: &str,
    items: impl Iterator<Item = &'a Value>,
    close: char,
    column: Option<usize>,
    layout: &Layout,
    out: &mut dyn Write,
) -> fmt::Result {
    out.write_str(open)?;
    let column = column.map(|start| start + open.len());
    for (i, item) in items.enumerate() {
        if i > 0 {
            write_separator(column, out)?;
        }
        write_value(item, column, layout, out)?;
    }
    out.write_char(close)
}

/// Writes the separator between two values. This is a space if `column` is `None`. Otherwise it is a line break,
/// followed by indentation up to that column.
fn write_separator(column: Option<usize>, out: &mut dyn Write) -> fmt::Result {
    match column {
        None => out.write_char(' '),
        Some(column) => write!(out, "\n{:column$}", ""),
    }
}

/// Writes a float in Java's format, for compatibility with tools that read Jepsen's files.
fn write_float(Float(x): Float, out: &mut dyn Write) -> fmt::Result {
    if x.is_nan() {
        out.write_str("##NaN")
    } else if x.is_infinite() {
        out.write_str(if x > 0.0 { "##Inf" } else { "##-Inf" })
    } else if x != 0.0 && !(1e-3..1e7).contains(&x.abs()) {
        let text = format!("{x:E}");
        match text.split_once('E') {
            Some((mantissa, exponent)) if !mantissa.contains('.') => {
                write!(out, "{mantissa}.0E{exponent}")
            }
            _ => out.write_str(&text),
        }
    } else {
        write!(out, "{x:?}")
    }
}

fn write_string(s: &str, out: &mut dyn Write) -> fmt::Result {
    out.write_char('"')?;
    let mut rest = s;
    let needs_escape = |byte: u8| matches!(byte, b'"' | b'\\' | b'\n' | b'\t' | b'\r');
    while let Some(index) = rest.bytes().position(needs_escape) {
        out.write_str(&rest[..index])?;
        out.write_str(match rest.as_bytes()[index] {
            b'\n' => "\\n",
            b'\t' => "\\t",
            b'\r' => "\\r",
            b'"' => "\\\"",
            _ => "\\\\",
        })?;
        rest = &rest[index + 1..];
    }
    out.write_str(rest)?;
    out.write_char('"')
}

/// A writer that discards its output, and fails if the output is longer than `remaining` bytes.
struct LengthLimiter {
    remaining: usize,
}

impl Write for LengthLimiter {
    fn write_str(&mut self, s: &str) -> fmt::Result {
        self.remaining = self.remaining.checked_sub(s.len()).ok_or(fmt::Error)?;
        Ok(())
    }
}
