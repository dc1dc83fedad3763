//! Lists the functions of a Go program, using the runtime's function table (`pclntab`), which survives stripping. The
//! supervisor uses the list to choose the places at which it may pause a goroutine.

use std::ffi::CStr;
use std::ops::Range;

use crate::platform::binary::{Binary, i32_at};

/// The name of the table's ELF section in ordinary programs and in position-independent programs.
const TABLE_SECTIONS: [&str; 2] = [".gopclntab", ".data.rel.ro.gopclntab"];

/// The magic number at the start of the table: one value for Go 1.18 and 1.19, and one for Go 1.20 and later.
const MAGIC_NUMBERS: [i32; 2] = [-16, -15];

/// The name prefixes of functions whose atomic instructions do not protect user data. Goroutines are not paused inside
/// these functions.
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

/// The package that implements `sync.Mutex` and `sync.Map` since Go 1.24. Despite its name, it does not count as
/// internal, because its locks protect user data.
const INTERNAL_SYNC_PREFIX: &str = "internal/sync.";

/// Functions that goroutines use to synchronize, but whose atomic instructions are in internal packages. A goroutine
/// may be paused when it calls one of them. `(*FD).Write` is included because it holds a lock around each write to a
/// file.
const SYNC_FUNCTIONS: [&str; 5] = [
    "internal/poll.(*FD).Write",
    "runtime.chanrecv1",
    "runtime.chanrecv2",
    "runtime.chansend1",
    "sync.(*Map).Store",
];

pub struct Function {
    name: String,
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

    /// Returns whether this is one of the [`SYNC_FUNCTIONS`], at whose entry a goroutine may be paused.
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
    let header_field = |index: usize| {
        Some(usize::from_ne_bytes(
            *table.get(8 * index..)?.first_chunk()?,
        ))
    };
    let (count, recorded_start) = (header_field(1)?, header_field(3)? as u64);
    let (names, index) = (
        table.get(header_field(4)?..)?,
        table.get(header_field(8)?..)?,
    );
    // For each function, the index holds the offset of its code and the offset of its metadata.
    let index_word = |offset| usize::try_from(i32_at(index, offset)?).ok();
    let function_at = |number: usize| {
        let name = names.get(index_word(index_word(8 * number + 4)? + 4)?..)?;
        let name = CStr::from_bytes_until_nul(name).ok()?;
        Some(Function {
            name: name.to_string_lossy().into_owned(),
            code: index_word(8 * number)? as u64..index_word(8 * number + 8)? as u64,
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

/// Returns the address of the first Go function. This is needed if the table does not record that address.
fn code_start(binary: &mut Binary, functions: &[Function]) -> Option<u64> {
    let (text, _) = binary.section(".text")?;
    // If the entry point is Go's `_rt0_` function, Go code starts at `.text`. Otherwise, a C linker has put its own
    // code first.
    let is_entry_point = |function: &Function| {
        function.name.starts_with("_rt0_") && text + function.code.start == binary.entry_point()
    };
    if functions.iter().any(is_entry_point) {
        return Some(text);
    }
    binary.functions_named(&["runtime.text"]).pop()
}
