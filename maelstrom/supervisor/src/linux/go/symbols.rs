//! Finds out which function of a Go program makes a system call.

use std::fs::File;
use std::ops::Range;

use elf::ElfStream;
use elf::endian::NativeEndian;

use crate::platform::arch::Registers;
use crate::platform::kernel::tracee::Tracee;

/// The number of stack frames that are searched. The deepest caller of interest is the eighth.
const MAX_FRAMES: usize = 12;

/// The addresses of a function's code.
pub struct Function(Range<u64>);

impl Function {
    /// Returns the functions with these names in the program that `tracee` runs. Returns `None`
    /// unless it is a Go program with a symbol table and fixed addresses.
    pub fn find<const N: usize>(tracee: Tracee, names: [&str; N]) -> Option<[Function; N]> {
        let file = File::open(format!("/proc/{}/exe", tracee.0)).ok()?;
        let mut program = ElfStream::<NativeEndian, _>::open_stream(file).ok()?;
        if program.ehdr.e_type != elf::abi::ET_EXEC {
            return None;
        }
        program.section_header_by_name(".go.buildinfo").ok()??;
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

    /// Returns whether a stopped thread is inside a call from this function.
    pub fn is_caller(&self, tracee: Tracee, registers: Registers) -> bool {
        let mut frame = registers.frame_pointer();
        for _ in 0..MAX_FRAMES {
            let Ok([next, return_address]) = tracee.read_words(frame) else {
                break;
            };
            if self.0.contains(&return_address) {
                return true;
            }
            frame = next;
        }
        false
    }
}
