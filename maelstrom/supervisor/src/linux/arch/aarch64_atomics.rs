//! Finds the atomic instructions in aarch64 code. The supervisor runs the program under ptrace, and sets breakpoints
//! around these instructions. The breakpoints let it pause a thread that is acquiring or releasing a lock.

/// The bit pattern of one kind of instruction. The fields are a bit mask and the expected value of the masked bits.
struct Pattern(u32, u32);

const ADD_OR_SWAP: Pattern = Pattern(0x3f20_7c00, 0x3820_0000);
const COMPARE_AND_SWAP: Pattern = Pattern(0x3fa0_7c00, 0x08a0_7c00);
const LOAD_EXCLUSIVE: Pattern = Pattern(0x3fff_7c00, 0x085f_7c00);
const STORE_EXCLUSIVE: Pattern = Pattern(0x3fe0_7c00, 0x0800_7c00);
const STORE_RELEASE: Pattern = Pattern(0x3fff_fc00, 0x089f_fc00);
const LOAD_LITERAL: Pattern = Pattern(0x3b00_0000, 0x1800_0000);

impl Pattern {
    fn matches(&self, instruction: u32) -> bool {
        instruction & self.0 == self.1
    }
}

/// Takes the machine code of a function, and returns the offsets at which to set breakpoints. Returns `None` if the
/// length of the code is not a multiple of 4 bytes, the size of an instruction.
///
/// Each atomic operation gets a breakpoint before it. Some operations also get a breakpoint after them, because they
/// are commonly used to release a lock. These are add, swap, store-release, and the load-exclusive/store-exclusive
/// loop.
pub(crate) fn points_around_atomics(code: &[u8]) -> Option<Vec<usize>> {
    let mut offsets = Vec::new();
    // The Go compiler puts constants at the end of a function, and a breakpoint would corrupt them. Whenever the scan
    // finds a reference to such a constant, it lowers `end` to exclude the constant.
    let mut end = code.len();
    let mut offset = 0;
    while offset < end {
        let instruction = u32::from_le_bytes(*code[offset..].first_chunk()?);
        let is_kind = |pattern: Pattern| pattern.matches(instruction);
        if is_kind(ADD_OR_SWAP) || is_kind(STORE_RELEASE) {
            offsets.extend([offset, offset + 4]);
        } else if is_kind(COMPARE_AND_SWAP) || is_kind(LOAD_EXCLUSIVE) {
            offsets.push(offset);
        } else if is_kind(STORE_EXCLUSIVE) {
            // The next instruction is the branch that retries a failed store. Put the breakpoint after that branch.
            offsets.push(offset + 8);
        } else if is_kind(LOAD_LITERAL) {
            // This instruction loads a constant from `distance` bytes ahead. The function's instructions must end
            // before that constant. The distance is signed, but is decoded here as unsigned. A negative distance thus
            // becomes very large, and leaves `end` unchanged.
            let distance = 4 * (instruction >> 5 & 0x7_ffff) as usize;
            end = end.min(offset + distance);
        }
        offset += 4;
    }
    offsets.retain(|offset| *offset < end);
    Some(offsets)
}
