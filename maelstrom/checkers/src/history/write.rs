//! Writes histories as EDN, as text, and as JSON Lines.

use std::fmt::{self, Write};

use super::{History, Operation, Process};
use crate::edn::{Value, write_json_string};

impl Process {
    /// Returns the process as it appears in a history file.
    pub(crate) fn to_edn(self) -> Value {
        match self {
            Process::Client(id) => Value::from(id),
            Process::Nemesis => Value::keyword("nemesis"),
        }
    }
}

impl Operation {
    /// Returns the operation as an EDN record, in the format that Jepsen uses in its results.
    pub fn to_edn(&self) -> Value {
        let fields = [
            ("index", Value::from(self.index)),
            ("time", Value::from(self.time.as_nanos() as i128)),
            ("type", Value::keyword(self.kind.name())),
            ("process", self.process.to_edn()),
            ("f", Value::keyword(&*self.f)),
            ("value", self.value.clone()),
        ];
        let optional_fields = self
            .optional_fields()
            .map(|(name, value)| (Value::keyword(name), value.clone()));
        let fields = fields
            .into_iter()
            .map(|(name, value)| (Value::keyword(name), value));
        let entries = Value::Map(fields.chain(optional_fields).collect());
        Value::Tagged(Box::new(("jepsen.history.Op".to_owned(), entries)))
    }

    /// Returns the optional fields with their names.
    fn optional_fields(&self) -> impl Iterator<Item = (&str, &Value)> {
        let extra = self.extra.iter().map(|(name, value)| (&**name, value));
        let error = self.error.iter().map(|error| ("error", &**error));
        let exception = self.exception.iter().map(|cause| ("exception", &**cause));
        extra.chain(error).chain(exception)
    }

    /// Returns the operation as one line of `history.edn`.
    pub fn edn_line(&self) -> String {
        let mut line = String::with_capacity(256);
        self.write_edn(&mut line);
        line
    }

    /// Appends the operation to `out` as one line of `history.edn`, without the line break. This method avoids copying
    /// values, because a run can write tens of thousands of lines per second.
    #[doc(hidden)]
    pub fn write_edn(&self, out: &mut String) {
        let index = self.index;
        let time = self.time.as_nanos();
        let kind = self.kind.name();
        let process = self.process;
        let f = &self.f;
        let value = &self.value;
        let mut write = || -> fmt::Result {
            write!(out, "{{:index {index}, :time {time}, :type :{kind}, ")?;
            write!(out, ":process {process}, :f :{f}, :value {value}")?;
            for (key, value) in self.optional_fields() {
                write!(out, ", :{key} {value}")?;
            }
            out.write_char('}')
        };
        write().expect("writing to a string cannot fail");
    }

    /// Returns the operation as one line of `history.txt`: process, type, function, value and error,
    /// separated by tabs.
    #[doc(hidden)]
    pub fn text_line(&self) -> String {
        let mut line = String::new();
        self.write_text(&mut line);
        line
    }

    /// Appends the operation to `out` as one line of `history.txt`, without the line break.
    #[doc(hidden)]
    pub fn write_text(&self, out: &mut String) {
        let process = self.process;
        let kind = self.kind.name();
        let f = &self.f;
        let value = &self.value;
        let mut write = || {
            write!(out, "{process}\t:{kind}\t:{f}\t{value}")?;
            let mut error = self.error.iter();
            error.try_for_each(|error| write!(out, "\t{error}"))
        };
        write().expect("writing to a string cannot fail");
    }

    /// Returns the operation as one line of JSON. The JSON object has an extra field, `edn`, that holds the operation's
    /// exact EDN form.
    #[doc(hidden)]
    pub fn json_line(&self) -> String {
        let mut line = String::new();
        self.write_json(&mut line);
        line
    }

    /// Like [`json_line`](Operation::json_line), but appends the line to `out`. No line break is added.
    fn write_json(&self, out: &mut String) {
        self.write_json_object(true, out);
    }

    /// Appends the operation to `out` as one line of `history.jsonl`, without the line break.
    ///
    /// JSON has no keywords or sets, so converting an operation can lose information. If the conversion might be lossy,
    /// the line includes the field `edn`, which holds the operation's exact EDN form. Otherwise that field is omitted.
    #[doc(hidden)]
    pub fn write_compact_json(&self, out: &mut String) {
        let is_exact = self.process != Process::Nemesis
            && self.optional_fields().next().is_none()
            && is_exact_in_json(&self.value);
        self.write_json_object(!is_exact, out);
    }

    fn write_json_object(&self, include_edn: bool, out: &mut String) {
        let index = self.index;
        let time = self.time.as_nanos();
        let kind = self.kind.name();
        write!(
            out,
            "{{\"index\":{index},\"time\":{time},\"type\":\"{kind}\",\"f\":"
        )
        .expect("writing to a string cannot fail");
        write_json_string(&self.f, out);
        let mut write_field = |name: &str, value: &Value| {
            out.push(',');
            write_json_string(name, out);
            out.push(':');
            value.write_plain_json(out);
        };
        write_field("process", &self.process.to_edn());
        write_field("value", &self.value);
        for (name, value) in self.optional_fields() {
            write_field(name, value);
        }
        if include_edn {
            out.push_str(",\"edn\":");
            write_json_string(&self.edn_line(), out);
        }
        out.push('}');
    }
}

/// Returns whether JSON can represent a value exactly. The test is conservative: it accepts only `nil`, 64-bit integers
/// and vectors of such values.
fn is_exact_in_json(value: &Value) -> bool {
    match value {
        Value::Vector(items) => items.iter().all(is_exact_in_json),
        other => other.is_nil() || other.as_int().is_some(),
    }
}

impl History {
    /// Formats the history with one line per operation. `format_line` formats a single operation.
    #[doc(hidden)]
    pub fn to_lines(&self, format_line: impl Fn(&Operation) -> String) -> String {
        self.iter().map(|op| format_line(op) + "\n").collect()
    }
}
