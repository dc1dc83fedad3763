//! Lists the functions of a Go program. The list comes from the Go runtime's function table (`pclntab`), which is
//! present even in a stripped binary.
//!
//! The *supervisor* controls how the program is scheduled. It can pause a goroutine at an atomic instruction or at the
//! start of a function, and it uses this list to choose those places.

use std::ffi::CStr;
use std::ops::Range;

use crate::platform::binary::{Binary, i32_at};

/// The possible names of the table's ELF section. Position-independent programs use the second name.
const TABLE_SECTIONS: [&str; 2] = [".gopclntab", ".data.rel.ro.gopclntab"];

/// The magic numbers that can start the table: -16 in Go 1.18 and 1.19, and -15 since Go 1.20.
const MAGIC_NUMBERS: [i32; 2] = [-16, -15];

/// The table's header consists of fields of this many bytes. The next four constants are indices
/// of such fields.
const HEADER_FIELD_SIZE: usize = 8;
/// The number of functions.
const FUNCTION_COUNT_FIELD: usize = 1;
/// The address at which the Go code starts, or 0 if that address was not recorded.
const CODE_START_FIELD: usize = 3;
/// The offset of the function names.
const NAMES_FIELD: usize = 4;
/// The offset of an array with one entry per function.
const ENTRIES_FIELD: usize = 8;

const WORD_SIZE: usize = 4;
/// An entry holds two words: the offset of the function's code and the offset of its metadata.
const ENTRY_SIZE: usize = 2 * WORD_SIZE;

/// The name prefixes of *internal* functions. The supervisor does not pause goroutines at the atomic instructions in
/// these functions, because those instructions do not protect the application's data.
const INTERNAL_PREFIXES: [&str; 9] = [
    "internal/",
    "os.",
    "reflect.",
    "runtime.",
    "runtime/",
    "sync.(*Pool)",
    "sync.(*pool",
    "syscall.",
    "time.",
];

/// The name prefix of the package that implements `sync.Mutex` and `sync.Map` since Go 1.24. The prefix starts with
/// `internal/`, but these functions are not treated as internal, because their locks protect the application's data.
const INTERNAL_SYNC_PREFIX: &str = "internal/sync.";

/// Functions that goroutines call to synchronize. Their atomic instructions are in internal functions, where the
/// supervisor does not pause goroutines. The supervisor can instead pause a goroutine at the start of each function in
/// this list. `(*FD).Write` is included because it holds a lock during each write to a file.
const SYNC_FUNCTIONS: [&str; 5] = [
    "internal/poll.(*FD).Write",
    "runtime.chanrecv1",
    "runtime.chanrecv2",
    "runtime.chansend1",
    "sync.(*Map).Store",
];

pub(crate) struct Function {
    name: String,
    /// The address range of the function's machine code.
    pub code: Range<u64>,
}

impl Function {
    /// Returns whether the function belongs to the runtime or to a similarly low-level package.
    pub(crate) fn is_internal(&self) -> bool {
        INTERNAL_PREFIXES
            .iter()
            .any(|prefix| self.name.starts_with(prefix))
            && !self.name.starts_with(INTERNAL_SYNC_PREFIX)
    }

    /// Returns whether this is one of the [`SYNC_FUNCTIONS`]. A goroutine may be paused at the start of such a
    /// function.
    pub(crate) fn is_sync_function(&self) -> bool {
        SYNC_FUNCTIONS.contains(&self.name.as_str())
    }
}

/// Returns the functions of a program, or `None` if it was not built with Go 1.18 or later.
pub(crate) fn list(binary: &mut Binary) -> Option<Vec<Function>> {
    let table = TABLE_SECTIONS.iter().find_map(|name| {
        let (_, contents) = binary.section(name)?;
        Some(contents.to_vec())
    })?;
    if !MAGIC_NUMBERS.contains(&i32_at(&table, 0)?) {
        return None;
    }
    let count = header_field(&table, FUNCTION_COUNT_FIELD)?;
    let recorded_start = header_field(&table, CODE_START_FIELD)? as u64;
    let names = table.get(header_field(&table, NAMES_FIELD)?..)?;
    let entries = table.get(header_field(&table, ENTRIES_FIELD)?..)?;
    let mut functions = (0..count)
        .map(|index| read_function(entries, names, index))
        .collect::<Option<Vec<_>>>()?;

    let start = if recorded_start == 0 {
        code_start(binary, &functions)?
    } else {
        recorded_start
    };
    for Function { code, .. } in &mut functions {
        *code = start + code.start..start + code.end;
    }
    Some(functions)
}

fn header_field(table: &[u8], index: usize) -> Option<usize> {
    let bytes = table.get(HEADER_FIELD_SIZE * index..)?.first_chunk()?;
    Some(usize::from_ne_bytes(*bytes))
}

/// Reads the function at `index`. Its address range is relative to the start of the Go code.
fn read_function(entries: &[u8], names: &[u8], index: usize) -> Option<Function> {
    let entry = ENTRY_SIZE * index;
    let metadata = word_at(entries, entry + WORD_SIZE)?;
    // The second word of the metadata is the offset of the function's name.
    let name_offset = word_at(entries, metadata + WORD_SIZE)?;
    let name = CStr::from_bytes_until_nul(names.get(name_offset..)?).ok()?;
    // A function ends where the next one starts.
    let start = word_at(entries, entry)?;
    let end = word_at(entries, entry + ENTRY_SIZE)?;
    Some(Function {
        name: name.to_string_lossy().into_owned(),
        code: start as u64..end as u64,
    })
}

fn word_at(bytes: &[u8], offset: usize) -> Option<usize> {
    usize::try_from(i32_at(bytes, offset)?).ok()
}

/// Returns the address at which the Go code starts. This is the fallback for a table that does not record the address.
fn code_start(binary: &mut Binary, functions: &[Function]) -> Option<u64> {
    let (text_start, _) = binary.section(".text")?;
    // First, guess that the Go code starts at the beginning of `.text`. The guess is correct if it puts Go's startup
    // function (`_rt0_*`) at the program's entry point. Otherwise, a C linker has put other code first, so use the
    // symbol `runtime.text` instead.
    let is_entry_point = |function: &Function| {
        function.name.starts_with("_rt0_")
            && text_start + function.code.start == binary.entry_point()
    };
    if functions.iter().any(is_entry_point) {
        return Some(text_start);
    }
    binary.functions_named(&["runtime.text"]).pop()
}
