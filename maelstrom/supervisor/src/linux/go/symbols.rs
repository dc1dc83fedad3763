//! Determines which function of a Go program made a system call.

use std::fs::File;
use std::ops::Range;

use elf::ElfStream;
use elf::endian::NativeEndian;

use crate::platform::arch::Registers;
use crate::platform::kernel::tracee::Tracee;

/// The number of stack frames to search, starting from the system call. Every function that the supervisor looks for is
/// within eight frames of the system call.
const MAX_FRAMES: usize = 12;

/// The address range of a function's code.
pub(crate) struct Function(Range<u64>);

impl Function {
    /// Looks up functions by name in the tracee's executable. The executable must be a Go program with a symbol table
    /// and a fixed load address. Returns `None` for any other executable, or if a function is missing.
    pub(crate) fn find<const N: usize>(tracee: Tracee, names: [&str; N]) -> Option<[Function; N]> {
        let file = File::open(format!("/proc/{}/exe", tracee.real_id())).ok()?;
        let mut program = ElfStream::<NativeEndian, _>::open_stream(file).ok()?;
        if program.ehdr.e_type != elf::abi::ET_EXEC {
            return None;
        }
        let is_go_program = matches!(program.section_header_by_name(".go.buildinfo"), Ok(Some(_)));
        if !is_go_program {
            return None;
        }
        let (symbols, strings) = program.symbol_table().ok()??;
        let find = |name: &str| {
            let symbol = symbols.iter().find(|symbol| {
                strings.get_raw(symbol.st_name as usize).ok() == Some(name.as_bytes())
            })?;
            Some(Function(symbol.st_value..symbol.st_value + symbol.st_size))
        };
        let functions: Option<Vec<Function>> = names.into_iter().map(find).collect();
        functions?.try_into().ok()
    }

    /// Returns whether this function is on the call stack of a stopped thread.
    pub(crate) fn is_on_call_stack(&self, tracee: Tracee, registers: Registers) -> bool {
        let mut frame = registers.frame_pointer();
        for _ in 0..MAX_FRAMES {
            let Ok([caller_frame, return_address]) = tracee.read_words(frame) else {
                break;
            };
            if self.0.contains(&return_address) {
                return true;
            }
            frame = caller_frame;
        }
        false
    }
}
