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

pub struct Function {
    name: String,
    /// The address range of the function's machine code.
    pub code: Range<u64>,
}

impl Function {
    /// Returns whether the function belongs to the runtime or to a similarly low-level package.
    pub fn is_internal(&self) -> bool {
        INTERNAL_PREFIXES
            .iter()
            .any(|prefix| self.name.starts_with(prefix))
            && !self.name.starts_with(INTERNAL_SYNC_PREFIX)
    }

    /// Returns whether this is one of the [`SYNC_FUNCTIONS`]. A goroutine may be paused at the start of such a
    /// function.
    pub fn is_sync_function(&self) -> bool {
        SYNC_FUNCTIONS.contains(&self.name.as_str())
    }
}

/// Returns the functions of a program, or `None` if it was not built with Go 1.18 or later.
pub fn list(binary: &mut Binary) -> Option<Vec<Function>> {
    let table = TABLE_SECTIONS
        .iter()
        .find_map(|name| Some(binary.section(name)?.1.to_vec()))?;
    i32_at(&table, 0).filter(|magic| MAGIC_NUMBERS.contains(magic))?;
    let header_field = |number: usize| {
        Some(usize::from_ne_bytes(
            *table.get(8 * number..)?.first_chunk()?,
        ))
    };
    // The header consists of 8-byte fields. Field 1 is the number of functions. Field 3 is the address at which the Go
    // code starts, or 0 if that address was not recorded. Field 4 is the offset of the function names. Field 8 is the
    // offset of an array with one entry per function.
    let count = header_field(1)?;
    let recorded_start = header_field(3)? as u64;
    let names = table.get(header_field(4)?..)?;
    let function_entries = table.get(header_field(8)?..)?;
    // Each entry holds two 4-byte words: the offset of the function's code and the offset of its metadata. The second
    // word of the metadata is the offset of the function's name.
    let word_at = |offset| usize::try_from(i32_at(function_entries, offset)?).ok();
    let function_at = |number: usize| {
        let name = names.get(word_at(word_at(8 * number + 4)? + 4)?..)?;
        let name = CStr::from_bytes_until_nul(name).ok()?;
        Some(Function {
            name: name.to_string_lossy().into_owned(),
            code: word_at(8 * number)? as u64..word_at(8 * number + 8)? as u64,
        })
    };
    let mut functions: Vec<Function> = (0..count).map(function_at).collect::<Option<_>>()?;
    let start = Some(recorded_start)
        .filter(|start| *start != 0)
        .or_else(|| code_start(binary, &functions))?;
    for Function { code, .. } in &mut functions {
        *code = start + code.start..start + code.end;
    }
    Some(functions)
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
