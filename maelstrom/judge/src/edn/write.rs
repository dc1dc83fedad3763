//! The EDN writer. `{}` prints a value on one line, and `{:#}` pretty-prints it.

use std::fmt::{self, Display, Formatter, Write};

use super::{Float, Value};

/// The maximum line width in columns. A collection is wrapped only if it does not fit into the rest of its line.
const LINE_WIDTH: usize = 80;

impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write_value(self, f.alternate().then_some(0), f)
    }
}

/// A map with keyword keys that prints its entries in the given order instead of sorting them.
/// `{:#}` prints each entry on its own line.
pub struct InOrder<'a>(pub Vec<(&'a str, Value)>);

impl Display for InOrder<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_char('{')?;
        let column = f.alternate().then_some(1);
        for (i, (key, value)) in self.0.iter().enumerate() {
            if i > 0 {
                f.write_char(',')?;
                write_separator(column, f)?;
            }
            write!(f, ":{key} ")?;
            write_value(
                value,
                column.map(|start| start + key.chars().count() + 2),
                f,
            )?;
        }
        f.write_char('}')
    }
}

/// Writes a value. If `column` is `None`, the value is written on one line. Otherwise, `column` is the starting column,
/// and the value is wrapped if it does not fit.
fn write_value(value: &Value, column: Option<usize>, out: &mut dyn Write) -> fmt::Result {
    let column = column.filter(|column| {
        let remaining = LINE_WIDTH.saturating_sub(*column);
        write_value(value, None, &mut LengthLimiter { remaining }).is_err()
    });
    match value {
        Value::Nil => out.write_str("nil"),
        Value::Bool(b) => write!(out, "{b}"),
        // Fast path: most integers fit into an `i64`, which formats twice as fast as an `i128`.
        Value::Int(n) => match i64::try_from(n.get()) {
            Ok(n) => write!(out, "{n}"),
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
            write_value(inner, column.map(|start| start + tag.len() + 1), out)
        }
        Value::Map(entries) => {
            out.write_char('{')?;
            let column = column.map(|start| start + 1);
            for (i, (key, value)) in entries.iter().enumerate() {
                if i > 0 {
                    out.write_char(',')?;
                    write_separator(column, out)?;
                }
                write_value(key, None, out)?;
                out.write_char(' ')?;
                let column = column.map(|start| start + key.to_string().chars().count() + 1);
                write_value(value, column, out)?;
            }
            out.write_char('}')
        }
        Value::List(items) => write_items("(", items.iter(), ')', column, out),
        Value::Vector(items) => write_items("[", items.iter(), ']', column, out),
        Value::Set(items) => write_items("#{", items.iter(), '}', column, out),
    }
}

fn write_items<'a>(
    open: &str,
    items: impl Iterator<Item = &'a Value>,
    close: char,
    column: Option<usize>,
    out: &mut dyn Write,
) -> fmt::Result {
    out.write_str(open)?;
    let column = column.map(|start| start + open.len());
    for (i, item) in items.enumerate() {
        if i > 0 {
            write_separator(column, out)?;
        }
        write_value(item, column, out)?;
    }
    out.write_char(close)
}

/// Writes the separator between two values: a space, or a line break with indentation to `column`.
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

/// A writer that fails once its capacity is exceeded. It measures output without storing it.
struct LengthLimiter {
    remaining: usize,
}

impl Write for LengthLimiter {
    fn write_str(&mut self, s: &str) -> fmt::Result {
        self.remaining = self.remaining.checked_sub(s.len()).ok_or(fmt::Error)?;
        Ok(())
    }
}
